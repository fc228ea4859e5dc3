"""Poles, trunks, and things that no photo shows: the shape of their labels in one color, shaded as if it were round."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import blurred, components
from vidgen.streets.drawing.layers import ObjectLayer, Tier
from vidgen.streets.planning.depth import rows_below
from vidgen.streets.planning.instances import shift

_OUTLINE_BLUR_PX = 0.6
ROUND = np.array([1.1, 1.25, 1.15, 1.0, 0.85, 0.7])
"""The brightness from left to right across a cylinder; the light comes from the left."""
FURROWED = np.repeat(ROUND, 3) * np.resize([1.1, 0.75, 1.15, 1.0, 0.8, 1.2, 0.9], 3 * len(ROUND))
_MIN_PIXELS = 6
_MARGIN_PX = 2


def solids(label: int, mask: np.ndarray, color: np.ndarray, profile: np.ndarray = ROUND) -> list[ObjectLayer]:
    """A layer for each area of a mask."""
    layers = []
    for area in components(mask, _MIN_PIXELS):
        left, top = (area.box[:2] - _MARGIN_PX).clip(min=0)
        right, bottom = np.minimum(area.box[2:] + _MARGIN_PX, mask.shape[::-1])
        shape = shift([area], -np.array([left, top]))[0].in_frame((bottom - top, right - left))
        from_left_px, from_right_px = rows_below(~shape.T).T, rows_below(~shape.T[::-1])[::-1].T
        across = (from_left_px[shape] - 0.5) / (from_left_px[shape] + from_right_px[shape] - 1)
        brightness = np.ones(shape.shape, np.float32)
        brightness[shape] = np.interp(across, np.linspace(0, 1, len(profile)), profile)
        colors = cv2.merge([cv2.convertScaleAbs(cv2.blur(brightness, (1, 5)), alpha=level) for level in color.tolist()])
        layers.append(
            ObjectLayer(label, np.s_[top:bottom, left:right], colors, blurred(shape, _OUTLINE_BLUR_PX), None, (Tier.POLES, bottom))
        )
    return layers
