"""Draws the plans of one shot: first the scenery, then the objects."""

from dataclasses import replace

import cv2
import numpy as np

from vidgen.media.label_roles import Role, where_class, where_role
from vidgen.streets.drawing.contact_shadows import cast_shadows
from vidgen.streets.drawing.drawing import Drawing
from vidgen.streets.drawing.figures import Figures
from vidgen.streets.drawing.fixtures import FixturePainter
from vidgen.streets.drawing.geometry import SceneryGeometry
from vidgen.streets.drawing.layers import ObjectLayer, Tier
from vidgen.streets.drawing.scenery import Scenery
from vidgen.streets.drawing.vehicles import Vehicles
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.world.skyline import with_steady_skyline


class Painter:
    """Holds the looks of the scenery and the objects of one shot.

    Args:
        for_lighting: also draw `Surfaces`, and the normals and lamps of objects.
    """

    def __init__(self, retrieval: Retrieval, seed: int, *, for_lighting: bool) -> None:
        self._legend = retrieval.library.legend
        self._is_vehicle = retrieval.library.is_kind_of("car")
        self._vehicles = Vehicles(retrieval.light, seed, for_lighting=for_lighting)
        self._figures = Figures(retrieval.light, seed, for_lighting=for_lighting)
        self._scenery = Scenery(retrieval, for_lighting=for_lighting)
        self._fixtures = FixturePainter(retrieval, for_lighting=for_lighting)

    def draw(self, plan: Plan) -> Drawing:
        """Draw the next frame."""
        plan = replace(plan, geometry=with_steady_skyline(plan.geometry, plan.world, self._legend.roles))
        geometry = SceneryGeometry(plan, self._legend)
        image, shown, surfaces = self._scenery.paint(plan, geometry)
        cast_shadows(image, where_role(geometry.frame.roles, Role.GROUND), plan)

        flow = geometry.flow()
        layers = self._traffic_layers(plan) + self._fixtures.step(plan)
        _hide_poles(layers, shown.shape)
        ids = np.zeros(shown.shape, np.int32)
        for layer in layers:
            image[layer.window] = cv2.blendLinear(layer.colors, image[layer.window], layer.alpha, 1 - layer.alpha)
            _record(layer, shown, ids, flow)
        return Drawing(plan, image, shown, flow, ids, geometry, layers, surfaces)

    def _traffic_layers(self, plan: Plan) -> list[ObjectLayer]:
        """Draw the vehicles, and then the figures, which they hide only where the labels agree."""
        layers, labels = self._vehicles.step(plan), plan.geometry.labels
        vehicles = np.zeros(labels.shape, bool)
        for layer in layers if plan.figures else ():
            vehicles[layer.window] |= (layer.alpha > 0.5) & where_class(labels[layer.window], self._is_vehicle)
        return layers + self._figures.step(plan, vehicles)


def _hide_poles(layers: list[ObjectLayer], size: tuple[int, ...]) -> None:
    """Erase poles and trunks where the mesh of a nearer vehicle reaches beyond its label. Vehicles come first in the layers."""
    feet_px = np.zeros(size, np.int16)
    for layer in layers:
        tier, foot_px = layer.order
        if tier == Tier.VEHICLES:
            feet_px[layer.window][layer.alpha > 0.5] = np.clip(foot_px, 0, size[0])
        elif tier == Tier.POLES:
            layer.alpha[feet_px[layer.window] > foot_px] = 0


def _record(layer: ObjectLayer, labels: np.ndarray, ids: np.ndarray, flow: np.ndarray) -> None:
    """Enter an object's class, identity and motion where it is opaque."""
    is_opaque = layer.alpha > 0.5
    labels[layer.window][is_opaque] = layer.label
    ids[layer.window][is_opaque] = layer.identity or 0
    if layer.flow is not None:
        cv2.copyTo(layer.flow, is_opaque.view(np.uint8), flow[layer.window])
