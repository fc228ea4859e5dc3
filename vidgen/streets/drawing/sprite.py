"""A person, a two-wheeler or a sign: a tracked box with the picture that is drawn into it."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.streets.coordinates import grid, scaling, transformed
from vidgen.streets.drawing.casting import ObjectView
from vidgen.streets.drawing.layers import Window
from vidgen.streets.drawing.tracking import SLACK_PX, Track

_FADE_FRAMES = 5
"""Another view fades in over this many frames."""
_REACH, _MAX_REACH = 0.25, 0.08
"""Pixels belong to a sprite up to this share of its side from its silhouette, but no more than this many frame widths."""
_MAX_DISTORTION = 1.5
"""A picture from a photo is replaced if its proportions have changed by this factor, as when a bicycle turns or enters."""
_MIN_GROWTH, _MAX_ENLARGEMENT = 1.5, 3.0
"""It is also replaced if it has grown by the first factor, and is enlarged by the second."""
_FIRST_MISFIT, _MAX_WORSENING = 0.5, 0.25
"""And if the share of its area that is wrong has grown this much beyond the least so far, which begins at the first."""


@dataclass(frozen=True)
class Reach:
    """The surroundings of a sprite: a window of the frame, and each pixel's distance from its silhouette.

    The distance is negative inside, and infinite where a pixel is too far to belong to it.
    """

    window: Window
    distances_px: np.ndarray


@dataclass(eq=False)
class Sprite:
    """An object.

    Attributes:
        fading: the view before, while that fades out.
        num_pixels: how many it has had lately.
    """

    track: Track
    view: ObjectView
    previous_box_px: np.ndarray | None = None
    fading: ObjectView | None = None
    frames_faded: int = 0
    least_misfit: float = _FIRST_MISFIT
    num_pixels: float = 0
    age: int = 0
    frames_hidden: int = 0
    identity: int | None = None

    @property
    def is_new(self) -> bool:
        """Whether this is its second frame, in which its velocity is first seen."""
        return self.age == 1

    def grow_older(self) -> None:
        """Begin the next frame."""
        self.previous_box_px = self.track.box_px
        self.age += 1
        self.frames_hidden += 1
        self.frames_faded += 1
        if self.frames_faded >= _FADE_FRAMES:
            self.fading = None

    def fade_from(self, view: ObjectView) -> None:
        """Let its view take over from another."""
        self.fading = view
        self.frames_faded = 0

    def reach(self, size: tuple[int, ...]) -> Reach:
        """Its surroundings in a frame of `size`."""
        height, width = size
        limit_px = 2 * SLACK_PX + min(_REACH * self.track.size_px.prod() ** 0.5, _MAX_REACH * width)
        left, top = (self.track.box_px[:2] - limit_px).astype(int).clip(0, [width - 1, height - 1])
        right, bottom = (self.track.box_px[2:] + limit_px).astype(int).clip([left, top], [width - 1, height - 1]) + 1
        window = np.s_[top:bottom, left:right]
        distances_px = self.track.distance(grid(height, width)[window] * width)[..., 0]
        return Reach(window, np.where(distances_px < limit_px, distances_px, np.inf))

    def picture(self, window: Window) -> np.ndarray:
        """How it looks in a window of the frame: uint8 [h,w,4], with colors also where alpha is 0."""
        picture = self._picture_of(self.view, window)
        if self.fading is None:
            return picture
        opacity = (self.frames_faded + 1) / (_FADE_FRAMES + 1)
        return cv2.addWeighted(picture, opacity, self._picture_of(self.fading, window), 1 - opacity, 0)

    def flow_at(self, points_px: np.ndarray) -> np.ndarray | None:
        """Return the pixels from points [h,w,2] to where they were; None while it is new."""
        if self.previous_box_px is None:
            return None
        factors = (self.previous_box_px[2:] - self.previous_box_px[:2]) / self.track.size_px
        return transformed(scaling(factors - 1, self.previous_box_px[:2] - factors * self.track.box_px[:2]), points_px)

    def is_outgrown(self, reach: Reach, own: np.ndarray, scenery: np.ndarray) -> bool:
        """Whether its picture has become blurred or distorted, or fits its `own` pixels much worse than it did."""
        is_missed = own & (reach.distances_px > SLACK_PX)
        spills = scenery & (reach.distances_px < -SLACK_PX)
        misfit = np.count_nonzero(is_missed | spills) / np.count_nonzero(own | (reach.distances_px < 0))
        self.least_misfit = min(self.least_misfit, misfit)
        if self.fading is not None:
            return False
        if misfit > self.least_misfit + _MAX_WORSENING:
            return True
        growth, enlargement = self.track.growth, self.track.size_px / self.view.texture.size_px
        is_blurred = growth.min() > _MIN_GROWTH and enlargement.min() > _MAX_ENLARGEMENT
        is_distorted = growth.max() > _MAX_DISTORTION * growth.min()
        return bool(np.isnan(self.view.heading) and (is_blurred or is_distorted))

    def _picture_of(self, view: ObjectView, window: Window) -> np.ndarray:
        left, top = self.track.box_px[:2]
        width, height = self.track.size_px
        rows, columns = (np.arange(span.start, span.stop) + 0.5 for span in window)
        across = (columns - left) / width
        down = (rows - top) / height
        pixels = view.texture.reduced(view.texture.size_px / self.track.size_px)
        x, y = np.meshgrid((across * pixels.shape[1] - 0.5).astype(np.float32), (down * len(pixels) - 0.5).astype(np.float32))
        picture = cv2.remap(pixels, x, y, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE)
        within_box = np.outer(_coverage(rows, top, height), _coverage(columns, left, width))
        picture[..., 3] = picture[..., 3] * within_box
        return picture


def _coverage(centers_px: np.ndarray, start_px: float, length_px: float) -> np.ndarray:
    """How much of each pixel lies within a span."""
    return (np.minimum(centers_px - start_px, start_px + length_px - centers_px) + 0.5).clip(0, 1).astype(np.float32)
