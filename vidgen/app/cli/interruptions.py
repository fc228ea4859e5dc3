"""Reliable handling of Ctrl-C and SIGTERM.

Both raise an exception in the Python code that is running. In some places it is lost: in destructors, in callbacks of weak
references, and in code called from C that ignores errors, such as `__getattr__` in `hasattr`.
"""

import _thread
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any, NoReturn

from vidgen.errors import Terminated
from vidgen.system import platforms
from vidgen.system.progress import Display, Update

_SECONDS_TO_ARRIVE = 0.2
"""Seconds after which an exception that has not ended the work is considered lost."""


class _CtrlC(KeyboardInterrupt):
    """CPython marks a plain `KeyboardInterrupt` as unhandled when it leaves generated code, such as that of a dataclass.

    `python -m` then ends by SIGINT, even if the exception is caught later. A subclass is not marked.
    """


class Interruptions:
    """Signals that have raised an exception, with recovery if it was lost."""

    def __init__(self) -> None:
        self._raised: BaseException | None = None
        self._when = 0.0

    @contextmanager
    def heeded(self) -> Iterator[None]:
        """Handle the signals within a context; signals ignored by the parent process stay ignored."""
        handlers = {signal.SIGTERM: signal.signal(signal.SIGTERM, self._terminate)}
        if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
            handlers[signal.SIGINT] = signal.signal(signal.SIGINT, self._interrupt)
        platforms.hear_interrupts()
        tell, sys.unraisablehook = sys.unraisablehook, lambda ignored: _send_again_or_tell(tell, ignored)
        try:
            yield
        finally:
            sys.unraisablehook = tell
            for number, handler in handlers.items():
                signal.signal(number, handler)

    def noticed_by(self, display: Display) -> Display:
        """Wrap a display so that work which still reports progress after an interruption is interrupted again."""
        return _Noticing(display, self._raise_again)

    def _interrupt(self, number: int, frame: FrameType | None) -> NoReturn:
        self._raise(_CtrlC())

    def _terminate(self, number: int, frame: FrameType | None) -> NoReturn:
        self._raise(SystemExit(Terminated.exit_code))

    def _raise(self, stop: BaseException) -> NoReturn:
        self._raised, self._when = stop, time.monotonic()
        raise stop

    def _raise_again(self) -> None:
        if self._raised is None or threading.current_thread() is not threading.main_thread():
            return
        if time.monotonic() > self._when + _SECONDS_TO_ARRIVE:
            self._raise(self._raised)


class _Noticing:
    def __init__(self, display: Display, notice: Callable[[], None]) -> None:
        self._display, self._notice = display, notice

    @contextmanager
    def task(self, what: str, total: int | None) -> Iterator[Update]:
        with self._display.task(what, total) as show:

            def update(done: int) -> None:
                self._notice()
                show(done)

            yield update


def _send_again_or_tell(tell: Callable[[Any], Any], ignored: Any) -> None:
    """Send a signal again if Python dropped its exception in a destructor or a callback of a weak reference.

    Args:
        tell: handles other exceptions.
        ignored: `sys.UnraisableHookArgs`, which exists only for type checkers.
    """
    if issubclass(ignored.exc_type, KeyboardInterrupt):
        _thread.start_new_thread(_send_soon, (signal.SIGINT,))
    elif issubclass(ignored.exc_type, SystemExit):
        _thread.start_new_thread(_send_soon, (signal.SIGTERM,))
    else:
        tell(ignored)


def _send_soon(number: int) -> None:
    time.sleep(0.01)  # until the destructor and this hook have ended
    platforms.signal_self(number)
