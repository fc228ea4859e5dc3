"""Opens a clip with its label maps for editing, and writes the results."""

from __future__ import annotations

import functools
import logging
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

import vidgen
from vidgen.editing.instance_ids import ShortIds, holds_instances
from vidgen.editing.overlaps import Overlaps
from vidgen.editing.renderer import Generator, Renderer
from vidgen.editing.retouched_source import RetouchedSource
from vidgen.errors import ConfigError, InputError
from vidgen.labeling.words import class_named, names_identifier, single_names
from vidgen.media import labels as tables
from vidgen.media import paths
from vidgen.media.anonymity import retouched
from vidgen.media.frames import (
    FOLDER_FRAME_RATE,
    FrameSource,
    files_read,
    open_source,
    output_place,
    sidecar_path,
    sidecar_place,
    sink_like,
    write_edited,
    write_like,
)
from vidgen.media.imaging.conditions import is_same_shape, resize_labels
from vidgen.media.label_recognition import LabelReader
from vidgen.media.labels import LabelTable, instance_ids
from vidgen.media.mattes import open_masks
from vidgen.media.partners import check_numbers
from vidgen.media.places import table_path
from vidgen.media.planning import Request, plan_result
from vidgen.models.scene.edits import Edit, Maps, Selection
from vidgen.models.scene.footage import Footage
from vidgen.models.scene.matching import identical_frame
from vidgen.models.scene.store import Cursor, Scene
from vidgen.system import durable, progress

if TYPE_CHECKING:
    from vidgen.inference.model import Model

log = logging.getLogger(__name__)

Place = str | Path
_Frames = Callable[[], Callable[[int], np.ndarray]]


@dataclass(frozen=True)
class Sources:
    """What an editor reads."""

    clip: FrameSource | None
    labels: FrameSource
    instances: FrameSource | None
    files: list[Path]

    @property
    def timing(self) -> FrameSource:
        """The one whose times count."""
        return self.clip or self.labels


class Editor(Renderer):
    """A renderer of files, and an `Editable`. Get one from `open_editor`."""

    def __init__(self, scene: Scene, generator: Generator | None, sources: Sources, table: LabelTable) -> None:
        identifiers = Selection(tuple(label for label, name in enumerate(table.names) if names_identifier(name)))
        super().__init__(scene, generator, parts=identifiers)
        self.sources, self.table = sources, table

    @property
    def timing(self) -> FrameSource:
        """The source whose times count."""
        return self.sources.timing

    def report_absent(self, name: str) -> None:
        """Warn that no frame shows an object; another part of the clip may."""
        log.warning("no frame of %s shows %s", self.sources.labels.name, name)

    def new_instance(self, label: int, num_earlier: int) -> None:
        """None: an id that is free in one frame may be taken in the next."""

    def class_shares(self) -> dict[str, str]:
        """The share of each class in the middle frame."""
        labels = self.scene.maps(self.scene.num_frames // 2).labels
        return {name: f"{100 * (labels == index).mean():.1f} %" for index, name in enumerate(self.table.names)}

    def frames_without(self, selection: Selection) -> list[int]:
        """The frames in which nothing is hidden if an object is obscured."""
        return [index for index in range(self.scene.num_frames) if not self.hidden_mask(index, selection).any()]

    def write(
        self,
        edit: Edit,
        video: Place | None = None,
        *,
        labels: Place | None = None,
        matte: Place | None = None,
        cutout: Place | None = None,
        plate: Place | None = None,
        request: Request | None = None,
        overwrite: bool = False,
        inputs: Sequence[Path] = (),
    ) -> None:
        """Write the edited video, the edited label maps, and layers; all of them completely, or none.

        Args:
            request: the quality, and what to keep of the clip; by default everything.
            inputs: further files that the edit reads.

        Raises:
            InputError: see `plan_result`.
            OutputError: an output exists or cannot be written.
        """
        request = request or Request()
        wanted = (video, self.frame), (plate, self.plate), (cutout, self.cutout), (matte, self.matte)
        videos = [(out, render) for out, render in wanted if out is not None]
        places = [output_place(out) for out, _ in videos]
        if labels is not None:
            places += [output_place(out, kind="labels") for out in self._map_paths(labels)]
            places += [sidecar_place(labels), durable.Output(table_path(labels))]
        clip, timing, count = self.sources.clip, self.sources.timing, self.scene.num_frames
        if clip is not None and (edit.hides_something or plate is not None):
            clip = timing = retouched(clip, is_anonymized=bool(edit.obscured or edit.backdrop))
        if clip is not None:
            plan_results(clip, request, video, plate, cutout)
        with durable.claim(places, inputs=[*self.sources.files, *inputs], overwrite=overwrite) as claim, durable.together():
            for out, render in videos:
                first = render(0, edit)  # it waits for the background, which must not count toward the time left
                rendered = (render(index, edit) if index else first for index in range(count))
                frames = progress.follow(rendered, f"rendering {Path(out).name}", count)
                if clip is None or render == self.matte:  # a matte is data, which the clip's color space must not change
                    timed = (replace(frame, pixels=pixels) for pixels, frame in zip(frames, timing, strict=True))
                    write_like(timing, timed, out, quality=request.quality, claim=claim)
                else:
                    write_edited(self._carried(clip, edit, render), frames, out, request, claim=claim)
            if labels is not None:
                self._write_maps(edit, labels, claim)

    def _carried(self, clip: FrameSource, edit: Edit, render: Callable[[int, Edit], np.ndarray]) -> FrameSource:
        """The source from which a rendering takes what 8-bit sRGB lacks. It is obscured and rearranged alike, at full depth."""
        if clip.color.is_plain and not clip.is_transparent():
            return clip
        if render == self.cutout:
            return RetouchedSource(clip, functools.partial(self.obscure, edit=edit))
        return RetouchedSource(clip, functools.partial(self.carry, edit=edit, is_plate=render == self.plate))

    def _map_paths(self, labels: Place) -> list[Place]:
        return [labels, *[Path(labels).with_name(f"{Path(labels).stem}.instances.mkv")] * (self.sources.instances is not None)]

    def _write_maps(self, edit: Edit, out: Place, claim: durable.Claim) -> None:
        source, table = self.sources.labels, self.table
        ids = np.array([*(table.values or ()), next(iter(table.ignore), 255)])
        ids = ids.astype(np.uint16 if ids.max() > 255 else np.uint8)
        short_ids = ShortIds()
        with ExitStack() as stack:
            sinks = [stack.enter_context(sink_like(source, path, kind="labels", claim=claim)) for path in self._map_paths(out)]
            for index, frame in enumerate(progress.follow(source, f"writing {Path(out).name}", self.scene.num_frames)):
                maps = self.maps(index, edit)
                stored = table.colorize(maps.labels) if table.values is None else ids[maps.labels]
                if stored.ndim == frame.pixels.ndim == 2:  # a table may ignore several ids
                    stored = np.where((maps.labels < 0) & np.isin(frame.pixels, table.ignore), frame.pixels, stored)
                sinks[0].write(stored, frame.pts, frame.duration)
                if maps.instances is not None:
                    sinks[1].write(short_ids.convert(maps.instances), frame.pts, frame.duration)
        durable.write_json(table_path(out), table.to_dict())
        durable.write_json(sidecar_path(out), {"vidgen": vidgen.__version__, "input": source.name})


def plan_results(clip: FrameSource, request: Request, video: Place | None, plate: Place | None, cutout: Place | None) -> None:
    """Check that the results of an edit lose nothing of their clip by surprise.

    Raises:
        InputError: see `plan_result`.
    """
    for out, adds_alpha in ((cutout, True), (video, False), (plate, False)):
        if out is not None:
            plan_result(clip, out, replace(request, adds_alpha=adds_alpha))


def open_editor(
    clip: Place | None,
    labels: Place,
    instances: Place | None = None,
    *,
    table: LabelTable | None = None,
    model: Model | None = None,
    seed: int = 0,
    frame_rate: Fraction = FOLDER_FRAME_RATE,
    has_own_table: bool = False,
    further: Mapping[str, Place | None] | None = None,
    names: Sequence[str] = (),
) -> Editor:
    """Open label maps for editing.

    Args:
        clip: their frames. Without it, the model's footage serves if it has them all; otherwise the model draws everything.
        table: of the maps; by default the model's, or else their own.
        model: draws what is repainted.
        frame_rate: of a clip that is a folder. Folders of maps take the rate of the clip.
        has_own_table: whether the maps' own table comes before the model's.
        further: by name, the masks of objects that the maps lack; None for one that no frame shows.
        names: the objects that the edit names. Those of the maps stay whole where further ones cover them.

    Raises:
        InputError: something cannot be read, or the clip and its maps differ in size or length.
        ConfigError: the model does not read label maps.
    """
    sources = _open(clip, labels, instances, frame_rate)
    if model is not None and model.table is None:
        raise ConfigError(f"{model.path}: this model does not read label maps")
    reader: LabelTable | LabelReader
    if table is None and not has_own_table and model is not None and model.table is not None:
        table, reader = model.table, LabelReader(model.table)
        reader.inspect(sources.labels)
    else:
        table = reader = table or table_of(labels, sources.labels)
    if instances is None and holds_instances(sources.labels.read(0, 1)[0], table):
        sources = replace(sources, instances=sources.labels)
    read_labels, read_ids = Cursor(sources.labels), Cursor(sources.instances) if sources.instances else None
    read_further = [Cursor(_open(clip, where, None, frame_rate).labels) if where else None for where in (further or {}).values()]
    kept = {label for name in single_names(names, table.names) if (label := class_named(name, table.names)) is not None}
    overlaps = Overlaps(table, list(further), sorted(kept)) if further else None
    table = overlaps.table if overlaps else table

    def read_maps(index: int) -> Maps:
        ids = read_ids(index) if read_ids else None
        classes = reader.read(read_labels(index))
        if overlaps:
            masks = [read(index).pixels > 0 if read else np.zeros(classes.shape, bool) for read in read_further]
            classes = overlaps.merged(classes, masks)
        return Maps(classes, None if ids is None else instance_ids(ids.pixels, ids.name))

    count, size, frames = sources.labels.count(), sources.labels.size, None
    if sources.clip is not None:
        frames = _frames_of(sources.clip)
    elif model is not None and model.footage is not None and is_same_shape(size, model.footage.keyframe(0).shape):
        frames = _kept_frames(model.footage, map(reader.read, sources.labels), size)
    scene = Scene(count, size, read_maps, frames)
    if model is None:
        return Editor(scene, None, sources, table)
    from vidgen.editing.repainting import Repainter

    return Editor(scene, Repainter(model, scene, table, seed), sources, table)


def table_of(labels: Place, opened: FrameSource | None = None) -> LabelTable:
    """The table beside some label maps, or else one of the values that they have."""
    beside = table_path(paths.split_cut(paths.expanded(labels))[0])
    return LabelTable.from_file(beside) if beside.is_file() else tables.discover([opened or open_source(labels, kind="labels")])


def _open(clip: Place | None, labels: Place, instances: Place | None, frame_rate: Fraction) -> Sources:
    frames = None if clip is None else open_source(clip, frame_rate=frame_rate)
    maps = open_source(labels, kind="labels", frame_rate=frame_rate) if frames is None else open_masks(labels, frames)
    ids = None if instances is None else open_source(instances, kind="labels", frame_rate=maps.frame_rate)
    for other in filter(None, (frames, ids)):
        found, wanted = (f"{source.count()} frames of {source.size[1]}x{source.size[0]}" for source in (other, maps))
        if found != wanted:
            raise InputError(f"{other.name}: has {found}, but {maps.name} has {wanted}; expected the clip that was labeled")
        check_numbers([maps, other])
    return Sources(frames, maps, ids, [file for where in (clip, labels, instances) if where for file in files_read(where)])


def _frames_of(clip: FrameSource) -> _Frames:
    def open_frames() -> Callable[[int], np.ndarray]:
        cursor = Cursor(clip)
        return lambda index: cursor(index).pixels

    return open_frames


def _kept_frames(footage: Footage, maps: Iterator[np.ndarray], size: tuple[int, int]) -> _Frames | None:
    """The frames of some maps in a model's footage; None unless it has them all."""
    indices, found = [], None
    for labels in maps:
        if (found := identical_frame(footage, resize_labels(labels, footage.size).astype(np.uint8), found)) is None:
            return None
        indices.append(found)
    return lambda: lambda index: footage.frame(indices[index], size)
