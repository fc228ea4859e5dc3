"""Lets the evaluations of several clips share what each would load."""

import threading
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

_LOADED: ContextVar[dict[Hashable, Any] | None] = ContextVar("loaded", default=None)
_LOADING = threading.Lock()


@contextmanager
def keeping(loaded: dict[Hashable, Any]) -> Iterator[None]:
    """Keep in `loaded` what is `kept` within this context."""
    token = _LOADED.set(loaded)
    try:
        yield
    finally:
        _LOADED.reset(token)


def kept[T](key: Hashable, load: Callable[[], T]) -> T:
    """Call `load`; within `keeping`, only once for each key."""
    loaded = _LOADED.get()
    if loaded is None:
        return load()
    with _LOADING:
        if key not in loaded:
            loaded[key] = load()
        result: T = loaded[key]
    return result
