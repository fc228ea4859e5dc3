"""Snow, petals and sparks that the photo has in its air. Each drifts through its own place, and fades where its way ends."""

import math

import cv2
import numpy as np

from vidgen.animation.cinemagraph.cutouts import CutOut, add_over
from vidgen.animation.cinemagraph.grids import extent, odd_side, smoothstep
from vidgen.animation.cinemagraph.wind import Wind
from vidgen.media.imaging.masks import components, grown

_MAX_EXTENTS = 0.03
"""The greatest length of a flake."""
_RIM_LEVELS, _PEAK_LEVELS = 14, 35
"""By which its rim and its middle outshine the background in some channel."""
_MIN_FILL, _MIN_PIXELS = 0.45, 4
"""Of its box. Glints on twigs and edges are less compact, and noise is smaller."""
_SPEED_EXTENTS, _USUAL_EXTENTS = 0.002, 0.012
"""Per frame, for a flake of the usual size. The speed grows with the root of the size, since large flakes are near."""
_SLANT, _FLUTTER = 0.4, 0.035
"""Of the way down: the way with the wind, and the amplitude from side to side."""
_LIFE_FRAMES, _FADE_LIVES = 72, 0.15
_EMBER_BLUE = 0.5
"""Beside a fire, a flake with less blue than this share of its red is a spark."""


def flakes_in(photo: np.ndarray, rough: np.ndarray) -> np.ndarray:
    """The cores of the small, light and separate spots that lie in a rough area, bool [H,W]."""
    longest = _MAX_EXTENTS * extent(rough.shape)
    excess = cv2.subtract(photo, cv2.medianBlur(photo, max(3, odd_side(1.5 * longest)))).max(2)
    cores = np.zeros_like(rough)
    for spot in components(excess > _RIM_LEVELS, _MIN_PIXELS):
        levels = excess[spot.window] * spot.mask
        is_flake = max(spot.mask.shape) <= longest and spot.mask.mean() > _MIN_FILL and levels.max() > _PEAK_LEVELS
        if is_flake and rough[spot.window][spot.mask].any():
            cores[spot.window] |= levels > levels.max() / 2
    return cores


class Flakes:
    """The flakes of a cut-out. Sparks rise, if the photo has a fire, and all others fall."""

    def __init__(self, cut_out: CutOut, size: tuple[int, ...], wind: Wind, strength: float, *, has_fire: bool) -> None:
        parts = components(grown(cut_out.rgba[..., 3] > 0, 1))
        self._sprites = [cut_out.rgba[part.window] * part.mask[..., None] for part in parts]
        self._corners = np.add([part.box[:2] for part in parts], (cut_out.window[1].start, cut_out.window[0].start))
        self._num_lives = max(1, round(wind.num_frames / _LIFE_FRAMES))
        red, _, blue, opacity = np.array([sprite.sum((0, 1)) for sprite in self._sprites]).T
        sizes = np.sqrt(opacity / 255) / (_USUAL_EXTENTS * extent(size))
        pixels = strength * _SPEED_EXTENTS * extent(size) * np.sqrt(sizes.clip(max=2)) * wind.num_frames / self._num_lives
        downward = np.where(has_fire & (blue < _EMBER_BLUE * red), -1, 1)
        self._ways = pixels[:, None] * np.column_stack(
            [wind.direction * _SLANT * wind.random.uniform(0.5, 1.5, len(parts)), downward]
        )
        self._flutters = _FLUTTER * pixels * wind.random.normal(size=len(parts))
        self._ages = wind.random.random(len(parts)) * (1 - 2 * _FADE_LIVES) + _FADE_LIVES

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Lay the flakes over a frame that lacks them."""
        ages = (self._ages + time * self._num_lives) % 1
        places = self._corners + (ages - self._ages)[:, None] * self._ways
        places[:, 0] += self._flutters * np.sin(1.5 * math.tau * (ages - self._ages))
        opacities = smoothstep(np.minimum(ages, 1 - ages) / _FADE_LIVES)
        for sprite, (x, y), opacity in zip(self._sprites, places.tolist(), opacities.tolist(), strict=True):
            left, top = max(0, int(x)), max(0, int(y))
            part = frame[top : max(0, int(y) + len(sprite) + 1), left : max(0, int(x) + sprite.shape[1] + 1)]
            if part.size:
                moved = cv2.warpAffine(sprite, np.array([[1, 0, x - left], [0, 1, y - top]]), part.shape[1::-1])
                add_over(part, cv2.convertScaleAbs(moved, alpha=opacity))
