"""Signs in the pixels of a photo that something must not bend, or that nobody would see it bend."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.conditions import resize_image
from vidgen.imaging.line_segments import line_segments
from vidgen.single_image.cinemagraph.grids import extent, grid_size
from vidgen.single_image.images import resize_mask

_LINE_CELLS = 640
_CONTRAST_CELLS = 240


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
