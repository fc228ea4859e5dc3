"""What a rule reports, and how much of the frame a fault must cover."""

from typing import NamedTuple

import numpy as np

from vidgen.evaluation.metrics.cells import frame_means
from vidgen.evaluation.metrics.changes import Changes
from vidgen.evaluation.metrics.detectors.cues import is_lit

MIN_AREA = 0.08
"""That a lasting fault must cover; logos, reflections and limbs are smaller."""
WIDE_AREA = 0.35
"""From which water, glints and passing shadows are unlikely causes."""


class Evidence(NamedTuple):
    """What a rule saw.

    Attributes:
        amount: [T], in the unit of the kind; NaN in frames without the fault.
        heat: [T,h,w], positive where the fault is.
        label: the class that has it.
        levels: [T,h,w], the fault in every cell, however slight; None if it is not measured everywhere.
        peak: [T], largest in the worst frame; by default, that is the one with the most heat.
    """

    kind: str
    amount: np.ndarray
    heat: np.ndarray
    label: str | None = None
    levels: np.ndarray | None = None
    peak: np.ndarray | None = None

    @classmethod
    def of(cls, kind: str, values: np.ndarray, where: np.ndarray) -> Evidence:
        """Its amount is the mean of `values` [T,h,w] over the cells `where` the fault is."""
        heat = values * where
        count = where.sum(axis=(1, 2))
        return cls(kind, np.where(count, heat.sum(axis=(1, 2)) / count.clip(1), np.nan), heat)


def wide_area(lit_share: float) -> float:
    """`WIDE_AREA` of the image within its black bars."""
    return max(MIN_AREA, WIDE_AREA * lit_share)


def widespread(cells: np.ndarray, changes: Changes) -> np.ndarray:
    """bool [T,h,w], in the frames where they cover much of the image."""
    return cells & (frame_means(cells) > wide_area(is_lit(changes).any(axis=0).mean()))


def or_else(cells: np.ndarray, others: np.ndarray) -> np.ndarray:
    """bool [T,h,w], with other cells in the frames that have none."""
    return np.where(cells.any(axis=(1, 2), keepdims=True), cells, others)
