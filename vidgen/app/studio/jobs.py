"""Long-running jobs: functions in threads and vidgen commands in processes, one at a time per project."""

import json
import logging
import os
import secrets
import subprocess
import sys
import tempfile
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal

from vidgen.app.studio.messages import describe_failure, is_refused_loss
from vidgen.errors import InputError, VidgenError
from vidgen.system import durable, platforms, progress
from vidgen.system.progress import Pace, Update
from vidgen.system.shadowing import variables_for_child

log = logging.getLogger(__name__)

State = Literal["running", "done", "failed", "stopped"]
_NUM_LINES = 20


class Stopped(Exception):
    """A job was stopped."""


def is_stop(error: BaseException | None) -> bool:
    """Tell whether an error is `Stopped`, or wraps that, as the failure of a download does."""
    return error is not None and (isinstance(error, Stopped) or is_stop(error.__cause__))


@dataclass
class Job:
    """Work in the background, and the display of its progress.

    Attributes:
        kind: its name on the page: spread, learn, film, street, check, deflicker or that of another command.
        progress: of its current task: `what`, `done`, `total`, `seconds_left`.
        result: the command's JSON output.
        error: why it failed, in one line.
        draft: describes what the page can show of the result so far.
        work: does it; work that has passed a costly step puts the rest of itself here.
        allows_loss: whether the user has accepted that the result lacks something of its source.
        has_refused_loss: whether it failed only because they have not.
    """

    kind: str
    id: str = field(default_factory=lambda: secrets.token_hex(8))
    process: subprocess.Popen[str] | None = None
    started: float = field(default_factory=time.monotonic)
    state: State = "running"
    progress: dict[str, Any] = field(default_factory=dict)
    result: dict[str, Any] = field(default_factory=dict)
    error: str | None = None
    is_stopping: bool = False
    lines: deque[str] = field(default_factory=lambda: deque(maxlen=_NUM_LINES))
    draft: Callable[[], dict[str, Any]] | None = None
    work: Callable[[Job], None] | None = None
    allows_loss: bool = False
    has_refused_loss: bool = False

    @property
    def consent(self) -> list[str]:
        """The options with which a command accepts what the user has."""
        return ["--allow-loss"] if self.allows_loss else []

    def describe(self) -> dict[str, Any]:
        """The job as JSON for the page."""
        return {
            "id": self.id,
            "kind": self.kind,
            "state": self.state,
            "seconds": round(time.monotonic() - self.started, 1),
            "progress": dict(self.progress),
            "result": self.result,
            "error": self.error,
            "has_refused_loss": self.has_refused_loss,
            "lines": list(self.lines),
            "draft": None if (draft := self.draft) is None else draft(),
        }

    @contextmanager
    def task(self, what: str, total: int | None) -> Iterator[Update]:
        """Follow work in this process; an update raises `Stopped` once the user has stopped the job."""
        pace = Pace(total)

        def update(done: int) -> None:
            if self.is_stopping:
                raise Stopped
            self.progress = {"what": what, "done": done, "total": total, "seconds_left": pace.seconds_left(done)}

        update(0)
        try:
            yield update
        finally:
            self.progress = {}

    def call(self, arguments: Sequence[object]) -> None:
        """Run `vidgen ARGUMENTS` and follow its output; raises `InputError` if it fails."""
        command = [sys.executable, "-m", "vidgen", "--json", *map(str, arguments)]
        options = platforms.interruptible({**os.environ, **variables_for_child(), "VIDGEN_PROGRESS": "json"})
        with tempfile.TemporaryFile() as output:
            with subprocess.Popen(
                command, stdout=output, stderr=subprocess.PIPE, text=True, errors="replace", **options
            ) as process:
                self.process = process
                if self.is_stopping:
                    self.stop()
                for line in process.stderr or ():
                    if line.startswith('{"progress":'):
                        self.progress = json.loads(line)["progress"]
                    elif line.strip():
                        self.lines.append(line.strip())
            output.seek(0)
            self.result = _result_in(output.read().decode(errors="replace")) or self.result
        if self.is_stopping:
            raise Stopped
        if process.returncode:
            last_line = (self.lines or [f"ended with exit code {process.returncode}"])[-1]
            raise InputError(self.result.get("error") or last_line, hint=self.result.get("hint"))

    def stop(self) -> None:
        """Ask the command to save and stop."""
        self.is_stopping = True
        if self.process is not None:
            platforms.interrupt(self.process)


class Jobs:
    """The jobs of all projects."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._jobs: dict[str, Job] = {}
        self._lock = threading.Lock()

    def get(self, project: str) -> Job | None:
        """The latest job of a project."""
        return self._jobs.get(project)

    def check_idle(self, project: str) -> None:
        """Raise `InputError` if this studio or another one runs a job of a project."""
        present = self._jobs.get(project)
        if present is not None and present.state == "running":
            raise InputError(f"{project}: is busy; wait for the job or stop it first")
        if owner := durable.holder(self._lock_path(project)):
            raise InputError(f"{project}: is busy in another studio ({owner}); wait for the job or stop it there")

    def _lock_path(self, project: str) -> Path:
        return self._folder / f".{project}.lock"

    def start(self, project: str, kind: str, work: Callable[[Job], None], *, allows_loss: bool = False) -> dict[str, Any]:
        """Start work for a project, and describe its job.

        Raises:
            InputError: the project is busy.
        """
        with self._lock:
            self.check_idle(project)
            reservation = ExitStack()
            reservation.enter_context(durable.lock(self._lock_path(project)))
            job = self._jobs[project] = Job(kind, work=work, allows_loss=allows_loss)
        threading.Thread(target=self._run, args=(project, job, work, reservation), name="vidgen-studio-job", daemon=True).start()
        return job.describe()

    def accept_loss(self, project: str) -> dict[str, Any]:
        """Start the job of a project again, now with the loss that it has refused.

        Raises:
            InputError: it has refused none.
        """
        job = self._jobs.get(project)
        if job is None or job.work is None or not job.has_refused_loss:
            raise InputError("nothing waits for that answer any more; start the work again")
        return self.start(project, job.kind, job.work, allows_loss=True)

    def forget(self, project: str) -> None:
        """Drop the job of a deleted project, whose id the next one may get."""
        self._jobs.pop(project, None)

    def stop(self, project: str) -> None:
        """Ask the job of a project to save and stop."""
        job = self._jobs.get(project)
        if job is not None and job.state == "running":
            job.stop()

    def close(self) -> None:
        """Stop all jobs; trainings save first."""
        running = [job for job in self._jobs.values() if job.state == "running"]
        for job in running:
            job.stop()
        for job in running:
            if job.process is None:
                continue
            try:
                job.process.wait(30)
            except subprocess.TimeoutExpired:
                job.process.kill()

    def _run(self, project: str, job: Job, work: Callable[[Job], None], reservation: ExitStack) -> None:
        try:
            with reservation, progress.shown_on(job):
                work(job)
            job.state = "done"
        except Exception as error:
            if is_stop(error):
                job.state = "stopped"
                return
            if not isinstance(error, VidgenError | OSError):
                log.exception("the job %s failed", job.kind)
            job.has_refused_loss = is_refused_loss(error) and not job.allows_loss
            job.error, job.state = describe_failure(error, self._folder), "failed"
        finally:
            job.draft = None


def _result_in(text: str) -> dict[str, Any]:
    """Return the last JSON object in a command's output. Libraries and start-up scripts may print before and after it."""
    result: dict[str, Any] = {}
    end = 0
    while (start := text.find("{", end)) >= 0:
        try:
            result, end = json.JSONDecoder().raw_decode(text, start)
        except ValueError:
            end = start + 1
    return result
