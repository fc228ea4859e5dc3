"""`vidgen jobs`: show the status of a batch, and rerun failed inputs."""

import importlib.util
from collections.abc import Mapping
from contextlib import chdir
from pathlib import Path
from typing import Annotated, Any, ClassVar, Literal

from vidgen.app.commands.answers import summarize
from vidgen.app.jobs.status import latest_starts, status
from vidgen.errors import InputError, PartialFailure, printable
from vidgen.system import durable
from vidgen.system.tasks import Argument, ClipTask, Option, Task, Workers


class Status(Task):
    """Show the finished, failed and remaining inputs of a batch.

    FOLDER is the output folder of a command that was given several inputs. The exit code is 3 unless everything is finished.
    """

    examples = "vidgen jobs status results"

    folder: Annotated[Path, Argument("FOLDER")]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Read the ledgers of the folder."""
        return status(self.folder)

    def to_text(self, result: Mapping[str, Any]) -> str:
        """The counts, then the reasons for failures."""
        lines = [summarize({name: value for name, value in result.items() if name not in ("failures", "reasons")})]
        lines += [f"{count} x {printable(reason)}" for reason, count in result["reasons"].items() if count > 1]
        return "\n".join([*lines, *(f"failed  {printable(name)}: {printable(why)}" for name, why in result["failures"].items())])

    def enforce(self, result: Mapping[str, Any]) -> None:
        """Fail unless everything is finished."""
        enforce(result)


class Retry(Workers):
    """Rerun a batch for all unfinished inputs.

    Repeats the original command and keeps finished results.
    """

    examples = "vidgen jobs retry results"
    heading: ClassVar[str | None] = None

    folder: Annotated[Path, Argument("FOLDER")]
    engine: Annotated[Literal["local", "ray"] | None, Option()] = None  # type: ignore[assignment]
    """Use another engine. [default: as before]"""

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Rerun the batch in the ledgers of the folder for unfinished clips.

        Raises:
            InputError: the folder contains no batch, or its original working directory no longer exists.
            PartialFailure: some clips failed again.
        """
        from vidgen.app.jobs import driver, ledger

        results = []
        for start in latest_starts(ledger.require(self.folder)):
            task = self._task_of(start)
            with chdir(self._working_folder(Path(start["working_folder"]), task)):  # relative paths refer to it
                results.append(driver.run(task))
        return results[0] if len(results) == 1 else {"shards": results}

    def _working_folder(self, stored: Path, task: ClipTask) -> Path:
        """Where the batch was run; if that folder has moved, the one from which `out` leads to the results now."""
        if stored.is_dir():
            return stored
        results, out = self.folder.resolve(), Path(task.output)
        moved = next((place for place in (results, *results.parents) if results.relative_to(place) == out), None)
        if moved is None:
            raise InputError(f"{printable(str(self.folder))}: was run in {printable(str(stored))}, which no longer exists")
        return moved

    def _task_of(self, start: Mapping[str, Any]) -> ClipTask:
        """The task in a ledger entry, with the current options for workers."""
        from vidgen.app.jobs import earlier_ledgers

        kind = clip_task(start["command"])
        if kind is None:
            raise InputError(f"{self.folder}: written by the command {start['command']!r}, which is unknown in this version")
        task = kind(**start["task"]) if "format" in start else earlier_ledgers.task_of(kind, start["arguments"])
        changes = {name: getattr(self, name) for name in ("engine", "workers", "address", "gpus_per_worker")}
        if self.engine not in (None, task.engine):
            task = task.changed(address=None, gpus_per_worker=None)
        return task.changed(**{name: value for name, value in changes.items() if value is not None})


def clip_task(command: str) -> type[ClipTask] | None:
    """The task class of a command for clips, or None."""
    module = command.replace("-", "_")
    if not module.isidentifier() or importlib.util.find_spec(f"vidgen.app.commands.{module}") is None:
        return None
    kind = getattr(importlib.import_module(f"vidgen.app.commands.{module}"), command.title().replace("-", ""), None)
    return kind if isinstance(kind, type) and issubclass(kind, ClipTask) else None


def enforce(result: Mapping[str, Any]) -> None:
    """Fail unless everything is finished.

    Raises:
        PartialFailure: clips failed or remain.
    """
    if result["failed"] or result["left"]:
        raise PartialFailure(f"{result['failed']} of {result['clips']} clips failed, {result['left']} remain")
