"""The canvas of a street: pieces of photos, laid where a label map asks for them. A generator makes a filmed frame of it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.imaging.areas import values_of
from vidgen.imaging.masks import nearest_filled
from vidgen.streets.drawing import markings, trees, trim
from vidgen.streets.drawing.cards import CELL_PX
from vidgen.streets.drawing.layers import ObjectLayer
from vidgen.streets.drawing.solids import FURROWED, solids
from vidgen.streets.drawing.sprites import Sprites
from vidgen.streets.drawing.surfaces import Surface
from vidgen.streets.drawing.vehicles import Vehicles, cast_shadows
from vidgen.streets.drawing.wear import Wear
from vidgen.streets.library import Library, fleet
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.lighting.daylight import Daylight, graded
from vidgen.streets.lighting.shading import shade
from vidgen.streets.lighting.shutter import expose
from vidgen.streets.planning.cleaning import specks_on_the_hood
from vidgen.streets.planning.egomotion import Geometry
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.planner import Planner
from vidgen.streets.roles import OBJECTS, Role, classes_in, where_class, where_role


@dataclass(frozen=True)
class PaintedCanvas:
    """A canvas, and what a generator needs to know about it.

    Attributes:
        image: uint8 [H,W,3].
        labels: the classes that it shows, uint8 [H,W]; objects have the outlines that they were drawn with.
        flow: how its surfaces and objects have moved: float32 [H,W,2], pixels into the previous canvas.
        is_cut: whether a shot begins here.
        ids: the identity of the vehicle at each pixel, int32 [H,W]; 0 elsewhere.
    """

    image: np.ndarray
    labels: np.ndarray
    flow: np.ndarray
    is_cut: bool
    ids: np.ndarray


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
        self._planner = Planner(library.class_names, fleet.shapes(), seed)
        self._is_vehicle = library.is_kind_of("car")
        self._retrieval: Retrieval | None = None
        self._is_marking = library.is_kind_of("lane marking")
        self._is_raised = library.is_kind_of("sidewalk", "terrain")
        self._is_road = library.is_kind_of("road") & (library.roles == Role.GROUND)

    def step(self, labels: np.ndarray, instances: np.ndarray | None = None) -> PaintedCanvas:
        """Paint the next label map, int [H,W]. `instances` tell touching objects apart; their ids may change between frames."""
        plan = self._planner.push(self._substitute(labels), instances)
        assert plan is not None
        return self.draw(plan)

    def stream(self, maps: Iterable[tuple[np.ndarray, np.ndarray | None]], look_ahead: int) -> Iterator[PaintedCanvas]:
        """Paint a whole video of labels and instances, reading some frames ahead. With none, it equals `step` for each."""
        planner = Planner(self._library.class_names, fleet.shapes(), self._seed, look_ahead)
        for labels, instances in maps:
            if plan := planner.push(self._substitute(labels), instances):
                yield self.draw(plan)
        yield from map(self.draw, planner.finish())

    def draw(self, plan: Plan) -> PaintedCanvas:
        """Paint the next planned frame."""
        frame = plan.geometry
        retrieval = self._retrieval = self._retrieval or Retrieval(self._library, frame, self._seed, self._own)
        if frame.is_cut:
            self._start_shot(retrieval)
        is_marked = where_class(frame.labels, self._is_marking)
        is_hood = specks_on_the_hood(where_class(frame.labels, self._is_raised))  # a sidewalk across the road
        trunks = trees.trunks_in(where_role(frame.roles, Role.FOLIAGE), frame.camera.horizon)
        scenery = self._behind(frame, frame.objects | is_marked | is_hood | trunks)

        image, flow = self._paint_surfaces(scenery, frame.flow, retrieval)
        shown = self._mark_road(image, scenery, is_marked)
        expose(image, flow, first_row=max(0, int(frame.camera.horizon * image.shape[1])))

        layers = self._vehicles.step(plan) + self._trunk_layers(frame, trunks, retrieval) + self._object_layers(plan, retrieval)
        ids = np.zeros(shown.shape, np.int32)
        for layer in layers:
            _record(layer, shown, ids, flow, frame)
        cast_shadows(image, where_role(scenery.roles, Role.GROUND), plan)
        self._paint_objects(image, layers, scenery, shown)

        if self._daylight is not None:
            image = graded(image, shown, frame, self._daylight, retrieval)
        return PaintedCanvas(image, shown, flow, frame.is_cut, ids)

    def _substitute(self, labels: np.ndarray) -> np.ndarray:
        return cv2.LUT(labels.astype(np.uint8, copy=False), self._library.substitutes)

    def _start_shot(self, retrieval: Retrieval) -> None:
        self._vehicles = Vehicles(retrieval.light, self._seed)
        self._surfaces: dict[int, Surface] = {}
        self._sprites: dict[int, Sprites] = {}
        has_bare_roads = bool(self._is_marking.any())  # or else the photos' own markings and wear are part of the road
        self._wear = Wear(self._seed) if has_bare_roads else None
        self._markings = markings.Markings(adds_lanes=has_bare_roads)

    def _behind(self, frame: Geometry, hidden: np.ndarray) -> Geometry:
        """The frame with its surfaces continued behind some pixels."""
        if not hidden.any():
            return frame
        labels = _fill_behind(frame.labels, hidden, holes=hidden)
        if hidden[::2, ::2].all() and frame.objects.any():
            labels[:] = self._is_road.argmax()
        return replace(frame, labels=labels, roles=cv2.LUT(labels, self._library.roles))

    def _paint_surfaces(self, scenery: Geometry, camera_flow: np.ndarray, retrieval: Retrieval) -> tuple[np.ndarray, np.ndarray]:
        """Their image and their flow."""
        height, width = scenery.labels.shape
        for label in classes_in(scenery.labels):
            if label not in self._surfaces and self._library.roles[label] not in (*OBJECTS, Role.VOID):
                self._surfaces[label] = Surface(label, retrieval)
        image: np.ndarray = np.zeros((height, width, 3), np.uint8)
        cell_flow = camera_flow[::CELL_PX, ::CELL_PX].copy()
        crowns = where_role(scenery.roles, Role.FOLIAGE)
        depth = trees.depth_into(crowns, behind=where_role(scenery.roles, Role.SKY, Role.WALL))
        behind_crowns = _fill_behind(scenery.labels, crowns, holes=crowns & (depth <= 1))
        leaves = np.zeros_like(image)
        for label, surface in self._surfaces.items():
            if self._library.roles[label] == Role.FOLIAGE:
                surface.draw(leaves, cell_flow, scenery.labels, scenery)
            else:
                surface.draw(image, cell_flow, behind_crowns, scenery)
        sky = where_role(scenery.roles, Role.SKY)
        for label, disparities in scenery.stixels.items():
            if self._library.is_house[label]:
                trim.draw_roofs(image, scenery.labels == label, sky, disparities, retrieval.light.color(label))
        if crowns.any():
            alpha = trees.leaf_alpha(leaves, depth)
            image = cv2.blendLinear(leaves, image, alpha, 1 - alpha)
        trim.soften_skyline(image, sky)
        flow = cv2.resize(cell_flow, None, fx=CELL_PX, fy=CELL_PX)[:height, :width]
        return image, np.ascontiguousarray(flow)

    def _mark_road(self, image: np.ndarray, scenery: Geometry, is_marked: np.ndarray) -> np.ndarray:
        """Add curbs, wear and markings to the image; returns the classes that it then shows."""
        shown = scenery.labels.copy()
        road = where_class(scenery.labels, self._is_road)
        trim.draw_curbs(image, road, where_class(scenery.labels, self._is_raised), scenery.camera.horizon)
        if self._wear is not None:
            self._wear.step(image, road, scenery.camera)
        paint = self._markings.step(is_marked, road, scenery.camera)
        if paint is not None:
            markings.paint(image, paint)
            shown[paint > 0.5] = self._is_marking.argmax()
        return shown

    def _paint_objects(self, image: np.ndarray, layers: list[ObjectLayer], scenery: Geometry, shown: np.ndarray) -> None:
        """Shade the ground, and lay the objects over it. `shown` has their classes already."""
        traffic = where_class(shown, (self._library.roles == Role.TRAFFIC) & ~self._is_vehicle)
        shade(image, scenery.roles, traffic, scenery.camera.horizon)
        for layer in layers:
            image[layer.window] = cv2.blendLinear(layer.colors, image[layer.window], layer.alpha, 1 - layer.alpha)

    def _trunk_layers(self, frame: Geometry, trunks: np.ndarray, retrieval: Retrieval) -> list[ObjectLayer]:
        labels = values_of(frame.labels[trunks]).tolist()
        return [
            layer
            for label in labels
            for layer in solids(label, trunks & (frame.labels == label), trees.BARK * retrieval.light.color(label).mean(), FURROWED)
        ]

    def _object_layers(self, plan: Plan, retrieval: Retrieval) -> list[ObjectLayer]:
        """Draw all objects but vehicles, from back to front."""
        frame, layers = plan.geometry, []
        for label in classes_in(frame.labels):
            role = self._library.roles[label]
            if role not in OBJECTS or label in self._sprites or self._is_vehicle[label]:
                continue
            if role == Role.POLE or label not in self._library.candidates:
                layers += solids(label, frame.labels == label, retrieval.light.color(label))
            else:
                self._sprites[label] = Sprites(label, retrieval)
        for sprites in self._sprites.values():
            layers += sprites.step(plan)
        return sorted(layers, key=lambda layer: layer.order)


def _fill_behind(labels: np.ndarray, hidden: np.ndarray, holes: np.ndarray) -> np.ndarray:
    """Give holes the nearest class that is not hidden. Little of it will show, so it is found at half the size."""
    if not holes.any():
        return labels
    coarse = nearest_filled(labels[::2, ::2], known=~hidden[::2, ::2])
    return cv2.copyTo(cv2.resize(coarse, labels.shape[::-1], interpolation=cv2.INTER_NEAREST), holes.view(np.uint8), labels.copy())


def _record(layer: ObjectLayer, labels: np.ndarray, ids: np.ndarray, flow: np.ndarray, frame: Geometry) -> None:
    """Enter an object's class, identity and motion where it is opaque."""
    is_opaque = layer.alpha > 0.5
    labels[layer.window][is_opaque] = layer.label
    ids[layer.window][is_opaque] = layer.identity or 0
    motion_px = frame.flow[layer.window] if layer.flow is None else layer.flow
    cv2.copyTo(motion_px, is_opaque.view(np.uint8), flow[layer.window])
