"""Snow that lies on all that faces up. The road has the ruts of earlier traffic, and each vehicle leaves tracks of its own."""

from collections import deque

import numpy as np

from vidgen.media.imaging.masks import blurred
from vidgen.streets.lighting.scene import Scene, ramp

_UP = np.array([0.0, -1.0, 0.0])
_REFLECTANCE = np.array([6.6, 6.7, 6.9], np.float32)[:, None, None]
"""Relative to asphalt."""
_ON_SCENERY, _ON_OBJECTS = (0.3, 0.9), (0.92, 0.99)
"""How far a surface faces up where snow begins to hold, and where it covers it. Windshields are wiped."""
_DRIFT_M, _LUMP_M, _CRUMB_M = 2.5, 0.4, 0.08
_RUT_M, _TREAD_M, _RUT_STRETCH = 0.55, 0.1, 60.0
_RUT_ANGLE = np.radians(10)
"""Ruts run in fixed directions this far apart. The two that are nearest to the camera's course show."""
_PLOWED = 0.45
"""How much less snow lies on the road, where 1 is a closed cover."""
_TRACK_STEP_M, _TIRE_M, _MAX_TRACKS = 1.0, 0.22, 300


class Snow:
    """The snow of one shot."""

    def __init__(self, strength: float) -> None:
        self._strength = strength
        self._tires_m: dict[int, np.ndarray] = {}
        self._tracks_m: deque[np.ndarray] = deque(maxlen=_MAX_TRACKS)

    def cover(self, reflectance: np.ndarray, scene: Scene) -> None:
        """Lay snow on the next frame, [3,H,W]."""
        up, scenery = scene.drawing.facing(_UP), scene.drawing.scenery_alpha
        cover = (scenery - scene.ground_alpha) * ramp(up, *_ON_SCENERY) + (1 - scenery) * ramp(up, *_ON_OBJECTS)
        cover *= cover * self._strength
        on_ground = scene.ground_alpha * scene.to_pixels(self._on_ground(scene))
        shading = np.sqrt(np.minimum(reflectance[1], 1))  # the shadows under cars and along curbs
        reflectance *= 1 - cover - on_ground
        reflectance += _REFLECTANCE * (cover + on_ground * shading)

    def _on_ground(self, scene: Scene) -> np.ndarray:
        """Return the share of each cell that is white."""
        road = blurred(scene.to_cells(scene.surfaces.is_road), 1)
        unevenness = (scene.noise(_DRIFT_M) + scene.noise(_LUMP_M) + scene.noise(_CRUMB_M)) / 10
        depth = 2.3 * self._strength + unevenness - road * (_PLOWED + _ruts(scene) / 2 + self._tracks(scene) / 2)
        return np.tanh(np.maximum(depth, 0)) ** 2 * min(1, 4 * self._strength)

    def _tracks(self, scene: Scene) -> np.ndarray:
        """Lengthen the tracks of the vehicles, and return their mask on the cells."""
        previous, self._tires_m = self._tires_m, {}
        for vehicle in scene.drawing.plan.vehicles:
            half_width_m = vehicle.shape.hull_m[:, 0].max() * vehicle.scale[0]
            edges_m = np.outer([-half_width_m, _TIRE_M - half_width_m, half_width_m - _TIRE_M, half_width_m], [1, 0, 0])
            tires_m = scene.ground.to_world(vehicle.pose.place(edges_m)[:, ::2]).reshape(2, 2, 2)
            before_m = self._tires_m[vehicle.identity] = previous.get(vehicle.identity, tires_m)
            if np.linalg.norm((tires_m - before_m).mean(axis=(0, 1))) > _TRACK_STEP_M:
                self._tracks_m.extend(np.concatenate([before_m, tires_m], axis=1))
                self._tires_m[vehicle.identity] = tires_m
        mask = np.zeros(scene.size, np.uint8)
        for age, track_m in zip(range(len(self._tracks_m), 0, -1), self._tracks_m, strict=True):
            scene.ground.fill_hull(mask, scene.ground.to_local(track_m), 1 - age / _MAX_TRACKS)
        return scene.to_cells(mask) / 255


def _ruts(scene: Scene) -> np.ndarray:
    """Return how deep the ruts of each cell are, around 0."""
    course = scene.ground.camera.heading + scene.pinhole.heading_toward(scene.drawing.scenery.camera.vanishing_point[0])
    direction, share = divmod(float(course / _RUT_ANGLE), 1)
    ruts = np.zeros(scene.cells, np.float32)
    for heading, weight in ((direction * _RUT_ANGLE, 1 - share), ((direction + 1) * _RUT_ANGLE, share)):
        wide, narrow = (scene.noise(width_m, stretch=_RUT_STRETCH, heading=heading) for width_m in (_RUT_M, _TREAD_M))
        ruts += weight * np.tanh(wide + narrow / 2)
    return ruts
