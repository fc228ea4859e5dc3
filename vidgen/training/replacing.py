"""An overwritten run stays until its replacement is complete.

It waits in a folder `replaced-N` inside the new run, where it is a run of its own. If the new training fails before its first
checkpoint, the old run moves back. Files are only renamed, so that this also works on a full disk.
"""

import itertools
import logging
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from vidgen.errors import BusyError, OutputError, printable
from vidgen.models.weights.checkpoints import REPLACED, replaced_runs
from vidgen.system import durable
from vidgen.training import parallel
from vidgen.training.run import LOCK, Folder

log = logging.getLogger(__name__)


@contextmanager
def guarding(folder: Folder) -> Iterator[None]:
    """Lock the folder for a training. If that fails without a checkpoint, leave the folder as it was found.

    Raises:
        BusyError, OutputError: see `Folder.locked`.
    """
    absent = [path for path in (folder.path, *folder.path.parents) if not path.exists()]
    was_run = folder.is_run
    try:
        with folder.locked():
            try:
                yield
            except BaseException:
                # torchrun may start the processes again, and they must find their own run
                if not folder.has_checkpoint and not parallel.is_started_by_torchrun():
                    with suppress(OSError):  # the first error is the one to tell
                        if was_run:
                            _restore(folder)
                        else:
                            folder.clear()
                raise
    except BusyError:
        raise
    except BaseException:
        if not was_run and not folder.config.exists():
            with suppress(OSError):
                durable.operations.remove(folder.path / LOCK)
            for path in absent:
                durable.remove_if_empty(path)
        raise


def set_aside(folder: Folder) -> None:
    """Make room for a new run in a locked folder.

    Raises:
        OutputError: the old run cannot be moved.
    """
    if not folder.is_run:
        return
    latest = max((int(path.name.removeprefix(REPLACED)) for path in replaced_runs(folder.path)), default=0)
    places = (folder.path / f"{REPLACED}{number}" for number in itertools.count(latest + 1))
    aside = Folder(next(place for place in places if not os.path.lexists(place)))
    try:
        with durable.replacing(aside.path) as unfinished:  # a copy, so that the folder is a run at every moment
            durable.operations.make_folder(unfinished)
            durable.operations.write(unfinished / aside.config.name, folder.config.read_bytes())
        for part in folder.parts:
            _move(part, aside.path / part.name)
    except OSError as error:
        raise OutputError(f"{printable(folder.path)}: its run cannot be set aside ({error.strerror})") from error


def recover(folder: Folder) -> None:
    """Bring back a run whose replacement was killed before its first checkpoint. A running training is left alone."""
    if replaced_runs(folder.path) and not folder.has_checkpoint and not parallel.is_started_by_torchrun():
        with suppress(BusyError), folder.locked():
            _restore(folder)


def discard_replaced(folder: Folder) -> None:
    """Delete the runs that a complete one has replaced. Files that others put among theirs return to their places."""
    for path in replaced_runs(folder.path):
        with suppress(OSError):  # the training has succeeded all the same
            Folder(path).clear()
            _move(path, folder.path)


def _restore(folder: Folder) -> None:
    for aside in map(Folder, replaced_runs(folder.path)):
        if folder.has_checkpoint:
            return
        folder.clear(keeps_config=True)
        if aside.config.exists():
            durable.operations.replace(aside.config, folder.config)
        _move(aside.checkpoints, folder.checkpoints)
        _move(aside.path, folder.path)
        log.info("%s: holds its earlier run again, since the new one saved nothing", printable(folder.path))


def _move(source: Path, target: Path) -> None:
    """Rename a file or a folder if it exists. Folders are merged, and no file is replaced."""
    if not os.path.lexists(source):
        return
    if not os.path.lexists(target):
        durable.operations.replace(source, target)
    elif source.is_dir() and target.is_dir() and not source.is_symlink():
        for entry in sorted(source.iterdir()):
            _move(entry, target / entry.name)
        durable.remove_if_empty(source)
