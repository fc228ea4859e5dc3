"""Means and shares over prompts, with their confidence intervals."""

import functools
import math
from collections.abc import Collection, Sequence
from statistics import NormalDist
from typing import NamedTuple

import numpy as np

CONFIDENCE = 0.95
NUM_RESAMPLES = 4000
MAX_POINTS = 100.0
"""Of each score that ranks."""


class Estimate(NamedTuple):
    """A mean over prompts, each of which counts once; the interval is None for a single prompt."""

    mean: float
    interval: tuple[float, float] | None
    num_clips: int
    num_prompts: int

    @property
    def may_be_zero(self) -> bool:
        """Whether a difference is within chance."""
        return self.interval is None or self.interval[0] <= 0 <= self.interval[1]


def mean_of(prompts: Collection[Sequence[float]]) -> Estimate:
    """Average the values of each prompt, and then the prompts. The interval comes from resampling those, so it is within the scale.

    Plain percentiles of the resampled means are too close together for few prompts, so they are expanded to Student's width.
    Source: Hesterberg, "What Teachers Should Know About the Bootstrap", The American Statistician 2015.
    """
    means = np.array([np.mean(values) for values in prompts])
    count, interval = len(means), None
    if count > 1:
        resampled = means[_resamples(count)].mean(axis=1)
        tail = NormalDist().cdf(-math.sqrt(count / (count - 1)) * student_quantile(CONFIDENCE, count - 1))
        low, high = np.quantile(resampled, [tail, 1 - tail]).clip(means.min(), means.max())
        interval = float(low), float(high)
    return Estimate(float(means.mean()), interval, sum(map(len, prompts)), count)


def share_of(prompts: Collection[Sequence[bool]]) -> Estimate:
    """Give the share of true outcomes in the same way, with Wilson's interval. Resampling would make a share of 0 certain."""
    share, count = float(np.mean([np.mean(outcomes) for outcomes in prompts])), len(prompts)
    weight = NormalDist().inv_cdf((1 + CONFIDENCE) / 2) ** 2 / count
    center = (share + weight / 2) / (1 + weight)
    margin = math.sqrt(weight * share * (1 - share) + weight**2 / 4) / (1 + weight)
    return Estimate(share, (max(center - margin, 0.0), min(center + margin, 1.0)), sum(map(len, prompts)), count)


def difference_of(pairs: Collection[tuple[Sequence[float], Sequence[float]]]) -> Estimate:
    """Average by how much the first values of each prompt exceed the second, with the interval of a paired t-test."""
    differences = [np.mean(first) - np.mean(second) for first, second in pairs]
    mean, count, interval = float(np.mean(differences)), len(differences), None
    if count > 1:
        margin = student_quantile(CONFIDENCE, count - 1) * float(np.std(differences, ddof=1)) / math.sqrt(count)
        interval = max(mean - margin, -MAX_POINTS), min(mean + margin, MAX_POINTS)
    return Estimate(mean, interval, sum(len(first) for first, _ in pairs), count)


@functools.lru_cache(maxsize=1)
def _resamples(count: int) -> np.ndarray:
    return np.random.RandomState(0).randint(count, size=(NUM_RESAMPLES, count))


@functools.cache
def student_quantile(confidence: float, degrees: int) -> float:
    """The t for which P(|T| < t) = confidence.

    With t = sqrt(degrees) tan(angle), the density of the angle is proportional to cos(angle)^(degrees - 1).
    """
    angles = np.linspace(0, math.pi / 2, 100_001)
    mass = np.cumsum(np.cos(angles) ** (degrees - 1))
    return math.sqrt(degrees) * math.tan(np.interp(confidence * mass[-1], mass, angles))
