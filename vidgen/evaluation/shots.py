"""Applies the detectors to one shot after another, in blocks of frames, so that memory stays constant."""

from array import array
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from vidgen.evaluation.fault_log import FaultLog
from vidgen.evaluation.metrics import detectors, nature
from vidgen.evaluation.metrics.cells import WINDOW
from vidgen.evaluation.metrics.changes import Changes

BLOCK = 200
"""Frames that are kept and judged together."""
MIN_FRAMES = 6
"""A shorter shot cannot show what is usual in it."""


class Expected(NamedTuple):
    """The flow [h,w,2] that each cell should have (NaN if unknown), and its class [h,w] (-1 for none)."""

    flow: np.ndarray
    classes: np.ndarray


class _Step(NamedTuple):
    frame: int
    changes: Changes
    expected: Expected | None


class ShotJudge:
    """Takes the steps between frames that are neither repeats nor cuts, and notes their faults.

    Args:
        names: of the classes of `Expected`.

    Attributes:
        start: the first frame of the current shot.
        num_inspected: frames of all shots that the detectors have seen, and that have texture.
        num_ablaze: frames that they have seen, and that flames fill.
        too_short: the frames of each shot that they could not judge.
    """

    def __init__(self, log: FaultLog, names: Sequence[str]) -> None:
        self.num_inspected = 0
        self.num_ablaze = 0
        self.too_short: list[range] = []
        self._log = log
        self._names = names
        self.begin(0)

    def begin(self, frame: int) -> None:
        """Begin a shot at a frame."""
        self.start = frame
        self._steps: list[_Step] = []
        self._num_judged = 0  # the first of those steps, which are only kept as context
        self._appearances = array("f")

    @property
    def last(self) -> Changes | None:
        """The latest step of the current shot."""
        return self._steps[-1].changes if self._steps else None

    def add(self, frame: int, changes: Changes, expected: Expected | None) -> None:
        """Take the step to a frame."""
        self._steps.append(_Step(frame, changes, expected))
        self._appearances.extend(detectors.appearance(changes))
        if len(self._steps) == BLOCK:
            self._judge(BLOCK - WINDOW)
            self._steps = self._steps[-2 * WINDOW :]  # a window that is judged, as the context of one that is not
            self._num_judged = WINDOW

    def cut(self, frame: int) -> None:
        """Judge the rest of the current shot, and begin another one at a frame."""
        if len(self._steps) >= MIN_FRAMES:
            self._judge(len(self._steps))
            for kind, amount in detectors.drift(self._appearances):
                for drifting in range(self.start, frame):
                    self._log.note(kind, drifting, amount, peak=drifting)
        else:
            self.too_short.append(range(self.start, frame))
        self.begin(frame)

    def finish(self, num_frames: int) -> None:
        """Judge the end of the video."""
        if len(self._steps) >= MIN_FRAMES:
            levels = detectors.unsettled_end(self._stacked())[::-1]
            for frame, amount in enumerate(levels, num_frames - len(levels)):
                self._log.note("unsettled_end", frame, amount, peak=amount)
        self.cut(num_frames)

    def _stacked(self) -> Changes:
        return Changes.stack([step.changes for step in self._steps])

    def _judge(self, end: int) -> None:
        """Note the faults of the new steps before `end`; the others are their context."""
        frames = np.array([step.frame for step in self._steps])
        changes = self._stacked()
        if self.start == 0 and self._num_judged == 0:
            for frame, amount in enumerate(detectors.unsettled_start(changes)):
                self._log.note("unsettled_start", frame, amount, peak=amount)

        new = np.arange(self._num_judged, end)
        self.num_inspected += int(detectors.has_texture(changes)[new].any(axis=(1, 2)).sum())
        self.num_ablaze += int(nature.is_ablaze(changes)[new].sum())
        for seen in self._evidence(frames, changes):
            if seen.levels is not None:
                self._log.note_levels(seen.kind, seen.levels[new])
            for index in new[np.isfinite(seen.amount[new])]:
                peak = None if seen.peak is None else seen.peak[index]
                self._log.note(seen.kind, int(frames[index]), seen.amount[index], seen.heat[index], seen.label, peak)

    def _evidence(self, frames: np.ndarray, changes: Changes) -> list[detectors.Evidence]:
        """What all detectors see in the steps that are kept."""
        seen = list(detectors.flicker(changes))
        flickers = np.any([(each.heat > 0).mean(axis=(1, 2)) > detectors.WIDE_AREA for each in seen], axis=0)
        seen += [*detectors.texture(changes), detectors.warping(changes), detectors.rolling_bands(changes, flickers)]
        seen += detectors.jumps(changes, np.gradient(frames) == 1, flickers)
        if expected := [step.expected for step in self._steps if step.expected is not None]:
            flow, classes = map(np.stack, zip(*expected, strict=True))
            seen += detectors.motion(changes, flow, classes, self._names)
        if not expected or np.isnan(flow).all():
            seen.append(detectors.ground(changes))
        return seen
