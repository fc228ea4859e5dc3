"""Speed and rotation of the camera, fitted to outlines and filtered over time by recursive least squares.

Four sources of knowledge add up: the outlines of this frame, the speeds of earlier ones, that cameras turn steadily, and that all
cells move at one speed but for errors of their depth. `vidgen.models.geometry.chamfer` explains cells and unknowns.
"""

from dataclasses import replace
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.media.label_roles import STANDING, Role
from vidgen.models.geometry.camera import CameraStep, Rotation
from vidgen.models.geometry.chamfer import NUM_CELLS, NUM_SECTORS, OutlineMatch
from vidgen.models.geometry.clock import retention
from vidgen.models.geometry.least_squares import Belief, cauchy_weights

_SPEED_MEMORY_S = 0.41
"""For how long speeds are remembered: cars change speed slowly."""
_OUTLINE_CORRELATION_PX = 30.0
"""The errors of an outline are alike over about this length, so its points do not count one by one."""
_MIN_NOISE_PX = 0.5
_DEPTH_ERRORS = {Role.GROUND: 0.15, Role.WALL: 0.3, Role.FOLIAGE: 0.6, Role.POLE: 0.15, Role.SIGN: 0.6}
"""Relative error of the depth that a foot tells: crowns and signs are often far from the ground below them."""
_CREEPING_SPEED = 0.75
"""Camera heights a second. Cells may differ as if the car went at least this fast, or a standing car could never start."""
_UNKNOWN_YAW = 0.01
"""Certainty of the yaw before any has been measured, relative to that of pitch and roll."""
_FIRST_SPEEDS = (0.0, 1.0)
"""From which the first fit starts. After a long step, the nearest outline is often that of another pole."""
_NUM_FIRST_STEPS = 12
_NUM_LATER_STEPS = 4
_DEPTH_FACTORS = (0.1, 2.0)
"""Least and greatest correction of a disparity."""
_STANDSTILL = 1e-6


class _Fit(NamedTuple):
    camera: CameraStep
    cell_speeds: np.ndarray
    belief: Belief
    mismatch: float


class Odometry:
    """The filter of one shot."""

    def __init__(self, interval_s: float) -> None:
        self._interval_s = interval_s
        self._cell_speeds = np.zeros(NUM_CELLS)
        self._known_speeds = Belief.nothing(NUM_CELLS)
        self._is_first = True

    def fit(self, match: OutlineMatch, last: CameraStep) -> CameraStep:
        """The step that explains the outlines, by Gauss-Newton steps that begin at the `last` one."""
        is_first, self._is_first = self._is_first, False
        if not len(match.positions):
            return replace(last, rotation=Rotation())
        remembered = self._known_speeds.faded(retention(self._interval_s, _SPEED_MEMORY_S)).padded(after=len(last.rotation))
        steady = steady_rotation(None if is_first else last.rotation.yaw, match.pixel)
        if is_first:
            starts = [(replace(last, speed=speed), np.full(NUM_CELLS, speed)) for speed in _FIRST_SPEEDS]
            fits = [self._refine(match, *start, remembered + steady, _NUM_FIRST_STEPS) for start in starts]
            best = min(fits, key=lambda fit: fit.mismatch)
        else:
            best = self._refine(match, last, self._cell_speeds, remembered + steady, _NUM_LATER_STEPS)
        self._known_speeds = best.belief.marginal(NUM_CELLS)
        self._cell_speeds = best.cell_speeds
        return best.camera

    def _refine(self, match: OutlineMatch, camera: CameraStep, cell_speeds: np.ndarray, prior: Belief, num_steps: int) -> _Fit:
        for _ in range(num_steps):
            residuals, jacobian = match.linearized(camera, cell_speeds)
            weights = cauchy_weights(residuals, _MIN_NOISE_PX * match.pixel) / _OUTLINE_CORRELATION_PX
            measured = prior + Belief.from_residuals(np.r_[cell_speeds, camera.rotation], residuals, jacobian, weights)
            precisions = cell_precisions(camera.speed, self._interval_s)
            cell_speeds, rotation = np.split((measured + cells_agree(precisions)).solve(), [NUM_CELLS])
            speed = float(np.average(cell_speeds, weights=precisions))
            camera = CameraStep(camera.vanishing_point, speed, Rotation(*rotation))
        return _Fit(camera, cell_speeds, measured, float(np.log1p(np.square(residuals / match.pixel)).mean()))

    def depth_correction(self, role: int, speed: float, width: int) -> np.ndarray:
        """The factor on the disparity of a role in each column: what seems to move faster than the camera is nearer."""
        if role not in STANDING or abs(speed) < _STANDSTILL:
            return np.ones(width)
        factors = (self._cell_speeds.reshape(-1, NUM_SECTORS)[role] / speed).clip(*_DEPTH_FACTORS)
        return cv2.resize(factors[None], (width, 1))[0]


def steady_rotation(last_yaw: float | None, pixel: float) -> Belief:
    """A turn goes on, while pitch and roll swing around zero, each within about a pixel."""
    yaw_certainty = _UNKNOWN_YAW if last_yaw is None else 1 + _UNKNOWN_YAW
    precisions = np.array([yaw_certainty, 1, 1]) / pixel**2
    return Belief.around(np.array([last_yaw or 0, 0, 0]), precisions).padded(before=NUM_CELLS)


def cell_precisions(speed: float, interval_s: float) -> np.ndarray:
    """How closely each cell follows the camera's speed: 1 / (depth error * speed)^2, [NUM_CELLS]."""
    deviations = np.array([_DEPTH_ERRORS[role] for role in STANDING]) * (abs(speed) + _CREEPING_SPEED * interval_s)
    return np.repeat(deviations**-2.0, NUM_SECTORS)


def cells_agree(precisions: np.ndarray) -> Belief:
    """The cells scatter around one speed, which is itself within about 1 of zero: A = diag(p) - p p^T / (sum(p) + 1)."""
    information = np.diag(precisions) - np.outer(precisions, precisions) / (precisions.sum() + 1)
    return Belief(information, np.zeros(NUM_CELLS)).padded(after=len(Rotation()))
