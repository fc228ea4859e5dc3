"""Walking and riding poses for models of standing people that have no skeleton.

Joints lie at fixed shares of the body's height. A limb is found as a connected piece of the mesh below its joint, and turns about
the x axis. Its vertices follow by an angle that rises smoothly across the joint.
"""

from dataclasses import dataclass

import numpy as np
from scipy.sparse import coo_matrix
from scipy.sparse.csgraph import connected_components

# Heights, as shares of the body's.
ANKLE = 0.05
KNEE = 0.285
THIGH = 0.38
CROTCH = 0.44
HIP = 0.52
ELBOW = 0.63
ARMPIT = 0.70
SHOULDER = 0.80
NECK = 0.86

# Distances from the middle of the body, as shares of its height.
_FOOT_OFFSET = 0.045
_ARM_OFFSET = 0.085


@dataclass(frozen=True)
class Pose:
    """Angles in degrees, of the limb at negative x and of the other. Knees bend backward and all else forward."""

    hips: tuple[float, float]
    knees: tuple[float, float]
    shoulders: tuple[float, float] = (0, 0)
    elbows: tuple[float, float] = (0, 0)
    lean: float = 0


def _cycle(rest: Pose, lean: float, *joints: tuple[float, ...]) -> tuple[Pose, ...]:
    """Make key frames: a pose at rest, and a cycle in which one side follows the other by half of its length."""
    sides = [zip(angles, np.roll(angles, len(angles) // 2), strict=True) for angles in joints]
    return (rest, *(Pose(*angles, lean=lean) for angles in zip(*sides, strict=True)))


WALKING = _cycle(
    Pose(hips=(3, 0), knees=(4, 1), elbows=(8, 8)),
    3,
    (23, 20, 7, -7, -16, -4, 17, 27),
    (3, 17, 11, 5, 12, 46, 60, 26),
    (-16, -12, -2, 9, 13, 9, -2, -12),
    (8, 9, 13, 21, 26, 21, 13, 9),
)
"""Hips, knees, shoulders and elbows, from the strike of a heel on."""
PEDALING = _cycle(
    Pose(hips=(66, 26), knees=(98, 30), shoulders=(62, 62), elbows=(14, 14), lean=27),
    27,
    (66, 67, 55, 38, 26, 28, 40, 55),
    (104, 88, 62, 36, 30, 52, 81, 102),
    (62,) * 8,
    (14,) * 8,
)
SITTING = Pose(hips=(76, 76), knees=(80, 80), shoulders=(42, 42), elbows=(28, 28), lean=10)


def apply(pose: Pose, points: np.ndarray, edges: np.ndarray, moves_arms: bool) -> np.ndarray:
    """Pose the vertices [N,3] of a person who stands on z = 0 and faces -y, with the hips above the origin."""
    height = points[:, 2].max()
    body = points / height
    z = body[:, 2].copy()
    thighs = body[np.abs(z - THIGH) < 0.03, :2]  # below the hands, whose many vertices would pull the center aside
    body[:, :2] -= (thighs.min(axis=0) + thighs.max(axis=0)) / 2
    arms = _arm_weights(body, edges)
    is_hand = (arms > 0.5) & (z < ARMPIT)
    shoulder_y = np.median(body[np.abs(z - SHOULDER) < 0.03, 1])
    leg_side = _leg_weights(body, edges)
    arm_side = body[:, 0] > 0

    for side, sign in enumerate((-1, 1)):
        leg = np.where(is_hand, 0, leg_side if side else 1 - leg_side)
        ankle = body[(leg > 0.5) & (np.abs(z - 2 * ANKLE) < ANKLE), :2].mean(axis=0)
        along_leg = ((HIP - z) / (HIP - 2 * ANKLE)).clip(0, 1)
        body[:, :2] += np.outer(leg * along_leg, [sign * _FOOT_OFFSET, 0.015] - ankle)
        body = _bend(body, (0, KNEE), -pose.knees[side] * leg * _below(z, KNEE, 0.03))
        body = _bend(body, (0, HIP), pose.hips[side] * leg * _below(z, HIP - 0.02, 0.06))
        if moves_arms:
            arm = arms * (arm_side == side)
            body = _bend(body, (shoulder_y, ELBOW), pose.elbows[side] * arm * _below(z, ELBOW, 0.03))
            body = _bend(body, (shoulder_y, SHOULDER), pose.shoulders[side] * arm)

    body = _bend(body, (shoulder_y, NECK), 0.7 * pose.lean * (1 - _below(z, NECK, 0.02)))  # keeps looking ahead
    return height * _bend(body, (0, HIP), -pose.lean * np.where(is_hand, 1, 1 - _below(z, HIP + 0.04, 0.07)))


def _below(values: np.ndarray, limit: float, softness: float) -> np.ndarray:
    """A smooth step from 1 at `limit - softness` to 0 at `limit + softness`."""
    share = ((limit + softness - values) / (2 * softness)).clip(0, 1)
    return share**2 * (3 - 2 * share)


def _bend(points: np.ndarray, joint_yz: tuple[float, float], degrees: np.ndarray) -> np.ndarray:
    """Points turned about a joint, each by its own angle. A positive one swings what hangs below the joint toward -y."""
    joint = complex(*joint_yz)
    turned = joint + (points[:, 1] + 1j * points[:, 2] - joint) * np.exp(-1j * np.radians(degrees))
    return np.stack([points[:, 0], turned.real, turned.imag], axis=1)


def _piece_centers(body: np.ndarray, edges: np.ndarray, top: float) -> np.ndarray:
    """For each vertex, the center [N,3] of its connected piece, once the mesh is cut off at a height."""
    _, welded = np.unique(body.round(4), axis=0, return_inverse=True)
    welded = welded.ravel()
    starts, ends = welded[edges[(body[edges, 2] < top).all(axis=1)]].T
    _, pieces = connected_components(coo_matrix((np.ones(len(starts)), (starts, ends)), (len(body), len(body))), directed=False)
    pieces = pieces[welded]
    return np.stack([np.bincount(pieces, values)[pieces] for values in body.T], axis=1) / np.bincount(pieces)[pieces, None]


def _arm_weights(body: np.ndarray, edges: np.ndarray) -> np.ndarray:
    """How much each vertex belongs to an arm, in 0..1."""
    centers = _piece_centers(body, edges, ARMPIT)
    is_arm = (np.abs(centers[:, 0]) > _ARM_OFFSET) & (centers[:, 2] > CROTCH - 0.04)
    at_shoulder = (1 - _below(np.abs(body[:, 0]), _ARM_OFFSET + 0.01, 0.02)) * _below(body[:, 2], SHOULDER + 0.02, 0.04)
    return np.where(body[:, 2] < ARMPIT, is_arm, at_shoulder)


def _leg_weights(body: np.ndarray, edges: np.ndarray) -> np.ndarray:
    """How much each vertex belongs to the leg at positive x, in 0..1. Coats and skirts stretch between the legs."""
    top = KNEE + 0.06
    centers = _piece_centers(body, edges, top)
    shins = body[(body[:, 2] > 2 * ANKLE) & (body[:, 2] < top), 0]
    middle = (shins.min() + shins.max()) / 2
    return np.where(body[:, 2] < top, centers[:, 0] > middle, 1 - _below(body[:, 0], middle / 2, 0.02))
