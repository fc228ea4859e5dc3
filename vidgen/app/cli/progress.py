"""Progress displays: bars on a terminal, about one line a minute in a log, or JSON for programs."""

from __future__ import annotations

import json
import logging
import os
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from vidgen.system.progress import Display, Pace, Update, line

if TYPE_CHECKING:
    from rich.progress import Progress

log = logging.getLogger(__name__)

SECONDS_BETWEEN_LINES = 60.0
SECONDS_BETWEEN_MESSAGES = 0.5
VARIABLE = "VIDGEN_PROGRESS"
"""Environment variable; `json` makes progress available to other programs."""


def display() -> Display:
    """The display for stderr."""
    if os.environ.get(VARIABLE) == "json":
        return Messages()
    return Bars() if sys.stderr.isatty() else Lines()


class Lines:
    """Progress in a log: nothing for short tasks, then about one line a minute with rate and time left."""

    @contextmanager
    def task(self, what: str, total: int | None) -> Iterator[Update]:
        pace = Pace(total)
        due = time.monotonic() + SECONDS_BETWEEN_LINES

        def update(done: int) -> None:
            nonlocal due
            now, seconds = time.monotonic(), pace.seconds_for(done)
            if now >= due:
                log.info("%s", line(what, done, total, seconds))
                due = now + SECONDS_BETWEEN_LINES

        yield update


class Messages:
    """Progress as lines of JSON on stderr: `{"progress": {"what", "done", "total", "seconds_left"}}`."""

    @contextmanager
    def task(self, what: str, total: int | None) -> Iterator[Update]:
        pace = Pace(total)
        due = time.monotonic()

        def update(done: int) -> None:
            nonlocal due
            now, left = time.monotonic(), pace.seconds_left(done)
            if now < due and done != total:
                return
            due = now + SECONDS_BETWEEN_MESSAGES
            state = {"what": what, "done": done, "total": total, "seconds_left": None if left is None else round(left, 1)}
            print(json.dumps({"progress": state}), file=sys.stderr, flush=True)

        update(0)
        yield update


class Bars:
    """Progress bars with count, rate and time left; removed when done."""

    def __init__(self) -> None:
        self._bars: Progress | None = None
        self._num_tasks = 0

    @contextmanager
    def task(self, what: str, total: int | None) -> Iterator[Update]:
        from rich.markup import escape

        if not log.isEnabledFor(logging.INFO):
            yield lambda done: None
            return
        if self._bars is None:
            self._bars = _new_bars()
            self._bars.start()
        bars, pace = self._bars, Pace(total)
        number = bars.add_task(escape(what), total=total, rate="")
        self._num_tasks += 1

        def update(done: int) -> None:
            rate = done / max(1e-9, pace.seconds_for(done))
            bars.update(number, completed=done, rate=f"{rate:.1f}/s")

        try:
            yield update
        finally:
            bars.remove_task(number)
            self._num_tasks -= 1
            if self._num_tasks == 0:
                bars.stop()
                self._bars = None


def _new_bars() -> Progress:
    from rich.console import Console
    from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeElapsedColumn, TimeRemainingColumn

    return Progress(
        TextColumn("{task.description}"),
        BarColumn(),
        MofNCompleteColumn(),
        TextColumn("{task.fields[rate]}"),
        TimeElapsedColumn(),
        TextColumn("left"),
        TimeRemainingColumn(),
        console=Console(stderr=True),
        transient=True,
    )
