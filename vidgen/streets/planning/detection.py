"""Finds the vehicles of one label map at a reduced size: its instances, and the areas that no instance divides."""

import functools
import math
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component
from vidgen.media.imaging.run_lengths import RunLengths
from vidgen.media.label_roles import OBJECTS, classes_in, where_class, where_role
from vidgen.models.geometry.instances import Instance, instances_in, shift, sparse_components
from vidgen.streets.planning.tangents import BORDER, IN_FRONT, UNDIVIDED, foot_rows

MIN_PIXELS = 12
MAX_WIDTH_PX = 512
"""Vehicles and scenery are planned on maps of at most this width."""
_MAX_OCCLUDER = 0.06
"""Frame widths of poles and people behind which an area goes on."""


@dataclass(frozen=True)
class Detections:
    """The vehicles of a frame. What only key frames need is worked out on demand.

    Attributes:
        labels, ids: [h,w].
        vehicles, hood: bool [h,w].
    """

    labels: np.ndarray
    ids: np.ndarray | None
    vehicles: np.ndarray
    hood: np.ndarray
    roles_by_label: np.ndarray

    @functools.cached_property
    def instances(self) -> list[Instance]:
        """The vehicles that the ids tell apart."""
        found = [] if self.ids is None else instances_in(self.vehicles, self.ids, cv2.LUT(self.labels, self.roles_by_label))
        return [area for area in found if area.num_pixels >= MIN_PIXELS]

    @functools.cached_property
    def undivided(self) -> np.ndarray:
        """Where vehicles have no instance, bool [h,w]."""
        return self.feet_px == UNDIVIDED

    @functools.cached_property
    def feet_px(self) -> np.ndarray:
        """The `foot_rows` of everything, int16 [h,w]."""
        roles = cv2.LUT(self.labels, self.roles_by_label)
        feet_px = foot_rows(roles)
        feet_px[where_role(roles, *OBJECTS) | _with_holes_filled(self.vehicles) | self.hood] = IN_FRONT
        border_px = math.ceil(BORDER * roles.shape[1])
        feet_px[:, :border_px] = feet_px[:, -border_px:] = IN_FRONT
        feet_px[self.vehicles] = UNDIVIDED
        for area in self.instances:  # of two that are abreast, either may hide the other
            feet_px[area.window][area.mask] = area.box[3] + len(area.mask) // 6
        return feet_px

    def label_of(self, area: Component) -> int:
        """Return the most common class of an area."""
        return int(np.bincount(self.labels[area.window][area.mask]).argmax())

    def areas_in(self, mask: np.ndarray) -> list[Component]:
        """Return the connected areas of each class within a mask. They go on behind poles and people."""
        whole = Component.of(mask)
        if not whole.mask.size:
            return []
        labels, is_occluder = self.labels[whole.window], self.feet_px[whole.window] == IN_FRONT
        across = np.ones((1, 1 | int(_MAX_OCCLUDER * mask.shape[1])), np.uint8)
        areas = []
        for label in classes_in(labels[whole.mask]):
            own = whole.mask & (labels == label)
            is_between = cv2.morphologyEx(own.view(np.uint8), cv2.MORPH_CLOSE, across).view(bool)
            for group in sparse_components(own | (is_between & is_occluder), MIN_PIXELS):
                areas += shift([Component.of(group.mask & own[group.window])], group.box + whole.box)
        return [area for area in areas if area.num_pixels >= MIN_PIXELS]

    def exposed_share(self, silhouette: Component, *, on_vehicles: bool = True) -> float:
        """Measure how much of a silhouette lies where the labels show what would be behind it, with or without vehicles."""
        if not silhouette.num_pixels:
            return 1.0
        _, top, _, height = cv2.boundingRect(silhouette.mask.view(np.uint8))  # its box also spans what lies beside the frame
        foot_px = silhouette.box[1] + top + height
        is_behind = self.feet_px[silhouette.window] < math.ceil(foot_px - height / 8)
        if not on_vehicles:
            is_behind &= ~self.vehicles[silhouette.window]
        return int(np.count_nonzero(is_behind & silhouette.mask)) / silhouette.num_pixels


class PackedDetections:
    """`Detections` that take little memory, while they wait in the look-ahead."""

    def __init__(self, found: Detections) -> None:
        self._masks = RunLengths(found.labels), RunLengths(found.vehicles), RunLengths(found.hood)
        self._ids = None if found.ids is None else RunLengths(found.ids)
        self._roles_by_label = found.roles_by_label

    def unpack(self) -> Detections:
        """Return them with their maps."""
        labels, vehicles, hood = (runs.decode() for runs in self._masks)
        return Detections(labels, None if self._ids is None else self._ids.decode(), vehicles, hood, self._roles_by_label)


def detect(
    labels: np.ndarray, ids: np.ndarray | None, hood: np.ndarray, roles_by_label: np.ndarray, is_vehicle: np.ndarray
) -> Detections:
    """Find the classes `is_vehicle`, bool [256], in maps [H,W] of labels and instances. The own hood hides them."""
    factor = min(1, MAX_WIDTH_PX / labels.shape[1])
    size = round(factor * labels.shape[1]), max(1, round(factor * len(labels)))

    def reduce(values: np.ndarray) -> np.ndarray:
        return cv2.resize(values, size, interpolation=cv2.INTER_NEAREST_EXACT)

    labels, hood = reduce(labels), reduce(hood.view(np.uint8)).view(bool)
    return Detections(labels, None if ids is None else reduce(ids), where_class(labels, is_vehicle), hood, roles_by_label)


def _with_holes_filled(vehicles: np.ndarray) -> np.ndarray:
    """Close the windows of a mask, through which simulators label the background."""
    contours, _ = cv2.findContours(vehicles.view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    return cv2.drawContours(vehicles.astype(np.uint8), contours, -1, (1,), cv2.FILLED).view(bool)


def silhouette_of(polygon_px: np.ndarray, size: tuple[int, ...]) -> Component:
    """Fill a convex polygon, as far as it lies in a frame of `size`."""
    box = np.concatenate([polygon_px.min(axis=0), polygon_px.max(axis=0) + 1]).clip(0, size[::-1] * 2)
    mask = np.zeros((box[3] - box[1], box[2] - box[0]), np.uint8)
    if mask.size:
        cv2.fillConvexPoly(mask, polygon_px - box[:2], (1,))
    return Component(box, mask.view(bool))
