"""Describes the drift of a shot for a report: as a curve, and as a finding with frames to compare."""

import bisect
from collections.abc import Sequence

import numpy as np

from vidgen.evaluation.kinds import DRIFT, KINDS
from vidgen.evaluation.metrics.drift import DECAYED, RUINED, WINDOW_SECONDS, ShotDrift
from vidgen.evaluation.metrics.letterbox import Letterbox
from vidgen.evaluation.report import Crop, DriftCurve, Finding
from vidgen.evaluation.severity import MODERATE, SEVERE, severity_of

ONSET = 5 / 6 * DECAYED
"""The decay begins where the curve passes this value for good. Sound video mostly stays below it."""
NUM_SHOWN_FRAMES = 6


def drift_curve(shot: ShotDrift, times: Sequence[float]) -> DriftCurve:
    """Put the drift of a shot in seconds; `times` are those at which each frame begins, and the end of the last."""
    return DriftCurve(
        start=times[shot.first],
        end=times[shot.last + 1],
        drift=round(shot.late.drift, 1),
        times=[round(times[frame], 3) for frame in shot.frames],
        values=[round(value, 1) for value in shot.values],
    )


def decay_finding(shot: ShotDrift, times: Sequence[float], letterbox: Letterbox) -> Finding:
    """Say when a shot that `has_decayed` begins to, and what changes."""
    peak = int(np.argmax(shot.values))
    rise = max((index + 1 for index in range(peak) if shot.values[index] < ONSET), default=0)
    # Each value describes the window before it.
    first = bisect.bisect_left(times, times[shot.frames[rise]] - WINDOW_SECONDS / 2, lo=shot.first)
    spoiled = MODERATE + (SEVERE - MODERATE) * max(shot.late.drift - DECAYED, 0) / (RUINED - DECAYED)
    shown = dict.fromkeys(round(frame) for frame in np.linspace(shot.first, shot.last, NUM_SHOWN_FRAMES))
    box = list(letterbox.corners)
    return Finding(
        kind=DRIFT,
        severity=severity_of(spoiled),
        spoiled=round(min(spoiled, 1), 4),
        start=times[first],
        end=times[shot.last + 1],
        worst=times[shot.frames[peak]],
        worst_frame=shot.frames[peak],
        num_frames=shot.last + 1 - first,
        box=box,
        area=1.0,
        amount=round(shot.late.drift, 1),
        unit=KINDS[DRIFT].unit,
        heat=["9"],
        changes=shot.late.in_words(),
        crops=[Crop(frame=frame, time=times[frame], box=box) for frame in shown],
    )
