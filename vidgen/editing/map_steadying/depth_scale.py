"""Finds a steady scale and shift for each depth map of a clip.

A model that sees one frame chooses them anew each time, and jumps whenever something near comes into view. Chaining each map to the
one before would undo that, but also all forward motion. The footage tells the two apart: what comes nearer by 1 % grows by 1 %. So
a step from one map to the next is real as far as it is slow and the picture grows or shrinks with it. The rest is removed.
"""

import math
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.editing.map_steadying.trajectories import Neighbor, Station, neighbors, windows

_SLOW_FRAMES = 4
"""The deviation of the Gaussian that leaves the slow part of the steps."""
_DRIFT_FRAMES = 150
"""Over so many frames, the maps keep their own unit on average, so that errors of the fits do not add up."""
_GROWTH_FACTOR = 3
"""By which a real step may exceed the mean growth of the picture, since near things change more than the mean."""
_MAX_GROWTH = 0.1
"""For a frame. More than this is an edge between two motions."""
_MIN_MATCHED_SHARE = 0.05
_MAX_SCALE_STEP = 8
_NUM_REWEIGHTINGS = 3


class _Step(NamedTuple):
    """How the numbers of the same points change from one map to the next.

    Attributes:
        before, after: their mean in both.
        magnitude: their mean absolute value in the first.
        growth: the mean share by which the picture grows.
    """

    log_scale: float
    before: float
    after: float
    magnitude: float
    growth: float


def steady_scales(stations: Iterable[Station], ceiling: float = math.inf) -> np.ndarray:
    """Return the scale and the shift for each map, [T,2]. Only a few numbers are kept for a frame.

    Args:
        stations: whose values have the size of their flow, and are NaN where they are unknown.
        ceiling: the highest number that the files can hold. A shot that would exceed it is scaled down as a whole.
    """
    return np.concatenate([_solve(steps, np.array(tops), ceiling) for steps, tops in _shots(stations)])


def _shots(stations: Iterable[Station]) -> Iterator[tuple[list[_Step], list[float]]]:
    """Yield the steps of each run of linked maps, and the highest numbers of each map."""
    steps: list[_Step] = []
    tops: list[float] = []
    for _, station, future in windows(stations, 1):
        tops.append(float(np.quantile(np.nan_to_num(station.values), 0.999)))
        following = next(neighbors([], station, future), None)
        if following is not None and (step := _fit(station.values, following)) is not None:
            steps.append(step)
        else:
            yield steps, tops
            steps, tops = [], []


def _fit(values: np.ndarray, following: Neighbor) -> _Step | None:
    """Fit the next map to one. Means and deviations are matched, since a regression would shrink the scale by the noise."""
    here, there = values[::3, ::3], following.interpolated()[::3, ::3]
    counts = (following.trust[::3, ::3] > 0.5) & np.isfinite(here + there)
    if counts.mean() < _MIN_MATCHED_SHARE:
        return None
    pairs = np.stack([here[counts], there[counts]]).astype(np.float64)
    weights, magnitude = np.ones(pairs.shape[1]), float(np.abs(pairs[0]).mean())
    for _ in range(_NUM_REWEIGHTINGS):
        means = np.average(pairs, axis=1, weights=weights)
        centered = pairs - means[:, None]
        deviations = np.average(np.abs(centered), axis=1, weights=weights)
        has_relief = _MAX_SCALE_STEP * deviations.min() > deviations.max() > 1e-5 * magnitude
        scale = deviations[1] / deviations[0] if has_relief else 1.0
        misses = np.abs(scale * centered[0] - centered[1])
        weights = 1 / (1 + np.square(misses / (3 * np.median(misses) + 1e-6 * magnitude + 1e-30)))
    dx, dy = cv2.split(following.flow)
    divergence = (cv2.Sobel(dx, -1, 1, 0) + cv2.Sobel(dy, -1, 0, 1))[::3, ::3][counts] / 8
    growth = float((divergence / 2).clip(-_MAX_GROWTH, _MAX_GROWTH).mean())
    return _Step(math.log(scale), means[0], means[1], magnitude or 1, growth)


def _solve(steps: Sequence[_Step], tops: np.ndarray, ceiling: float) -> np.ndarray:
    if not steps:
        return np.array([[1.0, 0.0]])
    log_scale, before, after, magnitude, growth = np.array(steps).T
    most = _GROWTH_FACTOR * np.abs(_smoothed(growth, _SLOW_FRAMES))
    real_log_scale = _smoothed(log_scale, _SLOW_FRAMES).clip(-most, most)
    real_after = before + magnitude * _smoothed((after - before) / magnitude, _SLOW_FRAMES).clip(-most, most)
    scales = np.exp(_summed(real_log_scale - log_scale))
    shifts = _summed(scales[:-1] * real_after - scales[1:] * after)
    highest = float((scales * tops + shifts).max())
    return np.stack([scales, shifts], axis=1) * (ceiling / highest if highest > ceiling else 1)


def _summed(steps: np.ndarray) -> np.ndarray:
    """Add up steps [T-1] to values [T] that stay around 0."""
    sums = np.concatenate([[0], np.cumsum(steps)])
    centered: np.ndarray = sums - _smoothed(sums, _DRIFT_FRAMES)
    return centered


def _smoothed(series: np.ndarray, deviation: float) -> np.ndarray:
    return cv2.GaussianBlur(series[None], (0, 0), sigmaX=deviation, sigmaY=1e-3, borderType=cv2.BORDER_REFLECT)[0]
