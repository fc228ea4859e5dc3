"""A depth for fog that does not jump.

Walls, poles and signs come and go with their labels. Before a dark house that hardly shows, but fog paints the house white. So the
depth of all that stands still is averaged over time, and a new thing emerges from the fog.
"""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.interpolation import interpolated
from vidgen.imaging.motion import warp
from vidgen.streets.drawing.drawing import Drawing
from vidgen.streets.drawing.geometry import MAX_DISTANCE_M
from vidgen.streets.planning.clock import retention
from vidgen.streets.planning.pinhole import NEAR_M
from vidgen.streets.roles import Role, where_role

DEPTH_MEMORY_S = 0.4
_WALL_BLUR = 0.12
"""Frame widths."""
_STRIDE_PX = 4


def smooth_log_depth(depth_m: np.ndarray, is_guessed: np.ndarray) -> np.ndarray:
    """Return the logarithm of a depth map, continued into the sky. Guessed walls are blurred, or their ends would show as bands."""
    logarithm, weights = np.log(depth_m.clip(NEAR_M, MAX_DISTANCE_M)), is_guessed.astype(np.float32)
    window = 1 | int(_WALL_BLUR * depth_m.shape[1]), 1 | int(_WALL_BLUR * depth_m.shape[1] / 2)
    np.divide(cv2.blur(weights * logarithm, window), cv2.blur(weights, window), out=logarithm, where=is_guessed)
    return interpolated(logarithm, np.isfinite(depth_m))


class SteadyDepth:
    """That of one shot of drawings."""

    def __init__(self) -> None:
        self._depth_m: np.ndarray | None = None

    def step(self, drawing: Drawing) -> np.ndarray:
        """Return the depth of the next frame, float32 [H,W]. A simulator's needs no help."""
        if drawing.plan.depth_m is not None:
            return drawing.depth_m
        some = np.s_[::_STRIDE_PX, ::_STRIDE_PX]
        is_wall = where_role(drawing.scenery.roles[some], Role.WALL, Role.FOLIAGE)
        depth_m = cv2.resize(np.exp(smooth_log_depth(drawing.scenery_depth_m[some], is_wall)), drawing.ids.shape[::-1])
        is_traffic = drawing.ids > 0
        np.copyto(depth_m, np.minimum(drawing.depth_m, depth_m), where=(drawing.scenery_alpha < 0.5) & ~is_traffic)
        if self._depth_m is not None:
            way_m = float(drawing.plan.pinhole.length_m(drawing.plan.geometry.camera))
            expected_m = np.maximum(warp(self._depth_m, drawing.flow) - way_m, NEAR_M)
            depth_m += retention(drawing.plan.interval_s, DEPTH_MEMORY_S) * (expected_m - depth_m)
        self._depth_m = depth_m
        return np.where(is_traffic, drawing.depth_m, depth_m)
