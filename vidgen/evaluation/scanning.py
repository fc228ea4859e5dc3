"""Looks ahead in a video for its bars and captions, without decoding its frames twice."""

from collections import deque
from collections.abc import Iterator

import numpy as np

from vidgen.evaluation.metrics.letterbox import Letterbox, find_letterbox
from vidgen.media.frames import Frame, FrameSource, MappedSource
from vidgen.system import progress

MAX_KEPT_FRAMES = 256
MAX_KEPT_BYTES = 256 << 20
"""Only its last frame proves that a video has bars throughout. One that does not fit is read again."""


def scan(source: FrameSource) -> tuple[Letterbox | None, FrameSource]:
    """Find the letterbox of a video. Also returns the video, which begins with the frames that were decoded for this.

    Raises:
        InputError: a frame cannot be read.
    """
    scanned = _Scanned(source)
    return find_letterbox(progress.follow(scanned.look_ahead(), f"scanning {source.name}", source.num_frames)), scanned


class _Scanned(MappedSource):
    """A video whose next reading goes on where `look_ahead` has stopped."""

    def __init__(self, whole: FrameSource) -> None:
        super().__init__(whole)
        self._kept: deque[Frame] = deque()
        self._rest: Iterator[Frame] | None = None

    def change(self, pixels: np.ndarray) -> np.ndarray:
        return pixels

    def look_ahead(self) -> Iterator[np.ndarray]:
        self._rest = iter(self._whole)
        for count, frame in enumerate(self._rest, 1):
            if count <= min(MAX_KEPT_FRAMES, MAX_KEPT_BYTES // frame.pixels.nbytes):
                self._kept.append(frame)
            else:
                self._kept.clear()
                self._rest = None
            yield frame.pixels

    def __iter__(self) -> Iterator[Frame]:
        rest, self._rest = self._rest, None
        while self._kept:
            yield self._kept.popleft()
        yield from self._whole if rest is None else rest
