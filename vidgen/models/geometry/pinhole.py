"""The camera in meters.

*Level* coordinates have their origin in the camera: x points right, y straight down, and z ahead along the ground, which lies at
y = `height_m`. A *heading* is an angle in radians around the vertical: at 0 a vehicle points along z, and at pi / 2 to the right.
"""

import functools
import math
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.models.geometry.camera import CameraStep

NEAR_M = 0.3
"""Nothing nearer is seen."""


@dataclass(frozen=True)
class Pinhole:
    """A camera without roll, whose axis meets the middle of the frame.

    Attributes:
        frame_height, horizon, focal_length: in frame widths; the horizon counts from the top.
    """

    frame_height: float
    horizon: float
    focal_length: float = 1.0
    height_m: float = 1.4

    @property
    def pitch(self) -> float:
        """Radians by which it looks down."""
        return float(np.arctan2(self.frame_height / 2 - self.horizon, self.focal_length))

    @functools.cached_property
    def matrix(self) -> np.ndarray:
        """From level coordinates to a position times its depth, and that depth."""
        cos, sin = np.cos(self.pitch), np.sin(self.pitch)
        intrinsics = np.array([[self.focal_length, 0, 0.5], [0, self.focal_length, self.frame_height / 2], [0, 0, 1]])
        return intrinsics @ [[1, 0, 0], [0, cos, -sin], [0, sin, cos]]

    @functools.cached_property
    def _inverse(self) -> np.ndarray:
        return np.linalg.inv(self.matrix)

    def project(self, points_m: np.ndarray) -> np.ndarray:
        """Return the positions [N,2] of points [N,3]. Those behind the camera land far outside the frame, on their own side."""
        middle = np.array([0.5, self.frame_height / 2])
        seen = points_m @ self.matrix.T
        return middle + (seen[:, :2] - middle * seen[:, 2:]) / np.maximum(seen[:, 2:], NEAR_M)

    def ray(self, x: float, y: float) -> np.ndarray:
        """Return the point [3] that a position shows at a depth of one meter."""
        return self._inverse @ (x, y, 1)

    def rays_by_row(self, y: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Return how far down and ahead the points are that some rows show at a depth of one meter. None lies behind."""
        (down, down_at_top), (ahead, ahead_at_top) = self._inverse[1:, 1:].tolist()
        return down * y + down_at_top, np.maximum(ahead * y + ahead_at_top, 1e-3)

    def heading_toward(self, x: float) -> float:
        """Return the heading of lines on the ground that vanish at a place on the horizon."""
        return float(np.arctan2((x - 0.5) * np.cos(self.pitch), self.focal_length))

    def length_m(self, step: CameraStep) -> float:
        """Return how far a step takes it; negative in reverse."""
        return step.speed * self.focal_length * self.height_m

    def advance(self, pose: Pose, step: CameraStep) -> Pose:
        """Return its pose in the world after a step."""
        heading = pose.heading + step.rotation.yaw / self.focal_length
        forward = rotation_by(heading + self.heading_toward(step.vanishing_point[0]))[:, 2]
        return Pose(pose.position_m + self.length_m(step) * forward, heading)

    def polygon_px(self, points_m: np.ndarray, width_px: int) -> np.ndarray:
        """Return the convex hull of points in a frame, as the indices of pixels: int32 [N,2]."""
        return cv2.convexHull(np.floor(self.project(points_m) * width_px).astype(np.int32))[:, 0]


def focal_length_of(fov_degrees: float) -> float:
    """Convert a horizontal field of view to a focal length in frame widths."""
    return 0.5 / math.tan(math.radians(fov_degrees) / 2)


def rotation_by(headings: float | np.ndarray) -> np.ndarray:
    """Return the matrices [...,3,3] that turn a vehicle's own coordinates into level ones."""
    if isinstance(headings, float):  # several times as fast
        cos, sin = math.cos(headings), math.sin(headings)
        return np.array([cos, 0, sin, 0, 1, 0, -sin, 0, cos]).reshape(3, 3)
    matrices = np.zeros((*np.shape(headings), 3, 3))
    matrices[..., 0, 0] = matrices[..., 2, 2] = np.cos(headings)
    matrices[..., 0, 2] = np.sin(headings)
    matrices[..., 2, 0] = -np.sin(headings)
    matrices[..., 1, 1] = 1
    return matrices


@dataclass(frozen=True)
class Pose:
    """Where a vehicle stands: the point [3] on the ground under its middle, and its heading."""

    position_m: np.ndarray
    heading: float

    def place(self, points_m: np.ndarray) -> np.ndarray:
        """Move points [N,3] from its own coordinates into level ones."""
        return points_m @ rotation_by(self.heading).T + self.position_m

    def local(self, points_m: np.ndarray) -> np.ndarray:
        """Move points [...,3] back into its own coordinates."""
        return (points_m - self.position_m) @ rotation_by(self.heading)
