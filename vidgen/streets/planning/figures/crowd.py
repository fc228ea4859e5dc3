"""Follows figures from frame to frame, and decides which of them a frame shows, and how."""

from __future__ import annotations

import statistics
from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np

from vidgen.imaging.association import associate
from vidgen.streets.planning.figures.detector import MAX_FIGURES, Detection
from vidgen.streets.planning.figures.gait import Gait, next_gait
from vidgen.streets.planning.figures.kinds import PEDESTRIAN, RIDDEN, Kind
from vidgen.streets.planning.figures.path import Extent, Path
from vidgen.streets.planning.id_stability import IdStability
from vidgen.streets.planning.pinhole import NEAR_M, Pose
from vidgen.streets.planning.plan import Figure
from vidgen.streets.planning.track import Viewpoint

_MAX_HIDDEN_FRAMES, _PAST_DETECTIONS = 30, 30
_MIN_DETECTIONS = 4
"""A path that ends with fewer was a flicker of the labels."""
_COASTING_FRAMES = 2
"""For how long a figure that may come back is drawn without a detection."""
_MAX_COST, _SURE_COST = 1.0, 0.2
"""Of a detection that continues a path. The unit is a distance of its own height."""
_OTHER_KIND_COST, _LOST_COST, _ID_COST = 0.2, 0.15, 0.7
_STATURES, _CLEAR_HEIGHT = (0.6, 1.15), 0.1
"""The limits of a figure's height against the usual one. The ground tells it once the figure is this many frame widths high."""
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
        self._paths: dict[Path, _Shown | None] = {}
        self._latest = 0

    def observe(self, detections: list[Detection], viewpoint: Viewpoint) -> None:
        """Continue the paths by the detections of the next frame; the rest begin new ones."""
        self._latest = viewpoint.number
        paths = list(filter(self._may_go_on, self._paths))[: 2 * MAX_FIGURES]
        costs = _costs_of(paths, detections, viewpoint)
        costs -= _ID_COST * self._ids.agreement(
            [path.detections[-1].instance for path in paths], [one.instance for one in detections], is_sure=costs < _SURE_COST
        )
        for found, partner in zip(detections, associate(_MAX_COST - costs).previous, strict=True):
            path = Path() if partner is None else paths[partner]
            path.add(found, viewpoint)
            self._paths.setdefault(path)

    def plan(self, viewpoint: Viewpoint, keeps_left: bool) -> tuple[Figure, ...]:
        """Return the figures of an observed frame, from far to near."""
        self._forget_before(viewpoint.number)
        extents = {path: path.extent_at(viewpoint.number) for path in self._paths if self._is_due(path, viewpoint.number)}
        figures = [self._figure(path, extent, viewpoint, keeps_left) for path, extent in extents.items()]
        return tuple(sorted(figures, key=lambda one: -one.pose.position_m[2]))

    def _may_go_on(self, path: Path) -> bool:
        """Whether it is still expected: the longer it was seen, the longer it may be hidden."""
        return self._latest - path.viewpoints[-1].number <= min(_MAX_HIDDEN_FRAMES, 2 * len(path.detections))

    def _forget_before(self, number: int) -> None:
        for path in list(self._paths):
            if path.viewpoints[-1].number < number and not self._may_go_on(path):
                del self._paths[path]
            elif len(path.viewpoints) > _PAST_DETECTIONS and path.viewpoints[_PAST_DETECTIONS].number < number:
                path.forget(1)

    def _is_due(self, path: Path, number: int) -> bool:
        first, last = path.viewpoints[0].number, path.viewpoints[-1].number
        if len(path.detections) < _MIN_DETECTIONS:
            return first <= number <= last and (first == 0 or last == self._latest)
        return first <= number and (number <= last or self._latest <= last + _COASTING_FRAMES)

    def _settle(self, path: Path, extent: Extent, viewpoint: Viewpoint) -> _Shown:
        kind = statistics.mode(one.kind for one in path.detections)
        labels = max((one.labels for one in path.detections if one.kind == kind), key=len)
        below_m = max(NEAR_M, extent.locate(viewpoint.pinhole, kind.height_m)[1])
        stature = np.clip(viewpoint.pinhole.height_m / below_m, *_STATURES) ** min(1, extent.height / _CLEAR_HEIGHT)
        return _Shown(kind, labels, tuple(next(self._identities) for _ in labels), kind.height_m * stature)

    def _figure(self, path: Path, extent: Extent, viewpoint: Viewpoint, keeps_left: bool) -> Figure:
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


def _costs_of(paths: list[Path], detections: list[Detection], now: Viewpoint) -> np.ndarray:
    """Measure how far each detection lies from where each path expects one, [paths,detections]."""
    costs = np.zeros((len(paths), len(detections)))
    if not costs.size:
        return costs
    x, top, height, weights = np.array([(one.x, one.top, one.height, one.height_weight) for one in detections]).T
    kinds, is_parked = np.array([one.kind.name for one in detections]), np.array([not one.kind.speed_m for one in detections])
    for row, path in zip(costs, paths, strict=True):
        last, expected = path.detections[-1], path.extent_at(now.number)
        aside = np.abs(x - expected.x)
        if len(path.detections) < _MIN_DETECTIONS:  # its velocity is not known yet, and it may stand
            standing_m = now.from_world(np.insert(path.places_m[-1], 1, 0))
            aside = np.minimum(aside, np.abs(x - now.pinhole.project(standing_m[None])[0, 0]))
        row += np.hypot(aside, top - expected.top) / np.maximum(height, expected.height)
        row += np.abs(np.log(height / expected.height)) * (1 + weights * last.height_weight) / 2
        row += _OTHER_KIND_COST * (kinds != last.kind.name) + _LOST_COST * (path.viewpoints[-1].number < now.number - 1)
        row[is_parked != (last.kind in RIDDEN)] = np.inf
    return costs
