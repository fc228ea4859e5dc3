"""Shades the ground by what stands on it. No photo can bring this along: it belongs to the outlines of the label map.

It is ambient occlusion in screen space, along columns only. A height divided by its disparity is in camera heights.
"""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.streets.egomotion import Geometry
from vidgen.streets.roles import Role
from vidgen.streets.settings import STREET


def shade(canvas: np.ndarray, frame: Geometry, is_raised: np.ndarray) -> None:
    """Add contact shadows and curbs to a canvas.

    Args:
        is_raised: whether each class lies a step above the road, bool [256].
    """
    height, width = frame.labels.shape
    top = int(np.clip(frame.camera.vanishing_point[1] * width, 0, height - 1))
    roles, raised = frame.roles[top:], cv2.LUT(frame.labels[top:], is_raised.view(np.uint8)) > 0
    is_ground, camera_height = roles == Role.GROUND, np.arange(len(roles), dtype=np.float32)[:, None] + STREET.min_disparity * width

    def darkness(distance: np.ndarray, reach: float, strength: float) -> np.ndarray:
        falloff = strength * (1 - np.square(distance / (reach * camera_height))).clip(min=0)
        return cv2.blur(falloff, (1 | round(reach * width / 4), 1))

    is_road, traffic = is_ground & ~raised, roles == Role.TRAFFIC
    between_wheels = _hulls(traffic) & (_below(traffic) < STREET.clearance * camera_height)
    gain = 1 - darkness(_below(between_wheels), *STREET.traffic_shadow)
    gain *= 1 - darkness(_below((roles == Role.WALL) | (roles == Role.FOLIAGE)), *STREET.wall_shadow)
    gain *= 1 - is_road * darkness(_below(raised), *STREET.curb) + raised * darkness(_below(is_road[::-1])[::-1], *STREET.curb)
    canvas[top:] = cv2.multiply(canvas[top:], cv2.merge([np.where(is_ground, gain, 1)] * 3), dtype=cv2.CV_8U)


def _hulls(mask: np.ndarray) -> np.ndarray:
    filled = mask.astype(np.uint8)
    for outline in cv2.findContours(filled, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)[0]:
        cv2.fillConvexPoly(filled, cv2.convexHull(outline), (1,))
    return filled > 0


def _below(mask: np.ndarray) -> np.ndarray:
    """How many rows each pixel lies below a mask; infinite if nothing is above it."""
    rows = np.arange(len(mask), dtype=np.float32)[:, None]
    return rows - np.maximum.accumulate(np.where(mask, rows, -np.inf), axis=0)
