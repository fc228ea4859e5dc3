"""Slow functions of frames, computed by several threads before their results are needed."""

import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import CancelledError, Executor, Future, ThreadPoolExecutor
from contextlib import contextmanager
from contextvars import copy_context
from functools import partial
from typing import Any

import cv2
import torch
from torch import Tensor

from vidgen.system import blas, progress


@contextmanager
def workers(most: int | None = None) -> Iterator[Executor | None]:
    """As many threads as torch uses, or at `most` so many, each of which computes alone; None for one thread.

    Whole frames in parallel do not wait for each other, and every score is the sum of the same numbers in the same order,
    however many threads there are.
    """
    num_threads, num_threads_of_opencv = torch.get_num_threads(), cv2.getNumThreads()
    torch.set_num_threads(1)
    cv2.setNumThreads(1)
    pool = (
        ThreadPoolExecutor(min(num_threads, most or num_threads), thread_name_prefix="vidgen-evaluate") if num_threads > 1 else None
    )
    try:
        with blas.one_thread():
            yield pool
    finally:
        if pool is not None:
            pool.shutdown(cancel_futures=True)
        torch.set_num_threads(num_threads)
        cv2.setNumThreads(num_threads_of_opencv)


@contextmanager
def side_by_side[T, R](work: Callable[[T], R], items: Sequence[T], most: int) -> Iterator[list[Callable[[], R]]]:
    """Work on several items at once, in `workers`; gives a function for each item that waits for its result.

    Leaving the context ends the work at its next report of progress, so an error or an interrupt does not wait for long videos.
    """
    has_ended = threading.Event()

    def check(_: int) -> None:
        if has_ended.is_set():
            raise CancelledError

    def run(item: T) -> R:
        with progress.shown_on(None), progress.watched_by(lambda _what, _total: check):
            return work(item)

    if torch.get_num_threads() == 1 or len(items) == 1:
        yield [partial(work, item) for item in items]
        return
    with workers(most) as pool:
        assert pool is not None
        try:
            yield [pool.submit(copy_context().run, run, item).result for item in items]
        finally:
            has_ended.set()


class Ahead[R]:
    """A function of frames that can be started before its result is needed; call it like the function itself."""

    def __init__(self, work: Callable[..., R], pool: Executor | None) -> None:
        self._work, self._pool = work, pool
        self._begun: dict[tuple[int, ...], tuple[tuple[Tensor, ...], Future[R]]] = {}

    def begin(self, *frames: Tensor) -> None:
        """Let another thread compute the result for these very tensors; the next call with them returns it."""
        if self._pool is not None:
            self._begun[tuple(map(id, frames))] = frames, self._pool.submit(self._work, *frames)

    def __call__(self, *frames: Tensor) -> R:
        begun = self._begun.pop(tuple(map(id, frames)), None)
        return self._work(*frames) if begun is None else begun[1].result()


def look_ahead[T](items: Iterable[T], begin: Callable[[T], Any], depth: int) -> Iterator[T]:
    """Yield the items, calling `begin` for each of them `depth` items ahead."""
    waiting: deque[T] = deque()
    for item in items:
        begin(item)
        waiting.append(item)
        if len(waiting) > depth:
            yield waiting.popleft()
    yield from waiting
