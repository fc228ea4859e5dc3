"""Targets that are moved onto their inputs, in time and in space. Does not import torch."""

from collections.abc import Iterator

import cv2
import numpy as np

from vidgen.media.frames import Frame, FrameSource, MappedSource
from vidgen.training.data.settings import AlignedPart


class AlignedSource(MappedSource):
    """A target whose frame t shows what the input shows at t, in the same place. Beyond its ends, it repeats its outermost frames.

    Args:
        upscale: how many times as large it is as the input, in whose pixels the part is measured.
    """

    def __init__(self, whole: FrameSource, part: AlignedPart, upscale: int) -> None:
        super().__init__(whole)
        self._offset, self._matrix = part.offset, None
        if part.matrix is not None:
            linear, shift = np.array(part.matrix)[:, :2], np.array(part.matrix)[:, 2]
            corner = np.full(2, (upscale - 1) / 2)  # where the input's first pixel lies in the target
            self._matrix = np.column_stack([linear, upscale * shift + corner - linear @ corner])

    def change(self, pixels: np.ndarray) -> np.ndarray:
        if self._matrix is None:
            return pixels
        flags = cv2.INTER_LANCZOS4 | cv2.WARP_INVERSE_MAP  # a softer filter would teach the model to blur
        return cv2.warpAffine(pixels, self._matrix, pixels.shape[1::-1], flags=flags, borderMode=cv2.BORDER_REFLECT)

    def __iter__(self) -> Iterator[Frame]:
        return self.between(0, self.count())

    def read(self, start: int, stop: int) -> list[Frame]:
        if start + self._offset >= 0 and stop + self._offset <= self.count():
            return super().read(start + self._offset, stop + self._offset)
        return list(self.between(start, stop))

    def between(self, start: int, stop: int) -> Iterator[Frame]:
        start, stop, count = start + self._offset, stop + self._offset, self.count()
        for _ in range(start, min(stop, 0)):
            yield from super().read(0, 1)
        if max(start, 0) < min(stop, count):
            yield from super().between(max(start, 0), min(stop, count))
        for _ in range(max(start, count), stop):
            yield from super().read(count - 1, count)
