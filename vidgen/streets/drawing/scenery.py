"""Draws what stands still behind the objects: sky, walls and ground, and the crowns of trees over them."""

import cv2
import numpy as np

from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import Component
from vidgen.media.label_roles import Role, classes_in, where_class, where_role
from vidgen.streets.drawing import trees
from vidgen.streets.drawing.backdrops import Backdrop
from vidgen.streets.drawing.drawing import Surfaces
from vidgen.streets.drawing.geometry import SceneryGeometry
from vidgen.streets.drawing.ground import GroundPainter
from vidgen.streets.drawing.walls import WallPainter, draw_eaves
from vidgen.streets.library import materials
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.world.fronts import HOUSES

_CLOUD_PX = 4
_SKYLINE_BLUR_PX = 0.9


class Scenery:
    """That of one shot."""

    def __init__(self, retrieval: Retrieval, *, for_lighting: bool) -> None:
        self._retrieval = retrieval
        self._library = retrieval.library
        self._for_lighting = for_lighting
        self._is_road = self._library.legend.is_road
        self._ground = GroundPainter(retrieval)
        self._walls = WallPainter(retrieval)
        self._backdrops: dict[int, Backdrop] = {}

    def paint(self, plan: Plan, geometry: SceneryGeometry) -> tuple[np.ndarray, np.ndarray, Surfaces | None]:
        """Return the next image, the classes that it shows, and what lighting needs."""
        frame, view = geometry.frame, plan.world.view
        crowns = trees.Crowns(where_role(frame.roles, Role.FOLIAGE), behind=where_role(frame.roles, Role.SKY, Role.WALL))
        behind_crowns = crowns.see_through(frame.labels)
        image, leaves, material = (np.zeros((*frame.labels.shape, 3), np.uint8) for _ in range(3))
        sky = where_role(frame.roles, Role.SKY)
        self._walls.dress(plan)
        for label in classes_in(frame.labels):
            role, panels = self._library.roles[label], plan.world.panels.get(label, [])
            if role == Role.FOLIAGE:
                self._walls.draw(leaves, frame.labels == label, panels, view)
            elif role == Role.WALL:
                self._walls.draw(image, behind_crowns == label, panels, view)
                if self._library.legend.build_of(label) == HOUSES:
                    draw_eaves(image, frame.labels == label, sky, panels, view)
                if self._for_lighting:
                    self._walls.draw_materials(material, behind_crowns == label, panels, view)
            elif role in (Role.SKY, Role.HOOD):
                if label not in self._backdrops:
                    self._backdrops[label] = Backdrop(label, self._retrieval)
                self._backdrops[label].draw(image, behind_crowns == label, view)
        shown = frame.labels.copy()
        self._ground.draw(image, shown, plan, geometry)

        rim_alpha = crowns.rim_alpha(leaves)
        surfaces = None
        if self._for_lighting:
            sky_colors, sky_alpha, clouds = self._take_sky(image, behind_crowns)
            sky_alpha[crowns.rim] *= 1 - rim_alpha
            crowns.lay_over(material, materials.of_leaves(leaves, self._color_of(self._library.roles == Role.FOLIAGE)), rim_alpha)
            material[..., materials.UP][where_role(frame.roles, Role.GROUND)] = 255
            soften_skyline(sky_alpha, sky)
            sky_colors[crowns.rim] = sky_colors[crowns.rim] * (1 - rim_alpha[:, None])
            soften_skyline(sky_colors, sky)
            surfaces = Surfaces(
                material, sky_alpha, clouds, self._color_of(self._is_road), where_class(frame.labels, self._is_road), sky_colors
            )
        crowns.lay_over(image, leaves, rim_alpha)
        soften_skyline(image, sky)
        return image, shown, surfaces

    def _take_sky(self, image: np.ndarray, labels: np.ndarray) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        """Blacken the sky of an image; returns its colors, its alpha, and its clouds."""
        is_sky = self._library.roles == Role.SKY
        sky, cells = where_class(labels, is_sky), np.s_[::_CLOUD_PX, ::_CLOUD_PX]
        brightness = cv2.cvtColor(image[cells], cv2.COLOR_RGB2GRAY) / max(1, self._color_of(is_sky).mean())
        colors = cv2.copyTo(image, sky.view(np.uint8))
        image -= colors
        return colors, sky.astype(np.float32), 1 + interpolated(brightness - 1, sky[cells])

    def _color_of(self, is_wanted: np.ndarray) -> np.ndarray:
        """Return the mean color of the first of some classes, bool [256]."""
        return self._retrieval.light.color(int(is_wanted.argmax()))


def soften_skyline(canvas: np.ndarray, sky: np.ndarray) -> None:
    """Blur the border of the sky as a lens does. It has the most contrast, so the stairs and the trembling of labels show there."""
    border = Component.of(cv2.morphologyEx(sky.view(np.uint8), cv2.MORPH_GRADIENT, np.ones((5, 5), np.uint8)))
    if border.num_pixels:
        cv2.copyTo(cv2.GaussianBlur(canvas[border.window], (5, 5), _SKYLINE_BLUR_PX), border.mask, canvas[border.window])
