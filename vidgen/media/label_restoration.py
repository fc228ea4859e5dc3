"""Opens label maps in any container, also those that change colors, such as H.264, JPEG and GIF."""

import logging
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.errors import LossyLabelsError
from vidgen.media.frames import Frame, FrameSource, MappedSource, open_source
from vidgen.media.label_colors import FootageError, Restorer, UnknownColorError, find_restorer
from vidgen.media.label_recognition import OWN_TABLE, can_read, footage_hint, sample_frames, table_beside
from vidgen.media.labels import LabelTable
from vidgen.media.paths import is_standard_input
from vidgen.media.sources import StandardInput

log = logging.getLogger(__name__)

_BLACK_LEVELS = 20
"""Black is 16 if the range of a video was misread."""


def open_label_maps(where: str | Path, expected: LabelTable | None = None, **opening: Any) -> FrameSource:
    """Open label maps. Lossy ones are restored to the colors of the table beside them, of `expected`, or of an included one.

    With other colors they are left as they are, for a `LabelReader` that is given their table.

    Args:
        opening: see `open_source`.

    Raises:
        InputError: they cannot be read; `LossyLabelsError` if they are lossy and hold ids or footage.
    """
    piped = open_source(where, **opening) if is_standard_input(where) else None
    try:
        source = piped.as_labels() if isinstance(piped, StandardInput) else open_source(where, kind="labels", **opening)
        next(iter(source), None)
    except LossyLabelsError as error:
        return _restored(piped or open_source(where, **opening), expected, error)
    return source


def _restored(source: FrameSource, expected: LabelTable | None, lossy: LossyLabelsError) -> FrameSource:
    tables = dict(filter(None, [table_beside(source)])) | ({OWN_TABLE: expected} if expected else {})
    frames = sample_frames(source)
    try:
        restorer = find_restorer(frames, tables)
    except UnknownColorError:
        return source
    except LossyLabelsError as error:
        raise LossyLabelsError(str(lossy), hint=error.hint) from error
    except FootageError as error:
        raise LossyLabelsError(str(error), hint=error.hint or footage_hint(expected)) from error
    if not restorer.mistake.parts and can_read(restorer.table, frames):
        return source  # a GIF or WebP may be exact
    log.warning("%s: is compressed lossily; %s", source.name, restorer.description)
    return _Restored(source, restorer, tables)


class _Restored(MappedSource):
    """Frames with the exact colors of a table."""

    def __init__(self, whole: FrameSource, restorer: Restorer, expected: Mapping[str, LabelTable]) -> None:
        super().__init__(whole)
        self._restorer, self._expected = restorer, expected

    def _changed(self, frame: Frame) -> Frame:
        if frame.pixels.max() < _BLACK_LEVELS:  # not every table has black
            return replace(frame, pixels=np.zeros_like(frame.pixels))
        try:
            return self._restorer.restore(frame)
        except UnknownColorError:  # the sampled frames may have had only colors that several tables share
            return find_restorer([frame], self._expected).restore(frame)
