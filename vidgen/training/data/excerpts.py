"""Excerpts of videos in memory, scaled down and without cuts, since random access requires decoding from the last keyframe.

Does not import torch.
"""

import itertools
import logging
from collections.abc import Iterator, Mapping
from collections.abc import Sequence as Listed
from dataclasses import replace

import numpy as np

from vidgen.media.frames import Frame, FrameSource
from vidgen.media.imaging.conditions import is_same_shape, resize_image, resize_labels
from vidgen.media.imaging.cuts import find_cuts
from vidgen.media.imaging.pixels import to_eight_bits
from vidgen.media.labels import LabelTable
from vidgen.media.sources import ArraySource
from vidgen.models.scene import footage
from vidgen.models.scene.footage import MAX_GROUP
from vidgen.system import progress
from vidgen.training.data.sequences import Sequence
from vidgen.types import Size

log = logging.getLogger(__name__)

PART = 48
"""Maximum length of a part: long scenes are divided, so that scenes are sampled in proportion to their length."""

_LEAST = 12


def excerpts(sequences: Listed[Sequence], size: Size, *, max_frames: int) -> list[Sequence]:
    """The scenes of some sequences, read once and in order; if there are more than `max_frames`, evenly distributed parts.

    Args:
        size: (height, width) to which larger frames are scaled.

    Raises:
        InputError: a frame cannot be read.
    """
    total = sum(sequence.num_frames for sequence in sequences)
    scenes = []
    for sequence in sequences:
        wanted = max(_LEAST, max_frames * sequence.num_frames // total)
        for first, stop in _ranges(sequence.num_frames, wanted):
            scenes += _scenes(sequence, first, stop, size)
    if len(scenes) == 1:
        return scenes
    long_enough = [scene for scene in scenes if scene.num_frames >= _LEAST] or scenes
    return [part for scene in long_enough for part in _parts(scene)]


def footage_of(sequences: Listed[Sequence], table: LabelTable, size: Size, count: int) -> bytes:
    """About `count` keyframes and the frames between them, for a model to keep; see `vidgen.models.scene.footage`.

    Args:
        size: (height, width) of the model.

    Returns:
        nothing if there are no consecutive frames, or too many classes.

    Raises:
        InputError: a frame cannot be read.
    """
    clips = [sequence for sequence in sequences if sequence.num_frames > 1]
    chosen = [clip for clip in clips if is_same_shape(clip.target.size, clips[0].target.size)]
    if len(chosen) < len(clips):
        log.warning(
            "only clips with the aspect ratio of %s get real texture from stored frames; train separate models for the others",
            clips[0].target.name,
        )
    chosen = chosen[:: 1 + 4 * len(chosen) // max(5, count)]
    if not chosen or table.num_classes > footage.MAX_CLASSES:
        return b""
    parts = [(one, *ends) for one in chosen for ends in _ranges(one.num_frames, MAX_GROUP * count // len(chosen))]
    total = sum(stop - first for _, first, stop in parts)

    def frames() -> Iterator[tuple[np.ndarray, np.ndarray, bool]]:
        for sequence, first, stop in parts:
            keyframes = np.linspace(0, stop - first - 1, max(2, count * (stop - first) // total)).round()
            for index, by_role in enumerate(sequence.frames(first, stop)):
                labels = table.read(replace(by_role["labels"], pixels=resize_labels(by_role["labels"].pixels, size)))
                yield labels, by_role["target"].pixels, index in keyframes

    return footage.pack(progress.follow(frames(), "keeping real frames", total))


def _ranges(num_frames: int, wanted: int) -> list[tuple[int, int]]:
    """The whole sequence, or evenly distributed parts."""
    if num_frames <= wanted:
        return [(0, num_frames)]
    count = max(1, wanted // PART)
    length = min(wanted, PART)
    starts = np.linspace(0, num_frames - length, count + 2)[1:-1] if count > 1 else [(num_frames - length) / 2]
    return [(int(start), int(start) + length) for start in starts]


def _scenes(sequence: Sequence, first: int, stop: int, size: Size) -> list[Sequence]:
    kept: dict[str, list[Frame]] = {}
    steps = progress.follow(sequence.frames(first, stop), f"reading {sequence.target.name}", stop - first)
    for by_role in steps:
        for name, frame in by_role.items():
            kept.setdefault(name, []).append(_reduced(frame, size, is_map=name in ("labels", "instances")))
    cuts = find_cuts(to_eight_bits(frame.pixels) for frame in kept["target"])
    bounds = [0, *cuts, stop - first]
    return [_kept(sequence, kept, start, end) for start, end in itertools.pairwise(bounds)]


def _kept(sequence: Sequence, frames: Mapping[str, Listed[Frame]], start: int, end: int) -> Sequence:
    sources = {"target": sequence.target, **sequence.inputs}
    kept: dict[str, FrameSource] = {
        name: ArraySource(frames[name][start:end], name=source.name, frame_rate=source.frame_rate, time_base=source.time_base)
        for name, source in sources.items()
    }
    target = kept.pop("target")
    return replace(sequence, target=target, inputs=kept, first=0, num_frames=end - start)


def _parts(scene: Sequence) -> Iterator[Sequence]:
    count = max(1, round(scene.num_frames / PART))
    bounds = np.linspace(0, scene.num_frames, count + 1).astype(int).tolist()
    for start, stop in itertools.pairwise(bounds):
        yield replace(scene, first=start, num_frames=stop - start)


def _reduced(frame: Frame, size: Size, *, is_map: bool) -> Frame:
    """Scale a frame down. The colors of a map are never mixed, since they stand for classes or objects."""
    height, width = frame.pixels.shape[:2]
    if height * width <= size[0] * size[1]:
        return frame
    pixels = resize_labels(frame.pixels, size) if is_map else resize_image(frame.pixels, size)
    return replace(frame, pixels=np.ascontiguousarray(pixels))
