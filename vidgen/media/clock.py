"""When the frames of a clip are shown."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from fractions import Fraction
from typing import Any, TypeGuard

import numpy as np

from vidgen.media.sources import Frame, FrameSource, ImageSource, MappedSource

SAME_RATE = 0.01
"""Rates that differ by this share count as one, such as 24 and 23.976."""
_TOLERANCE_FRAMES = Fraction(45, 100)
"""A little less than half, so that rounded times do not decide between two frames that are equally near."""


def has_clock(stream: Iterable[Any]) -> TypeGuard[FrameSource]:
    """Whether frames come from a file that states their times: a video, a GIF, an animated WebP or PNG."""
    return isinstance(stream, FrameSource) and stream.has_clock


def timed(stream: Iterable[Any], rate: Fraction) -> Iterator[tuple[Fraction, Fraction, Any]]:
    """Each frame after the seconds at which it begins, counted from the first, and those at which it ends if it is the last.

    Containers round times, to a millisecond in Matroska. If that explains the deviation from a constant rate, the rate is used.

    Args:
        rate: frames per second; the mean, if the stream has a clock.
    """
    first = 0
    for number, frame in enumerate(stream):
        start, duration = Fraction(number) / rate, 1 / rate
        if has_clock(stream) and isinstance(frame, Frame):
            first = frame.pts if number == 0 else first
            stated = (frame.pts - first) * stream.time_base
            start = start if abs(stated - start) <= stream.time_base else stated
            duration = frame.duration * stream.time_base if frame.duration else duration
        elif isinstance(stream, ImageSource):  # frames may be missing
            start = frame.pts / rate
        yield start, start + duration, frame


def at_rate(stream: Iterable[Any], fps: Fraction, assumed: Fraction) -> Iterator[Any]:
    """The frames that are shown at the times k / fps. This pairs the frames of clips whose rates differ or vary.

    Times stray from their places, by a field in soft telecine and at random in a phone. So a frame counts from half a frame before
    its time, at the higher of both rates.

    Args:
        assumed: frames per second of a stream without a clock.
    """
    rate = stream.frame_rate if has_clock(stream) else assumed
    return _shown(timed(stream, rate), fps, rate)


def _shown(spans: Iterable[tuple[Fraction, Fraction, Any]], fps: Fraction, rate: Fraction) -> Iterator[Any]:
    tolerance = _TOLERANCE_FRAMES / max(fps, rate)
    shown, end, index = None, Fraction(0), 0
    for start, until, frame in spans:
        while shown is not None and index / fps < start - tolerance:
            yield shown
            index += 1
        shown, end = frame, until
    while shown is not None and (index == 0 or index / fps < end - tolerance):
        yield shown
        index += 1


def need_pairing_by_time(clips: Collection[FrameSource]) -> bool:
    """Whether clips differ in their numbers of frames because their rates differ or vary. Equally many are paired in order."""
    if len({clip.count() for clip in clips}) == 1:
        return False
    rates = [clip.frame_rate for clip in clips]
    return 1 - min(rates) / max(rates) > SAME_RATE or any(clip.has_clock and clip.has_variable_rate() for clip in clips)


def constant_rates(clips: Collection[FrameSource]) -> list[Fraction]:
    """The rates to choose a common one from. A clip with a variable rate was converted to that of another, if there is one."""
    return [clip.frame_rate for clip in clips if not clip.has_variable_rate()] or [clip.frame_rate for clip in clips]


class RetimedSource(MappedSource):
    """The frames of `at_rate` as a clip, which can be read from any frame on.

    Args:
        num_frames: at most.
    """

    def __init__(self, whole: FrameSource, fps: Fraction, num_frames: int | None = None) -> None:
        super().__init__(whole)
        times = whole.times()
        starts = (Fraction(time) * whole.time_base for time in (times - times[0]).tolist())
        spans = ((start, start + 1 / whole.frame_rate, index) for index, start in enumerate(starts))
        self._indices = list(_shown(spans, fps, whole.frame_rate))[:num_frames]
        self.frame_rate, self.time_base, self.num_frames, self.frame_names = fps, 1 / fps, len(self._indices), None

    def __iter__(self) -> Iterator[Frame]:
        return self.between(0, self.count())

    def count(self) -> int:
        return len(self._indices)

    def times(self) -> np.ndarray:
        return np.arange(self.count())

    def index_at(self, seconds: Fraction) -> int:
        return FrameSource.index_at(self, seconds)

    def read(self, start: int, stop: int) -> list[Frame]:
        return FrameSource.read(self, start, stop)

    def between(self, start: int, stop: int) -> Iterator[Frame]:
        chosen, tick = self._indices[start:stop], start
        frames = self._whole.between(chosen[0], chosen[-1] + 1) if chosen else ()
        for index, frame in enumerate(frames, chosen[0] if chosen else 0):
            while tick < start + len(chosen) and self._indices[tick] == index:
                yield replace(frame, pts=tick, duration=None)
                tick += 1
