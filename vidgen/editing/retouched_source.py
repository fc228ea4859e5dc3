"""A clip with its objects hidden or moved, also in the highlights, deep bits and alpha that a result takes from it."""

from collections.abc import Callable, Iterator
from dataclasses import replace

import numpy as np

from vidgen.media.color import Color
from vidgen.media.sources import Frame, FrameSource


class RetouchedSource(FrameSource):
    """Another source, whose pixels pass through a function of them and their frame's index, at any depth."""

    def __init__(self, filmed: FrameSource, retouch: Callable[[np.ndarray, int], np.ndarray]) -> None:
        self._filmed, self._retouch = filmed, retouch
        for name in FrameSource.__annotations__:
            setattr(self, name, getattr(filmed, name))

    def __iter__(self) -> Iterator[Frame]:
        return self.between(0, self.count())

    def count(self) -> int:
        return self._filmed.count()

    def read(self, start: int, stop: int) -> list[Frame]:
        return list(self.between(start, stop))

    def between(self, start: int, stop: int) -> Iterator[Frame]:
        for index, frame in enumerate(self._filmed.between(start, stop), start):
            yield replace(frame, pixels=self._retouch(frame.pixels, index))

    @property
    def color(self) -> Color:
        return self._filmed.color

    def native(self) -> FrameSource:
        return RetouchedSource(self._filmed.native(), self._retouch)

    def is_transparent(self) -> bool:
        return self._filmed.is_transparent()

    def check(self) -> None:
        self._filmed.check()

    def check_version(self) -> None:
        self._filmed.check_version()

    def has_variable_rate(self) -> bool:
        return self._filmed.has_variable_rate()
