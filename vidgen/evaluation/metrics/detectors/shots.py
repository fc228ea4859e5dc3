"""Where a shot ends: at a cut, at a blank frame, or where frames hardly overlap."""

import numpy as np

from vidgen.evaluation.metrics.cells import length
from vidgen.evaluation.metrics.changes import Changes
from vidgen.evaluation.metrics.detectors.cues import MAX_SPEED, change_along_flow, has_texture, is_lit
from vidgen.evaluation.metrics.detectors.evidence import wide_area
from vidgen.media.imaging.cuts import CutRule

BLANK_LEVELS = 4.0
"""By which the cells of a blank frame differ."""
CUT = CutRule(suddenness=1.7)
"""For the mean change along the flow, against that of the last frame."""
CUT_LEVELS = 10.0
"""By which a cut changes a cell."""
UNRELATED = 0.75
"""The most correlation that flow makes of two scenes."""
OVERLAPPING_SHARE = 0.6
"""Of the cells with texture, which must be matched to find faults. A fast pan loses only those that enter the frame."""
MIN_MATCHED_SHARE = 1 / 3
"""Of the cells with texture. With fewer, a match may be chance."""
SAME_LAYOUT = 0.6
"""Correlation of the brightness of all cells, from which two frames show the same things."""


def is_blank(frame: Changes) -> bool:
    """Whether a frame shows nothing but one color."""
    return bool(not has_texture(frame).any() and np.ptp(frame.color, axis=(0, 1)).max() < BLANK_LEVELS)


def is_cut(frame: Changes, last: Changes | None) -> bool:
    """Whether much of the image changes in a way that no motion explains; and at once, unlike in a fade or a whip pan."""
    if last is not None and not is_sudden(frame, last):
        return False
    changed = frame.difference > CUT_LEVELS
    return bool(changed.mean() > wide_area(is_lit(frame).mean()) and np.median(frame.match[changed]) < UNRELATED)


def overlaps_little(frame: Changes) -> bool:
    """Whether the picture moves so far that the flow loses much of it, as in a time lapse or a whip pan."""
    return bool(length(frame.flow).mean() > MAX_SPEED and _matched_share(frame) < OVERLAPPING_SHARE)


def is_lost(frame: Changes, last: Changes) -> bool:
    """Whether so little of a frame can be followed that wild motion cannot be told from other content.

    A frame that keeps the layout of the last one is not lost, however little matches: the same things were drawn anew.
    """
    return _matched_share(frame) < MIN_MATCHED_SHARE and not keeps_layout(frame, last)


def _matched_share(frame: Changes) -> float:
    """The share of the cells with texture that the flow finds in the frame before; 1 if there are none."""
    matches = frame.match[has_texture(frame)]
    return float(np.mean(matches > UNRELATED)) if matches.size else 1.0


def is_sudden(frame: Changes, last: Changes) -> bool:
    """Whether a frame changes much more than the last one did."""
    return bool(CUT.holds(change_along_flow(frame).mean(), usual=change_along_flow(last).mean()))


def keeps_layout(frame: Changes, last: Changes) -> bool:
    """Whether a cut only gives the same things another look."""
    now, before = (each.color[..., 0] - each.color[..., 0].mean() for each in (frame, last))
    return bool((now * before).sum() > SAME_LAYOUT * np.linalg.norm(now) * np.linalg.norm(before))
