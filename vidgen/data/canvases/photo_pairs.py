"""Training pairs whose canvases are made from the other photos of a library."""

from collections.abc import Sequence as Listed
from dataclasses import replace

import numpy as np

from vidgen.data.canvases.own_photos import OwnPhotos, Still, evenly, stills_of
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.sources import ArraySource
from vidgen.streets.canvas import Canvas
from vidgen.system import progress
from vidgen.training.data.sequences import Sequence

_NUM_SHOWN = 4


class Canvases(OwnPhotos):
    """Makes pairs of the model's size."""

    def training_pairs(self) -> list[Sequence]:
        """Some of the kept photos, each as a sequence of one frame with the input "canvas"."""
        numbered = list(enumerate(self._stills))
        chosen = evenly([item for item in numbered if self.library.is_labeled[2 * item[0]]] or numbered, self._settings.num_pairs)
        return [self._pair(still, 2 * number) for number, still in progress.follow(chosen, "composing canvases", len(chosen))]

    def validation_pairs(self, sequences: Listed[Sequence]) -> list[Sequence]:
        """The same for a few frames of other data."""
        return [self._pair(still, None) for still in evenly(stills_of(sequences), _NUM_SHOWN)]

    def _pair(self, still: Still, own: int | None) -> Sequence:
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
