"""Completes the copy of a data set with its annotation files, and checks that their paths lead into the copy."""

import logging
import os
import re
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from vidgen.media import paths
from vidgen.media.photo_sets import formats
from vidgen.media.photo_sets.files import DataSet, Name, is_image
from vidgen.media.photo_sets.roles import role_by_name
from vidgen.system import durable, progress

log = logging.getLogger(__name__)

_ARRAYS = (".npy", ".npz", ".mat", ".bin", ".flo", ".pcd", ".ply")
"""These are copied only from folders such as depth/. Elsewhere they may hold the original pixels, as caches and archives do."""


@dataclass
class Carried:
    """The numbers of files that are no photos: copied as they are, copied with new paths, and left out."""

    num_copied: int = 0
    num_rewritten: int = 0
    num_left_out: int = 0


def carry_annotations(
    data_set: DataSet, maps: Sequence[Name], out: Path, *, overwrite: bool, has_all_photos: bool = True
) -> Carried:
    """Copy the annotation files of a data set to the same places in another folder, and warn of what does not lead there.

    Args:
        maps: the images that are annotations.
        has_all_photos: no other process is still writing photos into that folder.

    Raises:
        OutputError: another file is in the way.
    """
    others = [name for name in data_set.names if not is_image(name)]
    names = list(filter(_is_annotation, others))
    if left_out := {name.suffix.lower() for name in set(others).difference(names)}:
        log.warning(
            "%s: files of these types are not copied to the output: %s", paths.display(data_set.root), paths.few(sorted(left_out))
        )
    copy = _Copy(data_set, out, overwrite, Carried(num_left_out=len(others) - len(names)))
    for name in progress.follow([*maps, *names], "copying annotations", len(maps) + len(names)):
        copy.carry(name)
    copy.report(has_all_photos=has_all_photos)
    return copy.carried


def _is_annotation(name: Name) -> bool:
    suffix = name.suffix.lower()
    return suffix in formats.SUFFIXES or (suffix in _ARRAYS and role_by_name(name) == "map")


class _Copy:
    """Writes annotation files, and gathers their problems, since thousands of files may have the same one."""

    def __init__(self, data_set: DataSet, out: Path, overwrite: bool, carried: Carried) -> None:
        self._data_set, self._out, self._overwrite, self.carried = data_set, out, overwrite, carried
        self._place = out.resolve().as_posix()
        self._problems: dict[str, dict[Name, str]] = defaultdict(dict)
        """For each problem, the files that have it, with an example."""
        self._first_mentions: dict[Name, Name] = {}
        """For each file that has to be in the copy, an annotation file that names it."""

    def carry(self, name: Name) -> None:
        """Write one file, unless it holds a photo that cannot be changed."""
        file = None
        try:
            if name.suffix.lower() in formats.SUFFIXES:
                file = formats.AnnotationFile(self._data_set, name, self._place)
        except formats.UnparsableError as error:
            self._problems["cannot be parsed, so any paths in it may lead to the original photos"][name] = str(error)
        if file is not None and file.embeds_photo:
            self._problems["is left out, because it embeds an original photo"][name] = ""
            self.carried.num_left_out += 1
            return
        content = formats.read_bytes(self._data_set, name) if file is None else file.content
        is_text = name.suffix.lower() in formats.SUFFIXES and name.suffix.lower() != ".md"
        moved = self._moved(content) if is_text else content
        self._write(name, moved)
        is_changed = moved != content or (file is not None and file.is_changed)
        self.carried.num_rewritten += is_changed
        self.carried.num_copied += not is_changed
        if file is not None:
            self._check(name, file)

    def _moved(self, content: bytes) -> bytes:
        """Put the place of the copy wherever a text still holds that of the original, also in a format that is not understood."""
        original, place = os.fsencode(Path(os.path.abspath(self._data_set.root)).as_posix()), os.fsencode(self._place)
        either = b"|".join(map(re.escape, sorted((original, place), key=len, reverse=True)))  # one may lie within the other
        return re.sub(rb"""(?<![\w.-])(?:%s)(?=[/"'\r\n]|$)""" % either, lambda _: place, content)

    def _check(self, name: Name, file: formats.AnnotationFile) -> None:
        for reference in file.references:
            if reference.target is None:
                self._problems["names something that the data set does not have"].setdefault(name, reference.text)
            elif reference.target.name is None:
                self._problems["leads to photos outside the data set, which are not changed"].setdefault(name, reference.text)
            else:
                self._first_mentions.setdefault(reference.target.name, name)

    def _write(self, name: Name, content: bytes) -> None:
        source, target = self._data_set.root / name, self._out / name
        present = target.read_bytes() if target.is_file() else None
        if present == content or (present and name.suffix.lower() in (".yaml", ".yml") and formats.is_same_yaml(present, content)):
            return
        is_plain_copy = present is not None and present == formats.read_bytes(self._data_set, name)  # nothing is lost with it
        durable.check_places([durable.Output(target)], inputs=[source], overwrite=self._overwrite or is_plain_copy)
        durable.write_bytes(target, content)

    def report(self, *, has_all_photos: bool) -> None:
        """Check that the copy has what its annotation files name, and give one warning for each kind of problem."""
        for target, source in self._first_mentions.items() if has_all_photos else ():
            if not os.path.exists(self._out / target):
                self._problems["names a file that is missing from the result"].setdefault(source, str(target))
        for problem, examples in self._problems.items():
            (first, example), *others = examples.items()
            detail = f" ({paths.display(example)})" if example else ""
            further = f"; the same holds for {paths.few([str(name) for name, _ in others], 3)}" if others else ""
            log.warning("%s: %s%s%s", paths.display(self._out / first), problem, detail, further)
