"""The part of some data that training reads, and all facts about it that a plan needs."""

import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.errors import ConfigError, InputError
from vidgen.media import paths
from vidgen.media.folders import videos_in
from vidgen.media.frames import open_source
from vidgen.media.label_names import is_street
from vidgen.media.label_recognition import can_read, recognize, sample_frames
from vidgen.media.labels import is_named, named
from vidgen.media.sampling import spread_over
from vidgen.system import config
from vidgen.training.data import rendered_drives as rendered
from vidgen.training.data.layouts import split_of
from vidgen.training.data.paired_detail import differ_in_exposure, gains_by_reducing, have_same_colors
from vidgen.training.data.sequences import Sequence as Clip
from vidgen.training.data.sequences import find_sequences, validation_of, with_alignment
from vidgen.training.data.settings import AlignedPart, DataSettings, label_table
from vidgen.training.data.sizes import flow_size
from vidgen.training.survey.clips import PhotosError, clips_at, table_written_for
from vidgen.training.survey.contents import NUM_COMPARED, are_consecutive, can_be_tracked
from vidgen.training.survey.doubts import Doubt
from vidgen.training.survey.folders import downloaded, find_layouts
from vidgen.training.survey.layout import Layout, shown
from vidgen.training.survey.pairs import given_pair

_MOST_CORRECTED_FRAMES = 32
_NUM_REDUCED_PAIRS, _NUM_COMPARED_PAIRS = 3, 8


@dataclass(frozen=True)
class Survey:
    """Training data.

    Attributes:
        path: what was surveyed.
        data: where the targets and the one input that a model reads by default are.
        sequences: its clips. Their sizes and lengths are known without reading a file.
        has_motion: whether frames follow one another closely enough for optical flow.
        class_names: those of the label maps, if they have a table.
        is_street: whether it is a data set whose label maps have the classes of streets.
        is_rendered: whether it is a data set of the street renderer, whose flow and occlusion are known.
        is_change_coarse: of paired video, whether the change is better learned at the size of the flow.
        keeps_colors: whether targets that are larger than their inputs only add detail to them.
        is_exposure_uneven: whether pairs of stills differ mainly in detail, and besides in brightness, each in its own way.
        is_guessed: whether the sides and roles were found in a folder, and not given.
        notes: why it is read like this, a line each.
        doubts: what may not be as the user meant it.
        direction_doubt: the fault of paired video if nothing says which side is the input.
        other_inputs: the folders of inputs that a data set has, but `data` does not read.
    """

    path: Path
    data: DataSettings
    sequences: list[Clip]
    has_motion: bool = True
    class_names: tuple[str, ...] = ()
    is_street: bool = False
    is_rendered: bool = False
    is_change_coarse: bool = False
    keeps_colors: bool = False
    is_exposure_uneven: bool = False
    is_guessed: bool = False
    notes: tuple[str, ...] = ()
    doubts: tuple[Doubt, ...] = ()
    direction_doubt: Doubt | None = None
    other_inputs: tuple[str, ...] = ()

    @property
    def is_paired(self) -> bool:
        """Whether it is paired video: images, and the same images as they should look."""
        return bool(self.data.condition.pictures)

    def with_change_measured(self, alignment: Mapping[str, Sequence[AlignedPart]]) -> Survey:
        """Return it with what its pairs tell about their change once they are aligned; see `data.alignment`."""
        pairs = with_alignment(self.sequences, alignment)
        return replace(
            self,
            is_change_coarse=_is_change_coarse(pairs),
            keeps_colors=self.data.upscale > 1 and have_same_colors(_some_pairs(pairs, _NUM_REDUCED_PAIRS)),
            is_exposure_uneven=not self.has_motion and differ_in_exposure(_some_pairs(pairs, _NUM_COMPARED_PAIRS)),
        )


def survey(where: str | Path, target: str | Path | None = None, upscale: int | None = None) -> Survey:
    """Find the training data at a path. Of a data set with splits, that is train; no file of test is opened.

    Args:
        target: what the clips at `where` are to be translated into.
        upscale: the inputs are the clips at `where`, reduced by this factor. By default, those clips are the targets too.

    Raises:
        ConfigError: the targets are larger than the inputs already, by another factor than `upscale`.
        PhotosError: the images are not frames of a clip, and have no label maps.
        InputError: there is nothing usable.
    """
    path = Path(paths.expanded(where))
    path = path if path.name not in ("", "..") else Path(os.path.abspath(path))
    if target is not None:
        return _of_pairs(path, _with_upscale(given_pair(path, Path(paths.expanded(target))).data, upscale))
    if upscale is not None:
        pairs, direction_doubt = _for_upscaling(path)
        return replace(_of_pairs(path, _with_upscale(pairs, upscale)), direction_doubt=direction_doubt)
    if rendered.options_of(path) is not None:
        return _of_rendered_drives(path)
    layout = clips_at(path)
    if layout is not None and layout.source is None:
        found = Survey(path, layout.data, find_sequences(layout.data), class_names=_class_names(layout.data))
    elif layout is None and (data := downloaded(path)):
        return replace(_of_data_set(path, data), is_guessed=True)
    else:
        layout, validation = (layout, None) if layout else _training_splits(path)
        found = _of_layout(path, layout, validation)
    notes, doubts = (*layout.notes, *found.notes), (*layout.doubts, *found.doubts)
    return replace(found, is_guessed=path.is_dir(), notes=notes, doubts=doubts, direction_doubt=layout.direction_doubt)


def _of_rendered_drives(path: Path) -> Survey:
    labels = {"folder": "train/labels", "table": rendered.TABLE_FILE}
    validation = {"target": "val/images", "labels": "val/labels"} if (path / "val").is_dir() else None
    data = DataSettings.model_validate(
        {"root": path, "target": "train/images", "condition": {"labels": labels}, "validation": validation}
    )
    return Survey(path, data, find_sequences(data), class_names=_class_names(data), is_rendered=True)


def _for_upscaling(path: Path) -> tuple[DataSettings, Doubt | None]:
    """Return the pairs in a folder and any doubt of their direction, or else the clips or photos as their own input."""
    if path.is_dir():
        with suppress(InputError):
            train, validation = (clips, None) if (clips := clips_at(path)) else _training_splits(path)
            if train.source:
                return _chosen_folders(train, validation), train.direction_doubt
    return given_pair(path, path).data, None


def _with_upscale(data: DataSettings, upscale: int | None) -> DataSettings:
    if upscale is None or upscale == data.upscale:
        return data
    if data.upscale > 1:
        raise ConfigError(
            f"`upscale` {upscale}: the targets are {data.upscale} times as large as their inputs", hint="leave it out"
        )
    return config.from_data({**data.model_dump(mode="json"), "upscale": upscale, "reduces_inputs": True}, DataSettings, "`upscale`")


def find_split(path: Path, split: str) -> Layout:
    """Find one split of the clips at a path, with all of its inputs. Data without splits are all for training.

    Raises:
        InputError: there is nothing usable, or no such split.
    """
    clips = clips_at(path)
    splits = {"train": clips} if clips else {_split(each.data, path) or "train": each for each in reversed(find_layouts(path))}
    if split not in splits:
        raise InputError(f"{paths.display(path)}: has no split {split}, only {', '.join(splits)}")
    return splits[split]


def _split(data: DataSettings, root: Path) -> str | None:
    return next(filter(None, map(split_of, (data.root / data.target).relative_to(root).parts)), None)


def _training_splits(root: Path) -> tuple[Layout, Layout | None]:
    """Return the folders of a data set that are for training, by their names, and those for validation."""
    by_split: dict[str | None, list[Layout]] = {}
    for layout in find_layouts(root, skip="test"):
        by_split.setdefault(_split(layout.data, root), []).append(layout)
    if not (parts := by_split.get("train") or by_split.get(None)):
        raise InputError(
            f"{paths.display(root)}: has no training split", hint="put the training data in folders named 'images' and 'labels'"
        )
    train, *others = parts
    if others:
        unread = paths.few([os.fspath(other.data.root) for other in others])
        left_out = Doubt("note", f"{unread}: not read in training, which takes one data set at a time")
        train = replace(train, doubts=(*train.doubts, left_out))
    return train, next(iter(by_split.get("val", ())), None)


def _of_layout(path: Path, train: Layout, validation: Layout | None) -> Survey:
    data = _chosen_folders(train, validation)
    found = _of_pairs(path, data) if train.source else _of_data_set(path, data)
    read = {item.folder for item in data.condition.file_inputs}
    others = tuple(item.folder for item in train.data.condition.file_inputs if item.folder and item.folder not in read)
    return replace(found, other_inputs=others, doubts=tuple(_videos_left_out(found)))


def _videos_left_out(found: Survey) -> Iterator[Doubt]:
    """Name the videos that lie beside a pair of videos."""
    root, places = found.data.root, (found.data.target, *found.data.condition.pictures)
    if not found.is_paired or not any((root / place).is_file() for place in places):
        return
    if others := [os.fspath(clip) for clip in videos_in(root) if clip.name not in places]:
        pair = " and ".join(shown(root, place) for place in reversed(places))
        yield Doubt("note", f"{paths.few(others)}: not read in training, since {pair} are a pair")


def _chosen_folders(train: Layout, validation: Layout | None) -> DataSettings:
    """Reduce a data set to the one input that a model reads by default: its label maps, or else its paired images."""
    data, labels = train.data, train.data.condition.labels
    chosen: dict[str, Any] = {"root": data.root, "target": data.target, "pairs": data.pairs, "sequences": data.sequences}
    if train.source:
        chosen |= {"condition": {"pictures": [train.source]}, "upscale": data.upscale}
    elif labels:
        table = table_written_for(data.root, labels.folder)
        chosen["condition"] = {"labels": {"folder": labels.folder, "table": labels.table if table == "discover" else table}}
    if validation is not None:
        chosen["validation"] = _validation_folders(train, validation)
    return DataSettings.model_validate(chosen)


def _validation_folders(train: Layout, validation: Layout) -> dict[str, Any] | None:
    """Return the places of a validation split under the root of the training split, if it has the same input."""

    def place(name: str) -> str:
        return os.path.relpath(validation.data.root / name, train.data.root)

    target, labels = place(validation.data.target), validation.data.condition.labels
    if train.source:
        return {"target": target, "pictures": [place(validation.source)]} if validation.source else None
    if bool(labels) != bool(train.data.condition.labels):
        return None
    return {"target": target, "labels": place(labels.folder)} if labels else {"target": target}


def _of_pairs(path: Path, data: DataSettings) -> Survey:
    try:
        sequences = find_sequences(data)
    except InputError as error:
        if not _has_few_targets(data):
            raise
        raise InputError(str(error), hint="to learn from a few corrected frames of a clip: vidgen keyframes CLIP FRAMES") from error
    return Survey(path, data, sequences, are_consecutive(sequences)).with_change_measured({})


def _is_change_coarse(clips: Sequence[Clip]) -> bool:
    """Whether all pairs have one size, and a few of them show that it is better to learn at the size of the flow."""
    if len({source.size for clip in clips for source in clip.roles}) > 1:
        return False
    width, height = flow_size(clips[0].target.size)
    return gains_by_reducing(_some_pairs(clips, _NUM_REDUCED_PAIRS), (height, width))


def _some_pairs(clips: Sequence[Clip], count: int) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Read evenly spaced inputs and their targets, both at the input's size."""
    places = [(clip, index) for clip in clips for index in range(clip.num_frames)]
    for clip, index in spread_over(places, count):
        target, given = clip.at_input_size().read(index).values()
        yield given.pixels, target.pixels


def _has_few_targets(data: DataSettings) -> bool:
    """Tell whether the targets are a few images, and the input is a clip that is several times as long."""
    try:
        given, target = (open_source(data.root / name) for name in (data.condition.pictures[0], data.target))
        return not target.has_clock and target.count() <= min(_MOST_CORRECTED_FRAMES, given.count() // 2)
    except InputError:
        return False


def _of_data_set(path: Path, data: DataSettings) -> Survey:
    """Describe a data set of label maps, or one without any input."""
    sequences, labels, notes = find_sequences(data), data.condition.labels, []
    if data.layout or _split(data, path):
        part = f"the training split of {data.layout}" if data.layout else paths.display(data.root / data.target)
        notes.append(f"it learns only from {part}{'; samples show the validation split' if validation_of(data) else ''}")
    has_motion = data.pairs == "sequences" and can_be_tracked(sequences)
    if labels is None:
        if data.pairs != "sequences":
            raise PhotosError(f"{paths.display(data.root / data.target)}: has images of several sizes, not the frames of a clip")
        notes += [] if has_motion else ["its frames are too far apart for optical flow, so it will learn little about motion"]
        return Survey(path, data, sequences, notes=tuple(notes))
    if labels.table == "discover":
        labels = labels.model_copy(update={"table": _known_table(sequences) or "discover"})
    if is_named(labels.table or ""):
        notes.append(f"the label maps have the classes of the table {labels.table}")
    data = data.model_copy(update={"condition": data.condition.model_copy(update={"labels": labels})})
    if not has_motion:
        why = "are too far apart for optical flow" if data.pairs == "sequences" else "are read as stills"
        notes.append(f"its frames {why}, so no motion is learned from them")
    names = _class_names(data)
    return Survey(path, data, sequences, has_motion, names, is_street=bool(names) and is_street(names), notes=tuple(notes))


def _class_names(data: DataSettings) -> tuple[str, ...]:
    labels = data.condition.labels
    return () if labels is None or labels.table == "discover" else tuple(label_table(labels, data.root, []).names)


def _known_table(sequences: Sequence[Clip]) -> str | None:
    """The name of the included table that has every value of the label maps."""
    sources = [sequence.inputs["labels"] for sequence in sequences]
    name = recognize([frame for source in spread_over(sources, NUM_COMPARED) for frame in sample_frames(source)])
    return name if name and all(can_read(named(name), source) for source in sources) else None
