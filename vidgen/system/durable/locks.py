"""Lock files that name their owner; a lock ends with its process, however the process ends."""

from __future__ import annotations

import os
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from vidgen.errors import BusyError, OutputError, printable
from vidgen.system import platforms
from vidgen.system.durable.opening import NO_FOLLOW, describe_write_failure, open_to_write

_PROBE_BYTES = 4096


@contextmanager
def lock(path: Path, *, keep: bool = False) -> Iterator[None]:
    """Hold a lock file, which names its owner, in an existing folder; the lock ends with the process, however the process ends.

    The file is never opened through a symbolic link, and nothing is written to it before it is locked.

    Args:
        keep: do not remove the file afterwards.

    Raises:
        BusyError: another process, or another holder in this one, has it.
        OutputError: it cannot be written, or is not a regular file.
    """
    try:
        descriptor = _locked(path)
    except BaseException as stop:
        if not keep and not isinstance(stop, Exception):  # a signal, which may arrive as soon as the file exists
            _remove_unheld(path)
        raise
    try:
        yield
    finally:
        _release(descriptor, None if keep else path)


def _locked(path: Path) -> int:
    """A descriptor of the file at `path`, locked, with the process as its content."""
    while True:
        descriptor = open_to_write(path, os.O_RDWR | os.O_CREAT)
        try:
            status = os.fstat(descriptor)
            if not _try_lock(descriptor):
                raise BusyError(f"{printable(path)}: another process is writing here ({_owner(descriptor)})")
            if _is_at(path, status):
                # A whole block, so that a full disk is noticed before the work, not after it.
                os.lseek(descriptor, 0, os.SEEK_SET)
                os.ftruncate(descriptor, 0)
                os.write(descriptor, f"process {os.getpid()}".encode().ljust(_PROBE_BYTES))
                return descriptor
        except OSError as error:
            _release(descriptor)
            raise describe_write_failure(error, path) from error
        except BaseException:
            os.close(descriptor)
            raise
        _release(descriptor)  # its owner removed it after this process opened it, before it was locked


def _remove_unheld(path: Path) -> None:
    """Remove a lock file that nobody holds."""
    try:
        descriptor = open_to_write(path, os.O_RDWR)
    except OutputError:
        return
    is_own = False
    try:
        is_own = _try_lock(descriptor) and _is_at(path, os.fstat(descriptor))
    finally:
        _release(descriptor, path if is_own else None)


def holder(path: Path) -> str | None:
    """The owner of a lock file that is held at the moment, or None; changes nothing, and follows no link."""
    try:
        descriptor = os.open(path, os.O_RDWR | getattr(os, "O_NONBLOCK", 0) | NO_FOLLOW)
    except OSError:
        return None
    try:
        if not stat.S_ISREG(os.fstat(descriptor).st_mode):
            return None
        return None if _try_lock(descriptor) else _owner(descriptor)
    finally:
        _release(descriptor)


def _try_lock(descriptor: int) -> bool:
    import filelock  # slow to import, and few commands write

    try:
        return filelock.lock_descriptor(descriptor, blocking=False)
    except OSError:
        return True  # some network file systems have no locks; there, unique temporary names are the only protection


def _release(descriptor: int, removed: Path | None = None) -> None:
    """Unlock and close a file. It is `removed` before that, or afterwards on systems that cannot remove open files."""
    if removed:
        _remove_quietly(removed)
    import filelock

    with suppress(OSError):
        filelock.unlock_descriptor(descriptor)  # explicitly, since a forked child may keep the same file open for longer
    os.close(descriptor)
    if removed and platforms.LOCKS_OPEN_FILES:
        _remove_quietly(removed)


def _owner(descriptor: int) -> str:
    try:
        os.lseek(descriptor, 0, os.SEEK_SET)
        return printable(os.read(descriptor, 64).decode("ascii", "replace").strip()) or "unknown process"
    except OSError:
        return "unknown process"


def _is_at(path: Path, status: os.stat_result) -> bool:
    try:
        return os.path.samestat(path.lstat(), status)
    except OSError:
        return False


def _remove_quietly(path: Path) -> None:
    with suppress(OSError):
        path.unlink(missing_ok=True)
