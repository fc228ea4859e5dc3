"""What a dropped file shows: footage or label maps, and whether footage is a drive."""

from pathlib import Path
from typing import Literal, NamedTuple

import numpy as np

from vidgen.errors import InputError, LossyLabelsError
from vidgen.media import depth, labels
from vidgen.media.frames import Frame, FrameSource, MappedSource, open_source
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.label_maps import is_label_map, is_shaded
from vidgen.media.label_colors import FootageError, UnknownColorError
from vidgen.media.label_evidence import Reading, Regions
from vidgen.media.label_recognition import LabelReader, UnknownIdsError, sample_frames, table_beside
from vidgen.media.label_restoration import open_label_maps
from vidgen.media.maps import are_label_maps

VideoKind = Literal["pictures", "labels", "depth", "matte"]

STREET_TABLE = labels.named("cityscapes_lanes")
"""The classes in which the page shows the label maps of a street, whichever table they use."""

_SAMPLED_ROWS = 128


class MapRecognition(NamedTuple):
    """Whether a clip holds label maps, and what the user should know if that is in doubt."""

    has_maps: bool
    note: str | None = None


def recognize_maps(path: Path) -> MapRecognition:
    """Tell label maps from footage, as `vidgen translate street` would read them."""
    try:
        source = open_label_maps(path, STREET_TABLE)
        frames = sample_frames(source)
    except InputError as error:
        is_damaged = isinstance(error, LossyLabelsError) and isinstance(error.__cause__, LossyLabelsError)
        return MapRecognition(False, _if_maps(error) if is_damaged else None)
    has_table = table_beside(source) is not None
    if not has_table and all(frame.pixels.ndim == 2 and not is_label_map(frame.pixels, any_count=True) for frame in frames):
        return MapRecognition(False)  # the levels of gray footage are ids of some large table
    if not has_table and frames[0].pixels.ndim == 2 and _is_photo_with_palette(path):
        return MapRecognition(False)
    are_maps = has_table or all(frame.pixels.ndim == 2 and is_label_map(frame.pixels) for frame in frames)
    are_maps = are_maps or (len(frames) > 1 and frames[0].pixels.ndim == 2 and are_label_maps(path))  # masks of one object
    reader = LabelReader(STREET_TABLE)
    try:
        reader.inspect(source)
        classes = [reader.read(frame).clip(0)[:: max(1, len(frame.pixels) // _SAMPLED_ROWS)] for frame in frames]
    except FootageError:
        return MapRecognition(False)
    except UnknownIdsError:
        return MapRecognition(are_maps, "These label maps may show no street. Check their table." if are_maps else None)
    except InputError as error:
        return MapRecognition(are_maps, _if_maps(error) if isinstance(error, UnknownColorError) else None)
    objection = Reading(Regions.of(classes), STREET_TABLE).objection
    if objection is None:
        return MapRecognition(True)
    if not are_maps:
        return MapRecognition(False)
    return MapRecognition(True, f"These label maps may show no street: {objection}. Check their table.")


def _is_photo_with_palette(path: Path) -> bool:
    """Its indices look like ids, but their colors lie close together where they meet."""
    pixels = open_source(path).read(0, 1)[0].pixels
    return bool(np.ptp(pixels, axis=2).any()) and is_shaded(pixels)


def recognize_kind(path: Path) -> VideoKind | None:
    """Tell label maps from pictures; None for a clip in gray or in a color map, which may as well be depth or a matte."""
    if are_label_maps(path) or recognize_maps(path).has_maps:
        return "labels"
    try:
        for frame in sample_frames(open_source(path)):
            depth.find_coloring(frame.pixels, frame.name)
    except InputError:
        return "pictures"
    return None


def _if_maps(error: InputError) -> str:
    return f"This was opened as footage. If it was meant as label maps: {error}"


def shows_drive(frame: np.ndarray) -> bool:
    """Whether a frame, uint8 [H,W,3], looks down a road, as `vidgen label --street` demands.

    Raises:
        CheckpointError: DINOv2 cannot be downloaded.
    """
    from vidgen.labeling.street import StreetLabeler, shows_street
    from vidgen.labeling.street.network import work_size

    return shows_street(StreetLabeler().still(resize_image(frame, work_size(frame.shape))))


class ColoredMaps(MappedSource):
    """Label maps in the colors of the classes that a street model reads in them; in arbitrary colors if it cannot.

    Args:
        encoding: name of their table; by default it is recognized.
    """

    def __init__(self, path: Path, encoding: str | None = None) -> None:
        try:
            source: FrameSource = open_label_maps(path, STREET_TABLE)
        except LossyLabelsError:
            source = open_source(path)
        super().__init__(source)
        reader = LabelReader(STREET_TABLE, None if encoding is None else labels.named(encoding))
        self._reader: LabelReader | None = reader
        try:
            reader.inspect(source)
        except InputError:  # making a street reports it
            self._reader = None

    def change(self, pixels: np.ndarray) -> np.ndarray:
        return self._changed(Frame(pixels, 0, self.name)).pixels

    def _changed(self, frame: Frame) -> Frame:
        if self._reader is not None:
            colors = STREET_TABLE.colorize(self._reader.read(frame))
        elif frame.pixels.ndim == 2:
            colors = np.array(labels.distinct_colors(256), np.uint8)[frame.pixels.astype(np.uint8)]
        else:
            colors = frame.pixels
        return Frame(colors, frame.pts, frame.name, frame.duration)
