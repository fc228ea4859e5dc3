"""Chooses the frame rate at which videos are compared. Interpolation spreads flicker over more frames, and so hides it."""

from collections.abc import Iterable, Sequence

from vidgen.media.frames import FrameSource

SAME_RATE_RATIO = 1.1
"""Rates within this ratio count as one, such as 24 and 25, or a GIF's rounded rate and its original."""
MIN_COMMON_RATE = 4.0
"""A slower video is a slide show, and sets no rate for others: the flow could not follow them."""


def rates_differ(rates: Sequence[float]) -> bool:
    """Tell whether some frame rates are too far apart to count as one."""
    return bool(rates) and max(rates) > SAME_RATE_RATIO * min(rates)


def common_rate(sources: Iterable[FrameSource]) -> float | None:
    """Find the lowest frame rate that some videos state; None if they all have the same."""
    rates = [float(source.frame_rate) for source in sources if source.has_clock and source.frame_rate >= MIN_COMMON_RATE]
    return min(rates) if rates_differ(rates) else None
