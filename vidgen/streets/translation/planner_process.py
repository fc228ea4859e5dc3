"""Runs a planner in a process of its own.

Planning is thousands of small steps a frame. In a thread, each of them would pass Python's global lock to the other stages and wait
for it again, so that a second core would gain almost nothing. Calls and their results travel through pipes, as snapshots.
"""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from io import BufferedIOBase
from typing import IO, TYPE_CHECKING, Any, cast

import numpy as np

from vidgen.errors import VidgenError
from vidgen.streets.planning.plan import Plan, Shape
from vidgen.streets.planning.planner import Planner
from vidgen.streets.translation import snapshots
from vidgen.system import cpus, heap, platforms
from vidgen.system.answers import open_answers, skip_to_answers

if TYPE_CHECKING:
    from vidgen.streets.canvas import PlannerLike


class PlannerProcess:
    """Goes on in place of a `Planner`, and makes the same plans. It must be closed.

    Args:
        shapes: those of the planner. Its plans refer to these very objects.
    """

    def __init__(self, planner: Planner | PlannerLike, shapes: tuple[Shape, ...]) -> None:
        self._shapes = shapes
        # It imports what this process would. Ctrl-C does not reach it: it ends with its input, so also after a kill.
        program = f"import sys; sys.path[:] = sys.argv[1:]; import {type(planner).__module__}, {__name__} as own; own.serve()"
        self._process = subprocess.Popen(
            [sys.executable, "-c", program, *sys.path],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env=cpus.environment(1, threads=1),
            **platforms.OWN_GROUP,
        )
        self._calls, self._results = cast(tuple[BufferedIOBase, ...], (self._process.stdin, self._process.stdout))
        skip_to_answers(cast(IO[bytes], self._results))
        with suppress(OSError):  # the first call reports it
            _send(self._calls, (planner, shapes))

    def push(self, labels: np.ndarray, instances: np.ndarray | None, depth_m: np.ndarray | None) -> Plan | None:
        """See `Planner`."""
        return self._call("push", labels, instances, depth_m)

    def finish(self) -> Iterator[Plan]:
        """See `Planner`."""
        while plan := self._call("finish"):
            yield plan

    def copy(self) -> PlannerLike:
        """Return the planner as it is now."""
        return self._call("copy")

    def close(self) -> None:
        """End the process."""
        self._process.kill()
        self._process.wait()
        self._results.close()
        with suppress(OSError):  # a call was left unsent
            self._calls.close()

    def _call(self, *call: Any) -> Any:
        try:
            _send(self._calls, call)
            return snapshots.load(self._results, self._shapes)
        except (OSError, ValueError) as error:
            raise VidgenError(
                "the process that plans the street has ended unexpectedly", hint="set `threads` to 1 to plan in the main process"
            ) from error


def serve() -> None:
    """Answer the calls of a `PlannerProcess`, until it is gone."""
    heap.keep_freed_memory()
    calls, results = cast(tuple[BufferedIOBase, ...], (sys.stdin.buffer, open_answers()))
    planner, shapes = _receive(calls)
    methods = {"push": planner.push, "finish": lambda: next(planner.finish(), None), "copy": lambda: planner}
    while True:
        name, *arguments = _receive(calls)
        result = methods[name](*arguments)
        try:
            _send(results, result, shapes)
        except OSError:
            os._exit(0)  # an orderly exit would try to flush the pipe


def _receive(pipe: BufferedIOBase) -> Any:
    try:
        return snapshots.load(pipe)
    except ValueError:  # the end of the pipe
        sys.exit(0)


def _send(pipe: BufferedIOBase, value: Any, constants: tuple[Shape, ...] = ()) -> None:
    pipe.writelines(snapshots.dump(value, constants))
    pipe.flush()
