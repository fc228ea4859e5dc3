"""Signs in the pixels of a photo that something must not bend, or that nobody would see it bend."""

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import extent, grid_size, smoothed, touched_cells
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.line_segments import line_segments
from vidgen.media.imaging.masks import blurred

_LINE_CELLS = 640
_CONTRAST_CELLS = 240
_FOCUS_CELLS = 384
_FOCUS_REACH_EXTENTS = 0.012
_NOISE_LEVELS = 2
_SHARPEST_PERCENTILE = 97
_FOCUS_RANGE = (0.3, 0.7)
"""Shares of the sharpest place's sharpness, between which things come into focus."""


def straight_edges(photo: np.ndarray, min_pixels: float) -> np.ndarray:
    """The `line_segments` of at least this length, [N,2,2] in pixels; they are looked for in a smaller copy."""
    small = resize_image(photo, grid_size(photo.shape, _LINE_CELLS))
    edges = (line_segments(small) + 0.5) * extent(photo.shape) / extent(small.shape) - 0.5
    return edges[np.linalg.norm(edges[:, 0] - edges[:, 1], axis=1) >= min_pixels]


def contrast(photo: np.ndarray) -> np.ndarray:
    """The range of levels within about a hundredth of the photo's extent, uint8 [H,W]."""
    small = resize_mask(photo, grid_size(photo.shape, _CONTRAST_CELLS))
    ranges = cv2.morphologyEx(small, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8))
    return resize_mask(np.maximum.reduce(cv2.split(ranges)), (photo.shape[0], photo.shape[1]))


def _sharpness(photo: np.ndarray) -> np.ndarray:
    """The finest detail around each place over coarser detail, which hardly depends on contrast; float32 on a coarse grid."""
    small = resize_mask(photo, grid_size(photo.shape, _FOCUS_CELLS))
    soft = blurred(small, 1)
    fine, coarse = (
        np.sqrt(smoothed(np.square(detail).mean(2), _FOCUS_REACH_EXTENTS)) for detail in (small - soft, soft - blurred(small, 3))
    )
    return np.minimum(fine, coarse) / (coarse + _NOISE_LEVELS)  # fine detail alone is grain


def focus(photo: np.ndarray, among: np.ndarray | None = None, plate: np.ndarray | None = None) -> np.ndarray:
    """0 where a photo, or else its plate, is blurred or plain, and 1 where it is about as sharp as the photo gets (in a mask)."""
    values = _sharpness(photo)
    sharpest = np.percentile(values if among is None else values[touched_cells(among, values.shape)], _SHARPEST_PERCENTILE)
    values = values if plate is None else _sharpness(plate)
    return np.interp(values / (sharpest + 1e-6), _FOCUS_RANGE, (0, 1)).astype(np.float32)
