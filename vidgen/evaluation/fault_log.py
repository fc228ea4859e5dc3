"""Joins the frames that have a fault into findings, and counts the frames that faults cost."""

import bisect
from array import array
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from vidgen.evaluation.kinds import KINDS, REPETITION, STANDSTILL, STUTTER_LOSS
from vidgen.evaluation.metrics.letterbox import Letterbox
from vidgen.evaluation.metrics.steadiness import LINGERING_STEPS
from vidgen.evaluation.report import MAX_HEAT, Finding
from vidgen.evaluation.severity import severity_of, spoiled_share
from vidgen.media.imaging.areas import scaled_box

MAX_GAP = 30
"""Frames; a fault that returns within about a second is one finding."""
HALF_LOST_WARPING = 0.03
"""Share of the height."""
_SEEN_WITHOUT_FLOW = ("frozen", "repeated_frames", "blank_frames", STANDSTILL, REPETITION)
_BOX_HEAT_CELLS = (36, 64)
_EVERYWHERE = np.ones((1, 1))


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
            self.worst = frame
            self.peak = peak
            self.heat = heat.copy()

    def share_before(self, frame: float) -> float:
        return min(max(frame - self.first, 0) / (self.last + 1 - self.first), 1)


class FaultLog:
    """The faults of one video, by kind and class. It keeps one heat map for each span of frames."""

    def __init__(self) -> None:
        self._spans: dict[tuple[str, str | None], list[_Span]] = {}
        self._squared_levels: dict[str, array[float]] = {}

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

    def note_whole(self, kind: str, first: int, stop: int) -> None:
        """Count frames that all have a fault everywhere, as a finding of their own."""
        count = stop - first
        span = _Span(first, last=stop - 1, count=count, total=count, worst=first, heat=_EVERYWHERE)
        bisect.insort(self._spans.setdefault((kind, None), []), span, key=lambda each: each.first)

    def note_levels(self, kind: str, levels: np.ndarray) -> None:
        """Count `detectors.Evidence.levels` [T,h,w] toward `Finding.overall`."""
        self._squared_levels.setdefault(kind, array("f")).extend((levels**2).mean(axis=(1, 2)))

    def num_lost_frames(self, stop: float = np.inf) -> float:
        """How many frames before `stop` faults of timing or motion take from the steadiness. Unrest misses those faults."""
        return sum(_lost_frames(kind, span) * span.share_before(stop) for (kind, _), spans in self._spans.items() for span in spans)

    def num_frames_of(self, kinds: Sequence[str], stop: float = np.inf) -> float:
        """Count the frames before `stop` that have faults of some kinds, whose unit is frames."""
        return sum(span.total * span.share_before(stop) for kind in kinds for span in self._spans.get((kind, None), ()))

    def findings(self, times: Sequence[float], letterbox: Letterbox, is_unjudged: np.ndarray) -> list[Finding]:
        """Describe each fault, before it is `graded`.

        Args:
            times: seconds at which each frame begins, and the end of the last.
            letterbox: where the picture, which the heat maps cover, lies in the frames.
            is_unjudged: bool for each frame; a fault that lies mostly in such frames is left out.
        """
        return [
            self._finding(kind, label, span, times, letterbox)
            for (kind, label), spans in self._spans.items()
            for span in spans
            if span.count >= KINDS[kind].min_frames
            if kind in _SEEN_WITHOUT_FLOW or is_unjudged[span.first : span.last + 1].mean() < 0.5
        ]

    def _finding(self, name: str, label: str | None, span: _Span, times: Sequence[float], letterbox: Letterbox) -> Finding:
        assert span.heat is not None
        kind = KINDS[name]
        amount = span.total if kind.unit == "frames" else span.total / span.count
        area = int(np.count_nonzero(span.heat)) / span.heat.size
        frame_seconds = (times[span.last + 1] - times[span.first]) / (span.last + 1 - span.first)
        seconds = span.count * frame_seconds * (LINGERING_STEPS if kind.is_event else 1)
        spoiled = spoiled_share(seconds / times[-1], area, kind.strength(amount))
        squared_levels = self._squared_levels.get(name)
        heat = span.heat if span.heat.size == 1 else np.pad(span.heat, letterbox.margins(span.heat.shape))
        return Finding(
            kind=name,
            severity=severity_of(spoiled),
            spoiled=spoiled,
            start=times[span.first],
            end=times[span.last + 1],
            worst=times[span.worst],
            worst_frame=span.worst,
            num_frames=span.count,
            box=_box_of(span.heat, letterbox),
            area=round(area, 3),
            label=label,
            amount=round(amount, 3),
            overall=round(float(np.mean(squared_levels)) ** 0.5, 3) if squared_levels else None,
            unit=kind.unit,
            remedy=kind.remedy,
            heat=["".join(map(str, row)) for row in np.ceil(heat / heat.max() * MAX_HEAT).astype(int)],
        )


def _box_of(heat: np.ndarray, letterbox: Letterbox) -> list[int]:
    """Left, top, right and bottom of the cells that have heat, in pixels of the whole frame."""
    rows, columns = np.nonzero(heat)
    corners = np.array([[columns.min(), rows.min()], [columns.max() + 1, rows.max() + 1]])
    in_picture = corners * letterbox.picture_size[::-1] // heat.shape[::-1]
    return [int(side) for side in (in_picture + letterbox.corners[:2]).flat]


def heat_of_box(box: Sequence[int], size: Sequence[int]) -> list[str]:
    """Make the `Finding.heat` of a box in a frame of (height, width)."""
    left, top, right, bottom = box
    heat = np.zeros(_BOX_HEAT_CELLS, int)
    heat[scaled_box(np.s_[top:bottom, left:right], size, heat.shape)] = MAX_HEAT
    return ["".join(map(str, row)) for row in heat]


def _lost_frames(kind: str, span: _Span) -> float:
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
