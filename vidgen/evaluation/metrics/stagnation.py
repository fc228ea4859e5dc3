"""Finds where a long video stops showing anything new: its motion dies away, or it repeats what it has shown.

Both compare the mean colors of the cells of `vidgen.evaluation.metrics.changes`, in which noise averages out.
"""

import math
from collections import deque
from typing import NamedTuple

import numpy as np

from vidgen.evaluation.metrics.changes import REPEAT_LEVELS

REST_SECONDS = 1.0
"""A picture rests if no cell has changed by more than `REPEAT_LEVELS` in this time."""
MIN_STANDSTILL_SECONDS = 2.5
MIN_MOVING_SECONDS, MIN_MOVED_SHARE = 1.5, 0.1
"""Before a standstill: for how long the shot has moved, and the share of its cells that have."""
LEAVING_SECONDS, MIN_CENTRAL_SHARE = 0.5, 0.1
"""If the center has less than this share of the largest change in the last such time, something has only left the picture."""

RECENT_SECONDS = 0.5
"""A frame's distance from those of this time is how much the video moves. Only earlier ones can be repeated."""
MEMORY_SECONDS, MAX_REMEMBERED_FRAMES = 60.0, 4096
MIN_REPETITION_SECONDS = 2.0
REPEATED_SHARE = 0.25
"""Of that distance, which a frame has at most from the one that it repeats."""
NOISE_LEVELS = 0.7
"""RMS by which compression changes the cells. A frame that has moved by less than twice as much proves nothing."""


class _Frame(NamedTuple):
    number: int
    seconds: float
    colors: np.ndarray


class StandstillFinder:
    """Takes the frames of a video, and finds where all motion of a shot ends. If it has rested naturally before, it may again.

    Attributes:
        spans: the frames of each standstill so far.
    """

    def __init__(self) -> None:
        self.spans: list[range] = []
        self._recent: deque[_Frame] = deque()

    def add(self, frame: int, seconds: float, colors: np.ndarray, *, begins_shot: bool, is_repeat: bool) -> None:
        """Take the `Changes.color` of the next frame. Repeats, where motion stops at once, are a fault of their own."""
        now = _Frame(frame, seconds, colors)
        if begins_shot or not self._recent:
            self._recent.clear()
            self._start, self._has_moved = now, np.zeros(colors.shape[:2], bool)
            self._rest: _Frame | None = None
            self._may_rest = False
        self._recent.append(now)
        while seconds - self._recent[0].seconds > REST_SECONDS + LEAVING_SECONDS:
            self._recent.popleft()
        self._has_moved |= _differs(colors, self._start.colors)
        window = [each for each in self._recent if seconds - each.seconds <= REST_SECONDS]
        if seconds - self._start.seconds < REST_SECONDS or any(_differs(colors, each.colors).any() for each in window):
            self._rest = None
            return
        if self._rest is None:
            rest = self._rest = window[0]
            has_moved = rest.seconds - self._start.seconds >= MIN_MOVING_SECONDS and self._has_moved.mean() >= MIN_MOVED_SHARE
            self._may_rest |= is_repeat or not has_moved or _is_at_border(rest.colors, self._recent[0].colors)
        if not self._may_rest and seconds - self._rest.seconds >= MIN_STANDSTILL_SECONDS:
            first = self.spans.pop().start if self.spans and self.spans[-1].stop >= self._rest.number else self._rest.number
            self.spans.append(range(first, frame + 1))


def _differs(colors: np.ndarray, others: np.ndarray) -> np.ndarray:
    return np.abs(colors - others).max(axis=2) > REPEAT_LEVELS


def _is_at_border(colors: np.ndarray, earlier: np.ndarray) -> bool:
    """Tell whether two frames hardly differ in the middle half of both sides."""
    change = np.abs(colors - earlier).max(axis=2)
    rows, columns = (side // 4 for side in change.shape)
    return bool(change[rows:-rows, columns:-columns].max() < MIN_CENTRAL_SHARE * change.max())


class RepetitionFinder:
    """Takes the frames of a video of `rate` frames per second, and finds those that it has shown before, forward or backward.

    Attributes:
        spans: the frames of each repetition so far.
    """

    def __init__(self, rate: float) -> None:
        self.spans: list[range] = []
        self._num_recent = max(round(RECENT_SECONDS * rate), 1)
        self._min_frames = max(math.ceil(MIN_REPETITION_SECONDS * rate), 3)
        self._capacity = min(round(MEMORY_SECONDS * rate), MAX_REMEMBERED_FRAMES) + self._num_recent + 1
        self._sketches = np.zeros((0, 0), np.float32)  # a ring, with each frame at its number
        # For each frame of the ring, forward and backward: the frames in a row that have matched up to it, and those that moved.
        self._runs = np.zeros((2, 2, self._capacity), int)

    def add(self, frame: int, colors: np.ndarray) -> None:
        """Take the `Changes.color` of the next frame."""
        sketch = colors[..., 0].ravel() - colors[..., 0].mean()
        if not frame:
            self._sketches = np.zeros((self._capacity, len(sketch)), np.float32)
        lags = (frame - 1 - np.arange(self._capacity)) % self._capacity + 1
        distances = np.full(self._capacity, np.inf)
        distances[:frame] = _distances(self._sketches[:frame], sketch)
        self._sketches[frame % self._capacity] = sketch
        moved = distances[lags <= min(self._num_recent, frame)].max(initial=0)

        matches = (distances <= max(REPEATED_SHARE * moved, NOISE_LEVELS)) & (lags > self._num_recent)
        forward, backward = self._runs
        steps = np.array([[1], [moved > 2 * NOISE_LEVELS]])
        self._runs = (np.stack([np.roll(forward, 1, axis=1), np.roll(backward, -1, axis=1)]) + steps) * matches
        if length := self._runs[:, 0][self._runs[:, 1] >= self._min_frames].max(initial=0):
            first = frame + 1 - int(length)
            while self.spans and self.spans[-1].stop >= first - self._num_recent:
                first = min(first, self.spans.pop().start)
            self.spans.append(range(first, frame + 1))


def _distances(sketches: np.ndarray, sketch: np.ndarray) -> np.ndarray:
    """Give the RMS levels by which a sketch [N] differs from others [T,N] at its contrast, since flicker is no motion."""
    similarities = sketches @ sketch / (np.linalg.norm(sketches, axis=1) * np.linalg.norm(sketch) + 1e-6)
    return sketch.std() * np.sqrt(2 * (1 - similarities).clip(0))
