"""Chooses the object of a library that is to play an area of a label map, by shape, place, light and resolution.

All costs are relative to 1 for a silhouette that misses the area.
"""

from __future__ import annotations

import functools
from collections import deque
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.imaging.masks import Component
from vidgen.media.label_names import lineage
from vidgen.streets.drawing.lamps import LENS_PURITY
from vidgen.streets.drawing.placement import log_aspect, overlaps, proposals
from vidgen.streets.library.index import NO_PHOTO, cut_sides
from vidgen.streets.library.retrieval import Retrieval, are_neighbors
from vidgen.streets.planning.egomotion import Geometry
from vidgen.streets.roles import Role
from vidgen.streets.textures import OPAQUE, Texture

_USUAL_ASPECTS = {"bicycle": 0.6, "person": 0.35}
"""Width over height from behind, by the nearest of these in a class's lineage."""
_EXPECTED_GROWTH, _SMALL_OBJECT = 3.0, 0.04
"""An object is chosen to stay sharp at this many times its size, and a far one as if it had at least this many frame widths."""
_BLUR_COST = 0.15
"""Of too little resolution, by a factor of e."""
_CUT_COST = 0.2
"""Of each side on which the photo's edge cuts it."""
_STRETCH_COST = 0.4
"""Of other proportions, by a factor of e."""
_BEARING_COST = 0.6
"""Of having been seen a frame width farther to the side."""
_ODD_BOX_COST = 0.4
"""Of a box whose proportions are unusual at its place, by a factor of e."""
_LOW_ROOF_COST = 0.1
"""Of a roof that is lower than the camera by the object's own height."""
_AVERTED_COST = 0.1
"""Of a sign or a traffic light that faces away."""
_REPEAT_COST = 0.15
_FALLBACK_COST = 0.1
_EXCLUDED_COST = 10.0
_VARIETY = 0.04
_NUM_RECENT, _SHORTLIST = 6, 256


@dataclass(frozen=True)
class ObjectView:
    """One picture of an object, in the video's light.

    Attributes:
        number: in the library.
        texture: with straight alpha as its fourth channel.
        heading: see `ObjectIndex`; NaN if unknown.
    """

    number: int
    texture: Texture
    silhouette: np.ndarray
    heading: float


class Casting:
    """The choices for one class in one video.

    Attributes:
        is_traffic: whether the class moves by itself; it then either `walks` (or rides) or `has_wheels`.
        is_green: what traffic lights are to show.
    """

    def __init__(self, label: int, retrieval: Retrieval) -> None:
        self._retrieval = retrieval
        self._library = retrieval.library
        self._index = retrieval.library.objects
        self._candidates = retrieval.library.candidates[label]
        kinds = lineage(retrieval.library.class_names[label])
        self.label = label
        self.is_traffic = bool(retrieval.library.roles[label] == Role.TRAFFIC)
        self.walks = "person" in kinds and "bicycle" not in kinds
        self.has_wheels = self.is_traffic and not self.walks
        self._usual_aspect = next((_USUAL_ASPECTS[kind] for kind in kinds if kind in _USUAL_ASPECTS), 1.0)
        self.is_signal = "traffic light" in kinds
        self.is_green = True
        self._recent: deque[int] = deque(maxlen=_NUM_RECENT)

    def choose(
        self, area: Component, frame: Geometry, is_oncoming: bool, replaced: int | None = None
    ) -> tuple[ObjectView, np.ndarray]:
        """An object for an area, and its box in pixels. For traffic, it is the area's nearest object with its hidden parts.

        Args:
            is_oncoming: whether it should show its front.
            replaced: an object whose color it should have. That one is kept unless another is clearly better.
        """
        width = frame.labels.shape[1]
        costs = self._costs_of_quality(area, frame) + self._costs_of_variety(replaced)
        if self.is_traffic:
            points_right = (frame.offset_of(area.box) < 0) != is_oncoming  # along the road
            costs += self._costs_of_traffic(is_oncoming, points_right)
            boxes_px = proposals(area, self._usual_aspect, frame.camera.horizon * width)
        else:
            costs += _EXCLUDED_COST * (self._candidates % 2)  # lettering must not be mirrored
            costs += _AVERTED_COST * (np.abs(self._index.headings[self._candidates]) <= 90)
            costs += _EXCLUDED_COST * np.array([self.shows_wrong_signal(number) for number in self._candidates.tolist()])
            boxes_px = area.box[None]
        shortlist = costs.argsort()[:_SHORTLIST]
        shortlist = shortlist[costs[shortlist] < costs.min() + _EXCLUDED_COST / 2]
        numbers = self._candidates[shortlist]
        costs = costs[shortlist] + self._costs_of_places(numbers, boxes_px / width, frame)
        costs -= overlaps(self._index.silhouettes[numbers], boxes_px, area, ~frame.objects)
        best_box, best = divmod(int(costs.argmin()), len(numbers))
        self._recent.append(int(numbers[best]))
        return self.view(int(numbers[best])), boxes_px[best_box]

    def view(self, number: int) -> ObjectView:
        """An object of the library."""
        cutout = self._library.cutout(number)
        colors = self._retrieval.light.relit_object(cv2.cvtColor(cutout, cv2.COLOR_RGBA2RGB), number)
        texture = Texture(np.dstack([colors, cutout[..., 3]]))
        return ObjectView(number, texture, cutout[..., 3] > OPAQUE, float(self._index.headings[number]))

    def shows_wrong_signal(self, number: int) -> bool:
        """Whether an object is a traffic light of the wrong color, while the library has one of the right color."""
        return self.is_signal and self._signals.get(number) is (not self.is_green) and self.is_green in self._signals.values()

    @functools.cached_property
    def _signals(self) -> dict[int, bool]:
        """Whether each rendered traffic light with a lit lamp is green."""
        signals = {}
        for number in self._candidates[self._index.photos[self._candidates] == NO_PHOTO].tolist():
            red, green, *_ = cv2.split(self._library.cutout(number).astype(np.int16))
            if np.abs(green - red).max() > LENS_PURITY:
                signals[number] = bool((green - red).max() > LENS_PURITY)
        return signals

    def _costs_of_quality(self, area: Component, frame: Geometry) -> np.ndarray:
        """For light, resolution and wholeness."""
        numbers, size = self._candidates, frame.labels.shape
        photos = self._index.photos[numbers]
        light = np.where(photos == NO_PHOTO, 0, self._retrieval.photo_costs[photos] / 2)
        wanted_px = _EXPECTED_GROWTH * (area.num_pixels**0.5 + _SMALL_OBJECT * size[1])
        blur = np.log(wanted_px / self._index.sides_px[numbers]).clip(min=0)
        wanted_cuts = cut_sides(area.box, size) & (not self.is_traffic)
        cuts = (self._index.cut_sides[numbers] != wanted_cuts).sum(axis=1)
        return light + _BLUR_COST * blur + _CUT_COST * cuts + _FALLBACK_COST * self._library.is_fallback_object[numbers]

    def _costs_of_variety(self, replaced: int | None) -> np.ndarray:
        """For having been chosen lately, or for not resembling the object that it replaces."""
        numbers, index = self._candidates, self._index
        identities, places = np.unique(index.identities[numbers], return_inverse=True)
        costs = self._retrieval.random.normal(0, _VARIETY, len(identities))[places]
        if replaced is not None:
            costs += np.abs(index.log_colors[numbers] - index.log_colors[replaced]).mean(axis=1)
            return costs - _REPEAT_COST * (numbers == replaced)
        recent, photos = list(self._recent), index.photos[numbers, None]
        is_same = index.identities[numbers, None] == index.identities[recent]
        may_be_same = (photos != NO_PHOTO) & are_neighbors(photos, index.photos[recent])
        return costs + _REPEAT_COST * (is_same | may_be_same).any(axis=1)

    def _costs_of_traffic(self, is_oncoming: bool, points_right: bool) -> np.ndarray:
        """For facing another way, or else for an odd shape: those are groups, or half hidden."""
        known = self._index.headings[self._candidates]
        shows_other_end = np.abs(known) < 90 if is_oncoming else np.abs(known) > 90
        points_other_way = (known > 0) != points_right
        is_wrong = shows_other_end | (points_other_way & (known % 180 > 0))
        shapes = self._index.silhouettes[self._candidates] > OPAQUE
        oddness = (shapes != (shapes.mean(axis=0) > 0.5)).mean(axis=(1, 2))
        return np.where(np.isnan(known), oddness, _EXCLUDED_COST * is_wrong)

    def _costs_of_places(self, numbers: np.ndarray, boxes: np.ndarray, frame: Geometry) -> np.ndarray:
        """For K objects in P boxes of positions, [P,K]."""
        index = self._index
        middle, horizon = frame.camera.vanishing_point
        offsets = boxes[:, ::2].mean(axis=1) - middle
        stretch = log_aspect(index.boxes[numbers]) - log_aspect(boxes)[:, None]

        photos = index.photos[numbers]
        seen_at = index.boxes[numbers, ::2].mean(axis=1) - self._library.photos.vanishing_points[photos, 0]
        other_bearing = np.abs(seen_at - offsets[:, None]) * (photos != NO_PHOTO)

        # Traffic is about as high as the camera, and mostly points along the road: the farther aside, the wider it looks.
        low_roof = (boxes[:, 1] - horizon).clip(min=0) / (boxes[:, 3] - boxes[:, 1])
        odd_box = (log_aspect(boxes) - np.log(self._usual_aspect) - np.abs(offsets)) ** 2
        of_boxes = _ODD_BOX_COST * odd_box + _LOW_ROOF_COST * low_roof
        return _STRETCH_COST * np.abs(stretch) + _BEARING_COST * other_bearing + of_boxes[:, None]
