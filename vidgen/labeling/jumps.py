"""Finds the frames that do not follow from their neighbors, as in a time lapse or a folder of photos.

No tracker reaches what such a frame shows, so the detector has to see it. Unlike a cut, a jump need not be sudden, and may change
only a small part of the picture.
"""

import itertools
from collections.abc import Iterable, Iterator

import cv2
import numpy as np

from vidgen.media.frames import FrameSource
from vidgen.media.imaging.motion import fine_flow, reduced, warp
from vidgen.system import progress

_ROWS = 144
"""Frames are compared at this height, to which the pixels below refer."""
_MAX_STEP_PIXELS = 12
"""Trackers lose what moves further from one frame to the next."""
_NEW_LEVELS, _MIN_NEW_LEVELS = 32, 4
"""A pixel that differs by more after warping is new. Less suffices in a dark or hazy frame, but not what noise reaches."""
_FULL_CONTRAST_LEVELS = 160
_MIN_NEW_PIXELS = 7
"""The side of a square of new pixels that is a thing. What motion uncovers is a thin strip."""


def find_jumps(source: FrameSource) -> list[int]:
    """List the frames of a clip that do not follow from the one before."""
    frames = progress.follow(source, f"comparing the frames of {source.name}", source.num_frames)
    return list(jumps_in(frame.pixels for frame in frames))


def jumps_in(frames: Iterable[np.ndarray]) -> Iterator[int]:
    """Yield the index of each frame, uint8 [H,W,3], in which something has appeared, vanished or leaped."""
    small = (reduced(frame, _ROWS) for frame in frames)
    for index, (before, after) in enumerate(itertools.pairwise(small), 1):
        if _shows_new_thing(after, before) or _shows_new_thing(before, after):
            yield index


def _shows_new_thing(frame: np.ndarray, neighbor: np.ndarray) -> bool:
    flow = fine_flow(frame, neighbor).clip(-_MAX_STEP_PIXELS, _MAX_STEP_PIXELS)
    is_new = np.maximum.reduce(cv2.split(cv2.absdiff(frame, warp(neighbor, flow)))) > _new_levels(frame)
    square = np.ones((_MIN_NEW_PIXELS, _MIN_NEW_PIXELS), np.uint8)
    return bool(cv2.erode(is_new.view(np.uint8), square, borderType=cv2.BORDER_CONSTANT, borderValue=0).any())


def _new_levels(frame: np.ndarray) -> float:
    contrast = np.ptp(np.percentile(frame[::2, ::2], (1, 99)))
    return float(np.clip(_NEW_LEVELS * contrast / _FULL_CONTRAST_LEVELS, _MIN_NEW_LEVELS, _NEW_LEVELS))
