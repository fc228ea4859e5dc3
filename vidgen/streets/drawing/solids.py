"""Poles, and things that no photo shows: the shape of their labels in one color, shaded as if it were round."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import blurred, components
from vidgen.streets.drawing.blobs import shifted
from vidgen.streets.drawing.sprite import ObjectLayer, Tier

_OUTLINE_BLUR_PX = 0.6
_ROUNDNESS_PX = 1.5
_SIDE_LIGHT = 1.1
"""Change of brightness per change of coverage from one pixel to the next; the light comes from the left."""
_MIN_PIXELS = 6
_MARGIN_PX = 2


def solids(label: int, mask: np.ndarray, color: np.ndarray) -> list[ObjectLayer]:
    """A layer for each area of a mask."""
    layers = []
    for area in components(mask, _MIN_PIXELS):
        left, top = (area.box[:2] - _MARGIN_PX).clip(min=0)
        right, bottom = np.minimum(area.box[2:] + _MARGIN_PX, mask.shape[::-1])
        shape = shifted([area], -np.array([left, top]))[0].in_frame((bottom - top, right - left))
        facing_left = cv2.Sobel(blurred(shape, _ROUNDNESS_PX), cv2.CV_32F, 1, 0, scale=1 / 8)
        colors = cv2.convertScaleAbs((1 + _SIDE_LIGHT * facing_left)[..., None] * color)
        layers.append(
            ObjectLayer(label, np.s_[top:bottom, left:right], colors, blurred(shape, _OUTLINE_BLUR_PX), None, (Tier.POLES, bottom))
        )
    return layers
