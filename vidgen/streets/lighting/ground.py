"""The ground as a fixed world, on which shadows, puddles, tracks and lamps stay while the camera passes.

A *place* is (x, z) in meters: in level coordinates if it is *local*, and else in those of the shot's first frame.
"""

import cv2
import numpy as np

from vidgen.models.geometry.pinhole import rotation_by
from vidgen.streets.planning.plan import Plan

_IN_VIEW_M = np.array([[-6, 1], [6, 1], [400, 250], [-400, 250]], np.float32)
_SUBPIXEL_BITS = 4
_MAX_POSITION = 16.0


class Ground:
    """Follows the ground through one shot.

    Attributes:
        camera: its pose in the world.
        velocity_m_s: the camera's, [3].
        interval_s: the time between frames.
        into_frame: the homography from local places to positions.
    """

    def __init__(self, first: Plan) -> None:
        self.advance(first)

    def advance(self, plan: Plan) -> None:
        """Move on to a frame."""
        view, before = plan.world.view, plan.world.previous_view
        self.camera = view.pose
        self.interval_s = plan.interval_s
        self.velocity_m_s = (view.pose.position_m - before.pose.position_m) / plan.interval_s
        self.into_frame = view.from_ground @ self.into_world

    @property
    def into_world(self) -> np.ndarray:
        """The homography from local places to those in the world."""
        matrix = np.eye(3)
        matrix[:2, :2] = rotation_by(self.camera.heading)[::2, ::2]
        matrix[:2, 2] = self.camera.position_m[::2]
        return matrix

    def to_world(self, local_m: np.ndarray) -> np.ndarray:
        """Convert local places [...,2]."""
        return local_m @ self.into_world[:2, :2].T + self.camera.position_m[::2]

    def to_local(self, places_m: np.ndarray) -> np.ndarray:
        """Convert places [...,2] in the world."""
        return (places_m - self.camera.position_m[::2]) @ self.into_world[:2, :2]

    def fill_hull(self, mask: np.ndarray, local_m: np.ndarray, opacity: float = 1.0) -> None:
        """Draw the convex hull of local places [N,2] into a view of the frame, uint8 [h,w]."""
        area, in_view = cv2.intersectConvexConvex(cv2.convexHull(local_m.astype(np.float32)), _IN_VIEW_M)
        if area > 0:
            self.fill(mask, in_view.reshape(-1, 2), opacity)

    def fill(self, mask: np.ndarray, local_m: np.ndarray, opacity: float = 1.0) -> None:
        """Draw a polygon of local places [N,2] that lie ahead of the camera."""
        seen = local_m @ self.into_frame[:, :2].T + self.into_frame[:, 2]
        positions = (seen[:, :2] / np.maximum(seen[:, 2:], 1e-2)).clip(-_MAX_POSITION, _MAX_POSITION)
        corners = np.rint((positions * mask.shape[1] - 0.5) * 2**_SUBPIXEL_BITS).astype(np.int32)
        cv2.fillPoly(mask, [corners], (255 * opacity,), cv2.LINE_AA, _SUBPIXEL_BITS)
