"""Lock files that name their owner; a lock ends with its process, however the process ends."""

import errno
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

from vidgen.errors import BusyError, OutputError, printable
from vidgen.system.durable.opening import NO_FOLLOW, check_regular, describe_open_failure

_PROBE_BYTES = 4096
"""The owner fills a whole block, so that a full disk is noticed before the work, not after it."""
_NO_LOCKS = (errno.ENOSYS, errno.ENOLCK, errno.EOPNOTSUPP)
"""Some network file systems have none. There, unique temporary names are the only protection."""


@contextmanager
def lock(path: Path, *, keep: bool = False) -> Iterator[None]:
    """Hold a lock file, which names its owner. It is never opened through a link.

    Args:
        keep: do not remove the file afterwards.

    Raises:
        BusyError: another process, or another holder in this one, has it.
        OutputError: it cannot be written, or is not a regular file.
    """
    import filelock  # slow to import, and few commands write

    def sign(descriptor: int) -> None:
        check_regular(descriptor, path)
        os.ftruncate(descriptor, 0)
        os.write(descriptor, f"process {os.getpid()}".encode().ljust(_PROBE_BYTES))

    held = filelock.FileLock(path, blocking=False, thread_local=False, preserve_lock_file=keep, on_acquired=sign)
    is_own = False
    try:
        try:
            held.acquire()
        except filelock.Timeout:
            raise BusyError(f"{printable(path)}: another process is writing here ({holder(path) or 'unknown process'})") from None
        except OSError as error:
            if error.errno not in _NO_LOCKS:
                raise describe_open_failure(error, path) from error
        is_own = True
        yield
    finally:
        if is_own and not keep:
            with suppress(OSError):  # Windows cannot remove an open file; `release` does it there
                path.unlink()
        held.release()
        if not is_own and not keep:
            _remove_unheld(path)


def _remove_unheld(path: Path) -> None:
    """Remove the file of a lock that was not taken, as after a signal or on a full disk, unless another holds it."""
    import filelock

    with suppress(OSError, OutputError), filelock.FileLock(path, blocking=False, on_acquired=partial(check_regular, path=path)):
        path.unlink()


def holder(path: Path) -> str | None:
    """The owner of a lock file that is held at the moment, or None. Unlike `lock`, this creates no file."""
    import filelock

    with suppress(OSError), open(os.open(path, os.O_RDWR | getattr(os, "O_NONBLOCK", 0) | NO_FOLLOW), "rb", buffering=0) as file:
        if not filelock.lock_descriptor(file.fileno(), blocking=False):
            with suppress(OSError):
                return printable(file.read(64).decode("ascii", "replace").strip()) or "unknown process"
            return "unknown process"
        filelock.unlock_descriptor(file.fileno())
    return None
