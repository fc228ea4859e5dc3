"""How far the optical flow of a cell can be trusted, and how much change its motion excuses."""

import numpy as np

from vidgen.evaluation.metrics.cells import dot
from vidgen.evaluation.metrics.changes import Changes

SHAPE_EXPONENT = 4
"""Cells count by this power of their correlation along the flow: flames hardly do."""
TORN_PIXELS = 0.5
"""The strain at which a cell counts half. It is about the error of the flow on a solid thing."""
BRISK_PIXELS = 4.0
"""The speed, per frame, at which a cell has half its `haste`."""
MOTION_DISCOUNT = 0.75
"""The largest share of a change that is put down to motion. The rest counts, so that no fault hides behind a pan."""


def followed(match: np.ndarray, strain: np.ndarray) -> np.ndarray:
    """Rate from 0 to 1 how well the flow follows each cell, given those fields of `Changes`.

    It is low where things are newly visible, at the outlines of moving things, and where the flow is a guess.
    """
    return match.clip(0) ** SHAPE_EXPONENT * smoothness(strain)


def smoothness(strain: np.ndarray) -> np.ndarray:
    """Rate from 0 to 1 how little the flow is torn."""
    return 1 / (1 + (strain / TORN_PIXELS) ** 2)


def haste(before: Changes, step: Changes, after: Changes) -> np.ndarray:
    """Rate from 0 to 1 how fast each cell moves in a step.

    Only motion counts that goes on from the step before or into the next. The flow of things that are redrawn or that jitter goes
    back and forth.
    """
    squared_speed = np.maximum(dot(step.flow, before.flow), dot(step.flow, after.flow)).clip(0)
    return squared_speed / (squared_speed + BRISK_PIXELS**2)
