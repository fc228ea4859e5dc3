"""Paints all surfaces of a frame: ground, walls and sky, then roofs, and then the crowns of trees over them."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.interpolation import interpolated
from vidgen.imaging.masks import nearest_filled
from vidgen.streets.drawing import trees, trim
from vidgen.streets.drawing.cards import CELL_PX
from vidgen.streets.drawing.drawing import Surfaces
from vidgen.streets.drawing.surfaces import Surface
from vidgen.streets.library import materials
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.planning.egomotion import Geometry
from vidgen.streets.roles import OBJECTS, Role, classes_in, where_class, where_role


class Scenery:
    """The surfaces of one shot."""

    def __init__(self, retrieval: Retrieval, *, for_lighting: bool) -> None:
        self._retrieval = retrieval
        self._library = retrieval.library
        self._for_lighting = for_lighting
        self._is_road = self._library.is_kind_of("road")
        self._surfaces: dict[int, Surface] = {}

    def paint(self, frame: Geometry, camera_flow: np.ndarray) -> tuple[np.ndarray, np.ndarray, Surfaces | None]:
        """Paint a frame without objects; returns its image, its flow, and what lighting needs."""
        height, width = frame.labels.shape
        for label in classes_in(frame.labels):
            if label not in self._surfaces and self._library.roles[label] not in (*OBJECTS, Role.VOID):
                self._surfaces[label] = Surface(label, self._retrieval, for_lighting=self._for_lighting)
        crowns = trees.Crowns(where_role(frame.roles, Role.FOLIAGE), behind=where_role(frame.roles, Role.SKY, Role.WALL))
        behind_crowns = fill_behind(frame.labels, crowns.mask, holes=crowns.rim)

        image, leaves, material = (np.zeros((height, width, 3), np.uint8) for _ in range(3))
        cell_flow = camera_flow[::CELL_PX, ::CELL_PX].copy()
        for label, surface in self._surfaces.items():
            if self._library.roles[label] == Role.FOLIAGE:
                surface.draw(leaves, material, cell_flow, frame.labels, frame)
            else:
                surface.draw(image, material, cell_flow, behind_crowns, frame)
        sky = where_role(frame.roles, Role.SKY)
        for label, disparities in frame.stixels.items():
            if self._library.is_house[label]:
                trim.draw_roofs(image, material, frame.labels == label, sky, disparities, self._retrieval.light.color(label))

        rim_alpha = crowns.rim_alpha(leaves)
        surfaces = None
        if self._for_lighting:
            sky_alpha, clouds = self._take_sky(image, behind_crowns)
            sky_alpha[crowns.rim] *= 1 - rim_alpha
            crowns.lay_over(material, materials.of_leaves(leaves, self._color_of(self._library.roles == Role.FOLIAGE)), rim_alpha)
            material[..., materials.UP][where_role(frame.roles, Role.GROUND)] = 255
            trim.soften_skyline(sky_alpha, sky)
            surfaces = Surfaces(
                material, sky_alpha, clouds, self._color_of(self._is_road), where_class(frame.labels, self._is_road)
            )
        crowns.lay_over(image, leaves, rim_alpha)
        trim.soften_skyline(image, sky)
        flow = cv2.resize(cell_flow, None, fx=CELL_PX, fy=CELL_PX)[:height, :width]
        return image, np.ascontiguousarray(flow), surfaces

    def _take_sky(self, image: np.ndarray, labels: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Blacken the sky of an image; returns its alpha, and its clouds."""
        is_sky = self._library.roles == Role.SKY
        sky, cells = where_class(labels, is_sky), np.s_[::CELL_PX, ::CELL_PX]
        brightness = cv2.cvtColor(image[cells], cv2.COLOR_RGB2GRAY) / max(1, self._color_of(is_sky).mean())
        cv2.copyTo(np.zeros_like(image), sky.view(np.uint8), image)
        return sky.astype(np.float32), 1 + interpolated(brightness - 1, sky[cells])

    def _color_of(self, is_wanted: np.ndarray) -> np.ndarray:
        """Return the mean color of the first of some classes, bool [256]."""
        return self._retrieval.light.color(int(is_wanted.argmax()))


def fill_behind(labels: np.ndarray, hidden: np.ndarray, holes: np.ndarray) -> np.ndarray:
    """Give holes the nearest class that is not hidden. Little of it will show, so it is found at half the size."""
    if not holes.any():
        return labels
    coarse = nearest_filled(labels[::2, ::2], known=~hidden[::2, ::2])
    return cv2.copyTo(cv2.resize(coarse, labels.shape[::-1], interpolation=cv2.INTER_NEAREST), holes.view(np.uint8), labels.copy())
