"""Smooths the path and the heading of a vehicle over all silhouettes before and after a frame.

1. Its axis is the state of a hidden Markov model. Silhouettes, the road and its own motion are the evidence.
2. Its front is the end toward which it moves, or else the one that its silhouettes and its lane suggest.
3. Its positions are solved for together, under a penalty on acceleration. That bridges occlusions too.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from vidgen.streets.planning import fitting
from vidgen.streets.planning.fitting import DIRECTIONS, HEADINGS
from vidgen.streets.planning.track import AXES, ODOMETRY_ERROR, TURNS, Observation, Viewpoint, likelihoods_of

_MOTION_SPAN_S = 0.7
"""The time to each side over which motion is measured."""
_DISTANCE_ERROR = 0.02
_BEARING_ERROR = 0.008
_POSITION_ERROR_M = 0.3
_OVERCONFIDENCE = 2.5
"""Factor on the filter's covariance, which takes the errors of consecutive frames as independent."""
_MAX_MOTION_COST = 8.0
_MAX_SHAPE_EVIDENCE = 1.2
_AXIS_BLUR_S = 0.23
_PATH_SPAN = 4
"""Observations to each side that a position is fitted to."""
_SPEED_CHANGE = 1.45
_SHAKE = 0.046
"""By which velocities change in a second: a vehicle's relative to the camera in m/s, and the camera's turn in radians/s."""


@dataclass(frozen=True)
class Axes:
    """The direction of a vehicle at each observation, but for front and rear.

    Attributes:
        headings: in the world, without jumps.
        by_motion, by_shape: the log odds that these point to its front.
    """

    headings: np.ndarray
    by_motion: float
    by_shape: float


def smooth_axes(observations: Sequence[Observation]) -> Axes:
    """Estimate the axes by the forward-backward algorithm, and weigh the evidence for each end."""
    costs = np.array([one.costs for one in observations])
    of_motion = motion_costs(observations)
    likelihoods = likelihoods_of(costs + of_motion)
    forward, backward = likelihoods.copy(), np.ones_like(likelihoods)
    forward[0] *= observations[0].belief + 1e-3
    for step in range(1, len(costs)):
        forward[step] *= TURNS @ forward[step - 1] / forward[step - 1].sum()
        later = backward[-step] * likelihoods[-step]
        backward[-step - 1] = TURNS @ later / later.sum()
    posterior = forward * backward
    sharpened = np.square(posterior / posterior.max(axis=1, keepdims=True))
    headings = np.unwrap(np.angle(sharpened @ np.exp(2j * AXES))) / 2

    steps = np.arange(len(costs))
    times_s = np.array([one.viewpoint.time_s for one in observations])
    kernel = np.exp(-np.square((times_s - times_s[:, None]) / _AXIS_BLUR_S) / 2)
    headings = kernel @ headings / kernel.sum(axis=1)
    ahead = np.rint(headings / HEADINGS[1]).astype(int) % len(HEADINGS)
    qualities = np.array([one.tangents.quality for one in observations]) + 1e-9
    by_motion, by_shape = (
        float((table[steps, ahead - len(AXES)] - table[steps, ahead]) @ qualities / qualities.sum()) for table in (of_motion, costs)
    )
    return Axes(headings, by_motion, float(np.clip(by_shape, -_MAX_SHAPE_EVIDENCE, _MAX_SHAPE_EVIDENCE)))


def motion_costs(observations: Sequence[Observation]) -> np.ndarray:
    """Return the cost of each heading, given the vehicle's way around each observation: [T,HEADINGS].

    It is half the squared Mahalanobis distance of that way from the nearest one that goes forward.
    """
    places_m = np.array([one.state[:3:2] for one in observations])
    cameras_m = np.array([one.viewpoint.pose.position_m[::2] for one in observations])
    turns = np.array([one.viewpoint.pose.heading for one in observations])
    scatters = np.array([one.covariance[:3:2, :3:2] for one in observations])
    times_s = np.array([one.viewpoint.time_s for one in observations])
    first = (times_s.searchsorted(times_s - _MOTION_SPAN_S, "right") - 1).clip(min=0)
    last = times_s.searchsorted(times_s + _MOTION_SPAN_S).clip(max=len(times_s) - 1)

    sights_m = places_m - cameras_m
    along_sight_m = sights_m * _DISTANCE_ERROR
    across_sight_m = sights_m[:, ::-1] * (1, -1) * (_BEARING_ERROR + ODOMETRY_ERROR * np.abs(turns[last] - turns[first]))[..., None]
    by_speed_m = ODOMETRY_ERROR * (cameras_m[last] - cameras_m[first])
    errors_m = np.stack([along_sight_m[first], along_sight_m[last], across_sight_m, by_speed_m], axis=-1)
    of_tracking = _OVERCONFIDENCE * (scatters[first] + scatters[last]) + _POSITION_ERROR_M**2 * np.eye(2)
    precisions = np.linalg.inv(errors_m @ errors_m.swapaxes(-1, -2) + of_tracking)

    weighted = precisions @ DIRECTIONS
    ways_m = (places_m[last] - places_m[first])[..., None]
    explained = np.square((ways_m * weighted).sum(axis=-2).clip(min=0)) / (DIRECTIONS * weighted).sum(axis=-2)
    costs = (explained.max(axis=-1, keepdims=True) - explained) / 2
    return _MAX_MOTION_COST * costs / (costs + _MAX_MOTION_COST)


def smooth_position(observations: Sequence[Observation], headings: np.ndarray, hull_m: np.ndarray, now: Viewpoint) -> np.ndarray:
    """Return the position in a frame, in level coordinates, given the world heading at each observation."""
    middle = int(np.searchsorted([one.viewpoint.number for one in observations], now.number))
    span = slice(max(0, middle - _PATH_SPAN), middle + _PATH_SPAN + 1)
    near = observations[span]
    times = np.array([one.viewpoint.time_s - now.time_s for one in near])
    planes, sides = np.array([one.planes for one in near]), np.array([one.tangents.sides for one in near])
    noise_m = np.array([[one.noise_m] for one in near])
    supports_m = fitting.supports_of(hull_m, planes, headings[span] - [one.viewpoint.pose.heading for one in near])
    positions_m = np.array([one.pose.position_m for one in near])

    # Each position lies on the ground, roughly where it was tracked, and in line with its neighbors.
    distances_m = np.linalg.norm(positions_m, axis=1)
    means_m, precisions = positions_m.copy(), np.repeat((0.5 + distances_m[:, None] / 10) ** -2, 3, axis=1)
    means_m[:, 1], precisions[:, 1] = now.pinhole.height_m, fitting.ground_noise_of(now.pinhole.height_m, distances_m) ** -2
    prior = _acceleration_penalty(times, positions_m[np.abs(times).argmin()]) + np.diag(precisions.ravel())

    steps = np.arange(len(near))
    for _ in range(fitting.NUM_REWEIGHTINGS):
        residuals_m = (planes @ positions_m[..., None])[..., 0] + supports_m
        weighted = planes.swapaxes(1, 2) * fitting.weights_of(residuals_m, sides, noise_m)[:, None]
        information = prior.copy()
        information.reshape(len(near), 3, len(near), 3)[steps, :, steps] += weighted @ planes
        evidence = precisions * means_m - (weighted @ supports_m[..., None])[..., 0]
        positions_m = np.linalg.solve(information, evidence.ravel()).reshape(-1, 3)
    return _at_time_zero(times, positions_m)


def _acceleration_penalty(times: np.ndarray, position_m: np.ndarray) -> np.ndarray:
    """Return the information [3T,3T] of a smooth path. Across the line of sight, it shakes with the camera."""
    velocities = np.diff(np.eye(len(times)), axis=0) / np.diff(times)[:, None]
    accelerations = np.diff(velocities, axis=0) / np.sqrt((times[2:] - times[:-2]) / 2)[:, None]
    across_sight = position_m @ position_m * np.eye(3) - np.outer(position_m, position_m)
    return np.kron(accelerations.T @ accelerations, np.linalg.inv(_SPEED_CHANGE**2 * np.eye(3) + _SHAKE**2 * across_sight))


def _at_time_zero(times: np.ndarray, positions_m: np.ndarray) -> np.ndarray:
    """Interpolate a path, or continue it along the ground at its mean velocity."""
    nearest_m = np.array([np.interp(0, times, values) for values in positions_m.T])
    velocity_m = (positions_m[-1] - positions_m[0]) / (times[-1] - times[0] or 1)
    velocity_m[1] = 0
    return nearest_m - np.clip(0, times[0], times[-1]) * velocity_m
