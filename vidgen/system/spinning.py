"""Lets torch's threads spin between operations on an idle machine, and sleep on a busy one.

Spinning saves the time of waking a thread, hundreds of times per frame. On a shared core, it takes that time and more from the very
thread it waits for. GNU OpenMP reads its spin time only when it is loaded, but all but stops spinning while it has more threads
than CPUs. So a few extra threads that only sleep are a switch, and one that changes no result.
"""

import atexit
import collections
import functools
import itertools
import math
import threading
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from pathlib import Path

import torch

from vidgen.system import cpus

_INTERVAL_SECONDS = 0.2
_BUSY = 0.1
"""Time spent waiting for a CPU, relative to the time spent running, above which the machine counts as busy."""
_AT_WORK = 0.25
"""Share of an interval that the process must run for its waiting to mean anything."""


@functools.cache
def follow_load() -> None:
    """Start watching the load, until the process ends."""
    ended = threading.Event()
    watcher = threading.Thread(target=follow, args=(_load(ended),), name="vidgen-load", daemon=True)
    watcher.start()
    atexit.register(watcher.join)  # a thread must not be inside torch when the interpreter ends
    atexit.register(ended.set)


@contextmanager
def no_spinning() -> Iterator[None]:
    """A context in which OpenMP has more threads than CPUs."""
    ready, ended = threading.Semaphore(0), threading.Event()

    def sleep() -> None:
        try:
            torch.ones(1 << 18)  # large enough to start a team of threads, which ends with this one
        finally:
            ready.release()
        ended.wait()

    sleepers = []
    with suppress(RuntimeError):  # no threads are left, or the interpreter is ending
        for _ in range(math.ceil(cpus.visible() / max(1, torch.get_num_threads() - 1))):
            sleeper = threading.Thread(target=sleep, name="vidgen-sleeper", daemon=True)
            sleeper.start()
            sleepers.append(sleeper)
            ready.acquire()
    try:
        yield
    finally:
        ended.set()
        for sleeper in sleepers:
            sleeper.join()


def follow(load: Iterator[bool], brake: Callable[[], AbstractContextManager[None]] = no_spinning) -> None:
    """Apply `brake` for as long as `load` says that the machine is busy."""
    for is_busy, stretch in itertools.groupby(load):
        with brake() if is_busy else nullcontext():
            collections.deque(stretch, maxlen=0)


def _load(ended: threading.Event) -> Iterator[bool]:
    """Whether the machine is busy, several times a second. Where the system does not tell, it is assumed to be."""
    yield True
    before = scheduled()
    while not ended.wait(_INTERVAL_SECONDS if before else None):
        now = scheduled()
        ran, waited = (sum(times[which] - before.get(name, times)[which] for name, times in now.items()) for which in (0, 1))
        before = now
        if ran + waited > _AT_WORK * _INTERVAL_SECONDS:
            yield waited > _BUSY * ran


def scheduled(folder: Path = Path("/proc/self/task")) -> dict[str, tuple[float, float]]:
    """For each thread, the seconds that it has run and has waited for a CPU; empty on systems other than Linux."""
    found = {}
    for thread in folder.glob("*"):
        with suppress(OSError):  # it has just ended
            ran, waited, _ = (thread / "schedstat").read_text().split()
            found[thread.name] = int(ran) / 1e9, int(waited) / 1e9
    return found
