"""A sign or a traffic light: a tracked box with the picture that is drawn into it."""

from __future__ import annotations

from dataclasses import dataclass, field

import cv2
import numpy as np

from vidgen.streets.coordinates import scaling
from vidgen.streets.drawing.casting import ObjectView
from vidgen.streets.drawing.layers import Window
from vidgen.streets.planning.least_squares import Belief

_FADE_FRAMES = 5
_MAX_DISTORTION = 1.5
_SLACK_PX, _SHAPE_NOISE = 2, 0.08
"""By which outlines are uncertain: in pixels, and as a share of the shorter side."""
_INERTIA, _RIGIDITY, _CUT_RIGIDITY = 0.15, 0.4, 4.0
"""The weights of a box's predicted place and proportions, also at the edge of the frame, against 1 for a side that is in view."""
_VELOCITY_GAIN = 0.4
"""Share of a box's unforeseen motion that goes into its velocity; outlines jitter."""


@dataclass(eq=False)
class Sprite:
    """A picture in a box (left, top, right, bottom), which may reach beyond the frame.

    Attributes:
        velocity_px: the box's change in a frame, apart from what the camera causes.
        fading: the view before, while that fades out.
    """

    view: ObjectView
    box_px: np.ndarray
    fading: ObjectView | None = None
    velocity_px: np.ndarray = field(default_factory=lambda: np.zeros(4))
    previous_box_px: np.ndarray | None = None
    age: int = 0
    frames_hidden: int = 0
    frames_unfit: int = 0

    def __post_init__(self) -> None:
        self._first_size_px = self.size_px

    @property
    def is_distorted(self) -> bool:
        """Whether its proportions have changed too much for its picture, as when it has come out from behind something."""
        growth = (self.size_px + _SLACK_PX) / (self._first_size_px + _SLACK_PX)
        return bool(growth.max() > _MAX_DISTORTION * growth.min())

    @property
    def size_px(self) -> np.ndarray:
        """Width and height."""
        return np.maximum(self.box_px[2:] - self.box_px[:2], 1)

    @property
    def tolerance_px(self) -> float:
        """How far its label may lie from its picture."""
        return _SLACK_PX + _SHAPE_NOISE * min(self.size_px.tolist())

    def fit(self, sides_px: np.ndarray, is_seen: np.ndarray) -> None:
        """Move its predicted box toward the sides that are seen. One that leaps is probably another object's, and counts less."""
        predicted_px, (width, height) = self.box_px, self.size_px
        stretch = np.array([-height, width, height, -width]) / max(width, height)
        rigidity = _RIGIDITY if is_seen.all() else _CUT_RIGIDITY
        expected = Belief.around(predicted_px, np.full(4, _INERTIA)) + Belief(rigidity * np.outer(stretch, stretch), np.zeros(4))
        for scale_px in (3 * self.tolerance_px, self.tolerance_px):
            weights = is_seen / (1 + np.square((sides_px - self.box_px) / scale_px)) ** 2
            self.box_px = (expected + Belief.around(sides_px, weights)).solve()
        self.velocity_px = self.velocity_px + _VELOCITY_GAIN * (self.box_px - predicted_px)

    def picture(self, window: Window) -> tuple[np.ndarray, np.ndarray]:
        """Return its colors uint8 [h,w,3] and its alpha in a window of the frame."""
        picture = self._picture_of(self.view, window)
        if self.fading is not None and self.age < _FADE_FRAMES:
            opacity = (self.age + 1) / (_FADE_FRAMES + 1)
            picture = cv2.addWeighted(picture, opacity, self._picture_of(self.fading, window), 1 - opacity, 0)
        within_box = np.outer(_coverage(window[0], *self.box_px[1::2].tolist()), _coverage(window[1], *self.box_px[::2].tolist()))
        return cv2.cvtColor(picture, cv2.COLOR_RGBA2RGB), picture[..., 3] * within_box / 255

    def flow_at(self, points_px: np.ndarray) -> np.ndarray | None:
        """Return the pixels from points [h,w,2] to where they were; None while it is new."""
        if self.previous_box_px is None:
            return None
        factors = (self.previous_box_px[2:] - self.previous_box_px[:2]) / self.size_px
        return cv2.transform(points_px, scaling(factors - 1, self.previous_box_px[:2] - factors * self.box_px[:2])[:2])

    def _picture_of(self, view: ObjectView, window: Window) -> np.ndarray:
        rows, columns = window
        pixels = view.texture.reduced(view.texture.size_px / self.size_px)
        density = pixels.shape[1::-1] / self.size_px
        into_pixels = scaling(density, density * ((columns.start, rows.start) - self.box_px[:2] + 0.5) - 0.5)
        size = columns.stop - columns.start, rows.stop - rows.start
        return cv2.warpAffine(
            pixels, into_pixels[:2], size, flags=cv2.INTER_CUBIC | cv2.WARP_INVERSE_MAP, borderMode=cv2.BORDER_REPLICATE
        )


def _coverage(pixels: slice, start_px: float, end_px: float) -> np.ndarray:
    """Measure how much of each pixel lies within a span."""
    edges_px = np.arange(pixels.start, pixels.stop, dtype=np.float32)
    return np.minimum(edges_px + 1 - start_px, end_px - edges_px).clip(0, 1)
