"""How far the look of a shot has moved away from its start: the decay of long generated video.

Each patch of the first `START_SECONDS` is matched with the most similar patch of the last `WINDOW_SECONDS`, wherever that lies, and
each of those with the most similar patch of the start.

    distance = 100 mean cosine distance to the matches + SHIFT_WEIGHT shift
    shift = 100 sqrt(forward . backward) + COLOR_WEIGHT mean distance of the colors of the matches, at equal lightness
    drift = min(distance, max(DECAYED tanh(distance / DECAYED), DECAYED + SHIFT_SLOPE (shift - MIN_SHIFT)))

The distance sees any change, new scenery included. The shift tells decay from that, and without it the drift stays below
`DECAYED`. `forward` and `backward` are the mean differences of DINOv2's early features, later minus earlier, over the matches of
either direction. Those of new poses and passing scenery point anywhere, and mostly cancel. A thing that leaves shows only in one
mean, and a thing that arrives in the other. Decay changes the texture of everything in the same way, so both agree.

In version 1 of the formula, the drift is the distance, and only a finding needs the shift. tools/benchmarks/bench_drift.py measures
the score.
"""

import bisect
from collections import deque
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from vidgen.evaluation.metrics.collapse import Collapse
from vidgen.evaluation.metrics.patches import OTHER_SCENE_DISTANCE, SAME_SCENE_DISTANCE, Key, Patches, scene_distance

START_SECONDS = 1.6
WINDOW_SECONDS = 3.0
"""Long enough for the poses of the start to come round again."""
CURVE_SECONDS = 0.8
"""Between the points of the curve, at least."""
MIN_VIDEO_SECONDS = 4.9
"""Five seconds, less the last frame or two."""
MIN_SHOT_SECONDS = 2.0
"""Of the shots in such a video that are judged."""
LATE_SHARE = 1 / 3
"""Of a shot, over which its curve is averaged to its score."""
COLOR_WEIGHT, SHIFT_WEIGHT = 0.25, 0.25
NUM_COLOR_MATCHES = 5
"""The closest color among so many matches counts, since these features hardly tell a red thing from a blue one."""
DECAYED, RUINED, COLLAPSED = 18.0, 30.0, 100.0
"""The scores from which a drift is reported and is severe, and that of a collapse."""
MIN_SHIFT = 13.0
"""Below it, a distance may be only new scenery."""
SHIFT_SLOPE = 3.0
"""Steep, so that a clear shift leaves the distance as it is, but no step, so that encoding a video again changes little."""
COLOR_LEVELS, CONTRAST_RATIO, DETAIL_RATIO, SUBJECT_DISTANCE = 5.0, 1.15, 1.2, 0.35
"""From which a change is named: in CIELAB, as ratios, and as the cosine distance of the most changed quarter of the patches."""
_TINY = 1e-3


class Change(NamedTuple):
    """How the patches of a window differ from those of the start.

    Attributes:
        distance, shift: see the formula.
        color, chroma: in CIELAB, the distance to the matches, and what the picture has gained.
        contrast, detail: logarithms of their ratios.
        subject: see `SUBJECT_DISTANCE`.
    """

    distance: float
    shift: float
    color: float
    chroma: float
    contrast: float
    detail: float
    subject: float

    def drift(self, weight: float = 1.0) -> float:
        """Apply the formula to a share of the distance and the shift."""
        distance, shift = weight * self.distance, weight * self.shift
        limit = max(DECAYED * np.tanh(distance / DECAYED), DECAYED + SHIFT_SLOPE * (shift - MIN_SHIFT))
        return round(float(min(distance, limit, COLLAPSED)), 1)

    def in_words(self) -> list[str]:
        """Name what changes, the largest change first; always at least one."""
        color = "colors shift" if abs(self.chroma) < self.color / 2 else "colors saturate" if self.chroma > 0 else "colors fade"
        sizes = {
            color: max(self.color, abs(self.chroma)) / COLOR_LEVELS,
            "contrast rises" if self.contrast > 0 else "contrast falls": abs(self.contrast) / np.log(CONTRAST_RATIO),
            "detail turns harsh" if self.detail > 0 else "detail melts": abs(self.detail) / np.log(DETAIL_RATIO),
            "the subject changes": self.subject / SUBJECT_DISTANCE,
        }
        largest, *others = sorted(sizes, key=lambda words: -sizes[words])
        return [largest, *(words for words in others if sizes[words] >= 1)]


class ShotDrift(NamedTuple):
    """The drift of the frames from `first` to `last`.

    Attributes:
        values: at each of some `frames`, the score that the shot would have if it ended there.
        curve: at the same frames, what is plotted: the part of that score that lasts to the end.
        onset: the frame from which the shot decays; None if it does not.
        changes: what changes, in words.
    """

    first: int
    last: int
    frames: list[int]
    values: list[float]
    curve: list[float]
    onset: int | None
    changes: list[str]

    @property
    def drift(self) -> float:
        """The score."""
        return self.values[-1]


class _Point(NamedTuple):
    """The `change` of the window that ends with a frame, and has another in its `middle`."""

    frame: int
    seconds: float
    middle: int
    change: Change


class DriftMeter:
    """Takes a few frames of each second, or a pair now and then, and keeps those of the start of a shot and of the last window.

    Args:
        version: of the formula.
    """

    def __init__(self, version: int = 2) -> None:
        self._version = version
        self._shots: list[ShotDrift] = []
        self._start: list[Key] = []
        self._window: deque[Key] = deque()
        self._points: list[_Point] = []
        self._max_distance = np.inf

    def note_jump(self, *, is_cut: bool) -> None:
        """End the shot, if the next frame shows another scene."""
        self._max_distance = min(self._max_distance, SAME_SCENE_DISTANCE if is_cut else OTHER_SCENE_DISTANCE)

    def add(self, key: Key) -> None:
        """Take the next of those frames."""
        if self._version == 1:
            self.note_jump(is_cut=False)
        if self._start and scene_distance(self._latest.patches, key.patches) > self._max_distance:
            self.end_shot()
        self._max_distance = np.inf
        if not self._start or key.seconds - self._start[0].seconds < START_SECONDS:
            self._start.append(key)
            return
        begins_pair = self._version > 1 and self._ends_at_point and key.seconds - self._latest.seconds >= CURVE_SECONDS
        self._window.append(key)
        while key.seconds - self._window[0].seconds > WINDOW_SECONDS:
            self._window.popleft()
        if not self._points or (key.seconds - self._points[-1].seconds >= CURVE_SECONDS and not begins_pair):
            self._add_point()

    def finish(self) -> list[ShotDrift]:
        """List the shots that are long enough to be judged."""
        self.end_shot()
        return self._shots

    def end_shot(self) -> None:
        """End the shot, whatever follows."""
        if self._points and self._latest.seconds - self._start[0].seconds >= MIN_SHOT_SECONDS:
            if not self._ends_at_point:
                self._add_point()
            self._shots.append(self._judged())
        self._start, self._window, self._points = [], deque(), []

    @property
    def is_at_start(self) -> bool:
        """Whether the last frame has begun a shot."""
        return len(self._start) == 1 and not self._window

    @property
    def _latest(self) -> Key:
        return (self._window or self._start)[-1]

    @property
    def _ends_at_point(self) -> bool:
        return bool(self._points) and self._points[-1].frame == self._latest.frame

    def _add_point(self) -> None:
        start, window = (Patches.joined([each.patches for each in keys]) for keys in (self._start, self._window))
        middle = (self._window[0].frame + self._latest.frame) // 2
        self._points.append(_Point(self._latest.frame, self._latest.seconds, middle, change_between(start, window)))

    def _judged(self) -> ShotDrift:
        frames, times, middles, changes = zip(*self._points, strict=True)
        bounds, table = np.array([self._start[-1].seconds, *times]), np.array(changes)
        lates = []
        for end in times:  # a frozen stretch has no frames here, so each counts for the time since the one before it
            weights = np.diff(bounds.clip(end - LATE_SHARE * (end - self._start[0].seconds), end))
            lates.append(Change(*map(float, np.average(table, axis=0, weights=weights))))
        # A ruined end counts although it is short.
        values = [max(late.drift(), now.drift(DECAYED / RUINED)) for late, now in zip(lates, changes, strict=True)]
        onset = middles[_start_of_rise([each.drift() for each in changes])] if values[-1] >= DECAYED else None
        curve = lasting(values)
        if self._version == 1:
            values, curve = ([round(each.distance, 1) for each in series] for series in (lates, changes))
        return ShotDrift(self._start[0].frame, frames[-1], list(frames), values, curve, onset, lates[-1].in_words())


def lasting(values: Sequence[float]) -> list[float]:
    """Lower each value to the least that follows it, since a change that goes back is no decay."""
    return np.minimum.accumulate(values[::-1])[::-1].tolist()


def _start_of_rise(values: Sequence[float]) -> int:
    """Find the place from which values stay at `DECAYED` up to their peak."""
    return max((index + 1 for index in range(int(np.argmax(values))) if values[index] < DECAYED), default=0)


def with_collapse(shots: Sequence[ShotDrift], collapse: Collapse, last: int) -> list[ShotDrift]:
    """Let the shot that collapses go on to the `last` frame of the video, with the worst drift."""
    earlier = [shot for shot in shots if shot.last < collapse.sound]
    shot = next((each for each in shots if each.first <= collapse.sound <= each.last), None)
    shot = shot or ShotDrift(collapse.sound, collapse.sound, [], [], [], None, [])
    count = bisect.bisect_left(shot.frames, collapse.sound)
    frames = [*shot.frames[:count], collapse.sound, *dict.fromkeys([collapse.first, last])]
    values = [*shot.values[:count], shot.values[count - 1] if count else 0.0]
    values += [COLLAPSED] * (len(frames) - len(values))
    onset = shot.onset if shot.onset is not None and values[count] >= DECAYED else collapse.first
    return [*earlier, ShotDrift(shot.first, last, frames, values, lasting(values), min(onset, collapse.first), ["it collapses"])]


def change_between(start: Patches, window: Patches) -> Change:
    """Apply the formula, and measure what there is to say about it."""
    similarities = start.middle @ window.middle.T
    distance = max(1 - (similarities.max(axis=0).mean() + similarities.max(axis=1).mean()) / 2, 0)
    closest = np.argpartition(-similarities, NUM_COLOR_MATCHES, axis=1)[:, :NUM_COLOR_MATCHES]
    tints = np.linalg.norm(_tints(window)[closest] - _tints(start)[:, None], axis=2).min(axis=1)
    color = float(np.average(tints, weights=start.weights))
    textures = start.early @ window.early.T
    forward, backward = _mean_difference(start, window, textures), -_mean_difference(window, start, textures.T)
    shift = float(100 * np.sqrt(max(forward @ backward, 0)) + COLOR_WEIGHT * color)

    (chroma, *before), (later_chroma, *after) = _look(start), _look(window)
    contrast, detail = np.log(np.divide(after, before))
    lost = 1 - (start.last @ window.last.T).max(axis=1)
    subject = np.sort(lost * start.weights / start.weights.max())[-len(lost) // 4 :].mean()
    return Change(
        float(100 * distance + SHIFT_WEIGHT * shift), shift, color, later_chroma - chroma, contrast, detail, float(subject)
    )


def _mean_difference(patches: Patches, others: Patches, similarities: np.ndarray) -> np.ndarray:
    """Average by how much the early features of the most similar of the others exceed those of each patch: [C]."""
    matches = similarities.argmax(axis=1)
    weights = np.maximum(patches.weights, others.weights[matches])
    return weights @ (others.early[matches] - patches.early) / weights.sum()


def _tints(patches: Patches) -> np.ndarray:
    """Give CIELAB's a and b, [N,2], as if each patch were lit to a lightness of 50. Shade and exposure scale them like L + 16."""
    return patches.colors[:, 1:] * (50 + 16) / (patches.colors[:, :1] + 16)


def _look(patches: Patches) -> tuple[float, float, float]:
    """Measure the chroma, the contrast and the detail of whole frames."""
    chroma = np.linalg.norm(patches.colors[:, 1:], axis=1).mean()
    return float(chroma), float(patches.colors[:, 0].std()) + _TINY, float(patches.detail.mean()) + _TINY
