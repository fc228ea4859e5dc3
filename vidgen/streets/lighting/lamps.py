"""The light that street lamps, headlights and tail lights shed on their surroundings.

Each kind has a light map: a view from above, on which every lamp prints its pattern. A point gets the light of its place, and less
of it the higher it is. So the time hardly depends on the number of lamps.
"""

import functools
from collections.abc import Iterable
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.models.geometry.pinhole import NEAR_M, Pose, rotation_by
from vidgen.streets.lighting.daylight import Color, radiance_of
from vidgen.streets.lighting.landmarks import Landmarks
from vidgen.streets.lighting.scene import Scene


@dataclass(frozen=True)
class _Lamp:
    """A kind of lamp.

    Attributes:
        color: of asphalt where its light is brightest.
        reach_m, height_m: the distance and the height at which its light has fallen to about a third.
        spread: meters by which its beam widens to each side in a meter; None if it shines all around.
    """

    color: Color
    reach_m: float
    height_m: float
    spread: float | None = None


_STREET_LAMP = _Lamp((74, 62, 45), reach_m=4.5, height_m=6.0)
_HEADLIGHTS = _Lamp((96, 96, 93), reach_m=10.0, height_m=0.6, spread=0.17)
_TAIL_LIGHTS = _Lamp((60, 10, 7), reach_m=1.1, height_m=1.0, spread=0.5)
_HALF_TRACK_M = 0.8
_MAP_CELLS, _CELL_M = 256, 0.4
_PATTERN_CELLS = 128
_SPACING_M, _BULB_HEIGHT_M, _BULB_RADIUS_M = 17.0, 6.5, 0.09
_BULB = 30 * radiance_of((255, 215, 150))
_MAST_M = 3.0
"""A camera that is higher than this is not on a car, and has no headlights."""


class Lamps:
    """The lamps of one shot. Street lamps hang above the road, since label maps do not say which poles carry one."""

    def __init__(self) -> None:
        self._street_lamps = Landmarks(_SPACING_M)

    def step(self, scene: Scene) -> np.ndarray:
        """Return the light on each cell, [3,h,w]."""
        x_m, heights_m, z_m = scene.points_m
        some = np.s_[::-2, ::8]
        on_road = (scene.to_cells(scene.surfaces.is_road * scene.ground_alpha) == 1)[some]
        candidates_m = np.column_stack([x_m[some][on_road], z_m[some][on_road]])
        self._street_lamps.step(scene.ground, candidates_m, np.full(len(candidates_m), _BULB_HEIGHT_M))

        columns, rows = x_m / _CELL_M + _MAP_CELLS / 2, z_m / _CELL_M
        light = np.zeros((3, *scene.cells), np.float32)
        for lamp, poses in self._poses(scene).items():
            brightness = cv2.remap(_light_map(lamp, poses), columns, rows, cv2.INTER_LINEAR)
            light += radiance_of(lamp.color) * (brightness * np.exp(np.abs(heights_m) / -lamp.height_m))
        return light

    def draw_bulbs(self, glow: np.ndarray, scene: Scene, strength: float) -> None:
        """Add the street lamps themselves to the radiance [3,H,W] of what glows."""
        lamps, width = self._street_lamps, scene.size[1]
        points_m = np.insert(lamps.local_m, 1, scene.pinhole.height_m - lamps.heights_m, axis=1)
        for (x, y), depth_m, opacity in zip(scene.pinhole.project(points_m) * width, points_m[:, 2], lamps.opacities, strict=True):
            radius_px = max(0.7, _BULB_RADIUS_M * scene.pinhole.focal_length * width / max(depth_m, NEAR_M))
            (top, left), (bottom, right) = np.clip([y, x] + radius_px * np.array([[-6], [6]]), 0, scene.size).astype(int)
            if depth_m > _BULB_HEIGHT_M and top < bottom and left < right:
                rows, columns = np.ogrid[top:bottom, left:right]
                spot = np.exp(-((rows + 0.5 - y) ** 2 + (columns + 0.5 - x) ** 2 / 3) / radius_px**2)
                is_hidden = scene.pixel_depth_m[top:bottom, left:right] < depth_m / 2
                glow[:, top:bottom, left:right] += _BULB * (strength * opacity * spot * ~is_hidden)

    def _poses(self, scene: Scene) -> dict[_Lamp, list[tuple[Pose, float]]]:
        """List where the lamps of each kind are, and how far they are turned up."""
        places_m = np.insert(self._street_lamps.local_m, 1, 0, axis=1)
        street_lamps = [
            (Pose(place_m, 0), float(opacity)) for place_m, opacity in zip(places_m, self._street_lamps.opacities, strict=True)
        ]
        fronts, rears = [], []
        for vehicle in scene.drawing.plan.vehicles:
            if vehicle.is_parked:
                continue
            half_length_m = vehicle.shape.hull_m[:, 2].max() * vehicle.scale[2]
            front_m, rear_m = vehicle.pose.place(np.array([[0, 0, half_length_m], [0, 0, -half_length_m]]))
            fronts.append((Pose(front_m, vehicle.pose.heading), 1.0))
            rears.append((Pose(rear_m, vehicle.pose.heading + np.pi), 1.0))
        if scene.pinhole.height_m < _MAST_M:
            heading = scene.pinhole.heading_toward(scene.drawing.scenery.camera.vanishing_point[0])
            fronts.append((Pose(np.array([0, 0, 2.0]), heading), 1.0))
        return {_STREET_LAMP: street_lamps, _HEADLIGHTS: fronts, _TAIL_LIGHTS: rears}


def _light_map(lamp: _Lamp, poses: Iterable[tuple[Pose, float]]) -> np.ndarray:
    """Add up the patterns of some lamps. The sum is limited, since in a queue each car blocks the beam of the one behind it."""
    light_map: np.ndarray = np.zeros((_MAP_CELLS, _MAP_CELLS), np.float32)
    for pose, strength in poses:
        turn = rotation_by(pose.heading)[::2, ::2]
        shift = pose.position_m[::2] / _CELL_M + [_MAP_CELLS / 2, 0] - turn @ np.full(2, _PATTERN_CELLS / 2)
        light_map = cv2.scaleAdd(
            cv2.warpAffine(_pattern(lamp), np.column_stack([turn, shift]), light_map.shape), strength, light_map
        )
    return np.tanh(light_map)


@functools.cache
def _pattern(lamp: _Lamp) -> np.ndarray:
    """Return the light on the ground around a lamp that stands in the middle and shines along the rows."""
    ahead_m, aside_m = _CELL_M * (np.indices((_PATTERN_CELLS, _PATTERN_CELLS), np.float32) - _PATTERN_CELLS / 2)
    distances_m = np.hypot(ahead_m, aside_m)
    light = (1 + (distances_m / lamp.reach_m) ** 2) ** -1.5 * (1 - (distances_m / ahead_m.max()) ** 2).clip(min=0)
    if lamp.spread is None:
        return light
    ahead_m = ahead_m.clip(min=0)
    onset = np.tanh(4 * ahead_m / lamp.reach_m) ** 2
    return 2 * light * onset * np.exp(-np.square(aside_m / (_HALF_TRACK_M + lamp.spread * ahead_m)).clip(max=30))
