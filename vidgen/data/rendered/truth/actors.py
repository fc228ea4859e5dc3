"""The objects of a clip, as triangles: vehicles, people, signs and traffic lights."""

import functools
from typing import NamedTuple, Protocol

import numpy as np
from numpy.random import Generator

from vidgen.data.drives.road_users import RoadUser
from vidgen.data.drives.solids import TABLE, Solid, box, circle, loft
from vidgen.models.geometry.pinhole import Pose
from vidgen.models.vid2vid.generators.street_hd.catalog import VEHICLE_SHAPES
from vidgen.streets.drawing.rasterizer import simplify
from vidgen.streets.library import figures, fleet
from vidgen.streets.library.figures import Piece
from vidgen.streets.planning.figures.kinds import BY_CLASS

_MIN_VAN_M = 1.95
_CELLS_M = (0.08, 0.16, 0.3)
"""Meshes are simplified to the coarsest of these that a label map would not show."""
_CELL_PER_DISTANCE = 0.007
_FIGURE_CELL = 0.035
"""In heights of the figure."""
_MIN_STRIDING_SPEED = 0.3
"""Meters a second. A slower figure stands at rest."""
_FIGURE_LABELS = {
    "pedestrian": ("person", "person"),
    "cyclist": ("rider", "bicycle"),
    "motorcyclist": ("rider", "motorcycle"),
    "bicycle": ("bicycle", "bicycle"),
    "motorcycle": ("motorcycle", "motorcycle"),
}
"""The classes of a figure's body and of its two-wheeler."""
FIGURE_KINDS = {kind.name: kind for kind in BY_CLASS.values()}
_POLYGONS = {"round sign": (12, 1), "warning sign": (3, -1), "yield sign": (3, 1), "diamond sign": (4, 1)}
"""The corners of a sign, and whether the first one points down or up."""
_RECTANGLES_M = {"square sign": ((0.4, 0.8), (0.5, 0.9)), "board": ((0.9, 4.5), (0.5, 3.5)), "beacon": ((0.2, 0.35), (0.8, 1.3))}
"""The ranges of the width and the height."""
PLATE_KINDS = (*_POLYGONS, *_RECTANGLES_M, "traffic light")


class Model(Protocol):
    """The triangles of an object in its own coordinates."""

    def after(self, way_m: float, /) -> Solid:
        """Return them as they are after it has come some way."""


class Rigid(NamedTuple):
    """A model without moving parts."""

    solid: Solid

    def after(self, way_m: float) -> Solid:
        """See `Model`."""
        return self.solid


class Actor(NamedTuple):
    """An object of some kind in the catalog, with its pose and its speed in meters a second."""

    kind: str
    model: Model
    pose: Pose
    speed: float = 0.0

    @property
    def strides(self) -> bool:
        """Whether it is a figure that moves its legs."""
        return self.kind in FIGURE_KINDS and self.speed > _MIN_STRIDING_SPEED

    def pose_at(self, time_s: float) -> Pose:
        """Return its pose after it has moved straight ahead for some time."""
        (position_m,) = self.pose.place(np.array([[0, 0, self.speed * time_s]]))
        return Pose(position_m, self.pose.heading)

    def solid_at(self, time_s: float) -> Solid:
        """Return its triangles in the world at that time."""
        return self.model.after(self.speed * time_s).at(self.pose_at(time_s))


class _Figure(NamedTuple):
    """A model that strides or pedals. The phase counts cycles of that motion, and a swing of 0 is the pose at rest."""

    kind: str
    number: int
    height_m: float
    phase: float
    swing: float

    def after(self, way_m: float) -> Solid:
        mesh, faces = figures.mesh(self.kind, self.number), _simplified_faces(self.kind, self.number)
        corners_m = self.height_m * mesh.points_at(self.phase + way_m / FIGURE_KINDS[self.kind].cycle_m, self.swing)[faces]
        is_mount = mesh.surface[faces[:, 0], 1] > np.mean(mesh.pieces < Piece.FRAME)
        labels = np.array([TABLE.names.index(name) for name in _FIGURE_LABELS[self.kind]], np.uint8)[is_mount.astype(int)]
        return Solid(np.vstack([corners_m, corners_m[:, ::-1]]), np.tile(labels, 2))  # its triangles face either way


def of_road_user(user: RoadUser, speed: float, distance_m: float, random: Generator, *, is_detailed: bool) -> Actor:
    """Return a road user with one of the renderer's meshes, or with the plain body that `data drive` gives it."""
    name = user.body.name
    if name in BY_CLASS:
        kind = BY_CLASS[name].name
        return Actor(kind, figure(kind, speed, random) if is_detailed else user.body, user.pose, speed)
    height_m = np.ptp(user.body.after(0).corners_m[..., 1])
    kind = "van" if name == "car" and height_m > _MIN_VAN_M else name
    return Actor(kind, vehicle(kind, distance_m, random) if is_detailed else user.body, user.pose, speed)


def vehicle(kind: str, distance_m: float, random: Generator) -> Model:
    """Make a vehicle in slightly random proportions, with the detail that shows at some distance."""
    cell_m = max((cell_m for cell_m in _CELLS_M if cell_m <= _CELL_PER_DISTANCE * distance_m), default=_CELLS_M[0])
    corners_m = _simplified_vehicle(str(random.choice(VEHICLE_SHAPES[kind])), cell_m) * random.uniform(0.9, 1.1, 3)
    label = TABLE.names.index("car" if kind == "van" else kind)
    return Rigid(Solid(corners_m, np.full(len(corners_m), label, np.uint8)))


def figure(kind: str, speed: float, random: Generator) -> Model:
    """Make a pedestrian, a rider or a parked two-wheeler in a random phase of its motion."""
    number = int(random.integers(figures.count(kind)))
    height_m = FIGURE_KINDS[kind].height_m * random.uniform(0.85, 1.1)
    return _Figure(kind, number, height_m, phase=random.random(), swing=float(speed > _MIN_STRIDING_SPEED))


def plate(kind: str, random: Generator) -> Solid:
    """Make a sign or the head of a traffic light, which faces along z and stands on the origin."""
    if kind == "traffic light":
        half_m = random.uniform(0.13, 0.25)
        return box(kind, (-half_m, half_m), (0, random.uniform(0.7, 1.1)), (-0.12, 0.12))
    if kind in _RECTANGLES_M:
        width_m, height_m = (np.exp(random.uniform(*np.log(sides_m))) for sides_m in _RECTANGLES_M[kind])
        return box("traffic sign", (-width_m / 2, width_m / 2), (0, height_m), (0, 0.03))
    num_corners, direction = _POLYGONS[kind]
    face_m = direction * circle(random.uniform(0.28, 0.45) * (1.3 if num_corners < 5 else 1), num_corners)[:, [0, 2, 1]]
    return loft("traffic sign", [face_m - (0, face_m[:, 1].max(), 0)])


@functools.cache
def _simplified_vehicle(name: str, cell_m: float) -> np.ndarray:
    points_m = fleet.mesh(name).corners_m.reshape(-1, 3)
    moved_m, is_kept = simplify(points_m, np.arange(len(points_m)).reshape(-1, 3), cell_m)
    return np.unique(moved_m.reshape(-1, 3, 3)[is_kept], axis=0)


@functools.cache
def _simplified_faces(kind: str, number: int) -> np.ndarray:
    """Return a few faces that span a figure, between one vertex of each cell of a grid."""
    mesh = figures.mesh(kind, number)
    cells = np.floor(mesh.points_at(phase=0, swing=1) / _FIGURE_CELL)
    _, representatives, clusters = np.unique(cells, axis=0, return_index=True, return_inverse=True)
    faces = np.unique(np.sort(representatives[clusters][mesh.faces]), axis=0)
    return faces[(faces[:, 0] != faces[:, 1]) & (faces[:, 1] != faces[:, 2])]
