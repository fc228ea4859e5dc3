"""One score for whether things stay themselves, from 0 to 100, and the places where they do not.

    consistency = 100 (1 - stalled) / (1 + (d / HALF)^2) / (1 + (drift / HALF_DRIFT)^6)

d is the mean cosine distance between DINOv2's features of a patch and those of the same thing `INTERVAL_SECONDS` earlier: the most
similar patch near the place to which the optical flow leads. VBench's subject consistency (Huang et al., CVPR 2024) compares whole
frames instead, which any pan changes. Intervals in which nothing changes are left out, and `stalled` is the share of frozen frames.

A patch's features also change when a thing only moves across the grid of patches, about as much as when it is drawn anew. So since
version 2 of the formula, the distance is discounted where motion explains every step of the interval: the flow follows the pixels,
or they move too fast for that. What stays in its place and still cannot be followed was drawn anew, and counts in full.

A ruined picture hardly changes from one moment to the next. So since version 3, the drift of the whole shot counts too, in a video
that is long enough to have one. Beyond its first seconds, such a video is only sampled.
"""

import bisect
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.evaluation.metrics.changes import CELL, REPEAT_LEVELS, Changes
from vidgen.evaluation.metrics.drift import MIN_VIDEO_SECONDS, START_SECONDS
from vidgen.evaluation.metrics.following import MOTION_DISCOUNT, followed, haste
from vidgen.evaluation.metrics.patches import DEPTHS, Key, Patches, PatchLayers
from vidgen.evaluation.metrics.score import Score
from vidgen.media.imaging.motion import resized_flow, stays_inside, warp

INTERVAL_SECONDS = 0.3
SAMPLED_INTERVALS = 8
"""One of so many is measured, except at the start of a shot and after a jump."""
NUM_PATCHES = 100
"""With this interval, they cost about as much as the rest of an evaluation."""
PATCH_PIXELS = 14
SEARCH_PATCHES = 1.5
"""By which the flow may miss."""
HALF = 0.16
"""The distance that scores 50. Lively footage has about 0.07."""
UNDISCOUNTED_HALF = 0.35
"""The same in version 1 of the formula, in which such footage has about 0.15."""
HALF_DRIFT, DRIFT_EXPONENT = 20.0, 6
"""The drift of a sound video costs a few points, and one that is reported costs more than a third."""
STRUCTURE_LEVELS = 1.0
"""Coarse contrast at which a patch counts half. The features of a flat patch only describe its surroundings and its noise."""
MORPHING_INTERVALS = 2
MORPHING_DISTANCE = 0.5
"""Over so many intervals, averaged over 3x3 patches; a new pose stays below."""
MIN_BACKGROUND_SHARE = 0.1
"""Of the patches, which stay themselves unless the whole scene dissolves into another."""
MIN_SHOT_SECONDS = 0.65
"""Cuts that are closer to each other are no editing: the video falls apart."""
_UNRELATED = 1.0
_EARLY_FRAMES = 0.45
"""By which a frame may be early; at a half, rounding would choose between two frames at 25 fps."""


class Morphing(NamedTuple):
    """Something turns into something else between two frames; `heat` [h,w] is its cosine distance, and 0 elsewhere."""

    first: int
    last: int
    heat: np.ndarray


class _Interval(NamedTuple):
    """A measured interval, which stands for as many as its weight."""

    first: int
    last: int
    distance: float
    weight: int


class _Frame(NamedTuple):
    number: int
    seconds: float
    pixels: np.ndarray


@dataclass
class _KeyFrame:
    """A frame with the features and the weights [h,w] of its patches.

    Attributes:
        flow: from the current frame into this one.
        explained: for each cell of the current frame, from 0 to 1, how well motion explains its worst step since this one.
    """

    index: int
    features: np.ndarray
    weights: np.ndarray
    flow: np.ndarray
    explained: np.ndarray


class ConsistencyMeter:
    """Takes the frames of a video, and compares a few in each second.

    Args:
        size: width and height of the flow.
        rate: frames per second.
        covered: bool [h,w], the cells under an overlay, which would raise the score.
        version: of the formula.
        finds_morphing: whether to look for changes of identity, which needs every interval.
    """

    def __init__(
        self, layers: PatchLayers, size: tuple[int, int], rate: float, covered: np.ndarray, *, version: int, finds_morphing: bool
    ) -> None:
        self._discount, self._half = (MOTION_DISCOUNT, HALF) if version > 1 else (0.0, UNDISCOUNTED_HALF)
        self._covers_shots = version > 2
        self._finds_morphing = finds_morphing
        self._dense_seconds = MIN_VIDEO_SECONDS if self._covers_shots else np.inf  # until which every interval is measured
        self._num_skipped = 0  # key frames, since the last one that was sampled
        self._lacks_partner = False  # whether that one has begun a pair
        self._num_unmeasured = -1  # intervals; the first key frame ends none
        self._unsampled: _Frame | None = None  # the last frame, unless it was sampled
        columns, rows = (round(side * (NUM_PATCHES / (size[0] * size[1])) ** 0.5) for side in size)
        self._grid = rows, columns
        self._layers = layers
        self._uncovered = cv2.resize((~covered).astype(np.float32), (columns, rows), interpolation=cv2.INTER_AREA)
        self._slack_seconds = _EARLY_FRAMES / rate
        self._due_seconds = 0.0
        self._changed_levels = np.inf  # since the last key frame
        self._last_step: Changes | None = None
        self._keys: deque[_KeyFrame] = deque(maxlen=MORPHING_INTERVALS)
        self._intervals: list[_Interval] = []
        self._morphings: list[Morphing] = []

    def add(self, index: int, seconds: float, pixels: np.ndarray, changes: Changes, flow: np.ndarray) -> Key | None:
        """Take the next frame, uint8 [H,W,3], with its flow into the one before it. Returns its patches if it is sampled."""
        last, self._last_step = self._last_step or changes, changes
        explained = np.maximum(np.sqrt(followed(changes.match, changes.strain)), haste(last, changes, last))
        for key in self._keys:
            key.flow = flow + warp(key.flow, flow)
            key.explained = np.minimum(warp(key.explained, changes.flow / CELL), explained)
        frame = self._unsampled = _Frame(index, seconds, pixels)
        self._changed_levels += float(changes.difference.max())
        if seconds + self._slack_seconds < self._due_seconds:
            return None
        self._due_seconds = max(self._due_seconds + INTERVAL_SECONDS, seconds + INTERVAL_SECONDS / 2)
        is_still, follows_sample = self._changed_levels < REPEAT_LEVELS, self._num_skipped == 0
        if is_still and follows_sample:
            return None
        self._changed_levels = 0.0
        # A picture that has come to rest is sampled at once, since no later interval may count.
        is_sampled = seconds < self._dense_seconds or self._num_skipped == SAMPLED_INTERVALS - 2 or self._lacks_partner or is_still
        self._lacks_partner = is_sampled and not follows_sample
        self._num_skipped = 0 if is_sampled else self._num_skipped + 1
        self._num_unmeasured += not is_still
        if not (is_sampled or self._finds_morphing):
            self._keys.clear()
            return None
        described = self._described(frame)
        structure = changes.coarse / (changes.coarse + STRUCTURE_LEVELS)
        weights = cv2.resize(structure, self._grid[::-1], interpolation=cv2.INTER_AREA)
        now = _KeyFrame(index, described.patches.last, weights, np.zeros_like(flow), np.ones_like(structure))
        if self._keys and is_sampled and follows_sample:
            self._measure_interval(self._keys[-1], now)
        if self._keys and self._finds_morphing:
            self._find_morphing(self._keys[0], now)
        self._keys.append(now)
        if not is_sampled:
            return None
        self._unsampled = None
        return described

    def sample_closely(self, seconds: float) -> Key | None:
        """Measure every interval for a while after a jump at this time. Returns the last frame, if the sampling has passed it."""
        was_dense, self._dense_seconds = seconds < self._dense_seconds, max(self._dense_seconds, seconds + START_SECONDS)
        has_changed = self._num_skipped or self._changed_levels >= REPEAT_LEVELS
        if self._covers_shots:  # the steps of a dissolve are not added
            self._changed_levels = np.inf
        return self._described(self._unsampled) if self._unsampled and has_changed and not was_dense else None

    def begin_shot(self, seconds: float) -> None:
        """Measure every interval at the start of a shot, as at that of the video."""
        self._dense_seconds = max(self._dense_seconds, seconds + MIN_VIDEO_SECONDS)

    def score(self, edits: Sequence[int], stalled_share: float, drift: float | None = None, stop: float = np.inf) -> Score:
        """Give the consistency of the frames before `stop`, or the reason why there is none; `edits` are `deliberate_cuts`."""
        intervals = [each for each in self._intervals if each.last < stop and _is_one_shot(each, edits)]
        if not intervals:
            return Score.missing(f"nothing can be followed for {INTERVAL_SECONDS} s")
        distance = np.average([each.distance for each in intervals], weights=[each.weight for each in intervals])
        return Score(
            float(100 * (1 - stalled_share) * self.lasting_share(drift) / (1 + (distance / self._half) ** 2)), len(intervals)
        )

    def lasting_share(self, drift: float | None) -> float:
        """Give the share of the consistency that a drift leaves."""
        return 1 / (1 + (drift / HALF_DRIFT) ** DRIFT_EXPONENT) if drift and self._covers_shots else 1.0

    def worst_frame(self, edits: Sequence[int]) -> int:
        """Find the frame by which things have changed most."""
        return max(((each.distance, each.last) for each in self._intervals if _is_one_shot(each, edits)), default=(0, 0))[1]

    def morphings(self, edits: Sequence[int]) -> list[Morphing]:
        """List the changes of identity that no edit explains."""
        return [each for each in self._morphings if _is_one_shot(each, edits)]

    def _described(self, frame: _Frame) -> Key:
        small = cv2.resize(frame.pixels, [PATCH_PIXELS * side for side in self._grid[::-1]], interpolation=cv2.INTER_AREA)
        return Key(frame.number, frame.seconds, Patches.of(small, self._layers(small, self._grid, DEPTHS), self._uncovered))

    def _measure_interval(self, before: _KeyFrame, now: _KeyFrame) -> None:
        flow = resized_flow(before.flow, self._grid)
        new, _ = match_patches(now.features, before.features, flow)
        new *= 1 - self._discount * cv2.resize(before.explained, self._grid[::-1], interpolation=cv2.INTER_AREA)
        weights = now.weights * self._uncovered * stays_inside(flow, slack=0.5)
        if weights.sum() >= 1:
            self._intervals.append(
                _Interval(before.index, now.index, float(np.average(new, weights=weights)), self._num_unmeasured)
            )
        self._num_unmeasured = 0

    def _find_morphing(self, before: _KeyFrame, now: _KeyFrame) -> None:
        """Note where one thing is gone and another is new. A thing that comes out of hiding is only new."""
        flow = resized_flow(before.flow, self._grid)
        new, gone = match_patches(now.features, before.features, flow)
        if np.mean(new < MORPHING_DISTANCE) < MIN_BACKGROUND_SHARE:
            return
        has_structure = np.minimum(now.weights, warp(before.weights, flow)) > 0.5
        replaced = np.minimum(new, gone) * has_structure * stays_inside(flow, slack=0.5)
        heat = cv2.blur(replaced, (3, 3), borderType=cv2.BORDER_CONSTANT)
        if heat.max() >= MORPHING_DISTANCE:
            self._morphings.append(Morphing(before.index, now.index, heat * (heat >= MORPHING_DISTANCE)))


def match_patches(now: np.ndarray, before: np.ndarray, flow: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Match the features [h*w,C] of two frames along a flow [h,w,2], which is in patches.

    Returns:
        Cosine distances [h,w] to the best match nearby: of each patch, and of the earlier patch to which its flow leads.
    """
    rows, columns = flow.shape[:2]
    places = np.indices((columns, rows)).T.reshape(-1, 2)
    origins = (places + flow.reshape(-1, 2)).clip(0, (columns - 1, rows - 1))
    is_near = np.abs(origins[:, None] - places).max(axis=2) <= SEARCH_PATCHES
    distances = np.where(is_near, 1 - now @ before.T, _UNRELATED)
    new = distances.min(axis=1).reshape(rows, columns)
    gone = distances.min(axis=0).reshape(rows, columns)
    return new, warp(gone, flow, cv2.INTER_NEAREST)


def deliberate_cuts(cuts: Sequence[int], times: Sequence[float]) -> list[int]:
    """Choose the cuts that have no other one close by, given the seconds at which each frame begins."""
    is_long = np.diff([-np.inf, *(times[cut] for cut in cuts), np.inf]) > MIN_SHOT_SECONDS
    return [cut for cut, is_alone in zip(cuts, is_long[:-1] & is_long[1:], strict=True) if is_alone]


def _is_one_shot(span: _Interval | Morphing, edits: Sequence[int]) -> bool:
    return bisect.bisect(edits, span.first) == bisect.bisect(edits, span.last)
