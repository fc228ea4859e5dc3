"""Draws the vehicles of a plan, behind the walls and plants that stand in front of it."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import blurred
from vidgen.streets.coordinates import grid
from vidgen.streets.drawing.bodywork import Bodywork
from vidgen.streets.drawing.layers import ObjectLayer, Tier, Window
from vidgen.streets.drawing.views import into_window, window_of
from vidgen.streets.library.light import Light
from vidgen.streets.planning.pinhole import NEAR_M, Pinhole, rotation_by
from vidgen.streets.planning.plan import Plan, Vehicle
from vidgen.streets.planning.tangents import foot_rows

_WITH_MIRRORS = (1.25, 1.04, 1.02)
"""Factors on a hull that make it hold the whole mesh."""


class Vehicles:
    """The vehicles of one shot."""

    def __init__(self, light: Light, seed: int, *, for_lighting: bool = False) -> None:
        self._for_lighting = for_lighting
        self._light = light
        self._seed = seed
        self._looks: dict[int, Bodywork] = {}
        self._projections: dict[int, np.ndarray] = {}

    def step(self, plan: Plan) -> list[ObjectLayer]:
        """Render those of the next frame, from far to near."""
        previous = self._projections
        self._projections = {one.identity: _projection_of(one, plan.pinhole) for one in plan.vehicles}
        self._looks = {
            one.identity: self._looks.get(one.identity) or Bodywork(one, self._seed, for_lighting=self._for_lighting)
            for one in plan.vehicles
        }
        size = plan.geometry.labels.shape
        is_covered = np.zeros(size, bool)
        layers = []
        for vehicle in reversed(plan.vehicles):
            window = window_of(vehicle.pose.place(vehicle.shape.hull_m * vehicle.scale * _WITH_MIRRORS), plan.pinhole, size)
            window = _uncovered_part(window, is_covered)
            if is_covered[window].size:
                layers.append(self._layer(vehicle, plan, window, previous.get(vehicle.identity)))
                is_covered[window] |= layers[-1].alpha == 1
        return layers[::-1]

    def _layer(self, vehicle: Vehicle, plan: Plan, window: Window, previous: np.ndarray | None) -> ObjectLayer:
        roles, (rows, columns) = plan.geometry.roles, window
        width = roles.shape[1]
        rendering = self._looks[vehicle.identity].render(
            vehicle, into_window(window, width) @ plan.pinhole.matrix, roles[window].shape
        )

        foot_px = plan.pinhole.project(vehicle.hull_m)[:, 1].max() * width
        feet_px = rows.start + foot_rows(roles[rows.start :, columns])[: rows.stop - rows.start]
        alpha = rendering.alpha * (1 - blurred(feet_px > foot_px + 1, 0.6))

        flow = None
        if previous is not None:
            into_previous = previous @ np.linalg.inv(self._projections[vehicle.identity])
            flow = width * _motion_of(grid(*roles.shape)[window], rendering.depth_m, into_previous)
        colors = self._light.relit_rendering(rendering.colors)
        return ObjectLayer(
            vehicle.label,
            window,
            colors,
            alpha,
            flow,
            (Tier.VEHICLES, 0),
            vehicle.identity,
            rendering.depth_m,
            rendering.normals,
            rendering.glow,
        )


def _projection_of(vehicle: Vehicle, pinhole: Pinhole) -> np.ndarray:
    """Return the matrix [4,4] from its own coordinates to a position times its depth, and that depth."""
    placement = np.column_stack([rotation_by(vehicle.pose.heading), vehicle.pose.position_m])
    return np.vstack([pinhole.matrix @ placement, [0, 0, 0, 1]])


def _motion_of(positions: np.ndarray, depth_m: np.ndarray, into_previous: np.ndarray) -> np.ndarray:
    """Return how far the points at some positions [h,w,2] lie from where they were, in frame widths."""
    x, y = cv2.split(positions)
    across, down, before_m = cv2.split(cv2.transform(cv2.merge([x * depth_m, y * depth_m, depth_m]), into_previous[:3]))
    before_m = np.maximum(before_m, NEAR_M)
    return cv2.merge([cv2.divide(across, before_m), cv2.divide(down, before_m)]) - positions


def _uncovered_part(window: Window, is_covered: np.ndarray) -> Window:
    left, top, width, height = cv2.boundingRect((~is_covered[window]).view(np.uint8))
    top, left = top + window[0].start, left + window[1].start
    return np.s_[top : top + height, left : left + width]
