"""Matches the classes of label maps with those of their truth, which may number them in another way.

1. A table that is given, or that lies beside one side, is that side's. Classes are then compared by name.
2. Otherwise both have the same numbering, unless that gets hardly a pixel right and one of the usual pairs gets most right: ids
   that differ by one, Cityscapes' ids and train ids, or the tables by which the sides are recognized.
3. What marks unlabeled pixels in the truth is ignored, unless the maps have that class too.
"""

import itertools
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import dataclass, field, replace
from functools import lru_cache
from operator import itemgetter
from typing import NamedTuple

import numpy as np

from vidgen.errors import InputError
from vidgen.media import labels, paths
from vidgen.media.frames import Frame
from vidgen.media.label_images import codes_of, in_words
from vidgen.media.label_names import UNLABELED, family, standard_name
from vidgen.media.label_recognition import recognize
from vidgen.media.labels import IGNORED, LabelTable
from vidgen.media.maps import LabelMaps, resized
from vidgen.media.sampling import spread_over

MIN_ACCURACY = 0.25
"""Below this share of right pixels, maps and truth hardly mean the same by their ids."""
_MIN_MATCH, _CLEAR_MATCH, _NEARLY = 0.4, 0.6, 0.9
"""Shares of right pixels: that of a usual pair, that of any renumbering, and the least ratio of the two."""
_NUM_CLIPS, _NUM_FRAMES, _SAMPLED_ROWS = 8, 4, 96
_TRAIN_IDS = "cityscapes_train_ids"


@dataclass
class Sides:
    """The label maps of a clip and their truth.

    Attributes:
        void: the names of the `true_classes` that count nowhere.
        met: those of these names that the truth has shown so far.
    """

    maps: LabelMaps
    truth: LabelMaps
    numbering: str = ""
    void: dict[int, str] = field(default_factory=dict)
    met: set[str] = field(default_factory=set)

    def remarks(self) -> list[str]:
        """Say how the two sides were read, unless that was as they are."""
        void = (
            f"the maps never have {paths.few(sorted(self.met))}, which is ignored in the truth; the label encoding 'ids' counts it"
        )
        return [remark for remark, applies in ((self.numbering, self.numbering), (void, self.met)) if applies]

    def true_classes(self, frame: Frame) -> np.ndarray:
        """Return a frame of the truth in the classes of the maps. Those that they lack have higher numbers."""
        classes = self.truth.classes(frame)
        if self.maps.table is not None and self.truth.table is not None:
            classes = _lookup(self.truth.table, self.maps.table)[classes]
        if not self.void:
            return classes
        is_void = np.isin(classes, list(self.void))
        self.met |= {self.void[class_] for class_ in np.unique(classes[is_void]).tolist()}
        return np.where(is_void, IGNORED, classes)

    def name_of(self, class_: int) -> str:
        """Name one of the `true_classes`."""
        if self.maps.table is not None and self.truth.table is not None and class_ >= self.maps.table.num_classes:
            return self.truth.name_of(class_ - self.maps.table.num_classes)
        return (self.truth if self.maps.table is None else self.maps).name_of(class_)

    def samples(self) -> list[tuple[Frame, Frame]]:
        """Return a few frames of both. Where the truth is sparse, they are the first that it labels."""
        indices = spread_over(list(range(self.maps.source.count())), _NUM_FRAMES)
        truths = {index: frame for index in indices if np.ptp((frame := self.truth.source.read(index, index + 1)[0]).pixels)}
        labeled = ((index, frame) for index, frame in enumerate(self.truth.frames()) if np.ptp(frame.pixels))
        chosen = truths.items() or itertools.islice(labeled, 1)
        return [(_thinned(self.maps.source.read(index, index + 1)[0]), _thinned(frame)) for index, frame in chosen]


def _thinned(frame: Frame) -> Frame:
    step = max(1, len(frame.pixels) // _SAMPLED_ROWS)
    return replace(frame, pixels=np.ascontiguousarray(frame.pixels[step // 2 :: step, step // 2 :: step]))


@lru_cache(maxsize=64)
def _lookup(true: LabelTable, own: LabelTable) -> np.ndarray:
    """Return the class of the maps for each true one, and last for none. A benchmark ignores the classes that it does not have."""
    numbers = {name: index for spell in (standard_name, str) for index, name in reversed(list(enumerate(map(spell, own.names))))}
    is_benchmark = any(own.names == labels.named(name).names for name in labels.NAMES)
    lacking = (IGNORED if is_benchmark else own.num_classes + index for index in range(true.num_classes))
    found = [numbers.get(name, numbers.get(standard_name(name), other)) for name, other in zip(true.names, lacking, strict=True)]
    return np.array([*(range(own.num_classes) if true.names == own.names else found), IGNORED], np.int32)


class _Numbering(NamedTuple):
    """The tables of both sides, or None for both, and what the user is told of them."""

    own: LabelTable | None
    true: LabelTable | None
    remark: str = ""

    def apply(self, sides: Sides) -> None:
        sides.maps.table, sides.truth.table, sides.numbering = self


def match_classes(clips: Sequence[Sides]) -> None:
    """Give both sides of some clips their tables. Clips with the same stated tables are decided together.

    Raises:
        InputError: the two sides clearly number their classes differently, in no known way.
    """
    groups: dict[tuple[LabelTable | None, LabelTable | None], list[Sides]] = {}
    for sides in clips:
        groups.setdefault((sides.maps.table, sides.truth.table), []).append(sides)
    for group in groups.values():
        numbering = _choose(group[0], [pair for sides in spread_over(group, _NUM_CLIPS) for pair in sides.samples()])
        for sides in group:
            numbering.apply(sides)


def _choose(sides: Sides, samples: Sequence[tuple[Frame, Frame]]) -> _Numbering:
    own, true = sides.maps.table, sides.truth.table
    usual = _Numbering(own or true, true or own)
    is_comparable = bool(own or true) or sides.maps.holds_colors == sides.truth.holds_colors
    if is_comparable and (not samples or _accuracy(sides, usual, samples) >= MIN_ACCURACY):
        return usual
    matches, best_possible = _best_matches(sides, samples)
    if len(matches) > 1:
        accuracy, other = max(
            ((_accuracy(sides, each, samples), each) for each in _others(sides)), key=itemgetter(0), default=(0, usual)
        )
        if accuracy >= max(_MIN_MATCH, _NEARLY * best_possible):
            return other
    hint = "give both their tables as `label_encoding` and `target_encoding`, such as files with the columns name,id"
    if not is_comparable:
        colored, numbered = (sides.maps, sides.truth) if sides.maps.holds_colors else (sides.truth, sides.maps)
        raise InputError(f"{colored.source.name}: holds colors, but {numbered.source.name} holds ids", hint=hint)
    if len(matches) > 1 and best_possible >= _CLEAR_MATCH:
        spell = in_words if sides.maps.holds_colors and sides.truth.holds_colors else str
        found = paths.few([f"{spell(value)} for {spell(true_value)}" for value, true_value in matches], 4)
        raise InputError(
            f"{sides.maps.source.name}: numbers its classes in another way than {sides.truth.source.name}; it has {found}",
            hint=f"{hint}; `label_encoding` ids compares the ids as they are",
        )
    return usual


def _others(sides: Sides) -> Iterator[_Numbering]:
    """Yield the usual pairs of numberings that fit the stated tables."""
    own, true = sides.maps.table, sides.truth.table
    is_deep = any(frame.pixels.max() > 255 for maps in (sides.maps, sides.truth) for frame in maps.sample)
    base = own or true or (labels.plain(4096, (65535,)) if is_deep else labels.plain(254, (255,)))
    if base.values is not None and max(base.values) < 65534 and not {0, *(value + 1 for value in base.values)} & {*base.ignore}:
        shifted = replace(base, values=tuple(value + 1 for value in base.values), ignore=(0, *base.ignore))
        if true is None:
            yield _Numbering(base, shifted, "the truth counts its classes from 1 and the maps from 0, so its id 0 is ignored")
        if own is None:
            yield _Numbering(shifted, base, "the maps count their classes from 1 and the truth from 0")
    for (own_name, own_table), (true_name, true_table) in itertools.product(_tables(sides.maps), _tables(sides.truth)):
        yield _Numbering(own_table, true_table, f"the maps are read as {own_name}, and the truth as {true_name}")


def _tables(maps: LabelMaps) -> list[tuple[str, LabelTable]]:
    if maps.table is not None:
        return [("their table says", maps.table)]
    return [(name, labels.named(name)) for name in dict.fromkeys(filter(None, (_TRAIN_IDS, "cityscapes", recognize(maps.sample))))]


def _accuracy(sides: Sides, numbering: _Numbering, samples: Sequence[tuple[Frame, Frame]]) -> float:
    """Return the share of right pixels; 0 if a table does not fit. A numbering gains nothing by ignoring most of the truth."""
    trial, num_right, num_counted, num_labeled = Sides(copy(sides.maps), copy(sides.truth)), 0, 0, 0
    numbering.apply(trial)
    with suppress(InputError):
        for frame, true_frame in samples:
            truth = trial.true_classes(true_frame)
            num_right += int(((resized(trial.maps.classes(frame), truth.shape) == truth) & (truth != IGNORED)).sum())
            num_counted += int((truth != IGNORED).sum())
            num_labeled += int(_is_labeled(sides.truth.values(true_frame)).sum())
        return num_right / max(num_counted, num_labeled / 2, 1)
    return 0


def _is_labeled(values: np.ndarray) -> np.ndarray:
    return (values >= 0) & (values != 255)


def _best_matches(sides: Sides, samples: Sequence[tuple[Frame, Frame]]) -> tuple[list[tuple[int, int]], float]:
    """Pair the stored values of both sides, those that share the most pixels first. Return them, and the share that they cover."""
    shared: Counter[tuple[int, int]] = Counter()
    for frame, true_frame in samples:
        truth = sides.truth.values(true_frame)
        is_labeled = _is_labeled(truth)
        shared.update(
            zip(resized(sides.maps.values(frame), truth.shape)[is_labeled].tolist(), truth[is_labeled].tolist(), strict=True)
        )
    matches: dict[int, int] = {}
    for (value, true_value), count in shared.most_common():
        is_most = 2 * count > sum(other for (_, each), other in shared.items() if each == true_value)
        if is_most and value not in matches and true_value not in matches.values():
            matches[value] = true_value
    return list(matches.items()), sum(map(shared.__getitem__, matches.items())) / max(1, shared.total())


def ignore_unlabeled(clips: Sequence[Sides]) -> None:
    """Ignore what marks unlabeled pixels in the truth, as far as none of the maps of these clips has it."""
    voids = [_void_classes(sides) for sides in clips]
    unseen, seen = {name for void in voids for name in void.values()}, set()
    for sides, void in zip(clips, voids, strict=True):
        for frame in sides.maps.frames():
            if not unseen:
                return
            classes = sides.maps.classes(frame)
            present = {*classes[:, 0].tolist(), *np.unique(classes[:, 1:][classes[:, 1:] != classes[:, :-1]]).tolist()} - {IGNORED}
            unseen -= {void[class_] for class_ in present & void.keys()}
            seen |= present
    # Maps of one class have simply missed all others, and a truth of one class has nothing else.
    if len(seen) > 1 and any(np.ptp(frame.pixels) for sides in clips for frame in sides.truth.sample):
        for sides, void in zip(clips, voids, strict=True):
            sides.void = {class_: name for class_, name in void.items() if name in unseen}


def _void_classes(sides: Sides) -> dict[int, str]:
    """Name the classes of the truth that data sets leave out: the id 0 as VSPW and ADE20K do, and those that a table names so."""
    own, true = sides.maps.table, sides.truth.table
    void = {} if true or sides.truth.holds_colors else {0: "the id 0"}
    if (table := true or sides.truth.likely_table) is None:
        return void
    classes = _lookup(true, own) if true and own else codes_of(np.array(table.colors)) if sides.truth.holds_colors else table.values
    scored = labels.named(_TRAIN_IDS).names if table.names == labels.CITYSCAPES.names else table.names
    named = zip(() if classes is None else classes, table.names, strict=False)
    return {int(class_): name for class_, name in named if class_ >= 0 and (family(name) == UNLABELED or name not in scored)} | void
