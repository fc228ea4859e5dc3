"""What planning hands to drawing. `vidgen.streets.planning.pinhole` explains the coordinates."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from vidgen.streets.planning.egomotion import Geometry
from vidgen.streets.planning.pinhole import Pinhole, Pose


@dataclass(frozen=True, eq=False)
class Shape:
    """A model of a vehicle, as far as outlines show it.

    Attributes:
        kind, share: its class (car, truck, bus or train), and how common it is there.
        hull_m: points [N,3] that span its convex hull, in its own coordinates.
    """

    name: str
    kind: str
    share: float
    hull_m: np.ndarray


@dataclass(frozen=True)
class Vehicle:
    """A rigid body in one frame. Only its pose changes along its track.

    Attributes:
        identity: the number of its track, from 1 on.
        scale: factors [3] on the width, height and length of its shape.
    """

    identity: int
    label: int
    shape: Shape
    scale: np.ndarray
    pose: Pose

    @property
    def hull_m(self) -> np.ndarray:
        """The points of its hull in level coordinates."""
        return self.pose.place(self.shape.hull_m * self.scale)


@dataclass(frozen=True)
class Plan:
    """Everything that is decided about a frame before it is drawn.

    Attributes:
        geometry: its labels without the own hood, their depth, and the camera's step.
        instances: the ids that came with the labels, [H,W].
        vehicles: from far to near.
        keeps_left: whether traffic drives on the left.
        drives_on: whether the camera is moving at the end of the look-ahead.
        depth_m: a simulator's depth along the camera's axis, float32 [H,W].
    """

    geometry: Geometry
    instances: np.ndarray | None
    pinhole: Pinhole
    vehicles: tuple[Vehicle, ...]
    keeps_left: bool
    drives_on: bool
    depth_m: np.ndarray | None = None
