"""Sunlight and its shadows.

Each caster is projected along the light onto the ground: vehicles by their hulls, other objects by their outlines, and houses and
trees as `Landmarks`. An object is in the shade if its own shadow would fall into that of the scenery.
"""

import cv2
import numpy as np

from vidgen.media.imaging.masks import blurred
from vidgen.media.label_roles import Role, where_role
from vidgen.models.geometry.coordinates import sample, transformed
from vidgen.models.geometry.pinhole import rotation_by
from vidgen.streets.drawing.layers import ObjectLayer, Tier
from vidgen.streets.lighting.landmarks import RANGE_M, Landmarks
from vidgen.streets.lighting.scene import Scene, ramp

_AZIMUTH = np.radians(-112)
"""The heading toward the sun in a shot's first frame: from the left, and a little from behind."""
_SPACING_M = 4.0
_FOOTPRINT_M = _SPACING_M * np.array([[-0.3, -0.8], [0.3, -0.8], [0.3, 0.8], [-0.3, 0.8]])
_CIRCLE = np.column_stack([function(np.linspace(0, 2 * np.pi, 12, endpoint=False)) for function in (np.cos, np.sin)])
_CROWN_RADIUS, _CROWN_MIDDLE = 0.3, 0.7
"""Shares of a tree's height."""
_MAX_HEIGHT_M = 10.0
"""Also the height of what reaches beyond the top of the frame."""
_NUM_COLUMNS = 96
_MIN_CASTER = 0.025
"""Frame widths of a column that a house or a tree must fill."""
_PENUMBRA, _CROWN_SOFTNESS = 0.0015, 0.008
"""Frame widths."""
_BRANCH_M, _TWIG_M = 1.4, 0.35
_OBJECT_SOFTNESS = 0.004
"""Frame widths by which the edge of a shadow is blurred for objects, whose depth is uncertain."""


class Sun:
    """The sun of one shot, at some degrees above the horizon."""

    def __init__(self, elevation: float) -> None:
        self._elevation = np.radians(elevation)
        self._casters = {Role.WALL: Landmarks(_SPACING_M), Role.FOLIAGE: Landmarks(_SPACING_M)}

    def step(self, scene: Scene) -> np.ndarray:
        """Return the share of the sun's light that each pixel gets, float32 [H,W]."""
        toward_sun = rotation_by(_AZIMUTH - scene.ground.camera.heading) @ [0, -np.sin(self._elevation), np.cos(self._elevation)]
        shear = toward_sun[::2] / toward_sun[1]  # from a point to its shadow, for each meter of its height
        for role, casters in self._casters.items():
            casters.step(scene.ground, *_tops_of(scene, role))

        of_scenery = np.maximum(self._shadows_of_walls(scene, shear), self._shadows_of_trees(scene, shear))
        on_ground = np.maximum(of_scenery, _shadows_of_objects(scene, shear))
        shadow = scene.ground_alpha * scene.to_pixels(blurred(on_ground, _PENUMBRA * scene.cells[1]))
        shadow += (1 - scene.drawing.scenery_alpha) * scene.to_pixels(_shade_on_objects(scene, of_scenery, shear))
        return np.maximum(scene.drawing.facing(toward_sun), 0) * (1 - shadow)

    def _shadows_of_walls(self, scene: Scene, shear: np.ndarray) -> np.ndarray:
        walls, mask = self._casters[Role.WALL], np.zeros(scene.size, np.uint8)
        footprint_m = _FOOTPRINT_M @ scene.ground.into_world[:2, :2]
        for number in walls.opacities.argsort():
            foot_m = walls.local_m[number] + footprint_m
            scene.ground.fill_hull(mask, np.vstack([foot_m, foot_m + walls.heights_m[number] * shear]), walls.opacities[number])
        return scene.to_cells(mask) / 255

    def _shadows_of_trees(self, scene: Scene, shear: np.ndarray) -> np.ndarray:
        """Draw each crown as an oval, and let a pattern of branches and twigs fray and pierce it."""
        trees, mask = self._casters[Role.FOLIAGE], np.zeros(scene.cells, np.uint8)
        oval = np.vstack([_CROWN_RADIUS * (_CIRCLE + end * shear) for end in (-0.5, 0.5)]) + _CROWN_MIDDLE * shear
        for number in trees.opacities.argsort():
            scene.ground.fill_hull(mask, trees.local_m[number] + trees.heights_m[number] * oval, trees.opacities[number])
        softness_px = _CROWN_SOFTNESS * scene.cells[1]
        density = cv2.GaussianBlur(mask / np.float32(255), (0, 0), softness_px, sigmaY=softness_px / 4)
        leaves = 1 + (scene.noise(_BRANCH_M) + scene.noise(_TWIG_M)) / 3
        return ramp(density * leaves, 0.45, 0.85)


def _tops_of(scene: Scene, role: Role) -> tuple[np.ndarray, np.ndarray]:
    """Return the local places [N,2] and the heights [N] of some columns of the scenery."""
    width = scene.drawing.scenery.roles.shape[1]
    stride = max(1, width // _NUM_COLUMNS)
    mask = where_role(scene.drawing.scenery.roles[:, ::stride], role)
    shown = np.flatnonzero(mask.sum(axis=0) > _MIN_CASTER * width)
    rows, columns = mask.argmax(axis=0)[shown], stride * shown
    x_m, heights_m, z_m = scene.unproject(columns / width, rows / width, scene.drawing.scenery_depth_m[rows, columns])
    tops_m = np.column_stack([x_m, z_m, np.where(rows == 0, _MAX_HEIGHT_M, heights_m.clip(0, _MAX_HEIGHT_M))])
    if scene.drawing.plan.geometry.is_cut:  # what stands at the edge of the first frame goes on beside the camera
        at_edge = tops_m[np.isin(shown, (0, mask.shape[1] - 1))]
        tops_m = np.vstack([tops_m, *(at_edge * [1, share, 1] for share in np.linspace(1, 0, 20))])
    return tops_m[:, :2], tops_m[:, 2]


def _shadows_of_objects(scene: Scene, shear: np.ndarray) -> np.ndarray:
    mask = np.zeros(scene.size, np.uint8)
    for layer, depth_m in zip(scene.drawing.layers, scene.drawing.layer_depths_m, strict=True):
        if layer.order[0] != Tier.VEHICLES:
            _cast_outline(mask, scene, layer, float(np.min(depth_m)), shear)
    for vehicle in scene.drawing.plan.vehicles:
        hull_m = vehicle.hull_m
        down_m = vehicle.pose.position_m[1]
        if down_m > 0:
            shadow_m = hull_m[:, ::2] + (down_m - hull_m[:, 1:2]) * shear
            on_its_level = np.insert(np.vstack([shadow_m, hull_m[:, ::2]]), 1, down_m, axis=1)
            cv2.fillConvexPoly(mask, scene.pinhole.polygon_px(on_its_level, scene.size[1]), (255,), cv2.LINE_AA)
    return scene.to_cells(mask) / 255


def _cast_outline(mask: np.ndarray, scene: Scene, layer: ObjectLayer, depth_m: float, shear: np.ndarray) -> None:
    """Draw the shadow of an object as if the sun saw the same outline as the camera. Far ones are too thin to draw steadily."""
    opacity = float(np.interp(depth_m, (RANGE_M / 6, RANGE_M / 2), (1, 0)))
    if not opacity:
        return
    rows, columns = layer.window
    across = np.array([shear[1], -shear[0]]) / np.linalg.norm(shear)
    is_opaque = (layer.alpha > 0.5).view(np.uint8)
    outlines, _ = cv2.findContours(is_opaque, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE, offset=(columns.start, rows.start))
    for outline in outlines:
        x, y = outline.reshape(-1, 2).T / scene.size[1]
        x_m, heights_m, z_m = scene.unproject(x, y, depth_m)
        foot_m = np.array([(x_m.min() + x_m.max()) / 2, z_m.min()])
        scene.ground.fill(mask, foot_m + np.outer(x_m - foot_m[0], across) + np.outer(heights_m.clip(min=0), shear), opacity)


def _shade_on_objects(scene: Scene, shadows: np.ndarray, shear: np.ndarray) -> np.ndarray:
    x_m, heights_m, z_m = scene.points_m
    across, ahead = shear.tolist()
    places_m = cv2.merge([x_m + across * heights_m, np.maximum(z_m + ahead * heights_m, 1)])
    return sample(blurred(shadows, _OBJECT_SOFTNESS * scene.cells[1]), transformed(scene.ground.into_frame, places_m))
