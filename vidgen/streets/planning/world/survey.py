"""Keeps the map of one shot.

label map -> observation -> view, fixtures                as each map arrives
walls, curbs, course -> stretches, markings -> World      once the look-ahead is full
"""

import functools
import itertools
from collections import deque
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.media.imaging.run_lengths import RunLengths
from vidgen.media.label_roles import where_class
from vidgen.models.geometry.clock import SLIP_S, frames_in
from vidgen.models.geometry.pinhole import Pinhole
from vidgen.streets.planning.world.course import course_of
from vidgen.streets.planning.world.curbs import Curb, Curbs
from vidgen.streets.planning.world.fixtures import Fixture, Fixtures
from vidgen.streets.planning.world.legend import Legend, Observation
from vidgen.streets.planning.world.markings import Marking, Markings
from vidgen.streets.planning.world.stretches import Stretch, pave
from vidgen.streets.planning.world.view import View
from vidgen.streets.planning.world.walls import REVIEW_S, Panel, Walls

SPEED_LEAD_S = 0.53
"""Odometry's filter lags. The mean over this time ahead is centered on the present."""
_NUM_CONSULTED = 4
"""Frames of the look-ahead that decide where walls and markings lie."""
_OVERHANG = 0.015
"""Frame widths by which walls reach beyond their labels, since they show through the rim of a tree."""


@dataclass(frozen=True)
class World:
    """The part of the map that a frame shows.

    Attributes:
        scenery: see `Observation`.
        panels: those of each class, in the order in which they are drawn.
        skyline: the class of each pixel where the remembered skyline differs from that of the labels, and else `NO_CLASS`.
    """

    view: View
    previous_view: View
    scenery: RunLengths
    stretches: tuple[Stretch, ...]
    curbs: list[Curb]
    markings: list[Marking]
    panels: dict[int, list[Panel]]
    fixtures: list[Fixture]
    skyline: RunLengths | None = None

    @functools.cached_property
    def into_previous(self) -> np.ndarray:
        """The projection [3,4] from (x, y, 1 / depth, 1) to positions in the previous frame."""
        return self.view.into(self.previous_view)


@dataclass(frozen=True)
class _Waiting:
    """An observation, with the camera's calibration and the heading of the road from the camera's."""

    number: int
    observation: Observation
    pinhole: Pinhole
    road_heading: float


class Survey:
    """Frames are observed in order, and planned in the same order some time later."""

    def __init__(self, legend: Legend, interval_s: float) -> None:
        self._legend = legend
        self._interval_s = interval_s
        self._waiting: deque[_Waiting] = deque()
        self._views: dict[int, View] = {}
        self._identities = itertools.count()
        self._walls: dict[int, Walls] = {}
        self._curbs = Curbs(legend.is_road, legend.is_raised, interval_s)
        self._fixtures = Fixtures(self._identities, interval_s)
        self._markings = Markings()
        self._stretches: tuple[Stretch, ...] = ()
        self._has_paint = False

    def observe(self, observation: Observation, pinhole: Pinhole, road_heading: float) -> None:
        """Take in the next frame."""
        number = max(self._views, default=-1) + 1
        self._waiting.append(_Waiting(number, observation, pinhole, road_heading))
        self._has_paint |= observation.has_paint
        self._follow_camera()
        self._fixtures.observe(number, observation.fixtures, self._views)

    def plan(self, *, keeps_left: bool) -> World:
        """Extend the map as far as the next frame needs."""
        now = self._waiting[0]
        view, time_s = self._views[now.number], now.number * self._interval_s
        consulted = [self._waiting[index] for index in np.unique(np.linspace(0, len(self._waiting) - 1, _NUM_CONSULTED, dtype=int))]
        if now.number % frames_in(REVIEW_S, self._interval_s) == 0:
            self._follow_road(consulted, time_s, keeps_left=keeps_left)
        world = World(
            view,
            self._views.get(now.number - 1, view),
            RunLengths(now.observation.scenery),
            self._stretches,
            self._curbs.step(now.observation.scenery, view),
            self._markings.at(time_s),
            {label: self._panels(label, consulted, time_s) for label in now.observation.profiles},
            self._fixtures.plan(now.number, self._views),
        )
        self._waiting.popleft()
        self._views.pop(now.number - frames_in(SLIP_S, self._interval_s), None)
        return world

    def _follow_camera(self) -> None:
        """Place the views whose speed the latest frame has a part in."""
        latest = list(self._waiting)[-frames_in(SPEED_LEAD_S, self._interval_s) :]
        speeds = [one.observation.step.speed for one in latest]
        for index, frame in enumerate(latest):
            step = replace(frame.observation.step, speed=sum(speeds[index:]) / len(speeds[index:]))
            before = self._views.get(frame.number - 1)
            view = View.at_origin(frame.pinhole) if before is None else before.advance(step, frame.pinhole)
            self._views[frame.number] = view

    def _follow_road(self, consulted: list[_Waiting], time_s: float, *, keeps_left: bool) -> None:
        views, last = [self._views[one.number] for one in self._waiting], self._waiting[-1]
        curbs = self._curbs.in_frame(last.observation.scenery, views[-1])
        course_m = course_of(views, curbs, views[-1].pose.heading + last.road_heading)
        self._stretches = pave(self._stretches, course_m)
        if self._has_paint:
            self._markings.remove(time_s)
            return
        roads = [
            (self._views[one.number], where_class(one.observation.scenery, self._legend.is_road).view(np.uint8))
            for one in consulted
        ]
        self._markings.follow(course_m, roads, time_s, keeps_left=keeps_left)

    def _panels(self, label: int, consulted: list[_Waiting], time_s: float) -> list[Panel]:
        observation, build = consulted[0].observation, self._legend.build_of(label)
        assert build is not None
        walls = self._walls.setdefault(label, Walls(label, build, self._identities))
        is_shown = (observation.scenery == label).any(axis=0)[None].view(np.uint8)
        is_shown = cv2.resize(is_shown, (observation.width_px, 1), interpolation=cv2.INTER_NEAREST)
        is_needed = cv2.dilate(is_shown, np.ones((1, 3 + 2 * int(_OVERHANG * observation.width_px)), np.uint8))[0] > 0
        observations = [
            (self._views[one.number], one.observation.profiles[label]) for one in consulted if label in one.observation.profiles
        ]
        road_heading = np.median([self._views[one.number].pose.heading + one.road_heading for one in consulted])
        return walls.step(is_needed, observations, float(road_heading), time_s)
