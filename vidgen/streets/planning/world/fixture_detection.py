"""The areas of poles, trunks and signs in one label map. Boxes are (left, top, right, bottom), as positions."""

import functools
from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from vidgen.media.imaging.association import box_overlaps
from vidgen.media.imaging.masks import Component, union
from vidgen.models.geometry.coordinates import grid
from vidgen.models.geometry.instances import shift
from vidgen.streets.planning.world.plates import moment_box

_MIN_PART = 0.2
"""A sign that makes up less of an area was a stray piece of it."""


@dataclass(frozen=True)
class FixtureDetection:
    """An area of a label map.

    Attributes:
        box: its `moment_box`, as positions; it may reach beyond the frame.
        foot: the position of the first ground below it.
        is_post: whether it is a pole or a trunk, which stands on its foot.
        size: of the frame.
    """

    label: int
    area: Component
    box: np.ndarray
    foot: np.ndarray
    is_post: bool
    size: tuple[int, ...]

    @classmethod
    def of(cls, label: int, area: Component, ground: np.ndarray, *, is_post: bool) -> FixtureDetection:
        """Measure an area, given the mask of the ground."""
        width = ground.shape[1]
        left, _, _, bottom = area.box
        column = left + int(area.mask[-1].argmax())
        row = bottom + int(np.append(ground[bottom:, column], True).argmax())
        return cls(label, area, _box_of(area, width), np.array([column, row]) / width, is_post, ground.shape)

    @functools.cached_property
    def is_cut(self) -> np.ndarray:
        """Which of its sides lie on the edge of the frame, bool [4]."""
        return np.abs(self.area.box - (0, 0, *self.size[::-1])) <= 1

    @functools.cached_property
    def log_aspect(self) -> float:
        """The logarithm of its width over its height. Both get a pixel on each side, since specks have no proportions."""
        width, height = size_of(self.box) + 2 / self.size[1]
        return float(np.log(width / height))

    def divide(self, boxes: np.ndarray) -> list[FixtureDetection]:
        """Share it among the known signs [N,4] that have come to touch in it."""
        middles, sizes = middle_of(boxes.T).T, size_of(boxes.T).T
        is_part = ((middles > self.box[:2]) & (middles < self.box[2:])).all(axis=1) & (box_overlaps(self.box, boxes)[0] > _MIN_PART)
        if is_part.sum() < 2:
            return [self]
        offsets = (grid(*self.size)[self.area.window][:, :, None] - middles[is_part]) / sizes[is_part]
        owners = np.square(offsets).sum(axis=-1).argmin(axis=-1)
        parts = [Component.of(self.area.mask & (owners == owner)) for owner in np.unique(owners[self.area.mask])]
        return [replace(self, area=area, box=_box_of(area, self.size[1])) for area in shift(parts, self.area.box)]


def regroup(detections: Sequence[FixtureDetection], boxes: np.ndarray) -> list[FixtureDetection]:
    """Make one area of each known sign [N,4], whether its labels have come apart or have come to touch those of another."""
    pieces: dict[int, list[FixtureDetection]] = {}
    for number, part in enumerate(part for detection in detections for part in detection.divide(boxes)):
        is_inside = ((middle_of(part.box) > boxes[:, :2]) & (middle_of(part.box) < boxes[:, 2:])).all(axis=1)
        owner = int(np.argmax(is_inside * box_overlaps(part.box, boxes)[0])) if is_inside.any() else len(boxes) + number
        pieces.setdefault(owner, []).append(part)
    return [_joined(parts) for parts in pieces.values()]


def _joined(parts: list[FixtureDetection]) -> FixtureDetection:
    first = max(parts, key=lambda part: part.area.num_pixels)
    if len(parts) == 1:
        return first
    area = Component.of(union((part.area.in_frame(first.size) for part in parts), first.size))
    return replace(first, area=area, box=_box_of(area, first.size[1]))


def _box_of(area: Component, width_px: int) -> np.ndarray:
    return (moment_box(area.mask) + area.box[[0, 1, 0, 1]]) / width_px


def middle_of(box: np.ndarray) -> np.ndarray:
    """Return x and y."""
    return (box[:2] + box[2:]) / 2


def size_of(box: np.ndarray) -> np.ndarray:
    """Return width and height."""
    return box[2:] - box[:2]
