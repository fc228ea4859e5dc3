"""One object through a scene: SAM finds it on key frames, and optical flow fills in the frames between.

SAM sees only a crop around the object, so small objects keep their detail. Two key frames are near enough if flow carries the mask
of one onto that of the other, with every limb. Otherwise SAM also looks at the frame between them, down to every frame.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.labeling.crops import Box, Frames, Request, Work, crop_around, crop_at
from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import grown, overlap
from vidgen.media.imaging.motion import fine_flow, warp
from vidgen.models.weights.sam import BOTTOM_RIGHT, MAX_POINTERS, TOP_LEFT, Memory, Sam

CERTAIN = 8.0
"""Logits are clipped to this, so that one key frame cannot outvote the other by any amount."""
_FIRST_STEP, _MAX_STEP = 4, 8
"""Frames from one key frame to the next. Key frames lie at multiples of a power of two, so that those of several objects meet."""
_MAX_MISSED = 0.02
"""Share of SAM's mask that flow may miss between two key frames. Below half of it, the step doubles."""
_NEAR_SIDES = 0.008
"""Share of the frame's shorter side by which flow may be off without missing anything."""
_MIN_OVERLAP = 0.5
"""IoU of the masks of flow and of SAM below which SAM may have jumped to something else, and looks again from nearer."""
_SAME_OVERLAP = 0.75
"""IoU from which flow confirms a mask: it is then as reliable as the one before, whatever SAM expects."""
_CREEP = 0.125
"""Errors can still creep in, so each confirmation keeps only this power of its IoU of the score."""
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

    @property
    def touches_border(self) -> bool:
        """Whether it reaches the border of the frame."""
        return self.bounds is not None and bool((self.bounds[0] == 0).any() or (self.bounds[1] == self.logits.shape).any())


class _Found(NamedTuple):
    mask: Mask
    memory: Memory | None


def sigmoid(logits: np.ndarray) -> np.ndarray:
    """Logits as probabilities."""
    return 0.5 + 0.5 * np.tanh(logits / 2)


def mask_in_box(sam: Sam, index: int, corners: np.ndarray, size: tuple[int, ...]) -> Work[Mask]:
    """The object within [[top, left], [bottom, right]] of a frame of (height, width)."""
    box, features = yield Request(index, crop_around(corners, size))
    origin = np.array([side.start for side in box])
    (top, left), (bottom, right) = (corners - origin) / [side.stop - side.start for side in box]
    (found,) = sam.outline(features, [(left, top, TOP_LEFT), (right, bottom, BOTTOM_RIGHT)], whole=True)
    return Mask(index, _pasted(found.logits, box, size), 1)


class Tracker:
    """Follows the object of a mask, which must not be empty."""

    def __init__(self, sam: Sam, frames: Frames, prompt: Mask) -> None:
        self._sam = sam
        self._frames = frames
        self._prompt = prompt
        self._size = prompt.logits.shape
        self._whole = np.s_[0 : self._size[0], 0 : self._size[1]]
        self._prompted: dict[bool, Memory] = {}

    def follow(self, end: int, keep: Callable[[Mask], bool]) -> Work[None]:
        """Find key frames from the prompt, exclusive, to the frame `end`, inclusive, which may lie before it.

        Args:
            keep: gets them in order, and says whether to go on.
        """
        memories: deque[Memory] = deque(maxlen=MAX_POINTERS - 1)
        last = self._prompt
        step = _FIRST_STEP
        velocity = np.zeros(2)
        ahead: list[_Found] = []  # masks to which flow has not yet bridged the gap; the nearest is the last
        while last.index != end:
            if not ahead:
                ahead.append((yield from self._find(_next_multiple(last.index, step, end), last, velocity, memories)))
            mask, memory = ahead[-1]
            gap = abs(mask.index - last.index)
            carried = _carried(self._frames, last, mask, mask.index, (last,)) > 0
            agreement = overlap(carried, mask.logits > 0)
            missed = _missed_share(carried, mask.logits > 0)
            has_jumped = agreement < _MIN_OVERLAP or _has_swerved(last, mask, gap * velocity)
            if gap > 1 and (has_jumped or missed > _MAX_MISSED):
                if has_jumped and last.bounds is not None:
                    ahead.pop()
                middle = _next_multiple(last.index, _power_of_two(gap - 1), mask.index)
                ahead.append((yield from self._find(middle, last, velocity, memories)))
                continue
            ahead.pop()
            if memory is not None:
                memories.appendleft(memory)
            if agreement >= _SAME_OVERLAP:
                mask = replace(mask, score=max(mask.score, last.score * agreement**_CREEP))
            velocity = np.zeros(2) if last.bounds is None or mask.bounds is None else (mask.bounds - last.bounds).mean(axis=0) / gap
            step = min(_MAX_STEP, _power_of_two(2 * gap if missed < _MAX_MISSED / 2 else gap))
            last = mask
            if not keep(mask):
                return

    def _find(self, index: int, last: Mask, velocity: np.ndarray, memories: deque[Memory]) -> Work[_Found]:
        """Look where the object is expected, and if it has left that crop, in the whole frame."""
        if last.bounds is not None:
            expected = last.bounds + abs(index - last.index) * velocity
            box = crop_around(np.vstack([last.bounds, expected]), self._size)
            found, box = yield from self._find_in(index, box, memories)
            if box == self._whole or not self._has_left(found.mask, box):
                return found
        found, _ = yield from self._find_in(index, self._whole, memories)
        return found

    def _find_in(self, index: int, wanted: Box, memories: deque[Memory]) -> Work[tuple[_Found, Box]]:
        prompted = yield from self._remember_prompt(is_whole=wanted is self._whole)
        box, features = yield Request(index, wanted)
        found = self._sam.find(features, prompted, list(memories))
        if found is None:
            return _Found(Mask(index, np.full(self._size, -CERTAIN, np.float32), 0), None), box
        mask = Mask(index, _pasted(found.logits, box, self._size), found.score**_CALIBRATION)
        return _Found(mask, self._sam.remember(features, sigmoid(mask.logits[box]), found.pointer)), box

    def _remember_prompt(self, is_whole: bool) -> Work[Memory]:
        """The prompt at about the scale at which the object is looked for."""
        if is_whole not in self._prompted:
            bounds = self._prompt.bounds
            wanted = self._whole if is_whole or bounds is None else crop_around(bounds, self._size)
            box, features = yield Request(self._prompt.index, wanted)
            self._prompted[is_whole] = self._sam.remember(features, sigmoid(self._prompt.logits[box]))
        return self._prompted[is_whole]

    def _has_left(self, mask: Mask, box: Box) -> bool:
        """Whether an object is missing from a crop, or cut off by a side of it that is not one of the frame."""
        return mask.bounds is None or any(
            0 < side.start == low or high == side.stop < length
            for side, (low, high), length in zip(box, mask.bounds.T, self._size, strict=True)
        )


def _next_multiple(index: int, step: int, end: int) -> int:
    """The first multiple of a step after an index, on the way to `end`; at most that."""
    return min(end, (index // step + 1) * step) if end > index else max(end, (index - 1) // step * step)


def _power_of_two(limit: int) -> int:
    """The largest one up to a limit."""
    return 1 << (limit.bit_length() - 1)


def _missed_share(carried: np.ndarray, found: np.ndarray) -> float:
    """The share of a mask that lies clear of the one that flow has carried there."""
    missed = ~grown(carried, max(1, _NEAR_SIDES * min(found.shape)))
    return float(missed[found].mean()) if found.any() else 0.0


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
    boxes = {at: crop_at(start + (at - first.index) * velocity, extent, size) for at in (first.index, second.index, index)}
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


def _pasted(logits: np.ndarray, box: Box, size: tuple[int, ...]) -> np.ndarray:
    whole = np.full(size, -CERTAIN, np.float32)
    whole[box] = cv2.resize(logits, whole[box].shape[::-1], interpolation=cv2.INTER_CUBIC).clip(-CERTAIN, CERTAIN)
    return whole
