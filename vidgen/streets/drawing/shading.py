"""Shades the ground at the foot of walls and hedges. No photo can bring this along: it belongs to the outlines of the label map.

It is ambient occlusion in screen space, along columns only. A length in the frame divided by its disparity is in camera heights.
"""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import Component
from vidgen.streets.planning.depth import MIN_DISPARITY, rows_below
from vidgen.streets.roles import Role, where_role

_REACH, _STRENGTH = 0.4, 0.25
"""How many camera heights the shadow reaches below a wall, and the share of light that it takes there."""
_TYPICAL_DISPARITY = 0.25
"""Frame widths. Shadows are as soft sideways as they reach down at this disparity."""


def shade(canvas: np.ndarray, scenery_roles: np.ndarray, horizon: float) -> None:
    """Darken a canvas that has no objects yet, given the roles [H,W] of its surfaces."""
    height, width = scenery_roles.shape
    top = int(np.clip(horizon * width, 0, height - 1))
    canvas, roles = canvas[top:], scenery_roles[top:]
    ground = where_role(roles, Role.GROUND)
    camera_height_px = np.arange(len(roles), dtype=np.float32)[:, None] + np.float32(MIN_DISPARITY * width)
    casters = where_role(roles, Role.WALL, Role.FOLIAGE)
    left, top, right, bottom = Component.of(casters).box
    if left == right:
        return
    softness_px = 1 | round(_REACH * _TYPICAL_DISPARITY * ground.shape[1])
    rows = slice(top, bottom + 1 + int(camera_height_px[bottom - 1, 0] * _REACH / (1 - _REACH)))
    window = rows, slice(max(0, left - softness_px), right + softness_px)
    falloff = (1 - np.square(rows_below(casters[window]) / (_REACH * camera_height_px[rows]))).clip(min=0)
    gain = 1 - _STRENGTH * cv2.blur(falloff, (softness_px, 1)) * ground[window]
    canvas[window] = cv2.multiply(canvas[window], cv2.merge([gain] * 3), dtype=cv2.CV_8U)
