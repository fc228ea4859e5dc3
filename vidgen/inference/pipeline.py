"""Runs the `Steps` of a translator over a video, each in a thread of its own.

    read ─► decide ─► draw ─► finish
              ▲        (several frames at once)
      later frames

A frame takes many small operations, which gain nothing from sharing the cores. So every step computes on a single core, and the
frames are the same for any number of threads.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Generator, Iterator
from contextlib import closing
from typing import Any, TypeVar

import torch

from vidgen.models.runtime import Runtime
from vidgen.models.translators.base import Steps
from vidgen.system.threads import in_order, prefetch
from vidgen.types import Condition

Result = TypeVar("Result")

_MAX_DRAWING_THREADS = 3
"""More would only wait for the steps that take one frame at a time, and each holds a frame in memory."""


def run(
    steps: Steps, conditions: Iterator[Condition], finish: Callable[[Any], Result], runtime: Runtime
) -> Generator[Result, None, None]:
    """Yield what `finish` makes of each drawn frame. It must call `steps.finish`."""
    num_threads = torch.get_num_threads()
    is_parallel = num_threads > 1 and runtime.device.type == "cpu"

    def in_use(step: Callable[[Any], Result]) -> Callable[[Any], Result]:
        def call(argument: Any) -> Result:
            if is_parallel and torch.get_num_threads() > 1:
                _use_one_core(num_threads)
            with torch.inference_mode(), runtime.autocast():
                return step(argument)

        return call

    def decisions() -> Iterator[Any]:
        return map(in_use(steps.decide), _windows(map(in_use(steps.read), conditions), 1 + steps.look_ahead))

    if not is_parallel:
        yield from map(in_use(finish), map(in_use(steps.draw), decisions()))
        return

    def finished(decided: Iterator[Any]) -> Iterator[Result]:
        with closing(in_order(in_use(steps.draw), decided, min(num_threads - 1, _MAX_DRAWING_THREADS))) as drawn:
            yield from map(in_use(finish), drawn)

    decided = prefetch(decisions, depth=2)
    # The first stage is closed first, which wakes the second if it waits.
    with closing(prefetch(lambda: finished(decided), depth=2)) as results, closing(decided):
        yield from results


def _use_one_core(usual_num_threads: int) -> None:
    """Limit torch in this thread alone. Its setting also becomes the default for new threads, so another thread sets that back."""
    torch.set_num_threads(1)
    other = threading.Thread(target=torch.set_num_threads, args=(usual_num_threads,))
    other.start()
    other.join()


def _windows(items: Iterator[Result], length: int) -> Iterator[tuple[Result, ...]]:
    """Yield each item together with those that follow it, up to some length. An error comes after the items before it."""
    window: deque[Result] = deque()

    def rest() -> Iterator[tuple[Result, ...]]:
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
