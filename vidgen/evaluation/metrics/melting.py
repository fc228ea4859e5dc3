"""Finds the steps in which an object melts, pops or turns into something else.

A real thing has to come from somewhere, so it disturbs its surroundings: a limb, a flame or a passing car leaves pixels around it
that the optical flow cannot explain. A generated object changes on the spot. DINOv2 is too slow to look at every frame closely, so
there are three stages:

1. Pixels name *suspects*: places whose colors the frame before does not have along the flow.
2. DINOv2 describes a crop around the most suspicious ones in both frames. The `change` of a suspect is by how much its patches
   match worse than the others of the crop, reduced by the unrest around it and by its own motion.
3. An eyelid opens again, a leg swings back, and what was hidden comes out. So the patches of either frame are also looked for in
   the half second beyond the other one, and their best match counts.

Pixels and levels are those of `vidgen.evaluation.metrics.changes`. tools/benchmarks/marked_faults.py measures the settings.
"""

import math
from collections import deque
from collections.abc import Iterator, Sequence
from itertools import zip_longest
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.evaluation.metrics.consistency import PATCH_PIXELS
from vidgen.evaluation.metrics.detectors.cues import MAX_SPEED
from vidgen.evaluation.metrics.patches import PatchFeatures
from vidgen.media.imaging.motion import warp

FLOW_SLACK_PIXELS = 2
"""By which the flow may miss."""
OBJECT_PIXELS = 13
"""The side of the smallest object that is looked for: a little less than a twentieth of the width."""
SUSPECT_LEVELS = 13.0
"""Of unexplained color, averaged over such an object."""
SUSPECTS_PER_STEP = 3
SURROUNDINGS_PIXELS = (6, 24)
"""The distances from a suspect between which its surroundings lie."""
HALVING_UNREST_LEVELS = 2.0
"""Of unexplained color in the surroundings, in a step or in one next to it, at which a change counts half."""
HALVING_SPEED = 5.0
"""Pixels per frame against the surroundings, at which a change counts half. Hands, wings and balls blur and fold."""
MIN_CALM = 0.4
"""Below it, hardly any change would count."""
SWAP_LEVELS, SWAP_RATIO = 50.0, 10.0
"""A place with this much unexplained color, and so many times that of the steps before and after, was swapped at once."""
VIEW_SECONDS, NUM_FURTHER_VIEWS = 0.1, 5
"""Between the further crops on each side of a step, and their number. They span a blink, and a step of a walker."""
CROP_PATCHES = 8
MIN_CROP_PIXELS = 72
_CROP_SIZE = (PATCH_PIXELS * CROP_PATCHES,) * 2
"""At which DINOv2 sees a crop."""
REACH = (3, 6)
"""Rows and columns of patches by which a thing may move between two views."""
BLOCK_STEPS = 30
STEPS_PER_LOOK = 4
"""DINOv2 looks at one suspect for so many steps, the most suspicious of each block. That bounds its share of the time."""
MIN_CHANGE = 0.14
"""Chosen so that fewer than one real clip in ten has a place that changes more."""
RESTLESS_CALM, MIN_RESTLESS_CHANGE = 0.7, 0.2
"""A place that is less calm must change by this much: wings, hands, balls and jets of liquid pass the lower limit."""
_NUM_KEPT_STEPS = 3


class Melt(NamedTuple):
    """A place that changes in the step to a frame.

    Attributes:
        box: left, top, right and bottom, in shares of the frame's sides.
        motion: (x, y) of its surroundings in that step, in the same unit.
        change: a cosine distance; see the module.
    """

    frame: int
    box: np.ndarray
    motion: np.ndarray
    change: float


class _Step(NamedTuple):
    """Two frames, uint8 [H,W,3], the flow [h,w,2] from the second into the first, and their `unexplained_levels`.

    `levels` are their means over the smallest object.
    """

    frame: int
    before: np.ndarray
    after: np.ndarray
    flow: np.ndarray
    unexplained: np.ndarray
    levels: np.ndarray


class _View(NamedTuple):
    """A square crop, uint8 [H,W,3], and the patches of it that show the suspect, bool [CROP_PATCHES,CROP_PATCHES]."""

    pixels: np.ndarray
    patches: np.ndarray


class _Suspect(NamedTuple):
    """A possible `Melt`, with its unexplained levels, and from 0 to 1 how `calm` it and its surroundings are.

    Its views `before` and `after` the step begin with those next to it.
    """

    frame: int
    box: np.ndarray
    motion: np.ndarray
    levels: float
    calm: float
    before: list[_View]
    after: list[_View]

    @property
    def is_at_border(self) -> bool:
        return bool(self.box.min() == 0 or self.box.max() == 1)

    def view_in(self, frame: int, pixels: np.ndarray, size: np.ndarray) -> _View:
        """Crop a frame at the place to which the surroundings carry the suspect; `size` is (width, height) of the flow."""
        return _view(pixels, (self.box.reshape(2, 2) + (frame - self.frame) * self.motion) * size, size)


class MeltFinder:
    """Takes the frames of a video of `rate` frames per second, and keeps the crops of little more than one block of them."""

    def __init__(self, features: PatchFeatures, rate: float) -> None:
        self._features = features
        self._view_stride = max(round(VIEW_SECONDS * rate), 1)
        self._viewed: deque[tuple[int, np.ndarray]] = deque(maxlen=NUM_FURTHER_VIEWS + 2)
        self._last: tuple[np.ndarray, np.ndarray] | None = None
        self._steps: deque[_Step | None] = deque([None, None], maxlen=_NUM_KEPT_STEPS)
        self._suspects: list[_Suspect] = []
        self._chosen: list[_Suspect] = []  # they wait for their later views
        self._num_steps = 0
        self._melts: list[Melt] = []

    def add(
        self, frame: int, pixels: np.ndarray, flow: np.ndarray, *, small: np.ndarray | None = None, is_judged: bool = True
    ) -> None:
        """Take the next frame, uint8 [H,W,3], with its flow [h,w,2] into the one before it.

        Args:
            small: the frame at the size of the flow, if that is at hand.
            is_judged: false if the step says nothing about motion, as at a cut or a repeated frame.
        """
        if small is None or len(pixels) < len(small):
            small = cv2.resize(pixels, flow.shape[1::-1], interpolation=cv2.INTER_AREA)
        step = None
        if self._last is not None and is_judged:
            last_pixels, last_small = self._last
            unexplained = unexplained_levels(small, warp(last_small, flow))
            levels = cv2.blur(unexplained, (OBJECT_PIXELS, OBJECT_PIXELS), borderType=cv2.BORDER_CONSTANT)
            step = _Step(frame, last_pixels, pixels, flow, unexplained, levels)
        self._last = pixels, small
        self._advance(step)
        if frame % self._view_stride == 0:
            self._viewed.append((frame, pixels))
            for suspect in (*self._suspects, *self._chosen):
                if len(suspect.after) <= NUM_FURTHER_VIEWS:
                    suspect.after.append(suspect.view_in(frame, pixels, np.array(flow.shape[1::-1])))
        self._num_steps += 1
        if self._num_steps == BLOCK_STEPS:
            self._choose_suspects()
        while self._chosen and len(self._chosen[0].after) > NUM_FURTHER_VIEWS:
            self._judge(self._chosen.pop(0))

    def finish(self) -> list[Melt]:
        """List the melts of the video in the order of time."""
        self._advance(None)
        self._choose_suspects()
        while self._chosen:
            self._judge(self._chosen.pop(0))
        return sorted(self._melts, key=lambda melt: melt.frame)

    def _advance(self, step: _Step | None) -> None:
        """Name the suspects of the step before this one, now that both of its neighbors are known."""
        self._steps.append(step)
        if (middle := self._steps[1]) is not None:
            earlier = [(frame, pixels) for frame, pixels in reversed(self._viewed) if frame < middle.frame - 1]
            self._suspects += _suspects(middle, [each for each in self._steps if each is not None], earlier[:NUM_FURTHER_VIEWS])

    def _choose_suspects(self) -> None:
        """End a block, and keep the suspects at which DINOv2 is to look."""
        num_looks = max(math.ceil(self._num_steps / STEPS_PER_LOOK), 1)
        self._suspects.sort(key=lambda suspect: (suspect.is_at_border, -suspect.levels * suspect.calm))
        self._chosen += self._suspects[:num_looks]
        self._suspects = []
        self._num_steps = 0

    def _judge(self, suspect: _Suspect) -> None:
        """Note a melt, unless some views explain the suspect. The first two explain most."""
        change = 0.0
        for change in self._changes(suspect):
            if change < (MIN_CHANGE if suspect.calm >= RESTLESS_CALM else MIN_RESTLESS_CHANGE):
                return
        self._melts.append(Melt(suspect.frame, suspect.box, suspect.motion, change))

    def _changes(self, suspect: _Suspect) -> Iterator[float]:
        """Measure by how much a suspect's patches match worse beyond the step than the rest of its crops do, in ever more views."""
        before, after = self._described(suspect.before[0]), self._described(suspect.after[0])
        to_later, to_earlier = distances_nearby(before, after), distances_nearby(after, before)

        def change() -> float:
            gone, new = _excess(to_later, suspect.before[0].patches), _excess(to_earlier, suspect.after[0].patches)
            # At the border, things may enter or leave. Only one that is replaced by another counts there.
            return suspect.calm * (min(gone, new) if suspect.is_at_border else (gone + new) / 2)

        yield change()
        for earlier, later in zip_longest(suspect.before[1:], suspect.after[1:]):
            if earlier is not None:
                to_earlier = np.minimum(to_earlier, distances_nearby(after, self._described(earlier)))
            if later is not None:
                to_later = np.minimum(to_later, distances_nearby(before, self._described(later)))
            yield change()

    def _described(self, view: _View) -> np.ndarray:
        return self._features(view.pixels, (CROP_PATCHES, CROP_PATCHES)).reshape(CROP_PATCHES, CROP_PATCHES, -1)


def unexplained_levels(now: np.ndarray, before: np.ndarray) -> np.ndarray:
    """Measure how far the colors of two aligned images, uint8 [h,w,3], lie outside those nearby in the other one; float32 [h,w]."""
    nearby = np.ones((2 * FLOW_SLACK_PIXELS + 1,) * 2, np.uint8)

    def outside(image: np.ndarray, other: np.ndarray) -> np.ndarray:
        above = cv2.subtract(image, cv2.dilate(other, nearby))
        below = cv2.subtract(cv2.erode(other, nearby), image)
        return cv2.transform(cv2.max(above, below).astype(np.float32), np.full((1, 3), 1 / 3))

    return np.maximum(outside(now, before), outside(before, now))


def _suspects(step: _Step, around: Sequence[_Step], earlier: Sequence[tuple[int, np.ndarray]]) -> Iterator[_Suspect]:
    """Find the places of a step that have the most unexplained color, if their surroundings are calm and can be followed.

    Args:
        around: this step and those next to it.
        earlier: the numbers and pixels of the frames for further views, the latest first.
    """
    size = np.array(step.unexplained.shape[::-1])
    remaining = step.levels.copy()
    for _ in range(SUSPECTS_PER_STEP):
        _, peak, _, (x, y) = cv2.minMaxLoc(remaining)
        if peak < SUSPECT_LEVELS:
            return
        _, regions = cv2.connectedComponents((step.levels > peak / 2).astype(np.uint8))
        region = (regions == regions[y, x]).astype(np.uint8)
        distances = cv2.distanceTransform(1 - region, cv2.DIST_L2, 3)
        near, far = SURROUNDINGS_PIXELS
        remaining[distances < far] = 0
        surroundings = (distances > near) & (distances < far)
        if not surroundings.any():
            return
        back = np.median(step.flow[surroundings], axis=0)
        calm = 1.0 if _is_swap(region > 0, surroundings, around) else _calm(region > 0, surroundings, around)
        if calm < MIN_CALM or np.hypot(*back) >= MAX_SPEED:
            continue
        left, top, width, height = cv2.boundingRect(region)
        box = np.array([[left, top], [left + width, top + height]])
        suspect = _Suspect(step.frame, (box / size).ravel(), -back / size, peak, calm, [], [_view(step.after, box, size)])
        suspect.before.extend(suspect.view_in(*frame, size) for frame in [(step.frame - 1, step.before), *earlier])
        yield suspect


def _is_swap(region: np.ndarray, surroundings: np.ndarray, around: Sequence[_Step]) -> bool:
    """Tell whether a region changes in one step alone. The unrest of that step is then the rest of the object.

    A fast thing also crosses a place in one step, but it is in the surroundings just before or after.
    """
    if len(around) < _NUM_KEPT_STEPS:
        return False
    before, now, after = (float(step.levels[region].max()) for step in around)
    return now >= max(SWAP_LEVELS, SWAP_RATIO * max(before, after)) and _calm(region, surroundings, around[::2]) >= MIN_CALM


def _calm(region: np.ndarray, surroundings: np.ndarray, around: Sequence[_Step]) -> float:
    """Rate from 0 to 1 how little the surroundings of a region change, and how little it moves against them."""
    unrest = max(step.unexplained[surroundings].mean() for step in around)
    speed = np.mean([_speed_against(step.flow, region, surroundings) for step in around])
    return float(1 / (1 + unrest / HALVING_UNREST_LEVELS) / (1 + speed / HALVING_SPEED))


def _speed_against(flow: np.ndarray, region: np.ndarray, surroundings: np.ndarray) -> float:
    """Average by how many pixels the flow of a region differs from the usual one of its surroundings."""
    return float(np.linalg.norm(flow[region] - np.median(flow[surroundings], axis=0), axis=1).mean())


def _view(pixels: np.ndarray, box: np.ndarray, size: np.ndarray) -> _View:
    """Crop a frame around a box [2,2], which is in the pixels of a smaller `size`. The crop stays within the frame."""
    center, extent = box.mean(axis=0), box[1] - box[0]
    side = min(max(2 * extent.max(), MIN_CROP_PIXELS), size.min())
    corner = (center - side / 2).clip(0, size - side)
    scale = pixels.shape[1::-1] / size
    (left, top), (right, bottom) = np.floor(corner * scale).astype(int), np.ceil((corner + side) * scale).astype(int)

    patch = side / CROP_PATCHES
    centers = corner + patch * (np.arange(CROP_PATCHES)[:, None] + 0.5)
    in_columns, in_rows = (np.abs(centers - center) <= extent / 2 + patch).T
    crop = cv2.resize(pixels[top:bottom, left:right], _CROP_SIZE, interpolation=cv2.INTER_AREA)
    return _View(crop, in_rows[:, None] & in_columns)


def _excess(distances: np.ndarray, patches: np.ndarray) -> float:
    """Subtract the median of a crop's distances from their largest mean over 2x2 of some patches."""
    own = distances * patches
    means = (own[:-1, :-1] + own[:-1, 1:] + own[1:, :-1] + own[1:, 1:]) / 4
    return float(means.max() - np.median(distances))


def distances_nearby(features: np.ndarray, others: np.ndarray) -> np.ndarray:
    """Return each patch's cosine distance [rows,columns] to the most similar patch within `REACH` in another frame."""
    rows, columns, channels = features.shape
    places = np.indices((rows, columns)).reshape(2, -1).T
    is_near = (np.abs(places[:, None] - places) <= REACH).all(axis=2)
    distances = 1 - features.reshape(-1, channels) @ others.reshape(-1, channels).T
    return np.where(is_near, distances, 1.0).min(axis=1).reshape(rows, columns)
