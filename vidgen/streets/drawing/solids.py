"""Poles, trunks, and things that no photo shows: the shape of their labels, straightened, and shaded as if it were round."""

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component, blurred
from vidgen.streets.drawing.layers import Window
from vidgen.streets.drawing.views import within

ROUND = np.array([1.1, 1.25, 1.15, 1.0, 0.85, 0.7])
"""The brightness from left to right across a cylinder; the light comes from the left."""
FURROWED = np.repeat(ROUND, 3) * np.resize([1.1, 0.75, 1.15, 1.0, 0.8, 1.2, 0.9], 3 * len(ROUND))
_OUTLINE_BLUR_PX = 0.6
_MARGIN_PX = 2


def solid(area: Component, size: tuple[int, ...], color: np.ndarray, profile: np.ndarray) -> tuple[Window, np.ndarray, np.ndarray]:
    """Return the window, the colors and the alpha of an area in a frame of some size."""
    window, shape = with_margin(area, _MARGIN_PX, size)
    brightness = np.ones(shape.shape, np.float32)
    brightness[shape] = np.interp(_across(area.mask), np.linspace(0, 1, len(profile)), profile)
    along = 1, 1 | size[1] // 64
    smooth = cv2.blur(brightness, along)
    colors = cv2.merge([cv2.convertScaleAbs(smooth, alpha=level) for level in color.tolist()])

    # Rows that differ from those around them by a pixel or two belong to a mast; the others to an arm or an end.
    alpha = blurred(shape, _OUTLINE_BLUR_PX)
    straight = cv2.blur(alpha, along)
    is_mast = (np.abs(straight - alpha).sum(axis=1) < _MARGIN_PX) & shape.any(axis=1)
    return window, colors, np.where(is_mast[:, None], straight, alpha)


def with_margin(area: Component, margin_px: int, size: tuple[int, ...]) -> tuple[Window, np.ndarray]:
    """Return a window around an area, within the frame, and its mask there."""
    left, top, right, bottom = area.box.tolist()
    rows, columns = window = within(np.s_[top - margin_px : bottom + margin_px, left - margin_px : right + margin_px], size)
    mask = np.zeros((rows.stop - rows.start, columns.stop - columns.start), bool)
    mask[top - rows.start : bottom - rows.start, left - columns.start : right - columns.start] = area.mask
    return window, mask


def _across(mask: np.ndarray) -> np.ndarray:
    """Return how far each pixel of a mask lies along its run of pixels in a row, from 0 to 1."""
    begins = mask.copy()
    begins[:, 1:] &= ~mask[:, :-1]
    runs = begins[mask].cumsum() - 1
    lengths = np.bincount(runs)
    return 1 + (np.arange(len(runs)) + 0.5 - lengths.cumsum()[runs]) / lengths[runs]
