"""A clip with its objects hidden, also in the highlights, the deep bits and the alpha that a result takes from its source."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace

import numpy as np

from vidgen.media.color import Color
from vidgen.media.sources import Frame, FrameSource


class ObscuredSource(FrameSource):
    """Another source, whose pixels pass through a function of them and their frame's index, at any depth."""

    def __init__(self, sharp: FrameSource, obscure: Callable[[np.ndarray, int], np.ndarray]) -> None:
        self._sharp, self._obscure = sharp, obscure
        for name in FrameSource.__annotations__:
            setattr(self, name, getattr(sharp, name))

    def __iter__(self) -> Iterator[Frame]:
        return self.between(0, self.count())

    def count(self) -> int:
        return self._sharp.count()

    def read(self, start: int, stop: int) -> list[Frame]:
        return list(self.between(start, stop))

    def between(self, start: int, stop: int) -> Iterator[Frame]:
        for index, frame in enumerate(self._sharp.between(start, stop), start):
            yield replace(frame, pixels=self._obscure(frame.pixels, index))

    @property
    def color(self) -> Color:
        return self._sharp.color

    def native(self) -> FrameSource:
        return ObscuredSource(self._sharp.native(), self._obscure)

    def has_variable_rate(self) -> bool:
        return self._sharp.has_variable_rate()
