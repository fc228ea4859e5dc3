"""Where vehicles, cyclists and people are at any time. Nothing is simulated, so no frame depends on an earlier one.

Each lane is an endless row of platoons, one to a block. All vehicles of a lane make the same motion, each a little later than the
one before it. Where there is cross traffic, that motion leads from one stop line to the next in a cycle of the lights.
Source: Newell, "A Simplified Car-Following Theory: A Lower Order Model", 2002.

On roads without platoons, such as those with several lanes or with turning traffic, vehicles follow a `Timetable` instead.
"""

import functools
import math
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from vidgen.data.drives import models
from vidgen.data.drives.models import Body
from vidgen.data.drives.roads import BLOCK_M, CORNER_M, CURB_HEIGHT_M, LANE_M, ZEBRA_M, Route
from vidgen.data.drives.timetable import Timetable
from vidgen.models.geometry.pinhole import Pose

_CYCLE_S = 26.0
_TRIP_S = 19.0
"""From one stop line to the next."""
_CROSS_GREEN_S = 15.0
"""When, in a cycle, side streets and crosswalks begin to move."""
_REACTION_S = 0.6
_MIN_HEADWAY_S = 0.3
"""Between the vehicles of a timetable, whose own margins about double it."""
_MAX_QUEUE_M = 28.0
"""A longer queue would not clear a junction in time."""
_MIN_GAP_M = 2.0
_OWN_ROOM_M = 7.0
"""Ahead of the camera and behind it."""
_VEHICLE_SHARES = {"car": 0.9, "truck": 0.06, "bus": 0.04}
_OWN, _ONCOMING, _PARKED, _WALKING, _CROSSWALK, _CYCLING, _SIDE_STREETS = range(7)
_ID_DIGITS = (32, 14, 64)
"""An id is made of a block, a stream such as `_PARKED`, and a number. Blocks that share ids are never in sight together."""
_NUM_CACHED = 48
_NUM_CACHED_BODIES = 256
_PARKING_GAPS_M = (0.5, 1.5)


class Density(NamedTuple):
    """The widest gap between vehicles, the share of places for people and parked cars that are taken, and a factor on speeds."""

    max_gap_m: float
    share: float
    pace: float = 1.0


DENSITIES = {"none": Density(0, 0), "light": Density(110, 0.25), "normal": Density(45, 0.45), "jam": Density(4, 0.8, pace=0.25)}


@dataclass(frozen=True)
class RoadUser:
    """A vehicle, a person or a cyclist at one time.

    Attributes:
        identity: its id in the instance map. A rider's bicycle has the next one.
        pose: in the world.
        way_m: how far it has walked.
    """

    identity: int
    body: Body
    pose: Pose
    way_m: float = 0.0
    is_parked: bool = False


class RoadUsers:
    """The traffic of a route.

    Args:
        own_speed: meters a second that the camera's lane keeps, whatever the lights say. With lane changes, it is the mean.
    """

    def __init__(self, route: Route, density: Density, own_speed: float | None) -> None:
        self._route = route
        self._density = density
        self._own_speed = own_speed
        self._stops = route.layout.has_cross_traffic
        self._start_m = -CORNER_M - _OWN_ROOM_M if self._stops else route.random_for("start").uniform(0, BLOCK_M)
        self._platoon = functools.lru_cache(_NUM_CACHED)(self._make_platoon)
        self._parked = functools.lru_cache(_NUM_CACHED)(
            self._make_parked_rows if route.layout.is_residential else self._make_parked
        )
        random = route.random_for("people")
        self._people = [models.pedestrian(random) for _ in range(8)]
        self._cyclist = models.cyclist()
        self._body = functools.lru_cache(_NUM_CACHED_BODIES)(self._make_body)
        self._timetable = None if route.layout.has_platoons else self._make_timetable()

    def camera(self, time_s: float, height_m: float) -> Pose:
        """Return the pose of the camera in the world."""
        if self._timetable is None:
            return self._route.pose(self.camera_m(time_s), LANE_M / 2, up_m=height_m)
        along_m, aside_m, angle = map(float, self._timetable.camera(time_s))
        return self._route.pose(along_m, aside_m, angle, height_m)

    def camera_m(self, time_s: float) -> float:
        """Return how far along the road the camera is."""
        if self._timetable is not None:
            return float(self._timetable.camera(time_s).along_m)
        return self._start_m + self._way_m(_OWN, time_s)

    def at(self, time_s: float) -> list[RoadUser]:
        """Return those that are in sight of the camera, or just behind it."""
        if not self._density.share:
            return []
        near_m, far_m = self.camera_m(time_s) - 2 * CORNER_M, self.camera_m(time_s) + self._route.layout.sight_m
        users = list(self._moving(time_s, near_m, far_m))
        for block in _blocks_in(near_m, far_m + CORNER_M) if self._route.layout.is_urban else ():
            users += [*self._parked(block), *self._walkers(block, time_s)]
            if self._stops:
                users += [*self._on_the_side_street(block, time_s), *self._on_the_crosswalk(block, time_s)]
        return [user for user in users if near_m < user.pose.position_m[2] < far_m]

    def _moving(self, time_s: float, near_m: float, far_m: float) -> Iterator[RoadUser]:
        """Yield the vehicles and cyclists that travel along a stretch of the road."""
        if self._timetable is None:
            yield from self._on_the_road(time_s, near_m, far_m)
            yield from self._cyclists(time_s, near_m, far_m)
            return
        for ring, number, name, place in self._timetable.between(time_s, near_m, far_m):
            # These roads have no cross traffic, so the ids of its streams are free.
            identity = _identity(ring, _SIDE_STREETS + number // _ID_DIGITS[-1], number)
            yield RoadUser(identity, self._body(ring, number, name), self._route.pose(*map(float, place)))

    def _make_timetable(self) -> Timetable:
        density = self._density
        gap_m = _MIN_GAP_M + _MIN_HEADWAY_S * self._route.layout.speed * density.pace
        spacing_m = 2 * _OWN_ROOM_M + density.max_gap_m if density.share else math.inf
        return Timetable(self._route, spacing_m, gap_m, density.pace, self._own_speed)

    def _make_body(self, ring: int, number: int, name: str) -> Body:
        return self._cyclist if name == "rider" else models.vehicle(self._route.random_for("body", ring, number), name)

    def _way_m(self, stream: int, time_s: float) -> float:
        """Return how far the first vehicle of each platoon has driven."""
        if stream == _OWN and self._own_speed is not None:
            return self._own_speed * time_s
        if not self._stops:
            return self._route.layout.speed * self._density.pace * (time_s + 0.5 * math.sin(time_s / 3 + stream))
        cycle, phase_s = _cycle_at(time_s - _CROSS_GREEN_S * (stream >= _SIDE_STREETS))
        return BLOCK_M * (cycle + math.sin(math.pi / 2 * min(1, phase_s / _TRIP_S)) ** 2)

    def _make_platoon(self, stream: int, block: int) -> list[tuple[Body, float]]:
        """Return vehicles, and how far the middle of each is behind the head of their platoon."""
        random = self._route.random_for("platoon", stream, block)
        room_m = _MAX_QUEUE_M if self._stops else BLOCK_M - _OWN_ROOM_M
        min_gap_m = _MIN_GAP_M + _REACTION_S * self._route.layout.speed * self._density.pace * (not self._stops)
        max_gap_m = min_gap_m + self._density.max_gap_m * (room_m / BLOCK_M) ** 2
        rear_m = _OWN_ROOM_M * (stream == _OWN)
        platoon: list[tuple[Body, float]] = []
        while True:
            body = models.vehicle(random, str(random.choice(list(_VEHICLE_SHARES), p=list(_VEHICLE_SHARES.values()))))
            rear_m += random.uniform(min_gap_m, max_gap_m) + body.length_m
            if rear_m > room_m:
                return platoon
            platoon.append((body, rear_m - body.length_m / 2))

    def _lane(self, stream: int, time_s: float, from_m: float, to_m: float) -> Iterator[tuple[int, Body, float]]:
        """Yield the id, the body and the place of each vehicle on a stretch of a lane, counted in its direction."""
        head_m = self._start_m if stream == _OWN else _MIN_GAP_M - CORNER_M
        shift_m = head_m + self._way_m(stream, time_s)
        for block in _blocks_in(from_m - shift_m, to_m - shift_m + BLOCK_M):
            for number, (body, behind_m) in enumerate(self._platoon(stream, block)):
                delay_s = number * _REACTION_S * self._stops
                place_m = block * BLOCK_M + head_m - behind_m + self._way_m(stream, time_s - delay_s)
                if from_m < place_m < to_m:
                    yield _identity(block, stream, number), body, place_m

    def _on_the_road(self, time_s: float, near_m: float, far_m: float) -> Iterator[RoadUser]:
        for identity, body, place_m in self._lane(_OWN, time_s, near_m, far_m):
            drift_m = 0.25 * math.sin(place_m / 30 + identity)
            yield RoadUser(identity, body, self._route.pose(place_m, LANE_M / 2 + drift_m))
        for identity, body, place_m in self._lane(_ONCOMING, time_s, -far_m, -near_m):
            yield RoadUser(identity, body, self._route.pose(-place_m, -LANE_M / 2, math.pi))

    def _on_the_side_street(self, block: int, time_s: float) -> Iterator[RoadUser]:
        for way in (-1, 1):
            stream = _SIDE_STREETS + 2 * (block % 4) + (way > 0)
            for identity, body, place_m in self._lane(stream, time_s, -BLOCK_M / 2, BLOCK_M / 2):
                yield RoadUser(
                    identity, body, self._route.pose(block * BLOCK_M - way * LANE_M / 2, way * place_m, way * math.pi / 2)
                )

    def _cyclists(self, time_s: float, near_m: float, far_m: float) -> Iterator[RoadUser]:
        """Yield those at the edge of each lane. They take a cycle for a block, and so always find the lights green."""
        for way in (-1, 1):
            cycle, phase_s = _cycle_at(time_s)
            shift_m = way * BLOCK_M * (cycle + phase_s / _CYCLE_S)
            for block in _blocks_in(near_m - shift_m, far_m - shift_m + BLOCK_M):
                random = self._route.random_for("cyclists", block, way)
                if random.random() < 2 * self._density.share:
                    along_m = block * BLOCK_M + shift_m - way * random.uniform(CORNER_M, BLOCK_M / 2 - CORNER_M)
                    pose = self._route.pose(along_m, way * self._route.layout.cycling_m, math.pi * (way < 0))
                    yield RoadUser(_identity(block, _CYCLING, way > 0), self._cyclist, pose)

    def _make_parked(self, block: int) -> list[RoadUser]:
        random = self._route.random_for("parked", block)
        bays = [(along_m, side) for along_m in np.arange(CORNER_M + 8, BLOCK_M - CORNER_M - 8, 6.6) for side in (-1, 1)]
        cars = []
        for number, (along_m, side) in enumerate(bays):
            if random.random() < self._density.share:
                place_m = block * BLOCK_M + along_m + random.uniform(0, 0.6), side * (self._route.layout.curb_m - 1.05)
                pose = self._route.pose(*place_m, random.normal(math.pi * (side < 0), 0.02))
                cars.append(RoadUser(_identity(block, _PARKED, number), models.vehicle(random), pose, is_parked=True))
        return cars

    def _make_parked_rows(self, block: int) -> list[RoadUser]:
        """Return cars that stand bumper to bumper at both curbs, with a free space here and there."""
        random = self._route.random_for("parked", block)
        cars: list[RoadUser] = []
        for side in (-1, 1):
            angle = math.pi * (side < 0 and random.random() < 0.5)
            front_m = block * BLOCK_M + ZEBRA_M
            while True:
                body = models.vehicle(random)
                front_m += random.uniform(*_PARKING_GAPS_M) + body.length_m
                if front_m > (block + 1) * BLOCK_M - ZEBRA_M:
                    break
                if random.random() < 2 * self._density.share:
                    aside_m = side * (self._route.layout.curb_m - random.uniform(1, 1.25))
                    pose = self._route.pose(front_m - body.length_m / 2, aside_m, random.normal(angle, 0.02))
                    cars.append(RoadUser(_identity(block, _PARKED, len(cars)), body, pose, is_parked=True))
        return cars

    def _walkers(self, block: int, time_s: float) -> Iterator[RoadUser]:
        """Yield people who walk up and down the sidewalks of a block, or stand there."""
        random = self._route.random_for("walkers", block)
        length_m = BLOCK_M - 2 * CORNER_M
        for number in range(random.binomial(16, self._density.share)):
            way_m = time_s * random.uniform(1.1, 1.6) * (random.random() < 0.85)
            past_turn_m = (random.uniform(0, 2 * length_m) + way_m) % (2 * length_m) - length_m
            aside_m = (-1) ** number * (self._route.layout.curb_m + random.uniform(1.2, self._route.layout.sidewalk_m - 0.4))
            along_m = block * BLOCK_M + CORNER_M + abs(past_turn_m)
            pose = self._route.pose(along_m, aside_m, math.pi * (past_turn_m < 0), CURB_HEIGHT_M)
            yield RoadUser(_identity(block, _WALKING, number), self._people[number % len(self._people)], pose, way_m)

    def _on_the_crosswalk(self, block: int, time_s: float) -> Iterator[RoadUser]:
        """Yield people who wait at the curb, and cross while the road has red."""
        random = self._route.random_for("crosswalk", block)
        cycle, phase_s = _cycle_at(time_s - _CROSS_GREEN_S)
        for number in range(random.binomial(4, self._density.share)):
            way, reach_m = (-1) ** ((number + cycle) % 2), self._route.layout.curb_m + random.uniform(0.3, 1.2)
            way_m = min(phase_s * random.uniform(1.2, 1.6), 2 * reach_m)
            pose = self._route.pose(block * BLOCK_M - ZEBRA_M - 1.2 + 0.8 * number, way * (way_m - reach_m), way * math.pi / 2)
            yield RoadUser(_identity(block, _CROSSWALK, number), self._people[number], pose, way_m % (2 * reach_m))


def _cycle_at(time_s: float) -> tuple[int, float]:
    """Return the number of the lights' cycle, and the time since green. A drive begins halfway between two stops."""
    cycle, phase_s = divmod(time_s + _TRIP_S / 2, _CYCLE_S)
    return int(cycle), phase_s


def _blocks_in(from_m: float, to_m: float) -> range:
    return range(math.floor(from_m / BLOCK_M), math.floor(to_m / BLOCK_M) + 1)


def _identity(block: int, stream: int, number: int) -> int:
    return 1 + 2 * int(np.ravel_multi_index((block, stream, int(number)), _ID_DIGITS, mode="wrap"))
