"""Describes the drift of a shot for a report: as a curve, and as a finding with frames to compare."""

from collections.abc import Sequence

import numpy as np

from vidgen.evaluation.kinds import DRIFT, KINDS
from vidgen.evaluation.metrics.drift import DECAYED, RUINED, ShotDrift
from vidgen.evaluation.metrics.letterbox import Letterbox
from vidgen.evaluation.report import Crop, DriftCurve, Finding
from vidgen.evaluation.severity import MODERATE, SEVERE, severity_of

NUM_SHOWN_FRAMES = 6


def drift_curve(shot: ShotDrift, times: Sequence[float]) -> DriftCurve:
    """Put the drift of a shot in seconds; `times` are those at which each frame begins, and the end of the last."""
    return DriftCurve(
        start=times[shot.first],
        end=times[shot.last + 1],
        drift=shot.drift,
        times=[round(times[frame], 3) for frame in shot.frames],
        values=shot.curve,
    )


def decay_finding(shot: ShotDrift, times: Sequence[float], letterbox: Letterbox) -> Finding:
    """Say when a shot that has an `onset` begins to decay, and what changes."""
    first, worst = shot.onset, shot.frames[int(np.argmax(shot.curve))]
    assert first is not None
    spoiled = MODERATE + (SEVERE - MODERATE) * max(shot.drift - DECAYED, 0) / (RUINED - DECAYED)
    shown = dict.fromkeys(round(frame) for frame in np.linspace(shot.first, shot.last, NUM_SHOWN_FRAMES))
    box = list(letterbox.corners)
    return Finding(
        kind=DRIFT,
        severity=severity_of(spoiled),
        spoiled=round(min(spoiled, 1), 4),
        start=times[first],
        end=times[shot.last + 1],
        worst=times[worst],
        worst_frame=worst,
        num_frames=shot.last + 1 - first,
        box=box,
        area=1.0,
        amount=shot.drift,
        unit=KINDS[DRIFT].unit,
        heat=["9"],
        changes=shot.changes,
        crops=[Crop(frame=frame, time=times[frame], box=box) for frame in shown],
    )
