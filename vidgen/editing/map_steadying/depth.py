"""Steadies depth or disparity in two passes: first the scale and shift of each whole map, and then each place.

At each place, a straight line is fitted through time along the flow, and gives the value of the present frame. So things that come
nearer keep doing so, even at the ends of a shot. The result is the map plus a smooth correction, which leaves its edges as sharp as
they were. Holes and sky count nowhere. They stay as they are, unless the sky flickers.
"""

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

import cv2
import numpy as np

from vidgen.editing.map_steadying.depth_scale import steady_scales
from vidgen.editing.map_steadying.sky import with_steady_sky
from vidgen.editing.map_steadying.trajectories import Neighbor, Station, linked, neighbors, windows
from vidgen.media.imaging.motion import rough_flow
from vidgen.media.sky import NO_SKY, Sky

RADIUS = 5
"""Frames on each side. Their weights are Gaussian, and end at two deviations."""
_SAME_SURFACE = 0.1
"""Of the map's range. A neighbor that differs by this has half its weight, since it may lie beyond an edge."""
_SLOPE_PRIOR = 0.5
"""In squared frames. It keeps the line level where few frames have seen a place."""


def steadied_depth(
    maps: Iterable[np.ndarray],
    footage: Iterable[np.ndarray],
    strength: float = 1,
    *,
    ceiling: float = math.inf,
    sky: Sky = NO_SKY,
    has_unit: bool = False,
) -> Iterator[np.ndarray]:
    """Yield each steadied map. Maps and footage are read twice.

    Args:
        strength: scales the correction.
        ceiling: the highest number of files that hold whole numbers.
        has_unit: whether what would exceed it is clipped. Otherwise, its whole shot is scaled down.
    """

    def stations() -> Iterator[Station]:
        return linked(maps, footage, rough_flow)  # the correction is smooth, and gains nothing from a finer one

    def small(station: Station) -> Station:
        known = np.where(sky.is_distance(station.values), station.values, np.float32("nan"))
        return replace(station, values=cv2.resize(known, station.colors.shape[1::-1]))

    def rescaled(station: Station, scale: float, shift: float) -> tuple[np.ndarray, float, float, Station]:
        own = small(station)
        return station.values, scale, shift, replace(own, values=scale * own.values + shift)

    scales = steady_scales(map(small, stations()), math.inf if has_unit else ceiling).tolist()
    entries = (rescaled(station, *own) for station, own in zip(with_steady_sky(stations(), sky, strength), scales, strict=True))
    for past, (values, scale, shift, center), future in windows(entries, RADIUS):
        others = list(neighbors([entry[-1] for entry in past], center, [entry[-1] for entry in future]))
        is_known = sky.is_distance(values)
        known = np.where(is_known, values, 0)
        steady = scale * known + shift + cv2.resize(_correction(center.values, others), values.shape[::-1])
        if known.min() >= 0:  # no depth turns into a hole
            steady = np.maximum(steady, scale * known / 2 if ceiling == math.inf else np.minimum(known, 1))
        steady = np.minimum(steady, np.nextafter(np.float32(sky.far - (ceiling < math.inf)), 0))  # nor into sky
        yield np.where(is_known, known + strength * (steady - known), values)


def _correction(values: np.ndarray, others: Sequence[Neighbor]) -> np.ndarray:
    """Return what to add to a map at the size of its flow."""
    known = values[::3, ::3][np.isfinite(values[::3, ::3])]
    if not others or not known.size or not (extent := float(np.ptp(np.percentile(known, (2, 98))))):
        return np.zeros_like(values)
    offsets = np.array([other.offset for other in others], np.float32)
    differences = np.stack([other.interpolated() - values for other in others])
    weights = np.stack([other.trust for other in others]) * np.exp(-2 * np.square(offsets / RADIUS))[:, None, None]
    is_unknown = np.isnan(differences)
    differences[is_unknown] = weights[is_unknown] = 0
    weights /= 1 + np.square(np.square((differences / (_SAME_SURFACE * extent)).clip(-100, 100)))

    # Weighted least squares. The map itself has the weight 1, at the offset 0 and the difference 0.
    powers = np.stack([offsets**0, offsets, offsets**2])
    total, first, second = np.tensordot(powers, weights, 1) + np.array([1, 0, _SLOPE_PRIOR], np.float32)[:, None, None]
    mean, moment = np.tensordot(powers[:2], weights * differences, 1)
    at_present: np.ndarray = (second * mean - first * moment) / (total * second - first * first)
    return at_present
