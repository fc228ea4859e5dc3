"""Follows an area beyond the frames in which it has a mask, for as long as the clip still shows the same thing.

The area is always compared with its labeled frame, by normalized cross-correlation. So it cannot drift onto something else.
"""

import math
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component

MIN_COVERED_SHARE = 0.75
"""An area of which a mask covers this much goes on in that mask."""
_MIN_CORRELATION = 0.75
_MIN_CONTRAST_LEVELS = 2
"""A flatter area shows nothing to read, and would match noise."""
_TEMPLATE_PIXELS = 48
"""A larger area is compared at about this size."""
_REACH_SIDES = 1
"""How far from its expected place an area is looked for."""


@dataclass(frozen=True, eq=False)
class Area:
    """A connected part of the mask of a frame."""

    index: int
    shape: Component
    num_pixels: int

    @property
    def center(self) -> np.ndarray:
        """(x, y)."""
        return np.asarray(self.shape.box.reshape(2, 2).mean(axis=0))

    @property
    def side(self) -> float:
        """That of a square of its size."""
        return math.sqrt(self.num_pixels)


class _Follower:
    def __init__(self, area: Area, frame: np.ndarray) -> None:
        self.area, self.center = area, area.center
        self._velocity = np.zeros(2)
        self._step = max(1, round(area.side / _TEMPLATE_PIXELS))
        self._template = self._patch(frame, self.center, margin=0)

    def find(self, frame: np.ndarray) -> bool:
        """Move on to a neighbor of the last frame, and tell whether it shows the area."""
        if self._template.std(axis=(0, 1)).max() < _MIN_CONTRAST_LEVELS:
            return False
        expected, reach = self.center + self._velocity, math.ceil(_REACH_SIDES * self.area.side / self._step)
        fits = cv2.matchTemplate(self._patch(frame, expected, reach), self._template, cv2.TM_CCOEFF_NORMED)
        _, best, _, place = cv2.minMaxLoc(fits)
        is_as_expected = fits[reach, reach] >= best - 0.01  # a regular pattern fits in several places
        found = expected if is_as_expected else expected + self._step * np.subtract(place, reach)
        self._velocity, self.center = found - self.center, found
        return bool(best >= _MIN_CORRELATION and (found >= 0).all() and (found < frame.shape[1::-1]).all())

    def _patch(self, frame: np.ndarray, center: np.ndarray, margin: int) -> np.ndarray:
        size = np.ceil(np.divide(self.area.shape.mask.shape[::-1], self._step)).astype(int) + 2 * margin
        pixels = cv2.getRectSubPix(frame, (self._step * size).tolist(), (center - 0.5).tolist())
        return cv2.resize(pixels, size.tolist(), interpolation=cv2.INTER_AREA)


def follow(
    areas: Iterable[Area], indices: range, frame_at: Callable[[int], np.ndarray], mask_at: Callable[[int], np.ndarray]
) -> Iterator[tuple[int, Area, np.ndarray]]:
    """Yield each frame to which an area can be followed, with the area and its (x, y). It ends where the mask takes over.

    Args:
        indices: all frames of the clip, forward or backward.
    """
    by_frame = defaultdict(list)
    for area in areas:
        by_frame[area.index].append(area)
    followers: list[_Follower] = []
    for index in indices:
        if followers:
            frame, mask = frame_at(index), mask_at(index)
            followers = [one for one in followers if one.find(frame) and not _is_covered(one, mask)]
            yield from ((index, one.area, one.center) for one in followers)
        followers += [_Follower(area, frame_at(index)) for area in by_frame[index]]


def _is_covered(follower: _Follower, mask: np.ndarray) -> bool:
    shape = follower.area.shape.mask
    under = cv2.getRectSubPix(mask.view(np.uint8), shape.shape[::-1], (follower.center - 0.5).tolist())
    return bool(under[shape].mean() >= MIN_COVERED_SHARE)
