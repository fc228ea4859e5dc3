"""The sequences of a data set, with matching files for each frame.

Training and the data check share this code, so they find the same faults. Does not import torch.
"""

import glob
import logging
import math
import os
from collections.abc import Iterator, Mapping
from collections.abc import Sequence as Listed
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np

from vidgen.errors import ConfigError, InputError, VidgenError
from vidgen.media import decoding
from vidgen.media import paths as names_of
from vidgen.media.folders import videos_in
from vidgen.media.frames import Frame, FrameSource, MappedSource, list_sources, open_source
from vidgen.media.images import GRAY_LEVELS
from vidgen.media.imaging import conditions
from vidgen.media.imaging.registration import Displacement
from vidgen.media.label_images import Palettes
from vidgen.media.label_reports import LabelReport
from vidgen.media.labels import IDS_ALL_THE_SAME, LabelTable
from vidgen.media.partners import (
    ONE_SIZE,
    check_numbers,
    check_partners,
    describe_size,
    in_step,
    on_grid_of,
    rotation_hint,
    with_one_matrix,
)
from vidgen.media.places import LABELS_MARK, is_generated
from vidgen.media.stills import HalfSource, Side, class_name, find_stills, is_excluded, match_names, read_excluded, several_drawings
from vidgen.models.conditions.settings import FileInput
from vidgen.training.data import layouts, shards, wildcards
from vidgen.training.data.aligned import AlignedSource
from vidgen.training.data.settings import MAX_UPSCALE, AlignedPart, DataSettings, label_table, parse_range, source_settings
from vidgen.training.data.sizes import upscale_between

log = logging.getLogger(__name__)

MOST_LEFT_OUT = 0.05
"""Up to this share, faulty pairs are accidents, such as a flash or a slate, and are left out. More mean a mix-up."""

_NUM_COMPARED = 50
_FOLDER_KEYS = {
    "target": "data.target",
    "labels": "data.condition.labels.folder",
    "instances": "data.condition.instances",
    "sketch": "data.condition.sketch.folder",
}


@dataclass(frozen=True)
class Sequence:
    """One video with its conditions, frame by frame.

    Attributes:
        target: real images.
        inputs: conditions by the names of `ConditionSettings.file_inputs`.
        first, num_frames: the selected part.
        upscale: how many times as wide and high the target is as the inputs.
    """

    name: str
    target: FrameSource
    inputs: Mapping[str, FrameSource]
    first: int
    num_frames: int
    upscale: int = 1

    @property
    def input_size(self) -> tuple[int, int]:
        """(height, width) of the inputs."""
        height, width = self.target.size
        return height // self.upscale, width // self.upscale

    def at_input_size(self) -> Sequence:
        """Return it with a target that is no larger than the inputs, so that they can be compared."""
        return self if self.upscale == 1 else replace(self, target=ReducedSource(self.target, self.input_size), upscale=1)

    def aligned(self, part: AlignedPart) -> Sequence | None:
        """Return those of its frames in a part that have a partner, with the target moved onto the input; None without any."""
        first = max(part.first, self.first, self.first - part.offset)
        stop = self.first + self.num_frames - max(0, part.offset)
        stop = stop if part.stop is None else min(stop, part.stop)
        target = AlignedSource(self.target, part, self.upscale)
        return replace(self, target=target, first=first, num_frames=stop - first) if first < stop else None

    @property
    def labels(self) -> FrameSource | None:
        return self.inputs.get("labels")

    @property
    def roles(self) -> list[FrameSource]:
        return [self.target, *self.inputs.values()]

    def read(self, index: int) -> dict[str, Frame]:
        """Frame `index` of the selected part: the "target" and its conditions by name.

        Raises:
            InputError: a frame cannot be read, or sizes differ.
        """
        place = self.first + index
        return self._checked({name: source.read(place, place + 1)[0] for name, source in self._named.items()})

    def frames(self, first: int = 0, stop: int | None = None) -> Iterator[dict[str, Frame]]:
        """Iterate over the selected part, like `read` but faster for videos.

        Args:
            first, stop: of that part; all by default.

        Raises:
            InputError: as for `read`.
        """
        start, end = self.first + first, self.first + (self.num_frames if stop is None else stop)
        for frames in zip(*(source.between(start, end) for source in self._named.values()), strict=True):
            yield self._checked(dict(zip(self._named, frames, strict=True)))

    @property
    def _named(self) -> dict[str, FrameSource]:
        return {"target": self.target, **self.inputs}

    def _checked(self, frames: dict[str, Frame]) -> dict[str, Frame]:
        target = frames["target"]
        for partner in (frames[name] for name in self.inputs):
            if upscale_between(partner.pixels.shape, target.pixels.shape) != self.upscale:
                sizes = describe_size(partner.pixels.shape), describe_size(target.pixels.shape)
                turned = rotation_hint([Path(partner.name), Path(target.name)], partner.pixels.shape, target.pixels.shape)
                raise InputError(f"{partner.name}: is {sizes[0]}, but {target.name} is {sizes[1]}; {ONE_SIZE}", hint=turned)
        return frames


@dataclass(frozen=True)
class Matches:
    """The usable sequences of a data set, and the errors that training would raise.

    Attributes:
        unpaired: readable sources of unusable sequences, by role.
    """

    sequences: list[Sequence] = field(default_factory=list)
    faults: list[VidgenError] = field(default_factory=list)
    unpaired: Mapping[str, Listed[FrameSource]] = field(default_factory=dict)


def find_sequences(settings: DataSettings) -> list[Sequence]:
    """Pair the sequences of all roles by name.

    Raises:
        InputError: a folder is missing, names, numbers or frame counts do not match, or no sequences remain.
    """
    found = match_sequences(settings)
    if found.faults:
        raise found.faults[0]
    return found.sequences


def validation_of(settings: DataSettings) -> DataSettings | None:
    """The data that samples show instead of the training data, if there are any."""
    whole = settings.model_copy(update={"sequences": None, "frames": None, "held_out": None, "sources": {}, "alignment": {}})
    if settings.layout is None:
        return None if settings.validation is None else source_settings(whole, settings.validation)
    return whole.model_copy(update={"split": "val"}) if layouts.read_split(settings.layout, settings.root, "val") else None


def match_sequences(settings: DataSettings) -> Matches:
    """Like `find_sequences`, but collects all errors that can be found without decoding frames."""
    if settings.unpaired:
        real, shown = (match_sequences(settings.side(folder)) for folder in (settings.target, *settings.condition.pictures))
        return Matches(real.sequences, real.faults + shown.faults, real.unpaired)
    faults: list[VidgenError] = []
    roles = [FileInput("target", "picture", settings.target)]
    roles += [item for item in settings.condition.file_inputs if item.folder is not None]
    found: dict[str, dict[str, Path]] = {}
    for role in roles:
        try:
            found[role.name] = paths_of(settings, role)
        except VidgenError as error:
            faults.append(error)
    if faults:
        return Matches([], faults, _opened(settings, roles, found, {name for files in found.values() for name in files}))
    if settings.pairs != "sequences":
        try:
            found = _named_stills(settings, found)
        except VidgenError as error:
            return Matches([], [error])
    return _match_by_name(settings, roles, found)


def _named_stills(settings: DataSettings, found: Mapping[str, Mapping[str, Path]]) -> dict[str, dict[str, Path]]:
    """The stills to use, by the names that they share with their partners."""
    chosen = _chosen(settings, found)
    if "sketch" in chosen:
        chosen["target"], chosen["sketch"] = several_drawings(chosen["target"], chosen["sketch"])
    return match_names(chosen)


def _match_by_name(settings: DataSettings, roles: Listed[FileInput], found: Mapping[str, Mapping[str, Path]]) -> Matches:
    """Open the selected sequences that all roles have."""
    mismatches = (_unmatched(settings, list(found["target"]), role, list(found[role.name])) for role in roles[1:])
    faults: list[VidgenError] = [mismatch for mismatch in mismatches if mismatch is not None]
    names = [name for name in found["target"] if all(name in files for files in found.values())]
    unusable = {name for files in found.values() for name in files} - set(names)
    names, part = _selected(settings, names, found["target"], faults)
    sequences = []
    for name in names:
        try:
            sequences.append(_sequence(settings, roles, {role: files[name] for role, files in found.items()}, name, part))
        except VidgenError as error:
            faults.append(error)
            unusable.add(name)
    num_pairs = len(sequences) + len(unusable)
    are_accidents = len(unusable) <= max(1, MOST_LEFT_OUT * num_pairs)  # BDD100K has a few rotated images
    if settings.layout is not None and settings.sequences is None and sequences and faults and are_accidents:
        log.warning("%d of %d pairs are left out, such as %s", len(unusable), num_pairs, faults[0])
        faults = []
    _mention_offsets(sequences)
    _mention_crops(sequences)
    return Matches(with_alignment(sequences, settings.alignment), faults, _opened(settings, roles, found, unusable))


def with_alignment(sequences: list[Sequence], alignment: Mapping[str, Listed[AlignedPart]]) -> list[Sequence]:
    """Replace misaligned sequences by their aligned parts. All of one size lose the border that any of their targets lacks."""
    margins: dict[tuple[int, int], int] = {}
    parts: list[Sequence] = []
    for sequence in sequences:
        if sequence.name not in alignment:
            parts.append(sequence)
            continue
        size = sequence.input_size
        moves = [Displacement(np.array(part.matrix), size).largest_move for part in alignment[sequence.name] if part.matrix]
        margins[size] = math.ceil(max([margins.get(size, 0), *moves]))
        parts += filter(None, map(sequence.aligned, alignment[sequence.name]))
    return [_without_border(part, margin) if (margin := margins.get(part.input_size)) else part for part in parts]


def _without_border(sequence: Sequence, margin: int) -> Sequence:
    def middle(source: FrameSource, border: int) -> FrameSource:
        height, width = source.size
        if 2 * border >= min(height, width):
            raise ConfigError(f"data.alignment: moves {sequence.target.name} so far that nothing is left of it")
        return PartSource(source, slice(border, height - border), slice(border, width - border))

    inputs = {name: middle(source, margin) for name, source in sequence.inputs.items()}
    return replace(sequence, inputs=inputs, target=middle(sequence.target, sequence.upscale * margin))


def _selected(
    settings: DataSettings, names: list[str], targets: Mapping[str, Path], faults: list[VidgenError]
) -> tuple[list[str], slice]:
    """The names that `sequences` and `frames` select, and the part of each. Errors are added to `faults`."""
    where = settings.root / settings.target
    if settings.sequences is not None:
        wanted = dict.fromkeys(map(names_of.comparable, settings.sequences))
        if unknown := [name for name in wanted if name not in targets]:
            faults.append(ConfigError(f"data.sequences: {unknown[0]!r} is not among {names_of.few(names)} under {where}"))
        names = [name for name in names if name in wanted]
    part = parse_range(settings.frames) if settings.frames else slice(None)
    if settings.pairs == "sequences":
        return names, part
    if not names[part] and not faults:
        faults.append(InputError(f"{where}: contains {len(names)} images, none in {settings.frames}"))
    return names[part], slice(None)


def _opened(
    settings: DataSettings, roles: Listed[FileInput], found: Mapping[str, Mapping[str, Path]], names: set[str]
) -> dict[str, list[FrameSource]]:
    """The readable sources of the named sequences, by role."""
    opened: dict[str, list[FrameSource]] = {}
    for role in roles:
        for name, path in found.get(role.name, {}).items():
            if name in names:
                with suppress(VidgenError):
                    opened.setdefault(role.name, []).append(_source(settings, role, path))
    return opened


def _chosen(settings: DataSettings, found: Mapping[str, Mapping[str, Path]]) -> dict[str, dict[str, Path]]:
    """The stills of the selected classes that are not excluded."""
    excluded, classes = read_excluded(settings.root, settings.exclude), settings.condition.classes
    chosen = set(classes.names) if classes is not None else set()
    result = {
        role: {
            name: path
            for name, path in files.items()
            if not is_excluded(name, excluded) and (not chosen or class_name(name) in chosen)
        }
        for role, files in found.items()
    }
    empty = next((role for role, files in result.items() if not files), None)
    if empty is not None:
        unused = f" of the classes {', '.join(classes.names)}" if classes is not None and classes.names else ""
        raise InputError(f"{settings.root}: holds no {'images' if empty == 'target' else empty}{unused} that are not excluded")
    return result


def find_classes(settings: DataSettings, sequences: Listed[Sequence]) -> DataSettings:
    """The settings with the names of the classes filled in, if any.

    Raises:
        InputError: an image is not in a class folder, or a class has no images.
    """
    classes = settings.condition.classes
    if classes is None:
        return settings
    names = {sequence.name: class_name(sequence.name) for sequence in sequences}
    lost = next((name for name, found in names.items() if not found), None)
    if lost is not None:
        where = settings.root / settings.target
        raise InputError(f"{where}: {lost} is not in a class folder; expected {where.name}/CLASS/{lost}")
    present = sorted(set(names.values()))
    missing = [name for name in classes.names if name not in present]
    if missing:
        raise InputError(f"data.condition.classes: there are no images of {missing[0]!r}; known are {names_of.few(present)}")
    filled = classes.model_copy(update={"names": classes.names or tuple(present)})
    return settings.model_copy(update={"condition": settings.condition.model_copy(update={"classes": filled})})


def _source(settings: DataSettings, role: FileInput, path: Path) -> FrameSource:
    """The frames of a sequence in a role, from a folder or from shards."""
    if not shards.is_packed(settings.root):
        return open_source(location(settings, role, path), kind=role.reading)
    assert role.folder is not None
    name = path.relative_to(settings.root / role.folder).as_posix()
    return shards.at(settings.root).source(role.folder, "" if name == "." else name, role.reading)


def _sequence(settings: DataSettings, roles: Listed[FileInput], files: Mapping[str, Path], name: str, part: slice) -> Sequence:
    target_side: Side = "right" if settings.direction == "a_to_b" else "left"
    other_side: Side = "left" if settings.direction == "a_to_b" else "right"

    def source(role: FileInput) -> FrameSource:
        whole = _source(settings, role, files[role.name])
        if settings.pairs == "side_by_side" and role.folder == settings.target:
            whole = HalfSource(whole, target_side if role.name == "target" else other_side)
        return whole

    sources = in_step(list(with_one_matrix({role.name: source(role) for role in roles}).values()))
    if len(sources) > 1:
        sources[0] = on_grid_of(sources[0], sources[1], 1 if settings.reduces_inputs else settings.upscale)
    if settings.condition.is_one_image:
        check_numbers(sources)
        sources = _sized_pair(settings, *sources)
    else:
        check_partners(sources)
    _check_counts(sources)
    if settings.fit == "crop" and settings.width and settings.height:
        size = settings.height, settings.width
        sources = [_with_aspect(sources[0], size, settings.upscale), *(_with_aspect(whole, size) for whole in sources[1:])]
    target = sources[0]
    first, stop, _ = part.indices(target.count())
    if stop <= first:
        raise InputError(f"{target.name}: has {target.count()} frames, none of them in data.frames {part.start or 0}:{part.stop}")
    inputs = {role.name: found for role, found in zip(roles[1:], sources[1:], strict=True)}
    return Sequence(name, target, inputs, first, stop - first, settings.upscale)


def _sized_pair(settings: DataSettings, target: FrameSource, given: FrameSource) -> list[FrameSource]:
    """Return a target and its one input image, with sizes in the ratio of `settings.upscale`.

    Raises:
        InputError: the files have another ratio.
    """
    _check_ratio(given, target, 1 if settings.reduces_inputs else settings.upscale)
    if not settings.reduces_inputs:
        return [target, given]
    height, width = (max(1, side // settings.upscale) for side in target.size)
    rows, columns = slice(0, settings.upscale * height), slice(0, settings.upscale * width)
    return [PartSource(target, rows, columns), ReducedSource(PartSource(given, rows, columns), (height, width))]


def _check_ratio(given: FrameSource, target: FrameSource, wanted: int) -> None:
    found = upscale_between(given.size, target.size)
    if found == wanted:
        return
    sizes = f"{given.name}: is {describe_size(given.size)}, but {target.name} is {describe_size(target.size)}"
    if found is not None:
        raise InputError(f"{sizes}; that is a ratio of {found}, but all pairs must have that of data.upscale, which is {wanted}")
    hint = rotation_hint([*given.paths[:1], *target.paths[:1]], given.size, target.size)
    if upscale_between(target.size, given.size):
        hint = "export both at one size, or swap them to learn enlarging"
    down, across = np.divide(target.size, given.size)
    ratio = f"{across:.4g}" if down == across else f"{across:.4g} in width and {down:.4g} in height"
    allowed = f"{ONE_SIZE}, or a target that is exactly 2, 3 or {MAX_UPSCALE} times as wide and as high"
    raise InputError(f"{sizes}, a ratio of {ratio}; {allowed}", hint=hint)


def _check_counts(sources: Listed[FrameSource]) -> None:
    count = sources[0].count()
    for other in sources[1:]:
        if other.count() != count:
            raise InputError(
                f"{other.name}: {other.count()} frames, but {sources[0].name} has {count}; the frame counts must match",
                hint=_other_rate(other, sources[0]),
            )


def _other_rate(source: FrameSource, other: FrameSource) -> str | None:
    """Return a hint if two videos have different frame rates."""
    if not (source.has_clock and other.has_clock) or source.frame_rate == other.frame_rate:
        return None
    first, second = (f"{float(clip.count() / clip.frame_rate):.2f}" for clip in (source, other))
    rates = f"{float(source.frame_rate):.4g} and {float(other.frame_rate):.4g} frames per second"
    return f"they have {rates}, and cannot be paired by time, since they last {first} and {second} seconds"


def find_table(settings: DataSettings, sequences: list[Sequence]) -> LabelTable | None:
    """The label table, or None without labels.

    Raises:
        ConfigError, InputError: the table does not exist or cannot be discovered.
    """
    if settings.condition.labels is None:
        return None
    sources = [sequence.labels for sequence in sequences if sequence.labels is not None]
    table = label_table(settings.condition.labels, settings.root, sources)
    if table.values is not None and settings.condition.labels.table != "discover":
        _warn_of_palettes(table, sources)
    return table


def _warn_of_palettes(table: LabelTable, sources: Listed[FrameSource]) -> None:
    """Warn if palettes of label images contradict each other although their indices are used as ids."""
    palettes = Palettes()
    chosen = sources[:: max(1, len(sources) // _NUM_COMPARED)]
    for source in chosen:
        if len(source.paths) != source.count():  # a video has no palette
            continue
        for index in range(0, source.count(), max(1, source.count() * len(chosen) // _NUM_COMPARED)):
            with suppress(InputError):
                frame = source.read(index, index + 1)[0]
                if frame.palette is None or frame.palette is GRAY_LEVELS:
                    break
                if table.stored(frame) is frame.pixels:
                    palettes.add(frame)
    if palettes.difference is not None:
        log.warning("%s; %s", palettes.difference, IDS_ALL_THE_SAME)


# --- files ------------------------------------------------------------------------------------------------------------------


def paths_of(settings: DataSettings, role: FileInput) -> dict[str, Path]:
    """Paths of the sequences of a role, by common name.

    Raises:
        InputError: there is no such folder, or it contains nothing usable.
    """
    assert role.folder is not None
    if shards.is_packed(settings.root):
        names = shards.at(settings.root).names(role.folder)
        return {names_of.comparable(name): settings.root / role.folder / name for name in names}
    root, where = settings.root, settings.root / role.folder
    pattern = settings.pattern.get(role.name)
    if not root.is_dir():
        raise InputError(f"data.root: {root} is not a folder")
    if settings.layout is not None:
        part = layouts.read_split(settings.layout, root, settings.split)
        if part is None or not part.stills(role.folder):
            raise InputError(f"{root}: has no {role.folder} of the split {settings.split} of {settings.layout}")
        if part.left_out and role.name == "target":
            log.warning("%s: %d images of %s have no label map, and are left out", root, part.left_out, settings.split)
        return part.stills(role.folder)
    if where.is_file() or wildcards.names_one_clip(where):
        return {"": where}
    if wildcards.has_wildcard(root, role.folder):
        return {names_of.comparable(name): path for name, path in _matching_place(settings, role.folder).items()}
    if not where.is_dir():
        present = [child.name for child in names_of.list_folder(root)]
        raise InputError(
            f"{where}: no such folder or file; {root} contains {names_of.few(present)}",
            hint=f"set {_FOLDER_KEYS.get(role.name, 'data.condition.pictures')} to the name of the folder",
        )
    if settings.pairs != "sequences":
        found = find_stills(where, pattern, kind=role.reading)
    elif pattern is not None and any(_matching(where, pattern)):
        found = {"": where}
    elif role.folder == "." and (clips := _clips_beside(settings, role)):
        found = clips
    else:
        found = _by_name(where, list_sources(where, nested=False))
    return {names_of.comparable(name): path for name, path in found.items()}


def _matching_place(settings: DataSettings, place: str) -> dict[str, Path]:
    """The clips or stills at a place with wildcards."""
    if settings.pairs == "sequences":
        return wildcards.matching_clips(settings.root, place)
    matches = wildcards.matching_files(settings.root, place).items()
    return {f"{name}/{inner}".rstrip("/"): file for name, path in matches for inner, file in find_stills(path).items()}


def _clips_beside(settings: DataSettings, role: FileInput) -> dict[str, Path]:
    """The videos directly in the root, or the label maps next to them; images there are painted frames.

    If label maps are used, only clips with label maps.
    """
    videos = [entry for entry in names_of.list_folder(settings.root) if decoding.is_video(entry) and entry.is_file()]
    marked = {entry.stem.removesuffix(LABELS_MARK): entry for entry in videos if entry.stem.endswith(LABELS_MARK)}
    footage = videos_in(settings.root)
    clips = {entry.stem: entry for entry in footage if not entry.stem.endswith(LABELS_MARK) and not is_generated(entry)}
    labels = settings.condition.labels
    if labels is not None and labels.folder == ".":
        marked = {name: maps for name, maps in marked.items() if not LabelReport.beside(maps).is_cache} or marked
        clips = {name: path for name, path in clips.items() if name in marked}
    return {name: marked[name] for name in clips if name in marked} if role.reading == "labels" else clips


def _by_name(where: Path, clips: Listed[Path]) -> dict[str, Path]:
    """Clips by the name that they share with their partners.

    Raises:
        InputError: two videos have the same name.
    """
    if list(clips) == [where]:
        return {"": where}
    found: dict[str, Path] = {}
    for name, twins in names_of.by_clip_name(clips).items():
        found[name], *others = sorted(twins, key=Path.is_dir)
        shown = [names_of.display(text) for text in (str(where), found[name].name, *(other.name for other in others))]
        if others and found[name].is_dir() == others[0].is_dir():
            hint = "rename one of them and its partners, which are matched by name without suffix"
            raise InputError(f"{shown[0]}: {shown[1]} and {shown[2]} have the same name", hint=hint)
        if others:
            log.warning("%s: using %s, not the folder %s with the same name", *shown[:3])
    return found


def _matching(folder: Path, pattern: str) -> Iterator[str]:
    return glob.iglob(_glob(folder, pattern))


def _glob(folder: Path, pattern: str) -> str:
    return os.path.join(glob.escape(os.fspath(folder)), pattern)


def location(settings: DataSettings, role: FileInput, path: Path) -> str | Path:
    """The path to open for a sequence: a folder, or the files in it that match the role's pattern.

    Raises:
        InputError: no file matches.
    """
    pattern = settings.pattern.get(role.name)
    if pattern is None or not path.is_dir():
        return path
    if not any(_matching(path, pattern)):
        raise InputError(f"{names_of.display(path)}: no file matches data.pattern.{role.name}: {pattern}")
    return _glob(path, pattern)


def _unmatched(settings: DataSettings, names: list[str], role: FileInput, others: list[str]) -> InputError | None:
    unmatched = {*names} ^ {*others}
    missing = [name for name in (*names, *others) if name in unmatched]
    if not missing:
        return None
    return InputError(
        f"{settings.root}: sequences of {settings.target} and {role.folder} do not match; "
        f"without a partner: {names_of.few(missing)} ({len(names)} in {settings.target}, {len(others)} in {role.folder})"
    )


def _mention_offsets(sequences: list[Sequence]) -> None:
    """Warn, for the first sequence, if files are paired in order although their numbers differ."""
    for sequence in sequences:
        target = sequence.target
        for source in sequence.inputs.values():
            numbers, others = names_of.frame_numbers(target.paths), names_of.frame_numbers(source.paths)
            if numbers is not None and others is not None and numbers != others:
                first, other = (names_of.display(files[0].name) for files in (target.paths, source.paths))
                log.warning(
                    "%s starts with %s, but %s with %s; the frames are paired in order, not by number",
                    source.name,
                    other,
                    target.name,
                    first,
                )
                return


# --- aspect -----------------------------------------------------------------------------------------------------------------


def _with_aspect(whole: FrameSource, size: tuple[int, int], upscale: int = 1) -> FrameSource:
    """Return the middle that has the aspect of `size`. It begins and ends at multiples of `upscale` pixels."""
    middle = conditions.middle_of_aspect((whole.size[0] // upscale, whole.size[1] // upscale), size)
    rows, columns = (slice(upscale * part.start, upscale * part.stop) for part in middle)
    height, width = rows.stop - rows.start, columns.stop - columns.start
    return whole if (height, width) == whole.size else MiddleSource(whole, rows, columns)


class ReducedSource(MappedSource):
    """Every frame at a smaller size."""

    def change(self, pixels: np.ndarray) -> np.ndarray:
        return conditions.resize_image(pixels, self.size)


class PartSource(MappedSource):
    """The same rows and columns of every frame."""

    def __init__(self, whole: FrameSource, rows: slice, columns: slice) -> None:
        super().__init__(whole, (rows.stop - rows.start, columns.stop - columns.start))
        self._rows, self._columns = rows, columns
        self.whole_size = whole.size

    def change(self, pixels: np.ndarray) -> np.ndarray:
        return np.ascontiguousarray(pixels[self._rows, self._columns])


class MiddleSource(PartSource):
    """The middle of every frame, without the sides that another aspect has no room for."""


def _mention_crops(sequences: list[Sequence]) -> None:
    """Log how frames with another aspect are cropped, for the sequence that loses the most."""
    cropped = [sequence.target for sequence in sequences if isinstance(sequence.target, MiddleSource)]
    if not cropped:
        return
    worst = min(cropped, key=lambda source: math.prod(source.size) / math.prod(source.whole_size))
    log.warning(
        "%s: is %dx%d; the chosen width and height have another aspect, so only its middle %dx%d is used"
        ' (data.fit: stretch, or fit="stretch" in a ClipDataset, distorts it instead)%s',
        worst.name,
        *worst.whole_size[::-1],
        *worst.size[::-1],
        f"; {len(cropped)} of {len(sequences)} sequences are cropped, and none more than this one" if len(cropped) > 1 else "",
    )
