"""Steadies mattes by a weighted median along the flow. A median invents no level, so hard edges stay hard and soft ones soft."""

from collections.abc import Iterable, Iterator, Sequence

import cv2
import numpy as np

from vidgen.editing.map_steadying.trajectories import (
    CELLS_PER_HEIGHT,
    NEARBY_CELLS,
    Neighbor,
    linked,
    neighbors,
    pulled_by_pixels,
    trust_at,
    windows,
)

RADIUS = 3
_SLACK_SHARE = 1 / 250
"""Of the height, by which flow may miss an edge or a hair."""
_EDGE_ALPHA = 0.25
"""A greater difference may come from such a miss. A smaller one is noise."""
_MIN_BALANCE = 0.25
"""Of the alpha that goes, which must come nearby, or the reverse, for the two to be one thing that has moved."""


def steadied_mattes(maps: Iterable[np.ndarray], footage: Iterable[np.ndarray], strength: float = 1) -> Iterator[np.ndarray]:
    """Yield the steadied alpha of each map; `strength` scales the weights of the neighbors."""
    for past, center, future in windows(linked(maps, footage), RADIUS):
        others = list(neighbors(past, center, future))
        yield _median(center.values, others, strength) if len(others) > 1 else center.values


def _median(alpha: np.ndarray, others: Sequence[Neighbor], strength: float) -> np.ndarray:
    seen = [pulled_by_pixels(other.station.values, other.flow) for other in others]
    disputed = np.flatnonzero(np.logical_or.reduce([each != alpha for each in seen]))
    own, square = alpha.take(disputed), np.ones((2 * max(1, round(_SLACK_SHARE * len(alpha))) + 1,) * 2, np.uint8)
    votes = np.stack([each.take(disputed) for each in seen])
    for vote, each in zip(votes, seen, strict=True):
        is_near = (cv2.erode(each, square).take(disputed) <= own) & (own <= cv2.dilate(each, square).take(disputed))
        is_near |= _has_moved(each - alpha).take(disputed)
        np.copyto(vote, own, where=is_near & (np.abs(vote - own) > _EDGE_ALPHA))
    weights = np.float32(strength) * trust_at(others, *np.divmod(disputed, alpha.shape[1]), alpha.shape)

    # What only the past or only the future has is a change that lasts, and no flicker.
    is_past = np.array([other.offset < 0 for other in others])
    sides = [_weighted_median(votes[side], weights[side], own) for side in (is_past, ~is_past) if side.any()]
    result = alpha.copy()
    result.put(disputed, own.clip(np.minimum(sides[0], sides[-1]), np.maximum(sides[0], sides[-1])))
    return result


def _has_moved(change: np.ndarray) -> np.ndarray:
    """Tell where alpha both comes and goes nearby, as it does if the flow misses a limb or a spoke."""
    cells = max(1, change.shape[1] * CELLS_PER_HEIGHT // len(change)), CELLS_PER_HEIGHT
    come, gone = (
        cv2.blur(cv2.resize(each.clip(0), cells, interpolation=cv2.INTER_AREA), (NEARBY_CELLS, NEARBY_CELLS))
        for each in (change, -change)
    )
    is_balanced = np.minimum(come, gone) > _MIN_BALANCE * np.maximum(come, gone)
    return cv2.resize(is_balanced.view(np.uint8), change.shape[::-1], interpolation=cv2.INTER_NEAREST) > 0


def _weighted_median(votes: np.ndarray, weights: np.ndarray, own: np.ndarray) -> np.ndarray:
    """Return the median of votes [K,N] and of the own value [N], which weighs half as much as a sure vote."""
    votes, weights = np.vstack([votes, own]), np.vstack([weights, np.full_like(own, 0.5)])
    half = weights.sum(axis=0) / 2
    reach_half = np.stack([(weights * (votes <= vote)).sum(axis=0) >= half for vote in votes])
    median: np.ndarray = np.where(reach_half, votes, np.inf).min(axis=0)
    return median
