"""A few dozen real frames at the size of their clip, as a model keeps them, and what the clip looked like between them.

Frames in between are interpolated along the flow between their two neighbors; where these disagree, nothing is known. For a short
while before and after the clip, every surface is assumed to keep its speed.
"""

from __future__ import annotations

import functools
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

import cv2
import numpy as np
from safetensors import SafetensorError
from safetensors.numpy import load, save

from vidgen.errors import CheckpointError, InputError
from vidgen.media import images
from vidgen.media.conditions import resize_picture
from vidgen.media.motion import fetch, fine_flow, stays_inside

TILE = 4
"""Layouts have one label for this many pixels of the model's size, down and across."""
MAX_CLASSES = 255
_MOST_PIXELS, _QUALITY = 1920 * 1080, 88
_BEYOND, _FADE, _BASELINE = 16, 5, 3
"""Frames by which the clip is continued, over how many of them it fades, and over how many its speed is measured."""
_SAME_COLOR = 30.0
"""Difference between two aligned frames, of 255, at which what lies between them counts as half known."""


@dataclass(frozen=True)
class View:
    """One kept frame, moved to another moment.

    Attributes:
        frame: its number among the kept ones.
        flow: float32 [h,w,2], from that moment into it, at the model's size.
        weight: its share of the moment.
    """

    frame: int
    flow: np.ndarray
    weight: float


def layout_of(labels: np.ndarray) -> np.ndarray:
    """A label map [h,w], thinned out for comparisons."""
    return labels[TILE // 2 :: TILE, TILE // 2 :: TILE]


def pack(frames: Iterable[tuple[np.ndarray, np.ndarray | None]]) -> bytes:
    """The content of a `Footage`.

    Args:
        frames: for each one, its label map, int [h,w] at the model's size, and its picture if it is to be kept, uint8 [H,W,3].
            The first and the last one must be kept.
    """
    files, layouts, kept = {}, list[np.ndarray](), list[int]()
    for labels, picture in frames:
        if picture is not None:
            scale = min(1.0, (_MOST_PIXELS / picture[..., 0].size) ** 0.5)
            size = round(picture.shape[0] * scale), round(picture.shape[1] * scale)
            files[f"picture {len(kept)}"] = images.encode_jpeg(resize_picture(picture, size), _QUALITY)
            files[f"labels {len(kept)}"] = images.encode_png(labels.astype(np.uint8))
            kept.append(len(layouts))
        layouts.append(layout_of(labels).astype(np.uint8))
    files["layouts"] = images.encode_png(np.concatenate(layouts))
    arrays = {name: np.frombuffer(content, np.uint8) for name, content in files.items()}
    return save({**arrays, "kept": np.array(kept, np.int64)})


class Footage:
    """The result of `pack`, ready for use. Moments are the frames of the clip and those that continue it at both ends.

    Attributes:
        size: (height, width) of the label maps.
        picture, labels: the picture uint8 [H,W,3] and the label map uint8 [h,w] of a kept frame.

    Raises:
        CheckpointError: the content is damaged.
    """

    def __init__(self, content: bytes, where: str) -> None:
        self._where = where
        self.picture = functools.lru_cache(4)(functools.partial(self._decoded, "picture"))
        self.labels = functools.cache(functools.partial(self._decoded, "labels"))
        self._small = functools.lru_cache(4)(lambda frame: resize_picture(self.picture(frame), self.size))
        self._flow = functools.lru_cache(4)(lambda here, there: fine_flow(self._small(here), self._small(there)))
        try:
            self._arrays = load(content)
            self._kept = self._arrays["kept"]
            self.size: tuple[int, int] = self.labels(0).shape
            self._layouts = self._decoded("layouts").reshape(self._kept[-1] + 1, *layout_of(self.labels(0)).shape)
        except (SafetensorError, KeyError, IndexError, ValueError) as error:
            raise CheckpointError(f"{where}: its real frames are damaged ({error})") from error
        self._moments = range(-_BEYOND, len(self._layouts) + _BEYOND)

    @functools.cached_property
    def layouts(self) -> np.ndarray:
        """The layout of every moment, uint8 [N,h/TILE,w/TILE]."""

        def continued(time: int) -> np.ndarray:
            frame, velocity, steps = self._continuation(time)
            return fetch(layout_of(self.labels(frame)), _carried(layout_of(velocity) / TILE, steps), cv2.INTER_NEAREST)

        return np.stack([self._layouts[time] if self.was_filmed(at) else continued(time) for at, time in enumerate(self._moments)])

    def was_filmed(self, moment: int) -> bool:
        """Whether a moment is a frame of the clip, and not a continuation."""
        return 0 <= self._moments[moment] < len(self._layouts)

    def views(self, moment: int) -> tuple[list[View], np.ndarray]:
        """The kept frames that make up a moment, and how well they tell what it looks like, float32 [h,w] in 0..1."""
        time = self._moments[moment]
        if not self.was_filmed(moment):
            frame, velocity, steps = self._continuation(time)
            flow = cv2.resize(TILE * _carried(layout_of(velocity) / TILE, steps), self.size[::-1])
            inside = cv2.blur(stays_inside(flow).astype(np.float32), (5, 5))
            return [View(frame, flow, 1.0)], min(1.0, (_BEYOND + 1 - steps) / _FADE) * inside
        after = max(1, int(np.searchsorted(self._kept, time)))
        before, span = after - 1, int(self._kept[after] - self._kept[after - 1])
        share = float(time - self._kept[before]) / span
        if span == 1:
            return [View(after if share else before, np.zeros((*self.size, 2), np.float32), 1.0)], np.ones(self.size, np.float32)
        forward = self._flow(before, after)
        back = -share * fetch(forward, -share * fetch(forward, -share * forward))
        views = [View(before, back, 1 - share), View(after, back + fetch(forward, back), share)]
        apart = cv2.absdiff(*(fetch(self._small(view.frame), view.flow) for view in views))
        wrong = cv2.GaussianBlur(np.maximum.reduce(cv2.split(apart)) / np.float32(_SAME_COLOR), (0, 0), 3)
        return views, 1 / (1 + np.square(np.square(wrong)))

    def labels_in(self, view: View) -> np.ndarray:
        """The label map of a view, uint8 [h,w]."""
        return fetch(self.labels(view.frame), view.flow, cv2.INTER_NEAREST)

    def picture_of(self, views: Sequence[View], size: tuple[int, int]) -> np.ndarray:
        """The blend of one or two views, uint8 [H,W,3] at `size`."""
        scale = np.divide(size, self.size)[::-1].astype(np.float32)
        moved = [
            fetch(resize_picture(self.picture(view.frame), size), cv2.resize(view.flow * scale, size[::-1]), cv2.INTER_CUBIC)
            for view in views
        ]
        return cv2.addWeighted(moved[0], views[0].weight, moved[-1], 1 - views[0].weight, 0)

    def _continuation(self, time: int) -> tuple[int, np.ndarray, int]:
        """The outermost kept frame, the flow of one frame from it into the clip, and its distance from a time outside."""
        frame = 0 if time < 0 else len(self._kept) - 1
        distances = np.abs(self._kept - self._kept[frame])
        other = int(np.where(distances > 0, np.abs(distances - _BASELINE), np.inf).argmin())
        return frame, self._flow(frame, other) / np.float32(distances[other]), abs(time - int(self._kept[frame]))

    def _decoded(self, *name: object) -> np.ndarray:
        try:
            return images.decode(self._arrays[" ".join(map(str, name))].tobytes(), self._where)
        except (KeyError, InputError) as error:
            raise CheckpointError(f"{self._where}: its real frames are damaged ({error})") from error


def _carried(velocity: np.ndarray, steps: int) -> np.ndarray:
    """The flow over some frames in which every surface keeps its flow `velocity`, float32 [h,w,2]."""
    velocity = cv2.GaussianBlur(velocity, (0, 0), 1.5)
    flow = np.zeros_like(velocity)
    for _ in range(steps):
        velocity = fetch(velocity, velocity / 2)
        flow = velocity + fetch(flow, velocity)
    return flow
