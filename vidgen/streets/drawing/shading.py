"""Shades the ground by what stands on it. No photo can bring this along: it belongs to the outlines of the label map.

It is ambient occlusion in screen space, along columns only. A length in the frame divided by its disparity is in camera heights.
"""

from __future__ import annotations

from typing import NamedTuple

import cv2
import numpy as np

from vidgen.imaging.masks import Component
from vidgen.streets.planning.depth import MIN_DISPARITY, rows_below
from vidgen.streets.roles import Role, where_role


class _Shadow(NamedTuple):
    """How many camera heights a shadow reaches below its caster, and the share of light that it takes there."""

    reach: float
    strength: float


_OF_TRAFFIC = _Shadow(0.09, 0.65)
_OF_WALLS = _Shadow(0.4, 0.25)
"""Walls and hedges hide half of the sky."""
_CLEARANCE = 0.2
"""Camera heights. The ground that shows this far below a person or a bicycle lies under it."""
_TYPICAL_DISPARITY = 0.25
"""Frame widths. Shadows are as soft sideways as they reach down at this disparity."""


def shade(canvas: np.ndarray, scenery_roles: np.ndarray, traffic: np.ndarray, horizon: float) -> None:
    """Add contact shadows to a canvas that has no objects yet.

    Args:
        scenery_roles: of its surfaces, [H,W].
        traffic: where people and two-wheelers will be drawn, bool [H,W].
    """
    height, width = scenery_roles.shape
    top = int(np.clip(horizon * width, 0, height - 1))
    canvas, roles, traffic = canvas[top:], scenery_roles[top:], traffic[top:]
    ground = where_role(roles, Role.GROUND)
    camera_height_px = np.arange(len(roles), dtype=np.float32)[:, None] + np.float32(MIN_DISPARITY * width)
    _cast(canvas, where_role(roles, Role.WALL, Role.FOLIAGE), _OF_WALLS, ground, camera_height_px)
    if traffic.any():
        under_traffic = _hulls(traffic) & (rows_below(traffic) < _CLEARANCE * camera_height_px)
        _cast(canvas, under_traffic, _OF_TRAFFIC, ground, camera_height_px)


def _cast(canvas: np.ndarray, casters: np.ndarray, shadow: _Shadow, ground: np.ndarray, camera_height_px: np.ndarray) -> None:
    """Darken the ground below a mask."""
    left, top, right, bottom = Component.of(casters).box
    if left == right:
        return
    softness_px = 1 | round(shadow.reach * _TYPICAL_DISPARITY * ground.shape[1])
    rows = slice(top, bottom + 1 + int(camera_height_px[bottom - 1, 0] * shadow.reach / (1 - shadow.reach)))
    window = rows, slice(max(0, left - softness_px), right + softness_px)
    falloff = (1 - np.square(rows_below(casters[window]) / (shadow.reach * camera_height_px[rows]))).clip(min=0)
    gain = 1 - shadow.strength * cv2.blur(falloff, (softness_px, 1)) * ground[window]
    canvas[window] = cv2.multiply(canvas[window], cv2.merge([gain] * 3), dtype=cv2.CV_8U)


def _hulls(mask: np.ndarray) -> np.ndarray:
    filled = mask.astype(np.uint8)
    outlines, _ = cv2.findContours(filled, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    for outline in outlines:
        cv2.fillConvexPoly(filled, cv2.convexHull(outline), (1,))
    return filled > 0
