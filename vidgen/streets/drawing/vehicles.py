"""Draws the vehicles of a plan, behind the walls and plants that stand in front of it."""

import math

import cv2
import numpy as np

from vidgen.models.geometry.coordinates import grid
from vidgen.models.geometry.pinhole import NEAR_M, Pinhole, rotation_by
from vidgen.streets.drawing.bodywork import render
from vidgen.streets.drawing.impostors import Impostor, Rendering, hull_in_view
from vidgen.streets.drawing.layers import ObjectLayer, Tier, Window
from vidgen.streets.drawing.views import bounds_of, into_window, visibility, within
from vidgen.streets.library.light import Light
from vidgen.streets.planning.plan import Plan, Vehicle

_WITH_MIRRORS = (1.25, 1.04, 1.02)
"""Factors on a hull that make it hold the whole mesh."""
_MAX_IMPOSTOR_PX = 110
"""A larger vehicle has too few samples a pixel to be moved without blur."""


class Vehicles:
    """The vehicles of one shot."""

    def __init__(self, light: Light, seed: int, *, for_lighting: bool = False) -> None:
        self._for_lighting = for_lighting
        self._light = light
        self._seed = seed
        self._impostors: dict[int, Impostor] = {}
        self._projections: dict[int, np.ndarray] = {}

    def step(self, plan: Plan) -> list[ObjectLayer]:
        """Render those of the next frame, from far to near."""
        previous = self._projections
        self._projections = {one.identity: _projection_of(one, plan.pinhole) for one in plan.vehicles}
        self._impostors = {identity: one for identity, one in self._impostors.items() if identity in self._projections}
        size = plan.geometry.labels.shape
        is_covered = np.zeros(size, bool)
        layers = []
        for vehicle in reversed(plan.vehicles):
            bounds = bounds_of(vehicle.pose.place(vehicle.shape.hull_m * vehicle.scale * _WITH_MIRRORS), plan.pinhole, size[1])
            window = _uncovered_part(within(bounds, size), is_covered)
            if is_covered[window].size:
                rendering = self._render(vehicle, plan, bounds, window)
                layers.append(self._layer(vehicle, plan, window, rendering, previous.get(vehicle.identity)))
                is_covered[window] |= layers[-1].alpha == 1
        return layers[::-1]

    def _render(self, vehicle: Vehicle, plan: Plan, bounds: Window, window: Window) -> Rendering:
        """Render a large vehicle only within a window, and a small one within all of its bounds, to be used again."""
        width, size = plan.geometry.labels.shape[1], _size_of(window)
        camera_px = into_window(window, width) @ plan.pinhole.matrix
        if math.prod(_size_of(bounds)) < _MAX_IMPOSTOR_PX**2:
            hull = hull_in_view(vehicle.hull_m, camera_px)
            if vehicle.identity in self._impostors and (reused := self._impostors[vehicle.identity].follow(hull, size)):
                return reused
            whole_px = into_window(bounds, width) @ plan.pinhole.matrix
            self._impostors[vehicle.identity] = render(
                vehicle, self._seed, whole_px, _size_of(bounds), for_lighting=self._for_lighting
            )
            if fresh := self._impostors[vehicle.identity].follow(hull, size):
                return fresh
        return render(vehicle, self._seed, camera_px, size, for_lighting=self._for_lighting).resize(size)

    def _layer(
        self, vehicle: Vehicle, plan: Plan, window: Window, rendering: Rendering, previous: np.ndarray | None
    ) -> ObjectLayer:
        roles = plan.geometry.roles
        width = roles.shape[1]
        foot_px = plan.pinhole.project(vehicle.hull_m)[:, 1].max() * width
        alpha = rendering.alpha * visibility(window, foot_px + 1, roles)

        flow = None
        if previous is not None:
            into_previous = previous @ np.linalg.inv(self._projections[vehicle.identity])
            flow = width * _motion_of(grid(*roles.shape)[window], rendering.depth_m, into_previous)
        middle_px = width * plan.pinhole.project(vehicle.pose.position_m[None])[0, 1]
        colors = self._light.relit_rendering(rendering.colors)
        return ObjectLayer(
            vehicle.label,
            window,
            colors,
            alpha,
            flow,
            (Tier.VEHICLES, middle_px),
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


def _size_of(window: Window) -> tuple[int, ...]:
    return tuple(span.stop - span.start for span in window)


def _uncovered_part(window: Window, is_covered: np.ndarray) -> Window:
    left, top, width, height = cv2.boundingRect((~is_covered[window]).view(np.uint8))
    top, left = top + window[0].start, left + window[1].start
    return np.s_[top : top + height, left : left + width]
