"""Places that a job writes to, and checks that nothing of value is lost and no two results share a place."""

import hashlib
import json
import os
import re
import zlib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from vidgen.errors import OutputError, OutputExistsError, printable
from vidgen.system.durable.inputs import InputFiles, protected_inputs
from vidgen.system.durable.opening import describe_write_failure

MANIFEST = ".vidgen.json"
"""In a folder that vidgen filled: names, sizes and SHA-256 of the files that it wrote, the only ones that it ever replaces."""
MANIFEST_BESIDE_JSON = ".vidgen"
"""Its name in a folder with JSON files, since other tools read all of those, even hidden ones."""

_MAX_MANIFEST_BYTES = 256 << 20
_MAX_SIDECAR_BYTES = 1 << 20
_MAX_NAME_BYTES = 150


@dataclass(frozen=True)
class Output:
    """A place that a job writes to.

    Attributes:
        path: a file; a JSON file about another output, which is replaced if it says that vidgen wrote it; a folder that the
            job fills alone; or a folder in which it writes numbered files.
        kind: which of these it is.
        numbered: for numbered files, a regular expression of their names; their folder may hold other things too.
        name: its name in messages.
    """

    path: Path
    kind: Literal["file", "sidecar", "folder", "numbered"] = "file"
    numbered: str = ""
    name: str = ""

    @property
    def is_file(self) -> bool:
        return self.kind in ("file", "sidecar")

    @property
    def label(self) -> str:
        return self.name or printable(self.path)

    @property
    def location(self) -> Path:
        """The path without links, except for the last part of a file: a link there is replaced, not followed."""
        absolute = Path(os.path.abspath(self.path))
        if self.is_file:
            return Path(os.path.realpath(absolute.parent), absolute.name)
        return Path(os.path.realpath(absolute))

    @property
    def folder(self) -> Path:
        """The folder of its temporary files and its lock."""
        return self.location if self.kind == "numbered" else self.location.parent

    @property
    def lock_path(self) -> Path:
        if self.kind == "numbered":
            return self.location / f".{zlib.crc32(self.numbered.encode(errors='surrogateescape')):08x}.lock"
        return self.folder / f".{short_name(self.location.name)}.lock"

    @property
    def manifest(self) -> Path:
        if self.kind == "numbered":
            return self.location / f".{zlib.crc32(self.numbered.encode(errors='surrogateescape')):08x}{MANIFEST}"
        beside_json = self.location / MANIFEST_BESIDE_JSON
        return beside_json if read_manifest(beside_json) else self.location / MANIFEST

    def written_files(self) -> list[Path]:
        """List the files that vidgen wrote into this folder, with their manifest."""
        names = read_manifest(self.manifest)
        return [self.manifest, *(self.path / name for name in names)] if names else []

    def exists(self) -> bool:
        """Whether something is there already: a file, a folder that is not empty, or one of the numbered files."""
        path = self.location
        if self.is_file or not path.is_dir():
            return os.path.lexists(path)
        return any(self.kind == "folder" or self.matches(entry) for entry in os.listdir(path))

    def matches(self, name: str) -> bool:
        """Whether a file with this name in the folder would be one of the numbered files."""
        return re.fullmatch(self.numbered, name, re.DOTALL) is not None


def check_place(output: Output, *, overwrite: bool) -> None:
    """Raise an error for an output that exists or could not be written; see `claim`.

    Raises:
        OutputExistsError: it exists and `overwrite` is off.
        OutputError: it cannot exist, or something that vidgen did not write is in its way.
    """
    path = output.location
    try:
        for parent in path.parents:
            if os.path.lexists(parent):
                if not parent.is_dir():
                    raise OutputError(f"{output.label}: {printable(parent)} is a file, not a folder")
                if not os.access(parent if not path.is_dir() or output.kind != "numbered" else path, os.W_OK):
                    raise OutputError(f"{output.label}: the folder {printable(parent)} is not writable")
                break
        if not os.path.lexists(path):
            return
        if output.is_file:
            _check_file_place(output, overwrite)
        else:
            _check_folder_place(output, overwrite)
    except OSError as error:
        raise describe_write_failure(error, path) from error


def _check_file_place(output: Output, overwrite: bool) -> None:
    path = output.location
    if path.is_dir():
        raise OutputError(f"{output.label}: is a folder, not a file", hint="choose another name")
    if not path.is_symlink() and not path.is_file():
        raise OutputError(f"{output.label}: is neither a file nor a folder", hint="choose another name")
    if not overwrite and not (output.kind == "sidecar" and _is_own_sidecar(path)):
        raise _exists(output)


def _is_own_sidecar(path: Path) -> bool:
    """Whether a file is JSON that says which version of vidgen wrote it."""
    try:
        if path.is_symlink() or path.stat().st_size > _MAX_SIDECAR_BYTES:
            return False
        value = json.loads(path.read_bytes())
    except OSError, ValueError, RecursionError:
        return False
    return isinstance(value, dict) and isinstance(value.get("vidgen"), str)


def _check_folder_place(output: Output, overwrite: bool) -> None:
    path = output.location
    if not path.is_dir():
        raise OutputError(f"{output.label}: is a file, not a folder", hint="choose another name")
    entries = [entry for entry in sorted(os.listdir(path)) if output.kind == "folder" or output.matches(entry)]
    if not entries:
        return
    foreign = _foreign_entry(output, entries)
    if foreign is not None and (output.kind == "folder" or overwrite):
        raise OutputError(
            f"{output.label}: the folder has other files, such as {printable(foreign)}, and was not changed",
            hint="choose another folder; vidgen replaces only what it wrote, if nobody has changed it since",
        )
    if not overwrite:
        raise _exists(output)


def _foreign_entry(output: Output, entries: Sequence[str]) -> str | None:
    """A file or folder that vidgen did not write there, or that somebody has changed since."""
    manifest = output.manifest
    written = read_manifest(manifest)
    for entry in entries:
        path = output.location / entry
        if path == manifest:
            continue
        files = [path] if path.is_symlink() or not path.is_dir() else [child for child in path.rglob("*") if not child.is_dir()]
        for file in files:
            name = file.relative_to(output.location).as_posix()
            if file.is_symlink() or not file.is_file() or name not in written or fingerprint(file, written[name]) != written[name]:
                return name
        if not files:
            return entry
    return None


def _exists(output: Output) -> OutputExistsError:
    return OutputExistsError(f"{output.label}: exists already", hint="choose another name, or allow overwriting")


def check_places(outputs: Sequence[Output], *, inputs: Iterable[Path] = (), overwrite: bool = False) -> None:
    """The checks of `claim`, for jobs with too many outputs to reserve at once; each output is claimed when its turn comes.

    Raises:
        OutputError: see `claim`.
    """
    _check_distinct(outputs)
    _check_apart(outputs, inputs)
    for output in outputs:
        check_place(output, overwrite=overwrite)


def _check_distinct(outputs: Sequence[Output]) -> None:
    taken: dict[tuple[str, str], Output] = {}
    folders = {output.location: output for output in outputs if output.kind == "folder"}
    for output in outputs:
        # Names that differ only by case are the same file on many disks.
        if taken.setdefault((os.fspath(output.location).casefold(), output.numbered), output) is not output:
            hint = "give each output its own name; if they are named after inputs, rename those or run them separately"
            raise OutputError(f"{output.label}: two results of this job would be written to the same path", hint=hint)
    for output in outputs:
        places = output.location.parents if output.kind != "numbered" else (output.location, *output.location.parents)
        outer = next((folders[place] for place in places if place in folders), None)
        if outer is not None:
            raise OutputError(f"{output.label}: is inside {outer.label}, which is also an output")


def _check_apart(outputs: Sequence[Output], inputs: Iterable[Path]) -> None:
    """Raise an error for outputs that would replace, or be mixed with, what is read."""
    given = InputFiles(inputs)
    for output in outputs:
        source = _input_at(output, given)
        if source is None and os.path.lexists(output.location):
            source = _input_at(output, protected_inputs())
        if source is not None:
            raise OutputError(f"{output.label}: is also read as an input ({printable(source)})", hint="choose another name")


def _input_at(output: Output, inputs: InputFiles) -> Path | None:
    place = output.location
    if output.kind == "numbered":
        return inputs.at(place) or inputs.named(place, output.matches)
    return inputs.at(place) or (inputs.below(place) if output.kind == "folder" else None)


@dataclass(frozen=True)
class Fingerprint:
    """Tells whether a file is still the one that was written."""

    num_bytes: int | None
    """None if only the content was recorded."""
    sha256: str


def fingerprints(contents: Mapping[str, bytes]) -> dict[str, Fingerprint]:
    """Fingerprints of contents that have not been written yet, by name."""
    return {name: Fingerprint(len(data), hashlib.sha256(data).hexdigest()) for name, data in contents.items()}


def fingerprint(path: Path, expected: Fingerprint | None = None) -> Fingerprint:
    """The fingerprint of a file; its content is not read if its size already differs from the expected one."""
    size = path.stat().st_size
    if expected is not None and expected.num_bytes not in (None, size):
        return Fingerprint(size, "")
    with path.open("rb") as file:
        return Fingerprint(size, hashlib.file_digest(file, "sha256").hexdigest())


def read_manifest(path: Path) -> dict[str, Fingerprint]:
    """The files that vidgen wrote, by name; empty without a readable manifest."""
    try:
        if path.is_symlink() or not path.is_file() or path.stat().st_size > _MAX_MANIFEST_BYTES:
            return {}
        files = json.loads(path.read_bytes())["files"]
        return {str(name): Fingerprint(int(size), str(digest)) for name, (size, digest) in files.items()}
    except OSError, ValueError, TypeError, KeyError, AttributeError, OverflowError, RecursionError:
        return {}


def short_name(name: str) -> str:
    """The name, or a hash of it if it is so long that nothing could be added to it."""
    encoded = os.fsencode(name)
    return name if len(encoded) <= _MAX_NAME_BYTES else hashlib.sha256(encoded).hexdigest()[:32]
