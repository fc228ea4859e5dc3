"""What a path holds for training: a clip, a folder of clips, or a data set with splits. Needs no torch."""

from __future__ import annotations

import itertools
import logging
import os
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from flow.consistency import Tolerance
from vidgen import file_types
from vidgen.data.inspection import downloaded, guess, is_named_as_real, paired_entries
from vidgen.data.layouts import SPLITS, split_of
from vidgen.data.paired_names import find_pair, names_a_role, settings_of_pair
from vidgen.data.sequences import Sequence as Clip
from vidgen.data.sequences import find_sequences, survey, validation_of
from vidgen.data.settings import DataSettings, label_table
from vidgen.errors import ConfigError, InputError
from vidgen.imaging.cuts import are_unrelated, frame_difference
from vidgen.imaging.motion import fine_flow, inconsistency, stays_inside
from vidgen.media import images, masks_beside, paths
from vidgen.media.folders import videos_in
from vidgen.media.frames import open_source, sidecar_path
from vidgen.media.label_names import is_street
from vidgen.media.label_recognition import can_read, recognize, sample_frames
from vidgen.media.label_reports import LabelReport, clip_fingerprint
from vidgen.media.labels import LabelTable, is_named, named
from vidgen.media.places import LABELS_MARK, is_generated, labels_beside
from vidgen.media.sampling import spread_over
from vidgen.system.platforms import quoted

log = logging.getLogger(__name__)

_NUM_COMPARED = 12
_MOST_CORRECTED_FRAMES = 32
_UNLIKE_LEVELS = 25.0
"""Of `frame_difference`, from which neighboring images show different things."""
_FLOW_SIZE = (160, 120)
_ONE_PIXEL = Tolerance(squared_pixels=1, relative=0)
_LEAST_TRACKED = 0.6
"""Share of the pixels whose flow leads back to within a pixel, below which frames are too far apart to learn motion from."""


class PhotosError(InputError):
    """The images show different things, but frames of a clip were expected."""


@dataclass(frozen=True)
class Found:
    """Training data.

    Attributes:
        has_motion: whether frames follow one another closely enough for optical flow.
        is_street: whether it is a data set whose label maps have the classes of streets.
        notes: what was noticed about a data set, a line each.
        other_inputs: the folders of inputs that a data set has, but `data` does not read.
    """

    data: DataSettings
    sequences: list[Clip]
    has_motion: bool = True
    is_street: bool = False
    notes: tuple[str, ...] = ()
    other_inputs: tuple[str, ...] = ()


def discover(path: Path, target: Path | None = None) -> Found:
    """The training data at a path. Of a data set with splits, that is train; no file of test is opened.

    Args:
        target: what the clips at `path` are to be translated into.

    Raises:
        PhotosError: the images are not frames of a clip, and have no label maps.
        InputError: there is nothing usable.
    """
    if target is not None:
        return _of_pairs(settings_of_pair(path, target))
    data = _clips_at(path)
    if data is not None:
        return Found(data, find_sequences(data))
    if data := downloaded(path):
        return _of_data_set(data, path)
    train, val = _training_splits(path)
    data = _chosen_folders(train, val)
    read = {item.folder for item in data.condition.file_inputs}
    others = tuple(item.folder for item in train.condition.file_inputs if item.folder and item.folder not in read)
    return replace(_of_pairs(data) if data.condition.pictures else _of_data_set(data, path), other_inputs=others)


def paired_input(data: DataSettings) -> str | None:
    """Return the folder of images that training translates into the target of a data set that was guessed, if there is one.

    Its name says so, or it is the only other folder and matches the target frame by frame. Label maps take precedence. A folder
    such as `images` is a data set by itself, so what lies beside it counts only if it is named as an input.
    """
    folders = data.condition.pictures
    if data.condition.labels is not None:
        return None
    if (pair := find_pair([data.target, *folders])) is not None and pair[1] == data.target:
        return pair[0]
    if len(folders) != 1 or (is_named_as_real(data.target) and not names_a_role(folders[0], data.target)):
        return None
    return None if survey(data).faults else folders[0]


def describe_pair(data: DataSettings, source: str | None = None) -> str:
    """Say what is translated into what, such as "pairs/train_A into pairs/train_B"; `source` is the first input by default."""
    source = source or data.condition.pictures[0]
    given, target = (paths.display(os.path.normpath(data.root / name)) for name in (source, data.target))
    return f"the left halves of {target} into their right halves" if data.pairs == "side_by_side" else f"{given} into {target}"


def describe_unread(data: DataSettings, folder: str) -> str:
    """Say that training passes over a folder of inputs, and how to change that."""
    given, target = (paths.display(data.root / name) for name in (folder, data.target))
    return f"{given}: is not read in training; to learn from it: vidgen train {quoted(given)} --target {quoted(target)}"


def are_consecutive(sequences: Sequence[Clip]) -> bool:
    """Tell whether the targets are frames that follow one another, and not stills or a few frames from all over a clip."""
    if max(clip.num_frames for clip in sequences) == 1:
        return False
    numbers = [paths.frame_numbers(clip.target.paths) or () for clip in sequences]
    gaps = [later - earlier for some in numbers for earlier, later in itertools.pairwise(some)]
    if gaps and np.median(gaps) > 1:
        return False
    unrelated = [are_unrelated(*frames) for frames in _sampled_neighbors(sequences)]
    return 2 * sum(unrelated) <= len(unrelated)


def _of_pairs(data: DataSettings) -> Found:
    try:
        sequences = find_sequences(data)
    except InputError as error:
        if not _has_few_targets(data):
            raise
        raise InputError(str(error), hint="to learn from a few corrected frames of a clip: vidgen keyframes CLIP FRAMES") from error
    return Found(data, sequences, are_consecutive(sequences))


def _has_few_targets(data: DataSettings) -> bool:
    """Tell whether the targets are a few images, and the input is a clip that is several times as long."""
    try:
        given, target = (open_source(data.root / name) for name in (data.condition.pictures[0], data.target))
        return not target.has_clock and target.count() <= min(_MOST_CORRECTED_FRAMES, given.count() // 2)
    except InputError:
        return False


def _of_data_set(data: DataSettings, path: Path) -> Found:
    """Describe a data set of label maps, or one without any input."""
    sequences, labels, notes = find_sequences(data), data.condition.labels, []
    if data.layout or _split(data, path):
        part = f"the training split of {data.layout}" if data.layout else paths.display(data.root / data.target)
        notes.append(f"it learns only from {part}{'; samples show the validation split' if validation_of(data) else ''}")
    has_motion = data.pairs == "sequences" and _has_motion(sequences)
    if labels is None:
        if data.pairs != "sequences":
            raise PhotosError(f"{paths.display(data.root / data.target)}: has images of several sizes, not the frames of a clip")
        notes += [] if has_motion else ["its frames are too far apart for optical flow, so it will learn little about motion"]
        return Found(data, sequences, notes=tuple(notes))
    if labels.table == "discover":
        labels = labels.model_copy(update={"table": _known_table(sequences) or "discover"})
    if is_named(labels.table or ""):
        notes.append(f"the label maps have the classes of the table {labels.table}")
    data = data.model_copy(update={"condition": data.condition.model_copy(update={"labels": labels})})
    if not has_motion:
        why = "are too far apart for optical flow" if data.pairs == "sequences" else "are read as stills"
        notes.append(f"its frames {why}, so no motion is learned from them")
    shows_streets = labels.table != "discover" and is_street(label_table(labels, data.root, []).names)
    return Found(data, sequences, has_motion, shows_streets, tuple(notes))


def find_split(path: Path, split: str) -> DataSettings:
    """Find one split of the clips at a path, with all of its inputs. Data without splits are all for training.

    Raises:
        InputError: there is nothing usable, or no such split.
    """
    clips = _clips_at(path)
    splits = {"train": clips} if clips else {_split(data, path) or "train": data for data in reversed(guess(path))}
    if split not in splits:
        raise InputError(f"{paths.display(path)}: has no split {split}, only {', '.join(splits)}")
    return splits[split]


def _split(data: DataSettings, root: Path) -> str | None:
    return next(filter(None, map(split_of, (data.root / data.target).relative_to(root).parts)), None)


def _training_splits(root: Path) -> tuple[DataSettings, DataSettings | None]:
    """Return the folders of a data set that are for training, by their names, and those for validation."""
    splits = {_split(data, root): data for data in reversed(guess(root, skip="test"))}
    train, val = splits.get("train") or splits.get(None), splits.get("val")
    if train is None:
        raise InputError(
            f"{paths.display(root)}: has no training split", hint="put the training data in folders named 'images' and 'labels'"
        )
    return train, val


def _chosen_folders(train: DataSettings, val: DataSettings | None) -> DataSettings:
    """Reduce a data set to the one input that a model reads by default: its label maps, or else its paired images."""
    chosen: dict[str, Any] = {"root": train.root, "target": train.target, "pairs": train.pairs}
    if source := paired_input(train):
        chosen["condition"] = {"pictures": [source]}
        if val is not None and (other := paired_input(val)):
            pictures, target = (os.path.relpath(val.root / name, train.root) for name in (other, val.target))
            chosen["validation"] = {"target": target, "pictures": [pictures]}
        return DataSettings.model_validate(chosen)
    if labels := train.condition.labels:
        table = _table(train.root, labels.folder)
        chosen["condition"] = {"labels": {"folder": labels.folder, "table": labels.table if table == "discover" else table}}
    if val is not None and bool(val.condition.labels) == bool(labels):
        folders = {"target": val.target, "labels": val.condition.labels and val.condition.labels.folder}
        chosen["validation"] = {role: os.path.relpath(val.root / name, train.root) for role, name in folders.items() if name}
    return DataSettings.model_validate(chosen)


def _known_table(sequences: Sequence[Clip]) -> str | None:
    """The name of the included table that has every value of the label maps."""
    sources = [sequence.inputs["labels"] for sequence in sequences]
    name = recognize([frame for source in spread_over(sources, _NUM_COMPARED) for frame in sample_frames(source)])
    return name if name and all(can_read(named(name), source) for source in sources) else None


def _has_motion(sequences: Sequence[Clip]) -> bool:
    """Whether flow can be measured between neighboring image files; the frames of a video are taken to be close enough."""
    shares = [_tracked_share(*frames) for frames in _sampled_neighbors(sequences)]
    return not shares or bool(np.median(shares) >= _LEAST_TRACKED)


def _sampled_neighbors(sequences: Sequence[Clip]) -> Iterator[list[np.ndarray]]:
    """Read a few pairs of neighboring image files of the targets."""
    pairs = [(clip.target, start) for clip in sequences for start in range(len(clip.target.paths) - 1)]
    for source, start in spread_over(pairs, _NUM_COMPARED):
        yield [frame.pixels for frame in source.read(start, start + 2)]


def _tracked_share(*frames: np.ndarray) -> float:
    """The share of the first of two frames that flow follows into the second, and back."""
    first, second = (cv2.resize(frame, _FLOW_SIZE, interpolation=cv2.INTER_AREA) for frame in frames)
    forward, backward = fine_flow(first, second), fine_flow(second, first)
    return float(np.mean((inconsistency(forward, backward, _ONE_PIXEL) < 1) & stays_inside(forward, 0)))


def _clips_at(path: Path) -> DataSettings | None:
    """The clips at a path; None for a folder that may be a data set."""
    kind = file_types.kind_of(path)
    if kind == "nothing":
        raise paths.missing(path)
    if kind == "a video" or (kind == "an image" and images.is_animation(path)):
        return _of_clips(path.parent, [path])
    if kind == "an image":
        raise PhotosError(f"{paths.display(path)}: is a single image; expected a clip")
    if kind in ("a run folder", "a checkpoint folder"):
        raise ConfigError(f"{paths.display(path)}: is {kind}; expected a clip or a folder of clips")
    if not path.is_dir():
        raise InputError(f"{paths.display(path)}: is {kind}; expected a clip or a folder of clips")
    entries = paths.list_folder(path)
    if any(entry.is_dir() and (SPLITS.get(entry.name) == "train" or entry.name == "LabeledApproved_full") for entry in entries):
        return None  # files beside the splits are previews, or the videos that frames were taken from
    if paired_entries(entries):
        return None
    clips = [clip for clip in videos_in(path) if not clip.stem.endswith(LABELS_MARK) and not is_generated(clip)]
    if clips and not any(entry.is_dir() and entry.name in ("images", "labels") for entry in entries):
        return _of_clips(path, clips)
    if image_files := list(filter(images.is_still, entries)):
        photos = masks_beside.of_kind(image_files, "pictures")
        _check_frames(path, photos)
        data = _of_clips(path.parent, [path])
        if len(photos) == len(image_files) or data.condition.labels is not None:
            return data
        masks = {"labels": {"folder": path.name, "table": "discover"}}
        return DataSettings.model_validate({"root": path.parent, "target": path.name, "condition": masks})
    return None


def _has_labels(clip: Path) -> bool:
    """Whether a clip has label maps beside it to learn from. Those that an edit has cached do not count.

    Raises:
        InputError: they are those of another clip.
    """
    maps = labels_beside(clip)
    report = LabelReport.beside(maps)
    if not maps.exists() or not report.is_for_training:
        return False
    if report.clip_fingerprint is not None and report.clip_fingerprint != clip_fingerprint(open_source(clip)):
        hint = f"label this clip; or, if the footage is the same, delete {paths.display(sidecar_path(maps))}"
        raise InputError(
            f"{paths.display(maps)}: these label maps were made for a different clip than {paths.display(clip)}", hint=hint
        )
    if report.is_cache:
        log.warning("learning from %s, the label maps of an earlier edit; delete it to learn without labels", paths.display(maps))
    return True


def _of_clips(root: Path, clips: Sequence[Path]) -> DataSettings:
    """Clips in one folder, with the label maps next to them."""
    labeled = [clip for clip in clips if _has_labels(clip)]
    if len(clips) == 1:
        clip = clips[0]
        condition = {}
        if labeled:
            maps = labels_beside(clip).name
            condition = {"labels": {"folder": maps, "table": _table(root, maps)}}
        return DataSettings.model_validate({"root": root, "target": clip.name, "condition": condition})
    chosen: dict[str, Any] = {"root": root, "target": "."}
    if labeled:
        files = {_table(root, labels_beside(clip).name) for clip in labeled}
        contents = {(root / table).read_text("utf-8") if table != "discover" else table for table in files}
        if len(contents) > 1:
            names = paths.few([clip.name for clip in labeled], 3)
            raise InputError(
                f"{paths.display(root)}: the label maps of {names} have different classes",
                hint="label all clips with the head trained on one of them",
            )
        chosen["condition"] = {"labels": {"folder": ".", "table": sorted(files)[0]}}
    return DataSettings.model_validate(chosen)


def _table(root: Path, folder: str) -> str:
    """The label table that labeling wrote next to label maps, as named in configurations; otherwise one of all ids that occur."""
    maps = root / folder
    found = [root / f"{folder}.table.json", *(sorted(maps.glob("*.table.json")) if maps.is_dir() else [])]
    tables = [table for table in found if table.is_file()]
    if not tables:
        return "discover"
    if len({LabelTable.from_file(table).names for table in tables}) > 1:
        raise InputError(
            f"{paths.display(maps)}: the label tables {paths.few([table.name for table in tables], 3)} list different classes; "
            "all clips must use the same classes",
            hint="label all clips with the head trained on one of them",
        )
    return tables[0].relative_to(root).as_posix()


def _check_frames(folder: Path, image_files: Sequence[Path]) -> None:
    """Check that images are the frames of one clip.

    Raises:
        PhotosError: images have several sizes, or neighbors show different things.
    """
    sizes = {images.read_size(path) for path in image_files}
    source = open_source(folder) if len(sizes) == 1 else None
    if source is None:
        raise PhotosError(f"{paths.display(folder)}: has {len(image_files)} images of several sizes, not the frames of a clip")
    if len(image_files) < 2:
        return
    starts = spread_over(range(len(image_files) - 1), _NUM_COMPARED)
    changes = [frame_difference(*(frame.pixels for frame in source.read(start, start + 2))) for start in starts]
    if np.median(changes) > _UNLIKE_LEVELS:
        raise PhotosError(
            f"{paths.display(folder)}: its {len(image_files)} images show different things; they are not frames of a clip"
        )
