"""Recognizes the table of label maps, and reads them as the classes of another table.

A table that is given, or that lies beside the maps, is theirs. Otherwise colors identify it. Ids do not, since every table counts
from 0; the table is then the one by which the maps clearly show a street, see `label_evidence`.
"""

import logging
import re
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

import numpy as np

from vidgen.errors import InputError, LossyLabelsError
from vidgen.media import label_files, labels, paths
from vidgen.media.frames import Frame, FrameSource
from vidgen.media.label_colors import EXPORT_IDS_AGAIN, FootageError, Restorer, find_restorer
from vidgen.media.label_evidence import Reading, Regions
from vidgen.media.label_images import are_ids_blended, codes_of, colors_of, ids_in_channels
from vidgen.media.label_names import UNLABELED, is_street, nearest_classes
from vidgen.media.labels import IGNORED, LabelTable
from vidgen.media.panoptic import split_panoptic
from vidgen.media.places import table_path
from vidgen.system.progress import ONCE

log = logging.getLogger(__name__)

OWN_TABLE, _GIVEN = "the model's table", "the given table"
_CLEAR_NATS = 2.0
"""The lead in evidence that settles a choice between tables: odds of 7 to 1."""
_OWN_NATS = 2.0
"""The head start of the model's table, if it has all ids."""
_LEAST_NATS = -12.0
"""Evidence below which ids are those of some unknown table. Real streets have more than -9, shuffled ids mostly less than -30."""
_SLIGHT = 0.01
"""Share of the frame on which two tables may disagree, and still count as the same choice."""
_LEAST_CLASSES = 5
"""With fewer ids, any mask looks like a street by some table."""
_LEAST_CLASSES_OF_STREET = 2
"""Enough for maps that are known to show a street, because a model of streets reads them."""
_MOST_INDICES = 64
"""An indexed image that uses more entries of its palette holds shades, not ids."""
_NUM_SAMPLES, _SAMPLED_ROWS = 5, 128
_NUMBERED = re.compile(r"(class|id) \d+")
"""The names of classes that nobody has named."""


class UnknownIdsError(InputError):
    """The ids of some label maps make no street by any known table."""


def sample_frames(source: FrameSource) -> list[Frame]:
    """A few frames from all over a clip; blank ones, with which recordings start, only if all are."""
    frames = [next(iter(source))]
    with suppress(InputError):  # reported when reading gets there
        for index in np.unique(np.linspace(0, source.count() - 1, _NUM_SAMPLES).astype(int))[1:].tolist():
            frames += source.read(index, index + 1)
    return [frame for frame in frames if not _is_blank(frame)] or frames[:1]


def _is_blank(frame: Frame) -> bool:
    return bool((frame.pixels == frame.pixels[0, 0]).all())


def table_beside(source: FrameSource) -> tuple[str, LabelTable] | None:
    """The name of the table file beside label maps, and its table.

    Raises:
        InputError: that file is no label table.
    """
    places = list(source.paths) if len(source.paths) == 1 else []
    if source.frame_names and source.paths:  # images, whose table lies beside their folder
        places.append(source.paths[0].parent)
    file = next((file for file in map(table_path, places) if file.is_file()), None)
    return None if file is None else (paths.display(file.name), LabelTable.from_file(file))


def has_names(table: LabelTable) -> bool:
    """Whether a table says more than which ids occur."""
    return table.values is None or not all(map(_NUMBERED.fullmatch, table.names))


def footage_hint(table: LabelTable | None) -> str:
    """What to do with footage, for a model with this table."""
    if table is not None and is_street(table.names):
        return "make label maps of a drive with: vidgen label CLIP --street"
    return "make label maps of a clip with: vidgen label CLIP"


def recognize(frames: Sequence[Frame]) -> str | None:
    """The name of the included table that some label maps use, for `labels.named`; None if there is none, or in doubt."""
    if name := _table_of_colors(frames, {}):
        return name
    ranked = _rank_tables_of_ids(frames, {})
    return ranked.best if ranked.best and not ranked.rivals else None


def likelier_table(frames: Sequence[Frame], stated: str, where: str) -> str | None:
    """Name the included table whose ids some maps clearly have instead of a stated one's. A mere doubt gives a warning."""
    ranked = _rank_tables_of_ids(frames, {})
    own = ranked.readings.get(stated)
    if own is None:
        return None
    if ranked.best is not None:
        best = ranked.readings[ranked.best]
        if _is_good_enough(own, best) or own.disagreement(best) <= _SLIGHT:
            return None
        if not ranked.rivals:
            return ranked.best
    why = own.objection or "its classes have unusual places and sizes"
    log.warning("%s: read with the label table %s, but then %s; this may be the wrong table", where, stated, why)
    return None


def _is_good_enough(own: Reading, best: Reading) -> bool:
    """Whether an expected table stands, although another may make a more plausible street."""
    return not own.objection and own.evidence + _OWN_NATS + _CLEAR_NATS > best.evidence


def can_read(table: LabelTable, frames: Iterable[Frame]) -> bool:
    """Whether a table has every value of some label maps."""
    try:
        for frame in frames:
            table.read(frame)
    except InputError:
        return False
    return True


def _subsampled(frame: Frame) -> Frame:
    step = max(1, len(frame.pixels) // _SAMPLED_ROWS)
    return replace(frame, pixels=frame.pixels[::step, ::step])


def _ids_of(frame: Frame) -> np.ndarray | None:
    if frame.pixels.ndim == 3:
        return ids_in_channels(frame.pixels)
    panoptic = split_panoptic(frame.pixels)
    return frame.pixels if panoptic is None else panoptic.classes


def has_voc_palette(frame: Frame) -> bool:
    """Whether an indexed image has the colors that annotation tools give to any ids."""
    used = np.unique(frame.pixels)
    return frame.palette is not None and np.array_equal(frame.palette[used], list(map(label_files.voc_color, used.tolist())))


def _may_hold_colors(frames: Sequence[Frame]) -> bool:
    """Whether label maps have colors that may mean classes."""

    def has_colors(frame: Frame) -> bool:
        if frame.palette is None:
            return _ids_of(frame) is None
        return bool(np.ptp(colors_of(frame), axis=2).any()) and not has_voc_palette(frame)

    return any(has_colors(_subsampled(frame)) for frame in frames)


def _table_of_colors(frames: Sequence[Frame], expected: Mapping[str, LabelTable]) -> str | None:
    """The first table with all colors of some maps, unless a later one makes clearly more sense: CARLA once had a black sky."""
    if not _may_hold_colors(frames) or any(frame.pixels.ndim == 2 and frame.palette is None for frame in frames):
        return None
    regions = Regions.of([codes_of(colors_of(_subsampled(frame))) for frame in frames])
    tables = {**expected, **{name: labels.named(name) for name in labels.PALETTES}}
    readings = {name: Reading(regions, table.by_color) for name, table in tables.items() if table.has_colors(regions.values)}
    if not readings:
        return None
    first, best = next(iter(readings)), max(readings, key=lambda name: readings[name].evidence)
    is_better = readings[best].evidence > readings[first].evidence + _CLEAR_NATS and not readings[best].objection
    return best if is_better and readings[best].disagreement(readings[first]) > _SLIGHT else first


@dataclass(frozen=True)
class _Ranking:
    """What tables make of some ids.

    Attributes:
        readings: by the names of the tables; none if the maps have too few ids to tell.
        best: the table that makes the most plausible street of them; None if no table makes a street.
        rivals: those that make another street, nearly as plausible.
    """

    readings: Mapping[str, Reading]
    best: str | None = None
    rivals: Sequence[str] = ()


def _rank_tables_of_ids(
    frames: Sequence[Frame], expected: Mapping[str, LabelTable], least_classes: int = _LEAST_CLASSES
) -> _Ranking:
    maps = [ids for frame in frames if (ids := _ids_of(_subsampled(frame))) is not None]
    if len(maps) < len(frames) or len((regions := Regions.of(maps)).values) < least_classes:
        return _Ranking({})
    tables = {**expected, **{name: labels.named(name) for name in labels.NAMES}}
    readings = {name: Reading(regions, table) for name, table in tables.items()}
    streets = {name: reading for name, reading in readings.items() if not reading.objection and reading.evidence > _LEAST_NATS}
    if not streets:
        return _Ranking(readings)
    best = max(streets, key=lambda name: streets[name].evidence)
    close = [name for name, reading in streets.items() if reading.evidence > streets[best].evidence - _CLEAR_NATS]
    # Of tables that agree, the earlier is the more common one.
    same = [name for name in close if streets[name].disagreement(streets[best]) <= _SLIGHT and streets[name].is_complete]
    rivals = [name for name in close if streets[name].disagreement(streets[best]) > _SLIGHT]
    return _Ranking(readings, same[0] if same else best, rivals)


@dataclass(frozen=True)
class _Choice:
    """How label maps are read: with a table, which has a name for messages, after restoring their colors if need be."""

    name: str
    table: LabelTable
    restorer: Restorer | None = None

    def read(self, frame: Frame) -> np.ndarray:
        return self.table.read(self.restorer.restore(frame) if self.restorer else frame)


class LabelReader:
    """Reads the label maps of one video as the classes of a model, whichever table they use.

    Args:
        own: the model's table.
        given: that of the maps; by default it is recognized.
    """

    def __init__(self, own: LabelTable, given: LabelTable | None = None) -> None:
        self._own = own
        self._stated = None if given is None else _Choice(_GIVEN, given)
        self._choice: _Choice | None = None
        self._classes: np.ndarray | None = None

    def inspect(self, source: FrameSource) -> None:
        """Choose the table by several frames and by the table file beside them, instead of by the first frame that is read.

        Raises:
            InputError: they are no label maps, their table is in doubt, or the classes cannot be mapped.
        """
        if self._stated is None and (beside := table_beside(source)) and self._tells_more(beside[1]):
            self._stated = _Choice(*beside)
        self._decide(sample_frames(source), source.name)

    def read(self, frame: Frame) -> np.ndarray:
        """The model's class of each pixel, int64 [H,W], -1 where it has none.

        Raises:
            InputError: the frame fits no table, or its classes cannot be mapped.
        """
        classes = None
        if self._choice is not None:
            with suppress(InputError):  # the earlier frames may have had only values that several tables share
                classes = self._choice.read(frame)
        if classes is None:
            earlier = self._choice
            classes = self._read_or_explain(self._decide([frame], frame.name), frame)
            if earlier is None and _is_blank(frame):
                self._choice = None  # it tells nothing about the frames that follow
        return classes if self._classes is None else self._classes.take(classes)

    def read_as(self, frame: Frame, names: Sequence[str]) -> np.ndarray:
        """The nearest of other classes for each pixel, or else the first; uint8 [H,W]. Those that the model merges stay apart."""
        classes, table = self.read(frame), self._own
        if self._choice is not None and self._classes is not None:
            classes, table = self._choice.read(frame), self._choice.table
        pairs = nearest_classes(table.names, names)
        return np.array([pairs.get(index, 0) for index in range(table.num_classes + 1)], np.uint8)[classes]

    def _tells_more(self, beside: LabelTable) -> bool:
        """Whether a table beside the maps says more than which ids occur, and the model has names to match it with."""
        return has_names(beside) and has_names(self._own)

    def _read_or_explain(self, choice: _Choice, frame: Frame) -> np.ndarray:
        try:
            return choice.read(frame)
        except InputError as error:
            if self._stated is None and _ids_of(frame) is not None:
                hint = "if these are the ids of another table, give its name or its file as `label_encoding`"
                raise InputError(str(error), hint=hint) from error
            if self._stated is None or self._stated.name == _GIVEN:
                raise
            hint = f"correct {choice.name}, or give another table as `label_encoding`"
            raise InputError(f"{error} (using the label table {choice.name}, found beside the maps)", hint=hint) from error

    def _decide(self, frames: Sequence[Frame], where: str) -> _Choice:
        """Choose how to read from now on."""
        try:
            choice = self._recognized(frames, where) if self._stated is None else self._in_its_form(self._stated, frames)
        except FootageError as error:
            raise FootageError(str(error), hint=error.hint or footage_hint(self._own)) from error
        if choice.restorer is not None:
            log.warning("%s: %s", where, choice.restorer.description)
        self._classes = self._mapping(choice, frames, where)
        self._choice = choice
        return choice

    def _in_its_form(self, stated: _Choice, frames: Sequence[Frame]) -> _Choice:
        """A stated table, for ids, for colors or for inexact colors."""
        for table in (stated.table, stated.table.by_color):
            if can_read(table, frames):
                return _Choice(stated.name, table)
        if not _may_hold_colors(frames) or (stated.table.values is not None and _are_indexed(frames)):
            return stated  # reading names the value that it lacks
        if (name := _table_of_colors(frames, {})) and stated.name == _GIVEN:
            problem = f"{frames[0].name}: does not have the colors of {stated.name}"
            raise InputError(problem, hint=f"its colors are those of the label table {name}")
        restorer = find_restorer(frames, {stated.name: stated.table}, or_included=False)
        return _Choice(stated.name, restorer.table, restorer)

    def _recognized(self, frames: Sequence[Frame], where: str) -> _Choice:
        own = self._own
        fits = can_read(own, frames)
        if fits and (own.nearest or not is_street(own.names)):
            return _Choice(OWN_TABLE, own)
        if not fits and not is_street(own.names) and can_read(own.by_color, frames):
            return _Choice(OWN_TABLE, own.by_color)
        if choice := self._by_colors(frames):
            # Indices that agree with the colors also tell apart classes of one color.
            are_ids = fits and all(np.array_equal(own.colorize(own.read(frame)), colors_of(frame)) for frame in frames)
            return _Choice(OWN_TABLE, own) if are_ids and choice.name == OWN_TABLE else choice
        if choice := self._by_ids(frames, where, fits=fits):
            return choice
        return _Choice(OWN_TABLE, own.by_color if not fits and can_read(own.by_color, frames) else own)

    def _by_colors(self, frames: Sequence[Frame]) -> _Choice | None:
        if not _may_hold_colors(frames):
            return None
        expected = {OWN_TABLE: self._own.by_color}
        if name := _table_of_colors(frames, expected):
            table = expected.get(name) or labels.named(name)
            if can_read(table, frames):
                return _Choice(name, table)
        try:
            restorer = find_restorer(frames, expected)
        except InputError:
            if _are_indexed(frames):
                return None  # the palette only displays the ids
            raise
        restored = list(map(restorer.restore, frames))
        name = _table_of_colors(restored, {**expected, restorer.name: restorer.table}) or restorer.name
        table = expected.get(name) or labels.named(name)
        is_exact = not restorer.mistake.parts and can_read(table, frames)  # but for a few blended pixels
        return _Choice(name, table, None if is_exact else replace(restorer, name=name, table=table))

    def _by_ids(self, frames: Sequence[Frame], where: str, *, fits: bool) -> _Choice | None:
        """None for the model's own ids.

        Raises:
            InputError: several tables are possible, and the model's is none of them.
            UnknownIdsError: see `_doubt_own_ids`.
        """
        has_own_ids = self._own.values is not None and is_street(self._own.names)
        if is_street(self._own.names) and (ids := _ids_of(frames[0])) is not None and are_ids_blended(ids):
            problem = "holds ids that were resized with interpolation or compressed, which left wrong ids along class boundaries"
            raise LossyLabelsError(f"{where}: {problem}", hint=EXPORT_IDS_AGAIN)
        least_classes = _LEAST_CLASSES_OF_STREET if is_street(self._own.names) else _LEAST_CLASSES
        ranked = _rank_tables_of_ids(frames, {OWN_TABLE: self._own} if has_own_ids else {}, least_classes)
        own = ranked.readings.get(OWN_TABLE)
        if ranked.best is None:
            if fits and own is not None:
                self._doubt_own_ids(own, where, "no other known table makes a street of them", "cityscapes")
            return None
        best = ranked.readings[ranked.best]
        if fits and own is not None and _is_good_enough(own, best):
            if own.evidence + _OWN_NATS < best.evidence and own.disagreement(best) > _SLIGHT:
                other = f"if they are those of the table {ranked.best}, set that label encoding"
                log.warning("%s: read as the model's class ids; %s", where, other)
            else:
                log.info("%s: read as the model's class ids", where, extra=ONCE)
            return None
        if ranked.best == OWN_TABLE:
            return None
        if fits and own is not None and best.num_regions < _LEAST_CLASSES:  # too few to overrule the model's table silently
            if ranked.rivals:
                self._doubt_own_ids(own, where, "they are too few to choose among the other tables", ranked.best)
                return None
            log.warning(
                "%s: guessed the label table %s from few classes; for the model's class ids, set the label encoding to 'ids'",
                where,
                ranked.best,
            )
        if ranked.rivals:
            names = [name if name != OWN_TABLE else "ids" for name in (ranked.best, *ranked.rivals)]
            raise InputError(
                f"{where}: ambiguous label encoding; its ids fit the tables {paths.few(names)} equally well",
                hint=f"say which it is, as in `label_encoding` {names[0]}, or give a table file",
            )
        return _Choice(ranked.best, labels.named(ranked.best))

    def _doubt_own_ids(self, own: Reading, where: str, about_others: str, example: str) -> None:
        """Deal with ids that the model's table has, but that make no street by it.

        Raises:
            UnknownIdsError: the model has the classes of a data set of drives. With a table of its own, it may show anything.
        """
        why = own.objection or "its classes have unusual places and sizes"
        if not any(self._own.names[: len(names)] == names for names in (labels.named(name).names for name in labels.NAMES)):
            log.warning("%s: read as the model's class ids, but then %s; if that is wrong, set a label encoding", where, why)
            return
        raise UnknownIdsError(
            f"{where}: the label table of its ids is unknown: by the model's table {why}, and {about_others}",
            hint=f"name their table, as in `label_encoding` {example}, or give `label_encoding` classes.csv, a file with the "
            "columns name,id and rows such as road,1; `label_encoding` ids takes them for the model's own",
        )

    def _mapping(self, choice: _Choice, frames: Sequence[Frame], where: str) -> np.ndarray | None:
        """The model's class for each class of a table, and last for none; None if they are the same. Says what becomes of them."""
        own, table = self._own, choice.table
        if table.names == own.names:
            if self._stated is not None and choice.name != _GIVEN and table.values != own.values:
                log.info("%s: read as %s", where, choice.name, extra=ONCE)
            return None
        pairs = nearest_classes(table.names, own.names)
        if self._stated is not None and _is_positional(self._stated, own, pairs):
            return None
        maps = [self._read_or_explain(choice, frame) for frame in frames]
        counts = np.sum([np.bincount(one.ravel() + 1, minlength=table.num_classes + 1)[1:] for one in maps], axis=0)
        seen = [index for index in np.argsort(-counts, kind="stable").tolist() if counts[index]]
        if 2 * counts[list(pairs)].sum() < counts.sum():
            lost = paths.few([table.names[index] for index in seen if index not in pairs])
            raise InputError(
                f"{where}: according to {choice.name}, it mostly shows {lost}; "
                f"the model has no such classes, only {paths.few(own.names, 12)}",
                hint="give a table file that has the model's names for these values as `label_encoding`",
            )
        rest = nearest_classes([UNLABELED], own.names).get(0, IGNORED)
        classes = np.array([*(pairs.get(index, rest) for index in range(table.num_classes)), rest])
        targets = (*own.names, "no class")
        changes = _renamings({table.names[index]: targets[classes[index]] for index in seen})
        if self._stated is None:
            log.info("%s: read as %s; `label_encoding` chooses another table", where, choice.name, extra=ONCE)
        log.debug("%s: the classes of %s are mapped to the model's by name%s", where, choice.name, changes, extra=ONCE)
        return classes


def _renamings(targets: Mapping[str, str]) -> str:
    """The classes that get another name, such as "; train, bus -> car; vegetation -> tree"."""
    groups: dict[str, list[str]] = {}
    for name, target in targets.items():
        if name != target:
            groups.setdefault(target, []).append(name)
    return "".join(f"; {', '.join(names)} -> {target}" for target, names in groups.items())


def _are_indexed(frames: Sequence[Frame]) -> bool:
    """Whether label maps are indexed images whose indices may be ids."""
    return all(frame.palette is not None and len(np.unique(frame.pixels)) <= _MOST_INDICES for frame in frames)


def _is_positional(stated: _Choice, own: LabelTable, pairs: dict[int, int]) -> bool:
    """Whether a user's table lists the model's classes in their order, under names that do not identify them all."""
    table = stated.table
    if stated.name != _GIVEN and table.colors != own.colors:
        return False  # a table beside the maps was not chosen for this model, unless it is the model's under other names
    if not pairs:
        return table.num_classes <= own.num_classes
    is_included = table in map(labels.named, (*labels.NAMES, *labels.PALETTES))
    return not is_included and len(set(pairs.values())) < table.num_classes == own.num_classes
