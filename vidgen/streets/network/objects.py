"""Describes the objects and poles that the network has drawn as the renderer's layers and bodies."""

import itertools
import math
from dataclasses import replace
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.media.imaging.areas import box_of
from vidgen.models.geometry.instances import sparse_components
from vidgen.models.geometry.pinhole import Pinhole
from vidgen.models.vid2vid.generators.street_hd.catalog import (
    CAMERA_HEIGHT_M,
    CROP_SIZE,
    FOCAL_LENGTH,
    KINDS,
    LANE_M,
    RIDER,
    STYLE_KINDS,
    Family,
    Group,
)
from vidgen.models.vid2vid.generators.street_hd.layers import in_crop
from vidgen.models.vid2vid.generators.street_hd.steps import Shown
from vidgen.streets.annotations.formats import CLASS_NAMES
from vidgen.streets.drawing.geometry import MAX_DISTANCE_M
from vidgen.streets.drawing.lamps import lens_glow
from vidgen.streets.drawing.layers import ObjectLayer, Tier, Window
from vidgen.streets.network import bodies
from vidgen.streets.planning.figures.kinds import BY_CLASS
from vidgen.streets.planning.plan import Figure, Vehicle

_FIGURES = {kind.name: kind for kind in BY_CLASS.values()}
_NAMES = {
    "van": ("car",),
    "pedestrian": ("person",),
    "cyclist": ("rider", "bicycle"),
    "motorcyclist": ("rider", "motorcycle"),
}
"""The classes of the kinds whose name is no class: their own, and that of a rider's two-wheeler."""
_POLE, _SIGN, _LIGHT = map(CLASS_NAMES.index, ("pole", "traffic sign", "traffic light"))
_WHEELS = 0.45
"""The lower share of a rider in which unlabeled pixels belong to the two-wheeler."""
_MOVING_M_S, _CLEAR_M = 3.0, 45.0
"""A vehicle drives if it is seen at this speed within this distance, or if it is in the camera's lane."""


class FrameObjects(NamedTuple):
    """The objects of a frame. Layers run from back to front, and no two of them cover the same part of a pixel."""

    layers: list[ObjectLayer]
    vehicles: list[Vehicle]
    figures: list[Figure]


class _Drawn(NamedTuple):
    """One object; see `ConfirmedTracks` and `Objects`."""

    identity: int
    style: int
    view: float
    box: np.ndarray
    velocity: np.ndarray
    window: Window


class Objects:
    """Numbers the objects of one video. The network's identities repeat, but these numbers do not.

    Args:
        for_lighting: also find the normals and the lamps.
    """

    def __init__(self, *, for_lighting: bool) -> None:
        self._for_lighting = for_lighting
        self._counter = itertools.count(1)
        self._numbers: dict[tuple[int, int], int] = {}
        self._driving: set[int] = set()

    def step(self, shown: Shown, frame: np.ndarray, classes: np.ndarray, pinhole: Pinhole, interval_s: float) -> FrameObjects:
        """Describe those of the next frame, given its pixels and the classes of its label map, without their padding."""
        scene, size = shown.scene, np.s_[: len(frame), : frame.shape[1]]
        assert scene.track_state is not None
        assert scene.sprites is not None
        tracks, sprites = scene.estimate.tracks, scene.sprites
        alive = set() if scene.estimate.is_new else set(tracks.identity[tracks.hits > 0].tolist())
        self._numbers = {key: number for key, number in self._numbers.items() if key[0] in alive}
        self._driving &= set(self._numbers.values())

        owners, cover = (maps[0, 0].cpu().numpy()[size] for maps in (shown.picture.owners, shown.picture.cover))
        angles, drops = (one.cpu().numpy() for one in sprites.on_cylinder(shown.picture.surfaces))
        places = sprites.maps[0, :2].detach().permute(1, 2, 0).unflatten(0, (-1, CROP_SIZE[0])).contiguous().cpu().numpy()
        confirmed, objects = scene.track_state.confirmed, sprites.objects
        identities, velocities, disparities = (
            field[0].cpu().numpy() for field in (confirmed.identity, confirmed.velocity, confirmed.disparity)
        )
        boxes, styles, views = objects.box.cpu().numpy(), objects.style.tolist(), objects.view.tolist()
        axis = np.array([0, math.sin(pinhole.pitch), math.cos(pinhole.pitch)])

        found = FrameObjects([], [], [])
        for row in reversed(range(len(boxes))):
            mask = owners == 1 + row
            if (window := box_of(mask)) is None:
                continue
            drawn = _Drawn(int(identities[row, 0]), styles[row], views[row], boxes[row], velocities[row], window)
            layer = ObjectLayer(_SIGN, window, frame[window], cover[window] * mask[window], None, (Tier.SIGNS, window[0].stop))
            kind = KINDS[STYLE_KINDS[drawn.style]]
            if kind.family == Family.VEHICLE:
                across, down = np.broadcast_arrays(*in_crop(tuple(drawn.box), angles[window[1]], drops[0][window]))
                cells = across * CROP_SIZE[1] - 0.5, down * CROP_SIZE[0] - 0.5
                own = cv2.remap(places[row], *cells, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
                self._add_vehicle(found, layer, drawn, own, axis, interval_s)
            elif kind.family == Family.FIGURE:
                self._add_figure(found, layer, drawn, classes[window], axis)
            else:
                layer = replace(layer, depth_m=float(depth_of(disparities[row, 0])))
                is_light = kind.name == "traffic light"
                found.layers.append(replace(layer, label=_LIGHT, glow=lens_glow(layer.colors)) if is_light else layer)
        return found

    def _add_vehicle(
        self, found: FrameObjects, layer: ObjectLayer, drawn: _Drawn, places: np.ndarray, axis: np.ndarray, interval_s: float
    ) -> None:
        shape, number, (label,) = bodies.shape_of(drawn.style), self._number(drawn, 0), _labels_of(drawn.style)
        pose, scale = bodies.placed(drawn.box, drawn.view, shape.size_m)
        distance_m = float(np.linalg.norm(pose.position_m))
        speed_m_s = distance_m * math.hypot(drawn.velocity[0], drawn.velocity[3]) / interval_s
        if distance_m < _CLEAR_M and (speed_m_s > _MOVING_M_S or abs(pose.position_m[0]) < LANE_M / 2):
            self._driving.add(number)
        vehicle = Vehicle(number, label, shape, np.full(3, scale), pose, is_parked=number not in self._driving)
        depth_m = bodies.depth_of(vehicle, places, axis)
        layer = replace(layer, label=label, order=(Tier.VEHICLES, layer.order[1]), identity=number, depth_m=depth_m)
        if self._for_lighting:
            layer = replace(layer, normals=bodies.normals_of(vehicle, places), glow=bodies.glow_of(vehicle, places))
        found.vehicles.append(vehicle)
        found.layers.append(layer)

    def _add_figure(self, found: FrameObjects, layer: ObjectLayer, drawn: _Drawn, classes: np.ndarray, axis: np.ndarray) -> None:
        """A rider's two-wheeler is an object of its own if the label map has it."""
        kind, labels = _FIGURES[KINDS[STYLE_KINDS[drawn.style]].name], _labels_of(drawn.style)
        pose, scale = bodies.placed(drawn.box, drawn.view, kind.height_m * np.array([kind.width, 1, kind.length]))
        alphas, is_cycle = [layer.alpha], classes == Group.CYCLE
        if len(labels) > 1 and is_cycle[layer.alpha > 0].any():
            is_low = np.linspace(1, 0, len(classes))[:, None] < _WHEELS
            is_cycle |= is_low & (classes != RIDER) & (classes != Group.PERSON)
            alphas = [layer.alpha * ~is_cycle, layer.alpha * is_cycle]
        numbers = tuple(self._number(drawn, part) for part in range(len(alphas)))
        found.figures.append(Figure(numbers, labels[: len(alphas)], kind, scale * kind.height_m, pose, phase=0.0, swing=0.0))
        layer = replace(layer, order=(Tier.FIGURES, layer.order[1]), depth_m=float(axis @ pose.position_m))
        for label, number, alpha in zip(labels, numbers, alphas, strict=False):
            found.layers.append(replace(layer, label=label, identity=number, alpha=alpha))

    def _number(self, drawn: _Drawn, part: int) -> int:
        if (drawn.identity, part) not in self._numbers:
            self._numbers[drawn.identity, part] = next(self._counter)
        return self._numbers[drawn.identity, part]


def poles_of(frame: np.ndarray, is_pole: np.ndarray, cover: np.ndarray, disparity: np.ndarray) -> list[ObjectLayer]:
    """Return a layer for each pole, given the cover of the objects in front of it, and the disparity of each pixel."""
    layers = []
    for pole in sparse_components(is_pole):
        window, order = pole.window, (Tier.POLES, int(pole.box[3]))
        depth_m = float(depth_of(disparity[window][pole.mask].mean()))
        layers.append(ObjectLayer(_POLE, window, frame[window], pole.mask * (1 - cover[window]), None, order, None, depth_m))
    return layers


def depth_of(disparity: np.ndarray) -> np.ndarray:
    """Convert the network's disparities to meters, up to the renderer's farthest distance."""
    return FOCAL_LENGTH * CAMERA_HEIGHT_M / np.maximum(disparity, FOCAL_LENGTH * CAMERA_HEIGHT_M / MAX_DISTANCE_M)


def _labels_of(style: int) -> tuple[int, ...]:
    name = KINDS[STYLE_KINDS[style]].name
    return tuple(map(CLASS_NAMES.index, _NAMES.get(name, (name,))))
