"""Progress reporting: the library reports here, and a display, if any, shows it."""

import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from contextvars import ContextVar
from typing import Protocol

from vidgen.errors import printable

Update = Callable[[int], None]
"""Called with the number of finished items."""
ONCE = {"once": True}
"""The `extra` of a log message that a command shows only once, although several videos are made from the input that it is about."""


class Display(Protocol):
    """A progress display."""

    def task(self, what: str, total: int | None) -> AbstractContextManager[Update]:
        """Context for a task with `total` items, or None if unknown."""
        ...


_display: ContextVar[Display | None] = ContextVar("display", default=None)
Watcher = Callable[[str, int | None], Update]
"""Gets the name and the total of each task, and returns what is to be called with its progress."""
_watcher: ContextVar[Watcher | None] = ContextVar("watcher", default=None)


@contextmanager
def shown_on(display: Display | None) -> Iterator[None]:
    """Show the progress of all tasks within the context; None hides it."""
    token = _display.set(display)
    try:
        yield
    finally:
        _display.reset(token)


@contextmanager
def watched_by(watcher: Watcher | None) -> Iterator[None]:
    """Also report all tasks within the context to a watcher, which may end them by raising an error."""
    token = _watcher.set(watcher)
    try:
        yield
    finally:
        _watcher.reset(token)


@contextmanager
def task(what: str, total: int | None = None) -> Iterator[Update]:
    """Context for a task; yields a function to report the number of finished items.

    Args:
        what: such as "measuring result.mp4".
        total: number of items, if known.
    """
    display, watcher = _display.get(), _watcher.get()
    listeners = [] if watcher is None else [watcher(printable(what), total)]

    def update(num_done: int) -> None:
        for listener in listeners:
            listener(num_done)

    with ExitStack() as stack:
        if display is not None:
            listeners.append(stack.enter_context(display.task(printable(what), total)))
        yield update


def follow[Item](items: Iterable[Item], what: str, total: int | None = None) -> Iterator[Item]:
    """Iterate over the items as a `task`."""
    with task(what, total) as update:
        for count, item in enumerate(items, 1):
            yield item
            update(count)


class Pace:
    """Times the items of a task. The first ones also wait for networks to load and for a look-ahead, so they do not count."""

    def __init__(self, total: int | None) -> None:
        self._total = total
        self._started = time.monotonic()
        self._num_first = 0
        self._first_seconds = 0.0

    def seconds_for(self, done: int) -> float:
        """Note that some items are done, and return how long they would have taken without starting up."""
        seconds = time.monotonic() - self._started
        if not self._num_first:
            self._num_first, self._first_seconds = done, seconds
        if done <= self._num_first:
            return seconds
        return (seconds - self._first_seconds) * done / (done - self._num_first)

    def seconds_left(self, done: int) -> float | None:
        """Note that some items are done, and estimate the time for the rest; None if it is too early to tell."""
        seconds = self.seconds_for(done)
        if done == self._total:
            return 0.0
        if self._total is None or not self._num_first < done < self._total:
            return None
        return seconds * (self._total - done) / done


def line(what: str, done: int, total: int | None, seconds: float) -> str:
    """Describe the state of a task, such as `reading drive1: 120 of 300, 2.0/s, 1m 30s left`.

    Args:
        seconds: time taken so far.
    """
    rate = done / max(1e-9, seconds)
    if total is None or total < done:
        return f"{what}: {done}, {rate:.1f}/s"
    return f"{what}: {done} of {total}, {rate:.1f}/s, {duration((total - done) / max(1e-9, rate))} left"


def duration(seconds: float) -> str:
    """Format seconds for people: 45s, 3m 20s, 2h 05m."""
    minutes, rest = divmod(round(seconds), 60)
    hours, minutes = divmod(minutes, 60)
    if hours:
        return f"{hours}h {minutes:02d}m"
    return f"{minutes}m {rest:02d}s" if minutes else f"{rest}s"
