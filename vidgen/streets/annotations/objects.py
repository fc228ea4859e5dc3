"""Decides which objects a frame shows, and which track each belongs to. Drawn and filmed streets both use it.

    classes and ids -> `find_objects` -> `Tracks.step`, in each frame -> `Tracks.numbers`, at the end of the video

The ids are the planner's, or those of a user's instance maps. The latter may give the background any value, may disagree with
the classes, and may be numbered anew in each frame.
"""

import itertools
from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.media.imaging.areas import FIRST_OBJECT, values_of
from vidgen.media.imaging.association import associate, box_overlaps, mask_overlaps
from vidgen.media.imaging.masks import Component, grown
from vidgen.media.imaging.motion import warp
from vidgen.streets.annotations.formats import CLASS_NAMES, THINGS

_NO_ID = -1
_BACKGROUND_SHARE = 0.9
"""An id that covers this share of the scenery is the map's only value for "no object"."""
_KINDS = {"person": "human", "rider": "human", "motorcycle": "two-wheeler", "bicycle": "two-wheeler"}
"""Segmenters confuse the classes of one kind within an object. All other classes are vehicles."""
_STRAY_SHARE = 0.05
"""Pixels of another class are stray if they are fewer than this share of the object that they touch."""
_MIN_IOU = 0.3
"""An object continues a track with this overlap, as in SORT."""
_SURE_IOU, _SURE_AREA_PX = 0.5, 100
"""An object of this size that overlaps its predecessor so much is certainly the same."""
_MEMORY_S = 0.5
"""A track may be missing for this long."""
_MAX_CHANGES_PER_ID = 0.1
"""Up to this rate, apparent changes of ids are put down to errors of the optical flow."""


class FrameObject(NamedTuple):
    """An object with its class of Cityscapes. Without an id, it is the crowd of all pixels of the class that no object has."""

    label: int
    id: int | None
    area: Component


def find_objects(classes: np.ndarray, ids: np.ndarray) -> list[FrameObject]:
    """Divide the people and vehicles of a label map [H,W] by a map of ids. Each object has one class; crowds come first."""
    is_thing = classes >= THINGS.start
    ids = np.where(is_thing & ~_is_background(classes, ids), ids, np.int64(_NO_ID))
    objects = []
    for number in values_of(ids).tolist():
        if number != _NO_ID:
            objects += _split_by_class(number, Component.of(ids == number), classes)

    unclaimed = classes.copy()
    for one in objects:
        unclaimed[one.area.window][one.area.mask] = 0
    crowded = [label for label in values_of(unclaimed).tolist() if label in THINGS]
    return [FrameObject(label, None, Component.of(unclaimed == label)) for label in crowded] + objects


def _is_background(classes: np.ndarray, ids: np.ndarray) -> np.ndarray:
    """Find the pixels whose id means "no object", by looking at the ids that the scenery has."""
    is_scenery = classes < THINGS.start
    in_scenery, in_things = ids[is_scenery], ids[~is_scenery]
    most = _BACKGROUND_SHARE * in_scenery.size
    background = [one for one in values_of(in_things) if (in_scenery == one).sum() > min((in_things == one).sum(), most)]

    # Cityscapes gives scenery and crowds the id of their class.
    has_class_ids = ids.max() >= FIRST_OBJECT or np.count_nonzero(in_scenery == classes[is_scenery]) > most
    # Where another value stands for the background, objects may count from 0.
    has_one_background = in_scenery.size and np.count_nonzero(in_scenery == np.median(in_scenery)) > most
    if not has_one_background:
        background.append(0)
    return np.isin(ids, background) | (has_class_ids & (ids == classes))


def _split_by_class(number: int, area: Component, classes: np.ndarray) -> list[FrameObject]:
    """List the objects that share an id, such as a rider and a bicycle. Mislabeled patches of an object are left out."""
    within = classes[area.window]
    labels, counts = np.unique(within[area.mask], return_counts=True)
    masks: dict[int, np.ndarray] = {}
    for label in labels[np.argsort(-counts, kind="stable")].tolist():
        mask = area.mask & (within == label)
        touched = [other for other in masks if (grown(mask, 1) & masks[other]).any()]
        if not any(_kind(other) == _kind(label) or mask.sum() < _STRAY_SHARE * masks[other].sum() for other in touched):
            masks[label] = mask
    parts = {label: Component.of(mask) for label, mask in masks.items()}
    return [FrameObject(label, number, Component(part.box + area.box[[0, 1, 0, 1]], part.mask)) for label, part in parts.items()]


def _kind(label: int) -> str:
    return _KINDS.get(CLASS_NAMES[label], "vehicle")


def instance_values(objects: Sequence[FrameObject]) -> list[int]:
    """Number objects as Cityscapes does, keeping ids that are of that form. Crowds, and objects past 1,000, get their class."""
    values = [one.label for one in objects]
    for label in set(values):
        ids = {index: one.id for index, one in enumerate(objects) if one.label == label and one.id is not None}
        allowed = range(FIRST_OBJECT * label, FIRST_OBJECT * (label + 1))
        free = iter(sorted(set(allowed) - set(ids.values())))
        for index, number in ids.items():
            values[index] = number if number in allowed else next(free, label)
    return values


class Candidates(NamedTuple):
    """The track of an object according to its id, and according to its motion. Both count from 1; a crowd has 0."""

    by_id: int = 0
    by_motion: int = 0


@dataclass(frozen=True)
class _Sighting:
    """The object that a track last had, and the number of that frame."""

    object: FrameObject
    frame: int


class Tracks:
    """Tracks objects both by their ids and along the optical flow, since only the whole video shows whether its ids last.

    A track has one class, and ends at a cut.
    """

    def __init__(self, fps: float) -> None:
        self._max_gap = max(1, round(_MEMORY_S * fps))
        self._frame = 0
        self._ids: list[int] = []
        self._by_id: dict[tuple[int, int], int] = {}
        self._by_motion = itertools.count(1)
        self._sightings: dict[int, _Sighting] = {}
        self._places: np.ndarray | None = None
        self._num_changes = 0

    @property
    def ids_last(self) -> bool:
        """Whether the objects have kept their ids so far."""
        return self._num_changes <= _MAX_CHANGES_PER_ID * len(self._ids)

    def step(self, objects: Sequence[FrameObject], flow: np.ndarray | None, *, is_cut: bool) -> list[Candidates]:
        """Track the objects of the next frame.

        Args:
            flow: pixels into the previous frame, [H,W,2]; None if the ids are the planner's, which last and are never used again.
        """
        self._frame += 1
        if is_cut and flow is not None:
            self._by_id, self._sightings, self._places = {}, {}, None
        single = [one for one in objects if one.id is not None]
        by_id = list(map(self._track_of_id, single))
        tracks = map(Candidates, by_id, by_id if flow is None else self._follow(single, flow), strict=True)
        return [Candidates() if one.id is None else next(tracks) for one in objects]

    def numbers(self) -> list[int]:
        """Return the number to publish for each `Candidates.by_id`: the id itself, unless it is 0 or an earlier track has it."""
        spare = itertools.count(max([0, *self._ids]) + 1)
        numbers = dict.fromkeys([0])
        for number in self._ids:
            numbers[next(spare) if number in numbers else number] = None
        return list(numbers)

    def _track_of_id(self, one: FrameObject) -> int:
        assert one.id is not None
        if (one.label, one.id) not in self._by_id:
            self._ids.append(one.id)
            self._by_id[one.label, one.id] = len(self._ids)
        return self._by_id[one.label, one.id]

    def _follow(self, objects: Sequence[FrameObject], flow: np.ndarray) -> list[int]:
        """Move the map of the recent tracks along the flow, and give each object the track that it overlaps most."""
        places = np.zeros(flow.shape[:2], np.float32) if self._places is None else warp(self._places, flow, cv2.INTER_NEAREST)
        self._sightings = {track: last for track, last in self._sightings.items() if self._frame - last.frame <= self._max_gap}
        recent, sightings = list(self._sightings), list(self._sightings.values())
        expected = [Component.of(places == track) for track in recent]
        overlaps = mask_overlaps(expected, [one.area for one in objects])
        overlaps *= np.equal.outer([last.object.label for last in sightings], [one.label for one in objects])

        tracks = []
        for column, (one, row) in enumerate(zip(objects, associate(overlaps, _MIN_IOU).previous, strict=True)):
            if row is None:
                has_changed = any(self._has_leapt(one, last) for last in sightings)
            else:
                is_sure = sightings[row].frame == self._frame - 1 and overlaps[row, column] > _SURE_IOU
                has_changed = is_sure and sightings[row].object.id != one.id
                places[expected[row].window][expected[row].mask] = 0
            self._num_changes += bool(has_changed and one.area.num_pixels >= _SURE_AREA_PX)
            tracks.append(next(self._by_motion) if row is None else recent[row])

        for one, track in zip(objects, tracks, strict=True):
            places[one.area.window][one.area.mask] = track
            self._sightings[track] = _Sighting(one, self._frame)
        self._places = places
        return tracks

    def _has_leapt(self, one: FrameObject, last: _Sighting) -> bool:
        """Tell whether an object's id lay more than the object's own length away in the previous frame."""
        if (last.frame, last.object.label, last.object.id) != (self._frame - 1, one.label, one.id):
            return False
        reach = one.area.box + max(one.area.mask.shape) * np.array([-1, -1, 1, 1])
        return not box_overlaps(reach, last.object.area.box).any()
