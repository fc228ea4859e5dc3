"""Which object of one frame is which of the next.

A tracker predicts where its objects are now, measures how much each overlaps each object that it has found, and associates them
(Bewley et al., "Simple Online and Realtime Tracking", ICIP 2016). The prediction is the tracker's own; the rest is here. In all
tables [N,M], rows are the previous objects and columns the current ones.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from vidgen.media.imaging.masks import Component


@dataclass(frozen=True)
class Association:
    """How the objects of two frames belong together, by their indices.

    Attributes:
        previous: for each current object, the previous one that it continues; None if it is new.
        lost: the previous objects that nothing continues.
    """

    previous: list[int | None]
    lost: list[int]


def associate(overlaps: np.ndarray, min_overlap: float = 0.0, *, may_split: bool = False) -> Association:
    """Pair objects greedily, the largest overlap first.

    Args:
        overlaps: [N,M], or any other measure that grows with likeness. Set a pair to 0 to forbid it, as for different classes.
        min_overlap: a pair needs more than this.
        may_split: whether several current objects may continue the same previous one, as the parts of a car behind a pole do.
    """
    num_previous, num_current = overlaps.shape
    previous: list[int | None] = [None] * num_current
    continued: set[int] = set()
    rows, columns = np.nonzero(overlaps > min_overlap)
    best_first = np.argsort(-overlaps[rows, columns].astype(float), kind="stable")
    for row, column in zip(rows[best_first].tolist(), columns[best_first].tolist(), strict=True):
        if previous[column] is None and (may_split or row not in continued):
            previous[column] = row
            continued.add(row)
    return Association(previous, lost=[row for row in range(num_previous) if row not in continued])


def box_overlaps(previous: np.ndarray, current: np.ndarray) -> np.ndarray:
    """Intersection over union [N,M] of boxes [N,4] and [M,4], each (left, top, right, bottom)."""
    first = np.reshape(previous, (-1, 1, 4)).astype(float)
    second = np.reshape(current, (1, -1, 4)).astype(float)
    shared = _box_area(_intersection(first, second))
    return _over_union(shared, _box_area(first), _box_area(second))


def mask_overlaps(previous: Sequence[Component], current: Sequence[Component]) -> np.ndarray:
    """Intersection over union [N,M] of masks."""
    first = np.reshape([one.num_pixels for one in previous], (-1, 1))
    second = np.reshape([one.num_pixels for one in current], (1, -1))
    return _over_union(shared_pixels(previous, current), first, second)


def shared_pixels(previous: Sequence[Component], current: Sequence[Component]) -> np.ndarray:
    """The number of pixels that masks have in common, int [N,M]."""
    first = np.reshape([one.box for one in previous], (-1, 1, 4))
    second = np.reshape([one.box for one in current], (1, -1, 4))
    boxes = _intersection(first, second)
    shared = np.zeros(boxes.shape[:2], int)
    for row, column in np.argwhere(_box_area(boxes) > 0).tolist():
        box = boxes[row, column].tolist()
        shared[row, column] = np.count_nonzero(_within(previous[row], box) & _within(current[column], box))
    return shared


def _within(component: Component, box: list[int]) -> np.ndarray:
    left, top, right, bottom = box
    x, y, _, _ = component.box.tolist()
    return component.mask[top - y : bottom - y, left - x : right - x]


def _intersection(first: np.ndarray, second: np.ndarray) -> np.ndarray:
    top_left = np.maximum(first[..., :2], second[..., :2])
    bottom_right = np.minimum(first[..., 2:], second[..., 2:])
    return np.concatenate([top_left, bottom_right], axis=-1)


def _box_area(boxes: np.ndarray) -> np.ndarray:
    return (boxes[..., 2:] - boxes[..., :2]).clip(min=0).prod(axis=-1)


def _over_union(shared: np.ndarray, first_area: np.ndarray, second_area: np.ndarray) -> np.ndarray:
    union = first_area + second_area - shared
    return np.divide(shared, union, out=np.zeros(shared.shape), where=union > 0)
