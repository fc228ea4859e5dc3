"""Steadies the sky of depth maps by a vote of the frames around each. It has no distance that could be averaged."""

from collections.abc import Iterable, Iterator, Sequence

import cv2
import numpy as np

from vidgen.editing.map_steadying.trajectories import Side, Station, followed, pulled_by_pixels, sides, windows
from vidgen.media.sky import Sky

RADIUS = 4
_BECOMES_SKY, _LEAVES_SKY = 1 / 3, 0.9
"""Of the votes of each side. The first is below a half, so that a sky which is there in every other frame is kept."""
_MIN_TRUST = 0.5
"""In sure votes, of each side."""
_FAR_SHARES = {1: 0.1, 2: 0.5}
"""Of the scene, which counts as far, by the number of sides. At the end of a shot, a thing that passes looks like flicker."""
_SLACK_SHARE = 1 / 100
"""Of the height. Thinner regions are outlines that the flow has missed."""


def with_steady_sky(stations: Iterable[Station], sky: Sky, strength: float) -> Iterator[Station]:
    """Yield the stations, whose maps have sky where the frames before and after agree on it."""
    if sky.mark is None:
        yield from stations
        return
    for past, center, future in windows(stations, RADIUS):
        around = list(sides(past, center, future).values())
        if sum(map(len, around)) > 1:
            center.values = _voted(center, around, sky, strength)
        yield center


def _voted(center: Station, around: Sequence[Side], sky: Sky, strength: float) -> np.ndarray:
    values, is_sky = center.values, sky.covers(center.values)
    adjacent = [pulled_by_pixels(sky.covers(there.values).view(np.uint8), step.flow) for (step, there), *_ in around]
    disputed = _thick(np.logical_or.reduce([each != is_sky for each in adjacent]) & (is_sky | sky.is_distance(values)))
    if not disputed.any():
        return values
    own = is_sky[disputed]
    votes, trusts = zip(*(followed(center, side, *np.nonzero(disputed)) for side in around), strict=True)
    is_outvoted = np.ones(len(own), bool)
    for side, trust in zip(votes, trusts, strict=True):
        against = strength * (trust * np.where(own, sky.is_distance(side), sky.covers(side))).sum(axis=0)
        total = trust.sum(axis=0)
        is_outvoted &= (total > _MIN_TRUST) & (against >= np.where(own, _LEAVES_SKY, _BECOMES_SKY) * total)
    seen = np.concatenate(votes)
    weights = np.concatenate(trusts) * sky.is_distance(seen)
    distances = (np.where(weights > 0, seen, 0) * weights).sum(axis=0) / weights.sum(axis=0).clip(1e-9)
    # What stands in for a sky is far away. A near thing before it has merely outrun the flow.
    known = values[::4, ::4][sky.is_distance(values[::4, ::4]) & ~disputed[::4, ::4]]
    share = _FAR_SHARES[len(around)]
    limit = np.quantile(known, share if sky.mark == 0 else 1 - share) if known.size else np.nan
    instead = np.where(own, distances, values[disputed])
    is_outvoted &= instead <= limit if sky.mark == 0 else instead >= limit
    result = values.copy()
    result[disputed] = np.where(is_outvoted, np.where(own, distances, np.float32(sky.mark)), values[disputed])
    return result


def _thick(mask: np.ndarray) -> np.ndarray:
    square = np.ones((2 * max(2, round(_SLACK_SHARE * len(mask))) + 1,) * 2, np.uint8)
    return cv2.morphologyEx(mask.view(np.uint8), cv2.MORPH_OPEN, square, borderType=cv2.BORDER_CONSTANT, borderValue=0) > 0
