"""When the frames of a clip are shown."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from fractions import Fraction
from typing import Any, TypeGuard

from vidgen.media.sources import Frame, FrameSource, ImageSource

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
    tolerance = _TOLERANCE_FRAMES / max(fps, rate)
    shown, end, index = None, Fraction(0), 0
    for start, until, frame in timed(stream, rate):
        while shown is not None and index / fps < start - tolerance:
            yield shown
            index += 1
        shown, end = frame, until
    while shown is not None and (index == 0 or index / fps < end - tolerance):
        yield shown
        index += 1
