"""Poles, trunks, signs and traffic lights: each is followed through the look-ahead, and gets a place and a size.

Its place is the point that best explains where the frames show it. Odometry is not exact to a pixel, so a frame draws it where its
own labels and those of its neighbors in time put it, and it can never leave them.
"""

from __future__ import annotations

import functools
import itertools
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from vidgen.imaging.association import associate, box_overlaps
from vidgen.imaging.masks import Component
from vidgen.streets.coordinates import grid
from vidgen.streets.planning.clock import frames_in
from vidgen.streets.planning.instances import shift
from vidgen.streets.planning.world.plates import Plate, moment_box, plates_of
from vidgen.streets.planning.world.profiles import DEPTHS_M, robust
from vidgen.streets.planning.world.view import View
from vidgen.streets.planning.world.walls import REVIEW_S

MEMORY_S = 0.5
"""How long a fixture may be hidden."""
_SMOOTHING_S = 0.12
_SLACK = 0.008
"""Frame widths by which a fixture may lie beside its predicted place."""
_USUAL_SIGN_M = 0.65
_SIZE_SPREAD = 0.45
_FOOT_SPREAD = 0.2
"""The errors of the logarithm of a depth that the size of a sign gives, and a foot."""
_MIN_PART = 0.2
"""A sign that makes up less of an area was a stray piece of it."""
_MAX_DISTORTION = 1.6
"""If its proportions change by more, it was partly hidden or has come apart, and its plates are found anew."""

Views = Mapping[int, View]


@dataclass(frozen=True)
class Sighting:
    """An area of a label map.

    Attributes:
        box: its `moment_box`, as positions; it may reach beyond the frame.
        foot: the position of the first ground below it.
        is_post: whether it is a pole or a trunk, which stands on its foot.
        size: of the frame.
    """

    label: int
    area: Component
    box: np.ndarray
    foot: np.ndarray
    is_post: bool
    size: tuple[int, ...]

    @classmethod
    def of(cls, label: int, area: Component, ground: np.ndarray, *, is_post: bool) -> Sighting:
        """Measure an area, given the mask of the ground."""
        width = ground.shape[1]
        left, _, _, bottom = area.box
        column = left + int(area.mask[-1].argmax())
        row = bottom + int(np.append(ground[bottom:, column], True).argmax())
        return cls(label, area, _box_of(area, width), np.array([column, row]) / width, is_post, ground.shape)

    @functools.cached_property
    def is_cut(self) -> np.ndarray:
        """Which of its sides lie on the edge of the frame, bool [4]."""
        return np.abs(self.area.box - (0, 0, *self.size[::-1])) <= 1

    def divide(self, boxes: np.ndarray) -> list[Sighting]:
        """Share it among the known signs [N,4] that have come to touch in it."""
        middles, sizes = _middle(boxes.T).T, _size(boxes.T).T
        is_part = ((middles > self.box[:2]) & (middles < self.box[2:])).all(axis=1) & (box_overlaps(self.box, boxes)[0] > _MIN_PART)
        if is_part.sum() < 2:
            return [self]
        offsets = (grid(*self.size)[self.area.window][:, :, None] - middles[is_part]) / sizes[is_part]
        owners = np.square(offsets).sum(axis=-1).argmin(axis=-1)
        parts = [Component.of(self.area.mask & (owners == owner)) for owner in np.unique(owners[self.area.mask])]
        return [replace(self, area=area, box=_box_of(area, self.size[1])) for area in shift(parts, self.area.box)]


@dataclass(frozen=True)
class Fixture:
    """A thing that stands still, in one frame.

    Attributes:
        area: its labels.
        box: where it is drawn, as positions, with `previous_box` in the frame before; None if it is new.
        point_m: its middle in the world.
        plates: none for a pole or a trunk.
    """

    identity: int
    label: int
    area: Component
    box: np.ndarray
    previous_box: np.ndarray | None
    point_m: np.ndarray
    depth_m: float
    plates: tuple[Plate, ...]


@dataclass
class _Followed:
    """The sightings of a fixture by their frames, and what has been decided about it."""

    identity: int
    sightings: dict[int, Sighting] = field(default_factory=dict)
    point_m: np.ndarray = field(default_factory=lambda: np.zeros(3))
    num_sightings: int = 0
    plates: tuple[Plate, ...] = ()
    log_aspect: float = np.inf
    drawn_box: np.ndarray | None = None

    def box_from(self, source: int, target: int, views: Views) -> np.ndarray:
        """Move the box of one frame into another."""
        view = views[source]
        corners_m = view.eye_m + view.project(self.point_m)[1] * view.rays(self.sightings[source].box.reshape(2, 2))
        return np.sort(views[target].project(corners_m)[0], axis=0).ravel()

    def locate(self, views: Views) -> None:
        """Search along its latest ray for the point that agrees with its earlier ones, its foot and its size."""
        numbers = [number for number, one in self.sightings.items() if not one.is_cut[::2].any()] or list(self.sightings)
        view, last = views[numbers[-1]], self.sightings[numbers[-1]]
        points_m = view.eye_m + DEPTHS_M[:, None] * view.rays(_middle(last.box))
        behind_foot = np.log(DEPTHS_M / view.ground_depths_m(last.foot)) / _FOOT_SPREAD
        if last.is_post:
            costs = robust(behind_foot)
        else:
            widths_m = DEPTHS_M * _size(last.box).min() / view.pinhole.focal_length
            costs = robust(np.log(widths_m / _USUAL_SIGN_M) / _SIZE_SPREAD) + robust(behind_foot.clip(min=0))
        for number in numbers[: -1 : 1 + len(numbers) // 4]:
            costs += robust((views[number].project(points_m)[0][:, 0] - _middle(self.sightings[number].box)[0]) / _SLACK)
        weights = np.exp(4 * (costs.min() - costs))
        self.point_m = weights @ points_m / weights.sum()

    def shape(self, number: int, box: np.ndarray, views: Views) -> None:
        """Take its plates from the largest sighting of the present proportions, unless it has some that fit."""
        tolerance = np.log(_MAX_DISTORTION)
        if abs(_log_aspect(box) - self.log_aspect) < tolerance:
            return
        alike = {
            other: sighting.area.num_pixels
            for other, sighting in self.sightings.items()
            if not sighting.is_cut.any() and abs(_log_aspect(sighting.box) - _log_aspect(box)) < tolerance / 2
        }
        best = max(alike, key=alike.__getitem__, default=number)
        sighting, view = self.sightings[best], views[best]
        width_m = _size(sighting.box)[0] * view.project(self.point_m)[1] / view.pinhole.focal_length
        self.plates = plates_of(sighting.area.mask, width_m / _size(moment_box(sighting.area.mask))[0])
        self.log_aspect = _log_aspect(sighting.box if alike else box)


class Fixtures:
    """Those of one shot."""

    def __init__(self, identities: Iterator[int], interval_s: float) -> None:
        self._identities = identities
        self._interval_s = interval_s
        self._followed: list[_Followed] = []

    def observe(self, number: int, sightings: Sequence[Sighting], views: Views) -> None:
        """Take in the areas of the next frame."""
        since = number - frames_in(MEMORY_S, self._interval_s)
        recent = [(one, last) for one in self._followed if (last := max(one.sightings)) >= since]
        predicted = np.reshape([one.box_from(last, number, views) for one, last in recent], (-1, 4))
        labels = np.array([one.sightings[last].label for one, last in recent])
        is_known = np.array([last == number - 1 and one.num_sightings > 2 for one, last in recent], bool)
        parts = ([one] if one.is_post else one.divide(predicted[is_known & (labels == one.label)]) for one in sightings)
        sightings = list(itertools.chain(*parts))

        slack = _SLACK * np.array([-1, -1, 1, 1])
        overlaps = box_overlaps(predicted + slack, np.array([one.box + slack for one in sightings]))
        overlaps *= np.equal.outer(labels, [one.label for one in sightings])
        overlaps /= np.reshape([number - last for _, last in recent], (-1, 1)) ** 0.5
        for sighting, index in zip(sightings, associate(overlaps).previous, strict=True):
            if index is None:
                self._followed.append(_Followed(next(self._identities)))
            followed = self._followed[-1] if index is None else recent[index][0]
            followed.sightings[number] = sighting if index is None else _completed(sighting, _size(predicted[index]))
            if followed.num_sightings % frames_in(REVIEW_S, self._interval_s) == 0:
                followed.locate(views)
            followed.num_sightings += 1

    def plan(self, number: int, views: Views) -> list[Fixture]:
        """Return those that a frame shows, and forget what lies `MEMORY_S` before it."""
        fixtures = []
        for followed in self._followed:
            previous_box, followed.drawn_box = followed.drawn_box, None
            if sighting := followed.sightings.get(number):
                box = sighting.box
                if not sighting.is_post:
                    box = followed.drawn_box = self._steady_box(followed, number, views)
                    followed.shape(number, box, views)
                depth_m = float(views[number].project(followed.point_m)[1].clip(DEPTHS_M[0]))
                identity, point_m, plates = followed.identity, followed.point_m, followed.plates
                fixtures.append(Fixture(identity, sighting.label, sighting.area, box, previous_box, point_m, depth_m, plates))
            followed.sightings.pop(number - frames_in(MEMORY_S, self._interval_s), None)
        self._followed = [one for one in self._followed if one.sightings]
        return fixtures

    def _steady_box(self, followed: _Followed, number: int, views: Views) -> np.ndarray:
        """Average the boxes of the frames around one, as far as they agree with its own."""
        reach, own = round(_SMOOTHING_S / self._interval_s), followed.sightings[number].box
        near = [other for other in range(number - reach, number + reach + 1) if other in followed.sightings]
        boxes = np.array([followed.box_from(other, number, views) for other in near])
        weights = np.square(box_overlaps(own, boxes)[0]) + 1e-9
        return weights @ boxes / weights.sum()


def _completed(sighting: Sighting, size: np.ndarray) -> Sighting:
    """Let a box go on beyond the edge of the frame, up to the size that it should have."""
    if not sighting.is_cut.any():
        return sighting
    missing = (size.clip(max=1) - _size(sighting.box)).clip(min=0)
    return replace(sighting, box=sighting.box + (sighting.is_cut & ~np.roll(sighting.is_cut, 2)) * np.append(-missing, missing))


def _box_of(area: Component, width_px: int) -> np.ndarray:
    return (moment_box(area.mask) + area.box[[0, 1, 0, 1]]) / width_px


def _middle(box: np.ndarray) -> np.ndarray:
    return (box[:2] + box[2:]) / 2


def _size(box: np.ndarray) -> np.ndarray:
    return box[2:] - box[:2]


def _log_aspect(box: np.ndarray) -> float:
    width, height = _size(box) + _SLACK / 2
    return float(np.log(width / height))
