"""A project as one file, to open on another machine."""

import errno
import io
import lzma
import os
import re
import time
import zipfile
import zlib
from collections.abc import Iterator, Mapping
from pathlib import Path

from vidgen.app.studio.names import PLAIN
from vidgen.errors import InputError
from vidgen.system import durable

SUFFIX = ".zip"
MAX_BYTES = 32 * 2**30
_MAX_FILES = 20_000
_PART = 1 << 20
_NAME = re.compile(f"{PLAIN}(/{PLAIN})*")
_METADATA = re.compile(r"(^|/)(__MACOSX/|\.[^./])")
"""What file managers add to a folder or an archive."""
_RECORD = re.compile(r"(?!run/checkpoints/).*\.json")
"""What commands wrote about their results. The files of a checkpoint have checksums, and stay as they are."""
_RUN_CONFIG = "run/config.yaml"
_DATA_ROOT = re.compile(rb"^  root: .*(\n    .*)*", re.MULTILINE)


class _Pipe(io.RawIOBase):
    """Keeps what is written until it is taken."""

    def __init__(self) -> None:
        self._parts: list[bytes] = []

    def writable(self) -> bool:
        return True

    def write(self, data: bytes) -> int:  # type: ignore[override]
        self._parts.append(bytes(data))
        return len(data)

    def take(self) -> bytes:
        parts, self._parts = self._parts, []
        return b"".join(parts)


def packed(folder: Path) -> Iterator[bytes]:
    """The archive of a project, in parts; nothing is stored in between."""
    pipe = _Pipe()
    with zipfile.ZipFile(pipe, "w", zipfile.ZIP_STORED) as archive:
        for path in sorted(folder.rglob("*")):
            name = path.relative_to(folder).as_posix()
            if not _NAME.fullmatch(name) or path.is_symlink() or not path.is_file():
                continue
            try:
                info, source = zipfile.ZipInfo.from_file(path, name, strict_timestamps=False), path.open("rb")
            except FileNotFoundError:  # replaced by a running job
                continue
            with source, archive.open(info, "w", force_zip64=True) as entry:
                if _RECORD.fullmatch(name):
                    entry.write(_with_relative_paths(source.read(), folder.name))
                elif name == _RUN_CONFIG:
                    entry.write(_DATA_ROOT.sub(b"  root: .", source.read()))
                while part := source.read(_PART):
                    entry.write(part)
                    yield pipe.take()
    yield pipe.take()


def _with_relative_paths(record: bytes, project_id: str) -> bytes:
    """Cut the project's folder, wherever it lay then, from the paths in JSON. It would tell the name of the user."""
    separator = r"(?:/|\\\\)"
    folder = rf'(?<=")(?:[A-Za-z]:)?{separator}(?:[^"\n]*{separator})?{re.escape(project_id)}{separator}'
    return re.sub(folder.encode(), b"", record)


def by_place[Entry](named: Mapping[str, Entry], holder: str) -> dict[str, Entry]:
    """Name the entries of an archive or a folder by their paths within the one project that it holds.

    Raises:
        InputError: it holds none or several, or a name leads elsewhere.
    """
    roots = [name.removesuffix("project.json") for name in named if name.rpartition("/")[2] == "project.json"]
    if len(roots) != 1:
        raise InputError(f"{holder} holds several projects" if roots else f"{holder} is not a project of the studio")
    places = {name.removeprefix(roots[0]): entry for name, entry in named.items() if not name.endswith("/")}
    entries = {name: entry for name, entry in places.items() if not _METADATA.search(name)}
    if (wrong := next((name for name in entries if not _NAME.fullmatch(name)), None)) is not None:
        raise InputError(f"{holder} holds a file that is not part of a project: {wrong[:80]!r}")
    return entries


def unpack(archive: Path, folder: Path) -> None:
    """Write the files of an archive into an empty folder, with their times. It may have been unpacked and zipped again.

    Raises:
        InputError: it is damaged, too large, or not an exported project.
        OutputError: the disk is full.
    """
    try:
        with zipfile.ZipFile(archive) as opened:
            entries = by_place({entry.filename.replace("\\", "/"): entry for entry in opened.infolist()}, "the archive")
            if len(entries) > _MAX_FILES or sum(entry.file_size for entry in entries.values()) > MAX_BYTES:
                raise InputError(f"the archive is larger than {MAX_BYTES >> 30} GiB or has more than {_MAX_FILES} files")
            for name, entry in entries.items():
                entry.filename, written = name, time.mktime((*entry.date_time, 0, 0, -1))
                os.utime(opened.extract(entry, folder), (written, written))
    except (zipfile.BadZipFile, zlib.error, lzma.LZMAError, EOFError, ValueError, RuntimeError) as error:  # the last: passwords
        raise InputError(f"the archive is damaged ({error})") from error
    except OSError as error:
        if error.errno in (None, errno.EINVAL):  # from bzip2, and from an offset before the start
            raise InputError(f"the archive is damaged ({error})") from error
        raise durable.describe_write_failure(error, folder) from error
