"""The flow between the consecutive frames of a clip. It is estimated once, and serves every later pass."""

import tempfile
import weakref
import zlib
from array import array
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from flow.dis import DisSearch
from vidgen.media.imaging.motion import FlowField, confidence, resized_flow
from vidgen.system import durable

DETAIL_HEIGHT = 288
"""The most at which fine detail is compared. Light, color and motion have at most half of it, and the search a quarter."""

_SEARCH = DisSearch(cv2.DISOPTICAL_FLOW_PRESET_FAST, finest_scale=0)
_STEPS_PER_PIXEL = 64
_MAX_BYTES_IN_MEMORY = 8 << 20


class Sizes(NamedTuple):
    """The (height, width) at which the frames of a clip are worked on."""

    detail: tuple[int, int]
    light: tuple[int, int]

    @staticmethod
    def of(pixels: np.ndarray) -> Sizes:
        """Choose them for a frame."""
        height = min(len(pixels), DETAIL_HEIGHT)
        detail = height, max(1, round(pixels.shape[1] * height / len(pixels)))
        return Sizes(detail, _halved(detail, above=DETAIL_HEIGHT // 2))


def _halved(size: tuple[int, ...], above: int) -> tuple[int, int]:
    return (size[0] // 2, max(1, size[1] // 2)) if size[0] > above else (size[0], size[1])


def shrunk(pixels: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Reduce an image to a (height, width), by halves as far as possible, since OpenCV is many times faster at those."""
    while len(pixels) >= 2 * size[0] and pixels.shape[1] >= 2 * size[1]:
        pixels = cv2.resize(pixels, (pixels.shape[1] // 2, len(pixels) // 2))
    return cv2.resize(pixels, size[::-1], interpolation=cv2.INTER_AREA)


class Link(NamedTuple):
    """The flow from the frame before into a frame, and back, at the size for light."""

    forward: FlowField
    backward: FlowField


class Flows:
    """The `Link` of each frame but the first, by that frame's index. Those of a long clip lie in a temporary file."""

    def __init__(self) -> None:
        self._file = tempfile.SpooledTemporaryFile(_MAX_BYTES_IN_MEMORY)  # noqa: SIM115
        weakref.finalize(self, self._file.close)
        self._ends = array("q", [0])
        self._size = self._searched = 0, 0

    def add(self, before: np.ndarray, now: np.ndarray) -> Link:
        """Estimate the link of the next frame from its `structure` and that of the one before it.

        Raises:
            OutputError: the disk is full.
        """
        self._size, self._searched = now.shape, _halved(now.shape, above=DETAIL_HEIGHT // 4)
        before, now = shrunk(before, self._searched), shrunk(now, self._searched)
        steps = np.rint(_STEPS_PER_PIXEL * np.stack([_SEARCH(before, now), _SEARCH(now, before)])).astype(np.int16)
        self._file.seek(self._ends[-1])
        try:  # flow is smooth, so the differences of its rows pack well
            self._file.write(zlib.compress(np.diff(steps, axis=1, prepend=np.int16(0)).tobytes(), 1))
            self._file.flush()
        except OSError as error:
            raise durable.describe_write_failure(error, Path(tempfile.gettempdir())) from error
        self._ends.append(self._file.tell())
        return self._link(steps)

    def __getitem__(self, index: int) -> Link:
        self._file.seek(self._ends[index - 1])
        packed = self._file.read(self._ends[index] - self._ends[index - 1])
        differences = np.frombuffer(zlib.decompress(packed), np.int16).reshape(2, *self._searched, 2)
        return self._link(differences.cumsum(axis=1, dtype=np.int16))

    def _link(self, steps: np.ndarray) -> Link:
        forward, backward = (resized_flow(each / np.float32(_STEPS_PER_PIXEL), self._size) for each in steps)
        return Link(FlowField(forward, confidence(forward, backward)), FlowField(backward, confidence(backward, forward)))
