"""Which way a figure faces, and how its legs move.

Each heading has a cost: for the figure's motion over the ground, for the width of its outline, and for leaving the direction of
the road. A step is as long as the way that it covers, so feet do not slide. From a fast car, a walker's pace along the road is
lost in the error of the car's own speed; the usual pace then stands in.
"""

from dataclasses import dataclass

import numpy as np

from vidgen.models.geometry.clock import frames_in, retention
from vidgen.streets.planning.figures.kinds import PEDESTRIAN, Kind
from vidgen.streets.planning.figures.path import FigurePath, fit_line, kernel
from vidgen.streets.planning.fitting import DIRECTIONS, HEADINGS
from vidgen.streets.planning.track import ODOMETRY_ERROR, Viewpoint

_MOTION_SPAN_S = 2.0
_MIN_SPEED_ERROR = 0.15
"""Meters a second."""
_DISTANCE_ERROR = 0.012
_BEARING_ERROR = 0.003
"""Per meter of distance."""
_ASPECT_ERROR = 0.15
"""Share of a two-wheeler's length."""
_WRONG_WAY_COST = 6.0
"""Of a rider against the traffic. More likely, the camera overtakes one and underrates its own speed."""
_UNUSUAL_COST = 0.7
"""Of standing, of turning around, and of walking against the usual heading."""
_AGILITY_S = 0.2
"""A figure takes about this long to decide, and to turn, start or stop."""


@dataclass(frozen=True)
class Gait:
    """A heading in the world, the `phase` and `swing` of a `Figure`, and the heading and the cycles a second that it aims at."""

    heading: float
    phase: float
    swing: float
    goal: float
    cadence: float


def next_gait(last: Gait | None, path: FigurePath, kind: Kind, now: Viewpoint, usual_heading: float) -> Gait:
    """Turn a figure toward its best heading, and move its legs on by a frame."""
    times = path.times_from(now.time_s)
    if last is None or now.number % frames_in(_AGILITY_S, now.interval_s) == 0:
        costs, speeds = _heading_costs(path, kind, now, usual_heading)
        if last is not None:
            costs -= _UNUSUAL_COST / 2 * np.cos(HEADINGS - last.heading)
        goal, cadence = HEADINGS[costs.argmin()], speeds[costs.argmin()] / kind.cycle_m
    else:
        goal, cadence = last.goal, last.cadence
    if last is None:
        return Gait(goal, np.angle(_stride_of(path, times, cadence)) / (4 * np.pi), float(cadence > 0), goal, cadence)

    gain = 1 - retention(now.interval_s, _AGILITY_S)
    turn = (goal - last.heading + np.pi) % (2 * np.pi) - np.pi
    phase = last.phase + cadence * now.interval_s
    if kind == PEDESTRIAN and cadence:  # fall in step with the legs of the labels
        phase += gain * (_stride_of(path, times, cadence) * np.exp(-4j * np.pi * phase)).imag
    return Gait(last.heading + gain * turn, phase, last.swing + gain * (float(cadence > 0) - last.swing), goal, cadence)


def _heading_costs(path: FigurePath, kind: Kind, now: Viewpoint, usual_heading: float) -> tuple[np.ndarray, np.ndarray]:
    """Return the cost of each of `HEADINGS`, and the speed that goes with it."""
    times = path.times_from(now.time_s)
    weights = kernel(times, _MOTION_SPAN_S) * [one.height_weight for one in path.detections]
    sight_m = path.places_m[np.abs(times).argmin()] - now.pose.position_m[::2]
    costs, speeds = _motion_costs(kind, *_velocity_of(path, times, weights, sight_m))
    if len(times) > 1 and path.detections[0] == path.detections[-1]:  # however far it is, a frozen outline does not walk
        speeds[:] = 0
    alignments = np.cos(HEADINGS - usual_heading)
    if kind != PEDESTRIAN:
        costs += _outline_costs(path, kind, weights, HEADINGS - np.arctan2(*sight_m)) - _WRONG_WAY_COST * alignments.clip(max=0)
    return costs - _UNUSUAL_COST / 2 * alignments, speeds


def _velocity_of(path: FigurePath, times: np.ndarray, weights: np.ndarray, sight_m: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the velocity (x, z) over the ground, and the inverse of its covariance."""
    cameras = [(*one.pose.position_m[::2].tolist(), one.pose.heading) for one in path.viewpoints]
    _, slopes = fit_line(times, np.hstack([path.places_m, cameras]), weights)
    velocity, own_velocity, own_turn = slopes[:2], slopes[2:4], slopes[4]
    spread = np.sqrt(weights @ np.square(times - weights @ times / weights.sum()) / weights.sum()) + 0.001
    errors_m = np.array(
        [
            sight_m * _DISTANCE_ERROR / spread / np.sqrt(weights.max()),
            sight_m[::-1] * (1, -1) * (_BEARING_ERROR / spread + ODOMETRY_ERROR * abs(own_turn)),
            ODOMETRY_ERROR * own_velocity,
        ]
    )
    return velocity, np.linalg.inv(errors_m.T @ errors_m + _MIN_SPEED_ERROR**2 * np.eye(2))


def _motion_costs(kind: Kind, velocity: np.ndarray, precision: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the cost and the most likely speed at each heading; that is 0 where standing explains the velocity better."""
    if not kind.speed:
        return np.zeros(len(HEADINGS)), np.zeros(len(HEADINGS))
    weighted, of_speed = precision @ DIRECTIONS, kind.speed_spread**-2
    speeds = (velocity @ weighted + of_speed * kind.speed) / ((DIRECTIONS * weighted).sum(axis=0) + of_speed)
    speeds = np.maximum(speeds, kind.speed / 3)
    errors_m = speeds * DIRECTIONS - velocity[:, None]
    moving = ((errors_m * (precision @ errors_m)).sum(axis=0) + of_speed * np.square(speeds - kind.speed)) / 2
    standing = velocity @ precision @ velocity / 2 + _UNUSUAL_COST
    return np.minimum(moving, standing), speeds * (moving < standing)


def _outline_costs(path: FigurePath, kind: Kind, weights: np.ndarray, angles: np.ndarray) -> np.ndarray:
    """Return the cost of each angle to the line of sight. From the side, wheels are far apart."""
    aspect = np.average([one.aspect for one in path.detections], weights=weights)
    expected = np.hypot(kind.width * np.cos(angles), kind.length * np.sin(angles))
    return weights.max() * np.square((expected - aspect) / (_ASPECT_ERROR * kind.length)) / 2


def _stride_of(path: FigurePath, times: np.ndarray, cadence: float) -> complex:
    """Return the Fourier coefficient of the feet's width at two steps a cycle. Its angle is 0 in full stride."""
    weights = kernel(times * cadence, 1)
    stances = np.array([one.stance for one in path.detections])
    usual = np.average(stances, weights=weights)
    return complex(np.average((stances - usual) * np.exp(-4j * np.pi * cadence * times), weights=weights))
