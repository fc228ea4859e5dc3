"""Motion that is missing or wrong, against that of a reference or of label maps."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from vidgen.evaluation.metrics.cells import averaged, dot, frame_means, length, regions
from vidgen.evaluation.metrics.changes import NOISE, Changes
from vidgen.evaluation.metrics.detectors.cues import MIN_SPEED, TINY
from vidgen.evaluation.metrics.detectors.evidence import MIN_AREA, Evidence

MIN_FOLLOWED = 0.5
MAX_MISSING_SPEED = 0.7
"""Shares of the expected motion, along its direction and in any. Below both, motion is missing."""
MAX_MOTION_ERROR = 0.7
"""Share of the expected motion; estimates of right motion differ by up to a third."""
MIN_CLASS_AREA = 0.04
MIN_KNOWN_SHARE = 0.5
"""Of a window's frames, in which the motion of a cell must be known."""


class _MotionSums(NamedTuple):
    """Means over a window, of a cell or of the frame, in which unknown cells count as 0. v is the flow, and e the expected one.

    Attributes:
        known: 1.
        speed, expected_speed, error: |v|, |e| and |v - e|.
        product, expected_square: v.e and e.e; their ratio is the least-squares factor from e to v.
    """

    known: np.ndarray
    speed: np.ndarray
    expected_speed: np.ndarray
    error: np.ndarray
    product: np.ndarray
    expected_square: np.ndarray


def motion(changes: Changes, expected: np.ndarray, classes: np.ndarray, names: Sequence[str]) -> Iterator[Evidence]:
    """Motion that is not as expected: by class if there are `names`, and by region otherwise.

    Args:
        expected: flow [T,h,w,2]; NaN where it is unknown.
        classes: [T,h,w], indices of `names`.
    """
    known = np.isfinite(expected[..., 0]) & (changes.fine > NOISE)
    wanted = np.where(known[..., None], expected, 0)
    # Lost cells count as moving rightly: without them, an ornament on the hood would speak for the whole road.
    is_measured = known & ~_is_lost(changes, wanted)
    own = np.where(is_measured[..., None], changes.flow, wanted)
    error = length(own - wanted)
    terms = np.stack(_MotionSums(known, length(own), length(wanted), error, dot(own, wanted), length(wanted) ** 2), axis=-1)
    parts = {names[index]: known & (classes == index) for index in np.unique(classes) if index >= 0}
    for label, cells in parts.items() or [(None, known)]:
        pooled = terms if label is None else frame_means(terms * cells[..., None])
        sums = _MotionSums(*np.moveaxis(averaged(pooled), -1, 0))
        is_judged = cells & (sums.known > (MIN_KNOWN_SHARE if label is None else MIN_CLASS_AREA))
        for kind, values, holds in _motion_faults(sums):
            where = is_judged & holds if label else regions(is_judged & holds, MIN_AREA)
            yield Evidence.of(kind, values, where)._replace(heat=error * where, label=label)


def _is_lost(changes: Changes, expected: np.ndarray) -> np.ndarray:
    """Find the cells whose flow is slow because it cannot follow their texture, as on fast asphalt. A still texture would match."""
    is_slow = length(changes.flow) < MAX_MISSING_SPEED * length(expected)
    return is_slow & (changes.residual > changes.fine)


def _motion_faults(sums: _MotionSums) -> Iterator[tuple[str, np.ndarray, np.ndarray]]:
    """Each kind, with its amount and where it holds."""
    slowest = MIN_SPEED * sums.known
    differs = sums.error > slowest
    followed = sums.product / sums.expected_square.clip(TINY)
    is_missing = (followed < MIN_FOLLOWED) & (sums.speed < MAX_MISSING_SPEED * sums.expected_speed)
    yield "missing_motion", followed, differs & is_missing
    relative_error = sums.error / np.maximum(sums.expected_speed, slowest).clip(TINY)
    yield "wrong_motion", relative_error, differs & ~is_missing & (relative_error > MAX_MOTION_ERROR)
