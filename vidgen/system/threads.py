"""Background threads: prefetching, writing, and parallel preparation in order.

They leave no reference cycles: a codec in one keeps its threads, and a forked process that collects it waits for them forever.
"""

import _thread
import queue
import sys
from collections.abc import Callable, Generator, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any


class _Channel[Item]:
    """A bounded queue that is safe to interrupt at any moment, as by Ctrl-C.

    `queue.Queue` is not: an exception from a signal handler can leave its lock held or a waiting thread asleep, which causes a
    deadlock.

    Attributes:
        closed: whether remaining items are irrelevant.
    """

    def __init__(self, depth: int) -> None:
        self.closed = False
        self._items: queue.SimpleQueue[Item] = queue.SimpleQueue()
        self._free: queue.SimpleQueue[None] = queue.SimpleQueue()
        for _ in range(depth):
            self._free.put(None)

    def put(self, item: Item, timeout: float | None = None) -> bool:
        """Add an item once there is room; False on timeout."""
        try:
            self._free.get(timeout=timeout)
        except queue.Empty:
            return False
        self._items.put(item)
        return True

    def put_last(self, item: Item) -> None:
        """Add an item even if there is no room."""
        self._items.put(item)

    def get(self) -> Item:
        """Wait for the next item; `done` makes room for another."""
        return self._items.get()

    def done(self) -> None:
        """Mark an item as processed."""
        self._free.put(None)


class _Thread:
    """A daemon thread that is safe to start and join under interruptions.

    `threading.Thread` waits for its start; an exception from a signal handler then corrupts a lock, which raises another exception.
    """

    def __init__(self, work: Callable[[], None]) -> None:
        self.started = False
        self._work = work
        self._running = _thread.allocate_lock()

    def start(self) -> None:
        self._running.acquire()
        _thread.start_new_thread(self._run, ())
        self.started = True

    def join(self, timeout: float = -1) -> None:
        """Wait until it has ended, at most `timeout` seconds; while Python exits, threads are frozen and never end."""
        if self.started and not sys.is_finalizing() and self._running.acquire(timeout=timeout):
            self._running.release()

    def _run(self) -> None:
        try:
            self._work()
        finally:
            del self._work
            self._running.release()


class prefetch[Item](Iterator[Item]):  # noqa: N801 - used like a function; a generator could not be closed safely from another thread
    """The items of an iterator, computed by a thread up to `depth` ahead; its errors are raised here.

    It can be closed at any time; another thread waiting for an item then sees the end.
    """

    def __init__(self, start: Callable[[], Iterator[Item]], depth: int = 4) -> None:
        self._waiting: _Channel[tuple[str, Any]] = _Channel(depth)
        waiting = self._waiting  # the thread must not reference this object, whose deletion ends it
        self._thread = _Thread(lambda: _fill(waiting, start))

    def __next__(self) -> Item:
        if self._waiting.closed:
            raise StopIteration
        if not self._thread.started:
            self._thread.start()
        kind, value = self._waiting.get()
        if kind == "item":
            self._waiting.done()
            return value
        if not self._waiting.closed:  # closed by another thread, which waits for this one
            self.close()
        if kind == "error":
            try:
                raise value
            finally:
                del value
        raise StopIteration

    def close(self) -> None:
        """End the iteration and the thread."""
        self._waiting.closed = True
        self._waiting.put_last(("end", None))  # for waiting threads
        self._thread.join(timeout=5)  # bounded: remaining resources are closed at exit

    def __del__(self) -> None:
        self._waiting.closed = True


def _fill(waiting: _Channel[tuple[str, Any]], start: Callable[[], Iterator[Any]]) -> None:
    try:
        for item in start():
            while not waiting.put(("item", item), timeout=0.1):
                if waiting.closed:
                    return
            if waiting.closed:
                return
        waiting.put_last(("end", None))
    except BaseException as error:
        waiting.put_last(("error", error))


class BackgroundWriter:
    """Passes items to a function in a separate thread, with a short queue; errors are raised at the next item."""

    def __init__(self, work: Callable[[Any], None], depth: int = 4) -> None:
        self._waiting: _Channel[Any] = _Channel(depth)
        self._work = work
        self._error: BaseException | None = None
        self._thread = _Thread(self._run)

    def __enter__(self) -> BackgroundWriter:
        self._thread.start()
        return self

    def put(self, item: Any) -> None:
        self._raise()
        self._waiting.put(item)

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        try:
            self._waiting.closed = kind is not None
            self._waiting.put_last(None)
            self._thread.join()
        except BaseException:  # interrupted: resources of the thread must stay until it has ended
            self._waiting.closed = True
            self._waiting.put_last(None)
            self._thread.join(timeout=5)
            raise
        else:
            if kind is None:
                self._raise()
        finally:
            self._error = None

    def _raise(self) -> None:
        if self._error is not None:
            raise self._error

    def _run(self) -> None:
        while (item := self._waiting.get()) is not None:
            if self._error is None and not self._waiting.closed:
                try:
                    self._work(item)
                except BaseException as error:
                    self._error = error
            self._waiting.done()


def in_order[Key, Item](prepare: Callable[[Key], Item], keys: Iterator[Key], workers: int) -> Generator[Item]:
    """prepare(key) for each key in order, by `workers` threads a little ahead; 0 prepares each on demand."""
    if workers == 0:
        yield from (prepare(key) for key in keys)
        return
    with ThreadPoolExecutor(workers, thread_name_prefix="vidgen-data") as pool:
        waiting: list[Future[Item]] = []
        try:
            for future in _submitted(pool, prepare, keys):
                waiting.append(future)
                if len(waiting) > workers:
                    yield waiting.pop(0).result()
            while waiting:
                yield waiting.pop(0).result()
        finally:
            for future in waiting:
                future.cancel()


def _submitted[Key, Item](pool: ThreadPoolExecutor, prepare: Callable[[Key], Item], keys: Iterator[Key]) -> Iterator[Future[Item]]:
    """An error of the keys becomes the last future, so that it is raised after the items before it."""
    try:
        for key in keys:
            yield pool.submit(prepare, key)
    except Exception as error:
        failed: Future[Item] = Future()
        failed.set_exception(error)
        yield failed
