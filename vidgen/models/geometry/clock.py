"""Planning counts in seconds, so that a drive is the same street at any frame rate."""

import math

DEFAULT_FPS = 15.0
"""Of label maps whose rate is not known."""
SLIP_S, _MAX_SLIP_FRAMES = 0.5, 7
"""A segmenter rarely keeps up a mistake for this long, or for so many frames. A thing that it misses for less time goes on."""
MIN_OBSERVATIONS = 3
"""After these, the place and the velocity of a vehicle or a fixture are roughly known. One that ends with fewer was a flicker."""
STEADYING_S = 0.12
"""The outlines of labels tremble, so curbs, skylines and signs are averaged over this time."""


def frames_to_confirm(interval_s: float) -> int:
    """Count the frames for which the labels must show a thing, so that it is no slip."""
    return min(frames_in(SLIP_S, interval_s), _MAX_SLIP_FRAMES)


def retention(interval_s: float, memory_s: float) -> float:
    """Return the share of an exponentially fading memory that outlasts an interval."""
    return math.exp(-interval_s / memory_s)


def frames_in(duration_s: float, interval_s: float) -> int:
    """Count the frames of a duration, at least one."""
    return max(1, round(duration_s / interval_s))
