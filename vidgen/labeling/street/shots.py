"""Short labeled shots from all over a drive, as a data set for the street's generator."""

import itertools
from collections.abc import Iterator, Sequence
from pathlib import Path

import numpy as np

from vidgen.errors import InputError
from vidgen.labeling.street.classes import TABLE
from vidgen.labeling.street.fixed import find_fixed
from vidgen.labeling.street.labeler import StreetLabeler
from vidgen.labeling.street.labels import StreetLabels, shows_street
from vidgen.media import images
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.cuts import find_cuts
from vidgen.media.imaging.motion import reduced
from vidgen.media.label_names import UNLABELED, nearest_classes
from vidgen.media.labels import LabelTable
from vidgen.media.sampling import spread_over
from vidgen.media.sources import ImageSource
from vidgen.system import durable, progress

TABLE_FILE = "labels.table.json"
_REDUCED_ROWS = 432

_Shot = list[tuple[np.ndarray, StreetLabels]]


def write_shots(
    sources: Sequence[FrameSource],
    labeler: StreetLabeler,
    table: LabelTable,
    root: Path,
    *,
    num_shots: int,
    shot_frames: int,
    max_own_rows: int = _REDUCED_ROWS,
) -> None:
    """Write images/, labels/ and their table. The shots are shared among the sources; a photo is a shot of one frame.

    Args:
        table: the classes to write.
        max_own_rows: frames with more are reduced.

    Raises:
        InputError: no shot shows a street.
    """
    sources = spread_over(sources, num_shots)
    planned = [(source, frames) for source in sources for frames in _plan(source, num_shots // len(sources), shot_frames)]
    labeled = (
        (source, _label(source, frames, labeler, max_own_rows))
        for source, frames in progress.follow(planned, "labeling shots", len(planned))
    )
    nearest, unlabeled = nearest_classes(TABLE.names, table.names), nearest_classes([UNLABELED], table.names)[0]
    classes = np.array([nearest.get(label, unlabeled) for label in range(TABLE.num_classes)], np.uint8)

    num_written = 0
    for shot in _with_hoods((source, shot) for source, shot in labeled if shows_street(shot[0][1])):
        for index, (image, labels) in enumerate(shot):
            name = f"{num_written:03}/{index:02}.png"
            images.write_png(root / "images" / name, image)
            images.write_png(root / "labels" / name, classes[labels.classes])
        num_written += 1
    if not num_written:
        raise InputError(f"{sources[0].name}: shows no street; expected a road ahead, as seen from a vehicle")
    durable.write_json(root / TABLE_FILE, table.to_dict())


def _plan(source: FrameSource, num_shots: int, shot_frames: int) -> list[range]:
    """Choose shots that do not overlap."""
    length = 1 if isinstance(source, ImageSource) else min(shot_frames, source.count())
    return [range(start, start + length) for start in spread_over(range(0, source.count() - length + 1, length), num_shots)]


def _label(source: FrameSource, frames: range, labeler: StreetLabeler, max_own_rows: int) -> _Shot:
    """Label a shot up to its first cut."""

    def fitted(pixels: np.ndarray) -> np.ndarray:
        return pixels if len(pixels) <= max_own_rows else reduced(pixels, _REDUCED_ROWS)

    if isinstance(source, ImageSource):  # whose photos may differ in size
        photo = fitted(images.read_image(source.paths[frames.start]))
        return [(photo, labeler.still(photo))]
    shot = [fitted(frame.pixels) for frame in source.read(frames.start, frames.stop)]
    shot = shot[: min(find_cuts(shot), default=None)]
    return list(zip(shot, labeler.video(shot), strict=True))


def _with_hoods(shots: Iterator[tuple[FrameSource, _Shot]]) -> Iterator[_Shot]:
    """Mark what is fixed to each camera, so that no generator learns to draw a hood or a time stamp."""
    for _, group in itertools.groupby(shots, key=lambda item: (item[0].name, item[1][0][0].shape)):
        of_camera = [shot for _, shot in group]
        fixed = find_fixed(*zip(*(shot[0] for shot in of_camera), strict=True))
        for shot in of_camera:
            yield [(image, labels.with_fixed(fixed)) for image, labels in shot]
