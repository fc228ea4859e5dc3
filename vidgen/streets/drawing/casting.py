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
from vidgen.streets.library.index import NO_PHOTO, SILHOUETTE_CELLS, cut_sides
from vidgen.streets.library.retrieval import Retrieval, are_neighbors
from vidgen.streets.planning.egomotion import Geometry
from vidgen.streets.textures import Texture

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
_AVERTED_COST = 0.1
"""Of a sign or a traffic light that faces away."""
_REPEAT_COST = 0.15
_FALLBACK_COST = 0.1
_EXCLUDED_COST = 10.0
_VARIETY = 0.04
_NUM_RECENT = 6


@dataclass(frozen=True)
class ObjectView:
    """One picture of an object, in the video's light.

    Attributes:
        number: in the library.
        texture: with straight alpha as its fourth channel.
    """

    number: int
    texture: Texture


class Casting:
    """The choices for one class in one video.

    Attributes:
        is_signal: whether the class is that of traffic lights.
        is_green: what traffic lights are to show.
    """

    def __init__(self, label: int, retrieval: Retrieval) -> None:
        self._retrieval = retrieval
        self._library = retrieval.library
        self._index = retrieval.library.objects
        self._candidates = retrieval.library.candidates[label]
        kinds = lineage(retrieval.library.class_names[label])
        self.label = label
        self.is_signal = "traffic light" in kinds
        self.is_green = True
        self._recent: deque[int] = deque(maxlen=_NUM_RECENT)

    def choose(self, area: Component, frame: Geometry, replaced: int | None = None) -> ObjectView:
        """Choose an object for an area.

        Args:
            replaced: an object whose color it should have. That one is kept unless another is clearly better.
        """
        costs = self._costs_of_quality(area, frame) + self._costs_of_variety(replaced) + self._costs_of_shape(area, frame)
        costs += _EXCLUDED_COST * (self._candidates % 2)  # lettering must not be mirrored
        costs += _AVERTED_COST * (np.abs(self._index.headings[self._candidates]) <= 90)
        costs += _EXCLUDED_COST * np.array([self.shows_wrong_signal(number) for number in self._candidates.tolist()])
        self._recent.append(int(self._candidates[costs.argmin()]))
        return self.view(self._recent[-1])

    def view(self, number: int) -> ObjectView:
        """An object of the library."""
        cutout = self._library.cutout(number)
        colors = self._retrieval.light.relit_object(cv2.cvtColor(cutout, cv2.COLOR_RGBA2RGB), number)
        texture = Texture(np.dstack([colors, cutout[..., 3]]))
        return ObjectView(number, texture)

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
        wanted_cuts = cut_sides(area.box, size)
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

    def _costs_of_shape(self, area: Component, frame: Geometry) -> np.ndarray:
        """Return the costs of other proportions, of another bearing, and of a silhouette that misses the area."""
        numbers, index = self._candidates, self._index
        left, top, right, bottom = index.boxes[numbers].T
        stretch = np.log((right - left) / (bottom - top) * len(area.mask) / area.mask.shape[1])

        photos = index.photos[numbers]
        seen_at = (left + right) / 2 - self._library.photos.vanishing_points[photos, 0]
        other_bearing = np.abs(seen_at - frame.offset_of(area.box)) * (photos != NO_PHOTO)

        wanted = cv2.resize(area.mask * np.uint8(255), (SILHOUETTE_CELLS, SILHOUETTE_CELLS), interpolation=cv2.INTER_AREA)
        shared, united = (combine(index.silhouettes[numbers], wanted).sum(axis=(1, 2)) for combine in (np.minimum, np.maximum))
        return _STRETCH_COST * np.abs(stretch) + _BEARING_COST * other_bearing - shared / united.clip(min=1)
