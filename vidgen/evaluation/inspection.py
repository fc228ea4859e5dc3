"""Finds the faults of a video in one pass: splits it into shots, applies the detectors, and joins what they see into findings."""

from __future__ import annotations

from array import array
from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from vidgen import progress
from vidgen.evaluation.kinds import KINDS
from vidgen.evaluation.report import MAX_HEAT, Finding
from vidgen.media.clock import timed
from vidgen.media.frames import FrameSource
from vidgen.metrics import detectors, nature
from vidgen.metrics.cells import WINDOW
from vidgen.metrics.changes import Changes, ChangeTracker
from vidgen.metrics.score import Score
from vidgen.metrics.steadiness import SteadinessMeter

if TYPE_CHECKING:  # it needs torch
    from vidgen.metrics.identity import IdentityTracker

BLOCK = 200
"""Frames that are kept and judged together."""
MAX_GAP = 30
"""Frames; a fault that returns within about a second is one finding."""
MIN_FREEZE = 4
"""Repetitions of a frame; conversions of the frame rate make fewer."""
MIN_FRAMES = 6
"""A shorter shot cannot show what is usual in it."""
MAX_BROKEN_FRAMES = 2
"""Between two cuts; no shot is that short."""
HELD_DURATION = 1.75
"""Times the usual duration, from which a frame stands for several. The rounded times of a GIF differ by up to 1.5."""
MAX_LEADER_SHARE = 0.25
"""Of a video, which may be blank before it begins."""
MOVED_LEVELS = 2.0
"""By which the mean of some cell changes in the course of a video that is no still image; noise averages out."""
COLOR_LEVELS = 1.5
"""By which the chroma of some cells differs, in a frame or from the first one, in a video that has color."""
MIN_SEVERE_AREA = 0.04
"""Share of the frame."""
STUTTER_LOSS = 0.5
"""Of a frame, which is lost if it is repeated or left out; one of a freeze is lost whole."""
COLORLESS_LOSS = 0.05
"""Of a video without color, which would otherwise gain by having no noise in it."""
HALF_LOST_WARPING = 0.03
"""Share of the height."""
_EVERYWHERE = np.ones((1, 1))


class Expected(NamedTuple):
    """The flow [h,w,2] that each cell should have (NaN if unknown), and its class [h,w] (-1 for none)."""

    flow: np.ndarray
    classes: np.ndarray


class _Step(NamedTuple):
    frame: int
    changes: Changes
    expected: Expected | None


@dataclass
class _Span:
    """Frames close to each other that have the same fault."""

    first: int
    last: int = 0
    count: int = 0
    total: float = 0.0
    worst: int = 0
    peak: float = 0.0
    heat: np.ndarray | None = None

    def add(self, frame: int, amount: float, heat: np.ndarray, peak: float) -> None:
        self.last = frame
        self.count += 1
        self.total += amount
        if self.heat is None or peak > self.peak:
            self.worst, self.peak, self.heat = frame, peak, heat.copy()


class Inspector:
    """Takes the frames of one video, and keeps a few numbers of each.

    Args:
        shape: its height and width.
        rate: frames per second, for frames that come without a time.
        names: of the classes of `Expected`.

    Attributes:
        cuts: frames at which a shot begins.
        times: seconds at which each frame begins; after `finish`, also the end of the last.
        num_inspected: frames that the detectors have seen, and that have texture.
        num_held_drawings: repeated frames of a cartoon.
        moves, has_color: whether anything so far does.
        chroma_range: levels by which the cells of one frame differ in color, at most.
    """

    def __init__(
        self, shape: Sequence[int], rate: float, names: Sequence[str] = (), identity: IdentityTracker | None = None
    ) -> None:
        self.tracker = ChangeTracker(shape)
        self.cuts: list[int] = []
        self.times = array("d")
        self.num_inspected = self.num_held_drawings = 0
        self.moves = self.has_color = False
        self.chroma_range = 0.0
        self._shape = shape
        self._rate = rate
        self._names = names
        self._identity = identity
        self._spans: dict[tuple[str, str | None], list[_Span]] = {}
        self._steps: list[_Step] = []
        self._appearances = array("f")
        self._meter = SteadinessMeter()
        self._squared_levels: dict[str, array[float]] = {}
        self._first: Changes | None = None
        self._previous: Changes | None = None
        self._blank_since: int | None = None
        self._num_leading_blanks = self._num_ablaze = 0
        self._frame = -1
        self._shot_start = self._num_repeats = self._num_done = self._num_held = 0

    def add(self, pixels: np.ndarray, expected: Expected | None = None, seconds: float | None = None) -> Changes:
        """Take the next frame, uint8 [H,W,3], which is shown from a time on."""
        changes = self.tracker.step(pixels)
        self._advance(seconds)
        self._watch_content(changes)
        self._add_step(changes, expected)
        self._previous = changes
        if self._identity is not None and (change := self._identity.step(pixels, self._frame - self._shot_start)) is not None:
            for frame in range(self._frame - change.num_frames, self._frame + 1):
                self.note("identity_change", frame, change.amount, change.heat * (frame == self._frame))
        return changes

    def finish(self, seconds: float | None = None) -> list[Finding]:
        """The findings after the last frame, which is shown until a time; the most severe first."""
        self._advance(seconds)
        self._end_repeats()
        self._end_blank()
        if len(self._steps) >= MIN_FRAMES:
            levels = detectors.unsettled_end(self._stacked())[::-1]
            for frame, amount in enumerate(levels, self._frame - len(levels)):
                self.note("unsettled_end", frame, amount, peak=amount)
        self._end_shot()
        for frame, following in zip(self.cuts, self.cuts[1:], strict=False):
            if following - frame <= MAX_BROKEN_FRAMES:
                self.note("broken_frames", frame, 1)
        if MAX_LEADER_SHARE * self._frame < self._num_leading_blanks and self._num_leading_blanks in self.cuts:
            self._spans.setdefault(("blank_frames", None), []).insert(0, _whole_span(0, self._num_leading_blanks))
        findings = [
            self._finding(kind, label, span)
            for (kind, label), spans in self._spans.items()
            for span in spans
            if span.count >= KINDS[kind].min_frames
        ]
        return sorted(findings, key=lambda each: (-each.level, -each.area * each.num_frames))

    def steadiness(self) -> Score:
        """After `finish`: the score of `vidgen.metrics.steadiness`, or why it is withheld."""
        if self._num_ablaze > self.num_inspected / 2:
            return Score.missing("it shows little but flames")
        num_lost = sum(_lost_frames(kind, span) for (kind, _), spans in self._spans.items() for span in spans)
        lost_share = num_lost / (self._frame + self._num_held) + (0 if self.has_color else COLORLESS_LOSS)
        score = self._meter.score(min(lost_share, 1))
        return Score.missing("nothing moves") if score.value is not None and not self.moves else score

    def note(
        self,
        kind: str,
        frame: int,
        amount: float,
        heat: np.ndarray = _EVERYWHERE,
        label: str | None = None,
        peak: float | None = None,
    ) -> None:
        """Count a fault in a frame; the arguments are those of `detectors.Evidence`."""
        spans = self._spans.setdefault((kind, label), [])
        if not spans or frame - spans[-1].last > MAX_GAP:
            spans.append(_Span(frame))
        if not spans[-1].count or frame > spans[-1].last:
            spans[-1].add(frame, float(amount), heat, float(heat.sum() if peak is None else peak))

    def _advance(self, seconds: float | None) -> None:
        """Go to the next frame. One that was shown for long stands for the equal frames that GIF and WebP encoders join."""
        self._frame += 1
        self.times.append(self._frame / self._rate if seconds is None else seconds)
        if not self._steps or self._num_repeats:
            return
        *earlier, duration = np.diff(self.times[-WINDOW:])
        num_shown = duration / np.median(earlier)
        if num_shown >= HELD_DURATION and detectors.is_in_motion(self._steps[-1].changes):
            count = round(num_shown) - 1
            self._num_held += count
            if kind := self._kind_of_repeats(count):
                self.note(kind, self._frame - 1, count)

    def _watch_content(self, changes: Changes) -> None:
        """Follow whether the video shows anything, and whether that moves and has color."""
        self._first = self._first or changes
        self.moves |= bool(np.abs(changes.color - self._first.color).max() > MOVED_LEVELS)
        self.has_color |= _chroma_range(np.concatenate([self._first.color, changes.color])) > COLOR_LEVELS
        self.chroma_range = max(self.chroma_range, _chroma_range(changes.color))
        if not detectors.is_blank(changes):
            self._end_blank(is_resumed=True)
        elif self._num_leading_blanks == self._frame:
            self._num_leading_blanks += 1
        elif self._previous and not detectors.is_blank(self._previous) and detectors.is_sudden(changes, self._previous):
            self._blank_since = self._frame  # a fade arrives gradually

    def _add_step(self, changes: Changes, expected: Expected | None) -> None:
        last = self._steps[-1].changes if self._steps else None
        if last is not None and detectors.is_repeated(changes, last):
            self._num_repeats += 1
            return
        if self._num_repeats and expected is not None:  # this step makes up for them
            expected = expected._replace(flow=expected.flow * np.nan)
        self._end_repeats()
        if self._previous is None:
            return
        keeps_layout = detectors.keeps_layout(changes, self._previous)
        # The first step of a shot cannot be told to be sudden, and flames and waves change as much in every step.
        is_cut = detectors.is_cut(changes, last) and (last is not None or not keeps_layout)
        if not is_cut or keeps_layout:
            self._meter.add(changes)
        if is_cut:
            self.cuts.append(self._frame)
            self._end_shot()
        else:
            self._steps.append(_Step(self._frame, changes, expected))
            self._appearances.extend(detectors.appearance(changes))
        if len(self._steps) == BLOCK:
            self._detect(BLOCK - WINDOW)
            self._steps = self._steps[-2 * WINDOW :]  # a window that is judged, as the context of one that is not
            self._num_done = WINDOW

    def _end_blank(self, *, is_resumed: bool = False) -> None:
        first, self._blank_since = self._blank_since, None
        if first is not None and not (is_resumed and self._frame - first <= MAX_BROKEN_FRAMES):
            self._spans.setdefault(("blank_frames", None), []).append(_whole_span(first, self._frame))

    def _end_repeats(self) -> None:
        count, self._num_repeats = self._num_repeats, 0
        if count and (kind := self._kind_of_repeats(count)):
            for frame in range(self._frame - count, self._frame):
                self.note(kind, frame, 1)

    def _kind_of_repeats(self, count: int) -> str | None:
        """None for those of a cartoon, which are only counted."""
        if detectors.is_drawn(self._steps[-1].changes):
            self.num_held_drawings += count
            return None
        return "frozen" if count >= MIN_FREEZE else "repeated_frames"

    def _end_shot(self) -> None:
        if len(self._steps) >= MIN_FRAMES:
            self._detect(len(self._steps))
            for kind, amount in detectors.drift(self._appearances):
                for frame in range(self._shot_start, self._frame):
                    self.note(kind, frame, amount, peak=frame)
        self._steps = []
        self._appearances = array("f")
        self._shot_start = self._frame
        self._num_done = 0

    def _stacked(self) -> Changes:
        return Changes.stack([step.changes for step in self._steps])

    def _detect(self, end: int) -> None:
        """Apply the detectors to the new steps before `end`; the others are their context."""
        frames = np.array([step.frame for step in self._steps])
        changes = self._stacked()
        if self._shot_start == 0 and self._num_done == 0:
            for frame, amount in enumerate(detectors.unsettled_start(changes)):
                self.note("unsettled_start", frame, amount, peak=amount)
        seen = list(detectors.flicker(changes))
        flickers = np.any([(each.heat > 0).mean(axis=(1, 2)) > detectors.WIDE_AREA for each in seen], axis=0)
        seen += [*detectors.texture(changes), detectors.warping(changes)]
        seen += detectors.jumps(changes, np.gradient(frames) == 1, flickers)
        if expected := [step.expected for step in self._steps if step.expected is not None]:
            flow, classes = map(np.stack, zip(*expected, strict=True))
            seen += detectors.motion(changes, flow, classes, self._names)
        if not expected or np.isnan(flow).all():
            seen.append(detectors.ground(changes))
        new = np.arange(self._num_done, end)
        self.num_inspected += int(detectors.has_texture(changes)[new].any(axis=(1, 2)).sum())
        self._num_ablaze += int(nature.is_ablaze(changes)[new].sum())
        for kind, amount, heat, label, levels, peak in seen:
            if levels is not None:
                self._squared_levels.setdefault(kind, array("f")).extend((levels[new] ** 2).mean(axis=(1, 2)))
            for index in new[np.isfinite(amount[new])]:
                self.note(kind, int(frames[index]), amount[index], heat[index], label, None if peak is None else peak[index])

    def _finding(self, name: str, label: str | None, span: _Span) -> Finding:
        assert span.heat is not None
        kind = KINDS[name]
        rows, columns = np.nonzero(span.heat)
        amount = span.total if kind.unit == "frames" else span.total / span.count
        area = len(rows) / span.heat.size
        severity = kind.severity(amount)
        corners = np.array([[columns.min(), rows.min()], [columns.max() + 1, rows.max() + 1]])
        squared_levels = self._squared_levels.get(name)
        return Finding(
            kind=name,
            severity="moderate" if severity == "severe" and area < MIN_SEVERE_AREA else severity,
            start=self.times[span.first],
            end=self.times[span.last + 1],
            worst=self.times[span.worst],
            worst_frame=span.worst,
            num_frames=span.count,
            box=[int(side) for side in (corners * self._shape[1::-1] // span.heat.shape[::-1]).flat],
            area=round(area, 3),
            label=label,
            amount=round(amount, 3),
            overall=round(float(np.mean(squared_levels)) ** 0.5, 3) if squared_levels else None,
            unit=kind.unit,
            remedy=kind.remedy,
            heat=["".join(map(str, row)) for row in np.ceil(span.heat / span.heat.max() * MAX_HEAT).astype(int)],
        )


def inspect_video(source: FrameSource) -> tuple[Score, list[Finding]]:
    """The steadiness and the findings of a video alone, without the other scores of `evaluate` and without torch.

    Raises:
        InputError: a frame cannot be read.
    """
    inspector = Inspector(source.size, float(source.frame_rate))
    duration = 0.0
    for start, end, frame in progress.follow(timed(source, source.frame_rate), f"inspecting {source.name}", source.num_frames):
        inspector.add(frame.pixels, seconds=float(start))
        duration = float(end)
    findings = inspector.finish(duration)
    return inspector.steadiness(), findings


def _chroma_range(colors: np.ndarray) -> float:
    """Levels by which cells [h,w,3] of Y, Cr and Cb differ in color."""
    return float(np.ptp(colors[..., 1:], axis=(0, 1)).max())


def _whole_span(first: int, stop: int) -> _Span:
    """Frames that all have a fault everywhere."""
    return _Span(first, last=stop - 1, count=stop - first, total=stop - first, worst=first, heat=_EVERYWHERE)


def _lost_frames(kind: str, span: _Span) -> float:
    """How many frames a fault of timing or motion takes from the steadiness. The flow follows those, so unrest misses them."""
    match kind:
        case "frozen" | "blank_frames" | "broken_frames":
            return span.total
        case "repeated_frames":
            return STUTTER_LOSS * span.total
        case "dropped_frames":
            return STUTTER_LOSS * (span.total - span.count)
        case "sticking" if span.heat is not None:
            return span.count * float((span.heat > 0).mean())
        case "warping":
            return span.total / (span.total / span.count + HALF_LOST_WARPING)
    return 0.0
