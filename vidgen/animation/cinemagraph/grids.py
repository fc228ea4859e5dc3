"""Smooth maps over a photo, which are computed on coarser grids.

Lengths are in *extents*, so that they hold at any resolution. A grid is given by its *cells* along one extent.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from vidgen.animation.images import Size, resize_mask
from vidgen.media.imaging.masks import blurred

_MIN_SIGMA_PIXELS = 0.3


def grid_size(size: tuple[int, ...], side: int) -> Size:
    """(height, width) with the aspect of `size` and at most the area of a square with this side."""
    scale = min(1.0, side / extent(size))
    return max(2, round(size[0] * scale)), max(2, round(size[1] * scale))


def extent(size: tuple[int, ...]) -> float:
    """The unit of all lengths, in pixels: the side of a square with the area of the photo, 960 for 1280x720."""
    return float(np.sqrt(size[0] * size[1]))


def odd_side(pixels: float) -> int:
    """The side of a filter of about this width that has a middle pixel."""
    return 2 * round(pixels / 2) + 1


def touched_cells(mask: np.ndarray, grid: Size) -> np.ndarray:
    """The cells of a grid in which a mask, bool [H,W], has any pixel."""
    return resize_mask(mask.astype(np.float32), grid) > 0


def convex_hull(mask: np.ndarray) -> np.ndarray:
    """Return the smallest convex mask that contains a mask."""
    hull = np.zeros(mask.shape, np.uint8)
    if mask.any():
        cv2.fillConvexPoly(hull, cv2.convexHull(cv2.findNonZero(mask.astype(np.uint8))), 1)
    return hull.view(bool)


def box_mask(box: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Return the mask of a box (left, top, right, bottom) in pixels, which may reach beyond the photo."""
    left, top, right, bottom = np.rint(box).astype(int).clip(0).tolist()
    mask = np.zeros(size[:2], bool)
    mask[top:bottom, left:right] = True
    return mask


def point_mask(point: Sequence[float] | np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Return the mask of one pixel (x, y)."""
    corner = np.floor(point)
    return box_mask(np.concatenate([corner, corner + 1]), size)


def window_around(box: np.ndarray, margin_pixels: float, size: tuple[int, ...]) -> tuple[slice, slice]:
    """Return the rows and columns of a box (left, top, right, bottom) with a margin, as far as they are in the photo."""
    left, top = np.floor(box[:2] - margin_pixels).astype(int).clip(0).tolist()
    right, bottom = np.ceil(box[2:] + margin_pixels).astype(int).clip(0, size[1::-1]).tolist()
    return slice(top, bottom), slice(left, right)


def smoothstep(values: np.ndarray) -> np.ndarray:
    """Rise from 0 to 1 without a kink while the values do."""
    clipped = np.clip(values, 0, 1)
    return clipped * clipped * (3 - 2 * clipped)


def coordinates(size: tuple[int, ...]) -> np.ndarray:
    """(x, y) of each pixel, float32 [H,W,2]."""
    return np.dstack(np.meshgrid(np.arange(size[1], dtype=np.float32), np.arange(size[0], dtype=np.float32)))


def smoothed(values: np.ndarray, sigma_extents: float) -> np.ndarray:
    """`blurred` by the same share of the photo on any grid."""
    return blurred(values, max(_MIN_SIGMA_PIXELS, sigma_extents * extent(values.shape)))


def gradient(values: np.ndarray) -> np.ndarray:
    """Change of float32 [H,W] per pixel to the right and down, [H,W,2]."""
    return np.dstack(np.gradient(values)[::-1])


def line_tensor(slopes: np.ndarray) -> np.ndarray:
    """The lines across slopes g [H,W,2] as |g|^2 (cos 2a, sin 2a, 1). With twice their angle a, both ways of a line add up."""
    x, y = cv2.split(slopes)
    return cv2.merge([y * y - x * x, -2 * x * y, x * x + y * y])


def sampled(values: np.ndarray, places: np.ndarray, border: int = cv2.BORDER_REFLECT) -> np.ndarray:
    """The values at places (x, y), float32 [h,w,2]. BORDER_REFLECT_101 would hang on a side of one pixel."""
    return cv2.remap(values, places, None, cv2.INTER_LINEAR, borderMode=border)


def doubled(image: np.ndarray) -> np.ndarray:
    """An image uint8 [H,W,3 or 4] as [2H,2W,4], in which its pixel p is at 2 p + 0.5.

    Bilinear samples of the image itself would pulse between sharp and soft as it moves. Those of this one are about as sharp as
    bicubic ones, and several times as fast.
    """
    rgba = image if image.shape[2] == 4 else cv2.cvtColor(image, cv2.COLOR_RGB2RGBA)
    return cv2.resize(rgba, None, fx=2, fy=2, interpolation=cv2.INTER_CUBIC)


def sampled_sharply(image: np.ndarray, places: np.ndarray, border: int = cv2.BORDER_REFLECT) -> np.ndarray:
    """`sampled` by way of `doubled`."""
    rgba = sampled(doubled(image), 2 * places + 0.5, border)
    return rgba if image.shape[2] == 4 else cv2.cvtColor(rgba, cv2.COLOR_RGBA2RGB)
