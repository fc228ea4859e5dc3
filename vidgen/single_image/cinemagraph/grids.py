"""Smooth maps over a photo, which are computed on coarser grids.

Lengths are in *extents*, so that they hold at any resolution. A grid is given by its *cells* along one extent.
"""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import blurred
from vidgen.single_image.images import Size

_MIN_SIGMA_PIXELS = 0.3


def grid_size(size: tuple[int, ...], side: int) -> Size:
    """(height, width) with the aspect of `size` and at most the area of a square with this side."""
    scale = min(1.0, side / extent(size))
    return max(2, round(size[0] * scale)), max(2, round(size[1] * scale))


def extent(size: tuple[int, ...]) -> float:
    """The unit of all lengths, in pixels: the side of a square with the area of the photo, 960 for 1280x720."""
    return float(np.sqrt(size[0] * size[1]))


def coordinates(size: tuple[int, ...]) -> np.ndarray:
    """(x, y) of each pixel, float32 [H,W,2]."""
    return np.dstack(np.meshgrid(np.arange(size[1], dtype=np.float32), np.arange(size[0], dtype=np.float32)))


def smoothed(values: np.ndarray, sigma_extents: float) -> np.ndarray:
    """`blurred` by the same share of the photo on any grid."""
    return blurred(values, max(_MIN_SIGMA_PIXELS, sigma_extents * extent(values.shape)))


def gradient(values: np.ndarray) -> np.ndarray:
    """Change of float32 [H,W] per pixel to the right and down, [H,W,2]."""
    return np.dstack(np.gradient(values)[::-1])


def sampled(values: np.ndarray, places: np.ndarray, border: int = cv2.BORDER_REFLECT, *, sharp: bool = False) -> np.ndarray:
    """The values at places (x, y), float32 [h,w,2]. BORDER_REFLECT_101 would hang on a side of one pixel.

    Args:
        sharp: bicubic, for detail that moves slowly; bilinear samples of it would pulse between sharp and soft.
    """
    interpolation = cv2.INTER_CUBIC if sharp else cv2.INTER_LINEAR
    return cv2.remap(values, places, None, interpolation, borderMode=border)  # type: ignore[call-overload]
