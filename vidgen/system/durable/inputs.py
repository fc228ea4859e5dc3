"""The files that a job reads, which none of its outputs may replace."""

import functools
import os
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path


class InputFiles:
    """Files and folders, indexed so that they are found under any of their names."""

    def __init__(self, paths: Iterable[Path]) -> None:
        self._by_location = {Path(os.path.realpath(path)): path for path in paths}
        self._by_identity = {identity: path for place, path in self._by_location.items() if (identity := _identity(place))}
        self._by_folder = {folder: path for place, path in self._by_location.items() for folder in place.parents}

    def at(self, location: Path) -> Path | None:
        """Find the input that lies at a location, or that a link there leads to."""
        if location in self._by_location:
            return self._by_location[location]
        identity = _identity(location)
        return None if identity is None else self._by_identity.get(identity)

    def below(self, folder: Path) -> Path | None:
        """Find an input at any depth of a folder."""
        return self._by_folder.get(folder)

    def named(self, folder: Path, matches: Callable[[str], bool]) -> Path | None:
        """Find an input directly in a folder whose name matches."""
        return next((path for place, path in self._by_location.items() if place.parent == folder and matches(place.name)), None)


_protected: ContextVar[Callable[[], InputFiles]] = ContextVar("protected", default=lambda: InputFiles(()))


@contextmanager
def protecting(list_inputs: Callable[[], Iterable[Path]]) -> Iterator[None]:
    """Make every claim within the context refuse to replace these inputs. They are only listed once an output exists."""
    token = _protected.set(functools.cache(lambda: InputFiles(list_inputs())))
    try:
        yield
    finally:
        _protected.reset(token)


def protected_inputs() -> InputFiles:
    """Return the inputs of the innermost `protecting`."""
    return _protected.get()()


def _identity(path: Path) -> tuple[int, int] | None:
    try:
        status = path.stat()
    except OSError:
        return None
    return status.st_dev, status.st_ino
