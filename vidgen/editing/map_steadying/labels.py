"""Steadies label maps by a vote of the frames around each, so no id appears that they do not have.

The frames before vote with their steadied maps, as vid2vid warps its own last result. So a decision lasts, and what has been
removed gives no support to the next speck of its class.

1. A pixel is disputed if the frame before or after has another class there. Only those pixels are followed further.
2. Each frame votes for the class at the end of the pixel's trajectory, with the trust in that trajectory.
3. Flow often misses thin things. If the next frame of a side has as much of a class nearby as it lacks here, that class has only
   moved, and the votes of that side go to the pixel's own class.
4. A pixel takes a class that wins the vote clearly, with votes from both sides.
5. A region that is outvoted is removed as a whole. Where no class wins, its surroundings close over it.
"""

from collections.abc import Iterable, Iterator, Sequence

import cv2
import numpy as np

from vidgen.editing.map_steadying.trajectories import (
    CELLS_PER_HEIGHT,
    NEARBY_CELLS,
    Side,
    Station,
    followed,
    linked,
    pulled_by_pixels,
    sides,
    windows,
)
from vidgen.media.imaging.masks import nearest_filled

RADIUS = 4
"""Frames on each side. What lasts longer is no flicker."""
_FADING = 0.85
"""Of a vote, with each further frame."""
_OWN_WEIGHT, _MIN_SIDE_WEIGHT = 2, 0.6
"""In sure votes of the next frame: that of a pixel's own class, and what another class needs from each side."""
_MAJORITY, _MIN_EVIDENCE = 1.5, 0.25
"""A region goes if its votes against are so many times those for it, and so much more for each pixel."""
_THIN_SHARE = 1 / 4
"""A thing is thin or small where its class covers less of what is nearby."""


def steadied_labels(maps: Iterable[np.ndarray], footage: Iterable[np.ndarray], strength: float = 1) -> Iterator[np.ndarray]:
    """Yield the steadied ids of each map; `strength` scales the votes of the neighbors."""
    for past, center, future in windows(linked(maps, footage), RADIUS):
        around = list(sides(past, center, future).values())
        if sum(map(len, around)) > 1:
            center.values = _voted(center, around, strength)
        yield center.values


def _voted(center: Station, around: Sequence[Side], strength: float) -> np.ndarray:
    ids = center.values
    adjacent = (pulled_by_pixels(there.values, step.flow) for (step, there), *_ in around)
    disputed = np.flatnonzero(np.logical_or.reduce([each != ids for each in adjacent]))
    if not disputed.size:
        return ids
    own, (rows, columns) = ids.take(disputed), np.divmod(disputed, ids.shape[1])
    votes, trusts = zip(*(followed(center, side, rows, columns) for side in around), strict=True)
    nearby = _Nearby(ids, rows, columns, np.concatenate([side[0] for side in votes]))

    # The weights of the votes for each pixel's own class, for that of its region, and against both.
    for_pixel, for_region, against_region = np.zeros((3, len(own)), np.float32)
    against = []
    for side, trust in zip(votes, trusts, strict=True):
        weights = trust * (strength * _FADING ** np.arange(len(side), dtype=np.float32))[:, None]
        contrary = weights * (side != own)
        total, dissent = weights.sum(axis=0), contrary.sum(axis=0)
        moved, is_thin = _moved_share(nearby, own, side[0])
        for_region += total - dissent * (1 - moved)
        against_region += dissent * (1 - moved)
        stays = 1 - moved * is_thin  # the outlines of large things may be corrected by a shift
        for_pixel += total - dissent * stays
        against.append(contrary * stays)
    is_removed = _in_outvoted_regions(ids, disputed, for_region, against_region)

    resistance = np.where(is_removed, 0, _OWN_WEIGHT + for_pixel)
    open_ = np.flatnonzero(sum(side.sum(axis=0) for side in against) > resistance)
    ballots = [(side[:, open_], weights[:, open_]) for side, weights in zip(votes, against, strict=True)]
    result = ids.copy()
    result.put(disputed[open_], _winners(own[open_], resistance[open_], ballots))
    is_vacant = np.zeros(ids.shape, bool)
    is_vacant.put(disputed[is_removed & (result.take(disputed) == own)], True)
    return nearest_filled(result, ~is_vacant)


def _winners(own: np.ndarray, resistance: np.ndarray, ballots: Sequence[tuple[np.ndarray, np.ndarray]]) -> np.ndarray:
    """Return the class of each of N pixels, given the votes of each side and their weights, [K,N] both."""
    best, most = own, resistance
    for candidate in np.concatenate([votes for votes, _ in ballots]):
        won = np.stack([(weights * (votes == candidate)).sum(axis=0) for votes, weights in ballots])
        total = won.sum(axis=0) * (won.min(axis=0) > _MIN_SIDE_WEIGHT)
        best, most = np.where(total > most, candidate, best), np.maximum(total, most)
    return best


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

    def bins(self, classes: np.ndarray, which: np.ndarray) -> np.ndarray:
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


def _moved_share(nearby: _Nearby, own: np.ndarray, votes: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return how far each vote of an adjacent frame differs only since a thing has moved, and whether that thing is thin."""
    moved, is_thin = np.zeros(len(own), np.float32), np.zeros(len(own), bool)
    differ = np.flatnonzero(votes != own)
    ours, theirs = nearby.bins(own[differ], differ), nearby.bins(votes[differ], differ)
    lost, gained = nearby.counts(ours), nearby.counts(theirs)
    # Of the two classes, the rarer one is the thing that may have moved over the other.
    shares = nearby.shares[ours], nearby.shares[theirs]
    moved[differ] = np.where(shares[0] < shares[1], gained[ours] / lost[ours], lost[theirs] / gained[theirs]).clip(max=1)
    is_thin[differ] = np.minimum(*shares) < _THIN_SHARE
    return moved, is_thin


def _in_outvoted_regions(ids: np.ndarray, disputed: np.ndarray, support: np.ndarray, against: np.ndarray) -> np.ndarray:
    """Tell which disputed pixels belong to a region that the neighbors outvote as a whole."""
    regions = _regions(ids)
    areas, region_of = np.bincount(regions.ravel()), regions.take(disputed)
    num_undisputed = areas - np.bincount(region_of, minlength=len(areas))
    pro, contra = (np.bincount(region_of, weights, len(areas)) for weights in (support, against))
    is_outvoted: np.ndarray = contra > _MAJORITY * (pro + RADIUS * num_undisputed) + _MIN_EVIDENCE * areas
    return is_outvoted[region_of]


def _regions(ids: np.ndarray) -> np.ndarray:
    """Number the connected regions of all classes in one pass, over a grid that has the joints between pixels too."""
    joined = np.zeros((2 * ids.shape[0] - 1, 2 * ids.shape[1] - 1), np.uint8)
    joined[::2, ::2], joined[::2, 1::2], joined[1::2, ::2] = 1, ids[:, 1:] == ids[:, :-1], ids[1:] == ids[:-1]
    return np.ascontiguousarray(cv2.connectedComponents(joined, connectivity=4)[1][::2, ::2])
