"""What planning hands to drawing. `vidgen.models.geometry.pinhole` explains the coordinates."""

import functools
from dataclasses import dataclass

import numpy as np

from vidgen.models.geometry.clock import DEFAULT_FPS
from vidgen.models.geometry.egomotion import Geometry
from vidgen.models.geometry.pinhole import Pinhole, Pose, rotation_by
from vidgen.streets.planning.figures.kinds import Kind
from vidgen.streets.planning.world.survey import World

_UNIT_BOX = np.array([(x, y, z) for x in (-0.5, 0.5) for y in (-1, 0) for z in (-0.5, 0.5)])
_ROOM_FOR_LIMBS = np.array([0.28, 0.02, 0.45])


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

    @functools.cached_property
    def size_m(self) -> np.ndarray:
        """Its width, height and length."""
        return np.ptp(self.hull_m, axis=0)


@dataclass(frozen=True)
class Vehicle:
    """A rigid body in one frame. It keeps its shape and size along its track.

    Attributes:
        identity: the number of its track, from 1 on.
        scale: factors [3] on the width, height and length of its shape.
        is_parked: whether it stands beside the lanes, and has not been seen to move.
    """

    identity: int
    label: int
    shape: Shape
    scale: np.ndarray
    pose: Pose
    is_parked: bool = False

    @property
    def hull_m(self) -> np.ndarray:
        """The points of its hull in level coordinates."""
        return self.pose.place(self.shape.hull_m * self.scale)


@dataclass(frozen=True)
class Figure:
    """A pedestrian, a rider on a two-wheeler, or a parked two-wheeler in one frame.

    Attributes:
        identities, labels: its own, and then those of a rider's two-wheeler if the label maps tell the two apart.
        phase: how many cycles of two steps, or turns of the pedals, it has made.
        swing: from 0 at rest to 1 in full motion.
    """

    identities: tuple[int, ...]
    labels: tuple[int, ...]
    kind: Kind
    height_m: float
    pose: Pose
    phase: float
    swing: float

    @property
    def placement(self) -> np.ndarray:
        """The matrix [3,4] from its own coordinates, in units of its height, to level ones."""
        return np.column_stack([self.height_m * rotation_by(self.pose.heading), self.pose.position_m])

    @property
    def box_m(self) -> np.ndarray:
        """The corners [8,3] of a box that holds it in any phase, in level coordinates."""
        return self.pose.place(self.height_m * _UNIT_BOX * np.add((self.kind.width, 1, self.kind.length), _ROOM_FOR_LIMBS))


@dataclass(frozen=True)
class Plan:
    """Everything that is decided about a frame before it is drawn.

    Attributes:
        geometry: its labels without the own hood, their depth, and the camera's step.
        pinhole: its one camera, which `world.view` places in the world.
        world: what stands still.
        vehicles, figures: from far to near.
        keeps_left: whether traffic drives on the left.
        drives_on: whether the camera is moving at the end of the look-ahead.
        depth_m: a simulator's or a scene file's depth along the camera's axis, float32 [H,W].
        interval_s: the time from one frame to the next.
    """

    geometry: Geometry
    pinhole: Pinhole
    world: World
    vehicles: tuple[Vehicle, ...]
    figures: tuple[Figure, ...]
    keeps_left: bool
    drives_on: bool
    depth_m: np.ndarray | None = None
    interval_s: float = 1 / DEFAULT_FPS
