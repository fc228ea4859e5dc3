"""Inspection of data sets with the same code that reads them for training."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from collections.abc import Sequence as Listed
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal

import numpy as np

from flow.errors import FlowError
from vidgen import file_types, progress
from vidgen.data import shards
from vidgen.data.layouts import CLASS_LISTS, SPLITS, STREETS, one_camera, read_split, split_of, table_of, words_of
from vidgen.data.paired_names import find_pair
from vidgen.data.rendered import files as rendered
from vidgen.data.sequences import Sequence, find_table, survey
from vidgen.data.settings import ConditionSettings, DataSettings, FileInput, LabelSettings, source_settings
from vidgen.data.stills import match_names
from vidgen.errors import InputError, VidgenError
from vidgen.media import images, labels, masks_beside, paths, video
from vidgen.media.frames import Frame, FrameSource, list_sources, open_source
from vidgen.media.label_images import Census, Palettes, has_regions
from vidgen.media.label_recognition import sample_frames
from vidgen.media.labels import LabelTable

_TARGETS = {"image", "img", "frame", "photo", "rgb", "target", "picture", "real", "video", "leftimg8bit"}
_LABELS = {"label", "seg", "segmentation", "semantic", "mask", "annotation", "annot", "gt", "gtfine", "id", "class", "trainannot"}
_INSTANCES = {"instance", "inst", "object"}

_ANNOTATIONS = (".json", ".xml", ".txt")
_FEW_VALUES = 64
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


def downloaded(root: Path) -> DataSettings | None:
    """Settings for the training split, if the root holds a street data set as it is downloaded."""
    for kind in STREETS:
        with suppress(InputError):  # other data may use the same names of folders
            part = read_split(kind, root, "train")
            table = part and (table_of(part.stills("labels")) if kind == "camvid" else part.table)
            if table:
                condition = {"labels": {"table": table}}
                return DataSettings.model_validate({"root": root, "layout": kind, "pairs": "stills", "condition": condition})
    return None


def guess(root: Path, *, skip: str | None = None) -> list[DataSettings]:
    """Settings for a data set without a configuration, from the names and contents of its folders; one for each split but `skip`.

    Raises:
        InputError: it is not a folder, or contains nothing usable.
    """
    if not root.is_dir():
        if not root.exists():
            raise paths.missing(root)
        raise InputError(f"{paths.display(root)}: is {file_types.kind_of(root)}; expected the folder of a data set")
    if file_types.kind_of(root) == "a run folder":
        raise InputError(f"{paths.display(root)}: is a run folder; expected the folder of a data set")
    if shards.is_packed(root):
        return [DataSettings.model_validate({"root": root, **shards.at(root).settings})]
    if root.name in SPLITS and rendered.options_of(root.parent) is not None:
        return [_rendered_split(root)]
    entries = [entry for entry in paths.list_folder(root) if skip is None or split_of(entry.name) != skip]
    folders = [entry for entry in entries if entry.is_dir()]
    roles = {_kind_by_name(folder.name) for folder in folders}
    splits = [folder for folder in folders if folder.name.lower() in SPLITS]
    if splits and not {"target", "labels"} <= roles:
        if any(entry.is_dir() for split in splits for entry in paths.list_folder(split)):
            return [settings for split in splits for settings in guess(split)]
        if all(_has_two_halves(split) for split in splits):
            return [DataSettings(root=root, target=split.name, pairs="side_by_side") for split in splits]
        if all(map(_has_masks_beside, splits)):
            return [_with_masks_beside(root, split.name) for split in splits]
    parts = [] if {"target", "labels"} & roles else [folder for folder in folders if _has_roles(folder)]
    if parts:
        return [settings for part in parts for settings in guess(part, skip=skip)]
    if _has_masks_beside(root) or (folders and all(map(_has_masks_beside, folders))):
        return [_with_masks_beside(root, ".")]
    photos = _images_of(root)
    if len(photos) > 1 and len({_kind_by_name(path.name) for path in photos}) == 1 and not any(map(_holds_frames, folders)):
        return [DataSettings(root=root, target=".", pairs="stills" if _are_stills(root) else "sequences")]
    pair = paired_entries(entries)
    held = [entry for entry in entries if entry in pair or _holds_frames(entry)]
    if not held:
        raise InputError(
            f"{paths.display(root)}: contains no folders of videos or images",
            hint="expected folders such as images/SEQUENCE/*.png and labels/SEQUENCE/*.png",
        )
    by_split: dict[str | None, list[str]] = {}
    for entry in held:
        by_split.setdefault(split_of(entry.name), []).append(entry.name)
    inner = _common_splits([root / name for name in by_split.get(None, [])])
    if inner:
        return [_settings_of(root, [f"{name}/{split}" for name in by_split[None]]) for split in inner if split_of(split) != skip]
    return [_settings_of(root, names) for names in by_split.values()]


def paired_entries(entries: Listed[Path]) -> list[Path]:
    """Return the two folders or videos among the entries whose names say that they are an input and its target for training.

    Videos such as take_a and take_b are two clips, unlike train_A and train_B.
    """
    videos = [entry for entry in entries if video.is_video(entry) and (split_of(entry.name) or "a" not in words_of(entry.name))]
    candidates = [*filter(Path.is_dir, entries), *videos]
    by_name = {entry.name: entry for entry in candidates if split_of(entry.name) in (None, "train")}
    return [by_name[name] for name in find_pair(list(by_name)) or ()]


def _rendered_split(folder: Path) -> DataSettings:
    """Return the settings for one split of `vidgen data drive --pairs`."""
    condition = ConditionSettings(labels=LabelSettings(table=f"../{rendered.TABLE_FILE}"), instances="instances")
    return DataSettings(root=folder, target="images", condition=condition, flow="flow", occlusion="occlusion")


def _common_splits(folders: Listed[Path]) -> list[str]:
    """The common splits of several folders, as in images/train and labels/train."""
    inner = [{entry.name for entry in paths.list_folder(folder) if entry.is_dir()} for folder in folders if folder.is_dir()]
    common = set.intersection(*inner) if len(inner) > 1 else set()
    return sorted(common) if common and all(name.lower() in SPLITS for names in inner for name in names) else []


def _kind_by_name(name: str) -> str | None:
    lowered = set(re.split(r"[^a-z0-9]+", Path(name).stem.lower()))
    words = (
        {word.removesuffix("s") if len(word) > 3 else word for word in (*lowered, *words_of(name))} | lowered | {*words_of(name)}
    )
    for kind, known in (("instances", _INSTANCES), ("labels", _LABELS), ("target", _TARGETS)):
        if words & known:
            return kind
    return None


def is_named_as_real(name: str) -> bool:
    """Tell whether a folder's name says that it holds the real images, as `images` does."""
    return _kind_by_name(name.partition("/")[0]) == "target"


def _has_masks_beside(folder: Path) -> bool:
    """Whether a folder holds photos and their masks, as `x.jpg` and `x_mask.png`."""
    return bool(masks_beside.find_masks(_images_of(folder)))


def _with_masks_beside(root: Path, folder: str) -> DataSettings:
    condition = ConditionSettings(labels=LabelSettings(folder=folder, table=_table_beside(root, folder)))
    pairs: Literal["stills", "sequences"] = "stills" if _are_stills(root / folder) else "sequences"
    return DataSettings(root=root, target=folder, condition=condition, pairs=pairs)


def _are_stills(folder: Path) -> bool:
    """Whether the photos of a folder are not frames of a clip: their sizes differ, or their names have no numbers."""
    photos = masks_beside.of_kind(_images_of(folder), "pictures")
    return _differ_in_size(folder) or (len(photos) > 1 and paths.frame_numbers(photos) is None)


def _has_roles(folder: Path) -> bool:
    """Whether a folder is a data set of its own, with folders of photos and of label maps."""
    return {"target", "labels"} <= {_kind_by_name(entry.name) for entry in paths.list_folder(folder) if entry.is_dir()}


def _table_beside(root: Path, folder: str = "") -> str:
    """The class list of an annotation tool under the root; without one, every value is a class."""
    for name in CLASS_LISTS:
        with suppress(InputError):
            if (root / folder / name).is_file() and LabelTable.from_file(root / folder / name):
                return (Path(folder) / name).as_posix()
    return "discover"


def _is_not_plain(name: str) -> bool:
    """Whether the name of a folder of label maps has several words."""
    return re.fullmatch(r"[a-z]+", Path(name).stem.lower()) is None


def _holds_frames(entry: Path) -> bool:
    if not entry.is_dir():
        return (video.is_video(entry) or images.is_still(entry)) and _kind_by_name(entry.name) is not None
    try:
        return bool(list_sources(entry, nested=False))
    except InputError as error:
        return ": holds no " not in str(error)


def _names_by_kind(root: Path, held: Listed[str]) -> dict[str | None, list[str]]:
    """Group folders by what their names say. The target of a pair comes first, unless it holds label maps, as gt may."""
    kinds = {name: _kind_by_name(name.partition("/")[0]) for name in held}
    pair = find_pair(held)
    if pair is not None and kinds[pair[0]] != "labels" and not (kinds[pair[1]] == "labels" and _holds_ids(root / pair[1])):
        source, target = pair
        kinds = {target: "target", source: None} | {name: kind for name, kind in kinds.items() if name not in pair}
    by_kind: dict[str | None, list[str]] = {}
    for name, kind in kinds.items():
        by_kind.setdefault(kind, []).append(name)
    return by_kind


def _settings_of(root: Path, held: Listed[str]) -> DataSettings:
    by_kind = _names_by_kind(root, held)
    label_names, unknown = sorted(by_kind.get("labels", []), key=_is_not_plain), by_kind.get(None, [])
    targets = by_kind.get("target", [])
    if not label_names and len(held) > 1:
        label_names = _label_maps_among(root, [*unknown, *(targets if len(targets) > 1 else ())])
        targets, unknown = ([name for name in names if not _covers(name, label_names)] for names in (targets, unknown))
    if not targets and unknown:
        targets, unknown = unknown[-1:], unknown[:-1]
    if not label_names and len(unknown) == 1 and words_of(unknown[0])[-1:] == ["a"] and _holds_ids(root / unknown[0]):
        label_names, unknown = unknown, []
    if targets and label_names:
        photos, maps = one_camera(root, targets, label_names)
        targets, label_names = [photos, *(name for name in targets if name != photos)], [maps]
    target = targets[0] if targets else label_names[0] if label_names else held[0]
    instances = next(iter(by_kind.get("instances", [])), None)
    condition = ConditionSettings(
        labels=LabelSettings(folder=label_names[0], table=_table_of(root, label_names[0])) if label_names else None,
        pictures=tuple(name for name in (*targets[1:], *unknown) if name != target),
        instances=instances if instances != target else None,
    )
    is_of_stills = _differ_in_size(root / target) or _are_named_apart([root / name for name in (target, *label_names, *unknown)])
    pairs = "stills" if is_of_stills else "sequences"
    return DataSettings.model_validate({"root": root, "target": target, "condition": condition, "pairs": pairs})


def _label_maps_among(root: Path, names: Listed[str]) -> list[str]:
    """The folders whose files are label maps, whatever they are called; or their subfolder for labels, as in v1.2/labels."""
    found = []
    for name in names:
        inner = [entry.name for entry in paths.list_folder(root / name) if entry.is_dir()] if (root / name).is_dir() else []
        place = next((f"{name}/{entry}" for entry in inner if _kind_by_name(entry) == "labels"), name)
        if _holds_label_maps(root / place):
            found.append(place)
    return found


def _covers(name: str, places: Listed[str]) -> bool:
    return any(Path(place).is_relative_to(name) for place in places)


def _holds_label_maps(place: Path) -> bool:
    """Whether the first frames at a place are lossless, and consist of regions in a few values; drawings and masks have two."""
    try:
        clip = list_sources(place, nested=False)[0]
        frames = sample_frames(open_source(next(iter(_images_of(clip)), clip), kind="labels"))
    except InputError:
        return False
    return any(has_regions(frame.pixels) for frame in frames)


def _table_of(root: Path, folder: str) -> str:
    """The table for a folder of label maps. Mapillary Vistas keeps that of SPLIT/v2.0/labels in config_v2.0.json."""
    listed = Path("..", f"config_{Path(folder).parts[0]}.json")
    return listed.as_posix() if (root / listed).is_file() else _table_beside(root)


def _holds_ids(folder: Path) -> bool:
    """Whether the content of the first image in a folder is a label map of ids."""
    first = next((entry for clip in list_sources(folder, nested=False) for entry in _images_of(clip)), None)
    with suppress(InputError):
        values = np.unique(images.read_labels(first)) if first is not None else np.zeros(0)
        return first is not None and images.read_labels(first).ndim == 2 and 1 < len(values) <= _FEW_VALUES
    return False


def _are_named_apart(folders: Listed[Path]) -> bool:
    """Whether the images in folders have names without numbers, so that they are paired by name."""
    files = [_images_of(folder) for folder in folders if folder.is_dir()]
    if len(files) < 2 or not all(files) or any(paths.frame_numbers(found) is not None for found in files):
        return False
    names = match_names({str(place): {path.stem: path for path in found} for place, found in enumerate(files)})
    return len({frozenset(found) for found in names.values()}) > 1


def _images_of(folder: Path) -> list[Path]:
    return list(filter(images.is_still, paths.list_folder(folder))) if folder.is_dir() else []


def _differ_in_size(folder: Path) -> bool:
    """Whether the images in a folder have different sizes and thus are not a clip."""
    if not folder.is_dir():
        return False
    for clip in list_sources(folder, nested=False):
        files = _images_of(clip)
        try:
            if len({images.read_size(path) for path in files}) > 1:
                return True
        except InputError:
            continue  # reported by training
    return False


def _has_two_halves(folder: Path) -> bool:
    files = _images_of(folder)
    try:
        sizes = [images.read_size(path) for path in files[:_NUM_SAMPLES]]
    except InputError:
        return False
    return bool(sizes) and all(width == 2 * height for height, width in sizes)


def inspect(settings: DataSettings, *, is_guess: bool) -> Inspection:
    """Read everything as in training, and collect all errors instead of stopping at the first.

    Args:
        is_guess: whether the settings come from `guess` instead of a configuration.
    """
    found = survey(settings)
    result = Inspection(settings, faults=list(map(_in_words, found.faults)))
    for name in settings.sources:
        result.faults += map(_in_words, survey(source_settings(settings, settings.sources[name])).faults)
    result.roles = roles_of(settings, found.sequences, found.unpaired)
    unpaired_maps = found.unpaired.get("labels", ())
    result.notes += list(_notes_on_folders(settings)) if is_guess else []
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
    from vidgen.data.reference_flow import FlowFiles  # imports torch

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


def _notes_on_folders(settings: DataSettings) -> Iterator[str]:
    root = settings.root
    used = (settings.target, settings.flow, settings.occlusion, *(item.folder for item in settings.condition.file_inputs))
    read = {name.partition("/")[0] for name in used if name}
    own = split_of(settings.target)
    for entry in paths.list_folder(root):
        if not entry.is_dir() or entry.name in read or (own != split_of(entry.name) is not None):
            continue
        kinds = Counter(path.suffix.lower() or "no suffix" for path in entry.rglob("*") if path.is_file())
        held = ", ".join(f"{count} {suffix}" for suffix, count in kinds.most_common(3)) or "nothing"
        yield f"{paths.display(entry.name)}: not used; it contains {held}"
    if settings.condition.labels is None:
        yield from _notes_on_polygons(root / settings.target)
    holds_both = settings.target == "." or settings.target in {item.folder for item in settings.condition.file_inputs}
    is_named = _kind_by_name(settings.target.partition("/")[0]) or find_pair([settings.target, *settings.condition.pictures])
    if not (is_named or holds_both or settings.pattern):
        yield f"{paths.display(settings.target)}: used as the real images, although its name does not suggest it"


def _notes_on_polygons(folder: Path) -> Iterator[str]:
    """A note on annotations beside images, which are not label maps."""
    files = [] if folder.is_file() else paths.list_folder(folder)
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
                if len(values) > _FEW_VALUES:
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
