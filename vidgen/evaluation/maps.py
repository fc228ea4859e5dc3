"""The label maps and the instance maps of an inspected video, frame by frame."""

import json
from collections.abc import Iterator
from pathlib import Path

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.evaluation.inputs import FramesLike, Inputs, common_size
from vidgen.evaluation.inspection import Inspector
from vidgen.evaluation.metrics.changes import CELL, cell_means
from vidgen.evaluation.objects.regions import NO_INSTANCE
from vidgen.evaluation.options import Options
from vidgen.evaluation.shots import Expected
from vidgen.media import labels, paths
from vidgen.media.arrays import is_in_memory
from vidgen.media.frames import Frame, FrameSource, open_source
from vidgen.media.label_recognition import recognize, sample_frames
from vidgen.media.label_restoration import open_label_maps
from vidgen.media.label_roles import STANDING, where_role
from vidgen.media.panoptic import split_panoptic
from vidgen.media.places import table_path
from vidgen.models.geometry.egomotion import EgoMotion

MAJORITY = 0.7
"""Share of the pixels that decides the class of a cell."""


class LabelMaps:
    """Label maps whose classes have names, and the camera that they show if they are of a street.

    Attributes:
        whole, classes: those of the last map, and of its part in the inspected picture; None once the maps have ended.
    """

    def __init__(self, name: str, frames: Iterator[Frame], table: labels.LabelTable, *, allow_trim: bool) -> None:
        self._name, self._frames, self._table, self._allow_trim = name, frames, table, allow_trim
        self.names, self.camera = table.names, EgoMotion.of(table.names)
        self.whole: np.ndarray | None = None
        self.classes: np.ndarray | None = None

    @staticmethod
    def open(where: FramesLike, options: Options, inputs: Inputs) -> LabelMaps | None:
        """None if they have no known table, or cannot be read a second time."""
        is_file = isinstance(where, str | Path) and where != "-"
        if not (is_file or is_in_memory(where)) or options.labels == "ids":
            return None
        try:
            source, table_file = _open_with_table(where, options)
            name = options.labels or table_file or recognize(sample_frames(source))
        except InputError:
            if options.label_maps is not None or options.labels is not None:
                raise
            return None  # the source only looked like label maps
        if name is None:
            return None
        if source.count() < (inputs.total_frames or 0):
            _refuse_length(source.name, "fewer", allow_trim=options.allow_trim)
        return LabelMaps(source.name, inputs.in_step(source), labels.find(name), allow_trim=options.allow_trim)

    def step(self, output: Inspector, *, with_flow: bool) -> Expected:
        """What the next map says about the cells of the output's picture.

        Raises:
            InputError: it cannot be read, or the maps end before the video does.
        """
        width, height = output.tracker.size
        rows, columns = height // CELL, width // CELL
        flow, classes = np.full((rows, columns, 2), np.nan, np.float32), np.full((rows, columns), -1)
        frame = next(self._frames, None)
        if frame is None:
            _refuse_length(self._name, "fewer", allow_trim=self._allow_trim)
            self.whole = self.classes = None
            return Expected(flow, classes)
        pixels = self.whole = self._table.read(frame)
        # The camera is estimated from the whole map, whatever the output's bars hide of it.
        (top, bottom), (left, right) = output.letterbox.margins((height, width))
        small = cv2.resize(pixels.astype(np.int16), (left + width + right, top + height + bottom), interpolation=cv2.INTER_NEAREST)
        picture = np.s_[top : top + height, left : left + width]
        self.classes = small[picture]
        for index in np.unique(self.classes):
            classes[cell_means((self.classes == index).astype(np.float32)) > MAJORITY] = index
        if with_flow and self.camera is not None and not (geometry := self.camera.step(small)).is_cut:
            # A cell seems to move with its strongest edge: that of a hood or a car in it, or a wire in the sky.
            is_other = ~where_role(geometry.roles[picture], *STANDING)
            is_scenery = cell_means(is_other.astype(np.float32)) == 0
            flow[is_scenery] = cell_means(geometry.flow[picture])[is_scenery]
        return Expected(flow, classes)


def _open_with_table(where: FramesLike, options: Options) -> tuple[FrameSource, str | None]:
    """Open label maps, and name the table file that lies beside them, if there is one."""
    if not isinstance(where, str | Path):
        return options.arrays.open(where, "the label maps", are_labels=True), None
    source = open_label_maps(where, allow_truncated=options.allow_truncated)
    beside = table_path(paths.split_cut(paths.expanded(str(where)))[0])
    return source, str(beside) if beside.is_file() else None


class InstanceMaps:
    """Those of `instances`, or of a folder of `annotations`, which also has their classes and their tracks.

    Attributes:
        names: of the classes of annotations.

    Raises:
        InputError: they cannot be read.
    """

    def __init__(self, options: Options, inputs: Inputs) -> None:
        folder = None if options.annotations is None else Path(options.annotations).expanduser()
        self._options = options
        self._tracks = None if folder is None else _read_tracks(folder)
        self._table = labels.named("cityscapes")
        self.names = () if folder is None else self._table.names
        where = options.instances if folder is None else folder / "instances"
        if isinstance(where, str | Path):
            source = open_source(where, kind="labels", allow_truncated=options.allow_truncated)
        else:
            source = options.arrays.open(where, "the instance maps", are_labels=True)
        if (total := inputs.total_frames) is not None and total != source.count():
            _refuse_length(source.name, "fewer" if source.count() < total else "more", allow_trim=options.allow_trim)
        self._name = source.name
        self._frames = inputs.in_step(source)

    def step(self, size: tuple[int, ...]) -> tuple[np.ndarray | None, np.ndarray | None]:
        """Read the ids [H,W] for the next frame, which has a (height, width); and the classes of annotations."""
        frame = next(self._frames, None)
        if frame is None:
            _refuse_length(self._name, "fewer", allow_trim=self._options.allow_trim)
            return None, None
        common_size({"output": size, "instance maps": frame.pixels.shape[:2]}, None)
        ids = labels.instance_ids(frame.pixels, frame.name)
        if self._tracks is None:
            panoptic = split_panoptic(frame.pixels)
            return ids if panoptic is None else np.where(ids == panoptic.classes, NO_INSTANCE, ids), None
        tracks = np.full(ids.shape, NO_INSTANCE)
        for value, track in self._tracks.get(frame.pts, {}).items():
            tracks[ids == value] = track
        return tracks, self._table.read(frame)

    def finish(self) -> None:
        """Check that no map is left."""
        if next(self._frames, None) is not None:
            _refuse_length(self._name, "more", allow_trim=self._options.allow_trim)


def _refuse_length(name: str, comparison: str, *, allow_trim: bool) -> None:
    if not allow_trim:
        raise InputError(f"{name}: has {comparison} frames than the video", hint="`allow_trim` checks the common part")


def _read_tracks(folder: Path) -> dict[int, dict[int, int]]:
    """Read the track of each value in each instance map; the values themselves are given anew in each frame."""
    path = folder / "coco.json"
    paths.check_file(path)
    tracks: dict[int, dict[int, int]] = {}
    try:
        for one in json.loads(path.read_bytes())["annotations"]:
            if not one["iscrowd"]:
                tracks.setdefault(one["image_id"] - 1, {})[int(one["instance_value"])] = int(np.int32(one["track_id"]))
    except (ValueError, LookupError, TypeError, OverflowError, RecursionError) as error:
        raise InputError(f"{paths.display(path)}: expected the annotations of a street, with the track of each object") from error
    return tracks
