"""Write files so that a reader always finds either the old content or the new one, complete, whatever happens in between.

Everything vidgen writes goes to a temporary sibling first, is flushed to disk, and is then renamed over its final name
(write, fsync, replace, fsync of the folder). Temporary names belong to one process, so that two never write to one file; what a
killed process left behind is removed by the next one that writes there. A job claims its outputs before any work: see `claim`.
The operations are gathered in `Operations` so that tests can make any single one of them fail.
"""

import errno
import itertools
import json
import os
import platform
import re
import shutil
import sys
import time
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from vidgen.errors import BusyError, printable
from vidgen.system import platforms
from vidgen.system.durable.inputs import protecting
from vidgen.system.durable.locks import holder, lock
from vidgen.system.durable.opening import NO_FOLLOW, describe_write_failure, open_to_write
from vidgen.system.durable.places import (
    MANIFEST,
    MANIFEST_BESIDE_JSON,
    Fingerprint,
    Output,
    check_place,
    check_places,
    fingerprint,
    fingerprints,
    read_manifest,
    short_name,
)

__all__ = [
    "MANIFEST",
    "PART",
    "Appender",
    "Claim",
    "Fingerprint",
    "Operations",
    "Output",
    "appending",
    "check_place",
    "check_places",
    "claim",
    "describe_write_failure",
    "fill_output_folder",
    "fingerprint",
    "fingerprints",
    "held_folder",
    "holder",
    "lock",
    "operations",
    "overwrite_bytes",
    "part_path",
    "protecting",
    "read_manifest",
    "remove_if_empty",
    "replacing",
    "replacing_output",
    "scratch_folder",
    "staged",
    "sweep",
    "together",
    "write_bytes",
    "write_folder",
    "write_json",
    "write_text",
]

PART = ".part"

_CHUNK_BYTES = 8 << 20
_CANNOT_SYNC = {errno.EINVAL, errno.ENOTSUP, errno.EOPNOTSUPP, errno.ENOSYS}
"""Errors of file systems that cannot flush, such as shared folders of virtual machines."""

_CANNOT_SYNC_FOLDERS = _CANNOT_SYNC | {errno.EBADF, errno.EISDIR, errno.EACCES, errno.EPERM}
"""The same for folders, which some file systems do not even open, or which are writable but not readable."""

_FIRST_PROCESS_SPACE = "pid:[4026531836]"
"""The process space of the system itself, whatever its name; containers have others."""


def _machine() -> str:
    """Identifies all processes that can be found by their number from here.

    The host's name is not enough: containers often share one, and so do copies of a virtual machine.
    """
    try:
        space = os.readlink("/proc/self/ns/pid")
    except OSError:
        space = ""
    # Numbers of containers are reused after a restart of the system. The system's own is always the same, so that what a power cut
    # left behind is found.
    source = "/etc/machine-id" if space in ("", _FIRST_PROCESS_SPACE) else "/proc/sys/kernel/random/boot_id"
    try:
        system = Path(source).read_text(encoding="ascii", errors="replace")
    except OSError:
        system = ""
    return f"{zlib.crc32(f'{platform.node()} {space} {system}'.encode(errors='replace')):08x}"


_MACHINE = _machine()
_PART_NAME = re.compile(rf"\..*\.(?P<machine>[0-9a-f]{{8}})-(?P<process>\d+)-\d+{re.escape(PART)}(\..*)?", re.DOTALL)
_ASIDE_NAME = re.compile(rf"\.(?P<name>.*)\.old\.[0-9a-f]{{8}}-\d+-\d+{re.escape(PART)}", re.DOTALL)

_PAUSES = (0.01, 0.05, 0.2, 0.5, 1, 2)
"""Seconds between tries to replace a file that is open. Virus scanners and previews open new files for a moment."""

_numbers = itertools.count()
_parts_in_use: set[str] = set()
_swept_folders: set[str] = set()


def _flush(descriptor: int, *, drive: bool = True) -> None:
    """On macOS, `fsync` leaves data in the drive's cache; `F_FULLFSYNC` empties it, where the file system supports that."""
    os.fsync(descriptor)
    if sys.platform == "darwin" and drive:
        import fcntl

        with suppress(OSError):
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)


class Operations:
    """The file operations behind durable writes; a test replaces `operations` to inject faults."""

    def write(self, path: Path, data: bytes | memoryview) -> None:
        # Never through a symbolic link, which would empty whatever it points to.
        with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | NO_FOLLOW, 0o666), "wb") as file:
            view = memoryview(data)
            for start in range(0, len(view), _CHUNK_BYTES):
                file.write(view[start : start + _CHUNK_BYTES])

    def make_folder(self, path: Path) -> None:
        path.mkdir(parents=True, exist_ok=True)

    def sync(self, path: Path) -> None:
        """Flush a file, or the entries of a folder, to disk, if the file system can do that."""
        is_folder = path.is_dir()
        if is_folder and sys.platform == "win32":
            return
        try:
            descriptor = os.open(path, os.O_RDWR if sys.platform == "win32" else os.O_RDONLY)
            try:
                # The files of a temporary folder are followed by that folder, and one flush of the drive covers them all.
                _flush(descriptor, drive=not _PART_NAME.fullmatch(path.parent.name))
            finally:
                os.close(descriptor)
        except OSError as error:
            if error.errno not in (_CANNOT_SYNC_FOLDERS if is_folder else _CANNOT_SYNC):
                raise

    def replace(self, source: Path, target: Path) -> None:
        for seconds in _PAUSES if platforms.LOCKS_OPEN_FILES else ():
            try:
                return os.replace(source, target)
            except PermissionError:
                time.sleep(seconds)
        return os.replace(source, target)

    def remove(self, path: Path) -> None:
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path, ignore_errors=True)
        else:
            path.unlink(missing_ok=True)


operations = Operations()


# -- claims --------------------------------------------------------------------------------------------------------------


class Claim:
    """Outputs reserved by a job, so that no other job writes to them; see `claim`."""

    def __init__(self, outputs: Iterable[Output]) -> None:
        self._keys = {(output.location, output.numbered) for output in outputs}

    def covers(self, output: Output) -> bool:
        """Whether `output` is one of the claimed ones."""
        return (output.location, output.numbered) in self._keys


@contextmanager
def claim(outputs: Sequence[Output | Path], *, inputs: Iterable[Path] = (), overwrite: bool = False) -> Iterator[Claim]:
    """Reserve all outputs of a job before any work, after checking that they can be written and that nothing of value is lost.

    An existing output is an error unless `overwrite` is set. That replaces a file, but in a folder only what vidgen wrote there and
    nobody has changed since. Two outputs never share a place, and no output is also an input.

    Args:
        outputs: paths of files, and other places.
        inputs: files and folders that the job reads, besides those of `protecting`.

    Raises:
        OutputExistsError: an output exists and `overwrite` is off.
        BusyError: another job is writing there.
        OutputError: outputs conflict, or the place cannot be written to.
    """
    places = [output if isinstance(output, Output) else Output(output) for output in outputs]
    check_places(places, inputs=inputs, overwrite=overwrite)
    with ExitStack() as held:
        for place in places:
            held.enter_context(_folder(place.folder))
            try:
                held.enter_context(lock(place.lock_path))
            except BusyError as error:
                raise BusyError(
                    f"{place.label}: {str(error).partition(': ')[2]}", hint="wait for it, or choose another name"
                ) from error
            _swept_folders.discard(os.fspath(place.folder))
            sweep(place.folder)
            check_place(place, overwrite=overwrite)  # check again: its last writer may have finished in between
        yield Claim(places)


@contextmanager
def held_folder(path: Path, name: str) -> Iterator[None]:
    """Lock the folder of a run by the file `name` in it, creating the folder if needed; the lock ends with the process.

    Raises:
        BusyError: another process is training in it.
        OutputError: it cannot be written to.
    """
    try:
        operations.make_folder(path)
    except OSError as error:
        raise describe_write_failure(error, path) from error
    with ExitStack() as held:
        try:
            held.enter_context(lock(path / name, keep=True))
        except BusyError as error:
            owner = str(error).rpartition("(")[2].rstrip(")")
            raise BusyError(
                f"{printable(path)}: another training is running here ({owner})", hint="choose another folder"
            ) from error
        yield


@contextmanager
def _folder(path: Path) -> Iterator[None]:
    """Create a folder and its parents; afterwards, remove those of them that stayed empty."""
    created = [folder for folder in (path, *path.parents) if not folder.exists()]
    try:
        try:
            operations.make_folder(path)
        except OSError as error:
            raise describe_write_failure(error, path) from error
        yield
    finally:
        for folder in created:
            try:
                folder.rmdir()
            except OSError:
                break


# -- temporary siblings --------------------------------------------------------------------------------------------------


def part_path(path: Path) -> Path:
    """A new temporary sibling for `path`; it keeps the suffix, which decides the container format of a video."""
    return path.with_name(f".{short_name(path.stem)}.{_MACHINE}-{os.getpid()}-{next(_numbers)}{PART}{path.suffix}")


def sweep(folder: Path) -> None:
    """Remove what killed processes of this machine left in a folder, once per process."""
    key = os.path.realpath(folder)  # a folder can have several names, and files in use must be recognized under all of them
    if key in _swept_folders:
        return
    _swept_folders.add(key)
    try:
        entries = os.listdir(folder)
    except OSError:
        return
    for entry in entries:
        match = _PART_NAME.fullmatch(entry)
        if match is None or match["machine"] != _MACHINE or os.path.join(key, entry) in _parts_in_use:
            continue
        if int(match["process"]) == os.getpid() or not platforms.is_running(int(match["process"])):
            if aside := _ASIDE_NAME.fullmatch(entry):
                _restore(folder / entry, folder / aside["name"])
            else:
                _remove_quietly(folder / entry)


def _restore(aside: Path, path: Path) -> None:
    """Restore an output whose replacement was interrupted between two renames."""
    try:
        if path.exists():
            operations.remove(aside)
        else:
            operations.replace(aside, path)
    except OSError:
        pass


@contextmanager
def scratch_folder(parent: Path) -> Iterator[Path]:
    """Yield a hidden temporary folder in `parent`. If the process is killed, the next `sweep` there removes it.

    Raises:
        OutputError: an operation failed.
    """
    with _temporary(parent / "scratch") as folder:
        operations.make_folder(folder)
        yield folder


@contextmanager
def replacing(path: Path) -> Iterator[Path]:
    """Yield a temporary path for a file or folder, which replaces `path` durably on success.

    On any exception, the temporary is removed and `path` stays as it was.

    Raises:
        OutputError: an operation failed (disk full, no permission).
    """
    with ExitStack() as held:
        temporary = held.enter_context(_temporary(path))
        yield temporary
        _hand_in(_Finished(temporary, path), held)


@contextmanager
def replacing_output(output: Output) -> Iterator[Path]:
    """Like `replacing`, for a claimed place. Folders get a manifest; numbered files get their names one by one at the end.

    Raises:
        OutputError: an operation failed, or somebody else wrote there since the place was claimed.
    """
    path = output.location
    if output.is_file:
        with replacing(path) as temporary:
            yield temporary
        return
    with ExitStack() as held:
        temporary = held.enter_context(_temporary(path / "numbered" if output.kind == "numbered" else path, output.label))
        yield temporary
        if not temporary.is_dir():
            return
        check_place(output, overwrite=True)
        names = {file.relative_to(temporary).as_posix(): fingerprint(file) for file in temporary.rglob("*") if file.is_file()}
        if output.kind == "folder":
            _write_manifest(temporary / (MANIFEST_BESIDE_JSON if any(temporary.glob("*.json")) else MANIFEST), names)
            _hand_in(_Finished(temporary, path), held)
        else:
            _hand_in(_Finished(temporary, path, numbered=(output, names)), held)


@dataclass(frozen=True)
class _Finished:
    """A complete temporary, and its place. For numbered files, also their output and their fingerprints."""

    temporary: Path
    path: Path
    numbered: tuple[Output, Mapping[str, Fingerprint]] | None = None

    def publish(self) -> None:
        if self.numbered is None:
            _publish(self.temporary, self.path)
        else:
            _publish_numbered(self.temporary, *self.numbered)


_waiting: ContextVar[tuple[list[_Finished], ExitStack] | None] = ContextVar("waiting", default=None)
"""Within `together`: what is finished, and what removes its temporaries."""


def _hand_in(finished: _Finished, held: ExitStack) -> None:
    """Publish now, or leave that and the removal of the temporary to `together`."""
    if (waiting := _waiting.get()) is None:
        finished.publish()
    else:
        waiting[0].append(finished)
        waiting[1].enter_context(held.pop_all())


@contextmanager
def together() -> Iterator[None]:
    """What this thread writes within the context appears at its end: all of it, or after an error or an interrupt, none.

    Until then it can only be read through `staged`. Only a kill during the last renames leaves some outputs old and some new.

    Raises:
        OutputError: an operation failed.
    """
    if _waiting.get() is not None:
        yield
        return
    finished: list[_Finished] = []
    with ExitStack() as held:
        token = _waiting.set((finished, held))
        try:
            yield
        finally:
            _waiting.reset(token)
        _publish_all(finished)


def staged(path: Path) -> Path:
    """Return where the file or folder that was last written for a path can be read, also within `together`."""
    waiting = _waiting.get()
    finished = (item for item in reversed(waiting[0] if waiting else ()) if os.path.realpath(item.path) == os.path.realpath(path))
    return next((item.temporary for item in finished), path)


def _publish_all(finished: Sequence[_Finished]) -> None:
    """The old outputs wait aside until all new ones are in place. Numbered files cannot be taken back, so they come last."""
    whole = [item for item in finished if item.numbered is None]
    item = None
    try:
        for item in whole:
            _sync_all(item.temporary)
        with ExitStack() as undo:
            asides = []
            for item in whole:
                if os.path.lexists(item.path):
                    asides.append(_aside(item.path))
                    undo.callback(_restore, asides[-1], item.path)
                    _set_aside(item.path, asides[-1])
                undo.callback(_put_back, item.path, item.temporary)
                operations.replace(item.temporary, item.path)
                operations.sync(item.path.parent)
            for item in finished:
                if item.numbered is not None:
                    item.publish()
            undo.pop_all()
    except OSError as error:
        raise describe_write_failure(error, (item or finished[0]).path) from error
    for aside in asides:
        _remove_quietly(aside)


def _set_aside(path: Path, aside: Path) -> None:
    """A file also stays in its place, if the file system has hard links, so that it is never missing."""
    try:
        os.link(path, aside, follow_symlinks=False)
    except OSError, NotImplementedError:
        operations.replace(path, aside)


def _put_back(source: Path, target: Path) -> None:
    """Undo the rename of `target` to `source`, if it has happened."""
    if not os.path.lexists(target):
        with suppress(OSError):
            operations.replace(source, target)


def _aside(path: Path) -> Path:
    """A name under which an old output waits. If its process is killed, the next one puts it back; see `sweep`."""
    return path.with_name(f".{path.name}.old.{_MACHINE}-{os.getpid()}-{next(_numbers)}{PART}")


@contextmanager
def _temporary(path: Path, name: str | None = None) -> Iterator[Path]:
    temporary = part_path(path)
    in_use = os.path.join(os.path.realpath(temporary.parent), temporary.name)
    try:
        operations.make_folder(path.parent)
        sweep(path.parent)
        _parts_in_use.add(in_use)
        yield temporary
    except OSError as error:
        raise describe_write_failure(error, path, name) from error
    finally:
        _remove_quietly(temporary)
        _parts_in_use.discard(in_use)


def _publish(temporary: Path, path: Path) -> None:
    _sync_all(temporary)
    if path.is_dir() and temporary.is_dir():
        _replace_folder(temporary, path)
    else:
        operations.replace(temporary, path)
    operations.sync(path.parent)


def _sync_all(path: Path) -> None:
    if path.is_dir():
        for child in sorted(path.rglob("*")):
            operations.sync(child)
    operations.sync(path)


def _replace_folder(temporary: Path, path: Path) -> None:
    """Replace a folder by another; the old one is restored if that fails."""
    aside = _aside(path)
    operations.replace(path, aside)
    try:
        operations.replace(temporary, path)
    except BaseException:
        operations.replace(aside, path)
        raise
    operations.remove(aside)


def _publish_numbered(temporary: Path, output: Output, names: Mapping[str, Fingerprint]) -> None:
    """Move files into a folder that may have others; the manifest names old and new ones until all are in place."""
    folder = output.location
    # A foreign manifest may name anything, so only names that this output itself uses are removed, and those have no path.
    old = {
        name: known for name, known in read_manifest(output.manifest).items() if output.matches(name) and Path(name).name == name
    }
    _sync_all(temporary)
    write_json(output.manifest, _manifest({**old, **names}, complete=False))
    for name in sorted(names):
        operations.replace(temporary / name, folder / name)
    for name in old.keys() - names.keys():
        operations.remove(folder / name)
    operations.sync(folder)
    write_json(output.manifest, _manifest(names, complete=True))


def remove_if_empty(path: Path) -> None:
    """Remove a folder if it is empty."""
    try:
        path.rmdir()
    except OSError:
        pass


def _remove_quietly(path: Path) -> None:
    try:
        operations.remove(path)
    except OSError:
        pass


def _manifest(names: Mapping[str, Fingerprint], *, complete: bool) -> dict[str, Any]:
    files = {name: [file.num_bytes, file.sha256] for name, file in sorted(names.items())}
    return {"format": 1, "complete": complete, "files": files}


def _write_manifest(path: Path, names: Mapping[str, Fingerprint]) -> None:
    operations.write(path, _json(_manifest(names, complete=True)))


# -- whole files and folders ---------------------------------------------------------------------------------------------


def write_bytes(path: Path, data: bytes) -> None:
    """Replace the content of `path` by `data`, or leave it as it is."""
    with replacing(path) as temporary:
        operations.write(temporary, data)


def write_text(path: Path, text: str) -> None:
    """Replace the content of `path` by `text` in UTF-8, or leave it as it is."""
    write_bytes(path, text.encode("utf-8", "backslashreplace"))


def write_json(path: Path, value: Mapping[str, Any]) -> None:
    """Write a JSON object, in ASCII so that any terminal and any reader can handle all names."""
    write_bytes(path, _json(value))


def _json(value: Mapping[str, Any]) -> bytes:
    return (json.dumps(value, indent=2, default=str) + "\n").encode()


def write_folder(path: Path, files: Mapping[str, bytes | Callable[[], bytes]]) -> None:
    """Create the folder `path` with all of `files` (name -> content, or a function that returns it), or none of them."""
    with replacing(path) as temporary:
        _fill(temporary, files)


def fill_output_folder(output: Output, files: Mapping[str, bytes | Callable[[], bytes]]) -> None:
    """Like `write_folder`, for a claimed folder that the user named; adds a manifest of what was written.

    Raises:
        OutputError: see `replacing_output`.
    """
    with replacing_output(output) as temporary:
        _fill(temporary, files)


def _fill(folder: Path, files: Mapping[str, bytes | Callable[[], bytes]]) -> None:
    operations.make_folder(folder)
    for name, content in files.items():
        operations.write(folder / name, content() if callable(content) else content)


def overwrite_bytes(path: Path, offset: int, data: bytes) -> None:
    """Change a few bytes in the middle of a file that has not been published yet."""
    with os.fdopen(os.open(path, os.O_RDWR | NO_FOLLOW), "r+b") as file:
        file.seek(offset)
        file.write(data)


class Appender:
    """A file that only grows, by whole lines or by bytes; see `appending`."""

    def __init__(self, path: Path, descriptor: int) -> None:
        self._path, self._descriptor = path, descriptor

    def write_line(self, line: str) -> None:
        """Add a line, which readers see at once.

        Raises:
            OutputError: the disk is full, or gone.
        """
        self.write(f"{line}\n".encode("utf-8", "backslashreplace"))

    def write(self, data: bytes) -> None:
        """Add bytes.

        Raises:
            OutputError: the disk is full, or gone.
        """
        left = memoryview(data)
        try:
            while left:
                left = left[os.write(self._descriptor, left) :]
        except OSError as error:
            raise describe_write_failure(error, self._path) from error

    def sync(self) -> None:
        """Flush what was written to disk.

        Raises:
            OutputError: it could not be flushed.
        """
        try:
            _flush(self._descriptor)
        except OSError as error:
            if error.errno in _CANNOT_SYNC:
                return
            raise describe_write_failure(error, self._path) from error


@contextmanager
def appending(path: Path) -> Iterator[Appender]:
    """Open a text file in UTF-8 to add lines. It must not be a link, so that nothing is added to a file elsewhere.

    Raises:
        OutputError: it cannot be opened, is not a regular file, or has other hard links.
    """
    descriptor = open_to_write(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    try:
        yield Appender(path, descriptor)
    finally:
        os.close(descriptor)
