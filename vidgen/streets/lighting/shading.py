"""Shades the ground by what stands on it. No photo can bring this along: it belongs to the outlines of the label map.

It is ambient occlusion in screen space, along columns only. A length in the frame divided by its disparity is in camera heights.
"""

from __future__ import annotations

from typing import NamedTuple

import cv2
import numpy as np

from vidgen.streets.planning.depth import MIN_DISPARITY
from vidgen.streets.roles import Role


class _Shadow(NamedTuple):
    """How many camera heights a shadow reaches below its caster, and the share of light that it takes there."""

    reach: float
    strength: float


_OF_TRAFFIC = _Shadow(0.09, 0.65)
_OF_WALLS = _Shadow(0.4, 0.25)
"""Walls and hedges hide half of the sky."""
_OF_CURBS = _Shadow(0.06, 0.3)
"""The face of a curb, 10 cm high. Its top is as much lighter."""
_CLEARANCE = 0.2
"""Camera heights. The ground that shows this far below a car's body lies under it."""
_TYPICAL_DISPARITY = 0.25
"""Frame widths. Shadows are as soft sideways as they reach down at this disparity."""


def shade(canvas: np.ndarray, scenery_roles: np.ndarray, is_raised: np.ndarray, traffic: np.ndarray, horizon: float) -> None:
    """Add contact shadows and curbs to a canvas that has no objects yet.

    Args:
        scenery_roles: of its surfaces, [H,W].
        is_raised, traffic: where the ground lies a step above the road, and where traffic will be drawn; bool [H,W].
    """
    height, width = scenery_roles.shape
    top = int(np.clip(horizon * width, 0, height - 1))
    gain = _ground_gain(scenery_roles[top:], is_raised[top:], traffic[top:])
    canvas[top:] = cv2.multiply(canvas[top:], cv2.merge([gain] * 3), dtype=cv2.CV_8U)


def _ground_gain(roles: np.ndarray, is_raised: np.ndarray, traffic: np.ndarray) -> np.ndarray:
    """The factor on the light of each pixel from the horizon down; 1 off the ground."""
    width = roles.shape[1]
    camera_height_px = np.arange(len(roles), dtype=np.float32)[:, None] + np.float32(MIN_DISPARITY * width)

    def darkness(rows_below_caster: np.ndarray, shadow: _Shadow) -> np.ndarray:
        falloff = shadow.strength * (1 - np.square(rows_below_caster / (shadow.reach * camera_height_px))).clip(min=0)
        return cv2.blur(falloff, (1 | round(shadow.reach * _TYPICAL_DISPARITY * width), 1))

    is_ground = roles == Role.GROUND
    is_road = is_ground & ~is_raised
    gain = 1 - darkness(rows_below((roles == Role.WALL) | (roles == Role.FOLIAGE)), _OF_WALLS)
    if is_raised.any():
        curb_face = is_road * darkness(rows_below(is_raised), _OF_CURBS)
        curb_top = is_raised * darkness(rows_below(is_road[::-1])[::-1], _OF_CURBS)
        gain *= 1 - curb_face + curb_top
    if traffic.any():
        under_traffic = _hulls(traffic) & (rows_below(traffic) < _CLEARANCE * camera_height_px)
        gain *= 1 - darkness(rows_below(under_traffic), _OF_TRAFFIC)
    return np.where(is_ground, gain, 1)


def rows_below(mask: np.ndarray) -> np.ndarray:
    """How many rows each pixel lies below a mask; infinite if nothing is above it."""
    rows = np.arange(len(mask), dtype=np.float32)[:, None]
    return rows - np.maximum.accumulate(np.where(mask, rows, -np.inf), axis=0)


def _hulls(mask: np.ndarray) -> np.ndarray:
    filled = mask.astype(np.uint8)
    outlines, _ = cv2.findContours(filled, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    for outline in outlines:
        cv2.fillConvexPoly(filled, cv2.convexHull(outline), (1,))
    return filled > 0
