"""How far the look of a shot has moved away from its start: the decay of long generated video.

Each patch of the first `START_SECONDS` is matched with the most similar patch of the last `WINDOW_SECONDS`, wherever that lies, and
each of those with the most similar patch of the start.

    drift = 100 mean cosine distance to the matches + SHIFT_WEIGHT shift
    shift = 100 sqrt(forward . backward) + COLOR_WEIGHT mean distance of the colors of the matches, at equal lightness

The first term sees any change, new scenery included. The shift tells decay from that. `forward` and `backward` are the mean
differences of DINOv2's early features, later minus earlier, over the matches of either direction. Those of new poses and passing
scenery point anywhere, and mostly cancel. A thing that leaves shows only in one mean, and a thing that arrives in the other.
Decay changes the texture of everything in the same way, so both agree. tools/benchmarks/bench_drift.py measures the score.
"""

from collections import deque
from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.media.imaging.masks import blurred

DEPTHS = (3, 6, None)
"""The blocks of DINOv2 after which the features describe texture, parts of things, and things."""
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
STRUCTURE_LIGHTNESS = 2.0
"""Contrast in CIELAB's L at which a patch counts half."""
DECAYED, RUINED = 18.0, 30.0
"""The scores from which a drift is reported, and is severe."""
MIN_SHIFT = 13.0
"""Below it, a drift may be only new scenery, and is no finding."""
SAME_SCENE_DISTANCE, OTHER_SCENE_DISTANCE = 0.35, 0.5
"""Of the last features of successive frames. Below the first, a cut is only a jump within the shot; above the second, there is
a cut even if fast motion hides it."""
COLOR_LEVELS, CONTRAST_RATIO, DETAIL_RATIO, SUBJECT_DISTANCE = 5.0, 1.15, 1.2, 0.35
"""From which a change is named: in CIELAB, as ratios, and as the cosine distance of the most changed quarter of the patches."""
_FINE_SIGMA, _COARSE_SIGMA = 1, 4
_TINY = 1e-3


class Patches(NamedTuple):
    """The patches of one or more frames.

    Attributes:
        early, middle, last: [N,C], DINOv2's features of length 1, at the `DEPTHS`.
        colors: [N,3], CIELAB.
        detail: [N], RMS of the finest lightness.
        weights: [N], from 0 for a flat or covered patch, whose features say little, to 1.
    """

    early: np.ndarray
    middle: np.ndarray
    last: np.ndarray
    colors: np.ndarray
    detail: np.ndarray
    weights: np.ndarray

    @staticmethod
    def of(pixels: np.ndarray, features: Sequence[np.ndarray], uncovered: np.ndarray) -> Patches:
        """Describe a frame as DINOv2 saw it; `uncovered` [rows,columns] is the share of each patch that no overlay hides."""
        grid = uncovered.shape[::-1]
        lab = cv2.cvtColor(pixels.astype(np.float32) / 255, cv2.COLOR_RGB2Lab)
        lightness = np.ascontiguousarray(lab[..., 0])
        soft = blurred(lightness, _FINE_SIGMA)
        bands = lightness - soft, soft - blurred(lightness, _COARSE_SIGMA)
        fine, coarse = (np.sqrt(cv2.resize(band**2, grid, interpolation=cv2.INTER_AREA)).ravel() for band in bands)
        weights = uncovered.ravel() * (fine + coarse) / (fine + coarse + STRUCTURE_LIGHTNESS)
        early, middle, last = features
        colors = cv2.resize(lab, grid, interpolation=cv2.INTER_AREA).reshape(-1, 3)
        return Patches(early, middle, last, colors, fine, weights + _TINY)

    @staticmethod
    def joined(frames: Sequence[Patches]) -> Patches:
        """Put the patches of several frames together."""
        return Patches(*map(np.concatenate, zip(*frames, strict=True)))


class Change(NamedTuple):
    """How the patches of a window differ from those of the start.

    Attributes:
        drift, shift: see the formula.
        color, chroma: in CIELAB, the distance to the matches, and what the picture has gained.
        contrast, detail: logarithms of their ratios.
        subject: see `SUBJECT_DISTANCE`.
    """

    drift: float
    shift: float
    color: float
    chroma: float
    contrast: float
    detail: float
    subject: float

    def is_decay(self, limit: float) -> bool:
        """Tell whether the drift reaches a limit, with a shift in proportion to it."""
        return self.drift >= limit and self.shift >= MIN_SHIFT * limit / DECAYED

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
    """The drift of the frames from `first` to `last`: its curve at some `frames`, and the `Change` of its late part and end."""

    first: int
    last: int
    frames: list[int]
    values: list[float]
    late: Change
    end: Change

    @property
    def has_decayed(self) -> bool:
        """Whether its late part has, or its very end is ruined."""
        return self.late.is_decay(DECAYED) or self.end.is_decay(RUINED)


class _Key(NamedTuple):
    frame: int
    seconds: float
    patches: Patches


class DriftMeter:
    """Takes a few frames of each second, and keeps those of the start of a shot and of the last window."""

    def __init__(self) -> None:
        self._shots: list[ShotDrift] = []
        self._start: list[_Key] = []
        self._window: deque[_Key] = deque()
        self._curve: list[tuple[int, float, Change]] = []
        self._has_jumped = False

    def note_cut(self) -> None:
        """End the shot, if the next frame shows another scene."""
        self._has_jumped = True

    def add(self, frame: int, seconds: float, patches: Patches) -> None:
        """Take the next of those frames."""
        limit = SAME_SCENE_DISTANCE if self._has_jumped else OTHER_SCENE_DISTANCE
        if self._start and _scene_distance(self._latest.patches, patches) > limit:
            self.end_shot()
        self._has_jumped = False
        key = _Key(frame, seconds, patches)
        if not self._start or seconds - self._start[0].seconds < START_SECONDS:
            self._start.append(key)
            return
        self._window.append(key)
        while seconds - self._window[0].seconds > WINDOW_SECONDS:
            self._window.popleft()
        if not self._curve or seconds - self._curve[-1][1] >= CURVE_SECONDS:
            self._extend_curve()

    def finish(self) -> list[ShotDrift]:
        """List the shots that are long enough to be judged."""
        self.end_shot()
        return self._shots

    @property
    def _latest(self) -> _Key:
        return (self._window or self._start)[-1]

    def _extend_curve(self) -> None:
        start, window = (Patches.joined([each.patches for each in keys]) for keys in (self._start, self._window))
        self._curve.append((self._latest.frame, self._latest.seconds, change_between(start, window)))

    def end_shot(self) -> None:
        """End the shot, whatever follows."""
        if self._curve and (duration := self._latest.seconds - self._start[0].seconds) >= MIN_SHOT_SECONDS:
            if self._curve[-1][0] != self._latest.frame:
                self._extend_curve()
            frames, times, changes = zip(*self._curve, strict=True)
            # A frozen stretch has no frames here, so each counts for the time since the one before it.
            late_times = np.clip([self._start[-1].seconds, *times], times[-1] - LATE_SHARE * duration, None)
            late = Change(*map(float, np.average(changes, axis=0, weights=np.diff(late_times))))
            values = [each.drift for each in changes]
            self._shots.append(ShotDrift(self._start[0].frame, frames[-1], list(frames), values, late, changes[-1]))
        self._start, self._window, self._curve = [], deque(), []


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


def _scene_distance(before: Patches, after: Patches) -> float:
    return float(np.average(1 - (before.last @ after.last.T).max(axis=1), weights=before.weights))
