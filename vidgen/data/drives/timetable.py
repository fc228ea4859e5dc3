"""Traffic that changes lanes and turns without collisions, although no frame depends on an earlier one.

This is prioritized planning. Random trips are proposed one after another, the camera's first, and each is kept if the space that
it needs is still free at all times. The timetable repeats in time and along the road, so one period of one stretch settles an
endless drive.
"""

import itertools
import math
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from vidgen.data.drives import models
from vidgen.data.drives.roads import BLOCK_M, Route
from vidgen.data.drives.trips import (
    CHANGE_S,
    LANE_SPEED_STEP,
    PERIOD_S,
    RING_M,
    STAY_S,
    Cruise,
    Overtaking,
    Place,
    Times,
    Trip,
    Turning,
)

_CHECKED_TIMES_S = np.linspace(0, PERIOD_S, 601)
_HESITATION_S = 1.5
_FIRST_CHANGE_S = (0.5, 10 - CHANGE_S - _HESITATION_S)
"""The camera begins its first lane change between these times, so that a drive of ten seconds shows all of it."""
_APPROACH_M = 55.0
"""Where cars turn, the camera starts so far before a junction."""
_CYCLING_SPEED = 4.0
_CYCLIST_SHARE = 0.1
_NUM_ATTEMPTS = 10
_SLOW_LANE_SHARES = {"car": 0.75, "truck": 0.18, "bus": 0.07}


@dataclass(frozen=True)
class Booking:
    """A trip with a time and a place.

    Attributes:
        name: the class of those who make it.
        way: 1 in the camera's direction, and -1 against it.
        start_m: counted in its direction.
    """

    name: str
    trip: Trip
    way: int
    start_m: float
    start_s: float

    def at(self, time_s: Times) -> Place:
        """Return the place of one vehicle. The others that make this trip are whole rings ahead of it or behind it."""
        along_m, aside_m, angle = self.trip.at(time_s - self.start_s)
        return Place(self.way * (self.start_m + along_m), self.way * aside_m, angle + np.pi * (self.way < 0))


class _Reservation(NamedTuple):
    """The middles and half sizes [2,T], along the road and across it, of boxes that hold a vehicle during each step of time."""

    middle_m: np.ndarray
    reach_m: np.ndarray

    @classmethod
    def of(cls, booking: Booking, gap_m: float) -> _Reservation:
        width_m, length_m = models.max_footprint_m(booking.name)
        along_m, aside_m, angle = booking.at(_CHECKED_TIMES_S)
        middle_m = np.array([along_m, aside_m])
        direction = np.abs([np.cos(angle), np.sin(angle)])
        reach_m = (direction * length_m + direction[::-1] * width_m) / 2
        reach_m[0] += direction[0] * gap_m / 2

        low_m, high_m = middle_m - reach_m, middle_m + reach_m
        low_m, high_m = np.fmin(low_m[:, :-1], low_m[:, 1:]), np.fmax(high_m[:, :-1], high_m[:, 1:])
        return cls((high_m + low_m) / 2, (high_m - low_m) / 2)

    def overlaps(self, other: _Reservation) -> bool:
        apart_m = self.middle_m - other.middle_m
        apart_m[0] -= RING_M * np.rint(apart_m[0] / RING_M)
        return bool((np.abs(apart_m) < self.reach_m + other.reach_m).all(axis=0).any())


class Timetable:
    """The trips of the camera and of all moving vehicles and cyclists on a route.

    Args:
        spacing_m: the length of a lane for which one trip is proposed.
        gap_m: the least distance from a vehicle to the one ahead.
        pace: a factor on all speeds.
        own_speed: the camera's mean speed, which sets the pace instead. At 0, the camera stands and the traffic avoids it.
    """

    def __init__(self, route: Route, spacing_m: float, gap_m: float, pace: float, own_speed: float | None) -> None:
        self._layout = layout = route.layout
        self._random = route.random_for("timetable")
        self._lanes = [Cruise(layout.speed + lane * LANE_SPEED_STEP, aside_m) for lane, aside_m in enumerate(layout.lanes_m)]
        self._ways = (1,) if layout.is_residential else (1, -1)

        own_trip = Cruise(0, layout.lanes_m[0]) if own_speed == 0 else self._own_trip()
        self._pace = own_speed / own_trip.speed if own_speed else pace
        self._change_m = self._random.uniform(0, RING_M)
        self._change_s = self._random.uniform(*_FIRST_CHANGE_S)
        start_m, start_s = (-_APPROACH_M, 0) if layout.has_turns else self._random_start(own_trip)
        self._camera = Booking("car", own_trip, 1, start_m, start_s)

        self._bookings: list[Booking] = []
        self._gap_m = gap_m
        self._reserved = [_Reservation.of(self._camera, gap_m)]
        for name, trip, way in self._proposals(spacing_m):
            self._book(name, trip, way)

    def camera(self, time_s: float) -> Place:
        """Return where the camera is."""
        return self._camera.at(self._pace * time_s)

    def between(self, time_s: float, near_m: float, far_m: float) -> Iterator[tuple[int, int, str, Place]]:
        """Yield each vehicle on a stretch: the numbers of its ring and its booking, which last, its class and its place."""
        for number, booking in enumerate(self._bookings):
            place = booking.at(self._pace * time_s)
            if np.isnan(place.along_m):
                continue
            for ring in range(math.ceil((near_m - place.along_m) / RING_M), math.ceil((far_m - place.along_m) / RING_M)):
                yield ring, number, booking.name, place._replace(along_m=place.along_m + ring * RING_M)

    def _own_trip(self) -> Cruise | Overtaking:
        if len(self._lanes) == 1:
            return self._lanes[0]
        return Overtaking(self._lanes[self._random.integers(len(self._lanes) - 1)])

    def _book(self, name: str, trip: Trip, way: int) -> None:
        """Add a trip at the first of some random times and places that is free, if there is one."""
        for _ in range(_NUM_ATTEMPTS):
            booking = Booking(name, trip, way, *self._random_start(trip))
            wanted = _Reservation.of(booking, self._gap_m)
            if not any(map(wanted.overlaps, self._reserved)):
                self._reserved.append(wanted)
                self._bookings.append(booking)
                return

    def _random_start(self, trip: Trip) -> tuple[float, float]:
        """Choose where and when a trip begins."""
        random = self._random
        if isinstance(trip, Cruise):
            return random.uniform(0, RING_M), 0
        if isinstance(trip, Turning):
            return random.choice(np.arange(0, RING_M, BLOCK_M)), random.uniform(0, PERIOD_S)
        # All who overtake share one row of gaps in each lane, and change when these are side by side.
        # With gaps of their own, two or three of them would leave no room for anyone else.
        start_s = self._change_s + random.choice([0, STAY_S]) + random.uniform(0, _HESITATION_S)
        gap_at_m = self._change_m + random.choice(np.arange(0, RING_M, LANE_SPEED_STEP * STAY_S))
        side_by_side_s = self._change_s + (CHANGE_S + _HESITATION_S) / 2
        return gap_at_m + trip.slow_lane.speed * (start_s - side_by_side_s), start_s

    def _proposals(self, spacing_m: float) -> Iterator[tuple[str, Trip, int]]:
        """Yield classes, trips and directions in rounds. Turns and lane changes lead each, as they need the most room."""
        turns = [Turning(self._layout, *sides) for sides in itertools.product((-1, 1), repeat=2) if self._layout.has_turns]
        for way in self._ways * round(RING_M / spacing_m):
            for trip in 2 * turns:  # each of these is on the road for only a part of the period
                yield "car", trip, way
            for lane in self._lanes[:-1]:
                yield "car", Overtaking(lane), way
            for lane in self._lanes:
                yield *self._through_trip(lane), way

    def _through_trip(self, lane: Cruise) -> tuple[str, Trip]:
        """Choose a class and a trip that stays on the road. Trucks and buses keep to the slowest lane."""
        random, layout = self._random, self._layout
        if layout.is_urban and random.random() < _CYCLIST_SHARE:
            # A residential street has no room to pass a cyclist.
            return "rider", lane if layout.is_residential else Cruise(_CYCLING_SPEED, layout.cycling_m)
        if lane != self._lanes[0] or layout.is_residential:
            return "car", lane
        return str(random.choice(list(_SLOW_LANE_SHARES), p=list(_SLOW_LANE_SHARES.values()))), lane
