"""Falling rain and snow: particles around a camera, each drawn as the streak that it leaves during an exposure.

The particles fill a box that repeats in all directions, so the camera may travel without end. Each one fades in, falls and fades
out once in a period, at a time of its own. The picture therefore loops with that period, and nothing is kept between frames.

Source: Garg and Nayar, "Vision and Rain", IJCV 2007.
"""

from dataclasses import dataclass, field

import cv2
import numpy as np

from vidgen.media.imaging.masks import blurred
from vidgen.media.imaging.weather import Weather


@dataclass(frozen=True)
class _Particles:
    """Drops or flakes. `count` is that of the box at full strength, and `flutter_m` how far one sways to each side."""

    count: int
    velocity_m_s: tuple[float, float, float]
    flutter_m: float
    diameter_m: float
    exposure_s: float


_PARTICLES = {
    "rain": _Particles(60_000, (1.0, 8.0, 0), flutter_m=0, diameter_m=0.003, exposure_s=1 / 70),
    "snow": _Particles(40_000, (0.3, 1.0, 0), flutter_m=0.07, diameter_m=0.01, exposure_s=1 / 200),
}
_RANGE_M = 8.0
"""Half the side of the box. Farther particles are too small to see, and are part of the haze."""
_OPACITY_BY_DISTANCE = ((0.5, 1.5, 0.7 * _RANGE_M, _RANGE_M), (0, 1, 1, 0))
_FADE = 0.1
"""Share of the period in which a particle fades in, and out."""
_FLUTTER_RAD_S = 3.0
_SIZES = (0.6, 1.4)
"""Factors on the diameter. Larger particles fall faster."""
_DEFOCUS = 0.0007
"""Frame widths."""
_SUBPIXEL_BITS = 3


@dataclass(frozen=True)
class Observer:
    """A camera, in meters: x points right, y down and z ahead.

    Attributes:
        matrix: from an offset from the camera to its place in the frame (in frame widths) times its depth, and that depth.
    """

    matrix: np.ndarray
    position_m: np.ndarray = field(default_factory=lambda: np.zeros(3))
    velocity_m_s: np.ndarray = field(default_factory=lambda: np.zeros(3))

    @classmethod
    def on_tripod(cls, height: int, width: int) -> Observer:
        """Return a level camera with a normal lens."""
        focal_length = max(height, width) / width
        return cls(np.array([[focal_length, 0, 0.5], [0, focal_length, height / width / 2], [0, 0, 1]]))


class Precipitation:
    """The rain or snow of one video. `size` is a factor on the diameter of its particles."""

    def __init__(self, weather: Weather, seed: int, period_s: float, size: float = 1.0) -> None:
        self._kind = _PARTICLES[weather.kind]
        self._diameter_m = size * self._kind.diameter_m
        self._period_s = period_s
        lots = np.random.default_rng(seed % 2**64).random((6, round(weather.strength * self._kind.count)), np.float32)
        self._starts_m = 2 * _RANGE_M * lots[:3]
        self._first_ages = lots[3]
        self._flutter_phases = 2 * np.pi * lots[4]
        self._sizes = np.interp(lots[5], (0, 1), _SIZES).astype(np.float32)
        self._velocities_m_s = np.outer(self._kind.velocity_m_s, np.sqrt(self._sizes)).astype(np.float32)

    def alpha(self, time_s: float, observer: Observer, depth_m: np.ndarray) -> np.ndarray:
        """Return the opacity, float32 [H,W], of what falls in front of a scene whose depth is given."""
        height, width = depth_m.shape
        ages = _fraction(self._first_ages + time_s / self._period_s % 1)
        offsets_m = self._offsets(ages * self._period_s, observer)

        # Keep the particles that are in view, and that the scene does not hide.
        into_pixels = np.diag([width, width, 1]) @ observer.matrix
        heads = into_pixels @ offsets_m
        x, y, z = heads
        seen = np.flatnonzero((z > _OPACITY_BY_DISTANCE[0][0]) & (x > 0) & (x < width * z) & (y > 0) & (y < height * z))
        columns, rows = (heads[:2, seen] / z[seen]).astype(int)
        seen = seen[z[seen] < depth_m[rows, columns]]

        relative_m_s = self._velocities_m_s[:, seen] - observer.velocity_m_s[:, None]
        tails = heads[:, seen] - self._kind.exposure_s * into_pixels @ relative_m_s
        diameters_px = self._diameter_m * self._sizes[seen] * np.sqrt(abs(np.linalg.det(into_pixels))) / z[seen]
        opacities = np.interp(np.linalg.norm(offsets_m[:, seen], axis=0), *_OPACITY_BY_DISTANCE)
        opacities *= np.interp(ages[seen], (0, _FADE, 1 - _FADE, 1), (0, 1, 1, 0))
        ends_px = heads[:2, seen] / z[seen], tails[:2] / np.maximum(tails[2], z[seen] / 2)
        return _draw_streaks(np.array(ends_px).transpose(2, 0, 1), diameters_px, opacities, (height, width))

    def _offsets(self, ages_s: np.ndarray, observer: Observer) -> np.ndarray:
        """Return where the nearest repetition of each particle is, from the camera: [3,N]."""
        places_m = self._starts_m + self._velocities_m_s * ages_s
        places_m[0] += self._kind.flutter_m * np.sin(self._flutter_phases + _FLUTTER_RAD_S * ages_s)
        return 2 * _RANGE_M * (_fraction((places_m - observer.position_m[:, None]) / (2 * _RANGE_M)) - 0.5)


def overlay(frame: np.ndarray, alpha: np.ndarray, level: float) -> np.ndarray:
    """Lay particles of a gray level over a frame uint8 [H,W,3]. They never darken it."""
    lit = np.maximum(frame, np.uint8(min(level, 255)))
    return cv2.blendLinear(lit, np.ascontiguousarray(frame), alpha, 1 - alpha)


def _draw_streaks(ends_px: np.ndarray, diameters_px: np.ndarray, opacities: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Draw lines [N,2,2]. One that is thinner than it can be drawn is fainter instead, and so is a long one."""
    thicknesses_px = diameters_px.astype(int).clip(min=1)
    lengths_px = np.linalg.norm(ends_px[:, 1] - ends_px[:, 0], axis=1)
    exposures = np.sqrt(diameters_px / (diameters_px + lengths_px))  # a gray level is the root of an amount of light
    levels = 255 * opacities * exposures * (diameters_px / (thicknesses_px + 0.5)).clip(max=1)
    fixed_point = np.rint(ends_px * 2**_SUBPIXEL_BITS).astype(int)
    streaks = np.zeros(size, np.uint8)
    for (head, tail), level, thickness_px in zip(fixed_point.tolist(), levels.tolist(), thicknesses_px.tolist(), strict=True):
        if level >= 1:
            cv2.line(streaks, head, tail, (level,), thickness_px, cv2.LINE_AA, _SUBPIXEL_BITS)
    return blurred(streaks, _DEFOCUS * max(size)) / 255


def _fraction(values: np.ndarray) -> np.ndarray:
    return values - np.floor(values)
