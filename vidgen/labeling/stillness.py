"""What a fixed camera tells about a frame: whatever still looks as it did in a painted frame has the label that it was given there.

The head alone loses thin things, such as a post that people walk past, and misses a passer-by in the color of the ground.
"""

import functools
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.imaging.areas import numbered_areas
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.masks import distance_to

_SAME, _CHANGED = 6.0, (15.0, 40.0)
"""Difference, of 255, up to which a pixel looks the same; and from which it has changed at all, and surely."""
_SHAKE = 0.15
"""Share of the local contrast that noise, compression and a trembling tripod add to a difference."""
_SHADE = 0.08
"""Share by which a soft shadow may change the light."""
_DETAIL, _STILL = 16, 0.6
"""Local contrast at which motion would show; and the share of such pixels that an area must keep, to stand still."""
_LEAST_DETAIL, _FIXED = 0.125, 0.88
"""A camera is fixed if the still areas have this share of all detail, and keep this much of theirs."""
_UNLIKELY = 0.04
"""Factor on the share of a class that stands still, where the image has changed."""
_MARGIN = 1 / 40
"""Share of the shorter side by which a subject may reach beyond its paint."""
_NEIGHBORS = np.ones((3, 3), np.uint8)


@dataclass(frozen=True)
class Stillness:
    """A frame, compared with a painted one.

    Attributes:
        painted: the classes of the painted frame, int [H,W].
        is_still: bool [h,w], its areas that stand still, away from those that do not.
        is_same, changed: where these look the same, bool [h,w]; and how surely something has come in front of them, float32.
        classes: those that stand still as a whole, the largest first.
    """

    painted: np.ndarray
    is_still: np.ndarray
    is_same: np.ndarray
    changed: np.ndarray
    classes: np.ndarray

    def weighed(self, shares: np.ndarray, classes: tuple[int, ...]) -> np.ndarray:
        """Shares [C,h,w] at any size of some classes, with less for the still ones where the image has changed."""
        factor = _UNLIKELY ** cv2.resize(self.changed, shares.shape[:0:-1], interpolation=cv2.INTER_AREA)
        weighed = np.where(np.isin(classes, self.classes)[:, None, None], factor * shares, shares)
        return weighed / weighed.sum(axis=0).clip(min=1e-9)

    def known(self, guessed: np.ndarray) -> np.ndarray:
        """The painted classes where they still hold, and -1 elsewhere; int [H,W] like the classes that were `guessed`.

        They also hold in the shadow of a passer-by, if the guess is a larger class that stands still: a road cannot swallow a post.
        """
        ranks = np.full(max(guessed.max(), self.painted.max()) + 2, len(self.classes), np.int32)
        ranks[self.classes] = np.arange(len(self.classes))
        is_same, is_clear = (resize_labels(each, guessed.shape) for each in (self.is_same, self.is_still & (self.changed < 1)))
        return np.where(is_same | (is_clear & (ranks[guessed] < ranks[self.painted])), self.painted, -1)


class PaintedView:
    """A painted frame that others are compared with, at `size`.

    Args:
        pixels, classes: uint8 [H,W,3]; and int [H,W], -1 where it is not painted.
    """

    def __init__(self, pixels: np.ndarray, classes: np.ndarray, size: tuple[int, int]) -> None:
        self._classes, self._size, self._image = classes, size, _smoothed(pixels, size)
        contrast = _largest(cv2.morphologyEx(self._image, cv2.MORPH_GRADIENT, _NEIGHBORS))
        self._tolerance = _SHAKE * contrast
        self._labels = resize_labels(classes, size)
        self._by_size = np.argsort(-np.bincount(self._labels[self._labels >= 0]), kind="stable")
        self._has_detail = (contrast > _DETAIL) & (self._labels >= 0)
        self._areas = np.unique(numbered_areas(self._labels), return_inverse=True)[1].reshape(size)

    def compared(self, pixels: np.ndarray) -> Stillness | None:
        """Its `Stillness` in a frame, uint8 [H,W,3]; None if the camera has moved."""
        image, some = _smoothed(pixels, self._size), np.s_[::8, ::8]
        gain = float(np.median((self._image[some] + 1.0) / (image[some] + 1.0)))
        apart = gain * image - self._image
        shade = cv2.blur(apart, (9, 9)).clip(-_SHADE * self._image, _SHADE * self._image)
        apart = np.minimum(_largest(np.abs(apart)), _largest(np.abs(apart - shade))) - self._tolerance
        is_same = apart < _SAME
        is_still = self._stay(self._areas, is_same)[self._areas] & (self._labels >= 0)
        stayed = is_same[is_still & self._has_detail]
        if len(stayed) <= _LEAST_DETAIL * self._has_detail.sum() or stayed.mean() < _FIXED:
            return None
        inner = cv2.erode(is_same.view(np.uint8), _NEIGHBORS) > 0
        is_trace = distance_to(~is_still, rough=True) <= _MARGIN * min(self._size)
        changed = np.interp(apart, _CHANGED, (0, 1)).astype(np.float32) * ~is_trace
        classes = self._by_size[self._stay(self._labels, is_same)[self._by_size]]
        return Stillness(self._classes, ~is_trace, inner & is_still, changed, classes)

    def _stay(self, numbers: np.ndarray, is_same: np.ndarray) -> np.ndarray:
        """For each number in a map, whether its detail is mostly the same."""
        own, count = numbers[self._has_detail], max(0, numbers.max()) + 1
        return np.bincount(own, is_same[self._has_detail], count) > _STILL * np.bincount(own, minlength=count)


def _largest(values: np.ndarray) -> np.ndarray:
    return functools.reduce(np.maximum, cv2.split(values))


def _smoothed(pixels: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    return cv2.GaussianBlur(resize_image(pixels, size).astype(np.float32), (3, 3), 0)
