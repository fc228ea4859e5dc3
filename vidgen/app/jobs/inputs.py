"""The files that a result is made from, and whether they are still the same."""

import functools
import hashlib
import json
import os
import stat
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from vidgen.errors import InputError
from vidgen.media import images, paths
from vidgen.media.frames import files_read, list_sources, sidecar_path
from vidgen.media.places import labels_beside, scene_path, table_path
from vidgen.system import durable, file_types
from vidgen.system.tasks import ClipTask, Task

_FILES_OF_RUN = ("*.safetensors", "config.yaml", "metrics.jsonl", "checkpoints/*/*")
_MAX_REMEMBERED_FILES = 1 << 16


def declared_inputs(task: Task) -> Iterator[Path]:
    """Yield every file that the options of a task name as an input: directly, or by a folder, glob, list or `NAME=PATH`."""
    yield from task.reads()
    for name in task.input_options():
        yield from files_named(getattr(task, name), task.option(name).contents)


def files_named(value: Any, contents: tuple[str, ...]) -> list[Path]:
    """List the files that the value of an option names; see `Option.contents`."""
    files: list[Path] = []
    for text in map(os.fspath, filter(None, value if isinstance(value, tuple) else (value,))):
        files += _files_at(text, contents)
        if not os.path.lexists(text) and (path := text.partition("=")[2]):
            files += _files_at(path, contents)
    return files


def _files_at(where: str, contents: Iterable[str]) -> Iterator[Path]:
    path = Path(paths.expanded(where.removeprefix("@")))
    if os.path.isfile(path):
        yield from with_descriptions([path])
    if file_types.is_model(path):
        yield from (file for pattern in _FILES_OF_RUN for file in path.glob(pattern))
        return
    if os.path.isdir(path):
        yield from (file for pattern in contents for file in path.glob(pattern))
        yield from durable.Output(path, "folder").written_files()  # a folder that vidgen filled is one input
    with suppress(InputError, OSError):  # it names no clips; the task reports that, if it needs some
        yield from filter(Path.is_file, files_read(where))
        for clip in list_sources(where):
            yield from filter(Path.is_file, with_descriptions(files_read(clip)))


def with_descriptions(files: Sequence[Path]) -> Iterator[Path]:
    """Yield files, and those beside them that are read along: label tables, scene files, and the records of how they were made."""
    yield from files
    folders = {file.parent for file in files if images.is_image(file)}
    with suppress(InputError):  # nothing lies beside the root folder
        for place in (*files, *folders):
            yield from filter(os.path.isfile, (sidecar_path(place), table_path(place), scene_path(place)))


def list_clips(task: ClipTask, where: str) -> list[Path]:
    """List the clips that one input of a task names. In a folder, label maps take the place of their clips if it reads those."""
    clips = task.clips_at(where) or list_sources(where)
    location = paths.split_cut(where)[0]
    if not os.path.isdir(paths.expanded(location)) or clips == [Path(paths.expanded(where))]:
        return clips
    cut = where.removeprefix(location)
    maps = {clip: Path(f"{beside}{cut}") for clip in clips if (beside := labels_beside(clip)).is_file()}
    return list(dict.fromkeys(maps.get(clip, clip) for clip in clips)) if maps and task.reads_label_maps() else clips


def files_of(task: ClipTask) -> list[Path]:
    """The files of a clip, and of its further inputs."""
    found = [file for clip in task.clips for file in files_read(clip)]
    for name in task.belongings():
        value = getattr(task, name)
        for where in (entry.partition("=")[2] for entry in value) if isinstance(value, tuple) else (value,):
            found += files_read(where)
    return found


class Inputs(NamedTuple):
    """What the result of a clip is made from.

    Attributes:
        files: of the clip and its companions.
        further: all others that are read, such as label tables.
        cut: the part of the clip, such as [10:90].
    """

    files: Sequence[Path]
    further: Sequence[Path] = ()
    cut: str = ""

    def state(self) -> dict[str, Any]:
        """Their sizes, times and content, for the ledger."""
        return {**_state_of(self.files), "further": _state_of(self.further), "cut": self.cut}

    def differ_from(self, state: Mapping[str, Any]) -> bool:
        """Whether their content has changed, as far as a ledger has recorded it."""
        has_other_further = "further" in state and _is_changed(self.further, state["further"])
        return has_other_further or state.get("cut", self.cut) != self.cut or _is_changed(self.files, state)


def _state_of(files: Iterable[Path]) -> dict[str, str]:
    present = _files(files)
    return {"seen": _seen(present), "sha256": _content(present)}


def _is_changed(files: Iterable[Path], state: Mapping[str, str]) -> bool:
    """The content is only read if sizes or times differ, as for a copy."""
    present = _files(files)
    return _seen(present) != state["seen"] and _content(present) != state["sha256"]


def _files(files: Iterable[Path]) -> list[tuple[Path, os.stat_result]]:
    found = []
    for file in files:
        try:
            status = os.stat(file)
        except OSError:
            continue
        if not stat.S_ISDIR(status.st_mode):
            found.append((file, status))
    return found


def _seen(files: Iterable[tuple[Path, os.stat_result]]) -> str:
    return _hash([(file.name, status.st_size, status.st_mtime_ns) for file, status in files])


def _content(files: Iterable[tuple[Path, os.stat_result]]) -> str:
    return _hash(
        [
            (file.name, _sha256(file, status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns))
            for file, status in files
        ]
    )


@functools.lru_cache(_MAX_REMEMBERED_FILES)
def _sha256(file: Path, *_: int) -> str:
    """The inputs that all clips share are read once."""
    return durable.fingerprint(file).sha256


def _hash(value: object) -> str:
    return hashlib.sha256(json.dumps(value).encode()).hexdigest()[:16]
