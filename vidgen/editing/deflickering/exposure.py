"""Measures how brightness and color pump in a clip, and corrects them by a gain and an offset for each frame and channel."""

import itertools
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import reduce

import cv2
import numpy as np

from vidgen.editing.deflickering.flows import Flows, Sizes, shrunk
from vidgen.media.color import to_uint8
from vidgen.media.imaging.cuts import find_cuts
from vidgen.media.imaging.motion import structure, warp

REACH = 12
"""Number of frames on either side that define how bright a frame should be."""

_SPREAD = REACH / 2.5
"""Frames; the deviation of their Gaussian weights."""
_MIN_CONFIDENCE = 0.5
"""Of the flow, from which a pixel is tracked."""
_LEAST_FOLLOWED = 0.1
"""Share of the pixels that are tracked between two frames of one scene."""
_CLIPPED = 4.0
"""Levels from black or white, within which a pixel does not follow the light."""
_FLAT = 4.0
"""Deviation in levels, below which a channel gets only an offset."""
_MOST_GAIN = 3.0
_NUM_REFITS, _INLIER_MEDIANS = 2, 3
"""A tone is fitted again so often, each time to the pixels whose error was within so many medians."""
_SIDE = 6
"""Frames on either side, against which a step or an outlier is judged."""
_LEAST_STEP, _STEP_OVER_FLICKER = 8.0, 4.0
"""Either exceeds these levels, plus so many times the flicker in those frames."""
_OVERLAY = 0.1
"""Share of the median change below which a pixel belongs to a bar or a caption, and says nothing about the light."""
_OUTLIER = 0.25
"""Share of the way to black or white, whichever is nearer, that ordinary flicker stays within."""
_MEAN, _DEVIATION = 128.0, 50.0
"""Levels of the frames in which cuts are looked for."""

Tone = tuple[np.ndarray, np.ndarray]
"""Gain and offset of each channel, float64 [3], on the scale 0..255."""


@dataclass(frozen=True)
class Exposure:
    """The result of one pass over a clip.

    Attributes:
        scenes: number of the scene of each frame.
        tones: correction of the brightness and color of each frame.
        outliers: frames far darker or brighter than those around them, such as a failed capture or a flash; they affect no other.
        flows: between its frames.
    """

    scenes: list[int]
    tones: list[Tone]
    outliers: set[int]
    flows: Flows


def measure_exposure(frames: Iterable[np.ndarray]) -> Exposure:
    """Measure the frames of a clip, native pixels, in one pass."""
    changes = _Changes()
    firsts = {*find_cuts(changes.watch(frames)), *changes.lost}
    firsts |= set(_lasting_steps(changes.steps, sorted(firsts)))
    scenes = list(itertools.accumulate(int(index in firsts) for index in range(len(changes.levels))))
    outliers = _outliers(np.array(changes.levels))
    return Exposure(
        scenes, [_steady(index, scenes, changes.tones, outliers) for index in range(len(scenes))], outliers, changes.flows
    )


class _Changes:
    """Changes of brightness and color from each frame to the next.

    Attributes:
        levels: mean color of each frame.
        tones: correction that makes a frame as bright as the next one.
        steps: how much brighter the next one is.
        lost: frames that have nothing in common with the previous one.
    """

    def __init__(self) -> None:
        self.levels: list[np.ndarray] = []
        self.tones: list[Tone] = []
        self.steps: list[float] = []
        self.lost: list[int] = []
        self.flows = Flows()

    def watch(self, frames: Iterable[np.ndarray]) -> Iterator[np.ndarray]:
        """Yield the frames, small and with equal brightness and contrast, so that pumping does not look like a cut."""
        before: tuple[np.ndarray, np.ndarray] | None = None
        for pixels in frames:
            small = shrunk(pixels, Sizes.of(pixels).light)
            if small.shape[2] == 4:  # hidden colors become black, which counts as clipped
                small = small[..., :3] * (small[..., 3:] > _MEAN)
            now = small.astype(np.float32), structure(to_uint8(small))
            if before is not None:
                self._compare(before, now)
            before = now
            level, deviations = _moments(now[0])
            self.levels.append(level)
            gain = min(_MOST_GAIN, _DEVIATION / max(1.0, float(np.sqrt(np.square(deviations).mean() + level.var()))))
            yield cv2.addWeighted(now[0], gain, now[0], 0, _MEAN - gain * level.mean(), dtype=cv2.CV_8U)

    def _compare(self, before: tuple[np.ndarray, np.ndarray], now: tuple[np.ndarray, np.ndarray]) -> None:
        motion = self.flows.add(before[1], now[1]).forward
        seen = motion.confidence > _MIN_CONFIDENCE
        if seen.mean() < _LEAST_FOLLOWED:
            self.lost.append(len(self.levels))
        in_place = cv2.transform(cv2.absdiff(now[0], before[0]), np.ones((1, 3)))
        seen &= in_place >= _OVERLAY * np.median(in_place[::3, ::3])
        gain, offset = tone = _tone_change(before[0], warp(now[0], motion.flow), seen)
        level = self.levels[-1]
        self.tones.append(tone)
        self.steps.append(float((gain * level + offset - level).mean()))


def toned(colors: np.ndarray, tone: Tone, strength: float = 1.0) -> np.ndarray:
    """Correct the brightness and color of a whole frame, [H,W,3]."""
    gain, offset = tone
    return cv2.transform(colors, np.column_stack([np.diag(1 + strength * (gain - 1)), strength * offset]))


def _moments(colors: np.ndarray, mask: np.ndarray | None = None) -> tuple[np.ndarray, np.ndarray]:
    """The mean and the deviation of each channel."""
    mean, deviation = cv2.meanStdDev(colors, mask=None if mask is None else mask.view(np.uint8))
    return mean.ravel(), deviation.ravel()


def _tone_change(first: np.ndarray, second: np.ndarray, seen: np.ndarray) -> Tone:
    """The correction that makes one image as bright as the other, from the pixels that both show.

    Mean and deviation are matched, which is symmetric; a regression would flatten the image a little with every step.
    """
    unclipped = np.full(3, _CLIPPED), np.full(3, 255 - _CLIPPED)
    used = seen & (cv2.inRange(first, *unclipped) > 0) & (cv2.inRange(second, *unclipped) > 0)
    if used.mean() < _LEAST_FOLLOWED / 2:
        return np.ones(3), np.zeros(3)
    tone = _matched(first, second, used)
    for _ in range(_NUM_REFITS):
        wrong = reduce(np.maximum, cv2.split(cv2.absdiff(toned(first, tone), second)))
        keep = used & (wrong <= max(1.0, _INLIER_MEDIANS * float(np.median(wrong[used][::5]))))
        tone = _matched(first, second, keep)
    return tone


def _matched(first: np.ndarray, second: np.ndarray, mask: np.ndarray) -> Tone:
    (mean, deviation), (other_mean, other_deviation) = _moments(first, mask), _moments(second, mask)
    is_flat = np.minimum(deviation, other_deviation) < _FLAT
    gain = np.where(is_flat, 1, other_deviation / np.maximum(deviation, 1)).clip(1 / _MOST_GAIN, _MOST_GAIN)
    return gain, other_mean - gain * mean


def _lasting_steps(steps: list[float], firsts: list[int]) -> list[int]:
    """Frames at which the light changes permanently, for instance when a lamp is switched on: that is not flicker."""
    path = np.concatenate([[0.0], np.cumsum(steps)])
    found = []
    for start, stop in itertools.pairwise([0, *firsts, len(path)]):
        for index in range(start + 3, stop - 2):
            before, after = path[max(start, index - _SIDE) : index], path[index : min(stop, index + _SIDE)]
            flicker = max(float(np.ptp(before)), float(np.ptp(after)))
            if abs(float(np.median(after) - np.median(before))) > _LEAST_STEP + _STEP_OVER_FLICKER * flicker:
                found.append(index)
    return found


def _outliers(levels: np.ndarray) -> set[int]:
    """Frames whose mean color [N,3] is far from the median around them, by the deviations there (Hampel's test)."""
    found = set()
    for index, level in enumerate(levels):
        around = levels[max(0, index - _SIDE) : index + _SIDE + 1]
        median = np.median(around, 0)
        least = np.maximum(_LEAST_STEP, _OUTLIER * np.minimum(median, 255 - median))
        if (np.abs(level - median) > least + _STEP_OVER_FLICKER * np.median(np.abs(around - median), 0)).any():
            found.add(index)
    return found


def _steady(index: int, scenes: list[int], changes: list[Tone], outliers: set[int]) -> Tone:
    """The correction toward a line through the surrounding frames, which preserves fades and sunsets."""
    places, tones = [0], [(np.ones(3), np.zeros(3))]
    for direction in (1, -1):
        gain, offset = tones[0]
        for distance in range(1, REACH + 1):
            there = index + direction * distance
            if not 0 <= there < len(scenes) or scenes[there] != scenes[index]:
                break
            step_gain, step_offset = changes[there - 1 if direction > 0 else there]
            if direction > 0:
                gain, offset = gain * step_gain, offset * step_gain + step_offset
            else:
                gain, offset = gain / step_gain, (offset - step_offset) / step_gain
            places.append(direction * distance)
            tones.append((gain, offset))
    used = [number for number, place in enumerate(places) if index + place not in outliers] or [0]
    at, tones = np.array(places, np.float64)[used], [tones[number] for number in used]
    weights = np.exp(-0.5 * np.square(at / _SPREAD))
    if len(at) > 2:
        first, second = float(weights @ at), float(weights @ np.square(at))
        weights *= second - first * at
    weights /= weights.sum()
    return weights @ np.array([gain for gain, _ in tones]), weights @ np.array([offset for _, offset in tones])
