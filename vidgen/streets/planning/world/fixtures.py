"""Poles, trunks, signs and traffic lights: each is followed through the look-ahead, and gets a place and a size.

Its place is the point that best explains where the frames show it. Odometry is not exact to a pixel, so a frame draws it where its
own labels and those of its neighbors in time put it. The look-ahead settles whether a sign exists, and its class and its plates.
Frames whose labels miss it, or a part of it, then change none of these.
"""

import statistics
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

import cv2
import numpy as np

from vidgen.media.imaging.association import associate, box_overlaps
from vidgen.media.imaging.masks import Component
from vidgen.models.geometry.clock import MIN_OBSERVATIONS, SLIP_S, STEADYING_S, frames_in, frames_to_confirm
from vidgen.models.geometry.coordinates import scaling
from vidgen.models.geometry.pinhole import NEAR_M
from vidgen.streets.planning.world.fixture_detection import FixtureDetection, middle_of, regroup, size_of
from vidgen.streets.planning.world.plates import Plate, moment_box, plates_of
from vidgen.streets.planning.world.profiles import DEPTHS_M, robust
from vidgen.streets.planning.world.view import View
from vidgen.streets.planning.world.walls import REVIEW_S

_SLACK = 0.008
"""Frame widths by which a fixture may lie beside its predicted place."""
_USUAL_SIGN_M = 0.65
_SIZE_SPREAD = 0.45
_FOOT_SPREAD = 0.2
"""The errors of the logarithm of a depth that the size of a sign gives, and a foot."""
_MAX_DISTORTION = 1.6
"""Labels whose proportions differ by more from those of a sign show only a part of it, or more than it."""
_DISTORTED_WEIGHT = 1e-3
_NUM_AVERAGED = 5

Views = Mapping[int, View]


@dataclass(frozen=True)
class Fixture:
    """A thing that stands still, in one frame.

    Attributes:
        area: its labels, or those of a nearby frame if this one misses it.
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
    """The detections of a fixture by their frames, and what has been decided about it."""

    identity: int
    label: int
    is_post: bool
    detections: dict[int, FixtureDetection] = field(default_factory=dict)
    point_m: np.ndarray = field(default_factory=lambda: np.zeros(3))
    num_detections: int = 0
    plates: tuple[Plate, ...] = ()
    log_aspect: float = np.inf
    drawn_box: np.ndarray | None = None

    def locate(self, views: Views) -> None:
        """Search along its latest ray for the point that agrees with its earlier ones, its foot and its size."""
        numbers = [number for number, one in self.detections.items() if not one.is_cut[::2].any()] or list(self.detections)
        view, last = views[numbers[-1]], self.detections[numbers[-1]]
        points_m = view.eye_m + DEPTHS_M[:, None] * view.rays(middle_of(last.box))
        behind_foot = np.log(DEPTHS_M / view.ground_depths_m(last.foot)) / _FOOT_SPREAD
        if last.is_post:
            costs = robust(behind_foot)
        else:
            widths_m = DEPTHS_M * size_of(last.box).min() / view.pinhole.focal_length
            costs = robust(np.log(widths_m / _USUAL_SIGN_M) / _SIZE_SPREAD) + robust(np.maximum(behind_foot, -behind_foot / 3))
        for number in numbers[: -1 : 1 + len(numbers) // 4]:
            costs += robust((views[number].project(points_m)[0][:, 0] - middle_of(self.detections[number].box)[0]) / (_SLACK / 2))
        weights = np.exp(4 * (costs.min() - costs))
        self.point_m = weights @ points_m / weights.sum()

    def is_confirmed(self, number: int, latest: int, min_detections: int) -> bool:
        """Tell whether it is a sign. If the shot or the look-ahead cuts its time short, it need only be seen without a gap."""
        last = max(self.detections)
        is_cut_short = last == latest or (number == 0 and (last >= MIN_OBSERVATIONS or self.detections[last].is_cut.any()))
        is_unbroken = all(other in self.detections for other in range(number, last))
        return bool(self.plates) or self.num_detections >= min_detections or bool(is_cut_short and is_unbroken)

    def steady_box(self, number: int, views: Views, interval_s: float) -> np.ndarray:
        """Average its boxes in the nearest frames that show it in its own proportions.

        A wrong depth moves the boxes of other frames astray, so each counts only as far as it overlaps the best one.
        """
        numbers = np.array(list(self.detections))
        weights = 1 / (1 + np.square((numbers - number) * interval_s / STEADYING_S)) ** 2
        weights *= np.where(self._distortions() < 1, 1, _DISTORTED_WEIGHT)
        best = weights.argsort()[-_NUM_AVERAGED:]
        boxes = _boxes_in(number, [(self, other) for other in numbers[best]], views)
        agreement = np.square(box_overlaps(boxes[-1], boxes)[0]) + 1e-9
        return np.average(boxes, axis=0, weights=weights[best] * agreement)

    def area_in(self, number: int, box: np.ndarray) -> Component:
        """Return its labels in a frame. If there are none, those of the nearest frame are moved into its box."""
        if number in self.detections:
            return self.detections[number].area
        source = self.detections[min(self.detections, key=lambda other: abs(other - number))]
        factors, width = size_of(box) / size_of(source.box), source.size[1]
        corner_px = width * box[:2] + factors * (source.area.box[:2] - width * source.box[:2])
        moved = cv2.warpAffine(source.area.mask.view(np.uint8), scaling(factors, corner_px)[:2], source.size[::-1])
        return Component.of(moved.view(bool))

    def settle(self, views: Views) -> None:
        """Choose its class, and take its plates from a large and typical detection. They last while any detection agrees."""
        whole = [number for number, detection in self.detections.items() if not detection.is_cut.any()]
        if self.plates and (not whole or self._distortions().min() < 1):
            return
        numbers = sorted(whole or self.detections, key=lambda number: self.detections[number].area.num_pixels)
        larger = sorted(numbers[len(numbers) // 2 :], key=lambda number: self.detections[number].log_aspect)
        detection, view = self.detections[larger[len(larger) // 2]], views[larger[len(larger) // 2]]
        width_m = size_of(detection.box)[0] * view.project(self.point_m)[1] / view.pinhole.focal_length
        self.plates = plates_of(detection.area.mask, width_m / size_of(moment_box(detection.area.mask))[0])
        self.log_aspect = detection.log_aspect
        self.label = statistics.mode(one.label for one in self.detections.values())

    def _distortions(self) -> np.ndarray:
        """Return how far the proportions of each detection are from those of its plates, where 1 is `_MAX_DISTORTION`."""
        return np.abs([one.log_aspect - self.log_aspect for one in self.detections.values()]) / np.log(_MAX_DISTORTION)


class Fixtures:
    """Those of one shot."""

    def __init__(self, identities: Iterator[int], interval_s: float) -> None:
        self._identities = identities
        self._interval_s = interval_s
        self._followed: list[_Followed] = []

    def observe(self, number: int, detections: Sequence[FixtureDetection], views: Views) -> None:
        """Take in the areas of the next frame."""
        since = number - frames_in(SLIP_S, self._interval_s)
        recent = [(one, last) for one in self._followed if (last := max(one.detections)) >= since]
        predicted = _boxes_in(number, recent, views)
        is_post = np.array([one.is_post for one, _ in recent], bool)
        is_known = np.array([last == number - 1 and one.num_detections >= MIN_OBSERVATIONS for one, last in recent], bool)
        signs = regroup([one for one in detections if not one.is_post], predicted[is_known & ~is_post])
        detections = [*(one for one in detections if one.is_post), *signs]

        # The class of a sign may waver. A fixture that is well known comes before a scrap that has split off from it.
        overlaps = box_overlaps(_with_slack(predicted), _with_slack(np.reshape([one.box for one in detections], (-1, 4))))
        are_signs = np.outer(~is_post, [not one.is_post for one in detections])
        overlaps *= np.where(np.equal.outer([one.label for one, _ in recent], [one.label for one in detections]), 1, are_signs / 2)
        overlaps *= np.array([one.num_detections / (one.num_detections + MIN_OBSERVATIONS) for one, _ in recent])[:, None]
        for detection, index in zip(detections, associate(overlaps).previous, strict=True):
            if index is None:
                self._followed.append(_Followed(next(self._identities), detection.label, detection.is_post))
            followed = self._followed[-1] if index is None else recent[index][0]
            followed.detections[number] = detection if index is None else _completed(detection, size_of(predicted[index]))
            if followed.num_detections < MIN_OBSERVATIONS or followed.num_detections % frames_in(REVIEW_S, self._interval_s) == 0:
                followed.locate(views)
            followed.num_detections += 1

    def plan(self, number: int, views: Views) -> list[Fixture]:
        """Return those that a frame shows, and forget what lies `SLIP_S` before it."""
        reach = round(STEADYING_S / self._interval_s)
        around = [other for other in range(number - reach, number + reach + 1) if other in views]
        fixtures = []
        for followed in self._followed:
            previous_box, followed.drawn_box = followed.drawn_box, None
            if outline := self._outline(followed, number, views):
                area, followed.drawn_box = outline
                depth_m = float(views[number].project(followed.point_m)[1].clip(DEPTHS_M[0]))
                lifetime = (
                    followed.detections if followed.is_post else range(min(followed.detections), max(followed.detections) + 1)
                )
                opacity = min(1.0, 2 * sum(other in lifetime for other in around) / len(around))
                boxes = followed.drawn_box, None if followed.is_post else previous_box
                fixtures.append(
                    Fixture(followed.identity, followed.label, area, *boxes, followed.point_m, depth_m, followed.plates, opacity)
                )
            followed.detections.pop(number - frames_in(SLIP_S, self._interval_s), None)
        self._followed = [one for one in self._followed if one.detections]
        return fixtures

    def _outline(self, followed: _Followed, number: int, views: Views) -> tuple[Component, np.ndarray] | None:
        """Return the area and the box of a fixture, or None if a frame does not show it."""
        if followed.is_post:
            detection = followed.detections.get(number)
            return None if detection is None else (detection.area, detection.box)
        is_alive = min(followed.detections) <= number <= max(followed.detections)
        if not is_alive or not followed.is_confirmed(number, max(views), frames_to_confirm(self._interval_s)):
            return None
        followed.settle(views)
        box = followed.steady_box(number, views, self._interval_s)
        area = followed.area_in(number, box)
        return (area, box) if area.num_pixels else None


def _boxes_in(target: int, sources: Sequence[tuple[_Followed, int]], views: Views) -> np.ndarray:
    """Move the boxes that fixtures have in some frames into another frame; returns [N,4]."""
    if not sources:
        return np.zeros((0, 4))
    matrices = np.array([views[number].matrix for _, number in sources])
    cameras, offsets = matrices[..., :3], matrices[..., 3:]
    points_m = np.array([followed.point_m for followed, _ in sources])
    depths_m = np.maximum((cameras @ points_m[..., None] + offsets)[:, 2:], NEAR_M)
    corners = np.ones((len(sources), 3, 2))  # homogeneous positions, as columns
    corners[:, :2] = [followed.detections[number].box.reshape(2, 2).T for followed, number in sources]
    corners_m = np.linalg.solve(cameras, depths_m * corners - offsets)
    moved, _ = views[target].project(corners_m.swapaxes(1, 2))
    return np.sort(moved, axis=1).reshape(-1, 4)


def _completed(detection: FixtureDetection, size: np.ndarray) -> FixtureDetection:
    """Let a box go on beyond the edge of the frame, up to the size that it should have."""
    if not detection.is_cut.any():
        return detection
    missing = (size.clip(max=1) - size_of(detection.box)).clip(min=0)
    return replace(detection, box=detection.box + (detection.is_cut & ~np.roll(detection.is_cut, 2)) * np.append(-missing, missing))


def _with_slack(boxes: np.ndarray) -> np.ndarray:
    """Widen boxes [N,4]. Large things are near, where an error of their depth moves them most."""
    return boxes + np.outer(_SLACK + size_of(boxes.T).min(axis=0) / 2, (-1, -1, 1, 1))
