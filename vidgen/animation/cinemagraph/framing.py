"""Choose what a loop shows of its photo, also at another shape. Nothing is stretched."""

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.animation.images import Size
from vidgen.media.imaging.conditions import resize_image

_EQUAL_SHARE = 0.99
"""Of the most interest that a window holds, from which another one is as good."""
_SPARE_SKY_SHARE = 0.25
"""A frame may lose this share of the sky, and of its height above the highest summit."""
_SUMMIT_WIDTHS = 0.1
"""A summit is the highest place of the skyline within this share of the photo's width."""


@dataclass(frozen=True)
class Framing:
    """The rows and columns of a photo that are shown, and the (height, width) at which they are."""

    window: tuple[slice, slice]
    size: Size

    def of(self, frame: np.ndarray) -> np.ndarray:
        """The part of a frame, uint8 [H,W,3]."""
        part = np.ascontiguousarray(frame[self.window])
        return part if part.shape[:2] == self.size else resize_image(part, self.size)


def headroom(sky: np.ndarray) -> float:
    """Return the share of its height that a photo can spare at the top, given its sky, bool [H,W].

    What leaves the photo at the top, such as a wall or a tree beside the camera, is no summit.
    """
    is_open = np.logical_and.accumulate(sky)
    if not is_open.any():
        return 1.0
    skyline = is_open.sum(0, keepdims=True, dtype=np.float32)
    highest_nearby = cv2.erode(skyline, np.ones((1, 1 + round(_SUMMIT_WIDTHS * sky.shape[1])), np.uint8))
    above_summits = skyline[(skyline == highest_nearby) & (skyline > 0)].min(initial=np.inf)
    spare_rows = np.searchsorted(is_open.sum(1).cumsum(), _SPARE_SKY_SHARE * is_open.sum())
    return float(min(spare_rows, _SPARE_SKY_SHARE * above_summits) / len(sky))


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
