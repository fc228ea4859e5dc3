"""Poles, trunks, signs and traffic lights: each is followed through the look-ahead, and gets a place and a size.

Its place is the point that best explains where the frames show it. Odometry is not exact to a pixel, so a frame draws it where its
own labels and those of its neighbors in time put it, and it can never leave them.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from vidgen.imaging.association import associate, box_overlaps
from vidgen.imaging.masks import Component
from vidgen.streets.planning.clock import frames_in
from vidgen.streets.planning.world.plates import Plate, moment_box, plates_of
from vidgen.streets.planning.world.profiles import DEPTHS_M, robust
from vidgen.streets.planning.world.sightings import Sighting, middle_of, regroup, size_of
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
_SETTLED = 3
"""Sightings after which a fixture is known to be one, and roughly where."""
_MAX_DISTORTION = 1.6
"""If its proportions change by more, it was partly hidden or has come apart, and its plates are found anew."""

Views = Mapping[int, View]


@dataclass(frozen=True)
class Fixture:
    """A thing that stands still, in one frame.

    Attributes:
        area: its labels.
        box: where it is drawn, as positions, with `previous_box` in the frame before; None if it is new.
        point_m: its middle in the world.
        plates: none for a pole or a trunk.
        opacity: less than 1 if most frames around this one do not show it, as with a slip of the labels.
    """

    identity: int
    label: int
    area: Component
    box: np.ndarray
    previous_box: np.ndarray | None
    point_m: np.ndarray
    depth_m: float
    plates: tuple[Plate, ...]
    opacity: float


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
        points_m = view.eye_m + DEPTHS_M[:, None] * view.rays(middle_of(last.box))
        behind_foot = np.log(DEPTHS_M / view.ground_depths_m(last.foot)) / _FOOT_SPREAD
        if last.is_post:
            costs = robust(behind_foot)
        else:
            widths_m = DEPTHS_M * size_of(last.box).min() / view.pinhole.focal_length
            costs = robust(np.log(widths_m / _USUAL_SIGN_M) / _SIZE_SPREAD) + robust(np.maximum(behind_foot, -behind_foot / 3))
        for number in numbers[: -1 : 1 + len(numbers) // 4]:
            costs += robust((views[number].project(points_m)[0][:, 0] - middle_of(self.sightings[number].box)[0]) / (_SLACK / 2))
        weights = np.exp(4 * (costs.min() - costs))
        self.point_m = weights @ points_m / weights.sum()

    def steady_box(self, number: int, around: Sequence[int], views: Views) -> np.ndarray:
        """Average the boxes of the frames around one, as far as they agree with its own."""
        boxes = np.array([self.box_from(other, number, views) for other in around if other in self.sightings])
        weights = np.square(box_overlaps(self.sightings[number].box, boxes)[0]) + 1e-9
        return weights @ boxes / weights.sum()

    def shape(self, number: int, box: np.ndarray, views: Views) -> None:
        """Take its plates from the largest sighting of the present proportions, unless it has some that fit."""
        tolerance = np.log(_MAX_DISTORTION)
        is_vague = self.sightings[number].is_cut.any() or size_of(box).max() < 3 * _SLACK  # its proportions say nothing
        if abs(_log_aspect(box) - self.log_aspect) < tolerance or (self.plates and is_vague):
            return
        whole = {other: sighting.area.num_pixels for other, sighting in self.sightings.items() if not sighting.is_cut.any()}
        changes = {other: abs(_log_aspect(self.sightings[other].box) - _log_aspect(box)) for other in whole}
        alike = {other: whole[other] for other in whole if is_vague or changes[other] < tolerance / 2}
        best = max(alike, key=alike.__getitem__, default=number)
        sighting, view = self.sightings[best], views[best]
        width_m = size_of(sighting.box)[0] * view.project(self.point_m)[1] / view.pinhole.focal_length
        self.plates = plates_of(sighting.area.mask, width_m / size_of(moment_box(sighting.area.mask))[0])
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
        is_known = np.array([last == number - 1 and one.num_sightings >= _SETTLED for one, last in recent], bool)
        signs = [one for one in sightings if not one.is_post]
        sightings = [one for one in sightings if one.is_post]
        for label in sorted({one.label for one in signs}):
            sightings += regroup([one for one in signs if one.label == label], predicted[is_known & (labels == label)])

        overlaps = box_overlaps(_with_slack(predicted), _with_slack(np.reshape([one.box for one in sightings], (-1, 4))))
        overlaps *= np.equal.outer(labels, [one.label for one in sightings])
        for sighting, index in zip(sightings, associate(overlaps).previous, strict=True):
            if index is None:
                self._followed.append(_Followed(next(self._identities)))
            followed = self._followed[-1] if index is None else recent[index][0]
            followed.sightings[number] = sighting if index is None else _completed(sighting, size_of(predicted[index]))
            if followed.num_sightings < _SETTLED or followed.num_sightings % frames_in(REVIEW_S / 2, self._interval_s) == 0:
                followed.locate(views)
            followed.num_sightings += 1

    def plan(self, number: int, views: Views) -> list[Fixture]:
        """Return those that a frame shows, and forget what lies `MEMORY_S` before it."""
        reach = round(_SMOOTHING_S / self._interval_s)
        around = [other for other in range(number - reach, number + reach + 1) if other in views]
        fixtures = []
        for followed in self._followed:
            previous_box, followed.drawn_box = followed.drawn_box, None
            if sighting := followed.sightings.get(number):
                box = sighting.box
                if not sighting.is_post:
                    box = followed.drawn_box = followed.steady_box(number, around, views)
                    followed.shape(number, box, views)
                depth_m = float(views[number].project(followed.point_m)[1].clip(DEPTHS_M[0]))
                opacity = min(1.0, 2 * sum(other in followed.sightings for other in around) / len(around))
                identity, point_m, plates = followed.identity, followed.point_m, followed.plates
                fixtures.append(
                    Fixture(identity, sighting.label, sighting.area, box, previous_box, point_m, depth_m, plates, opacity)
                )
            followed.sightings.pop(number - frames_in(MEMORY_S, self._interval_s), None)
        self._followed = [one for one in self._followed if one.sightings]
        return fixtures


def _completed(sighting: Sighting, size: np.ndarray) -> Sighting:
    """Let a box go on beyond the edge of the frame, up to the size that it should have."""
    if not sighting.is_cut.any():
        return sighting
    missing = (size.clip(max=1) - size_of(sighting.box)).clip(min=0)
    return replace(sighting, box=sighting.box + (sighting.is_cut & ~np.roll(sighting.is_cut, 2)) * np.append(-missing, missing))


def _with_slack(boxes: np.ndarray) -> np.ndarray:
    """Widen boxes [N,4]. Large things are near, where an error of their depth moves them most."""
    return boxes + np.outer(_SLACK + size_of(boxes.T).min(axis=0) / 2, (-1, -1, 1, 1))


def _log_aspect(box: np.ndarray) -> float:
    width, height = size_of(box) + _SLACK / 2
    return float(np.log(width / height))
