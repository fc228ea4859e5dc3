"""Inspection of data sets with the same code that reads them for training."""

import fnmatch
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from collections.abc import Sequence as Listed
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

import numpy as np

from flow.errors import FlowError
from vidgen.errors import InputError, VidgenError
from vidgen.media import images, labels, paths
from vidgen.media.frames import Frame, FrameSource
from vidgen.media.label_images import Census, Palettes
from vidgen.media.labels import LabelTable
from vidgen.models.conditions.settings import ConditionSettings, FileInput
from vidgen.system import progress
from vidgen.training.data.layouts import split_of
from vidgen.training.data.sequences import Sequence, find_sequences, find_table, match_sequences
from vidgen.training.data.settings import DataSettings, source_settings
from vidgen.training.survey.contents import FEW_VALUES
from vidgen.training.survey.doubts import Doubt
from vidgen.training.survey.layout import Layout, describe_pair, describe_unread
from vidgen.training.survey.names import kind_by_name
from vidgen.training.survey.pair_checks import check_label_maps, check_pairs, has_checked_pairs

_ANNOTATIONS = (".json", ".xml", ".txt")
_UNNAMED_TARGET = "used as the real images, although its name does not suggest it"
_USUALLY_IGNORED = 255
_LEAST_SHARE = 0.001
_NUM_SAMPLES = 3


@dataclass
class RoleReport:
    """The contents of one folder of a data set."""

    name: str
    kind: str
    sources: list[FrameSource]
    pixels: Counter[str] = field(default_factory=Counter)

    @property
    def num_frames(self) -> int:
        return sum(source.count() for source in self.sources)


@dataclass
class Inspection:
    """The contents of a data set.

    Attributes:
        settings: settings used to read it.
        table: label table; None if there is none or if it cannot be determined.
        faults: errors that training would raise.
        notes: things that training accepts but that may still be wrong.
        translates: of paired video, what training translates into what.
    """

    settings: DataSettings
    roles: list[RoleReport] = field(default_factory=list)
    table: LabelTable | None = None
    faults: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    palettes: Palettes = field(default_factory=Palettes)
    translates: str | None = None

    def add(self, doubts: Iterable[Doubt]) -> None:
        """Count as a fault what training would refuse, and note the rest."""
        for doubt in doubts:
            (self.faults if doubt.kind == "fault" else self.notes).append(str(doubt))


def inspect_layout(layout: Layout) -> Inspection:
    """Inspect a data set as it was surveyed: with its doubts, the folders that training leaves out, and every pair compared."""
    data, source = layout.data, layout.source
    result = inspect(data, is_guess=True)
    result.add([*layout.doubts, *filter(None, [layout.direction_doubt])])
    result.notes += [describe_unread(data, folder) for folder in data.condition.pictures if folder != source]
    if source is None:
        is_plain = kind_by_name(data.target) or data.target in (".", "*/*", data.condition.labels and data.condition.labels.folder)
        result.notes += [] if is_plain or data.pattern else [f"{paths.display(data.target)}: {_UNNAMED_TARGET}"]
        if result.table is not None and has_checked_pairs(data) and not result.faults:
            result.add(check_label_maps(find_sequences(data), result.table, is_thorough=True).doubts)
        return result
    result.translates = describe_pair(data, source)
    if not result.faults:
        pairs = find_sequences(data.model_copy(update={"condition": ConditionSettings(pictures=(source,))}))
        try:
            result.add(check_pairs(pairs, is_thorough=True).doubts)
        except InputError as error:
            result.faults.append(str(error))
    return result


def inspect(settings: DataSettings, *, is_guess: bool) -> Inspection:
    """Read everything as in training, and collect all errors instead of stopping at the first.

    Args:
        is_guess: whether the settings come from a survey instead of a configuration.
    """
    found = match_sequences(settings)
    result = Inspection(settings, faults=list(map(_in_words, found.faults)))
    for name in settings.sources:
        result.faults += map(_in_words, match_sequences(source_settings(settings, settings.sources[name])).faults)
    result.roles = roles_of(settings, found.sequences, found.unpaired)
    unpaired_maps = found.unpaired.get("labels", ())
    result.notes += list(_notes_on_folders(settings, found.sequences)) if is_guess else []
    if not found.sequences and not unpaired_maps:
        return result
    without_table = None
    try:
        result.table = _table(settings, found.sequences, unpaired_maps, result.notes)
    except VidgenError as error:
        without_table = _in_words(error)
    for sequence in found.sequences:
        _read(sequence, result)
        if settings.flow is not None:
            _read_flow(sequence, result)
    for source in unpaired_maps:
        _read_maps(source, result)
    if without_table is not None and not (is_guess and result.faults):  # only a consequence of unreadable files
        result.faults.append(without_table)
    result.notes += _notes_on_content(result)
    return result


def _table(
    settings: DataSettings, sequences: list[Sequence], unpaired: Iterable[FrameSource], notes: list[str]
) -> LabelTable | None:
    """The label table; a discovered one uses the readable frames and adds notes on anything unusual."""
    if settings.condition.labels is None or settings.condition.labels.table != "discover":
        return find_table(settings, sequences)
    maps = [sequence.labels for sequence in sequences if sequence.labels is not None]
    census = Census()
    for frame in (frame for source in (*maps, *unpaired) for frame in _readable(source)):
        census.add(frame)
    counted = census.result()
    notes += counted.notes
    return labels.table_of(counted)


def _readable(source: FrameSource) -> Iterator[Frame]:
    if len(source.paths) == 1:  # a video, which ends at the first damage
        with suppress(InputError):
            yield from source
        return
    for index in range(source.count()):
        with suppress(InputError):
            yield source.read(index, index + 1)[0]


def _in_words(error: VidgenError | FlowError) -> str:
    return f"{error} ({error.hint})" if error.hint else str(error)


def roles_of(
    settings: DataSettings, sequences: list[Sequence], unpaired: Mapping[str, Listed[FrameSource]] | None = None
) -> list[RoleReport]:
    """The folders in use, starting with the real images, including unusable sequences."""
    inputs = [item for item in settings.condition.file_inputs if item.folder is not None]
    roles = [FileInput("target", "picture", settings.target), *inputs]
    kinds = {"labels": "label maps", "instances": "instance maps"}
    reports = {}
    for role in roles:
        sources = [sequence.target if role.name == "target" else sequence.inputs[role.name] for sequence in sequences]
        sources += (unpaired or {}).get(role.name, ())
        reports[role.name] = RoleReport(role.folder or role.name, kinds.get(role.kind, "pictures"), sources)
    is_one_folder = "labels" in reports and reports["labels"].name == settings.target
    if is_one_folder and _files_of(reports["labels"]) == _files_of(reports["target"]):
        del reports["target"]  # there are only label maps
    return list(reports.values())


def _files_of(role: RoleReport) -> list[tuple[Path, ...]]:
    return [source.paths for source in role.sources]


def _read_flow(sequence: Sequence, result: Inspection) -> None:
    """Read the ground-truth flow and occlusion of a sequence, up to the first fault."""
    from vidgen.training.data.reference_flow import FlowFiles  # imports torch

    name, length, size = sequence.name, sequence.target.count(), sequence.target.size
    try:
        files = FlowFiles.of_data(result.settings, {name: length})
        for number in progress.follow(range(1, length), f"reading the flow of {name}", length - 1):
            files.between(name, number, number - 1, size)
            files.visibility(name, number, number - 1, size)
    except (VidgenError, FlowError) as error:
        result.faults.append(_in_words(error))


def _read(sequence: Sequence, result: Inspection) -> None:
    """Decode every frame of a sequence as in training, and count the classes."""

    def look(frames: dict[str, Frame]) -> None:
        if "instances" in frames:
            labels.instance_ids(frames["instances"].pixels, frames["instances"].name)
        if "labels" in frames:
            _count(frames["labels"], result)

    name = sequence.name or result.settings.root.name
    steps = progress.follow(range(sequence.num_frames), f"reading {name}", sequence.num_frames)
    if any(len(source.paths) == 1 and source.count() > 1 for source in sequence.roles):
        # Videos are read from the start, so frames after an error are unreliable.
        try:
            for _, frames in zip(steps, sequence.frames(), strict=False):
                look(frames)
        except VidgenError as error:
            result.faults.append(_in_words(error))
        return
    for index in steps:
        try:
            look(sequence.read(index))
        except VidgenError as error:
            if str(error) not in result.faults:
                result.faults.append(_in_words(error))


def _read_maps(source: FrameSource, result: Inspection) -> None:
    """The same for label maps without images."""
    for frame in progress.follow(_readable(source), f"reading {source.name}", source.num_frames):
        try:
            _count(frame, result)
        except VidgenError as error:
            if _in_words(error) not in result.faults:
                result.faults.append(_in_words(error))


def _count(frame: Frame, result: Inspection) -> None:
    label_role = next((role for role in result.roles if role.kind == "label maps"), None)
    if result.table is None or label_role is None:
        return
    classes = result.table.read(frame)
    if result.table.stored(frame) is frame.pixels:  # by id, which palettes may contradict
        result.palettes.add(frame)
    values, counts = np.unique(classes, return_counts=True)
    for value, count in zip(values.tolist(), counts.tolist(), strict=True):
        label_role.pixels["ignored" if value < 0 else result.table.names[value]] += count


# --- notes ------------------------------------------------------------------------------------------------------------------


def _notes_on_folders(settings: DataSettings, sequences: list[Sequence]) -> Iterator[str]:
    root, clips = settings.root, {file.parent for sequence in sequences for file in sequence.target.paths[:1]}
    used = (settings.target, settings.flow, settings.occlusion, *(item.folder for item in settings.condition.file_inputs))
    read = {name.removeprefix("./").partition("/")[0] for name in used if name}
    own = split_of(settings.target)
    for entry in paths.list_folder(root):
        is_read = any(name == entry.name or fnmatch.fnmatchcase(entry.name, name) for name in read) or entry in clips
        if not entry.is_dir() or is_read or (own != split_of(entry.name) is not None):
            continue
        kinds = Counter(path.suffix.lower() or "no suffix" for path in entry.rglob("*") if path.is_file())
        held = ", ".join(f"{count} {suffix}" for suffix, count in kinds.most_common(3)) or "nothing"
        yield f"{paths.display(entry.name)}: not used; it contains {held}"
    if settings.condition.labels is None:
        yield from _notes_on_polygons(root / settings.target)


def _notes_on_polygons(folder: Path) -> Iterator[str]:
    """A note on annotations beside images, which are not label maps."""
    files = paths.list_folder(folder) if folder.is_dir() else []
    photos = {path.stem for path in files if images.is_still(path)}
    found = [path for path in files if path.suffix.lower() in _ANNOTATIONS and (path.stem in photos or path.name.startswith("_"))]
    if found:
        more = f" and {len(found) - 1} more files" if len(found) > 1 else ""
        yield f"{paths.display(found[0].name)}{more}: not used; export annotations as images of label maps to train with them"


def _notes_on_content(result: Inspection) -> Iterator[str]:
    by_kind = {role.kind: role for role in reversed(result.roles)}
    photos, maps = by_kind.get("pictures"), by_kind.get("label maps")
    if photos is not None and maps is not None:
        flat, rich = _looks_like_labels(photos), not _looks_like_labels(maps)
        if flat and rich:
            yield f"{photos.name} looks like label maps and {maps.name} like photos; are they swapped?"
        elif flat:
            yield f"{photos.name}: looks like label maps, but is read as images"
        elif rich:
            yield f"{maps.name}: looks like images, but is read as label maps"
    if maps is None or result.table is None:
        return
    if result.palettes.difference is not None:
        yield f"{result.palettes.difference}; {labels.IDS_ALL_THE_SAME}"
    table, total = result.table, sum(maps.pixels.values())
    if table.values is not None and _USUALLY_IGNORED in table.values and table.values != (0, _USUALLY_IGNORED):
        share = maps.pixels[table.names[table.values.index(_USUALLY_IGNORED)]] / max(1, total)
        if share >= _LEAST_SHARE:
            yield (
                f"{maps.name}: id {_USUALLY_IGNORED} covers {100 * share:.1f} % of the pixels; usually it is not a class "
                "and should be in `ignore` of the label table"
            )
    if (
        result.settings.condition.labels is not None
        and result.settings.condition.labels.table == "discover"
        and table.values is None
    ):
        fitting = labels.matching_palettes(np.array([table.colors], np.uint8))
        if fitting:
            yield f"{maps.name}: its colors are those of the label table {fitting[0]}"


def _looks_like_labels(role: RoleReport) -> bool:
    """Whether all sampled frames of a role have a few values in large areas."""
    seen: set[bytes] = set()
    for source in role.sources[:_NUM_SAMPLES]:
        count = source.count()
        try:
            for index in sorted({0, count // 2, count - 1}):
                pixels = source.read(index, index + 1)[0].pixels
                values = np.unique(pixels.reshape(-1, pixels.shape[2] if pixels.ndim == 3 else 1), axis=0)
                if len(values) > FEW_VALUES:
                    return False
                seen.update(value.tobytes() for value in values)
        except InputError:
            return False
    return len(seen) > 1


def sizes_of(role: RoleReport) -> list[str]:
    """Sizes of a role's sequences, as WIDTHxHEIGHT."""
    return sorted({f"{width}x{height}" for height, width in (source.size for source in role.sources)})


def described(settings: DataSettings) -> list[str]:
    """The settings used to read a data set, as written in a configuration."""
    condition = settings.condition
    lines = [f"data.target={settings.target}", f"data.pairs={settings.pairs}"]
    if condition.labels is not None:
        lines.append(f"data.condition.labels.folder={condition.labels.folder}")
        if condition.labels.table not in (None, "discover"):
            lines.append(f"data.condition.labels.table={condition.labels.table}")
    if settings.pattern:
        lines.append(f"data.pattern={{{', '.join(f'{name}: {pattern!r}' for name, pattern in settings.pattern.items())}}}")
    if condition.pictures and settings.pairs != "side_by_side":
        lines.append(f"data.condition.pictures=[{', '.join(condition.pictures)}]")
    if condition.instances is not None:
        lines.append(f"data.condition.instances={condition.instances}")
    lines += [f"data.{key}={folder}" for key, folder in (("flow", settings.flow), ("occlusion", settings.occlusion)) if folder]
    return lines
