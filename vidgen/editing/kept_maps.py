"""The label maps beside a clip: those that someone made for it, and those that earlier edits kept to save a search.

The latter are a cache. They serve only the same words on the same clip, so no edit changes what a later one means.
"""

import functools
import itertools
import logging
import os
from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path

from vidgen.editing.clips import table_of
from vidgen.errors import InputError
from vidgen.labeling.jumps import find_jumps
from vidgen.labeling.overpainting import BACKGROUND
from vidgen.labeling.words import Query, class_named, names_face, names_identifier, single_names, to_hide
from vidgen.media import paths
from vidgen.media.frames import FOLDER_FRAME_RATE, open_source
from vidgen.media.label_reports import SEARCH_VERSION, LabelReport, are_maps_of, clip_fingerprint
from vidgen.media.places import LABELS_MARK, labels_beside, named_labels_beside

log = logging.getLogger(__name__)


class KeptMaps:
    """Finds the label maps of a clip, which may have a cut such as `[0:50]`. Maps of the whole clip are returned with that cut.

    Raises:
        InputError: the clip cannot be read.
    """

    def __init__(self, clip: str, frame_rate: Fraction = FOLDER_FRAME_RATE) -> None:
        self.clip = clip
        self._location = paths.split_cut(clip)[0]
        self._cut = clip.removeprefix(self._location)
        self.source = open_source(clip, frame_rate=frame_rate)
        self._whole = open_source(self._location, frame_rate=frame_rate) if self._cut else self.source
        self.main_file = labels_beside(Path(clip))
        self.report = LabelReport.beside(self.main_file)
        self.matching = functools.cache(self._matching)

    @functools.cached_property
    def labels(self) -> str | None:
        """The maps that someone made for the clip, if any. It is an `InputError` if the clip is label maps itself."""
        if Path(self._location).stem.endswith(LABELS_MARK):
            raise InputError(
                f"{paths.display(self._location)}: expected footage, but its name marks it as label maps",
                hint="give their clip, or use 'vidgen edit-labels'",
            )
        if not self.main_file.exists() or self.report.is_cache:
            return None
        if (maps := self.matching(self.main_file)) is None:
            problem = f"{paths.display(self.main_file)}: was made for a different clip than {self.source.name}, and is not used"
            log.warning("%s; to use it anyway, give it after the clip", problem)
        return maps

    @functools.cached_property
    def classes(self) -> tuple[str, ...]:
        """The names of the classes of `labels`."""
        return () if self.labels is None else table_of(self.labels).names

    @property
    def has_subjects(self) -> bool:
        """Whether `labels` have more than faces and plates, which nobody wants to float before a new background."""
        return any(name != BACKGROUND and not names_identifier(name) for name in self.classes)

    def known_classes(self, *, is_hiding: bool) -> tuple[str, ...]:
        """The `classes` that need no search. To hide faces or plates, an earlier search must have put boxes on all of them."""
        report = self.report

        def is_incomplete(name: str) -> bool:
            if name not in report.boxes:
                return names_identifier(name) and any(one.get("name") == name for one in report.found)
            return self._may_have_missed(report, name) or any(to_hide(part) != part for part in single_names([name], ()))

        return tuple(name for name in self.classes if not (is_hiding and is_incomplete(name)))

    def cached(self, query: Query) -> str | None:
        """Find the maps that an earlier edit has kept of an object."""
        for clip in dict.fromkeys((self.clip, self._location)):
            files = [self.main_file] if clip == self._location and self.report.is_cache else []
            for file in (*files, *itertools.takewhile(Path.exists, _cache_files(clip, query))):
                maps = _holds(file, query) and self.matching(file, is_of_cut=clip != self._location)
                if maps and not (query.is_obscured and self._may_have_missed(LabelReport.beside(file), query.name)):
                    return maps
        return None

    def _may_have_missed(self, report: LabelReport, name: str) -> bool:
        """Whether an earlier search is known to miss such objects: heads, or anything in frames that no tracker reaches."""
        if report.search_version >= SEARCH_VERSION:
            return False
        return any(map(names_face, single_names([name], ()))) or (not report.searched_jumps and self._has_jumps)

    @functools.cached_property
    def _has_jumps(self) -> bool:
        return bool(find_jumps(self.source))

    def free_file(self, query: Query) -> Path:
        """Choose the file for new maps of an object, so that nothing is replaced."""
        files = itertools.chain([] if self._cut else [self.main_file], _cache_files(self.clip, query))
        return next(itertools.filterfalse(os.path.lexists, files))

    def _matching(self, file: Path, *, is_of_cut: bool = False) -> str | None:
        """Return the part of some maps that shows the clip; None if they are of another."""
        if not file.exists():
            return None
        location = Path(paths.expanded(self._location))
        if is_of_cut or (self._cut and LabelReport.beside(file).clip_fingerprint == clip_fingerprint(self.source)):
            return str(file) if are_maps_of(file, location, self.source) else None
        return f"{file}{self._cut}" if are_maps_of(file, location, self._whole) else None


def _cache_files(clip: str, query: Query) -> Iterator[Path]:
    """Yield `clip.dog.labels.mkv`, `clip.dog-2.labels.mkv` and so on."""
    for number in itertools.count(1):
        yield named_labels_beside(Path(clip), query.key if number == 1 else f"{query.key} {number}")


def _holds(file: Path, query: Query) -> bool:
    """Whether maps are of an object, with the kind of mask that it needs."""
    if not file.exists() or bool(LabelReport.beside(file).boxes) != query.uses_boxes:
        return False
    return class_named(query.name, table_of(file).names) is not None
