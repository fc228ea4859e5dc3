"""Separate objects from the boxes that their cells vote for, and numbers that stay with them. Lengths are in cells."""

from dataclasses import dataclass

import numpy as np

from vidgen.labeling.street.classes import FAMILIES, channels_of
from vidgen.media.imaging.areas import FIRST_OBJECT
from vidgen.media.imaging.association import associate, box_overlaps, mask_overlaps
from vidgen.media.imaging.masks import Component, components, nearest_filled

_SAME_BOX = 0.5
"""Boxes with a larger IoU mean the same object."""
_LEAST_SUPPORT = 0.25
"""Share of a box whose cells must vote for it."""
_LEAST_CELLS = 4
_LEAST_PART = 0.25
"""A part of an object that is smaller than this share of its largest one belongs to its neighbor, if it has one."""
_SAME_OBJECT = 0.2
"""IoU of an object with where it was expected."""
_PATIENCE = 2
"""Key frames for which a lost object is still expected."""


@dataclass(frozen=True, eq=False)
class Objects:
    """The objects of an image.

    Attributes:
        numbers: int32 [h,w]; 0 where there is none.
        classes: the class of each number.
    """

    numbers: np.ndarray
    classes: dict[int, int]


def separate(shares: np.ndarray, reach: np.ndarray) -> list[tuple[tuple[int, ...], np.ndarray]]:
    """The family and the mask, bool [h,w], of each object.

    Args:
        shares: [h,w,C], the probability of each class.
        reach: [h,w,4], the distance from each cell to the left, top, right and bottom of its object.
    """
    found = []
    for family in FAMILIES:
        numbers = _divided(shares[..., channels_of(family)].sum(axis=2) > 0.5, reach)
        found += [(family, numbers == number) for number in np.unique(numbers[numbers > 0])]
    return found


def _divided(mask: np.ndarray, reach: np.ndarray) -> np.ndarray:
    """A number for each object in the mask of a family, int32 [h,w]. Each cell joins the box that is most like its own."""
    numbers = np.zeros(mask.shape, np.int32)
    centers = np.argwhere(mask)[:, ::-1] + 0.5
    votes = np.hstack([centers - reach[mask][:, :2], centers + reach[mask][:, 2:]]).clip(0, np.tile(mask.shape[::-1], 2))
    boxes = _agreed_boxes(votes, _centerness(reach[mask]))
    if len(boxes):
        overlaps = box_overlaps(boxes, votes)
        numbers[mask] = np.where(overlaps.max(axis=0) > _SAME_BOX / 2, overlaps.argmax(axis=0) + 1, 0)
    is_sure = _main_parts(numbers)
    for number, area in enumerate(components(mask), len(boxes) + 1):
        own, sure = numbers[area.window], is_sure[area.window] & area.mask
        if sure.any():
            own[:] = nearest_filled(own, sure, area.mask & ~sure)
        elif area.num_pixels >= _LEAST_CELLS and not own[area.mask].any():
            own[area.mask] = number
        else:
            own[area.mask] = own[area.mask].max()
    return numbers


def _centerness(reach: np.ndarray) -> np.ndarray:
    """1 in the middle of an object, where its box is known best, and 0 at its sides; [N] from [N,4]."""
    before, after = reach[:, :2], reach[:, 2:]
    centerness: np.ndarray = (np.minimum(before, after) / np.maximum(before, after)).prod(axis=1)
    return centerness


def _agreed_boxes(votes: np.ndarray, priority: np.ndarray) -> np.ndarray:
    """The boxes [K,4] for which enough of the votes [N,4] agree: non-maximum suppression with box voting."""
    boxes: list[np.ndarray] = []
    votes = votes[np.argsort(-priority, kind="stable")]
    while len(votes) >= _LEAST_CELLS:
        agrees = box_overlaps(votes[0], votes)[0] > _SAME_BOX
        agrees[0] = True
        box = votes[agrees].mean(axis=0)
        is_supported = agrees.sum() >= max(_LEAST_CELLS, _LEAST_SUPPORT * (box[2:] - box[:2]).prod())
        if is_supported and not (box_overlaps(np.array(boxes), box) > _SAME_BOX).any():
            boxes.append(box)
        votes = votes[~agrees]
    return np.array(boxes)


def _main_parts(numbers: np.ndarray) -> np.ndarray:
    """The mask of all objects without their splinters."""
    main = np.zeros(numbers.shape, bool)
    for number in np.unique(numbers[numbers > 0]):
        parts = components(numbers == number)
        least = _LEAST_PART * max(part.num_pixels for part in parts)
        for part in parts:
            main[part.window] |= part.mask & (part.num_pixels >= least)
    return main


@dataclass
class _Track:
    """An object so far: the sum of its cells' shares for each class of its family, and the key frames since it was seen."""

    family: tuple[int, ...]
    votes: np.ndarray
    num_missed: int = 0


class ObjectTracker:
    """Numbers the objects of consecutive key frames. Numbers go round 1..999, past those that are in use."""

    def __init__(self, first_number: int = 1) -> None:
        self._tracks: dict[int, _Track] = {}
        self._last_number = first_number - 1
        self.places: np.ndarray = np.zeros((0, 0), np.int32)
        """The number of the object in each cell of the last key frame, with those that were just lost."""

    def __call__(self, shares: np.ndarray, reach: np.ndarray, expected: np.ndarray | None = None) -> Objects:
        """The objects of the next key frame.

        Args:
            shares, reach: as for `separate`.
            expected: `places`, moved to this frame; None if nothing can be followed into it.
        """
        found = separate(shares, reach)
        numbers = np.zeros(shares.shape[:2], np.int32)
        expected = np.zeros_like(numbers) if expected is None else expected
        self._tracks = {number: self._tracks[number] for number in np.unique(expected[expected > 0]).tolist()}
        known = list(self._tracks)
        overlaps = mask_overlaps([_whole(expected == number) for number in known], [_whole(mask) for _, mask in found])
        for row, number in enumerate(known):
            overlaps[row] *= [family == self._tracks[number].family for family, _ in found]
        association = associate(overlaps, _SAME_OBJECT)

        classes = {}
        for (family, mask), previous in zip(found, association.previous, strict=True):
            number = self._new_number() if previous is None else known[previous]
            votes = shares[mask][:, channels_of(family)].sum(axis=0)
            if previous is not None:
                votes += self._tracks[number].votes
            self._tracks[number] = _Track(family, votes)
            numbers[mask] = number
            classes[number] = family[int(votes.argmax())]

        self.places = numbers.copy()
        for number in (known[index] for index in association.lost):
            self._tracks[number].num_missed += 1
            if self._tracks[number].num_missed <= _PATIENCE:
                self.places[(expected == number) & (numbers == 0)] = number
        return Objects(numbers, classes)

    def _new_number(self) -> int:
        for _ in range(FIRST_OBJECT):
            self._last_number = self._last_number % (FIRST_OBJECT - 1) + 1
            if self._last_number not in self._tracks:
                break
        return self._last_number


def _whole(mask: np.ndarray) -> Component:
    """All of a mask as one area."""
    return Component(np.array([0, 0, *mask.shape[::-1]]), mask)
