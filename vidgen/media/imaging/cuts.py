"""Scene cuts: changes from one frame to the next that are large, sudden, and not explained by motion."""

from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

import cv2
import numpy as np


@dataclass(frozen=True)
class CutRule:
    """When a change is a cut: change > max(min_change, suddenness * usual).

    `find_cuts` measures the changes itself. Code that has aligned the frames anyway passes what its alignment leaves.

    Attributes:
        min_change: in the unit of the changes.
        suddenness: a factor on the change that is usual around the frame.
    """

    min_change: float = 0.0
    suddenness: float = 0.0

    def holds(self, change: np.ndarray | float, usual: float = 0.0) -> np.ndarray:
        """Whether each change is a cut; NaN is none."""
        return np.greater(change, max(self.min_change, self.suddenness * usual))


_RULE = CutRule(min_change=20.0, suddenness=3.0)
"""For the mean difference of thumbnails, in levels of 255."""
_THUMBNAIL = (48, 36)
_USUAL_FRAMES = 6
"""Frames on either side whose median change is the usual one."""
_MIN_SEEN_AGAIN = 0.06
"""Share of a frame's corners found again in the next frame of the same scene; after a cut, hardly any are."""

_CORNER_SIDE_PIXELS = 256
"""Corners are followed in frames whose longer side is at most this."""
_MAX_CORNERS = 300
_WINDOW = (15, 15)
_MAX_MISS_PIXELS = 1.0
"""By how much a corner that is followed there and back may miss its place."""
_MIN_CORRELATION = 0.9
"""Of the surroundings of a corner in both frames."""


@dataclass(frozen=True)
class _Change:
    """How a frame differs from those before it.

    Attributes:
        from_last, from_last_but_one: in levels of 255.
        is_recognized: whether it shows things of the last frame, although it differs much.
    """

    from_last: float
    from_last_but_one: float
    is_recognized: bool


def find_cuts(frames: Iterable[np.ndarray]) -> list[int]:
    """Indices of the frames, uint8 [H,W,3], at which a new scene begins.

    A cut is a sudden, lasting change of the whole image after which nothing is recognized again. A flash of one frame is not a
    cut, nor is an object that comes close and fills the image. Only a few numbers are kept per frame.
    """
    changes = list(_changes(frames))
    cuts = []
    for index, change in enumerate(changes[1:], 1):
        around = changes[max(1, index - _USUAL_FRAMES) : index] + changes[index + 1 : index + 1 + _USUAL_FRAMES]
        usual = float(np.median([other.from_last for other in around])) if around else 0.0
        # Frames two apart, before and after: both have changed too, unless this is one edge of a flash.
        is_lasting = all(_RULE.holds(other.from_last_but_one) for other in changes[index : index + 2])
        if _RULE.holds(change.from_last, usual) and is_lasting and not change.is_recognized:
            cuts.append(index)
    return cuts


def _changes(frames: Iterable[np.ndarray]) -> Iterator[_Change]:
    thumbnails: deque[np.ndarray] = deque(maxlen=2)
    last_gray: np.ndarray | None = None
    for pixels in frames:
        thumbnail = _thumbnail(pixels)
        gray = _gray(pixels)
        from_last = _difference(thumbnail, thumbnails[-1]) if thumbnails else 0.0
        from_last_but_one = _difference(thumbnail, thumbnails[-2]) if len(thumbnails) > 1 else np.inf
        is_recognized = False
        if last_gray is not None and _RULE.holds(from_last):
            is_recognized = seen_again(last_gray, gray) > _MIN_SEEN_AGAIN
        yield _Change(from_last, from_last_but_one, is_recognized)
        thumbnails.append(thumbnail)
        last_gray = gray


def are_unrelated(first: np.ndarray, second: np.ndarray) -> bool:
    """Whether two pictures, uint8 [H,W,3], differ as they would across a cut."""
    return bool(_RULE.holds(frame_difference(first, second))) and seen_again(_gray(first), _gray(second)) <= _MIN_SEEN_AGAIN


def seen_again(before: np.ndarray, after: np.ndarray) -> float:
    """Share of the corners of a gray image that are found in another one and, from there, back at their original position."""
    corners = cv2.goodFeaturesToTrack(before, _MAX_CORNERS, qualityLevel=0.01, minDistance=5)
    if corners is None:
        return 0.0
    there, found = _followed(before, after, corners)
    back, returned = _followed(after, before, there)
    is_home = found & returned & (np.linalg.norm((back - corners)[:, 0], axis=1) < _MAX_MISS_PIXELS)
    alike = [_is_alike(before, after, *pair) for pair in zip(corners[is_home, 0], there[is_home, 0], strict=True)]
    return sum(alike) / len(corners)


def _followed(before: np.ndarray, after: np.ndarray, places: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Track points [N,1,2] into another image; also returns which were found."""
    there, found, _ = cv2.calcOpticalFlowPyrLK(before, after, places, np.zeros_like(places), winSize=_WINDOW, maxLevel=3)
    return np.asarray(there), np.asarray(found)[:, 0] > 0


def _is_alike(before: np.ndarray, after: np.ndarray, here: np.ndarray, there: np.ndarray) -> bool:
    """Whether the surroundings of a corner look the same in both images, apart from brightness and contrast."""
    first = cv2.getRectSubPix(before, _WINDOW, here.tolist())
    second = cv2.getRectSubPix(after, _WINDOW, there.tolist())
    return float(cv2.matchTemplate(first, second, cv2.TM_CCOEFF_NORMED)[0, 0]) > _MIN_CORRELATION


def frame_difference(first: np.ndarray, second: np.ndarray) -> float:
    """Levels of 255 by which the thumbnails of two frames, uint8 [H,W,3], differ on average."""
    return _difference(_thumbnail(first), _thumbnail(second))


def _thumbnail(pixels: np.ndarray) -> np.ndarray:
    return cv2.resize(pixels, _THUMBNAIL, interpolation=cv2.INTER_AREA).astype(np.float32)


def _gray(pixels: np.ndarray) -> np.ndarray:
    scale = min(1.0, _CORNER_SIDE_PIXELS / max(pixels.shape[:2]))
    size = max(1, round(pixels.shape[1] * scale)), max(1, round(pixels.shape[0] * scale))
    return cv2.cvtColor(cv2.resize(pixels, size, interpolation=cv2.INTER_AREA), cv2.COLOR_RGB2GRAY)


def _difference(first: np.ndarray, second: np.ndarray) -> float:
    return float(np.abs(first - second).mean())
