"""Points on the borders of a label map, and their distances to the same borders in another map."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.motion import values_at
from vidgen.media.shapes import border_distances

_MOST_POINTS = 1500
_FAR = 100.0
_EDGE, _GAP, _NEARBY = 2, 3.0, 5.0
"""In pixels: the unused margin of a map, the widest gap between two classes that still touch, and the reach of `pooled`."""


@dataclass(frozen=True)
class Borders:
    """Points between two classes.

    Attributes:
        places: float32 [N,2], (x, y).
        classes: uint8 [N,2], the smaller id first.
    """

    places: np.ndarray
    classes: np.ndarray

    def pooled(self, values: np.ndarray) -> np.ndarray:
        """For each point, the mean of values [N] over the nearby points of the same border."""
        (x, y), pairs = self.places.T, self.classes @ (256, 1)
        is_near = (np.hypot(x - x[:, None], y - y[:, None]) < _NEARBY) & (pairs == pairs[:, None])
        return is_near @ values / is_near.sum(axis=1)


def borders_of(labels: np.ndarray) -> Borders:
    """Up to 1,500 points, sampled from the borders of a map, uint8 [h,w]."""
    places, classes = [], []
    for one, other, half in ((labels[:, :-1], labels[:, 1:], (0.5, 0)), (labels[:-1], labels[1:], (0, 0.5))):
        differs = one != other
        places.append(np.argwhere(differs)[:, ::-1] + half)
        classes.append(np.sort(np.column_stack([one[differs], other[differs]]), axis=1))
    count = sum(map(len, places))
    chosen = np.random.default_rng(0).permutation(count)[:_MOST_POINTS]
    return Borders(np.concatenate(places)[chosen].astype(np.float32), np.concatenate(classes)[chosen])


class Distances:
    """The distances to the borders of a label map, uint8 [h,w]."""

    def __init__(self, labels: np.ndarray) -> None:
        self._labels = labels
        self._to_class: dict[int, np.ndarray] = {}

    def of(self, places: np.ndarray, classes: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """How far places [...,N,2] lie on the second side of the border between their classes [N,2], and whether it is there."""
        sides = np.zeros((2, *places.shape[:-1]), np.float32)
        for label in np.unique(classes).tolist():
            points, side = np.nonzero(classes == label)
            found = values_at(self._to(label), places[..., points, :].reshape(-1, len(points), 2))
            sides[side, ..., points] = found.T.reshape(len(points), *places.shape[:-2])
        return (sides[0] - sides[1]) / 2, self.contains(places) & (np.abs(sides[0] + sides[1]) < _GAP) & (np.abs(sides[0]) < _FAR)

    def contains(self, places: np.ndarray) -> np.ndarray:
        """Whether places [...,2] lie within the map."""
        is_inside = (places > _EDGE) & (places < np.subtract(self._labels.shape[::-1], 1 + _EDGE))
        return is_inside[..., 0] & is_inside[..., 1]

    def _to(self, label: int) -> np.ndarray:
        """The distance to a class, negative inside."""
        if label not in self._to_class:
            distances = border_distances(self._labels == label, 5) - 0.5
            self._to_class[label] = cv2.GaussianBlur(distances.clip(-2 * _FAR, 2 * _FAR), (5, 5), 1)
        return self._to_class[label]
