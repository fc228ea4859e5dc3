"""Crop and resize a loop to another shape. Nothing is stretched."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from vidgen.animation.images import Size
from vidgen.media.imaging.conditions import resize_image

_EQUAL_SHARE = 0.99
"""Of the most interest that a window holds, from which another one is as good."""


@dataclass(frozen=True)
class Framing:
    """The rows and columns of a photo that are shown, and the (height, width) at which they are."""

    window: tuple[slice, slice]
    size: Size

    def of(self, frame: np.ndarray) -> np.ndarray:
        """The part of a frame, uint8 [H,W,3]."""
        part = np.ascontiguousarray(frame[self.window])
        return part if part.shape[:2] == self.size else resize_image(part, self.size)


def largest_crop(size: Size, aspect: float) -> Size:
    """The (height, width) of the largest window with this width over height."""
    height, width = size
    return max(1, min(height, round(width / aspect))), max(1, min(width, round(height * aspect)))


def frame_around(interest: np.ndarray, size: Size) -> Framing:
    """The largest window of the shape of `size` that holds the most interest, [H,W]; of equal ones, that nearest to the middle."""
    height, width = largest_crop((interest.shape[0], interest.shape[1]), size[1] / size[0])
    return Framing((_best_span(interest.mean(1), height), _best_span(interest.mean(0), width)), size)


def _best_span(profile: np.ndarray, length: int) -> slice:
    """Interest counts most in the middle of a span, so that a subject is not pushed to its edge."""
    held = np.correlate(profile, 1 + np.hanning(length), "valid")
    candidates = np.flatnonzero(held >= _EQUAL_SHARE * held.max())
    start = int(candidates[np.abs(candidates - (len(held) - 1) / 2).argmin()])
    return slice(start, start + length)
