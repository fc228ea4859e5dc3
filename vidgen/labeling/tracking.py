"""One object through a scene: SAM finds it on key frames, and optical flow fills in the frames between.

SAM sees only a crop around the object, so small objects keep their detail. The distance between key frames is controlled like the
step size of an ODE solver: by how far the mask that flow predicts is from the one that SAM finds.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache, cached_property

import cv2
import numpy as np

from vidgen.imaging.areas import box_of
from vidgen.imaging.conditions import resize_image
from vidgen.imaging.masks import overlap
from vidgen.imaging.motion import fine_flow, warp
from vidgen.weights.sam import MAX_POINTERS, Memory, Sam

Box = tuple[slice, slice]
Frames = Callable[[int], np.ndarray]
"""The frame, uint8 [H,W,3], at an index."""

CERTAIN = 8.0
"""Logits are clipped to this, so that one key frame cannot outvote the other by any amount."""
_MARGIN = 0.25
"""Room around an object in a crop, as a share of its longer side."""
_MIN_CROP = 0.4
"""Share of the frame's shorter side; a partly hidden object must have room to come out again."""
_STEPS = 3, 8
"""Frames from one key frame to the next, at least and at most; only a rejected step is shorter."""
_TOLERATED, _REJECTED = 0.12, 0.5
"""1 - IoU between the masks of flow and of SAM: what the step size aims at, and from where a step is retried at half the size."""
_CALIBRATION = 2
"""SAM overrates its masks; this power of the IoU that it expects is close to the true one on DAVIS."""
_FLOW_SIDE = 384
"""Pixels of the square with the area at which flow is estimated in a crop."""
_NOISE = 6.0
"""Levels of 255 by which a correctly warped frame differs anyway."""


@dataclass(frozen=True)
class Mask:
    """An object in one frame: logits, float32 [H,W], and the overlap with the truth that is expected, 0 if it was not found."""

    index: int
    logits: np.ndarray
    score: float

    @cached_property
    def bounds(self) -> np.ndarray | None:
        """[[top, left], [bottom, right]]; None if it is empty."""
        box = box_of(self.logits > 0)
        return None if box is None else np.array([(side.start, side.stop) for side in box], float).T


def sigmoid(logits: np.ndarray) -> np.ndarray:
    """Logits as probabilities."""
    return 0.5 + 0.5 * np.tanh(logits / 2)


class Tracker:
    """Follows the object of a mask, which must not be empty."""

    def __init__(self, sam: Sam, frames: Frames, prompt: Mask) -> None:
        self._sam, self._frames, self._prompt = sam, frames, prompt
        self._size = prompt.logits.shape
        self._whole = np.s_[0 : self._size[0], 0 : self._size[1]]
        self._pixels = frames(prompt.index)
        self._prompted = cache(self._remember_prompt)

    def key_frames(self, end: int) -> Iterator[Mask]:
        """Masks from the prompt, exclusive, to the frame `end`, inclusive, which may lie before it."""
        memories: deque[Memory] = deque(maxlen=MAX_POINTERS - 1)
        last, step, velocity = self._prompt, _STEPS[0], np.zeros(2)
        while last.index != end:
            step = min(step, abs(end - last.index))
            index = last.index + (step if end > last.index else -step)
            box = self._whole if last.bounds is None else self._crop(np.vstack([last.bounds, last.bounds + step * velocity]))
            mask, memory = self._find(index, box, memories)
            if box != self._whole and self._has_left(mask, box):
                mask, memory = self._find(index, self._whole, memories)
            error = 1 - overlap(_carried(self._frames, last, mask, index, (last,)) > 0, mask.logits > 0)
            if step > 1 and (error > _REJECTED or _has_swerved(last, mask, step * velocity)):
                step //= 2
                continue
            if memory is not None:
                memories.appendleft(memory)
            velocity = (
                np.zeros(2) if last.bounds is None or mask.bounds is None else (mask.bounds - last.bounds).mean(axis=0) / step
            )
            last, step = mask, int(np.clip(round(step * _TOLERATED / max(error, _TOLERATED / 2)), *_STEPS))
            yield mask

    def _crop(self, corners: np.ndarray) -> Box:
        low, high = corners.min(axis=0), corners.max(axis=0)
        return _box((low + high) / 2, high - low, self._size)

    def _remember_prompt(self, is_whole: bool) -> Memory:
        box = self._whole if is_whole or self._prompt.bounds is None else self._crop(self._prompt.bounds)
        return self._sam.remember(self._sam.embed(self._pixels[box]), sigmoid(self._prompt.logits[box]))

    def _find(self, index: int, box: Box, memories: deque[Memory]) -> tuple[Mask, Memory | None]:
        features = self._sam.embed(self._frames(index)[box])
        found = self._sam.find(features, self._prompted(box is self._whole), list(memories))
        if found is None:
            return Mask(index, np.full(self._size, -CERTAIN, np.float32), 0), None
        logits = _pasted(found.logits, box, self._size)
        return Mask(index, logits, found.score**_CALIBRATION), self._sam.remember(features, sigmoid(logits[box]), found.pointer)

    def _has_left(self, mask: Mask, box: Box) -> bool:
        """Whether an object is missing from a crop, or cut off by a side of it that is not one of the frame."""
        return mask.bounds is None or any(
            0 < side.start == low or high == side.stop < length
            for side, (low, high), length in zip(box, mask.bounds.T, self._size, strict=True)
        )


def _has_swerved(last: Mask, mask: Mask, shift: np.ndarray) -> bool:
    """Whether an object is clear of the place where it was expected, like a ball after a bounce; flow would not find its path."""
    if last.bounds is None or mask.bounds is None:
        return False
    low, high = last.bounds + shift
    return bool((mask.bounds[0] >= high).any() or (mask.bounds[1] <= low).any())


def between(frames: Frames, before: Mask, after: Mask, index: int) -> Mask:
    """The mask of a frame between two key frames."""
    score = np.interp(index, (before.index, after.index), (before.score, after.score))
    return Mask(index, _carried(frames, before, after, index, (before, after)), float(score))


def _carried(frames: Frames, first: Mask, second: Mask, index: int, keys: tuple[Mask, ...]) -> np.ndarray:
    """Logits of `keys`, warped to a frame, and weighted by how near they are and how well their colors match.

    Flow is estimated in a crop that moves from the first mask to the second, which leaves it little to find.
    """
    if first.bounds is None or second.bounds is None:
        return keys[0].logits
    size, extent = first.logits.shape, np.maximum(np.ptp(first.bounds, axis=0), np.ptp(second.bounds, axis=0))
    start, velocity = first.bounds.mean(axis=0), (second.bounds - first.bounds).mean(axis=0) / (second.index - first.index)
    boxes = {at: _box(start + (at - first.index) * velocity, extent, size) for at in (first.index, second.index, index)}
    crop = frames(index)[boxes[index]]
    height, width = (round(side * _FLOW_SIDE / crop[..., 0].size ** 0.5) for side in crop.shape[:2])
    here = resize_image(crop, (height, width))
    warped, weights = [], []
    for key in keys:
        there = resize_image(frames(key.index)[boxes[key.index]], (height, width))
        flow = fine_flow(here, there)
        mismatch = cv2.GaussianBlur(cv2.cvtColor(cv2.absdiff(warp(there, flow), here), cv2.COLOR_RGB2GRAY), (0, 0), 2)
        warped.append(warp(cv2.resize(key.logits[boxes[key.index]], (width, height)), flow))
        weights.append(1 / (abs(index - key.index) * (mismatch + np.float32(_NOISE)) ** 2))
    return _pasted(np.average(warped, axis=0, weights=weights), boxes[index], size)


def _box(center: np.ndarray, extent: np.ndarray, size: tuple[int, ...]) -> Box:
    """The crop for an object, shifted to lie within the frame; all arguments are (y, x)."""
    sides = np.ceil(np.clip(extent + 2 * _MARGIN * extent.max(), _MIN_CROP * min(size), size)).astype(int)
    top, left = np.clip(center - sides / 2, 0, size - sides).astype(int)
    return np.s_[top : top + sides[0], left : left + sides[1]]


def _pasted(logits: np.ndarray, box: Box, size: tuple[int, ...]) -> np.ndarray:
    whole = np.full(size, -CERTAIN, np.float32)
    whole[box] = cv2.resize(logits, whole[box].shape[::-1], interpolation=cv2.INTER_CUBIC).clip(-CERTAIN, CERTAIN)
    return whole
