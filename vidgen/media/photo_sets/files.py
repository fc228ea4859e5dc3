"""The files of a data set, and which of them a path in an annotation file means."""

import filecmp
import os
import posixpath
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path, PurePosixPath, PureWindowsPath

from vidgen.errors import InputError
from vidgen.media import images, paths

Name = PurePosixPath
"""A path from the folder of the data set."""
ROOT = Name()


@dataclass(frozen=True)
class Target:
    """What a path leads to.

    Attributes:
        name: the file or folder in the data set, or None if it lies elsewhere.
        is_portable: in a copy of the data set, the same text leads to the copy.
        is_ambiguous: the text fits other files as well, as 0.png fits rgb/0.png and depth/0.png.
    """

    name: Name | None
    is_portable: bool = False
    is_ambiguous: bool = False


class DataSet:
    """The visible files at any depth of a folder.

    Raises:
        InputError: it is no folder, or has no image.
    """

    def __init__(self, root: Path) -> None:
        if not root.exists():
            raise paths.missing(root)
        self.root = root
        self.names = [Name(file.relative_to(root).as_posix()) for file in _files_below(root)] if root.is_dir() else []
        self.images = list(filter(is_image, self.names))
        if not self.images:
            raise InputError(f"{paths.display(root)}: expected a folder with photos")
        self._folders = {folder for parent in {name.parent for name in self.names} for folder in (parent, *parent.parents)}
        self._entries = {*self.names, *self._folders}
        self._real_folders = {(root / folder).resolve(): folder for folder in sorted(self._folders, reverse=True)}
        self._by_ending: dict[tuple[str, ...], list[Name]] = defaultdict(list)
        for name in self.names:
            for start in range(len(name.parts)):
                self._by_ending[name.parts[start:]].append(name)

    def __contains__(self, name: Name) -> bool:
        return name in self._entries

    def find(self, text: str, source: Name, *, from_working_folder: bool = False) -> Target | None:
        """Find what a path in the file `source` leads to today. With `from_working_folder`, that folder is tried first."""
        path = as_path(text)
        if from_working_folder and not text.startswith("./") and (name := self.name_of(Path(text))) is not None:
            return Target(name)
        if not is_absolute(text):
            for folder in source.parents:
                if (name := joined(folder, path)) in self:
                    return Target(name, is_portable=True)
            if names := self._by_ending.get(path.parts):  # a loader puts the folder of the images before it
                return Target(_nearest(names, source), is_portable=True, is_ambiguous=len(names) > 1)
        for place in (Path(path), self.root / source.parent / path):
            if os.path.exists(place):
                return Target(self.name_of(place))
        if is_absolute(text) and Path(path).is_relative_to(os.path.abspath(self.root)):  # a pattern, or a missing file
            return Target(Name(Path(path).relative_to(os.path.abspath(self.root)).as_posix()))
        return None

    def guess(self, text: str, source: Name) -> Target | None:
        """Find a file by the end of a path that leads nowhere, because it was written in another place or on another machine."""
        parts = as_path(text).parts
        for start in range(len(parts)):
            if names := self._by_ending.get(parts[start:]):
                name = _nearest(names, source)
                is_whole = Name(*parts[start:]) in names
                has_folder = len(parts) - start > 1 and len(names) == 1
                if is_whole or has_folder or name.stem == source.stem:
                    return Target(Name(*parts[start:]) if is_whole and name.stem != source.stem else name)
                return None
        return None

    def name_of(self, place: Path) -> Name | None:
        """Return the name of a file or folder on the disk, if the data set has it, a link to it or a copy of it."""
        if os.path.isdir(place):
            return self._real_folders.get(place.resolve())
        if not os.path.isfile(place):
            return None
        folder = self._real_folders.get(place.parent.resolve())
        if folder is not None and folder / place.name in self:
            return folder / place.name
        endings = (place.parts[start:] for start in range(len(place.parts)))
        alike = next(filter(None, map(self._by_ending.get, endings)), [])
        return next((name for name in alike if filecmp.cmp(place, self.root / name, shallow=False)), None)


def is_image(name: Name) -> bool:
    """Tell whether a name has the suffix of an image."""
    return name.suffix.lower() in images.SUFFIXES


def as_path(text: str) -> PurePosixPath:
    """Read a path that may have been written on Windows."""
    return PurePosixPath(text.replace("\\", "/"))


def is_absolute(text: str) -> bool:
    """Tell whether a path is absolute on any system."""
    return as_path(text).is_absolute() or PureWindowsPath(text).is_absolute()


def joined(folder: Name, path: PurePosixPath) -> Name:
    """Follow a relative path from a folder. The result begins with .. if it leaves the data set."""
    return Name(posixpath.normpath(folder / path))


def has_several_sizes(folder: Path) -> bool:
    """Tell whether the images directly in a folder differ in size, and so cannot be the frames of a video."""
    sizes = map(images.read_size, filter(images.is_still, paths.list_folder(folder)))
    first = next(sizes, None)
    return any(size != first for size in sizes)


def _nearest(names: list[Name], source: Name) -> Name:
    """Choose the name that has the most folders in common with an annotation file."""
    return max(names, key=lambda name: len(set(name.parent.parts) & set(source.parent.parts)))


def _files_below(folder: Path, above: tuple[Path, ...] = ()) -> Iterator[Path]:
    """Yield the visible files. Data sets often link to their photos, so links are followed, except in circles."""
    if folder.resolve() not in above:
        for path in paths.list_folder(folder):
            if path.is_dir():
                yield from _files_below(path, (*above, folder.resolve()))
            elif path.is_file():
                yield path
