"""Steadies label maps by a vote of the frames around each, so no id appears that they do not have.

1. Each neighbor votes for the class that it has at the end of a pixel's trajectory, with the trust in that trajectory.
2. Flow often misses thin things. If a neighbor has as much of a class nearby as it lacks here, that class has only moved: the vote
   goes to the pixel's own class, and the trajectory ends.
3. A region that the neighbors outvote is removed as a whole.
4. In other regions, a pixel takes a class that wins the vote and has votes from both sides. Thin and small things give up no single
   pixels, so a pole is never cut in two.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

import cv2
import numpy as np

from vidgen.editing.map_steadying.trajectories import CELLS_PER_HEIGHT, NEARBY_CELLS, Neighbor, linked, neighbors, trust_at, windows

RADIUS = 4
"""Frames on each side. What lasts longer is no flicker."""
_THIN_SHARE = 1 / 4
"""A thing is thin or small where its class covers less of what is nearby."""
_MIN_EVIDENCE = 0.25
"""The weight of votes for a pixel below which they count as none."""


def steadied_labels(maps: Iterable[np.ndarray], footage: Iterable[np.ndarray], strength: float = 1) -> Iterator[np.ndarray]:
    """Yield the steadied ids of each map; `strength` scales the votes of the neighbors."""
    for past, center, future in windows(linked(maps, footage), RADIUS):
        others = list(neighbors(past, center, future))
        yield _voted(center.values, others, strength) if len(others) > 1 else center.values


def _voted(ids: np.ndarray, others: Sequence[Neighbor], strength: float) -> np.ndarray:
    seen = [other.nearest() for other in others]
    disputed = np.flatnonzero(np.logical_or.reduce([each != ids for each in seen]))
    if not disputed.size:
        return ids
    rows, columns = np.divmod(disputed, ids.shape[1])
    own, votes = ids.take(disputed), np.stack([each.take(disputed) for each in seen])
    weights = np.float32(strength) * trust_at(others, rows, columns, ids.shape)
    offsets = np.array([other.offset for other in others])
    sides = [side for side in (offsets < 0, offsets > 0) if side.any()]

    nearby = _Nearby(ids, rows, columns, votes[votes != own])
    support, weights = _without_shifts(nearby, own, votes, weights, offsets)
    is_removed = _in_outvoted_regions(ids, disputed, support, weights)
    is_thin = nearby.shares[nearby.bins(own)] < _THIN_SHARE
    resistance = np.where(is_removed, -1, np.where(is_thin, np.inf, 1 + support.sum(axis=0)))

    open_ = np.flatnonzero(weights.sum(axis=0) > resistance)
    votes, weights, own = votes[:, open_], weights[:, open_], own[open_]
    best, most = own, resistance[open_]
    for candidate in votes:
        won = weights * (votes == candidate)
        has_both_sides = np.logical_and.reduce([won[side].sum(axis=0) > _MIN_EVIDENCE for side in sides])
        total = np.where(has_both_sides, won.sum(axis=0), 0)
        wins = (total > most) & (candidate != own)
        best, most = np.where(wins, candidate, best), np.where(wins, total, most)
    result = ids.copy()
    result.put(disputed[open_], best)
    return result


class _Nearby:
    """Counts pixels by class around the disputed ones, on a coarse grid.

    Attributes:
        shares: by bin, how much of its surroundings its class covers in the central map.
    """

    def __init__(self, ids: np.ndarray, rows: np.ndarray, columns: np.ndarray, rivals: np.ndarray) -> None:
        height, width = ids.shape
        cell = max(2, round(height / CELLS_PER_HEIGHT))
        self._classes = np.union1d(np.unique(rivals), np.append(ids[:, 1:][ids[:, 1:] != ids[:, :-1]], ids[:, 0]))
        self._grid = height // cell + NEARBY_CELLS, width // cell + 1  # empty rows keep the classes apart
        self._cells = rows // cell * self._grid[1] + columns // cell
        y, x = np.ogrid[:height:2, :width:2]
        areas = self.counts(self._offsets(ids[::2, ::2]) + y // cell * self._grid[1] + x // cell).reshape(len(self._classes), -1)
        self.shares = (areas / areas.sum(axis=0).clip(1)).ravel()

    def bins(self, classes: np.ndarray, which: np.ndarray | slice = slice(None)) -> np.ndarray:
        """Return the bin of a class at each of some disputed pixels."""
        bins: np.ndarray = self._offsets(classes) + self._cells[which]
        return bins

    def counts(self, bins: np.ndarray) -> np.ndarray:
        """Return, by bin, how many of some pixels are near it and have its class."""
        counts = np.bincount(bins.ravel(), minlength=len(self._classes) * self._grid[0] * self._grid[1]).astype(np.float32)
        box = (NEARBY_CELLS, NEARBY_CELLS)
        return cv2.boxFilter(counts.reshape(-1, self._grid[1]), -1, box, normalize=False, borderType=cv2.BORDER_CONSTANT).ravel()

    def _offsets(self, classes: np.ndarray) -> np.ndarray:
        return np.searchsorted(self._classes, classes) * (self._grid[0] * self._grid[1])


def _without_shifts(
    nearby: _Nearby, own: np.ndarray, votes: np.ndarray, weights: np.ndarray, offsets: np.ndarray
) -> tuple[np.ndarray, np.ndarray]:
    """Split the weights [K,N] into those for the own class and those against it. Each side begins with its nearest frame."""
    support, against = weights * (votes == own), np.zeros_like(weights)
    own_bins, on_track = nearby.bins(own), np.ones_like(weights[0])
    for index, vote in enumerate(votes):
        if abs(offsets[index]) == 1:
            on_track[:] = 1
        differ = np.flatnonzero(vote != own)
        ours, theirs = own_bins[differ], nearby.bins(vote[differ], differ)
        lost, gained = nearby.counts(ours), nearby.counts(theirs)
        # Of the two classes, the rarer one is the thing that may have moved over the other.
        is_ours = nearby.shares[ours] < nearby.shares[theirs]
        moved = np.where(is_ours, gained[ours] / lost[ours], lost[theirs] / gained[theirs]).clip(max=1)
        weight = weights[index, differ] * on_track[differ]
        support[index, differ], against[index, differ] = weight * moved, weight * (1 - moved)
        on_track[differ] *= 1 - moved
    return support, against


def _in_outvoted_regions(ids: np.ndarray, disputed: np.ndarray, support: np.ndarray, against: np.ndarray) -> np.ndarray:
    """Tell which disputed pixels belong to a region that the neighbors outvote as a whole."""
    regions = _regions(ids)
    areas, region_of = np.bincount(regions.ravel()), regions.take(disputed)
    num_undisputed = areas - np.bincount(region_of, minlength=len(areas))
    pro, contra = (np.bincount(region_of, weights.sum(axis=0), len(areas)) for weights in (support, against))
    is_outvoted: np.ndarray = contra > pro + len(support) * num_undisputed + _MIN_EVIDENCE * areas
    return is_outvoted[region_of]


def _regions(ids: np.ndarray) -> np.ndarray:
    """Number the connected regions of all classes in one pass, over a grid that has the joints between pixels too."""
    joined = np.zeros((2 * ids.shape[0] - 1, 2 * ids.shape[1] - 1), np.uint8)
    joined[::2, ::2], joined[::2, 1::2], joined[1::2, ::2] = 1, ids[:, 1:] == ids[:, :-1], ids[1:] == ids[:-1]
    return np.ascontiguousarray(cv2.connectedComponents(joined, connectivity=4)[1][::2, ::2])
