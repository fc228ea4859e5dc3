"""Lays a picture on each wall of the map, at its true scale. A house gets as many floors as its height has room for."""

import itertools
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.models.geometry.coordinates import scaling
from vidgen.streets.drawing.geometry import window_in
from vidgen.streets.drawing.layers import Window
from vidgen.streets.drawing.solids import with_margin
from vidgen.streets.drawing.trees import RIM
from vidgen.streets.library import materials, town
from vidgen.streets.library.catalog import Picture
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.world.fronts import BARRIERS, HOUSES, PLANTS
from vidgen.streets.planning.world.view import View, direction_of
from vidgen.streets.planning.world.walls import LOT_M, MEMORY_S, Panel, Wall

_OWN_COLOR = 0.5
"""How far a picture keeps its own mean color; the rest is that of its class in the video."""
_MAX_FLOORS = 14
_VISIBILITY_M, _PLANT_VISIBILITY_M = 2500.0, 650.0
"""Over these distances, haze leaves 1 / e of a color. Dark woods pale first; on houses, as much would show as steps."""
_HAZE_LEVEL = 1.9
"""The brightness of haze, against the road's."""
_EAVES_M = 0.45
_FRINGE_M = 1.2
"""How far the twigs of a plant reach over the one behind it."""
_SPECK_PIXELS = 32
"""A wall whose box has fewer pixels gets the mean color of its picture."""
_STRIP_PX = 160
"""A wall that recedes is looked up in strips of this width, each at its own resolution."""


@dataclass
class _Skin:
    """How a wall looks.

    Attributes:
        into_texture_px: from meters on its front.
        grade: the affine map [3,4] of its colors.
    """

    picture: Picture
    num_floors: int | None
    into_texture_px: np.ndarray
    grade: np.ndarray
    mean: np.ndarray
    unseen_s: float = 0.0


class WallPainter:
    """Draws the houses, fences and trees of one shot."""

    def __init__(self, retrieval: Retrieval) -> None:
        self._retrieval = retrieval
        self._library = retrieval.library
        self._haze = _HAZE_LEVEL * retrieval.light.color(int(self._library.legend.is_road.argmax()))
        self._skins: dict[int, _Skin] = {}

    def dress(self, plan: Plan) -> None:
        """Choose the looks of new walls, the nearest first, and forget those that the map has forgotten."""
        for skin in self._skins.values():
            skin.unseen_s += plan.interval_s
        for panel in sorted(itertools.chain(*plan.world.panels.values()), key=lambda panel: panel.depth_m):
            if panel.wall.identity not in self._skins:
                self._skins[panel.wall.identity] = self._new_skin(panel.wall)
            self._skins[panel.wall.identity].unseen_s = 0.0
        self._skins = {identity: skin for identity, skin in self._skins.items() if skin.unseen_s < MEMORY_S}

    def draw(self, image: np.ndarray, mask: np.ndarray, panels: Sequence[Panel], view: View) -> None:
        """Draw the panels of a class within its mask."""
        width, unowned = mask.shape[1], _unowned(mask, panels)
        for panel in panels:
            skin = self._skins[panel.wall.identity]
            is_plant = self._library.legend.build_of(panel.wall.label) == PLANTS
            clearness = np.exp(-panel.depth_m / (_PLANT_VISIBILITY_M if is_plant else _VISIBILITY_M))
            grade = clearness * skin.grade + (1 - clearness) * np.outer(self._haze, (0, 0, 0, 1))
            if panel.area is not None and panel.area.mask.size < _SPECK_PIXELS:
                window, own = _pixels_of(panel, mask, unowned)
                image[window][own] = (grade @ [*skin.mean, 1]).clip(0, 255)
                continue
            texture = self._library.catalog.texture(skin.picture, skin.num_floors)
            into_texture_px = skin.into_texture_px @ panel.wall.from_frame(view) @ scaling(1 / width)
            for window, own in _strips(mask, panel, unowned):
                _lay(image[window], cv2.transform(texture.view(into_texture_px, window), grade), own, panel.opacity)
            if panel.area is not None or not is_plant:
                continue
            for window, reach in _fringes(mask, panel, view):  # bright leaves are in front, and reach farthest
                leaves = texture.view(into_texture_px, window)
                brightness = cv2.blur(cv2.extractChannel(leaves, 1), (5, 5)) / np.float32(1 + texture.mean[1])
                alpha = (1 + brightness.clip(max=2) * 2 - 5 * reach).clip(0, 1) * np.float32(panel.opacity)
                _lay(image[window], cv2.transform(leaves, grade), mask[window], alpha)

    def draw_materials(self, material: np.ndarray, mask: np.ndarray, panels: Sequence[Panel], view: View) -> None:
        """Do the same for lighting."""
        unowned = _unowned(mask, panels)
        for panel in panels:
            skin = self._skins[panel.wall.identity]
            texture = self._library.catalog.material(skin.picture, skin.num_floors)
            into_texture_px = skin.into_texture_px @ panel.wall.from_frame(view) @ scaling(1 / mask.shape[1])
            frontal = float(panel.wall.front.normal @ direction_of(view.pose.heading))
            for window, own in _strips(mask, panel, unowned):
                known = np.zeros_like(material[window]) if texture is None else texture.view(into_texture_px, window)
                _lay(material[window], materials.of_wall(known, frontal), own, panel.opacity)

    def _new_skin(self, wall: Wall) -> _Skin:
        build = self._library.legend.build_of(wall.label)
        picture = self._retrieval.picture(wall, [skin.picture for skin in self._skins.values() if skin.unseen_s < MEMORY_S / 2])
        num_floors = floors_of(wall) if build == HOUSES else None
        texture = self._library.catalog.texture(picture, num_floors)
        width_px, height_px = texture.size_px

        texels_per_m = np.full(2, float(town.WALL_TEXELS_PER_M))
        if build == BARRIERS or (build == HOUSES and picture.photo is None and not wall.is_cut_off):  # its top meets the skyline
            texels_per_m[1] = np.clip(height_px / wall.height_m, 0.6 * texels_per_m[0], 1.6 * texels_per_m[0])
        elif build == PLANTS:  # larger leaves show less than a crown that is mirrored upside down
            texels_per_m = texels_per_m.clip(max=height_px / wall.height_m)
        lot_m = np.mean(wall.extent_m) // LOT_M * LOT_M
        left_px = -lot_m * texels_per_m[0] if build == HOUSES else self._retrieval.random.uniform(0, 2 * width_px)

        into_texture_px = scaling(texels_per_m, np.array([left_px, height_px]))
        return _Skin(picture, num_floors, into_texture_px, self._grade(wall.label, picture, texture.mean), texture.mean)

    def _grade(self, label: int, picture: Picture, mean: np.ndarray) -> np.ndarray:
        """Return the affine map [3,4] that brings a picture into the video's light. Footage also gives leaves its season."""
        light, is_plant = self._retrieval.light, self._library.legend.build_of(label) == PLANTS
        relit = light.from_rendering if picture.photo is None and not is_plant else np.eye(3, 4)
        own_share = 0 if is_plant and not self._library.file.is_rendered else _OWN_COLOR
        gains = ((light.color(label) + 1) / ((relit @ [*mean, 1]).clip(min=0) + 1)) ** (1 - own_share)
        return gains[:, None] * relit


def draw_eaves(image: np.ndarray, houses: np.ndarray, sky: np.ndarray, panels: Sequence[Panel], view: View) -> None:
    """End houses in a dark edge of roof wherever the labels put the sky right above them, also below their own roofs."""
    is_skyline = sky[:-1] & houses[1:]
    for panel in panels:
        if panel.area is None and panel.opacity == 1 and (window := window_in(is_skyline, panel.columns)):
            eaves_px = 1 + round(min(_EAVES_M * view.pinhole.focal_length / panel.depth_m, 0.02) * sky.shape[1])
            window = slice(window[0].start, window[0].stop + eaves_px), window[1]
            below_sky = cv2.dilate(sky[window].view(np.uint8), np.ones((eaves_px, 1), np.uint8), anchor=(0, eaves_px - 1))
            slate = np.full_like(image[window], np.multiply(cv2.mean(image[window], houses[window].view(np.uint8))[:3], 0.6))
            _lay(image[window], slate, houses[window], 0.85 * cv2.blur(below_sky.astype(np.float32), (3, 3)))


def floors_of(wall: Wall) -> int:
    """Count the upper floors of a house. Its roof takes the place of one, and is out of sight if its top is."""
    num_floors = round((wall.height_m - town.GROUND_FLOOR_M) / town.FLOOR_M)
    return int(np.clip(max(num_floors + 1, town.NUM_UPPER_FLOORS) if wall.is_cut_off else num_floors - 1, 0, _MAX_FLOORS))


def _unowned(mask: np.ndarray, panels: Sequence[Panel]) -> np.ndarray:
    """Return the part of a mask that lies in no panel's area, such as what shows through the rim of a tree."""
    unowned = mask.copy()
    for panel in panels:
        if panel.area is not None:
            unowned[panel.area.window] &= ~panel.area.mask
    return unowned


def _pixels_of(panel: Panel, mask: np.ndarray, unowned: np.ndarray) -> tuple[Window, np.ndarray]:
    """Return a window around a panel, and the pixels in it that the panel covers."""
    if panel.area is None:
        return (slice(0, len(mask)), panel.columns), mask[:, panel.columns]
    window, own = with_margin(panel.area, 1 + int(RIM * mask.shape[1]), mask.shape)
    return window, own | unowned[window]


def _strips(mask: np.ndarray, panel: Panel, unowned: np.ndarray) -> Iterator[tuple[Window, np.ndarray]]:
    """Yield the windows in which a panel is drawn, each with its pixels there."""
    (rows, columns), own = _pixels_of(panel, mask, unowned)
    top, left, width = rows.start, columns.start, own.shape[1]
    for span in itertools.pairwise([0, *range(_STRIP_PX - left % _STRIP_PX, width, _STRIP_PX), width]):
        if part := window_in(own, slice(*span)):
            yield np.s_[top + part[0].start : top + part[0].stop, left + part[1].start : left + part[1].stop], own[part]


def _fringes(mask: np.ndarray, panel: Panel, view: View) -> Iterator[tuple[Window, np.ndarray]]:
    """Yield the windows on both sides of a panel, and how far each of their columns lies out, from 0 to 1."""
    fringe_px = 1 + mask.shape[1] * min(_FRINGE_M * view.pinhole.focal_length / panel.depth_m, 0.1)
    start, stop = panel.columns.start, panel.columns.stop
    for edge, columns in ((start, slice(max(0, start - int(fringe_px)), start)), (stop, slice(stop, stop + int(fringe_px)))):
        if window := window_in(mask, columns):
            yield window, (np.abs(np.arange(window[1].start, window[1].stop) + 0.5 - edge) / fringe_px).astype(np.float32)


def _lay(target: np.ndarray, pixels: np.ndarray, mask: np.ndarray, alpha: float | np.ndarray) -> None:
    if isinstance(alpha, np.ndarray):
        pixels = cv2.blendLinear(pixels, target, alpha, 1 - alpha)
    elif alpha < 1:
        pixels = cv2.addWeighted(pixels, alpha, target, 1 - alpha, 0)
    cv2.copyTo(pixels, mask.view(np.uint8), target)
