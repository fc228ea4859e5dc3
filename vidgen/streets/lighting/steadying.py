"""A depth for fog that does not jump.

Walls come and go with their labels. In clear air that hardly shows, but fog paints the far ones white. So their distance is
blurred, and averaged over time along the camera's motion. Objects have no part in this, or they would leave trails.
"""

import cv2
import numpy as np

from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.motion import warp
from vidgen.media.label_roles import Role, where_role
from vidgen.models.geometry.clock import retention
from vidgen.models.geometry.coordinates import grid
from vidgen.models.geometry.pinhole import NEAR_M
from vidgen.streets.drawing.drawing import Drawing
from vidgen.streets.drawing.geometry import MAX_DISTANCE_M, SceneryGeometry, motion_of
from vidgen.streets.planning.plan import Plan

_MEMORY_S = 1.0
_WALL_BLUR = 0.12
"""Frame widths."""
_MAP_WIDTH_PX = 128


class SteadyDepth:
    """That of one shot. Each frame gets one call, of either method."""

    def __init__(self) -> None:
        self._walls_m: np.ndarray | None = None

    def of_drawing(self, drawing: Drawing) -> np.ndarray:
        """Return the depth of the next frame, float32 [H,W]. A simulator's needs no help."""
        if drawing.plan.depth_m is not None:
            return drawing.depth_m
        depth_m = self.of_scenery(drawing.plan, drawing.geometry)
        for layer, own_m in zip(drawing.layers, drawing.layer_depths_m, strict=True):
            behind_m = depth_m[layer.window]
            behind_m += layer.alpha * (np.clip(own_m, NEAR_M, behind_m) - behind_m)
        return depth_m

    def of_scenery(self, plan: Plan, scenery: SceneryGeometry) -> np.ndarray:
        """Return the same without objects. It goes on into the sky, for the twigs that reach there."""
        roles = scenery.frame.roles
        size = max(1, len(roles) * _MAP_WIDTH_PX // roles.shape[1]), _MAP_WIDTH_PX
        is_wall = where_role(resize_labels(roles, size), Role.WALL, Role.FOLIAGE)
        walls_m = smooth_walls(resize_labels(scenery.depth_m, size), is_wall)
        if self._walls_m is not None:
            flow = _MAP_WIDTH_PX * motion_of(grid(*size), 1 / walls_m, plan.world)
            way_m = float(plan.pinhole.length_m(plan.geometry.camera))
            expected_m = np.maximum(warp(self._walls_m, flow) - way_m, NEAR_M)
            walls_m += retention(plan.interval_s, _MEMORY_S) * (expected_m - walls_m)
        self._walls_m = walls_m if is_wall.any() else None

        ground_m = plan.world.view.ground_depths_m(grid(*size)).astype(np.float32)
        upright_m = cv2.resize(np.minimum(walls_m, ground_m), roles.shape[::-1])  # no wall is farther than its foot
        return np.where(where_role(roles, Role.GROUND, Role.HOOD), scenery.depth_m, upright_m)


def smooth_walls(depth_m: np.ndarray, is_wall: np.ndarray) -> np.ndarray:
    """Continue the depth of walls over the whole frame, and blur it, or their ends would show as bands."""
    if not is_wall.any():
        return np.full(depth_m.shape, MAX_DISTANCE_M, np.float32)
    width_px = int(_WALL_BLUR * depth_m.shape[1])
    return np.exp(cv2.blur(continued_log_depth(depth_m, is_wall), (1 | width_px, 1 | width_px // 2)))


def continued_log_depth(depth_m: np.ndarray, is_known: np.ndarray) -> np.ndarray:
    """Return the logarithm of a depth map, continued smoothly from where it is known."""
    return interpolated(np.log(depth_m.clip(NEAR_M, MAX_DISTANCE_M)), is_known)
