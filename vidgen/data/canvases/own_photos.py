"""The library of a street model that is made of its training data."""

from collections.abc import Sequence as Listed

import numpy as np

from vidgen.errors import ConfigError
from vidgen.media.frames import Frame
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.label_roles import has_geometry
from vidgen.media.labels import LabelTable
from vidgen.models.conditions.settings import CanvasSettings
from vidgen.streets.library import Library
from vidgen.streets.library.library_file import Photo, pack
from vidgen.system import progress
from vidgen.training.data.sequences import Sequence
from vidgen.types import Size

Still = tuple[Sequence, int]
_MAX_DETAIL = 1.5
"""Photos are kept up to this much larger than frames, since near cars and facades are enlarged."""


class OwnPhotos:
    """Keeps photos from all over the training data, for a model of some `size`.

    Raises:
        ConfigError: the table does not describe streets.
    """

    def __init__(self, settings: CanvasSettings, sequences: Listed[Sequence], table: LabelTable | None, size: Size) -> None:
        if table is None or not has_geometry(table.names):
            raise ConfigError("data.condition.canvas: needs a label table that names the road, the sky, and buildings or trees")
        self._settings, self._table, self._size = settings, table, size
        self._stills = evenly(stills_of(sequences), settings.num_photos)
        detail = float(np.clip(sequences[0].target.size[1] / size[1], 1, _MAX_DETAIL))
        kept_size = round(detail * size[0]), round(detail * size[1])
        frames = (Photo(*self._arrays(sequence.read(index), kept_size)) for sequence, index in self._stills)
        content = pack(progress.follow(frames, "indexing photos", len(self._stills)), table.names)
        self.library = Library(content, table.names, sequences[0].target.name)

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


def stills_of(sequences: Listed[Sequence]) -> list[Still]:
    """List every frame of some sequences."""
    return [(sequence, index) for sequence in sequences for index in range(sequence.num_frames)]


def evenly[T](items: list[T], count: int) -> list[T]:
    """Unlike `spread_over`, it begins with the first item. A stored run must get the same stills again when it resumes."""
    return items if len(items) <= count else [items[number * len(items) // count] for number in range(count)]
