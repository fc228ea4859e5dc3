"""Joins the steps in which an object melts into findings, each with consecutive crops."""

from collections.abc import Iterable, Sequence

import numpy as np

from vidgen.evaluation.fault_log import heat_of_box
from vidgen.evaluation.kinds import KINDS, MELTING
from vidgen.evaluation.metrics.letterbox import Letterbox
from vidgen.evaluation.metrics.melting import Melt
from vidgen.evaluation.report import Crop, Finding
from vidgen.evaluation.severity import MODERATE, severity_of, spoiled_share

MAX_GAP_SECONDS = 0.5
"""Between changes of one place that are one finding."""
CROPS_PER_SIDE = 3
"""Frames that are shown before the worst step, and after it."""


def melt_findings(melts: Iterable[Melt], times: Sequence[float], letterbox: Letterbox) -> list[Finding]:
    """Describe each object that melts.

    Args:
        melts: in the order of time.
        times: seconds at which each frame begins, and the end of the last.
        letterbox: where the picture lies in the frames.
    """
    groups: list[list[Melt]] = []
    for melt in melts:
        own = next((group for group in reversed(groups) if _continues(group[-1], melt, times)), None)
        if own is None:
            groups.append([melt])
        else:
            own.append(melt)
    return [_finding(group, times, letterbox) for group in groups]


def _continues(earlier: Melt, melt: Melt, times: Sequence[float]) -> bool:
    if times[melt.frame] - times[earlier.frame] > MAX_GAP_SECONDS:
        return False
    expected = _box_at(earlier, melt.frame)
    return bool((np.maximum(expected[:2], melt.box[:2]) < np.minimum(expected[2:], melt.box[2:])).all())


def _box_at(melt: Melt, frame: int) -> np.ndarray:
    """Move the box of a melt with its surroundings to another frame."""
    return (melt.box + (frame - melt.frame) * np.tile(melt.motion, 2)).clip(0, 1)


def _finding(group: Sequence[Melt], times: Sequence[float], letterbox: Letterbox) -> Finding:
    def in_pixels(box: np.ndarray) -> list[int]:
        return np.rint(box * np.tile(letterbox.picture_size[::-1], 2) + letterbox.corners[:2] * 2).astype(int).tolist()

    worst = max(group, key=lambda melt: melt.change)
    shown = range(max(worst.frame - CROPS_PER_SIDE, 0), min(worst.frame + CROPS_PER_SIDE, len(times) - 1))
    start, end = times[group[0].frame - 1], times[group[-1].frame + 1]
    area = float(np.prod(worst.box[2:] - worst.box[:2]))
    # Such an object draws the eye, however small it is and however long the video.
    spoiled = max(spoiled_share((end - start) / times[-1], area, KINDS[MELTING].strength(worst.change)), MODERATE)
    box = in_pixels(worst.box)
    return Finding(
        kind=MELTING,
        severity=severity_of(spoiled),
        spoiled=spoiled,
        start=start,
        end=end,
        worst=times[worst.frame],
        worst_frame=worst.frame,
        num_frames=len({melt.frame for melt in group}),
        box=box,
        area=round(area, 3),
        amount=round(worst.change, 3),
        unit=KINDS[MELTING].unit,
        heat=heat_of_box(box, letterbox.size),
        crops=[Crop(frame=frame, time=times[frame], box=in_pixels(_box_at(worst, frame))) for frame in shown],
    )
