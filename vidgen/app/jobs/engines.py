"""Engines that process clips: this process, or several that keep loaded what they need and are restarted if they die.

A task is given as `module:name`, and opened once in each worker with options that are JSON values. It takes a clip and returns JSON
values, so that processes here and actors on other machines work in the same way.
"""

import importlib
import json
import logging
import os
import queue
import socket
import subprocess
import sys
import threading
import time
import traceback
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import IO, Any, Literal, Protocol

from vidgen import errors
from vidgen.app.jobs.clips import Clip
from vidgen.app.jobs.inputs import Inputs
from vidgen.app.jobs.outputs import first_modified, sha256_of, version_of
from vidgen.errors import BusyError, OutputExistsError, VidgenError, printable
from vidgen.system import cpus, durable, platforms
from vidgen.system.answers import skip_to_answers

log = logging.getLogger(__name__)

MAX_LOST_STARTS = 6
"""How often in a row workers may die without finishing anything before the batch gives up."""
_GOODBYE_SECONDS = 5.0


class Worker(Protocol):
    """An opened task."""

    def __call__(self, clip: Clip) -> Mapping[str, Any]:
        """Do a clip, and return JSON values."""
        ...

    def reads(self, clip: Clip) -> Inputs:
        """What its result is made from."""
        ...

    def places(self, clip: Clip) -> Sequence[durable.Output]:
        """What it writes."""
        ...


@dataclass(frozen=True)
class Work:
    """The work of a worker.

    Attributes:
        task: `module:name` of a function that takes the options and returns a `Worker`.
        options: JSON values.
    """

    task: str
    options: Mapping[str, Any]

    def open(self) -> Worker:
        """Prepare the work, for instance by loading a model.

        Raises:
            VidgenError: that fails.
        """
        module, _, name = self.task.partition(":")
        worker: Worker = getattr(importlib.import_module(module), name)(self.options)
        return worker


@dataclass(frozen=True)
class Outcome:
    """The result of working on a clip.

    Attributes:
        status: `died` if the worker did, `busy` if another process was writing the output; both can be tried again.
        details: the result of the task.
        written: the hash of each output that it has written, and None for the others. A clip that fails a gate has written too.
        inputs: the state of the files that it was made from; see `vidgen.app.jobs.inputs`.
        reason: one line, for failures.
        is_foreign: whether it failed because something that the batch did not write is in the output's place.
    """

    clip: Clip
    status: Literal["done", "failed", "died", "busy"]
    details: Mapping[str, Any] = field(default_factory=dict)
    reason: str | None = None
    seconds: float = 0.0
    written: Sequence[str | None] = ()
    inputs: Mapping[str, Any] | None = None
    worker: str = ""
    is_foreign: bool = False


Begin = Callable[[Clip], None]
Engine = Callable[[Work, "deque[Clip]", Begin], Iterator[Outcome]]
"""Takes clips from the left of a queue, calls `begin` with each, and yields an outcome for each; the queue may grow meanwhile."""


def attempt(worker: Worker, clip: Clip) -> dict[str, Any]:
    """Do a clip; any error becomes the failure of this clip. Returns JSON values for `outcome_of`.

    If the clip has the value `replaces`, only outputs with these hashes are replaced.
    """
    started = time.monotonic()
    before: list[tuple[durable.Output, object]] = []
    try:
        if clip.fault is not None:
            raise VidgenError(clip.fault)
        places = worker.places(clip)
        if "replaces" in clip.values and (modified := first_modified(places, clip.values["replaces"])):
            raise OutputExistsError(
                f"{modified.label}: is not what this batch wrote, and is kept; move it away, or allow overwriting"
            )
        before = [(place, version_of(place)) for place in places]
        inputs = worker.reads(clip).state()
        reply: dict[str, Any] = {"status": "done", "details": dict(worker(clip)), "inputs": inputs}
    except Exception as error:
        status = "busy" if isinstance(error, BusyError) else "failed"
        reply = {"status": status, "reason": reason_of(error), "is_foreign": isinstance(error, OutputExistsError)}
    if not reply.get("is_foreign"):
        reply["written"] = [sha256_of(place) if version_of(place) != version else None for place, version in before]
    return {**reply, "seconds": round(time.monotonic() - started, 4), "worker": f"{socket.gethostname()}-{os.getpid()}"}


def outcome_of(clip: Clip, reply: Mapping[str, Any]) -> Outcome:
    """The answer of `attempt` as a value."""
    return Outcome(clip, **reply)


def reason_of(error: BaseException) -> str:
    """An error in one line; unexpected errors include their type and place."""
    text = printable(" ".join(str(error).split()))
    if errors.is_out_of_memory(error):
        return "out of memory"
    if isinstance(error, VidgenError):
        return text
    frames = traceback.extract_tb(error.__traceback__)
    place = f" ({Path(frames[-1].filename).name}:{frames[-1].lineno})" if frames else ""
    return f"{type(error).__name__}: {text or 'no message'}{place}"


def error_of(kind: str, message: str, hint: str | None) -> VidgenError:
    """An error of another process as an error of this one."""
    cls = getattr(errors, kind, VidgenError)
    return cls(message, hint=hint) if isinstance(cls, type) and issubclass(cls, VidgenError) else VidgenError(message, hint=hint)


def in_this_process(work: Work, clips: deque[Clip], begin: Begin) -> Iterator[Outcome]:
    """Process one clip after the other in this process."""
    worker = work.open() if clips else None
    while clips:
        assert worker is not None
        clip = clips.popleft()
        begin(clip)
        yield outcome_of(clip, attempt(worker, clip))


def in_processes(num_workers: int) -> Engine:
    """Several processes on this machine, each of which has loaded what the task needs."""

    def run(work: Work, clips: deque[Clip], begin: Begin) -> Iterator[Outcome]:
        with _Pool(work, num_workers) as pool:
            yield from pool.run(clips, begin)

    return run


class _Process:
    """A worker process that reads clips from its standard input and answers on its standard output, one line each."""

    def __init__(
        self, work: Work, environment: Mapping[str, str], events: queue.Queue[tuple[_Process, dict[str, Any] | None]]
    ) -> None:
        # Its own group protects it from Ctrl-C. It ends when its input does, so also when this process is killed.
        self._process = subprocess.Popen(
            [sys.executable, "-m", "vidgen.app.jobs.worker"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env=environment,
            **platforms.OWN_GROUP,
        )
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._input = self._process.stdin
        threading.Thread(target=self._listen, args=(self._process.stdout, events), daemon=True).start()
        self.send({"task": work.task, "options": work.options, "level": logging.getLogger("vidgen").getEffectiveLevel()})

    def _listen(self, answers: IO[bytes], events: queue.Queue[tuple[_Process, dict[str, Any] | None]]) -> None:
        skip_to_answers(answers)
        for line in answers:
            try:
                events.put((self, json.loads(line)))
            except ValueError:  # truncated by its death
                break
        events.put((self, None))

    def send(self, value: Mapping[str, Any]) -> None:
        """Send it a value; if it is already dead, its reader says so."""
        try:
            self._input.write(json.dumps(value, default=str).encode() + b"\n")
            self._input.flush()
        except OSError:
            pass

    def cause_of_death(self) -> str:
        """Describe how it ended."""
        code = self._process.wait()
        return f"killed by signal {-code}" if code < 0 else f"exit code {code}"

    def stop(self) -> None:
        """Ask it to end; it then removes unfinished files."""
        self._process.terminate()

    def wait(self, seconds: float) -> None:
        """Wait until it has ended; kill it after `seconds`."""
        try:
            self._process.wait(max(0.0, seconds))
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        for stream in (self._process.stdin, self._process.stdout):
            try:
                if stream is not None:
                    stream.close()
            except OSError:
                pass


class _Pool:
    def __init__(self, work: Work, num_workers: int) -> None:
        self._work, self._num_workers = work, num_workers
        self._environment = cpus.environment(num_workers)
        self._events: queue.Queue[tuple[_Process, dict[str, Any] | None]] = queue.Queue()
        self._live: list[_Process] = []

    def __enter__(self) -> _Pool:
        return self

    def __exit__(self, *exception: object) -> None:
        deadline = time.monotonic() + _GOODBYE_SECONDS
        for process in self._live:
            process.stop()
        for process in self._live:
            process.wait(deadline - time.monotonic())

    def run(self, clips: deque[Clip], begin: Begin) -> Iterator[Outcome]:
        idle: list[_Process] = []
        busy: dict[_Process, Clip] = {}
        num_lost = 0
        while clips or busy:
            while len(self._live) < min(self._num_workers, len(clips) + len(busy)):
                self._live.append(_Process(self._work, self._environment, self._events))
            while clips and idle:
                process, clip = idle.pop(), clips.popleft()
                begin(clip)
                busy[process] = clip
                process.send(asdict(clip))
            process, message = self._events.get()
            if message is None:
                self._live.remove(process)
                cause, lost = process.cause_of_death(), busy.pop(process, None)
                process.wait(0)
                idle = [other for other in idle if other is not process]
                num_lost += 1
                log.warning("a worker died (%s); restarting it", cause)
                if num_lost >= MAX_LOST_STARTS * self._num_workers:
                    raise VidgenError(f"workers died {num_lost} times in a row without finishing a clip; last cause: {cause}")
                if lost is not None:
                    yield Outcome(lost, "died", reason=f"the worker died while processing it ({cause})")
            elif "error" in message:
                raise error_of(**message["error"])
            elif "ready" in message:
                idle.append(process)
            else:
                num_lost = 0
                idle.append(process)
                yield outcome_of(busy.pop(process), message)
