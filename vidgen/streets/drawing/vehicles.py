"""Draws the vehicles of a plan: each with its shadow, behind the walls and plants that stand in front of it."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import blurred
from vidgen.streets.coordinates import grid, scaling, warped
from vidgen.streets.drawing.bodywork import Bodywork
from vidgen.streets.drawing.layers import ObjectLayer, Tier, Window
from vidgen.streets.library.light import Light
from vidgen.streets.planning.pinhole import NEAR_M, Pinhole, rotation_by
from vidgen.streets.planning.plan import Plan, Vehicle
from vidgen.streets.planning.tangents import foot_rows

_WITH_MIRRORS = (1.25, 1.04, 1.02)
"""Factors on a hull that make it hold the whole mesh."""
_MARGIN_PX = 2
_SHADOW_EXTENT = np.array([1.7, 1.35])
"""Of its texture, in widths and lengths of the vehicle."""
_SHADOW_PX = 64
_UMBRA, _PENUMBRA = 0.55, 0.35
"""The share of light that each takes."""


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
            window = _window_of(vehicle.pose.place(vehicle.shape.hull_m * vehicle.scale * _WITH_MIRRORS), plan.pinhole, size)
            window = _uncovered_part(window, is_covered)
            if is_covered[window].size:
                layers.append(self._layer(vehicle, plan, window, previous.get(vehicle.identity)))
                is_covered[window] |= layers[-1].alpha == 1
        return layers[::-1]

    def _layer(self, vehicle: Vehicle, plan: Plan, window: Window, previous: np.ndarray | None) -> ObjectLayer:
        roles, (rows, columns) = plan.geometry.roles, window
        width = roles.shape[1]
        rendering = self._looks[vehicle.identity].render(vehicle, _into(window, width) @ plan.pinhole.matrix, roles[window].shape)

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


def cast_shadows(image: np.ndarray, ground: np.ndarray, plan: Plan) -> None:
    """Darken the ground under each vehicle, which hides the sky from it."""
    offsets = np.abs(2 * grid(_SHADOW_PX, _SHADOW_PX) - 1) * _SHADOW_EXTENT
    footprint = (offsets**6).sum(axis=-1) < 1
    darkness = _UMBRA * blurred(footprint, 1.2) + _PENUMBRA * blurred(footprint, 4)
    for vehicle in plan.vehicles:
        x_m, z_m = _SHADOW_EXTENT * (vehicle.shape.hull_m * vehicle.scale).max(axis=0)[::2]
        corners_m = np.array([[x, 0, z] for x in (-x_m, x_m) for z in (-z_m, z_m)])
        window = _window_of(vehicle.pose.place(corners_m), plan.pinhole, ground.shape)
        if ground[window].any() and vehicle.pose.position_m[1] > 0:
            from_ground = _into(window, ground.shape[1]) @ _projection_of(vehicle, plan.pinhole)[:3, [0, 2, 3]]
            into_texture_px = scaling(_SHADOW_PX / 2 / np.array([x_m, z_m]), _SHADOW_PX / 2) @ np.linalg.inv(from_ground)
            shadow = warped(darkness, into_texture_px, ground[window].shape, cv2.INTER_LINEAR, cv2.BORDER_CONSTANT)
            gain = 1 - blurred(shadow, 0.8) * ground[window]
            image[window] = cv2.multiply(image[window], cv2.merge([gain] * 3), dtype=cv2.CV_8U)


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


def _window_of(points_m: np.ndarray, pinhole: Pinhole, size: tuple[int, ...]) -> Window:
    points_px = pinhole.project(points_m) * size[1]
    corners_px = np.array([points_px.min(axis=0) - _MARGIN_PX, points_px.max(axis=0) + _MARGIN_PX + 1])
    (left, top), (right, bottom) = corners_px.clip(0, size[::-1]).astype(int).tolist()
    return np.s_[top:bottom, left:right]


def _uncovered_part(window: Window, is_covered: np.ndarray) -> Window:
    left, top, width, height = cv2.boundingRect((~is_covered[window]).view(np.uint8))
    top, left = top + window[0].start, left + window[1].start
    return np.s_[top : top + height, left : left + width]


def _into(window: Window, width_px: int) -> np.ndarray:
    """Return the homography from positions to the pixels of a window."""
    return scaling(width_px, -np.array([window[1].start, window[0].start]))
