"""Fits a rigid shape to the tangents of a silhouette.

A tangent and the camera span a plane with the outward normal n. A convex body at the position t sticks out of that plane by

    residual = n . t + support,    support = the greatest n . R p over the points p of its hull

That is linear in t. So the best position is solved for at every heading at once, and no heading is missed for a bad start.
Costs are negative log likelihoods.
"""

from dataclasses import dataclass

import numpy as np

from vidgen.models.geometry.least_squares import Belief
from vidgen.models.geometry.pinhole import Pinhole, rotation_by
from vidgen.streets.planning.tangents import ENDS, TOUCHES, Tangents

HEADINGS = np.radians(np.arange(0, 360, 5))
DIRECTIONS = np.stack([np.sin(HEADINGS), np.cos(HEADINGS)])
"""The x and z of each heading."""
_SHAPE_NOISE = 0.025
_OUTLINE_NOISE_PX = 0.6
"""By which a silhouette differs from the shape: in heights of the vehicle, and in pixels."""
_INDEPENDENCE = 0.4
"""Neighboring tangents err alike, so each counts as this much of a measurement."""
_CAUCHY_WIDTH = 2.0
_UNEVENNESS = 0.08
_SLOPE = 0.005
"""By which the ground under a vehicle differs from the plane: in heights of the camera, and per meter of distance."""
_ROAD_SPREAD = np.radians(12)
_CROSSING_COST = 2.5
NUM_REWEIGHTINGS = 3
_DAMPING = 0.1
"""Weights keep this share from step to step, so that a line that has just been met does not let go."""


@dataclass(frozen=True)
class Fit:
    """The best position [K,3] at each of K headings, its cost [K], and the inverse of its covariance [K,3,3]."""

    positions_m: np.ndarray
    costs: np.ndarray
    information: np.ndarray


def planes_of(tangents: Tangents, pinhole: Pinhole) -> np.ndarray:
    """Return the unit normals [N,3] of the planes through the camera and each tangent."""
    normals = tangents.lines @ pinhole.matrix
    return normals / np.sqrt(np.square(normals).sum(axis=1, keepdims=True))


def supports_of(hull_m: np.ndarray, planes: np.ndarray, headings: np.ndarray) -> np.ndarray:
    """Measure how far a hull reaches along normals [N,3] or [K,N,3] at K headings, [K,N]."""
    own_normals = (planes @ rotation_by(headings)).astype(np.float32)
    return (hull_m.astype(np.float32) @ own_normals.reshape(-1, 3).T).max(axis=0).reshape(len(headings), -1)


def noise_of(hull_m: np.ndarray, tangents: Tangents, pinhole: Pinhole, position_m: np.ndarray) -> float:
    """Return the deviation of a residual in meters. The lines around a small part of a vehicle say little about the whole."""
    pixel_m = tangents.pixel * abs(position_m[2]) / pinhole.focal_length
    height_m = -hull_m[:, 1].min()
    shown_share = min(tangents.height, tangents.box[2] - tangents.box[0]) / tangents.pixel * pixel_m / height_m
    return float(
        np.hypot(_SHAPE_NOISE * height_m, _OUTLINE_NOISE_PX * pixel_m) / min(1, 0.2 + shown_share + tangents.free_share**2)
    )


def ground_noise_of(camera_height_m: float | np.ndarray, distance_m: float | np.ndarray) -> float | np.ndarray:
    """Return the deviation of a vehicle's foot from the ground plane in meters."""
    return _UNEVENNESS * camera_height_m + _SLOPE * distance_m


def weights_of(residuals_m: np.ndarray, sides: np.ndarray, noise_m: float | np.ndarray) -> np.ndarray:
    """Return Cauchy's precisions; 0 where the body keeps to the allowed side of a line. A limit is never an outlier."""
    outlier_m = residuals_m * ((sides != ENDS) / _CAUCHY_WIDTH)
    return _counts(residuals_m, sides) * _INDEPENDENCE / (noise_m**2 + np.square(outlier_m))


def costs_of(residuals_m: np.ndarray, sides: np.ndarray, noise_m: float | np.ndarray) -> np.ndarray:
    """Sum Cauchy's loss over the lines, which are the last axis."""
    errors = _counts(residuals_m, sides) * residuals_m / (_CAUCHY_WIDTH * noise_m)
    return _INDEPENDENCE * _CAUCHY_WIDTH**2 / 2 * np.log1p(np.square(errors)).sum(axis=-1)


def _counts(residuals_m: np.ndarray, sides: np.ndarray) -> np.ndarray:
    return (sides == TOUCHES) | (sides * residuals_m > 0)


def road_costs(angles: np.ndarray) -> np.ndarray:
    """Return the cost of each angle to the road: most vehicles follow it, in one direction or the other."""
    aside = np.square(np.sin(angles) / _ROAD_SPREAD)
    return _CROSSING_COST * aside / (aside + 2)


def guess_position(hull_m: np.ndarray, tangents: Tangents, pinhole: Pinhole) -> np.ndarray:
    """Place a shape roughly, by the height of its silhouette."""
    left, top, right, bottom = tangents.box
    width_m, height_m, length_m = np.ptp(hull_m, axis=0)
    from_above = max(0, top - pinhole.horizon) / pinhole.focal_length
    depth_m = pinhole.focal_length * (height_m + width_m * from_above) / tangents.height + length_m / 3
    return depth_m * pinhole.ray((left + right) / 2, (top + bottom) / 2) + (0, height_m / 2, 0)


def fit_positions(
    hull_m: np.ndarray,
    tangents: Tangents,
    pinhole: Pinhole,
    headings: np.ndarray,
    expected: tuple[np.ndarray, np.ndarray] | None = None,
    *,
    is_grounded: bool = True,
) -> Fit:
    """Solve for the position at each heading, by iteratively reweighted least squares.

    Args:
        expected: the position that its track predicts, and its covariance. They settle what the tangents leave open.
        is_grounded: whether the camera's height and pitch are known, so that the vehicle should stand on the ground.
    """
    start_m = guess_position(hull_m, tangents, pinhole) if expected is None else expected[0]
    distance_m = float(np.linalg.norm(start_m))
    precision = np.eye(3) / (distance_m / 2 + 1) ** 2 if expected is None else np.linalg.inv(expected[1])
    on_ground = np.array([0, is_grounded * ground_noise_of(pinhole.height_m, distance_m) ** -2, 0])
    prior = Belief(precision, precision @ start_m) + Belief.around(np.full(3, pinhole.height_m), on_ground)

    planes = planes_of(tangents, pinhole)
    outer_products = (planes[:, :, None] * planes[:, None]).reshape(-1, 9)
    supports_m = supports_of(hull_m, planes, headings)
    noise_m = noise_of(hull_m, tangents, pinhole, start_m)
    weights = weights_of(np.zeros(len(planes)), tangents.sides, noise_m)
    covariance = np.linalg.inv(planes.T * weights @ planes + prior.information)
    positions_m = (prior.evidence - (weights * supports_m) @ planes) @ covariance
    residuals_m = positions_m @ planes.T + supports_m
    for _ in range(NUM_REWEIGHTINGS):
        weights = _DAMPING * weights + (1 - _DAMPING) * weights_of(residuals_m, tangents.sides, noise_m)
        information = (weights @ outer_products).reshape(-1, 3, 3) + prior.information
        evidence = prior.evidence - (weights * supports_m) @ planes
        positions_m = np.linalg.solve(information, evidence[..., None])[..., 0]
        residuals_m = positions_m @ planes.T + supports_m
    surprise_m = positions_m - start_m
    of_prior = (surprise_m @ precision * surprise_m).sum(axis=1) + np.square(positions_m - pinhole.height_m) @ on_ground
    return Fit(positions_m, costs_of(residuals_m, tangents.sides, noise_m) + of_prior / 2, information)
