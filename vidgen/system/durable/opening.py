"""Opening a file for writing, never through a link, and messages for failed writes."""

import errno
import os
import shutil
import stat
from pathlib import Path

from vidgen.errors import OutputError, printable
from vidgen.system import platforms

NO_FOLLOW = getattr(os, "O_NOFOLLOW", 0) | getattr(os, "O_CLOEXEC", 0) | getattr(os, "O_BINARY", 0)


def describe_write_failure(error: OSError, path: Path, name: str | None = None) -> OutputError:
    """One line for a failed write, with the numbers that matter when the disk is full. `name` is what the user calls the path."""
    name = name or printable(path)
    if error.errno == errno.EFBIG:
        return OutputError(
            f"{name}: the file is larger than its file system or 'ulimit -f' allows; FAT32 holds files of up to 4 GiB",
            hint="write to another disk, such as one with exFAT, or choose a smaller format",
        )
    if error.errno == errno.EDQUOT:
        return OutputError(f"{name}: your disk quota is used up", hint="delete some of your files, or write to another disk")
    if error.errno == errno.ENOSPC:
        try:
            folder = next(filter(os.path.isdir, (path, *path.parents)), path)  # the path itself may be where a disk is mounted
            free = f"{shutil.disk_usage(folder).free / 2**20:.0f} MiB free"
        except OSError:
            free = "free space unknown"
        return OutputError(
            f"{name}: no space left to write ({free}; {error.strerror})", hint="free some disk space and run the same command again"
        )
    if error.errno in (errno.EACCES, errno.EPERM, errno.EROFS):
        may_be_open = platforms.LOCKS_OPEN_FILES and os.path.exists(path)
        hint = "close any program that has it open, or choose another place" if may_be_open else "choose another place"
        return OutputError(f"{name}: not allowed to write here ({error.strerror})", hint=hint)
    return OutputError(f"{name}: could not be written ({error.strerror or error})")


def open_to_write(path: Path, flags: int) -> int:
    """A descriptor of a regular file without other hard links.

    Raises:
        OutputError: it is something else, or cannot be opened.
    """
    try:
        descriptor = os.open(path, flags | getattr(os, "O_NONBLOCK", 0) | NO_FOLLOW, 0o666)
    except OSError as error:
        raise describe_open_failure(error, path) from error
    try:
        check_regular(descriptor, path)
    except OutputError:
        os.close(descriptor)
        raise
    return descriptor


def describe_open_failure(error: OSError, path: Path) -> OutputError:
    """Like `describe_write_failure`, for a file that was opened without following links."""
    if error.errno == errno.ELOOP or path.is_symlink():
        return OutputError(f"{printable(path)}: is a symbolic link; expected a regular file")
    return describe_write_failure(error, path)


def check_regular(descriptor: int, path: Path) -> None:
    """Refuse an open file through which a write would reach something else.

    Raises:
        OutputError: it is not a regular file, or has other hard links.
    """
    status = os.fstat(descriptor)
    if not stat.S_ISREG(status.st_mode) or status.st_nlink > 1:
        raise OutputError(f"{printable(path)}: is not a regular file, or has other hard links")
