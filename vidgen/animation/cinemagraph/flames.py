"""Flames that lick upward, and light that flickers.

A flame is a layer: photo = light + (1 - opacity) * behind. It hides a bright background, and only adds its light to a dark one.
Just that layer is warped, so the horizon behind it and a log or a face beside it keep their shape.
"""

import math

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import coordinates, extent, grid_size, sampled, smoothstep
from vidgen.animation.cinemagraph.oscillation import Oscillation, random_amplitudes, random_phase, traveling
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import blurred, components, distance_to, feathered, grown, nearest_filled

_CELLS = 240
_MAX_TONGUE_EXTENTS = 0.25
"""A taller fire consists of several tongues of this height."""
_EDDIES = {36: (0.07, 0.25), 18: (0.06, 0.5), 10: (0.045, 0.9), 7: (0.03, 1.4), 5: (0.018, 2.0)}
"""By period in frames: the amplitude at the tip in heights of a tongue, and the number of waves along that height."""
_LICK_AXES = np.array([0.7, 1.3])
"""A flame stretches more than it leans."""
_RIM_TONGUES, _MIN_RIM_PIXELS = 0.06, 1.5
"""The soft edge of a flame, which moves with it."""
_STIFFNESS = 1.5
"""The power of the height above its base by which the motion of a flame grows."""
_EMBER_LEVELS, _EMBER_RANGE_LEVELS = 150, 24
"""Beside a flame, what has less red than this and than the background is a solid thing; it is certain by so much less."""
_NOISE_LEVELS = 24
"""Keeps the noise of a nearly black or white background from seeming opaque."""
_SAME_SIDES_LEVELS = 30
"""If the colors to the left and right of a flame differ by less, they go on behind it."""

_FLICKER = {36: 0.5, 18: 0.5, 10: 0.45, 7: 0.35, 5: 0.25}
"""Amplitude of the light by period in frames."""
_HALO_SIZES = 3
"""Light has fallen to half at this many times the size of its source."""
_MAX_HALO_EXTENTS = 0.25
_FIRELIGHT, _FLASH_LIGHT = 0.1, 0.16
"""The change of brightness near a fire, and near lightning or a lamp."""
_FLASH = 0.45
"""The change in the lightning or lamp itself."""
_SOURCE_RIM_EXTENTS = 0.004


class Flames:
    """All flames of a mask. Eddies rise through each, and move it most from one tongue above its base on."""

    def __init__(self, photo: np.ndarray, mask: np.ndarray, strength: float, num_frames: int, random: np.random.Generator) -> None:
        heights = np.zeros(mask.shape, np.float32)
        for flame in components(mask):
            heights[flame.window][flame.mask] = min(len(flame.mask), _MAX_TONGUE_EXTENTS * extent(mask.shape))
        tongue_pixels = float(heights.max())
        rim_pixels = max(_MIN_RIM_PIXELS, _RIM_TONGUES * min(tongue_pixels, 2 * float(distance_to(~mask).max())))
        reach = rim_pixels + tongue_pixels * strength * sum(amplitude for amplitude, _ in _EDDIES.values())
        self._box = box = box_of(grown(mask, 2 * reach)) or np.s_[:, :]
        mask = mask[box]
        self._behind = behind = _continued_along_rows(photo[box], grown(mask, 2 * rim_pixels))
        glows = smoothstep(1 + (photo[box][..., 0] - behind[..., 0].clip(max=_EMBER_LEVELS)) / _EMBER_RANGE_LEVELS)
        self._share = cv2.merge([np.maximum(feathered(mask, 2 * rim_pixels) * glows, mask)] * 3)
        self._per_level_up, self._per_level_down = 1 / (255 - behind + _NOISE_LEVELS), -1 / (behind + _NOISE_LEVELS)
        self._places = coordinates(mask.shape)

        grid = grid_size(mask.shape, _CELLS)
        pixels_per_cell = len(mask) / grid[0]
        tongues = resize_mask(nearest_filled(heights[box], mask), grid)
        rise = resize_mask(_height_above_base(mask, tongue_pixels), grid) / tongues
        pixels = strength * tongues * rise.clip(0, 1) ** _STIFFNESS
        rows_up = -coordinates(grid)[..., 1] * pixels_per_cell / tongue_pixels
        eddies: dict[float, np.ndarray] = {}
        for period, (amplitude, count) in _EDDIES.items():
            cells = max(2, tongue_pixels / pixels_per_cell / count / 2)
            columns = np.stack([random_amplitudes((1, grid[1]), cells, random) for _ in _LICK_AXES], 2)
            rising = amplitude * pixels * traveling(count * rows_up)
            eddies[period] = rising[..., None] * columns / np.sqrt(abs(columns)) * _LICK_AXES
        self._eddies = Oscillation(eddies, num_frames)

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Take the flames out of the frame, and lay them over it where they are at a share of the loop.

        Their opacity is the least with which a color from black to white explains how the frame differs from the background.
        """
        part = frame[self._box].astype(np.float32)
        change = (part - self._behind) * self._share
        opacity = np.maximum.reduce(cv2.split(cv2.max(change * self._per_level_up, change * self._per_level_down)))
        light = change + cv2.merge([opacity] * 3) * self._behind
        places = self._places + resize_mask(self._eddies.at(time), self._places.shape[:2])
        shows_through = cv2.merge([1 - sampled(opacity, places)] * 3)
        frame[self._box] = cv2.add(sampled(light, places), shows_through * (part - change), dtype=cv2.CV_8U)


def _continued_along_rows(photo: np.ndarray, hole: np.ndarray) -> np.ndarray:
    """Fill a hole, float32 [H,W,3]. Rows with one color on both sides go straight through it, so a horizon stays level."""
    colors = interpolated(photo, ~hole)
    rows, columns = np.indices(hole.shape)
    left = np.maximum.accumulate(np.where(hole, 0, columns), axis=1)
    right = np.minimum.accumulate(np.where(hole, columns.max(), columns)[:, ::-1], axis=1)[:, ::-1]
    first, last = colors[rows, left], colors[rows, right]
    across = first + (last - first) * ((columns - left) / (right - left).clip(1))[..., None]
    return interpolated(across, smoothstep(2 - np.abs(last - first).max(2) / _SAME_SIDES_LEVELS))


def _height_above_base(mask: np.ndarray, tongue_pixels: float) -> np.ndarray:
    """Pixels above the lowest point of the nearest flame, float32 [H,W]; smooth where that changes from one flame to the next."""
    bases = np.zeros(mask.shape, np.float32)
    for flame in components(mask):
        bases[flame.window][flame.mask] = flame.window[0].stop
    rows = np.arange(len(mask), dtype=np.float32)[:, None]
    return blurred(nearest_filled(bases, mask), 1 + _RIM_TONGUES * tongue_pixels) - rows


class Flicker:
    """The light of a source breathes on what is near it: frame + flicker(t) * photo / (1 + (distance / halo)^2).

    Args:
        flashes: whether the source itself brightens and dims too, as lightning or a lamp does; flames change their shape instead.
    """

    def __init__(
        self, photo: np.ndarray, mask: np.ndarray, strength: float, num_frames: int, random: np.random.Generator, *, flashes: bool
    ) -> None:
        halo_pixels = min(_HALO_SIZES * math.sqrt(mask.sum()), _MAX_HALO_EXTENTS * extent(mask.shape))
        falloff = 1 / (1 + (distance_to(mask) / halo_pixels) ** 2)
        light = photo * (falloff * (_FLASH_LIGHT if flashes else _FIRELIGHT))[..., None]
        if flashes:
            source = grown(mask, _SOURCE_RIM_EXTENTS * extent(mask.shape))
            light += _FLASH * (photo - interpolated(photo, ~source)).clip(0)
        self._light = (strength * light).astype(np.float32)
        self._flicker = Oscillation({period: size * random_phase(random) for period, size in _FLICKER.items()}, num_frames)

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Brighten or dim the frame."""
        cv2.addWeighted(frame, 1, self._light, float(self._flicker.at(time)), 0, frame, cv2.CV_8U)
