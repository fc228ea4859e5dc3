"""Draws the people and two-wheelers of a plan, behind the vehicles, walls and plants that stand in front of them."""

from dataclasses import replace

import cv2
import numpy as np

from vidgen.models.geometry.pinhole import NEAR_M, rotation_by
from vidgen.streets.drawing.layers import ObjectLayer, Tier
from vidgen.streets.drawing.outfits import choose_look, outfit_of
from vidgen.streets.drawing.rasterizer import FAR_M, rasterize
from vidgen.streets.drawing.views import develop, into_window, split_alpha, supersample, visibility, window_of
from vidgen.streets.library.figures import AnimatedMesh, Piece
from vidgen.streets.library.light import Light
from vidgen.streets.planning.plan import Figure, Plan

_NUM_REMEMBERED = 500
_BOUNCED_LIGHT = 0.12
_ABREAST = 0.06
"""Share of a figure's height by which the foot of an occluder must lie below its own."""
_MAX_ON_VEHICLES = 0.6
"""A figure with more than this share of it on labeled vehicles is behind them, wherever its feet are guessed."""
_MIN_LIMB_FLOW_PX = 48
"""A figure that is lower moves as a whole in the flow."""


class Figures:
    """The figures of one shot."""

    def __init__(self, light: Light, seed: int, *, for_lighting: bool = False) -> None:
        self._light = light
        self._seed = seed
        self._for_lighting = for_lighting
        self._looks: dict[int, int] = {}
        self._previous: dict[int, tuple[Figure, np.ndarray]] = {}

    def step(self, plan: Plan, vehicles: np.ndarray) -> list[ObjectLayer]:
        """Render those of the next frame from far to near, given where vehicles are both labeled and drawn, bool [H,W]."""
        self._choose_looks(plan.figures)
        layers = [layer for figure in plan.figures for layer in self._layers(figure, plan, vehicles)]
        self._previous = {one.identities[0]: (one, plan.pinhole.matrix) for one in plan.figures}
        return layers

    def _choose_looks(self, figures: tuple[Figure, ...]) -> None:
        """Give newcomers a look, the nearest first, and forget those of figures that have long been out of view."""
        for figure in reversed(figures):
            identity = figure.identities[0]
            look = self._looks.pop(identity, None)
            if look is None:
                peers = self._looks.keys() & {one.identities[0] for one in figures if one.kind == figure.kind}
                look = choose_look(figure.kind.name, self._seed + identity, [self._looks[peer] for peer in peers])
            self._looks[identity] = look
        self._looks = dict(list(self._looks.items())[-_NUM_REMEMBERED:])

    def _layers(self, figure: Figure, plan: Plan, vehicles: np.ndarray) -> list[ObjectLayer]:
        """Return one layer, or those of a two-wheeler and of its rider."""
        pinhole, width = plan.pinhole, vehicles.shape[1]
        window = window_of(figure.box_m, pinhole, vehicles.shape)
        size = vehicles[window].shape
        if not min(size):
            return []
        depth_m = max(NEAR_M, float(pinhole.matrix[2] @ figure.pose.position_m))
        height_px = width * pinhole.focal_length * figure.height_m / depth_m
        mesh = outfit_of(figure.kind.name, self._looks[figure.identities[0]], height_px)
        points = mesh.points_at(figure.phase, figure.swing)
        projection = into_window(window, width) @ pinhole.matrix @ figure.placement

        surface, depths_m = rasterize(points, mesh.faces, mesh.surface, *supersample(projection, size))
        samples = develop(shade(mesh, surface), depths_m < FAR_M, len(surface) / size[0])
        colors, alpha = split_alpha(cv2.resize(samples, size[::-1]))
        foot_px = width * pinhole.project(figure.pose.position_m[None])[0, 1]
        if alpha[vehicles[window]].sum() > _MAX_ON_VEHICLES * alpha.sum():
            alpha *= ~vehicles[window]
        alpha *= visibility(window, min(foot_px + 1 + _ABREAST * height_px, len(vehicles) - 1), plan.geometry.roles, vehicles)

        flow, normals = self._flow(figure, into_window(window, width), projection, size), None
        if self._for_lighting:
            normals, _ = rasterize(
                points, mesh.faces, mesh.normals @ rotation_by(figure.pose.heading).T, projection, size, (0, 0, -1)
            )

        colors, order = self._light.relit_rendering(colors), (Tier.FIGURES, foot_px)
        whole = ObjectLayer(figure.labels[-1], window, colors, alpha, flow, order, figure.identities[-1], depth_m, normals)
        if len(figure.labels) == 1:
            return [whole]
        is_mount = surface[..., 1] > np.mean(mesh.pieces < Piece.FRAME)
        is_rider = cv2.resize(is_mount.astype(np.float32), size[::-1], interpolation=cv2.INTER_AREA) < alpha / 2
        rider = replace(whole, label=figure.labels[0], identity=figure.identities[0], alpha=alpha * is_rider)
        return [replace(whole, alpha=alpha * ~is_rider), rider]

    def _flow(self, figure: Figure, into_view: np.ndarray, projection: np.ndarray, size: tuple[int, ...]) -> np.ndarray | None:
        """Render the motion of a coarse mesh. Around it, and all over a small figure, the flow is its mean motion."""
        if figure.identities[0] not in self._previous:
            return None
        before, camera = self._previous[figure.identities[0]]
        mesh = outfit_of(figure.kind.name, self._looks[figure.identities[0]], size[0] / 2)
        points = mesh.points_at(figure.phase, figure.swing)
        earlier_px = _project(mesh.points_at(before.phase, before.swing), into_view @ camera @ before.placement)
        motion_px = earlier_px - _project(points, projection)
        mean_px = cv2.mean(motion_px[None])
        if size[0] < _MIN_LIMB_FLOW_PX:
            return np.full((*size, 2), mean_px[:2], np.float32)
        flow, _ = rasterize(points, mesh.faces, motion_px, projection, size, mean_px[:3])
        return cv2.merge(cv2.split(flow)[:2])


def shade(mesh: AnimatedMesh, surface: np.ndarray) -> np.ndarray:
    """Return the square roots of the radiances [h,w,3] of matte cloth."""
    across, down, light = cv2.split(surface)
    roots = cv2.remap(mesh.atlas, across * mesh.atlas.shape[1] - 0.5, down * len(mesh.atlas) - 0.5, cv2.INTER_LINEAR)
    return roots * cv2.merge([np.sqrt(np.abs(light) + _BOUNCED_LIGHT) / 255] * 3)


def _project(points: np.ndarray, projection: np.ndarray) -> np.ndarray:
    """Return the pixel coordinates of points [V,3], with a third one of 1."""
    return cv2.perspectiveTransform(points[None], projection[[0, 1, 2, 2]])[0]
