"""How long the frames of a GIF, an animated WebP or an animated PNG are shown.

Browsers show a frame of 10 ms or less for 100 ms, so frames that are too short are left out.
"""

import logging
from collections.abc import Callable
from fractions import Fraction

import numpy as np

log = logging.getLogger(__name__)

MAX_FRAME_RATE = 50
GIF_TICK = Fraction(1, 100)
MILLISECOND = Fraction(1, 1000)

Show = Callable[[np.ndarray, int, int], None]
"""Takes a frame, its start and its delay, in ticks."""


class Delays:
    """Passes frames on with delays that browsers obey. Times are rounded instead of delays, so that errors do not add up.

    Args:
        tick: the format's unit of time, in seconds.
    """

    def __init__(self, name: str, tick: Fraction, show: Show) -> None:
        self._name, self._tick, self._show = name, tick, show
        self._min_delay = round(1 / (MAX_FRAME_RATE * tick))
        self._held: np.ndarray | None = None
        self._origin = self._end = Fraction(0)
        self._num_ticks = 0
        self._has_left_out = False

    def add(self, pixels: np.ndarray, start: Fraction, duration: Fraction) -> None:
        """Take a frame with its time in seconds. Its duration only counts if it is the last."""
        if self._held is None:
            self._origin = start
        else:
            self._pass_on(self._held, self._ticks_until(start))
        self._held, self._end = pixels.copy(), start + duration

    def finish(self) -> None:
        """Pass on the last frame, if the length comes nearer to the true one with it."""
        if self._held is not None:
            delay = self._ticks_until(self._end)
            is_needed = 2 * delay >= self._min_delay or not self._num_ticks
            self._pass_on(self._held, max(delay, self._min_delay) if is_needed else 0)

    def _ticks_until(self, seconds: Fraction) -> int:
        return round((seconds - self._origin) / self._tick) - self._num_ticks

    def _pass_on(self, pixels: np.ndarray, delay: int) -> None:
        if delay >= self._min_delay:
            self._show(pixels, self._num_ticks, delay)
            self._num_ticks += delay
        elif not self._has_left_out:
            log.warning("%s: browsers show at most %d frames a second; some are left out", self._name, MAX_FRAME_RATE)
            self._has_left_out = True
