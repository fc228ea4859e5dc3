"""When the frames of a clip are shown."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from fractions import Fraction
from typing import Any, TypeGuard

from vidgen.media.sources import Frame, FrameSource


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
        yield start, start + duration, frame
