"""The canvas of a street: real segments, laid where a label map asks for them. A generator reads it, and joins them."""

from __future__ import annotations

import numpy as np

from vidgen.streets.egomotion import EgoMotion, Geometry
from vidgen.streets.library import Library
from vidgen.streets.retrieval import Retrieval
from vidgen.streets.roles import OBJECTS, Role, classes_in
from vidgen.streets.shading import shade
from vidgen.streets.sprites import Sprites
from vidgen.streets.surfaces import Surface


class Canvas:
    """Draws the canvases of one video, in constant memory.

    Args:
        seed, own: see `Retrieval`.
    """

    def __init__(self, library: Library, seed: int = 0, own: int | None = None) -> None:
        self._library, self._seed, self._own = library, seed, own
        self._motion = EgoMotion(library.roles)
        self._retrieval: Retrieval | None = None
        self._layers: dict[int, Surface | Sprites] = {}

    def step(self, labels: np.ndarray) -> tuple[np.ndarray, Geometry]:
        """The canvas uint8 [H,W,3] of the next label map int [H,W], and its geometry."""
        frame, roles = self._motion.step(self._library.substitutes[labels]), self._library.roles
        self._retrieval = self._retrieval or Retrieval(self._library, frame, self._seed, self._own)
        if frame.is_cut:
            self._layers.clear()
        for label in classes_in(frame.labels):
            if label not in self._layers and roles[label] != Role.VOID:
                self._layers[label] = (Sprites if roles[label] in OBJECTS else Surface)(label, self._retrieval)
        canvas = np.zeros((*labels.shape, 3), np.uint8)
        for layer in self._layers.values():
            layer.draw(canvas, frame)
        shade(canvas, frame, self._library.is_raised)
        return canvas, frame
