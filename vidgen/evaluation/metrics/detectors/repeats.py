"""Frames that repeat the one before them, and drawings, which may."""

import numpy as np

from vidgen.evaluation.metrics.changes import REPEAT_LEVELS, Changes, stops
from vidgen.evaluation.metrics.detectors.cues import change_along_flow

MIN_MOVED_CELLS = 2
OUTLINE_LEVELS = 2.5
"""Fine contrast of a cell with a drawn line."""
DRAWN_SHARE = 0.3
"""Of flat pixels in what moves, where compressed footage has about 0.1."""
DRAWING_SHARE = 0.6
"""Of flat pixels in the whole of a drawing."""
SHADED_SHARE = 0.2
"""Of flat pixels in what moves, if the frame is mostly flat and its figures are shaded."""


def is_repeated(frame: Changes, last: Changes) -> bool:
    """Whether motion stops at once; `last` is the last frame that was not repeated."""
    return stops(frame.difference, last.difference) and is_in_motion(last)


def is_in_motion(frame: Changes) -> bool:
    """Whether the next frame can be expected to differ."""
    changed = frame.difference > max(REPEAT_LEVELS, frame.difference.max() / 2)
    moved = changed & (change_along_flow(frame) < frame.difference / 2)
    return bool(moved.sum() >= MIN_MOVED_CELLS or (is_drawing(frame) and is_drawn(frame)))


def is_drawing(frame: Changes) -> bool:
    """Whether it is a cartoon or a screen, which also change without moving."""
    return bool(frame.flat.mean() > DRAWING_SHARE and _flat_share_of_change(frame) > SHADED_SHARE)


def is_drawn(frame: Changes) -> bool:
    """Whether what changes has sharp outlines and flat colors."""
    return _flat_share_of_change(frame) > DRAWN_SHARE


def _flat_share_of_change(frame: Changes) -> float:
    weights = frame.difference**2 * (frame.fine > OUTLINE_LEVELS)
    return float(np.average(frame.flat, weights=weights)) if weights.any() else 0.0
