"""What the cells of a frame, or of a shot, can tell about motion."""

import numpy as np

from vidgen.evaluation.metrics.cells import length
from vidgen.evaluation.metrics.changes import NOISE, Changes
from vidgen.evaluation.metrics.following import TORN_PIXELS

MIN_SPEED = 0.5
"""Ratios of slower motion are mostly errors of the flow."""
MAX_SPEED = 12.0
"""The flow often loses faster motion."""
TRACKED = 0.9
"""Correlation along the flow of a cell that shows the same thing in both frames."""
MAX_STRAIN = 2 * TORN_PIXELS
"""From which a cell shows several motions, or things that are newly visible."""
TEXTURE_LEVELS = 2 * NOISE
"""Fine contrast from which motion can be seen."""
BLACK_LEVELS = 4.0
"""A darker cell belongs to a bar."""
TINY = 1e-6
"""Keeps a divisor above 0."""


def has_texture(changes: Changes) -> np.ndarray:
    """The cells in which motion can be seen."""
    return changes.fine > TEXTURE_LEVELS


def is_tracked(changes: Changes) -> np.ndarray:
    """The cells whose flow is no guess."""
    return (changes.fine > NOISE) & (changes.match > TRACKED)


def trusted_flow(frame: Changes) -> np.ndarray:
    """Its flow, with NaN where that is a guess."""
    return np.where(is_tracked(frame)[..., None], frame.flow, np.nan)


def is_lit(changes: Changes) -> np.ndarray:
    """The cells outside black bars."""
    return changes.color[..., 0] > BLACK_LEVELS


def change_along_flow(changes: Changes) -> np.ndarray:
    """RMS levels, of the shift and the residual together."""
    return np.hypot(changes.residual, length(changes.shift))
