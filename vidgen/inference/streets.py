"""The session of a street model: canvas, network, and steady outlines."""

from __future__ import annotations

from typing import Any

import numpy as np

from vidgen.imaging import pixels
from vidgen.inference.session import Arrays, Session, fit, image_array
from vidgen.streets.canvas import Canvas
from vidgen.streets.library import Library
from vidgen.streets.outlines import OutlineFilter


class StreetSession(Session):
    """A `Session` whose network reads a canvas from a library of photos."""

    def __init__(self, library: Library, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._library = library
        self.reset()

    def reset(self) -> None:
        super().reset()
        self._canvas, self._outlines = Canvas(self._library, self._seed), OutlineFilter()

    def draw(self, arrays: Arrays) -> np.ndarray:
        work, labels = self.work_size, arrays["labels"].copy()
        unpadded = labels[0, 0, : work[0], : work[1]]
        canvas, geometry = self._canvas.step(unpadded)
        np.copyto(unpadded, geometry.labels, where=geometry.static)
        condition = {"labels": labels, "frames": image_array(canvas, work, self._model.facts.size_multiple)[None, None]}
        frame, self._state = self._backend.step(condition, self._state, self._seed)
        joined = fit(pixels.quantize(frame).transpose(1, 2, 0), work, work)
        return fit(self._outlines.step(joined, geometry), work, self.size)
