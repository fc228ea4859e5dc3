"""Data sets of single images: every image is a sequence of one frame, paired with its partners by file name."""

import itertools
import re
import string
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Literal

import numpy as np

from vidgen.errors import InputError
from vidgen.media import decoding, images, masks_beside, paths
from vidgen.media.decoding import FrameKind
from vidgen.media.frames import FrameSource, MappedSource

Side = Literal["left", "right"]
_MAX_LIST_BYTES = 64 << 20


def find_stills(where: Path, pattern: str | None = None, *, kind: FrameKind | None = None) -> dict[str, Path]:
    """Every image at `where` by name, including subfolders, in natural order; a single file has the name "".

    Names are paths without their suffix, or, with a pattern of file names, with the part matched by its `*`. Links are followed
    once.

    Args:
        kind: which to take from folders that hold both photos and their masks; all by default.

    Raises:
        InputError: there are no images, there are videos, or two files differ only in their suffix.
    """
    if where.is_file():
        return {"": where}
    matching = [path for path in _images_under(where, set()) if pattern is None or _starred(path.name, pattern) is not None]
    by_folder: dict[Path, list[Path]] = {}
    for path in matching:
        by_folder.setdefault(path.parent, []).append(path)
    chosen = {path for files in by_folder.values() for path in (files if kind is None else masks_beside.of_kind(files, kind))}
    found: dict[str, Path] = {}
    for path in filter(chosen.__contains__, matching):
        stem = path.stem if pattern is None else _starred(path.name, pattern)
        name = path.relative_to(where).with_name(stem).as_posix() if stem else ""
        if name in found:
            raise InputError(f"{paths.display(path)}: {paths.display(found[name].name)} has the same name; remove one of them")
        found[name] = path
    if not found:
        fitting = "" if pattern is None else f" whose names match {pattern}"
        raise InputError(f"{paths.display(where)}: holds no images{fitting}")
    return found


def _starred(name: str, pattern: str) -> str | None:
    """The part of a file name that the `*` of a pattern stands for; None if the name does not match."""
    before, _, after = pattern.partition("*")
    stem = name.removesuffix(after).removeprefix(before)
    return stem if name == before + stem + after else None


def _images_under(folder: Path, seen: set[tuple[int, int]]) -> Iterator[Path]:
    status = folder.stat()
    if (status.st_dev, status.st_ino) in seen:
        return
    seen.add((status.st_dev, status.st_ino))
    for entry in paths.list_folder(folder):
        if entry.is_dir():
            yield from _images_under(entry, seen)
        elif images.is_still(entry):
            yield entry
        elif decoding.is_video(entry):
            raise InputError(
                f"{paths.display(entry)}: found a video among images; expected only images",
                hint="for videos set data.pairs=sequences",
            )


def match_names(roles: dict[str, dict[str, Path]]) -> dict[str, dict[str, Path]]:
    """Stills under the names that pair the most of them: as they are, or without what all names of a role have in common.

    For example, `city_01_photo` and `city_01_labels` are paired as `city_01`, `image_1` and `mask_1` as `1`, and `rain-1` and
    `1x2` as `1`. Remaining differences are left to the caller.
    """
    best, most_shared = roles, -1
    for rename in (dict, _without_common_end, _without_role_words, _without_affixes):
        renamed = {role: rename(found) for role, found in roles.items()}
        first, *others = renamed.values()
        num_shared = len(set(first).intersection(*others))
        if num_shared > most_shared and all(len(found) == len(roles[role]) for role, found in renamed.items()):
            best, most_shared = renamed, num_shared
        if all(len(found) == most_shared for found in roles.values()):
            break
    return best


def several_drawings(targets: Mapping[str, Path], drawings: Mapping[str, Path]) -> tuple[dict[str, Path], dict[str, Path]]:
    """Pairs of targets and drawings, where a target has several drawings that end with -1, -2: each becomes a separate pair.

    Targets without a drawing are left out. Other names are unchanged.
    """
    owners = {name: name if name in targets else _NUMBER.sub("", name) for name in drawings}
    if all(name == owner for name, owner in owners.items()) or not all(owner in targets for owner in owners.values()):
        return dict(targets), dict(drawings)
    return {name: targets[owner] for name, owner in owners.items()}, dict(drawings)


_NUMBER = re.compile(r"-[0-9]+$")


def read_excluded(root: Path, files: Sequence[str]) -> frozenset[str]:
    """Names in text files under `root`, one per line, without suffixes.

    Raises:
        InputError: a file is missing or not text.
    """
    names = set()
    for file in files:
        try:
            lines = paths.read_names(root / file, _MAX_LIST_BYTES).splitlines()
        except InputError as error:
            raise InputError(f"data.exclude: {error}", hint=error.hint) from error
        stripped = (line.strip() for line in lines)
        names |= {Path(line).with_suffix("").as_posix() if images.is_image(Path(line)) else line for line in stripped if line}
    return frozenset(names)


def is_excluded(name: str, excluded: frozenset[str]) -> bool:
    """Whether the name of a still, its last part, or its target is excluded."""
    whole = {name, _NUMBER.sub("", name)}
    return not excluded.isdisjoint(whole | {part.rpartition("/")[2] for part in whole})


def _without_common_end(found: dict[str, Path]) -> dict[str, Path]:
    """Remove the ending from `_` on that all names have."""
    _, mark, rest = common_end(list(found)).partition("_")
    return {name.removesuffix(mark + rest): path for name, path in found.items()}


def _without_role_words(found: dict[str, Path]) -> dict[str, Path]:
    return {masks_beside.plain_name(name): path for name, path in found.items()}


def _without_affixes(found: dict[str, Path]) -> dict[str, Path]:
    """Remove the start and the end that all file names have, but no part of a number."""
    stems = [name.rpartition("/")[2] for name in found]
    start, end = common_start(stems).rstrip(string.digits), common_end(stems).lstrip(string.digits)
    return {
        name.removesuffix(stem) + stem.removeprefix(start).removesuffix(end): path
        for (name, path), stem in zip(found.items(), stems, strict=True)
    }


def common_start(names: Sequence[str]) -> str:
    """Return the characters with which all names begin."""
    columns = itertools.takewhile(lambda letters: len(set(letters)) == 1, zip(*names, strict=False))
    return "".join(letters[0] for letters in columns)


def common_end(names: Sequence[str]) -> str:
    """Return the characters with which all names end."""
    return common_start([name[::-1] for name in names])[::-1]


class HalfSource(MappedSource):
    """One half of side-by-side images.

    Raises:
        InputError: the width is odd.
    """

    def __init__(self, whole: FrameSource, side: Side) -> None:
        height, width = whole.size
        if width % 2:
            raise InputError(f"{whole.name}: is {width} pixels wide; two images side by side need an even width")
        super().__init__(whole, (height, width // 2))
        self._side = side

    def change(self, pixels: np.ndarray) -> np.ndarray:
        middle = self.size[1]
        return np.ascontiguousarray(pixels[:, :middle] if self._side == "left" else pixels[:, middle:])


def class_name(name: str) -> str:
    """The class of a still: the name of its folder, or ""."""
    return name.rpartition("/")[0].partition("/")[0]
