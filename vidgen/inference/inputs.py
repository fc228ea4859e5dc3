"""Open the inputs of one video, and read them side by side."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.data.settings import FileInput
from vidgen.errors import InputError
from vidgen.media.arrays import ArraySource
from vidgen.media.frames import FOLDER_FRAME_RATE, Frame, FrameSource, open_source

_SMALLEST_STYLE = 8


def open_input(where: Any, item: FileInput, **opening: Any) -> FrameSource:
    """Open a file, or frames in memory."""
    if isinstance(where, str | Path):
        return open_source(where, kind=item.reading, **opening)
    frames = where[None] if isinstance(where, np.ndarray) and (where.ndim == 2 or where.shape[-1] == 3 == where.ndim) else where
    return ArraySource(frames, name=item.name, frame_rate=opening.get("frame_rate", FOLDER_FRAME_RATE))


def only_frame(where: Any) -> Frame:
    """The picture at `where`, or the first frame of a video there.

    Raises:
        InputError: there is none, or it is too small to have a style.
    """
    frame = next(iter(open_input(where, FileInput("style", "style_picture", None))))
    height, width = frame.pixels.shape[:2]
    if min(height, width) < _SMALLEST_STYLE:
        raise InputError(
            f"{frame.name}: is {width}x{height}; a style picture needs at least {_SMALLEST_STYLE}x{_SMALLEST_STYLE} pixels"
        )
    return frame


def together(sources: Sequence[FrameSource]) -> Iterator[tuple[Frame, ...]]:
    """Frames of several sources side by side.

    Raises:
        InputError: one ends before the others.
    """
    iterators = [iter(source) for source in sources]
    index = 0
    while True:
        frames = [next(iterator, None) for iterator in iterators]
        if all(frame is None for frame in frames):
            return
        for source, frame in zip(sources, frames, strict=True):
            if frame is None:
                raise InputError(f"{source.name}: ends after {index} frames, before {sources[frames.index(None) - 1].name}")
        yield tuple(frame for frame in frames if frame is not None)
        index += 1
