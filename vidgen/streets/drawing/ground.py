"""Asphalt, paving and grass, with curbs and paint.

    pixel = the color of its class * its texture * the shade of curbs, walls and trees * paint

Textures lie in meters. They are looked up in blocks of about one distance and angle, each at the resolution that it needs.
"""

import itertools
from collections.abc import Iterator

import cv2
import numpy as np

from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.masks import blurred
from vidgen.media.label_roles import Role, classes_in, where_class, where_role
from vidgen.models.geometry.coordinates import scaling
from vidgen.streets.drawing.decals import Decals, draw_curbs
from vidgen.streets.drawing.geometry import SceneryGeometry, window_in
from vidgen.streets.drawing.layers import Window
from vidgen.streets.library import town
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.world.stretches import Stretch
from vidgen.streets.planning.world.view import View
from vidgen.types import SurfaceKind

_BANDS = 0.012 * 1.3 ** np.arange(32)
"""Frame widths below the horizon. Nearer to it, the ground has no texture."""
_SECTORS = np.array([-np.inf, -1.6, 1.6, np.inf])
"""Camera heights to the side."""
_HILLS_M = np.array([20.0, 80.0])
"""On a hill, a frame width spans so much grass: across it, and up its slope."""
_PAINT_GAIN = 1.8
_SHEEN = 0.3
"""How much brighter the ground is at a grazing angle, at which it mirrors the sky."""
_VIGNETTING = 0.8
"""The loss of light at a squared frame width from the middle."""
_FOOT_SHADE = 0.5
"""The share of light that a wall or a hedge would take if it stood all around."""
_TREE_SHADE = 0.7
"""The same for trees, whose crowns reach over the ground."""
_TREE_SHADE_CELLS, _TREE_SHADE_REACH = 64, 0.055
"""It is computed on so many cells across the frame, and spreads by this many frame widths."""


class GroundPainter:
    """Draws the ground of one shot."""

    def __init__(self, retrieval: Retrieval) -> None:
        library = retrieval.library
        self._legend = library.legend
        self._seed = int(retrieval.random.integers(2**32))
        self._materials = np.where(library.roles == Role.GROUND, self._legend.kinds, SurfaceKind.PAVING).astype(np.uint8)
        self._road = int(self._legend.is_road.argmax())
        colors = np.tile(retrieval.light.color(self._road), (256, 1))  # ids beyond the table are curbstones
        for label in np.flatnonzero(self._legend.is_raised).tolist():
            colors[label] = retrieval.light.color(label)
        self._colors = np.rint(colors).astype(np.uint8)[:, None]

    def draw(self, image: np.ndarray, shown: np.ndarray, plan: Plan, geometry: SceneryGeometry) -> None:
        """Draw it into an image, and enter its paint into the classes that the image shows."""
        rows, world = geometry.ground_rows, plan.world
        roles, classes = geometry.frame.roles[rows], geometry.frame.labels.copy()
        ground = where_role(roles, Role.GROUND)
        curbs = draw_curbs(world.curbs, world.view, classes, rows, self._road)
        paint = self._paint(plan, rows, where_class(classes[rows], self._legend.is_road) & ground)

        gain = cv2.multiply(self._texture(cv2.LUT(classes, self._materials), plan, geometry)[rows], curbs, scale=1 / town.NEUTRAL)
        gain = cv2.multiply(gain, _light_beside(where_role(roles, Role.WALL, Role.FOLIAGE)), scale=1 / 255)
        gain = cv2.multiply(gain, _light_under_trees(geometry.frame.roles)[rows], scale=1 / 255)
        gain = cv2.multiply(gain, _sheen(world.view, image.shape[:2])[rows], scale=1 / town.NEUTRAL)
        beside_ground = cv2.dilate(classes[rows] * ground, np.ones((3, 3), np.uint8))  # or grass would get a gray rim
        colors = cv2.blur(cv2.applyColorMap(cv2.copyTo(classes[rows], ground.view(np.uint8), beside_ground), self._colors), (3, 3))
        colors = cv2.multiply(colors, cv2.merge([gain] * 3), scale=1 / town.NEUTRAL)
        colors = cv2.add(colors, cv2.multiply(colors, cv2.merge([paint] * 3), scale=(_PAINT_GAIN - 1) / 255))
        cv2.copyTo(colors, ground.view(np.uint8), image[rows])
        if self._legend.is_paint.any():
            shown[rows][(paint > 127) & ground] = self._legend.is_paint.argmax()

    def _paint(self, plan: Plan, rows: slice, road: np.ndarray) -> np.ndarray:
        """Return the opacity of labeled and of added markings, uint8."""
        labeled = cv2.GaussianBlur(cv2.LUT(plan.geometry.labels[rows], self._legend.is_paint * np.uint8(255)), (3, 3), 0)
        if not plan.world.markings:
            return labeled
        added = Decals(plan.world.view, rows, road.shape[1], background=0)
        for marking in plan.world.markings:
            added.fill(marking.outline_m, 255 * marking.opacity)
        return np.maximum(labeled, added.develop() * road)

    def _texture(self, materials: np.ndarray, plan: Plan, geometry: SceneryGeometry) -> np.ndarray:
        view, gain = plan.world.view, np.full(materials.shape, town.NEUTRAL, np.uint8)
        for (stretch, is_on_it), material in itertools.product(geometry.stretches, classes_in(materials[geometry.ground_rows])):
            mask = is_on_it & (materials == material)
            name, corner_px = self._choose(SurfaceKind(material).name.lower(), stretch)
            into_texture_px = scaling(town.GROUND_TEXELS_PER_M, corner_px) @ stretch.from_frame(view) @ scaling(1 / mask.shape[1])
            for window in _blocks(mask, view):
                cv2.copyTo(town.ground(name).view(into_texture_px, window), mask[window].view(np.uint8), gain[window])
        _draw_hills(gain, materials == SurfaceKind.GRASS.value, view)
        return gain

    def _choose(self, material: str, stretch: Stretch) -> tuple[str, np.ndarray]:
        """Return a texture, and its texel at the origin of a stretch."""
        random = np.random.default_rng([self._seed, stretch.number])
        name = str(random.choice(town.names(material)))
        return name, random.random(2) * town.ground(name).size_px


def _draw_hills(gain: np.ndarray, grass: np.ndarray, view: View) -> None:
    """Give a texture to the grass beyond the flat ground. Like the sky, it only turns with the camera."""
    width = grass.shape[1]
    if window := box_of(grass[: max(1, int((view.horizon + _BANDS[0]) * width))]):
        into_angles = scaling(1 / width, np.array([view.pose.heading * view.pinhole.focal_length, -view.horizon]))
        pixels = town.ground(town.names("grass")[0]).view(scaling(town.GROUND_TEXELS_PER_M * _HILLS_M) @ into_angles, window)
        cv2.copyTo(pixels, grass[window].view(np.uint8), gain[window])


def _blocks(mask: np.ndarray, view: View) -> Iterator[Window]:
    height, width = mask.shape
    for top, bottom in itertools.pairwise(np.unique(((view.horizon + _BANDS) * width).clip(0, height).astype(int)).tolist()):
        if not mask[top:bottom].any():
            continue
        edges = width / 2 + _SECTORS * max(1, bottom - view.horizon * width)
        for left, right in itertools.pairwise(edges.clip(0, width).astype(int).tolist()):
            if left < right and (window := window_in(mask[top:bottom], slice(left, right))):
                yield slice(top, bottom), window[1]


def _sheen(view: View, size: tuple[int, ...]) -> np.ndarray:
    """Return the brightness of even ground in a frame, uint8 around `NEUTRAL`, by Schlick's approximation."""
    x, y = np.linspace(-0.5, 0.5, 32), np.linspace(0, view.pinhole.frame_height, 32)[:, None]
    grazing = (1 - (y - view.horizon) / view.pinhole.focal_length).clip(0, 1) ** 5
    brightness = 1 + _SHEEN * (grazing - 1 / 2) - _VIGNETTING * (x**2 - 1 / 12)
    return cv2.resize(cv2.convertScaleAbs(brightness, alpha=town.NEUTRAL), size[::-1])


def _light_beside(uprights: np.ndarray) -> np.ndarray:
    """Return the ambient light around a mask, uint8."""
    width = uprights.shape[1]
    return 255 - cv2.blur(uprights * np.uint8(255 * _FOOT_SHADE), (1 + width // 16, 1 + width // 64))


def _light_under_trees(roles: np.ndarray) -> np.ndarray:
    """Return the share of the sky that crowns leave to the ground in a frame, uint8."""
    height, width = roles.shape
    crowns = where_role(roles[::4, ::4], Role.FOLIAGE).astype(np.float32)
    cells = cv2.resize(crowns, (_TREE_SHADE_CELLS, 1 + _TREE_SHADE_CELLS * height // width), interpolation=cv2.INTER_AREA)
    shade = _TREE_SHADE * blurred(cells, _TREE_SHADE_REACH * _TREE_SHADE_CELLS)
    return cv2.resize(cv2.convertScaleAbs(1 - shade, alpha=255), (width, height))
