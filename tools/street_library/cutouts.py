"""Signs, traffic lights and poles, each rendered alone from several sides, amid the panorama of a street."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial

import bpy
import numpy as np
from mathutils import Matrix

from street_library import signs
from street_library.assets import Assets
from street_library.classes import Label
from street_library.mesh import Material, Mesh, gray
from street_library.stage import CAMERA_HEIGHT_M, Stage, View, points_of

_GAP_M = 10.0
"""From the camera to the nearest point of an object."""
_MAX_WIDTH_PX = 600
_MARGIN_PX = 2


@dataclass(frozen=True)
class Subject:
    """One identity. `build` puts it on the origin of a stage."""

    name: str
    label: Label
    build: Callable[[Stage], None]
    headings: tuple[int, ...]
    height_px: int


def subjects(assets: Assets) -> Iterator[Subject]:
    """Everything that the library has cutouts of."""
    rng = np.random.default_rng(0)
    for number, mesh in enumerate(signs.signs(assets, rng)):
        yield Subject(f"sign{number}", Label.SIGN, partial(_add_mesh, mesh), (0, 180) if number % 3 == 0 else (180,), 112)
    black, green, yellow = (0.014, 0.014, 0.014), (0.02, 0.035, 0.028), (0.45, 0.27, 0.02)
    heads = (("red", black, False), ("green", black, False), ("red", green, True), ("green", green, True), ("red", yellow, False))
    for number, head in enumerate(heads):
        yield Subject(f"light{number}", Label.TRAFFIC_LIGHT, partial(_add_mesh, signs.traffic_light(*head)), (0, 90, 150, 180), 128)
    zinc, slate, wood = (0.27, 0.28, 0.28), (0.1, 0.11, 0.115), (0.11, 0.08, 0.055)
    poles = ((3, 0.04, zinc), (4, 0.07, zinc), (4, 0.07, slate), (6, 0.1, zinc), (4, 0.06, green), (6, 0.13, wood))
    for number, pole in enumerate(poles):
        yield Subject(f"pole{number}", Label.POLE, partial(_add_mesh, signs.pole(*pole, rng)), (180,), 480)


def _add_mesh(mesh: Mesh, stage: Stage) -> None:
    stage.place(stage.convert(mesh))


def render_views(subject: Subject, stage: Stage, num_samples: int) -> dict[str, np.ndarray]:
    """The premultiplied linear colors [H,W,4] of each heading, by its number, and the subject's "height_m"."""
    subject.build(stage)
    bpy.context.view_layer.update()
    parts = [(thing, thing.matrix_world.copy()) for thing in bpy.data.objects if thing.type == "MESH"]
    points = np.concatenate([_transformed(matrix, points_of(thing.data)) for thing, matrix in parts])

    road = Mesh()  # unseen, but it keeps the light from the underside
    road.floor(Material(Label.ROAD), (-4, 4), (-12, 12), 0, gray(0.1))
    stage.place(stage.convert(road)).visible_camera = False

    views = {"height_m": np.ptp(points[:, 2])}
    for heading in subject.headings:
        turn = Matrix.Rotation(np.radians(180 - heading), 4, "Z")
        for thing, matrix in parts:
            thing.matrix_world = turn @ matrix
        view = _framing(_transformed(turn, points), subject.height_px)
        views[str(heading)] = stage.render(view, num_samples, trusts_guides=False)["color"]
    return views


def _transformed(matrix: Matrix, points: np.ndarray) -> np.ndarray:
    affine = np.array(matrix)
    return points @ affine[:3, :3].T + affine[:3, 3]


def _framing(points: np.ndarray, height_px: int) -> View:
    """The view that points [N,3] just fill."""
    camera_y = points[:, 1].min() - max(_GAP_M, np.ptp(points[:, 0]))
    rays = np.stack([points[:, 0], CAMERA_HEIGHT_M - points[:, 2]], axis=1) / (points[:, 1:2] - camera_y)
    extent = np.ptp(rays, axis=0)
    focal_px = min(height_px / extent[1], _MAX_WIDTH_PX / extent[0])
    width, height = np.ceil(focal_px * extent).astype(int) + 2 * _MARGIN_PX
    return View(int(width), int(height), focal_px, tuple(_MARGIN_PX - focal_px * rays.min(axis=0)), y_m=camera_y)
