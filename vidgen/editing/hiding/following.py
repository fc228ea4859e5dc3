"""Follows an area beyond the frames in which it has a mask, for as long as the clip still shows the same thing.

The area is always compared with its labeled frame, by normalized cross-correlation. So it cannot drift onto something else.
"""

import math
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component

MIN_COVERED_SHARE = 0.75
"""An area of which a mask covers this much goes on in that mask."""
_MIN_CORRELATION, _MIN_CORRELATION_AFTER_GAP = 0.75, 0.9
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
    def __init__(self, area: Area, frame: np.ndarray, max_missed: int = 0) -> None:
        self.area, self.center = area, area.center
        self.num_missed, self.max_missed = 0, max_missed
        self._velocity = np.zeros(2)
        self._step = max(1, round(area.side / _TEMPLATE_PIXELS))
        self._template = self._patch(frame, self.center, margin=0)
        self._own = cv2.resize(area.shape.mask.view(np.uint8), self._template.shape[1::-1], interpolation=cv2.INTER_NEAREST)

    @property
    def is_lost(self) -> bool:
        return self.num_missed > self.max_missed

    def find(self, frame: np.ndarray) -> bool:
        """Move on to a neighbor of the last frame, and tell whether it shows the area. If not, the area keeps its speed."""
        expected, reach = self.center + self._velocity, math.ceil(_REACH_SIDES * self.area.side / self._step)
        fits = self.correlations(frame, expected, reach)
        _, best, _, place = cv2.minMaxLoc(fits)
        is_as_expected = fits[reach, reach] >= best - 0.01  # a regular pattern fits in several places
        found = expected if is_as_expected else expected + self._step * np.subtract(place, reach)
        is_inside = (found >= 0).all() and (found < frame.shape[1::-1]).all()
        if not is_inside or best < (_MIN_CORRELATION_AFTER_GAP if self.num_missed else _MIN_CORRELATION):
            self.center, self.num_missed = expected, self.num_missed + 1
            return False
        self._velocity = self._velocity + (found - expected) / (self.num_missed + 1)
        self.center, self.num_missed = found, 0
        return True

    def correlations(self, frame: np.ndarray, center: np.ndarray, reach: int) -> np.ndarray:
        """Those of the area's box around an (x, y). If none fits, those of its own pixels, since the background may change."""
        patch = self._patch(frame, center, reach)
        fits: np.ndarray = np.zeros((2 * reach + 1,) * 2, np.float32)
        if _has_contrast(self._template, None):
            fits = cv2.matchTemplate(patch, self._template, cv2.TM_CCOEFF_NORMED)
        if fits.max() < _MIN_CORRELATION_AFTER_GAP and not self._own.all() and _has_contrast(self._template, self._own):
            own_fits = cv2.matchTemplate(patch, self._template, cv2.TM_CCOEFF_NORMED, mask=self._own)
            fits = np.where(own_fits <= 1.01, np.fmax(fits, own_fits), fits)  # on a flat patch, they are 0 / 0
        return fits

    def _patch(self, frame: np.ndarray, center: np.ndarray, margin: int) -> np.ndarray:
        size = np.ceil(np.divide(self.area.shape.mask.shape[::-1], self._step)).astype(int) + 2 * margin
        pixels = cv2.getRectSubPix(frame, (self._step * size).tolist(), (center - 0.5).tolist())
        return cv2.resize(pixels, size.tolist(), interpolation=cv2.INTER_AREA)


def _has_contrast(pixels: np.ndarray, mask: np.ndarray | None) -> bool:
    return bool(cv2.meanStdDev(pixels, mask=mask)[1].max() >= _MIN_CONTRAST_LEVELS)


def is_seen_in_place(area: Area, own_frame: np.ndarray, frame: np.ndarray) -> bool:
    """Whether another frame shows at the place of an area what its own frame does."""
    return bool(_Follower(area, own_frame).correlations(frame, area.center, 0).max() >= _MIN_CORRELATION_AFTER_GAP)


def follow(
    areas: Mapping[Area, int], indices: range, frame_at: Callable[[int], np.ndarray], mask_at: Callable[[int], np.ndarray]
) -> Iterator[tuple[int, Area, np.ndarray]]:
    """Yield each frame to which an area can be followed, with the area and its (x, y). It ends where the mask takes over.

    Args:
        areas: each with the number of frames for which it may be missing, as behind someone who passes. It is then yielded
            where it is expected, if it is found again.
        indices: all frames of the clip, forward or backward.
    """
    by_frame = defaultdict(list)
    for area in areas:
        by_frame[area.index].append(area)
    unconfirmed: dict[_Follower, list[tuple[int, Area, np.ndarray]]] = {}
    for index in indices:
        mask = mask_at(index) if unconfirmed else None
        for follower, path in list(unconfirmed.items()):
            is_found = follower.find(frame_at(index))
            if follower.is_lost or (is_found and mask is not None and _is_covered(follower, mask)):
                del unconfirmed[follower]
                continue
            path.append((index, follower.area, follower.center))
            if is_found:
                yield from path
                path.clear()
        unconfirmed |= {_Follower(area, frame_at(index), areas[area]): [] for area in by_frame[index]}


def _is_covered(follower: _Follower, mask: np.ndarray) -> bool:
    shape = follower.area.shape.mask
    under = cv2.getRectSubPix(mask.view(np.uint8), shape.shape[::-1], (follower.center - 0.5).tolist())
    return bool(under[shape].mean() >= MIN_COVERED_SHARE)
