"""Takes a correction back where it makes pixels less steady: black bars, captions and logos do not flicker with the image."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import reduce

import cv2
import numpy as np

_RUN = 5
"""Frames for which a pixel must stand still; moving texture hardly ever does so by chance."""
_STEADIER = 3
"""How many times steadier a pixel must have been to be restored fully; from half of that, it is restored in part."""
_DRIFT = 0.1
"""Share of its size by which a correction may vary without counting as flicker, as it does while a frame is held."""


@dataclass
class _Pending:
    """A frame before and after its correction; for each pixel, the allowed drift and the least ratio of the two ranges in a run."""

    before: np.ndarray
    after: np.ndarray
    drift: np.ndarray
    ratio: np.ndarray

    def result(self) -> np.ndarray:
        restored = (2 - _STEADIER * self.ratio).clip(0, 1)
        return cv2.blendLinear(self.before, self.after, restored, 1 - restored)


def keep_overlays(pairs: Iterable[tuple[np.ndarray, np.ndarray]]) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Frames before and after a correction, uint8 or float32 [H,W,3], with steady pixels restored in the latter."""
    run: deque[_Pending] = deque()
    for before, after in pairs:
        run.append(_Pending(before, after, _DRIFT * _range([before, after]), np.ones(before.shape[:2], np.float32)))
        if len(run) == _RUN:
            _compare(run)
            yield run[0].before, run.popleft().result()
    yield from ((frame.before, frame.result()) for frame in run)


def _compare(run: deque[_Pending]) -> None:
    before, after = _range([frame.before for frame in run]), _range([frame.after for frame in run]) + 1e-3
    for frame in run:
        np.minimum(frame.ratio, (before + frame.drift) / after, out=frame.ratio)


def _range(frames: list[np.ndarray]) -> np.ndarray:
    """The largest difference between any two frames in any channel, float32 [H,W]."""
    return reduce(np.maximum, cv2.split(reduce(np.maximum, frames) - reduce(np.minimum, frames))).astype(np.float32)
