"""Means and shares over clips, with their confidence intervals."""

import functools
import math
from collections.abc import Sequence
from statistics import NormalDist
from typing import NamedTuple

import numpy as np

CONFIDENCE = 0.95


class Estimate(NamedTuple):
    """A mean over clips; the interval is None for a score of one clip."""

    mean: float
    interval: tuple[float, float] | None
    num_clips: int

    @property
    def may_be_zero(self) -> bool:
        """Whether a difference is within chance."""
        return self.interval is None or self.interval[0] <= 0 <= self.interval[1]


def mean_of(values: Sequence[float]) -> Estimate:
    """Average at least one value, with Student's interval."""
    mean, count = float(np.mean(values)), len(values)
    if count < 2:
        return Estimate(mean, None, count)
    margin = student_quantile(CONFIDENCE, count - 1) * float(np.std(values, ddof=1)) / math.sqrt(count)
    return Estimate(mean, (mean - margin, mean + margin), count)


def share_of(outcomes: Sequence[bool]) -> Estimate:
    """Give the share of at least one outcome that are true, with Wilson's interval."""
    share, count = float(np.mean(outcomes)), len(outcomes)
    weight = NormalDist().inv_cdf((1 + CONFIDENCE) / 2) ** 2 / count
    center = (share + weight / 2) / (1 + weight)
    margin = math.sqrt(weight * share * (1 - share) + weight**2 / 4) / (1 + weight)
    return Estimate(share, (max(center - margin, 0.0), min(center + margin, 1.0)), count)


@functools.cache
def student_quantile(confidence: float, degrees: int) -> float:
    """The t for which P(|T| < t) = confidence.

    With t = sqrt(degrees) tan(angle), the density of the angle is proportional to cos(angle)^(degrees - 1).
    """
    angles = np.linspace(0, math.pi / 2, 100_001)
    mass = np.cumsum(np.cos(angles) ** (degrees - 1))
    return math.sqrt(degrees) * math.tan(np.interp(confidence * mass[-1], mass, angles))
