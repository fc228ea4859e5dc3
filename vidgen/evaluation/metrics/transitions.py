"""Finds the fades and dissolves that join shots. They are edits, like cuts, and their frames are not judged.

In a fade, the distance of the frames from black or white falls evenly to nothing, or rises from there. In a dissolve, each frame is
(1 - a) A + a B. Its shots may move, so it is known by what motion does not change: the mixture of two unrelated pictures has the
variance (1 - a)^2 var(A) + a^2 var(B), which dips to a half. Both are only known at their end, so frames are delayed.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from flow.dis import DisSearch
from vidgen.evaluation.metrics.consistency import MIN_SHOT_SECONDS
from vidgen.evaluation.metrics.far_flow import far_flow
from vidgen.evaluation.metrics.letterbox import Letterbox
from vidgen.media.imaging.masks import blurred
from vidgen.media.imaging.motion import warp

MAX_SECONDS = 2.1
"""Of a dissolve, and of each part of a fade: out, blank and in."""
MAX_DELAYED_BYTES = 512 << 20
"""This shortens that time for frames beyond full HD."""
BLANK_LEVELS = 6.0
"""The mean distance from black or white of a frame that shows nothing."""
MIN_FADE_LEVELS = 15.0
RAMP_TOLERANCE = 0.2
"""Share of its height by which a fade may differ from a straight line, as an eased one does."""
MIN_DISSOLVE_LEVELS = 12.0
"""RMS by which the layouts of two shots differ."""
MAX_DIP_ERROR = 0.4
"""Share of the expected dip of the variance, by which the frames may differ from it."""
MAX_LAYOUT_ERROR = 0.5
"""Share of the difference of two layouts, by which the frames between them may differ from their mixture."""
SAME_LEVELS, MAX_SAME_AREA = 4, 1 / 3
"""If more of the picture stays within so many levels, only a thing in it morphs."""
MIN_SHARE_RATIO = 0.2
"""Between the weights of both shots in the middle of a dissolve. Beside a cut, a frame shows only one."""
MIN_EXPLAINED = 0.4
"""Correlation of the middle of a dissolve with the sum of its ends."""
MAX_AGREEMENT = 0.42
"""Share of that correlation, which the ends have with each other. It is mostly below 0.3 in dissolves, and above 0.5 in shots."""
_SKETCH_SIZE, _LAYOUT_SIZE, _SURROUNDINGS = (48, 32), (6, 4), (7, 7)
_SAMPLED_ROWS = 128
_FLOW_SIZE = (160, 96)
_SEARCH = DisSearch(cv2.DISOPTICAL_FLOW_PRESET_FAST, finest_scale=1)
_BLANK_COLORS = (0.0, 255.0)


class _Delayed[T](NamedTuple):
    """A frame, with the mean colors of its `_LAYOUT_SIZE` parts, flattened, and the variance of its structure."""

    item: T
    pixels: np.ndarray
    seconds: float
    layout: np.ndarray
    variance: float


class _Fade(NamedTuple):
    """The color that a video has faded to, and the distance from it within which its frames count as blank."""

    color: float
    levels: float


class TransitionFinder[T]:
    """Takes the frames of a video, and gives them back up to `MAX_SECONDS` later, with whether each is part of a transition.

    Args:
        letterbox: what to leave out of each frame.
    """

    def __init__(self, letterbox: Letterbox | None = None) -> None:
        self._letterbox = letterbox
        self._frames: deque[_Delayed[T]] = deque()
        self._num_marked = 0  # of the next frames
        self._fade: _Fade | None = None
        self._is_at_start = True
        self._shot_start_seconds = -np.inf

    def add(self, item: T, pixels: np.ndarray, seconds: float) -> Iterator[tuple[T, bool]]:
        """Take a frame, uint8 [H,W,3], with anything that belongs to it; yield the items that are decided by now."""
        if self._letterbox is not None:
            pixels = self._letterbox.crop(pixels)
        step = max(min(pixels.shape[:2]) // _SAMPLED_ROWS, 1)
        sketch = cv2.resize(pixels[::step, ::step], _SKETCH_SIZE, interpolation=cv2.INTER_AREA).astype(np.float32)
        variance = float(np.mean((sketch - cv2.blur(sketch, _SURROUNDINGS)) ** 2))
        layout = cv2.resize(sketch, _LAYOUT_SIZE, interpolation=cv2.INTER_AREA).ravel()
        self._frames.append(_Delayed(item, pixels, seconds, layout, variance))
        while seconds - self._frames[0].seconds > MAX_SECONDS or len(self._frames) > max(MAX_DELAYED_BYTES // pixels.nbytes, 1):
            yield self._release(has_ended=False)

    def finish(self) -> Iterator[tuple[T, bool]]:
        """Yield the remaining items."""
        while self._frames:
            yield self._release(has_ended=True)

    def _release(self, *, has_ended: bool) -> tuple[T, bool]:
        """Decide on the oldest frame."""
        frames = list(self._frames)
        if not self._num_marked:
            self._num_marked = self._blank_or_fading_in(frames, has_ended=has_ended)
        is_marked = self._num_marked > 0
        if is_marked:
            self._num_marked -= 1
            self._shot_start_seconds = frames[0].seconds
        else:
            self._is_at_start, self._fade = False, None
            if frames[0].seconds - self._shot_start_seconds > MIN_SHOT_SECONDS:  # or else the picture pulses
                self._num_marked = self._fading_out(frames) or _dissolving(frames)
        return self._frames.popleft().item, is_marked

    def _fading_out(self, frames: Sequence[_Delayed[T]]) -> int:
        """Count the frames between the first and the bottom of a fade."""
        for color in _BLANK_COLORS:
            levels = _distances(frames, color)
            if bottoms := [index for index in range(2, len(frames)) if _is_ramp(levels[index::-1])]:
                bottom = min(bottoms, key=levels.__getitem__)
                self._fade = _Fade(color, max(levels[bottom], BLANK_LEVELS / 2))
                return bottom - 1
        return 0

    def _blank_or_fading_in(self, frames: Sequence[_Delayed[T]], *, has_ended: bool) -> int:
        """Count the first frames that follow a fade-out, or that begin the video with a fade-in."""
        fades = [_Fade(color, BLANK_LEVELS) for color in _BLANK_COLORS if self._is_at_start]
        for fade in [self._fade] if self._fade else fades:
            levels = _distances(frames, fade.color)
            is_blank = levels <= fade.levels
            if is_blank.all():
                return int(has_ended and self._fade is not None)
            if not is_blank[0]:
                continue
            last_blank = int(is_blank.argmin()) - 1
            starts = (last_blank, last_blank + 1) if self._fade else (last_blank,)  # the bottom may lie between two frames
            ends = [end for start in starts for end in range(start + 2, len(frames)) if _is_ramp(levels[start : end + 1])]
            if ends and not last_blank:
                return max(ends)
            return int(bool(ends) or self._fade is not None)
        return 0


def with_transitions[T](
    items: Iterable[T], frame_of: Callable[[T], tuple[np.ndarray, float]], letterbox: Letterbox | None = None
) -> Iterator[tuple[T, bool]]:
    """Yield each item with whether it is part of a transition; `frame_of` gives its pixels and its seconds."""
    finder: TransitionFinder[T] = TransitionFinder(letterbox)
    for item in items:
        yield from finder.add(item, *frame_of(item))
    yield from finder.finish()


def _distances[T](frames: Sequence[_Delayed[T]], color: float) -> np.ndarray:
    return np.abs(np.mean([frame.layout for frame in frames], axis=1) - color)


def _is_ramp(levels: np.ndarray) -> bool:
    """Tell whether the distances from a blank frame rise evenly from nothing. That may lie between two frames."""
    height = levels[-1] - levels[0]
    if height < MIN_FADE_LEVELS or levels[0] > BLANK_LEVELS + height / (len(levels) - 1) / 2 or levels[0] > height / 2:
        return False
    return bool(np.abs(levels - np.linspace(levels[0], levels[-1], len(levels))).max() < RAMP_TOLERANCE * height)


def _dissolving[T](frames: Sequence[_Delayed[T]]) -> int:
    """Count the frames after the first one that mix it with another shot."""
    variances = np.array([frame.variance for frame in frames])
    layouts = np.array([frame.layout for frame in frames])
    for last in range(len(frames) - 1, 1, -1):
        if variances[last // 2] < (variances[0] + variances[last]) / 2 and _is_mixture(variances[: last + 1], layouts[: last + 1]):
            return last - 1 if _shows_both(frames[last // 2].pixels, frames[0].pixels, frames[last].pixels) else 0
    return 0


def _is_mixture(variances: np.ndarray, layouts: np.ndarray) -> bool:
    """Tell whether the variances [T] and the layouts [T,N] of some frames are those of a dissolve from the first to the last."""
    shares = np.linspace(0, 1, len(variances))
    mixed = (1 - shares) ** 2 * variances[0] + shares**2 * variances[-1]
    dip = shares * (1 - shares) * (variances[0] + variances[-1])
    if np.abs(variances - mixed).max() >= MAX_DIP_ERROR * dip.max():
        return False
    difference = layouts[-1] - layouts[0]
    errors = np.sqrt(np.mean((layouts - layouts[0] - shares[:, None] * difference) ** 2, axis=1))
    levels = np.sqrt(np.mean(difference**2))
    return bool(levels > MIN_DISSOLVE_LEVELS and errors.max() < MAX_LAYOUT_ERROR * levels)


def _shows_both(middle: np.ndarray, first: np.ndarray, last: np.ndarray) -> bool:
    """Tell whether a frame shows two others that differ, after both are aligned with it. In a moving shot, they then agree."""
    mixture, *ends = map(_gray, (middle, first, last))
    aligned = [warp(end, far_flow(mixture, end, _SEARCH)) for end in ends]
    if np.mean(cv2.blur(cv2.absdiff(*aligned), _SURROUNDINGS) < SAME_LEVELS) > MAX_SAME_AREA:
        return False
    structure, one, other = map(_structure, (mixture, *aligned))
    shares = np.linalg.lstsq(np.column_stack([one.ravel(), other.ravel()]), structure.ravel())[0]
    explained = _correlation(structure, one + other)
    is_mixed = shares.min() > MIN_SHARE_RATIO * shares.max()
    return bool(is_mixed and explained > MIN_EXPLAINED and _correlation(one, other) < MAX_AGREEMENT * explained)


def _gray(pixels: np.ndarray) -> np.ndarray:
    return cv2.resize(cv2.cvtColor(pixels, cv2.COLOR_RGB2GRAY), _FLOW_SIZE, interpolation=cv2.INTER_AREA)


def _structure(gray: np.ndarray) -> np.ndarray:
    values = gray.astype(np.float32)
    return blurred(values, 1) - blurred(values, 4)


def _correlation(first: np.ndarray, second: np.ndarray) -> float:
    return float(np.sum(first * second) / (np.linalg.norm(first) * np.linalg.norm(second) + 1e-6))
