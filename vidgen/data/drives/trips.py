"""The motion of one vehicle as a function of time: it keeps its lane, overtakes, or turns into the road and off it again."""

from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from vidgen.data.drives.roads import BLOCK_M, LANE_M, RoadLayout

PERIOD_S = 120.0
RING_M = 2 * BLOCK_M
"""After a period, a trip must have advanced by a multiple of this length. So all mean speeds are multiples of 2 m/s."""
LANE_SPEED_STEP = 4.0
"""Each lane is so many meters a second faster than the next one toward the curb."""
STAY_S = 15.0
"""An overtaking vehicle begins a lane change at this interval."""
CHANGE_S = 4.5
_TURN_RADIUS_M = 6.0
_TURN_SPEED = 4.0
_ACCELERATION = 1.8
_PATH_STEP_M = 0.1

Times = float | np.ndarray


class Place(NamedTuple):
    """The arguments of `Route.pose`, each in the shape of the times. They are NaN while a vehicle is away."""

    along_m: np.ndarray
    aside_m: np.ndarray
    angle: np.ndarray


@dataclass(frozen=True)
class Cruise:
    """A trip at a constant speed and a constant distance from the center line."""

    speed: float
    aside_m: float

    def at(self, time_s: Times) -> Place:
        """Return where the vehicle is."""
        along_m = self.speed * np.asarray(time_s, float)
        return Place(along_m, np.full_like(along_m, self.aside_m), np.zeros_like(along_m))


@dataclass(frozen=True)
class Overtaking:
    """A trip that alternates between a lane and the next faster one, at the speed of each. It first pulls out at time 0."""

    slow_lane: Cruise

    @property
    def speed(self) -> float:
        """The mean speed."""
        return self.slow_lane.speed + LANE_SPEED_STEP / 2

    def at(self, time_s: Times) -> Place:
        """Return where the vehicle is."""
        num_cycles, phase_s = np.divmod(time_s, 2 * STAY_S)
        fast_s, share, share_per_s = _lane_change(phase_s) - _lane_change(phase_s - STAY_S)
        along_m = self.slow_lane.speed * time_s + LANE_SPEED_STEP * (num_cycles * STAY_S + fast_s)
        angle = np.arctan2(-LANE_M * share_per_s, self.slow_lane.speed + LANE_SPEED_STEP * share)
        return Place(along_m, self.slow_lane.aside_m - LANE_M * share, angle)


def _lane_change(time_s: Times) -> np.ndarray:
    """Return the integral, the value and the derivative of a minimum-jerk step from 0 to 1 that begins at time 0."""
    done = np.clip(time_s / CHANGE_S, 0, 1)
    integral_s = CHANGE_S * done**4 * (2.5 - 3 * done + done**2) + np.maximum(time_s - CHANGE_S, 0)
    value = done**3 * (10 - 15 * done + 6 * done**2)
    derivative = 30 * (done * (1 - done)) ** 2 / CHANGE_S
    return np.array([integral_s, value, derivative])


class Turning:
    """A trip out of a side street, along one block, and into the next side street. It begins anew in each period.

    Args:
        from_side, to_side: 1 for the side on which traffic drives, and -1 for a turn across the oncoming lane.
    """

    def __init__(self, layout: RoadLayout, from_side: int, to_side: int) -> None:
        # Turning in is turning off, mirrored at the middle of the block and driven backward.
        entry_along_m, entry_aside_m, entry_angle, entry_speed = _turning_off(layout, from_side)[:, :0:-1]
        entry = np.array([BLOCK_M - entry_along_m, entry_aside_m, -entry_angle, entry_speed])
        *self._path, speed = np.hstack([entry, _turning_off(layout, to_side)])
        self._times_s = np.cumsum(_PATH_STEP_M / speed)

    def at(self, time_s: Times) -> Place:
        """Return where the vehicle is."""
        phase_s = np.asarray(time_s % PERIOD_S)
        return Place(*(np.interp(phase_s, self._times_s, values, left=np.nan, right=np.nan) for values in self._path))


def _turning_off(layout: RoadLayout, side: int) -> np.ndarray:
    """Return the places and speeds [4,N] at equal steps from the middle of a block to the end of the next side street."""
    lane_m = layout.lanes_m[0]
    turn_at_m = BLOCK_M - side * LANE_M / 2 - _TURN_RADIUS_M
    arc_m = _TURN_RADIUS_M * np.pi / 2
    side_street_m = BLOCK_M / 2 - side * lane_m - _TURN_RADIUS_M

    way_m = np.arange(BLOCK_M / 2 - turn_at_m, arc_m + side_street_m, _PATH_STEP_M)
    before_m, after_m = np.maximum(-way_m, 0), np.maximum(way_m - arc_m, 0)
    angle = np.clip(way_m, 0, arc_m) / _TURN_RADIUS_M
    along_m = turn_at_m - before_m + _TURN_RADIUS_M * np.sin(angle)
    aside_m = lane_m + side * (_TURN_RADIUS_M * (1 - np.cos(angle)) + after_m)
    speed = np.minimum(np.sqrt(_TURN_SPEED**2 + 2 * _ACCELERATION * (before_m + after_m)), layout.speed)
    return np.array([along_m, aside_m, side * angle, speed])


Trip = Cruise | Overtaking | Turning
