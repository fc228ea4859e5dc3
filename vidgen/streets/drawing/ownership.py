"""Which sprite each pixel of a frame belongs to."""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np

from vidgen.streets.drawing.sprite import Reach, Sprite


class Ownership:
    """Each pixel belongs to the first sprite that covers it, or else to the nearest one within reach.

    Attributes:
        reaches: of the sprites, in their order.
        owners: their numbers, [H,W]; -1 for none.
        distances_px: from the owner's silhouette, 0 inside, and infinite without an owner.
    """

    def __init__(self, size: tuple[int, ...], sprites: Iterable[Sprite] = ()) -> None:
        self.reaches: list[Reach] = []
        self.owners = np.full(size, -1, np.int16)
        self.distances_px = np.full(size, np.inf, np.float32)
        for sprite in sprites:
            self.add(sprite)

    def add(self, sprite: Sprite) -> None:
        """Put a sprite behind the others."""
        reach = sprite.reach(self.owners.shape)
        outside_px = reach.distances_px.clip(min=0)
        least_px = self.distances_px[reach.window]
        self.owners[reach.window][outside_px < least_px] = len(self.reaches)
        np.minimum(least_px, outside_px, out=least_px)
        self.reaches.append(reach)
