"""The saved videos of a project, each with the command that makes it."""

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from vidgen.app.studio.jobs import Job
from vidgen.app.studio.projects import Project
from vidgen.media.frames import open_source
from vidgen.media.planning import video_suffix
from vidgen.system import durable
from vidgen.system.platforms import quoted

Word = str | Path
"""Of a command; a path lies in the project's folder."""
Command = Sequence[Word]
"""The arguments of `vidgen` without the output. The last one is the option that takes it."""
ResultKind = Literal[
    "edit", "loop", "clip_loop", "variation", "street", "labels", "steadied", "changed", "cutout", "matte", "plate"
]

TITLES: dict[ResultKind, str] = {
    "edit": "Edited clip",
    "loop": "Loop",
    "clip_loop": "Loop",
    "variation": "Variation",
    "street": "Street",
    "labels": "Segmentation video",
    "steadied": "Steadied",
    "changed": "Changed clip",
    "cutout": "Cut-out",
    "matte": "Matte",
    "plate": "Clean plate",
}
_RECORD_SUFFIX = ".result.json"


class _ProjectFile(BaseModel):
    """A path relative to the project, which may be moved."""

    file: str


class ResultRecord(BaseModel):
    """The content of `films/001.result.json`: how `001.mp4` was made."""

    model_config = ConfigDict(extra="ignore")

    kind: ResultKind = "edit"
    command: list[str | _ProjectFile] = Field(default_factory=list)
    """Empty if there is none."""
    before: str | None = "clip"
    """The video that it was made from; see `vidgen.app.studio.reels`."""
    basis: str | None = None
    """If the command reads files that can change: the project's `content` or `tracks` at that time."""
    content: str | None = None
    """If it shows the project's edits or its loop: the project's `content` before those were read."""
    settings: dict[str, Any] = Field(default_factory=dict)


@dataclass(frozen=True)
class SavedResult:
    """A saved video."""

    project: Project
    path: Path

    @property
    def id(self) -> str:
        return self.path.stem

    @cached_property
    def record(self) -> ResultRecord:
        """Videos of earlier versions have none, and get the defaults."""
        try:
            return ResultRecord.model_validate_json(self.path.with_suffix(_RECORD_SUFFIX).read_bytes())
        except OSError, ValidationError:
            return ResultRecord()

    @property
    def content(self) -> str | None:
        """That of its record. Earlier versions kept one for all edits and loops of a project."""
        return self.record.content or (self.project.details().saved if self.record.kind in ("edit", "loop") else None)

    @property
    def title(self) -> str:
        """Such as "Street 2"."""
        return f"{TITLES[self.record.kind]} {int(self.id)}"

    @property
    def download_name(self) -> str:
        return f"{self.project.stem}-{self.path.name}"

    def delete(self) -> None:
        """Remove it with all files that were written with it."""
        self.project.update(last_deleted=max(self.project.details().last_deleted, int(self.id)))
        for file in (self.path, *self.project.films.glob(f"{self.id}.*"), *self.project.folder.glob(f"{self.id}.scores.json")):
            durable.operations.remove(file)

    @property
    def command_line(self) -> str | None:
        """For a shell, in any folder."""
        words = [word if isinstance(word, str) else self.project.folder / word.file for word in self.record.command]
        return shell_line([*words, self.download_name]) if words else None


def shell_line(words: Command) -> str:
    """A call of `vidgen` in which each word stays one word, whatever it holds."""
    return " ".join(["vidgen", *map(quoted, words)])


def option(name: str, value: object) -> list[Word]:
    """The words of an option. A value that begins with a dash is joined to it."""
    if isinstance(value, Path):
        return [f"--{name}", value]
    return [f"--{name}={value}"] if str(value).startswith("-") else [f"--{name}", str(value)]


def decimal(value: float) -> str:
    """A number as options take it: without an exponent or trailing zeros."""
    return f"{value:.9f}".rstrip("0").rstrip(".")


def results_of(project: Project) -> list[SavedResult]:
    """The latest last."""
    return [SavedResult(project, path) for path in project.saved_files()]


def suffix_for(footage: Path) -> str:
    """The format of a result that is made of some footage, such as .mov if that is transparent."""
    return video_suffix(open_source(footage))


@contextmanager
def new_result(
    project: Project, job: Job, kind: ResultKind, suffix: str = ".mp4", **fields: Any
) -> Iterator[tuple[Path, Callable[..., Command]]]:
    """Make the next result of a project; its id becomes `video` in the result of the job.

    Args:
        fields: further ones of its `ResultRecord`.

    Yields:
        the path to write, and a function that records the command, and returns it with the job's `consent`. Call it first, so that
        no video is ever seen without it. A later call may correct the command, and the fields by its keywords.
    """
    path = project.new_video(suffix)

    def record(command: Command, **changes: Any) -> Command:
        command = [*command[:-1], *job.consent, command[-1]] if command and kind != "labels" else command
        words = [_relative(word, project) if isinstance(word, Path) else word for word in command]
        durable.write_json(
            path.with_suffix(_RECORD_SUFFIX), ResultRecord(kind=kind, command=words, **fields | changes).model_dump()
        )
        return command

    yield path, record
    job.result = {**job.result, "video": path.stem}


def run_command(project: Project, job: Job, kind: ResultKind, command: Command, suffix: str = ".mp4", **fields: Any) -> SavedResult:
    """Make the next result by running its command."""
    with new_result(project, job, kind, suffix, **fields) as (path, record):
        job.call([*record(command), path])
    return SavedResult(project, path)


def _relative(path: Path, project: Project) -> _ProjectFile:
    return _ProjectFile(file=Path(os.path.relpath(path, project.folder)).as_posix())
