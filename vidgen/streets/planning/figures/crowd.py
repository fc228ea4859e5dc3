"""Follows figures from frame to frame, and decides which of them a frame shows, and how."""

import statistics
from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np

from vidgen.media.imaging.association import associate
from vidgen.models.geometry.id_stability import IdStability
from vidgen.models.geometry.pinhole import NEAR_M, Pose
from vidgen.streets.planning.figures.detector import MAX_FIGURES, FigureDetection
from vidgen.streets.planning.figures.gait import Gait, next_gait
from vidgen.streets.planning.figures.kinds import PEDESTRIAN, RIDDEN, Kind
from vidgen.streets.planning.figures.path import Extent, FigurePath
from vidgen.streets.planning.plan import Figure
from vidgen.streets.planning.track import Viewpoint

_MEMORY_S = 2.0
"""For how long detections are kept, and a hidden figure is expected."""
_FLICKER_S = 0.15
"""A shorter path, or gap in a path, is a flicker of the labels."""
_MAX_COST = 1.0
_SURE_COST = 0.2
"""Of a detection that continues a path. The unit is a distance of its own height."""
_ID_COST = 0.7
_STATURES = (0.6, 1.15)
"""The limits of a figure's height against the usual one."""
_ONCOMING_M = 1.8


@dataclass
class _Shown:
    """What has been settled about a path by drawing it; see `Figure`."""

    kind: Kind
    labels: tuple[int, ...]
    identities: tuple[int, ...]
    height_m: float
    gait: Gait | None = None


class Crowd:
    """The figures of one shot. Frames are first observed, and then planned in the same order."""

    def __init__(self, identities: Iterator[int]) -> None:
        self._identities = identities
        self._ids = IdStability()
        self._paths: dict[FigurePath, _Shown | None] = {}
        self._latest_s = 0.0

    def observe(self, detections: list[FigureDetection], viewpoint: Viewpoint) -> None:
        """Continue the paths by the detections of the next frame; the rest begin new ones."""
        paths = list(filter(self._may_go_on, self._paths))[: 2 * MAX_FIGURES]
        self._latest_s = viewpoint.time_s
        costs = _costs_of(paths, detections, viewpoint)
        costs -= _ID_COST * self._ids.agreement(
            [path.detections[-1].instance for path in paths], [one.instance for one in detections], is_sure=costs < _SURE_COST
        )
        for found, partner in zip(detections, associate(_MAX_COST - costs).previous, strict=True):
            path = FigurePath() if partner is None else paths[partner]
            path.add(found, viewpoint)
            self._paths.setdefault(path)

    def plan(self, viewpoint: Viewpoint, keeps_left: bool) -> tuple[Figure, ...]:
        """Return the figures of an observed frame, from far to near."""
        self._forget_before(viewpoint.time_s)
        extents = {path: path.extent_at(viewpoint.time_s) for path in self._paths if self._is_due(path, viewpoint)}
        figures = [self._figure(path, extent, viewpoint, keeps_left) for path, extent in extents.items()]
        return tuple(sorted(figures, key=lambda one: -one.pose.position_m[2]))

    def _may_go_on(self, path: FigurePath) -> bool:
        return self._latest_s - path.viewpoints[-1].time_s <= _MEMORY_S

    def _forget_before(self, time_s: float) -> None:
        for path in list(self._paths):
            if path.viewpoints[-1].time_s < time_s and not self._may_go_on(path):
                del self._paths[path]
            elif path.viewpoints[0].time_s < min(time_s, path.viewpoints[-1].time_s) - _MEMORY_S:
                path.forget(1)

    def _is_due(self, path: FigurePath, now: Viewpoint) -> bool:
        first_s, last_s = path.viewpoints[0].time_s, path.viewpoints[-1].time_s
        if path.duration_s < _FLICKER_S and now.interval_s < _FLICKER_S:
            return first_s <= now.time_s <= last_s and (first_s == 0 or last_s == self._latest_s)
        return first_s <= now.time_s and (now.time_s <= last_s or self._latest_s <= last_s + _FLICKER_S)

    def _settle(self, path: FigurePath, extent: Extent, viewpoint: Viewpoint) -> _Shown:
        kind = statistics.mode(one.kind for one in path.detections)
        labels = max((one.labels for one in path.detections if one.kind == kind), key=len)
        below_m = max(NEAR_M, extent.locate(viewpoint.pinhole, kind.height_m)[1])
        stature = np.clip(viewpoint.pinhole.height_m / below_m, *_STATURES)
        return _Shown(kind, labels, tuple(next(self._identities) for _ in labels), kind.height_m * stature)

    def _figure(self, path: FigurePath, extent: Extent, viewpoint: Viewpoint, keeps_left: bool) -> Figure:
        shown = self._paths[path] = self._paths[path] or self._settle(path, extent, viewpoint)
        x_m, _, ahead_m = extent.locate(viewpoint.pinhole, shown.height_m)
        lane_m, road_heading = viewpoint.road_at(ahead_m)
        is_oncoming = (x_m - lane_m if keeps_left else lane_m - x_m) > _ONCOMING_M
        if shown.kind == PEDESTRIAN:
            is_oncoming = shown.identities[0] % 3 == 0  # sidewalks are used both ways
        usual_heading = viewpoint.pose.heading + road_heading + np.pi * is_oncoming
        gait = shown.gait = next_gait(shown.gait, path, shown.kind, viewpoint, usual_heading)
        heading = gait.heading - viewpoint.pose.heading
        toe_m = shown.height_m * shown.kind.length / 3 * abs(np.cos(heading))
        pose = Pose(extent.locate(viewpoint.pinhole, shown.height_m, toe_m), heading)
        return Figure(shown.identities, shown.labels, shown.kind, shown.height_m, pose, gait.phase, gait.swing)


def _costs_of(paths: list[FigurePath], detections: list[FigureDetection], now: Viewpoint) -> np.ndarray:
    """Measure how far each detection lies from where each path expects one, [paths,detections]."""
    costs = np.zeros((len(paths), len(detections)))
    if not costs.size:
        return costs
    x, top, height, weights = np.array([(one.x, one.top, one.height, one.height_weight) for one in detections]).T
    is_parked = np.array([not one.kind.speed for one in detections])
    for row, path in zip(costs, paths, strict=True):
        last, expected = path.detections[-1], path.extent_at(now.time_s)
        row += np.hypot(x - expected.x, top - expected.top) / np.maximum(height, expected.height)
        row += np.abs(np.log(height / expected.height)) * (1 + weights * last.height_weight) / 2
        row[is_parked != (last.kind in RIDDEN)] = np.inf
    return costs
