"""Tells from its pixels alone whether a picture is a label map."""

import cv2
import numpy as np

from vidgen.media.imaging.areas import flat_share
from vidgen.media.imaging.bars import within_bars

MIN_FLAT_SHARE = 0.75
"""Share of the pixels of a label map that equal their neighbor, in rows and in columns."""
FLAT_LEVELS = 6
"""Greatest difference in a square of 3x3 pixels inside a region."""

_MIN_CLASSES, _MAX_VALUES = 3, 64
"""A line drawing or a logo has fewer classes, and a cartoon or a screenshot more values."""
_MIN_CLASS_SHARE = 0.005
_SAMPLED_ROWS = 128
_SHADING_SIDE_PX = 128
"""At this size, the noise of compression is gone, and gentle shading changes from pixel to pixel."""


def is_label_map(pixels: np.ndarray, *, any_count: bool = False) -> bool:
    """Whether a picture, of ids [H,W] or colors uint8 [H,W,3], consists of flat regions in a few values.

    Args:
        any_count: also accept a mask of two values and a map of many objects, where a name or a layout suggests a map.
    """
    inside = pixels[within_bars(pixels.max(axis=2))] if pixels.ndim == 3 else pixels
    if min(inside.shape[:2]) < 2 or min(flat_share(_some_rows(one)) for one in (inside, inside.swapaxes(0, 1))) <= MIN_FLAT_SHARE:
        return False
    return (any_count or _has_few_classes(pixels)) and (pixels.ndim == 2 or not is_shaded(pixels))


def _some_rows(pixels: np.ndarray) -> np.ndarray:
    return pixels[:: max(1, len(pixels) // _SAMPLED_ROWS)]


def _has_few_classes(pixels: np.ndarray) -> bool:
    rows = _some_rows(pixels).astype(np.int64)
    codes = rows if rows.ndim == 2 else rows @ np.array([1 << 16, 1 << 8, 1])
    _, counts = np.unique(codes[:, 1:][codes[:, 1:] == codes[:, :-1]], return_counts=True)
    num_classes = np.count_nonzero(counts >= _MIN_CLASS_SHARE * codes.size)
    return bool(num_classes >= _MIN_CLASSES and len(np.unique(codes)) <= _MAX_VALUES)


def is_shaded(pixels: np.ndarray) -> bool:
    """Tell whether more of a picture [H,W,3] changes gently than not at all. Even fog and night do, with their few colors."""
    picture = pixels[within_bars(pixels.max(axis=2))]
    scale = min(1, _SHADING_SIDE_PX / max(picture.shape))
    size = [max(1, round(scale * side)) for side in picture.shape[1::-1]]
    gray = cv2.resize(cv2.cvtColor(picture, cv2.COLOR_RGB2GRAY), size, interpolation=cv2.INTER_AREA)
    steps = cv2.morphologyEx(gray, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8))
    return bool(np.count_nonzero((steps > 0) & (steps <= FLAT_LEVELS)) > np.count_nonzero(steps == 0))
