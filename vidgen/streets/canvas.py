"""The canvas of a street: pieces of photos, laid where a label map asks for them. A generator makes a filmed frame of it."""

from __future__ import annotations

from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.imaging.areas import values_of
from vidgen.imaging.masks import nearest_filled
from vidgen.streets.coordinates import grid, transformed
from vidgen.streets.drawing import markings, trees
from vidgen.streets.drawing.cards import CELL_PX
from vidgen.streets.drawing.solids import solids
from vidgen.streets.drawing.sprite import ObjectLayer
from vidgen.streets.drawing.sprites import Sprites
from vidgen.streets.drawing.surfaces import Surface
from vidgen.streets.drawing.wear import Wear
from vidgen.streets.library import Library
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.lighting.daylight import Daylight, graded
from vidgen.streets.lighting.shading import shade
from vidgen.streets.lighting.shutter import expose
from vidgen.streets.planning.cleaning import specks_on_the_hood
from vidgen.streets.planning.egomotion import EgoMotion, Geometry
from vidgen.streets.roles import OBJECTS, Role, classes_in


@dataclass(frozen=True)
class PaintedCanvas:
    """A canvas, and what a generator needs to know about it.

    Attributes:
        image: uint8 [H,W,3].
        labels: the classes that it shows, uint8 [H,W]; objects have the outlines that they were drawn with.
        flow: how its surfaces and objects have moved: float32 [H,W,2], pixels into the previous canvas.
        is_cut: whether a shot begins here.
    """

    image: np.ndarray
    labels: np.ndarray
    flow: np.ndarray
    is_cut: bool


class Canvas:
    """Paints the canvases of one video, in constant memory.

    Args:
        seed, own: see `Retrieval`.
        daylight: another light than that of the photos.
    """

    def __init__(self, library: Library, seed: int = 0, own: int | None = None, daylight: Daylight | None = None) -> None:
        self._library = library
        self._seed = seed
        self._own = own
        self._daylight = daylight
        self._motion = EgoMotion(library.roles)
        self._retrieval: Retrieval | None = None
        self._is_marking = library.is_kind_of("lane marking")
        self._is_raised = library.is_kind_of("sidewalk", "terrain")
        self._is_road = library.is_kind_of("road") & (library.roles == Role.GROUND)
        self._start_shot()

    def step(self, labels: np.ndarray, instances: np.ndarray | None = None) -> PaintedCanvas:
        """Paint the next label map, int [H,W]. `instances` tell touching objects apart; their ids may change between frames."""
        frame = self._motion.step(self._library.substitutes[labels])
        retrieval = self._retrieval = self._retrieval or Retrieval(self._library, frame, self._seed, self._own)
        if frame.is_cut:
            self._start_shot()
        is_marked = _where(frame.labels, self._is_marking)
        is_hood = specks_on_the_hood(_where(frame.labels, self._is_raised))  # a sidewalk across the road
        trunks = trees.trunks_in(frame.roles == Role.FOLIAGE, frame.camera.horizon)
        scenery = self._behind(frame, frame.objects | is_marked | is_hood | trunks)

        image, flow = self._paint_surfaces(scenery, frame.flow, retrieval)
        shown = self._mark_road(image, scenery, is_marked)
        expose(image, flow, first_row=max(0, int(frame.camera.horizon * image.shape[1])))

        layers = self._trunk_layers(frame, trunks, retrieval) + self._object_layers(frame, instances, retrieval)
        for layer in layers:
            _record(layer, shown, flow, frame)
        self._paint_objects(image, layers, scenery, shown)

        if self._daylight is not None:
            image = graded(image, shown, frame, self._daylight, retrieval)
        return PaintedCanvas(image, shown, flow, frame.is_cut)

    def _start_shot(self) -> None:
        self._surfaces: dict[int, Surface] = {}
        self._sprites: dict[int, Sprites] = {}
        has_bare_roads = bool(self._is_marking.any())  # or else the photos' own markings and wear are part of the road
        self._wear = Wear(self._seed) if has_bare_roads else None
        self._markings = markings.Markings(adds_lanes=has_bare_roads)

    def _behind(self, frame: Geometry, hidden: np.ndarray) -> Geometry:
        """The frame with its surfaces continued behind some pixels."""
        if not hidden.any():
            return frame
        labels = nearest_filled(frame.labels, known=~hidden)
        return replace(frame, labels=labels, roles=cv2.LUT(labels, self._library.roles))

    def _paint_surfaces(self, scenery: Geometry, camera_flow: np.ndarray, retrieval: Retrieval) -> tuple[np.ndarray, np.ndarray]:
        """Their image and their flow."""
        height, width = scenery.labels.shape
        for label in classes_in(scenery.labels):
            if label not in self._surfaces and self._library.roles[label] not in (*OBJECTS, Role.VOID):
                self._surfaces[label] = Surface(label, retrieval)
        image: np.ndarray = np.zeros((height, width, 3), np.uint8)
        cell_flow = camera_flow[::CELL_PX, ::CELL_PX].copy()
        crowns = scenery.roles == Role.FOLIAGE
        depth = trees.depth_into(crowns, behind=(scenery.roles == Role.SKY) | (scenery.roles == Role.WALL))
        behind_crowns = nearest_filled(scenery.labels, known=~crowns, holes=crowns & (depth <= 1))
        leaves = np.zeros_like(image)
        for label, surface in self._surfaces.items():
            if self._library.roles[label] == Role.FOLIAGE:
                surface.draw(leaves, cell_flow, scenery.labels, scenery)
            else:
                surface.draw(image, cell_flow, behind_crowns, scenery)
        if crowns.any():
            alpha = trees.leaf_alpha(leaves, depth)
            image = cv2.blendLinear(leaves, image, alpha, 1 - alpha)
        flow = cv2.resize(cell_flow, None, fx=CELL_PX, fy=CELL_PX)[:height, :width]
        return image, np.ascontiguousarray(flow)

    def _mark_road(self, image: np.ndarray, scenery: Geometry, is_marked: np.ndarray) -> np.ndarray:
        """Add wear and markings to the image; returns the classes that it then shows."""
        shown = scenery.labels.copy()
        road = _where(scenery.labels, self._is_road)
        if self._wear is not None:
            self._wear.step(image, road, scenery.camera)
        paint = self._markings.step(is_marked, road, scenery.camera)
        if paint is not None:
            markings.paint(image, paint)
            shown[paint > 0.5] = self._is_marking.argmax()
        return shown

    def _paint_objects(self, image: np.ndarray, layers: list[ObjectLayer], scenery: Geometry, shown: np.ndarray) -> None:
        """Shade the ground, and lay the objects over it. `shown` has their classes already."""
        traffic = _where(shown, self._library.roles == Role.TRAFFIC)
        shade(image, scenery.roles, _where(scenery.labels, self._is_raised), traffic, scenery.camera.horizon)
        for layer in layers:
            image[layer.window] = cv2.blendLinear(layer.colors, image[layer.window], layer.alpha, 1 - layer.alpha)

    def _trunk_layers(self, frame: Geometry, trunks: np.ndarray, retrieval: Retrieval) -> list[ObjectLayer]:
        labels = values_of(frame.labels[trunks]).tolist()
        return [
            layer
            for label in labels
            for layer in solids(label, trunks & (frame.labels == label), trees.BARK * retrieval.light.color(label).mean())
        ]

    def _object_layers(self, frame: Geometry, instances: np.ndarray | None, retrieval: Retrieval) -> list[ObjectLayer]:
        """From back to front."""
        layers = []
        for label in classes_in(frame.labels):
            role = self._library.roles[label]
            if role not in OBJECTS or label in self._sprites:
                continue
            if role == Role.POLE or label not in self._library.candidates:
                layers += solids(label, frame.labels == label, retrieval.light.color(label))
            else:
                self._sprites[label] = Sprites(label, retrieval)
        for sprites in self._sprites.values():
            layers += sprites.step(frame, instances)
        return sorted(layers, key=lambda layer: layer.order)


def _where(labels: np.ndarray, is_wanted: np.ndarray) -> np.ndarray:
    """The mask of some classes, given as bool [256]."""
    return cv2.LUT(labels, is_wanted.view(np.uint8)).view(bool)


def _record(layer: ObjectLayer, labels: np.ndarray, flow: np.ndarray, frame: Geometry) -> None:
    """Enter an object's class and its motion where it is opaque."""
    is_opaque = layer.alpha > 0.5
    labels[layer.window][is_opaque] = layer.label
    if layer.into_previous_px is None:
        motion_px = frame.flow[layer.window]
    else:
        points_px = grid(*labels.shape)[layer.window] * labels.shape[1]
        motion_px = transformed(layer.into_previous_px, points_px) - points_px
    np.copyto(flow[layer.window], motion_px, where=is_opaque[..., None])
