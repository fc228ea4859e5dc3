"""Draws the plans of one shot: first the surfaces, then the road's markings, then the objects."""

from __future__ import annotations

from dataclasses import replace

import cv2
import numpy as np

from vidgen.imaging.areas import values_of
from vidgen.streets.drawing import markings, trees, trim
from vidgen.streets.drawing.contact_shadows import cast_shadows
from vidgen.streets.drawing.drawing import Drawing
from vidgen.streets.drawing.figures import Figures
from vidgen.streets.drawing.layers import ObjectLayer, Tier
from vidgen.streets.drawing.scenery import Scenery, fill_behind
from vidgen.streets.drawing.shading import shade
from vidgen.streets.drawing.shutter import expose
from vidgen.streets.drawing.solids import FURROWED, solids
from vidgen.streets.drawing.sprites import Sprites
from vidgen.streets.drawing.vehicles import Vehicles
from vidgen.streets.drawing.wear import Wear
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.planning.cleaning import specks_on_the_hood
from vidgen.streets.planning.distances import Distances
from vidgen.streets.planning.egomotion import Geometry
from vidgen.streets.planning.plan import Plan
from vidgen.streets.roles import OBJECTS, Role, classes_in, where_class, where_role


class Painter:
    """Holds the cards and the objects of one shot.

    Args:
        for_lighting: also draw `Surfaces`, and the normals and lamps of objects.
    """

    def __init__(self, retrieval: Retrieval, seed: int, *, for_lighting: bool) -> None:
        self._retrieval = retrieval
        self._library = library = retrieval.library
        self._for_lighting = for_lighting
        self._is_vehicle = library.is_kind_of("car")
        self._is_planned = library.is_kind_of("car", "person")
        self._is_marking = library.is_kind_of("lane marking")
        self._is_raised = library.is_kind_of("sidewalk", "terrain")
        self._is_road = library.is_kind_of("road") & (library.roles == Role.GROUND)
        self._distances = Distances(library.roles)
        self._vehicles = Vehicles(retrieval.light, seed, for_lighting=for_lighting)
        self._figures = Figures(retrieval.light, seed, for_lighting=for_lighting)
        self._scenery = Scenery(retrieval, for_lighting=for_lighting)
        self._sprites: dict[int, Sprites] = {}
        has_bare_roads = bool(self._is_marking.any())  # or else the photos' own markings and wear are part of the road
        self._wear = Wear(seed) if has_bare_roads else None
        self._markings = markings.Markings(adds_lanes=has_bare_roads)

    def draw(self, plan: Plan) -> Drawing:
        """Draw the next frame."""
        frame, retrieval = plan.geometry, self._retrieval
        is_marked = where_class(frame.labels, self._is_marking)
        is_hood = specks_on_the_hood(where_class(frame.labels, self._is_raised))  # a sidewalk across the road
        trunks = trees.trunks_in(where_role(frame.roles, Role.FOLIAGE), frame.camera.horizon)
        scenery = self._behind(frame, frame.objects | is_marked | is_hood | trunks)

        image, flow, surfaces = self._scenery.paint(scenery, frame.flow)
        shown = self._mark_road(image, scenery, is_marked)
        expose(image, flow, first_row=max(0, int(frame.camera.horizon * image.shape[1])))

        shade(image, scenery.roles, scenery.camera.horizon)
        cast_shadows(image, where_role(scenery.roles, Role.GROUND), plan)

        layers = self._traffic_layers(plan) + self._trunk_layers(frame, trunks, retrieval) + self._object_layers(plan, retrieval)
        _hide_poles(layers, shown.shape)
        ids = np.zeros(shown.shape, np.int32)
        for layer in layers:
            image[layer.window] = cv2.blendLinear(layer.colors, image[layer.window], layer.alpha, 1 - layer.alpha)
            _record(layer, shown, ids, flow, frame)
        return Drawing(plan, image, shown, flow, ids, scenery, self._distances.step(plan), layers, surfaces)

    def _behind(self, frame: Geometry, hidden: np.ndarray) -> Geometry:
        """The frame with its surfaces continued behind some pixels."""
        if not hidden.any():
            return frame
        labels = fill_behind(frame.labels, hidden, holes=hidden)
        if hidden[::2, ::2].all() and frame.objects.any():
            labels[:] = self._is_road.argmax()
        return replace(frame, labels=labels, roles=cv2.LUT(labels, self._library.roles))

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

    def _traffic_layers(self, plan: Plan) -> list[ObjectLayer]:
        """Draw the vehicles, and then the figures, which they hide only where the labels agree."""
        layers, labels = self._vehicles.step(plan), plan.geometry.labels
        vehicles = np.zeros(labels.shape, bool)
        for layer in layers if plan.figures else ():
            vehicles[layer.window] |= (layer.alpha > 0.5) & where_class(labels[layer.window], self._is_vehicle)
        return layers + self._figures.step(plan, vehicles)

    def _trunk_layers(self, frame: Geometry, trunks: np.ndarray, retrieval: Retrieval) -> list[ObjectLayer]:
        labels = values_of(frame.labels[trunks]).tolist()
        return [
            layer
            for label in labels
            for layer in solids(label, trunks & (frame.labels == label), trees.BARK * retrieval.light.color(label).mean(), FURROWED)
        ]

    def _object_layers(self, plan: Plan, retrieval: Retrieval) -> list[ObjectLayer]:
        """Draw poles, signs and traffic lights, from back to front."""
        frame, layers = plan.geometry, []
        for label in classes_in(frame.labels):
            role = self._library.roles[label]
            if role not in OBJECTS or label in self._sprites or self._is_planned[label]:
                continue
            if role == Role.POLE or label not in self._library.candidates:
                layers += solids(label, frame.labels == label, retrieval.light.color(label))
            else:
                self._sprites[label] = Sprites(label, retrieval, for_lighting=self._for_lighting)
        for sprites in self._sprites.values():
            layers += sprites.step(plan)
        return sorted(layers, key=lambda layer: layer.order)


def _hide_poles(layers: list[ObjectLayer], size: tuple[int, ...]) -> None:
    """Erase poles and trunks where the mesh of a nearer vehicle reaches beyond its label. Vehicles come first in the layers."""
    feet_px = np.zeros(size, np.int16)
    for layer in layers:
        tier, foot_px = layer.order
        if tier == Tier.VEHICLES:
            feet_px[layer.window][layer.alpha > 0.5] = np.clip(foot_px, 0, size[0])
        elif tier == Tier.POLES:
            layer.alpha[feet_px[layer.window] > foot_px] = 0


def _record(layer: ObjectLayer, labels: np.ndarray, ids: np.ndarray, flow: np.ndarray, frame: Geometry) -> None:
    """Enter an object's class, identity and motion where it is opaque."""
    is_opaque = layer.alpha > 0.5
    labels[layer.window][is_opaque] = layer.label
    ids[layer.window][is_opaque] = layer.identity or 0
    motion_px = frame.flow[layer.window] if layer.flow is None else layer.flow
    cv2.copyTo(motion_px, is_opaque.view(np.uint8), flow[layer.window])
