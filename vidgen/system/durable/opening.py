"""Opening a file for writing, never through a link, and messages for failed writes."""

from __future__ import annotations

import errno
import os
import shutil
import stat
from pathlib import Path

from vidgen.errors import OutputError, printable
from vidgen.system import platforms

NO_FOLLOW = getattr(os, "O_NOFOLLOW", 0) | getattr(os, "O_CLOEXEC", 0) | getattr(os, "O_BINARY", 0)


def describe_write_failure(error: OSError, path: Path) -> OutputError:
    """One line for a failed write, with the numbers that matter when the disk is full."""
    name = printable(path)
    if error.errno in (errno.ENOSPC, errno.EFBIG, errno.EDQUOT):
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
        if error.errno == errno.ELOOP or path.is_symlink():
            raise OutputError(f"{printable(path)}: is a symbolic link; expected a regular file") from error
        raise describe_write_failure(error, path) from error
    status = os.fstat(descriptor)
    if not stat.S_ISREG(status.st_mode) or status.st_nlink > 1:
        os.close(descriptor)
        raise OutputError(f"{printable(path)}: is not a regular file, or has other hard links")
    return descriptor
