"""Which way a figure faces, and how its legs move.

Each heading has a cost: for the figure's motion over the ground, for the width of its outline, and for leaving the direction of
the road. A step is as long as the way that it covers, so feet do not slide. From a fast car, a walker's pace along the road is
lost in the error of the car's own speed; the usual pace then stands in.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from vidgen.streets.planning.figures.kinds import PEDESTRIAN, Kind
from vidgen.streets.planning.figures.path import Path, fit_line, kernel
from vidgen.streets.planning.fitting import DIRECTIONS, HEADINGS, road_costs
from vidgen.streets.planning.track import Viewpoint

_MOTION_FRAMES = 30.0
_DISTANCE_ERROR, _BEARING_ERROR, _SWAY_M = 0.012, 0.002, 0.04
_ODOMETRY_ERROR, _MIN_SPEED_ERROR_M = 0.3, 0.008
_ASPECT_ERROR = 0.15
"""Share of a two-wheeler's length."""
_STANCES = (0.2, 0.4)
"""The width of a walker's feet in units of height: at most from the front, and in full stride from the side."""
_ROAD_WEIGHT = 0.4
"""Figures keep to the direction of the road less than vehicles do."""
_STRIDE_COST, _WRONG_WAY_COST, _TURNING_COST, _STANDING_COST = 2.0, 0.5, 2.0, 0.7
_TURN_GAIN, _MAX_TURN, _MAX_SWING_CHANGE = 0.3, np.radians(12), 0.12
"""In a frame."""
_MAX_CADENCE = 0.15
"""Cycles a frame."""
_LOCK_GAIN = 0.4


@dataclass(frozen=True)
class Gait:
    """A heading in the world, and the `phase` and `swing` of a `Figure`."""

    heading: float
    phase: float
    swing: float


def next_gait(last: Gait | None, path: Path, kind: Kind, now: Viewpoint, usual_heading: float) -> Gait:
    """Turn a figure toward its best heading, and move its legs on by a frame."""
    times = path.times_from(now.number)
    weights = kernel(times, _MOTION_FRAMES) * [one.height_weight for one in path.detections]
    sight_m = path.places_m[np.abs(times).argmin()] - now.pose.position_m[::2]
    costs, speeds_m = _motion_costs(kind, *_velocity_of(path, times, weights, sight_m))
    if len(times) > 1 and path.detections[0] == path.detections[-1]:  # however far it is, a frozen outline does not walk
        speeds_m[:] = 0
    costs += _outline_costs(path, kind, weights, HEADINGS - np.arctan2(*sight_m))
    costs += _ROAD_WEIGHT * road_costs(HEADINGS - usual_heading) - _WRONG_WAY_COST / 2 * np.cos(HEADINGS - usual_heading)
    if last is None:
        best = costs.argmin()
        stride = _stride_of(path, times, speeds_m[best] / kind.cycle_m)
        return Gait(HEADINGS[best], phase=np.angle(stride) / (4 * np.pi), swing=float(speeds_m[best] > 0))

    best = np.argmin(costs - _TURNING_COST / 2 * np.cos(HEADINGS - last.heading))
    turn = (HEADINGS[best] - last.heading + np.pi) % (2 * np.pi) - np.pi
    cadence = min(speeds_m[best] / kind.cycle_m, _MAX_CADENCE)
    phase = last.phase + cadence
    if kind == PEDESTRIAN and cadence:  # fall in step with the legs of the labels
        phase += _LOCK_GAIN * (_stride_of(path, times, cadence) * np.exp(-4j * np.pi * phase)).imag
    swing = min(1, last.swing + _MAX_SWING_CHANGE) if cadence else max(0, last.swing - _MAX_SWING_CHANGE)
    return Gait(last.heading + np.clip(_TURN_GAIN * turn, -_MAX_TURN, _MAX_TURN), phase, swing)


def _velocity_of(path: Path, times: np.ndarray, weights: np.ndarray, sight_m: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the way (x, z) over the ground in a frame, and the inverse of its covariance."""
    cameras = [(*one.pose.position_m[::2].tolist(), one.pose.heading) for one in path.viewpoints]
    _, slopes = fit_line(times, np.hstack([path.places_m, cameras]), weights)
    velocity_m, own_velocity_m, own_turn = slopes[:2], slopes[2:4], slopes[4]
    spread = np.sqrt(weights @ np.square(times - weights @ times / weights.sum()) / weights.sum()) + 0.01
    errors_m = np.array(
        [
            sight_m * _DISTANCE_ERROR / spread / np.sqrt(weights.max()),
            sight_m[::-1] * (1, -1) * (_BEARING_ERROR / spread + _ODOMETRY_ERROR * abs(own_turn)),
            _ODOMETRY_ERROR * own_velocity_m,
        ]
    )
    return velocity_m, np.linalg.inv(errors_m.T @ errors_m + (_MIN_SPEED_ERROR_M + _SWAY_M / spread) ** 2 * np.eye(2))


def _motion_costs(kind: Kind, velocity_m: np.ndarray, precision: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the cost and the most likely speed at each heading; that is 0 where standing explains the velocity better."""
    if not kind.speed_m:
        return np.zeros(len(HEADINGS)), np.zeros(len(HEADINGS))
    weighted, of_speed = precision @ DIRECTIONS, kind.speed_spread_m**-2
    speeds_m = (velocity_m @ weighted + of_speed * kind.speed_m) / ((DIRECTIONS * weighted).sum(axis=0) + of_speed)
    speeds_m = np.maximum(speeds_m, kind.speed_m / 3)
    errors_m = speeds_m * DIRECTIONS - velocity_m[:, None]
    moving = ((errors_m * (precision @ errors_m)).sum(axis=0) + of_speed * np.square(speeds_m - kind.speed_m)) / 2
    standing = velocity_m @ precision @ velocity_m / 2 + _STANDING_COST
    return np.minimum(moving, standing), speeds_m * (moving < standing)


def _outline_costs(path: Path, kind: Kind, weights: np.ndarray, angles: np.ndarray) -> np.ndarray:
    """Return the cost of each angle to the line of sight. From the side, wheels and striding feet are far apart."""
    aspect, stance = weights @ [(one.aspect, one.stance) for one in path.detections] / weights.sum()
    if kind == PEDESTRIAN:
        return weights.max() * np.interp(stance, _STANCES, (0, _STRIDE_COST)) * np.cos(angles) ** 2
    expected = np.hypot(kind.width * np.cos(angles), kind.length * np.sin(angles))
    return weights.max() * np.square((expected - aspect) / (_ASPECT_ERROR * kind.length)) / 2


def _stride_of(path: Path, times: np.ndarray, cadence: float) -> complex:
    """Return the Fourier coefficient of the feet's width at two steps a cycle. Its angle is 0 in full stride."""
    weights = kernel(times * cadence, 1)
    stances = np.array([one.stance for one in path.detections])
    usual = np.average(stances, weights=weights) if len(times) > 1 else np.mean(_STANCES)
    return complex(np.average((stances - usual) * np.exp(-4j * np.pi * cadence * times), weights=weights))
