"""The library of a street model, and training pairs whose canvases are made from other photos of it."""

from __future__ import annotations

from collections.abc import Sequence as Listed
from dataclasses import replace
from typing import TypeVar

import numpy as np

from vidgen import progress
from vidgen.data.sequences import Sequence
from vidgen.data.settings import CanvasSettings, Size
from vidgen.errors import ConfigError
from vidgen.imaging.conditions import resize_image, resize_labels
from vidgen.media.frames import Frame, FrameSource
from vidgen.media.labels import LabelTable
from vidgen.media.sources import ArraySource
from vidgen.streets.canvas import Canvas
from vidgen.streets.library import Library
from vidgen.streets.library.library_file import Photo, pack
from vidgen.streets.roles import has_geometry

T = TypeVar("T")
_Still = tuple[Sequence, int]
_NUM_SHOWN = 4
_MAX_DETAIL = 1.5
"""Photos are kept up to this much larger than frames, since near cars and facades are enlarged."""


class Canvases:
    """Keeps photos from all over the training data, and makes pairs of the model's `size`.

    Raises:
        ConfigError: the table does not describe streets.
    """

    def __init__(self, settings: CanvasSettings, sequences: Listed[Sequence], table: LabelTable | None, size: Size) -> None:
        if table is None or not has_geometry(table.names):
            raise ConfigError("data.condition.canvas: needs a label table that names the road, the sky, and buildings or trees")
        self._settings, self._table, self._size = settings, table, size
        self._stills = _evenly(_stills(sequences), settings.num_photos)
        detail = float(np.clip(sequences[0].target.size[1] / size[1], 1, _MAX_DETAIL))
        kept_size = round(detail * size[0]), round(detail * size[1])
        frames = (Photo(*self._arrays(sequence.read(index), kept_size)) for sequence, index in self._stills)
        content = pack(progress.follow(frames, "indexing photos", len(self._stills)), table.names)
        self.library = Library(content, table.names, sequences[0].target.name)

    def training_pairs(self) -> list[Sequence]:
        """Some of the kept photos, each as a sequence of one frame with the input "canvas"."""
        numbered = list(enumerate(self._stills))
        chosen = _evenly([item for item in numbered if self.library.is_labeled[2 * item[0]]] or numbered, self._settings.num_pairs)
        return [self._pair(still, 2 * number) for number, still in progress.follow(chosen, "composing canvases", len(chosen))]

    def validation_pairs(self, sequences: Listed[Sequence]) -> list[Sequence]:
        """The same for a few frames of other data."""
        return [self._pair(still, None) for still in _evenly(_stills(sequences), _NUM_SHOWN)]

    def photo_of(self, shot: Sequence) -> int | None:
        """Return the library's photo that was taken nearest to the start of a shot; None if it has none of that video."""
        distances = {
            2 * number: abs(sequence.first + index - shot.first)
            for number, (sequence, index) in enumerate(self._stills)
            if sequence.target is shot.target
        }
        return min(distances, key=distances.__getitem__, default=None)

    def _arrays(self, frames: dict[str, Frame], size: Size) -> tuple[np.ndarray, np.ndarray]:
        labels = resize_labels(self._table.read(frames["labels"]), size)
        return resize_image(frames["target"].pixels, size), labels.astype(np.uint8)

    def _pair(self, still: _Still, own: int | None) -> Sequence:
        sequence, index = still
        photo, labels = self._arrays(frames := sequence.read(index), self._size)
        canvas = Canvas(self.library, own or 0, own).step(labels).image

        def source(like: str, pixels: np.ndarray) -> FrameSource:
            return ArraySource([replace(frames[like], pixels=pixels)], name=frames[like].name)

        inputs = {
            "labels": source("labels", resize_labels(frames["labels"].pixels, self._size)),
            "canvas": source("target", canvas),
        }
        return Sequence(sequence.name, source("target", photo), inputs, 0, 1)


def _stills(sequences: Listed[Sequence]) -> list[_Still]:
    return [(sequence, index) for sequence in sequences for index in range(sequence.num_frames)]


def _evenly(items: list[T], count: int) -> list[T]:
    """Unlike `spread_over`, it begins with the first item. A stored run must get the same stills again when it resumes."""
    return items if len(items) <= count else [items[number * len(items) // count] for number in range(count)]
