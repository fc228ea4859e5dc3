"""Refuses a training as soon as it is clear that it cannot keep its time limit."""

import time
from collections.abc import Iterator
from contextlib import contextmanager

from vidgen.errors import ConfigError
from vidgen.system import progress
from vidgen.system.progress import Update, duration

GRACE_SECONDS = 10.0
"""By which a time limit may be overrun. Starting and saving take seconds that no schedule can give back."""
_MIN_TIMED_SECONDS = 2.0
"""Less says too little about the speed of a task."""


class Deadline:
    """The end of a time limit that began at `started`, by `time.monotonic`."""

    def __init__(self, started: float, seconds: float) -> None:
        self._started, self._seconds = started, seconds

    @property
    def seconds_left(self) -> float:
        """The time until the limit and its grace are over."""
        return self._started + self._seconds + GRACE_SECONDS - time.monotonic()

    def require(self, seconds: float, what: str) -> None:
        """Check that there is time for some work.

        Raises:
            ConfigError: there is not.
        """
        if seconds > self.seconds_left:
            end = duration(time.monotonic() + seconds - self._started)
            raise ConfigError(
                f"`time_limit` {duration(self._seconds)}: is too short on this machine; {what} would only end after about {end}",
                hint="allow several times that long",
            )

    def watch(self, what: str, total: int | None) -> Update:
        """Return a function that takes the number of finished items, and checks that there is time for the rest."""
        first: tuple[int, float] | None = None

        def update(num_done: int) -> None:
            nonlocal first
            first = first or (num_done, time.monotonic())  # the first item includes loading and compiling
            num_timed, seconds = num_done - first[0], time.monotonic() - first[1]
            if total is not None and num_timed and seconds >= _MIN_TIMED_SECONDS:
                self.require((total - num_done) * seconds / num_timed, what)

        return update


@contextmanager
def preparing_within(started: float, seconds: float | None) -> Iterator[None]:
    """Watch every task that reports its progress while the block runs, if there is a time limit."""
    with progress.watched_by(None if seconds is None else Deadline(started, seconds).watch):
        yield
