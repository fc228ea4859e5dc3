"""How far away each upright class stands in each column, smoothly enough for fog and shadows.

The stixels of one label map jump wherever something hides a foot. Here their inverse distances are smoothed along the row, and then
over time, while they move and grow as the camera's step predicts.
"""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.conditions import resize_labels
from vidgen.imaging.masks import blurred
from vidgen.streets.camera import CameraStep
from vidgen.streets.coordinates import grid
from vidgen.streets.planning.depth import MIN_DISPARITY, Stixels, rows_of_feet
from vidgen.streets.planning.plan import Plan
from vidgen.streets.roles import OBJECTS, UPRIGHT, Role, classes_in

_WIDTH_PX = 256
_SURFACE_SMOOTHING, _OBJECT_SMOOTHING = 0.03, 0.003
"""Frame widths over which feet are averaged."""
_GAIN = 0.12
"""The share of each new label map."""
_CROWN_LEAD = 1.2
"""Factor on the disparity of foliage. The ground below a crown ends at the house behind it."""


class Distances:
    """The filter of one shot."""

    def __init__(self, roles: np.ndarray) -> None:
        self._roles = roles
        self._stixels: Stixels = {}

    def step(self, plan: Plan) -> dict[int, np.ndarray]:
        """Return the meters along the ground to each upright class, by column: float32 [W]."""
        height, width = plan.geometry.labels.shape
        labels = resize_labels(plan.geometry.labels, (max(2, height * _WIDTH_PX // width), _WIDTH_PX))
        feet = np.maximum(rows_of_feet(cv2.LUT(labels, self._roles)) / _WIDTH_PX - plan.pinhole.horizon, MIN_DISPARITY)
        previous, self._stixels = self._stixels, {}
        for label in classes_in(labels):
            if self._roles[label] not in UPRIGHT:
                continue
            smoothing = _OBJECT_SMOOTHING if self._roles[label] in OBJECTS else _SURFACE_SMOOTHING
            measured = _mean_by_column(feet, labels == label, smoothing * _WIDTH_PX)
            if self._roles[label] == Role.FOLIAGE:
                measured = _CROWN_LEAD * measured
            if label in previous and self._roles[label] != Role.TRAFFIC:
                measured = _GAIN * measured + (1 - _GAIN) * _advance(previous[label], plan.geometry.camera)
            self._stixels[label] = measured
        return {label: _in_meters(disparities, plan) for label, disparities in self._stixels.items()}


def _mean_by_column(values: np.ndarray, mask: np.ndarray, sigma_px: float) -> np.ndarray:
    """Average the pixels of a mask in and around each column, so that a stray speck hardly counts."""
    sums, counts = (blurred(part.sum(axis=0)[None], sigma_px)[0] for part in (values * mask, mask))
    shown = np.flatnonzero(counts)
    return np.interp(np.arange(_WIDTH_PX), shown, sums[shown] / counts[shown])


def _advance(disparities: np.ndarray, camera: CameraStep) -> np.ndarray:
    """Predict the columns after a step of the camera."""
    x = grid(1, _WIDTH_PX)[0, :, 0]
    on_horizon = np.column_stack([x, np.full(_WIDTH_PX, camera.horizon)])
    moved = np.interp(camera.previous(on_horizon, disparities)[:, 0], x, disparities)
    return moved * (1 + camera.speed * moved).clip(1 - _GAIN, 1 + _GAIN)


def _in_meters(disparities: np.ndarray, plan: Plan) -> np.ndarray:
    pinhole = plan.pinhole
    feet = pinhole.horizon + cv2.resize(disparities[None], (plan.geometry.labels.shape[1], 1))[0]
    down, ahead = pinhole.rays_by_row(feet)
    return (pinhole.height_m * ahead / down).astype(np.float32)
