"""Runs the steps of any model over a video, so that several frames are worked on at once.

    most models    decode ─► build the condition ─► network ─► finish
    street-hd      decode ─► build the condition ─► read, decide ─► draw (several frames at once) ─► recurrence ─► finish
    street         read ─► plan ─► draw and light ─► network

Each step gets its frames in their order, so threads change no pixel. Only a few frames wait between two steps.
"""

from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import ExitStack, closing
from functools import partial
from typing import Any, NamedTuple

from vidgen.system.threads import in_order, prefetch


class Step(NamedTuple):
    """One kind of work on all frames of a video.

    Attributes:
        work: turns the items of the step before it into its own.
        lead: by how many frames it may run ahead, in a thread of its own. With 0 it shares the thread of the next step, or that
            of the caller, which is the place for a network that spreads each frame over all cores.
    """

    work: Callable[[Iterator[Any]], Generator[Any]]
    lead: int = 0


Steps = Sequence[Step]


def each(work: Callable[[Any], Any], *, lead: int = 0, num_workers: int = 0) -> Step:
    """Return a step that makes one item of each. It hands them to `num_workers` threads; one of those keeps their order."""
    return Step(partial(in_order, work, workers=num_workers), lead)


def windows(length: int) -> Step:
    """Return a step that joins each item and those that follow it to a tuple, which is shorter at the end of the video."""
    return Step(partial(_windows, length=length))


def run(steps: Steps, source: Iterable[Any] = ()) -> Generator[Any]:
    """Yield what the steps make of some items. An error comes after the items before it, and closing ends all threads."""
    items = iter(source)
    threads: list[prefetch[Any]] = []
    of_thread: list[Step] = []
    for step in steps:
        of_thread.append(step)
        if step.lead:
            items = prefetch(partial(_in_series, of_thread, items), step.lead)
            threads.append(items)
            of_thread = []
    with ExitStack() as running:
        for thread in reversed(threads):  # the first is closed first, which wakes the second if it waits
            running.callback(thread.close)
        yield from _in_series(of_thread, items)


def _in_series(steps: Steps, items: Iterator[Any]) -> Generator[Any]:
    with ExitStack() as running:
        for step in steps:
            items = running.enter_context(closing(step.work(items)))
        yield from items


def _windows(items: Iterator[Any], length: int) -> Generator[tuple[Any, ...]]:
    window: deque[Any] = deque()

    def rest() -> Iterator[tuple[Any, ...]]:
        while window:
            yield tuple(window)
            window.popleft()

    try:
        for item in items:
            window.append(item)
            if len(window) == length:
                yield tuple(window)
                window.popleft()
    except Exception:
        yield from rest()
        raise
    yield from rest()
