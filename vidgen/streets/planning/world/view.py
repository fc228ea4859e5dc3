"""The camera in the world."""

import functools
from dataclasses import dataclass

import numpy as np

from vidgen.models.geometry.camera import CameraStep
from vidgen.models.geometry.pinhole import NEAR_M, Pinhole, Pose, rotation_by

FAR_M = 250.0
"""Nothing on the map is farther away."""


@dataclass(frozen=True)
class View:
    """How one frame sees the world. The pose is that of the point on the ground below the camera."""

    pinhole: Pinhole
    pose: Pose

    @classmethod
    def at_origin(cls, pinhole: Pinhole) -> View:
        """Return that of a first frame."""
        return cls(pinhole, Pose(np.zeros(3), 0.0))

    def advance(self, step: CameraStep, pinhole: Pinhole) -> View:
        """Return the view of the next frame."""
        return View(pinhole, pinhole.advance(self.pose, step))

    @property
    def place_m(self) -> np.ndarray:
        """The place below the camera."""
        return self.pose.position_m[::2]

    @property
    def eye_m(self) -> np.ndarray:
        """The camera's point in the world."""
        return self.pose.position_m - (0, self.pinhole.height_m, 0)

    @property
    def horizon(self) -> float:
        """Frame widths below the top."""
        return self.pinhole.horizon

    @functools.cached_property
    def matrix(self) -> np.ndarray:
        """From a point (x, y, z, 1) to its position times its depth, and that depth; [3,4]."""
        turned = self.pinhole.matrix @ rotation_by(self.pose.heading).T
        return np.column_stack([turned, -turned @ self.eye_m])

    @functools.cached_property
    def _rays(self) -> np.ndarray:
        return np.linalg.inv(self.matrix[:, :3])

    @property
    def from_ground(self) -> np.ndarray:
        """The homography from places to positions."""
        return self.matrix[:, [0, 2, 3]]

    def project(self, points_m: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Return the positions [...,2] and depths [...] of points [...,3]. No depth is less than `NEAR_M`."""
        seen = points_m @ self.matrix[:, :3].T + self.matrix[:, 3]
        depths_m = np.maximum(seen[..., 2], NEAR_M)
        return seen[..., :2] / depths_m[..., None], depths_m

    def rays(self, positions: np.ndarray) -> np.ndarray:
        """Return the ways [...,3] from the camera to what positions [...,2] show at a depth of one meter."""
        return positions @ self._rays[:, :2].T + self._rays[:, 2]

    def rays_by_column(self, x: np.ndarray) -> np.ndarray:
        """Return the same along the ground, [N,2], for some columns."""
        return self.rays(np.column_stack([x, np.full(len(x), self.horizon)]))[:, ::2]

    def ground_depths_m(self, positions: np.ndarray) -> np.ndarray:
        """Return the depth of the ground at positions [...,2], up to `FAR_M`."""
        return 1 / np.maximum(self.rays(positions)[..., 1] / self.pinhole.height_m, 1 / FAR_M)

    def places_at(self, positions: np.ndarray) -> np.ndarray:
        """Return the places that positions [...,2] show."""
        return self.place_m + self.rays(positions)[..., ::2] * self.ground_depths_m(positions)[..., None]

    def into(self, other: View) -> np.ndarray:
        """Return the projection [3,4] from (x, y, 1 / depth, 1) to positions in another view."""
        return np.insert(other.matrix[:, :3] @ self._rays, 2, other.matrix @ [*self.eye_m, 1], axis=1)


def above(places_m: np.ndarray, height_m: float | np.ndarray = 0.0) -> np.ndarray:
    """Return the points [...,3] at some height above places [...,2]."""
    points_m = places_m[..., [0, 0, 1]]
    points_m[..., 1] = -height_m
    return points_m


def direction_of(headings: float | np.ndarray) -> np.ndarray:
    """Return unit vectors [...,2] on the ground."""
    return np.stack([np.sin(headings), np.cos(headings)], axis=-1)


def heading_of(directions: np.ndarray) -> np.ndarray:
    """Undo `direction_of`, for vectors of any length."""
    return np.arctan2(directions[..., 0], directions[..., 1])


def right_of(directions: np.ndarray) -> np.ndarray:
    """Turn vectors [...,2] on the ground by a right angle."""
    return directions[..., ::-1] * (1, -1)


def normals_of(line_m: np.ndarray) -> np.ndarray:
    """Return the unit vectors [N,2] that point to the right of a line of places."""
    return right_of(direction_of(heading_of(np.gradient(line_m, axis=0))))
