"""Lights that brighten and dim, each in its own time: frame + gain(x, t) * light(x). Nothing changes its place."""

import cv2
import numpy as np

from vidgen.animation.cinemagraph.fireworks import from_bursts
from vidgen.animation.cinemagraph.grids import coordinates, extent, grid_size, smoothed, smoothstep, touched_cells
from vidgen.animation.cinemagraph.lights import SIGN_EXTENTS, highlights
from vidgen.animation.cinemagraph.oscillation import Oscillation, random_amplitudes, traveling
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import distance_to

_CELLS = 240
_TWINKLES = {72: 0.3, 36: 0.4, 24: 0.35, 14: 0.2}
"""Amplitude of the gain by period in frames."""
_TOGETHER_EXTENTS = 0.025
"""Lights that are closer twinkle together."""
_CORE_SHARE = 0.5
"""Of the light that twinkles. An overexposed lamp would only turn gray, so the rest of the change is in its halo."""
_HALO_EXTENTS, _HALO_GAIN, _MAX_HALO_LEVELS = 0.006, 1.2, 40
_WHITE_LEVELS, _HUE_EXTENTS, _OVEREXPOSURE = (120, 220), 0.015, 0.65
"""Between these levels of its weakest channel, a light becomes overexposed, and its strongest then follows less by this share."""
_GLOWS = {72: 0.2, 36: 0.16, 18: 0.06}
"""The amplitudes for wide lights, such as signs. They change as a whole, or they would look stained."""

_SHIMMERS = {72: (0.2, 0.7), 36: (0.14, 0.25), 24: (0.07, 0.1)}
"""By period in frames: the amplitude of a wave of light, and its length in extents."""
_SHIMMER_DELAY_WAVES, _SHIMMER_RIM_EXTENTS, _DARK_PERCENTILE = 0.25, 0.01, 10

_BURST_PERIOD_FRAMES, _BURST_EXTENTS, _BURST_GAIN = 36, 0.3, 0.65
"""The period, the length and the amplitude of the wave of light that runs outward."""
_DELAY_EXTENTS, _DELAY_WAVES = 0.2, 0.25
"""Bursts that are this far apart differ by about this share of a period."""
_GLITTER_SHARE = 0.3
_MAX_BURST_GAIN = 0.3
"""More would bleach the sparks."""
_BURST_RIM_EXTENTS = 0.015


class Twinkle:
    """Lamps, windows, stars and signs: whatever outshines its surroundings in a mask."""

    def __init__(self, photo: np.ndarray, mask: np.ndarray, strength: float, num_frames: int, random: np.random.Generator) -> None:
        grid = grid_size(mask.shape, _CELLS)
        cores = highlights(photo) * mask[..., None]
        halo_levels = (_HALO_GAIN * smoothed(cores.max(2), _HALO_EXTENTS)).clip(max=_MAX_HALO_LEVELS)
        halos = (photo - cores) * (halo_levels / (photo.max(2) + np.float32(1))).clip(max=1)[..., None]
        softened = smoothed(mask, _HALO_EXTENTS)[..., None]
        wide = cv2.subtract(highlights(photo, SIGN_EXTENTS), cores) * softened
        cells = SIGN_EXTENTS * extent(grid)
        glows: dict[float, np.ndarray] = {
            period: strength * amplitude * random_amplitudes(grid, cells, random) for period, amplitude in _GLOWS.items()
        }
        response = _response(photo)
        self._lights = [
            (
                response * (_CORE_SHARE * cores + halos).astype(np.float32),
                Oscillation(_twinkles(grid, strength, random), num_frames),
            ),
            (response * wide, Oscillation(glows, num_frames)),
        ]

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Brighten or dim each light."""
        for light, gain in self._lights:
            cv2.add(frame, light * _gain_at(gain, time, frame), frame, dtype=cv2.CV_8U)


class Shimmer:
    """Waves of light that run along an aurora or down a stream of lava, in a direction (x, y)."""

    def __init__(
        self, photo: np.ndarray, mask: np.ndarray, way: np.ndarray, strength: float, num_frames: int, random: np.random.Generator
    ) -> None:
        grid = grid_size(mask.shape, _CELLS)
        along = coordinates(grid) @ way / (np.hypot(*way) + 1e-9) / extent(grid)
        gains: dict[float, np.ndarray] = {}
        for period, (amplitude, length) in _SHIMMERS.items():
            delays = _SHIMMER_DELAY_WAVES * random_amplitudes(grid, max(1, length * extent(grid)), random).real
            gains[period] = strength * amplitude * traveling(along / length + delays)
        self._gain = Oscillation(gains, num_frames)
        share = _within_rim(mask, _SHIMMER_RIM_EXTENTS)
        self._light = (share * (photo - np.percentile(photo[mask], _DARK_PERCENTILE, axis=0)).clip(0)).astype(np.float32)

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Brighten or dim the glow."""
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
        self._share = _response(photo) * _within_rim(mask, _BURST_RIM_EXTENTS)
        self._sky = interpolated(photo, ~mask).astype(np.uint8)

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Brighten or dim each spark."""
        gain = self._share * _gain_at(self._gain, time, frame).clip(max=_MAX_BURST_GAIN)
        cv2.add(frame, cv2.subtract(frame, self._sky) * gain, frame, dtype=cv2.CV_8U)


def _within_rim(mask: np.ndarray, rim_extents: float) -> np.ndarray:
    """A share [H,W,1] that rises from 0 outside a mask to 1 inside its rim."""
    return (distance_to(~mask) / (rim_extents * extent(mask.shape))).clip(max=1)[..., None]


def _response(photo: np.ndarray) -> np.ndarray:
    """How far each channel follows its light, float32 [H,W,3]. A white core dims toward the hue around it, and not toward gray."""
    around = smoothed(photo, _HUE_EXTENTS) + 1
    weakest = smoothed(photo.min(2), _HALO_EXTENTS / 2)[..., None]  # a point only looks fainter
    is_white = smoothstep((weakest - _WHITE_LEVELS[0]) / (_WHITE_LEVELS[1] - _WHITE_LEVELS[0]))
    return 1 - _OVEREXPOSURE * is_white * (around / around.max(2, keepdims=True)) ** 2


def _twinkles(grid: tuple[int, int], strength: float, random: np.random.Generator) -> dict[float, np.ndarray]:
    cells = max(1, _TOGETHER_EXTENTS * extent(grid))
    return {period: strength * amplitude * random_amplitudes(grid, cells, random) for period, amplitude in _TWINKLES.items()}


def _gain_at(gain: Oscillation, time: float, frame: np.ndarray) -> np.ndarray:
    """The gain of each pixel, float32 [H,W,3]. No light gets darker than its surroundings."""
    gains = resize_mask(gain.at(time).clip(-1), (frame.shape[0], frame.shape[1]))
    return cv2.cvtColor(gains, cv2.COLOR_GRAY2RGB)  # NumPy takes three times as long to broadcast it over the channels
