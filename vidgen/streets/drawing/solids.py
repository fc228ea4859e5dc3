"""Poles, trunks, and things that no photo shows: the shape of their labels in one color, shaded as if it were round."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import blurred
from vidgen.streets.drawing.layers import ObjectLayer, Tier
from vidgen.streets.drawing.views import within
from vidgen.streets.planning.instances import sparse_components

_OUTLINE_BLUR_PX = 0.6
ROUND = np.array([1.1, 1.25, 1.15, 1.0, 0.85, 0.7])
"""The brightness from left to right across a cylinder; the light comes from the left."""
FURROWED = np.repeat(ROUND, 3) * np.resize([1.1, 0.75, 1.15, 1.0, 0.8, 1.2, 0.9], 3 * len(ROUND))
_MIN_PIXELS = 6
_MARGIN_PX = 2


def solids(label: int, mask: np.ndarray, color: np.ndarray, profile: np.ndarray = ROUND) -> list[ObjectLayer]:
    """Draw a layer for each area of a mask."""
    layers, places = [], np.linspace(0, 1, len(profile))
    for area in sparse_components(mask, _MIN_PIXELS):
        left, top, right, bottom = area.box.tolist()
        bounds = np.s_[top - _MARGIN_PX : bottom + _MARGIN_PX, left - _MARGIN_PX : right + _MARGIN_PX]
        rows, columns = window = within(bounds, mask.shape)
        shape = np.zeros_like(mask[window])
        shape[top - rows.start : bottom - rows.start, left - columns.start : right - columns.start] = area.mask
        brightness = np.ones(shape.shape, np.float32)
        brightness[shape] = np.interp(_across(area.mask), places, profile)
        smooth = cv2.blur(brightness, (1, 5))
        colors = cv2.merge([cv2.convertScaleAbs(smooth, alpha=level) for level in color.tolist()])
        layers.append(ObjectLayer(label, window, colors, blurred(shape, _OUTLINE_BLUR_PX), None, (Tier.POLES, bottom)))
    return layers


def _across(mask: np.ndarray) -> np.ndarray:
    """Return how far each pixel of a mask lies along its run of pixels in a row, from 0 to 1."""
    begins = mask.copy()
    begins[:, 1:] &= ~mask[:, :-1]
    runs = begins[mask].cumsum() - 1
    lengths = np.bincount(runs)
    return 1 + (np.arange(len(runs)) + 0.5 - lengths.cumsum()[runs]) / lengths[runs]
