"""A scene: the frames of a clip and its label maps, at random access and in bounded memory."""

import functools
import zlib
from array import array
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.media.frames import Frame, FrameSource, ImageSource
from vidgen.media.imaging.areas import values_of
from vidgen.media.imaging.conditions import resize_labels
from vidgen.models.scene.compositing import resized
from vidgen.models.scene.edits import Maps, Selection
from vidgen.models.scene.layout import Layout
from vidgen.system import progress

REACH_FRAMES = 64
"""On either side of a frame, through which flow is chained; a power of two. It bounds the memory."""
CACHED_FRAMES = 6 * REACH_FRAMES
"""As many as one plate can depend on."""
NUM_SAMPLES = 24
"""Frames from all over a clip, which tell what holds for all of it."""
_MIN_SAMPLES_OF_CLASS = 3
FINE_PIXELS_PER_CELL = 2
"""Optical flow and the layout are found at this multiple of the grid's resolution."""
_CELLS_PER_SIDE = 120
"""Motion and weights are smooth, so only colors are sampled at full size."""
_BLOCK_FRAMES = 16
"""Are read together, since videos cannot be decoded backward."""
_JPEG = (cv2.IMWRITE_JPEG_QUALITY, 97, cv2.IMWRITE_JPEG_SAMPLING_FACTOR, cv2.IMWRITE_JPEG_SAMPLING_FACTOR_444)
"""For the frames that wait in memory to fill holes: finer than any camera's own compression."""
_PIVOT_FRAMES = 4
"""A pivot is averaged over this many frames on either side, or a scaled walker would jerk at each step."""
_FOOT_PERCENTILE = 98
"""Of the rows of an object, so that stray pixels do not count."""


class Stance(NamedTuple):
    """Where an object stands, in pixels: (x, y) is the middle of its lower edge."""

    x: float
    y: float
    height: float


class _PackedFrame(NamedTuple):
    jpeg: np.ndarray
    coarse: np.ndarray
    gray: np.ndarray


class Cursor:
    """Reads the frames of a source by index, without seeking as long as they come in order."""

    def __init__(self, source: FrameSource) -> None:
        self._source = source
        self._next = -1
        self._frames: Iterator[Frame] = iter(())

    def __call__(self, index: int) -> Frame:
        """The frame."""
        if isinstance(self._source, ImageSource):
            return self._source.read(index, index + 1)[0]
        if index != self._next:
            self._frames = self._source.between(index, self._source.count())
        self._next = -1  # in case reading fails
        frame = next(self._frames)
        self._next = index + 1
        return frame


class Scene:
    """What was filmed. Use it in one thread at a time.

    Args:
        size: (height, width) of frames and maps.
        read_maps: gives the maps of a frame.
        open_frames: makes a function that gives a frame, uint8 [H,W,3]; None if there are only maps.
        layout: if it is known.

    Attributes:
        grid: (height, width) of the coarse grid on which motion, shadows and weights are computed.
        maps, frame: by index. The arrays are shared, so do not change them.
        neighbor: like `frame`, slightly compressed, and quick in any order.
    """

    def __init__(
        self,
        num_frames: int,
        size: tuple[int, int],
        read_maps: Callable[[int], Maps],
        open_frames: Callable[[], Callable[[int], np.ndarray]] | None = None,
        layout: Layout | None = None,
    ) -> None:
        self.num_frames = num_frames
        self.size = size
        self.has_frames = open_frames is not None
        scale = min(1.0, _CELLS_PER_SIDE / min(size))
        self.grid = round(scale * size[0]), round(scale * size[1])
        self._fine_grid = FINE_PIXELS_PER_CELL * self.grid[0], FINE_PIXELS_PER_CELL * self.grid[1]
        self._read_maps, self._open_frames = read_maps, open_frames
        cached_blocks = CACHED_FRAMES // _BLOCK_FRAMES + 2
        self._packed_maps = functools.lru_cache(cached_blocks)(self._pack_maps)
        self._packed_frames = functools.lru_cache(cached_blocks)(self._pack_frames)
        self.maps = functools.lru_cache(2)(self._maps)
        self.neighbor = functools.lru_cache(2 * _BLOCK_FRAMES)(self._neighbor)
        self._stance = functools.lru_cache(CACHED_FRAMES)(self._measure_stance)
        self._layout = functools.cache(lambda: layout or self._find_layout())
        if open_frames is not None:
            self.frame = functools.lru_cache(1)(open_frames())
            self._read_ahead = open_frames()

    @property
    def layout(self) -> Layout:
        """What the label maps tell about the whole clip."""
        return self._layout()

    def _find_layout(self) -> Layout:
        size = min(self.size, self._fine_grid)

        def labels_at(index: int) -> np.ndarray:
            return resize_labels(self._read_maps(index).labels, size)

        indices: Sequence[int] = range(self.num_frames)
        if self.num_frames > NUM_SAMPLES:
            indices = telling_frames(map(labels_at, progress.follow(indices, "reading the label maps", self.num_frames)))
        return Layout.of([labels_at(index) for index in indices])

    def retouched(self, retouch: Callable[[np.ndarray, int], np.ndarray]) -> Scene:
        """The same scene, in which every reader gets a function of a frame and its index in place of that frame."""

        def open_frames() -> Callable[[int], np.ndarray]:
            assert self._open_frames is not None
            read = self._open_frames()
            return lambda index: retouch(read(index), index)

        scene = Scene(self.num_frames, self.size, self.maps, open_frames)
        scene.maps, scene._layout = self.maps, self._layout
        return scene

    def coarse(self, index: int) -> np.ndarray:
        """A frame on the grid, float32 [h,w,3]."""
        return self._packed_frame(index).coarse.astype(np.float32)

    def gray(self, index: int) -> np.ndarray:
        """A frame for optical flow, uint8 [2h,2w]."""
        return self._packed_frame(index).gray

    def pivot(self, selection: Selection, index: int) -> tuple[float, float] | None:
        """The (x, y) about which an object grows and turns. None if the frame does not show it."""
        stance = self.stance(selection, index)
        return None if stance is None else (stance.x, stance.y)

    def stance(self, selection: Selection, index: int) -> Stance | None:
        """That of an object, smoothed over time. None if the frame does not show it."""
        selection = Selection.union([selection])  # without the keys of an edit, so that it can be cached
        if (own := self._stance(selection, index)) is None:
            return None
        found = [own]
        for step in range(1, 1 + min(_PIVOT_FRAMES, index, self.num_frames - 1 - index)):
            before = self._stance(selection, index - step)
            after = self._stance(selection, index + step)
            if before is None or after is None:
                break
            if np.abs(np.add(before, after) - np.multiply(2, own)).max() > own.height:  # a jump, as at a cut
                break
            found += [before, after]
        return Stance(*np.mean(found, axis=0).tolist())

    def _measure_stance(self, selection: Selection, index: int) -> Stance | None:
        rows, columns = np.nonzero(selection.mask(self.maps(index)))
        if not len(rows):
            return None
        foot = float(np.percentile(rows, _FOOT_PERCENTILE))
        return Stance(float(columns.mean()), foot, height=max(1, foot - rows[0]))

    def _indices(self, block: int) -> range:
        return range(self.num_frames)[block * _BLOCK_FRAMES : (block + 1) * _BLOCK_FRAMES]

    def _pack_maps(self, block: int) -> list[list[bytes]]:
        return [
            [zlib.compress(ids.astype(np.int32).tobytes(), 1) for ids in (maps.labels, maps.instances) if ids is not None]
            for maps in map(self._read_maps, self._indices(block))
        ]

    def _maps(self, index: int) -> Maps:
        block, place = divmod(index, _BLOCK_FRAMES)
        return Maps(*(np.frombuffer(zlib.decompress(ids), np.int32).reshape(self.size) for ids in self._packed_maps(block)[place]))

    def _pack_frames(self, block: int) -> list[_PackedFrame]:
        packed = []
        for frame in map(self._read_ahead, self._indices(block)):
            _, jpeg = cv2.imencode(".jpg", frame, _JPEG)
            small = resized(frame, self._fine_grid)
            packed.append(_PackedFrame(jpeg, resized(small, self.grid), cv2.cvtColor(small, cv2.COLOR_RGB2GRAY)))
        return packed

    def _packed_frame(self, index: int) -> _PackedFrame:
        block, place = divmod(index, _BLOCK_FRAMES)
        return self._packed_frames(block)[place]

    def _neighbor(self, index: int) -> np.ndarray:
        return np.asarray(cv2.imdecode(self._packed_frame(index).jpeg, cv2.IMREAD_COLOR))


def telling_frames(label_maps: Iterable[np.ndarray]) -> list[int]:
    """The indices of some maps from all over a clip, among them a few of each class, however briefly it is seen."""
    showing: dict[int, array[int]] = {}
    num_frames = 0
    for labels in label_maps:
        for label in values_of(labels).tolist():
            showing.setdefault(label, array("i")).append(num_frames)
        num_frames += 1
    chosen = set(spread(num_frames, NUM_SAMPLES))
    for frames in showing.values():
        if len(chosen.intersection(frames)) < _MIN_SAMPLES_OF_CLASS:
            # The middle of each part of its time: at first and at last, an object is mostly outside the frame.
            parts = np.array_split(frames, _MIN_SAMPLES_OF_CLASS)
            chosen.update(int(part[len(part) // 2]) for part in parts if len(part))
    return sorted(chosen)


def spread(total: int, count: int) -> list[int]:
    """Up to `count` evenly spaced indices below `total`."""
    return sorted({round(place) for place in np.linspace(0, total - 1, count)})
