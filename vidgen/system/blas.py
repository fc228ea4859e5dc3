"""The threads of NumPy's matrix routines.

OpenBLAS divides even a small matrix among all cores, and its threads spin while they wait for each other. On an idle machine
that gains nothing; on a busy one, a system of a hundred equations takes several times as long.
"""

import functools
import os
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import numpy as np  # noqa: F401 - only libraries that are loaded are found
from threadpoolctl import ThreadpoolController

_lock, _held, _num_users = threading.Lock(), ExitStack(), 0


@functools.cache
def pools() -> ThreadpoolController:
    """The libraries with threads of their own. One that uses OpenMP may share them with torch."""
    return ThreadpoolController().select(threading_layer="pthreads")


def limit(threads: int) -> None:
    """Set the number of threads outside of `one_thread`, unless the environment does."""
    if "OPENBLAS_NUM_THREADS" not in os.environ:
        with _lock:
            _held.close()
            pools().limit(limits=threads)
            if _num_users:
                _held.enter_context(pools().limit(limits=1))


@contextmanager
def one_thread() -> Iterator[None]:
    """A context or decorator for work on small matrices. It holds for the whole process, until the last thread has left it."""
    global _num_users
    with _lock:
        if not _num_users:
            _held.enter_context(pools().limit(limits=1))
        _num_users += 1
    try:
        yield
    finally:
        with _lock:
            _num_users -= 1
            if not _num_users:
                _held.close()
