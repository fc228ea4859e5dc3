"""Settings of the whole process, which only vidgen's own programs make. A program that imports vidgen keeps its own."""

import atexit
import gc
import os
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import NoReturn

from vidgen.system import cpus, heap

_WAITING = ("OMP_WAIT_POLICY", "GOMP_SPINCOUNT", "KMP_BLOCKTIME")
_SPINS = ("KMP_BLOCKTIME", "200us") if sys.platform == "win32" else ("GOMP_SPINCOUNT", "5000")
"""Spinning for at most a fifth of a millisecond, which covers the gaps between parallel parts of a network on an idle machine.
GNU OpenMP's default is 300,000 spins, and Intel's 200 ms; `tools/benchmarks/bench_busy.py` measures the cost."""
_OTHER_SPINS = {
    "OPENBLAS_THREAD_TIMEOUT": "16",
    "OPENCV_THREAD_POOL_ACTIVE_WAIT_WORKER": "100",
    "OPENCV_THREAD_POOL_ACTIVE_WAIT_MAIN": "100",
}
"""NumPy's threads spin for 2^16 cycles, and OpenCV's 100 times. By default, both spin long enough to slow down the next frame."""

_is_tuned = False


def tune_process() -> None:
    """Keep freed memory for the next frame, and let waiting threads sleep early. Call it before torch and NumPy are imported."""
    global _is_tuned
    if not _is_tuned:
        finder = _FreezingFinder()
        sys.meta_path.insert(0, finder)
        atexit.register(finder.release)
    _is_tuned = True
    heap.keep_freed_memory()
    if _chooses_waiting():
        os.environ.update([_SPINS])
    for name, spins in _OTHER_SPINS.items():
        os.environ.setdefault(name, spins)


def is_tuned() -> bool:
    """Whether this is one of vidgen's own programs."""
    return _is_tuned


class _FreezingFinder:
    """Finds no module, but uses the first search for each to exempt all present objects from garbage collection.

    What imports create lives as long as the process. Searching it again and again takes a sixth of the time of the imports.
    """

    def __init__(self) -> None:
        self._searched: set[str] = set()

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        if name not in self._searched:
            self._searched.add(name)
            gc.freeze()

    def release(self) -> None:
        """Let all be collected, also if a later exit handler imports something. Otherwise, some libraries report leaks."""
        sys.meta_path.remove(self)
        gc.unfreeze()


def run_and_exit(program: Callable[[], int]) -> NoReturn:
    """Exit with the code of a program, after its threads and exit handlers, but without a second of taking torch apart."""
    codes: list[int] = []

    def leave() -> None:
        if codes:
            for stream in filter(None, (sys.stdout, sys.stderr)):
                with suppress(OSError):  # a closed pipe
                    stream.flush()
            os._exit(codes[0])

    atexit.register(leave)  # the first handler runs last
    codes.append(program())
    sys.exit(codes[0])


def tune_threads(num_threads: int) -> None:
    """The part of `tune_process` that has to wait for torch; nothing in other processes, or without GNU OpenMP."""
    if _is_tuned and sys.platform == "linux":
        cpus.unbind()
        if num_threads > 1 and _chooses_waiting():
            from vidgen.system import spinning

            spinning.follow_load()


def _chooses_waiting() -> bool:
    """Whether the user's environment leaves it to vidgen how threads wait."""
    return all(not os.environ.get(name) or (name, os.environ[name]) == _SPINS for name in _WAITING)
