"""Lights that brighten and dim, each in its own time: frame + gain(x, t) * light(x). Nothing changes its place."""

import cv2
import numpy as np

from vidgen.animation.cinemagraph.fireworks import from_bursts
from vidgen.animation.cinemagraph.grids import extent, grid_size, touched_cells
from vidgen.animation.cinemagraph.lights import highlights, lamps_in
from vidgen.animation.cinemagraph.oscillation import Oscillation, random_amplitudes, traveling
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import blurred, distance_to, without_small

_CELLS = 240
_TWINKLES = {72: 0.3, 36: 0.4, 24: 0.35, 14: 0.2}
"""Amplitude of the gain by period in frames."""
_TOGETHER_EXTENTS = 0.025
"""Lights that are closer twinkle together."""
_CORE_SHARE = 0.5
"""Of the light that twinkles. An overexposed lamp would only turn gray, so the rest of the change is in its halo."""
_HALO_EXTENTS, _HALO_GAIN = 0.006, 1.2
_FLOODLIT_AREA, _FLOODLIT_SHARE = 0.004, 0.35
"""A light that takes this share of the photo is a lit wall or girder. It only shimmers, or it would look stained."""

_BURST_PERIOD_FRAMES, _BURST_EXTENTS, _BURST_GAIN = 36, 0.3, 0.65
"""The period, the length and the amplitude of the wave of light that runs outward."""
_DELAY_EXTENTS, _DELAY_WAVES = 0.2, 0.25
"""Bursts that are this far apart differ by about this share of a period."""
_GLITTER_SHARE = 0.3
_MAX_BURST_GAIN = 0.3
"""More would bleach the sparks."""
_BURST_RIM_EXTENTS = 0.015


class Twinkle:
    """Lamps, windows and stars: whatever is small and bright in a mask."""

    def __init__(self, photo: np.ndarray, mask: np.ndarray, strength: float, num_frames: int, random: np.random.Generator) -> None:
        self._gain = Oscillation(_twinkles(grid_size(mask.shape, _CELLS), strength, random), num_frames)
        is_floodlit = without_small(lamps_in(photo, mask), _FLOODLIT_AREA * mask.size)
        cores = highlights(photo) * (mask * np.where(is_floodlit, _FLOODLIT_SHARE, 1).astype(np.float32))[..., None]
        halos = np.minimum(_HALO_GAIN * blurred(cores, _HALO_EXTENTS * extent(mask.shape)), photo - cores)
        self._light = (_CORE_SHARE * cores + halos).astype(np.float32)

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Brighten or dim each light."""
        cv2.add(frame, self._light * _gain_at(self._gain, time, frame), frame, dtype=cv2.CV_8U)


class Bursts:
    """Fireworks glitter, and waves of light run outward from each burst. The sparks have moved already."""

    def __init__(self, photo: np.ndarray, mask: np.ndarray, strength: float, num_frames: int, random: np.random.Generator) -> None:
        grid = grid_size(mask.shape, _CELLS)
        distances = np.linalg.norm(from_bursts(photo, touched_cells(mask, grid)), axis=2)
        delays = _DELAY_WAVES * random_amplitudes(grid, _DELAY_EXTENTS * extent(grid), random).real
        gains = _twinkles(grid, _GLITTER_SHARE * strength, random)
        gains[_BURST_PERIOD_FRAMES] = _BURST_GAIN * strength * traveling(distances / _BURST_EXTENTS + delays)
        self._gain = Oscillation(gains, num_frames)
        self._share = (distance_to(~mask) / (_BURST_RIM_EXTENTS * extent(mask.shape))).clip(max=1)[..., None]
        self._sky = interpolated(photo, ~mask).astype(np.uint8)

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Brighten or dim each spark."""
        gain = self._share * _gain_at(self._gain, time, frame).clip(max=_MAX_BURST_GAIN)
        cv2.add(frame, cv2.subtract(frame, self._sky) * gain, frame, dtype=cv2.CV_8U)


def _twinkles(grid: tuple[int, int], strength: float, random: np.random.Generator) -> dict[float, np.ndarray]:
    cells = max(1, _TOGETHER_EXTENTS * extent(grid))
    return {period: strength * amplitude * random_amplitudes(grid, cells, random) for period, amplitude in _TWINKLES.items()}


def _gain_at(gain: Oscillation, time: float, frame: np.ndarray) -> np.ndarray:
    """The gain of each pixel, float32 [H,W,1]. No light gets darker than its surroundings."""
    return resize_mask(gain.at(time).clip(-1), (frame.shape[0], frame.shape[1]))[..., None]
