"""Open the inputs of one video, and read them side by side."""

import itertools
import logging
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.errors import InputError
from vidgen.media.arrays import RECOGNIZED, ArrayFormat, InMemory
from vidgen.media.frames import FOLDER_FRAME_RATE, Frame, FrameSource, open_source
from vidgen.media.imaging import conditions
from vidgen.media.label_restoration import open_label_maps
from vidgen.media.labels import LabelTable
from vidgen.models.conditions.settings import FileInput
from vidgen.system.progress import ONCE
from vidgen.types import Size

log = logging.getLogger(__name__)

type Video = str | Path | InMemory
"""A video, folder, pattern or image, or frames in memory."""
FRAMES = "frames"
"""The further input of a street that keeps a drive's own frames."""
_SMALLEST_STYLE = 8


@dataclass(frozen=True)
class Inputs:
    """The inputs of one video.

    Attributes:
        main: the model's first input: label maps, or images.
        further: its other inputs by name.
        first_frames: known images of the first frames; the video continues them.
        whole_video: inputs for the whole video, by name, such as a style image.
        plans: the `PlanCache` of a street model, if several streets are made of these inputs.
        scene: for a street model, the `Scene` of a generated drive, if the label maps have a scene file that matches them.
        is_labeled_footage: whether vidgen has made the label maps of the further input `FRAMES`, so that they belong together.
    """

    main: FrameSource
    further: Mapping[str, FrameSource] = field(default_factory=dict)
    first_frames: tuple[np.ndarray, ...] = ()
    whole_video: Mapping[str, Frame] = field(default_factory=dict)
    plans: Any = None
    scene: Any = None
    is_labeled_footage: bool = False

    @property
    def files(self) -> list[Path]:
        """Files that are read, which no output may replace."""
        return [file for source in self.sources for file in source.paths]

    @property
    def template(self) -> FrameSource:
        """The input whose frame times, names and sound the result gets."""
        return self.further.get(FRAMES, self.main)

    @property
    def sources(self) -> list[FrameSource]:
        """All inputs that have a frame for each frame of the result."""
        return [self.main, *self.further.values()]


def open_input(
    where: Any, item: FileInput, table: LabelTable | None = None, *, arrays: ArrayFormat = RECOGNIZED, **opening: Any
) -> FrameSource:
    """Open a file, or frames in memory; `table` has the colors that label maps are expected to have."""
    if isinstance(where, str | Path):
        if item.kind == "labels":
            return open_label_maps(where, table, **opening)
        return open_source(where, kind=item.reading, **opening)
    return replace(arrays, are_drawings=item.kind in ("sketch", "lines")).open(
        where, item.name, are_labels=item.reading == "labels", frame_rate=opening.get("frame_rate", FOLDER_FRAME_RATE)
    )


def check_further(inputs: Sequence[FileInput], main: str, named: Mapping[str, Any], *, reads_areas: bool = True) -> None:
    """Check that `named` has just the inputs of a model that follow its first.

    Raises:
        InputError: one is unknown or missing.
    """
    names = [item.name for item in inputs[1:]]
    reads = f"besides {inputs[0].name}, it reads {', '.join(names) or 'nothing'}" if inputs else "it reads nothing"
    unknown = next((name for name in named if name not in names), None)
    if unknown is not None:
        raise InputError(f"{main}: this model has no further input {unknown}; {reads}")
    missing = next((item for item in inputs[1:] if item.name not in named), None)
    if missing is not None and missing.kind == "instances" and inputs[0].kind == "labels":
        way = "each connected area of a class counts as one object" if reads_areas else "the model tells the objects apart"
        log.debug("%s: without instance maps, %s, except in panoptic maps", main, way, extra=ONCE)
    elif missing is not None:
        raise InputError(f"{main}: this model also needs {missing.description}", hint=f"`further` {missing.name}=PATH")


def read_first_frames(where: str | Path, size: Size, count: int) -> tuple[np.ndarray, ...]:
    """Up to `count` frames for a video of a (height, width) to continue.

    Raises:
        InputError: they have another aspect ratio, so that they cannot show what the input shows.
    """
    source = open_source(where)
    if not conditions.is_same_shape(source.size, size):
        raise InputError(
            f"{source.name}: is {source.size[1]}x{source.size[0]}, but the result is {size[1]}x{size[0]}, another aspect ratio",
            hint="crop or resize it, so that it shows what the first frame of the input shows",
        )
    return tuple(frame.pixels for frame in itertools.islice(source, count))


def only_frame(where: Any, arrays: ArrayFormat = RECOGNIZED) -> Frame:
    """The image at `where`, or the first frame of a video there.

    Raises:
        InputError: there is none, or it is too small to have a style.
    """
    frame = next(iter(open_input(where, FileInput("style", "style_picture", None), arrays=arrays)))
    height, width = frame.pixels.shape[:2]
    if min(height, width) < _SMALLEST_STYLE:
        raise InputError(
            f"{frame.name}: is {width}x{height}; a style image needs at least {_SMALLEST_STYLE}x{_SMALLEST_STYLE} pixels"
        )
    return frame


def _frames_from(source: FrameSource, start: int) -> Iterator[Frame]:
    if start == 0:
        return iter(source)
    return source.between(start, source.count()) if start < source.count() else iter(())


def together(sources: Sequence[FrameSource], start: int = 0) -> Iterator[tuple[Frame, ...]]:
    """Frames of several sources side by side, from one on.

    Raises:
        InputError: one ends before the others.
    """
    iterators = [_frames_from(source, start) for source in sources]
    index = start
    while True:
        frames = [next(iterator, None) for iterator in iterators]
        if all(frame is None for frame in frames):
            return
        for source, frame in zip(sources, frames, strict=True):
            if frame is None:
                raise InputError(f"{source.name}: ends after {index} frames, before {sources[frames.index(None) - 1].name}")
        yield tuple(frame for frame in frames if frame is not None)
        index += 1
