"""Takes a correction back where it makes pixels less steady: black bars, captions and logos do not flicker with the image."""

from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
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
    """A frame before and after its correction.

    Attributes:
        claims: for each run that it is part of, the flat indices of pixels that were steadier before, and how far to restore them.
    """

    before: np.ndarray
    after: np.ndarray
    claims: list[tuple[np.ndarray, np.ndarray]] = field(default_factory=list)

    def at(self, places: np.ndarray) -> list[np.ndarray]:
        """Some pixels before and after, [N,1,3] both."""
        return [each.reshape(-1, 1, 3).take(places, axis=0) for each in (self.before, self.after)]

    def result(self) -> np.ndarray:
        if not self.claims:
            return self.after
        restored = np.zeros(self.after.shape[:2], np.float32)
        for places, shares in self.claims:
            restored.put(places, np.maximum(restored.take(places), shares))
        places = np.flatnonzero(restored > 0)
        result, shares = self.after.copy(), restored.take(places)
        before, after = self.at(places)
        result.reshape(-1, 1, 3)[places] = cv2.blendLinear(before, after, shares[:, None], 1 - shares[:, None])
        return result


def keep_overlays(pairs: Iterable[tuple[np.ndarray, np.ndarray]]) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Frames before and after a correction, uint8 or float32 [H,W,3], with steady pixels restored in the latter."""
    run: deque[_Pending] = deque()
    for before, after in pairs:
        run.append(_Pending(before, after))
        if len(run) == _RUN:
            _compare(run)
            yield run[0].before, run.popleft().result()
    yield from ((frame.before, frame.result()) for frame in run)


def _compare(run: deque[_Pending]) -> None:
    before, after = _range([frame.before for frame in run]), _range([frame.after for frame in run])
    candidates = np.flatnonzero(cv2.addWeighted(after, 1, before, -_STEADIER / 2, 0) > 0)
    if not candidates.size:
        return
    before, after = (each.take(candidates).astype(np.float32) for each in (before, after))
    for frame in run:
        drift = np.float32(_DRIFT) * _range(frame.at(candidates)).ravel()
        shares = (2 - _STEADIER * (before + drift) / (after + 1e-3)).clip(max=1)
        if (is_steadier := shares > 0).any():
            frame.claims.append((candidates[is_steadier], shares[is_steadier]))


def _range(frames: list[np.ndarray]) -> np.ndarray:
    """The largest difference between any two frames in any channel, [H,W]."""
    return reduce(np.maximum, cv2.split(reduce(np.maximum, frames) - reduce(np.minimum, frames)))
