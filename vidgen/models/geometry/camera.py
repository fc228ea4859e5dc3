"""The camera of a car, and how one step of it moves the picture.

The camera looks ahead over flat ground. *Disparity* d is inverse depth, given as the distance below the horizon at which the ground
has that depth: d = f h / Z, for the focal length f and the camera's height h. A step forward by dZ moves a point p away from the
vanishing point v, and a rotation R then turns the whole picture:

    p_previous = K R K^-1 (v + (p - v) / (1 + speed * d)),    speed = dZ / (f h)
"""

import functools
from dataclasses import dataclass
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.models.geometry.coordinates import transformed

FOCAL_LENGTH = 1.0
"""Frame widths; that of a common dash camera."""
_MIN_GROWTH = 0.5
"""Reversing shrinks nothing by more than this in one frame; it keeps a wrong speed from dividing by zero."""


class Rotation(NamedTuple):
    """A turn of the camera: yaw and pitch as the shifts that they cause, in frame widths, and roll in radians."""

    yaw: float = 0.0
    pitch: float = 0.0
    roll: float = 0.0


@dataclass(frozen=True)
class CameraStep:
    """The camera's motion from the previous frame to this one.

    Attributes:
        vanishing_point: the position that the car drives toward; its y is the horizon.
    """

    vanishing_point: np.ndarray
    speed: float = 0.0
    rotation: Rotation = Rotation()  # noqa: RUF009 (a tuple)

    @property
    def horizon(self) -> float:
        """Frame widths below the top."""
        return float(self.vanishing_point[1])

    def previous(self, positions: np.ndarray, disparity: np.ndarray) -> np.ndarray:
        """Where positions [...,2] of this frame were in the previous one."""
        growth = np.maximum(1 + self.speed * disparity, _MIN_GROWTH)[..., None]
        return transformed(self._turn, self.vanishing_point + (positions - self.vanishing_point) / growth)

    @functools.cached_property
    def _turn(self) -> np.ndarray:
        """K R K^-1."""
        x, y = self.vanishing_point
        intrinsics = np.array([[FOCAL_LENGTH, 0, x], [0, FOCAL_LENGTH, y], [0, 0, 1]])
        axis_angle = np.array([-self.rotation.pitch / FOCAL_LENGTH, self.rotation.yaw / FOCAL_LENGTH, self.rotation.roll])
        rotation, _ = cv2.Rodrigues(axis_angle)
        return intrinsics @ rotation @ np.linalg.inv(intrinsics)
