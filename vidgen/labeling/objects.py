"""Objects through a whole clip: outlined where they were pointed out, and tracked both ways from there."""

from __future__ import annotations

import bisect
import functools
import itertools
import logging
import tempfile
import weakref
import zlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

import cv2
import numpy as np

from vidgen import progress
from vidgen.errors import InputError
from vidgen.imaging.motion import reduced, rough_flow
from vidgen.labeling.colors import by_colors
from vidgen.labeling.outlines import Embedding, Outliner, points_on
from vidgen.labeling.overpainting import enclosed
from vidgen.labeling.painted import PaintedFrame, frame_label
from vidgen.labeling.prompts import Prompt, painted_prompts
from vidgen.labeling.refine import refine
from vidgen.labeling.tracking import CERTAIN, Mask, Tracker, between, sigmoid
from vidgen.labeling.writing import LabeledFrame
from vidgen.media.frames import Frame, FrameSource
from vidgen.media.labels import LabelTable
from vidgen.weights.sam import Sam

log = logging.getLogger(__name__)

_WORK_PIXELS = 1280 * 720
"""Larger frames are reduced for tracking, and masks are enlarged along their edges."""
_CHUNK = 32
"""Frames that are decoded together, because videos cannot be read backward."""
_FLOW_HEIGHT = 192
_LEVELS = 127 / CERTAIN
"""Steps of a stored byte per logit."""


def outlined(
    outliner: Outliner,
    source: FrameSource,
    painted: Sequence[PaintedFrame],
    typed: Sequence[Prompt],
    table: LabelTable,
    background: int,
) -> Iterator[PaintedFrame]:
    """A label map for each frame with paint or typed prompts. Complete label maps are taken as they are.

    Raises:
        InputError: there is no object at a click or in a box.
    """
    given = {item.index: item for item in painted}
    indices = sorted({*given, *(prompt.index for prompt in typed)})
    for index in progress.follow(indices, "outlining objects", len(indices)):
        where = f"frame {frame_label(source, index)} of {source.name}"
        own = given.get(index) or PaintedFrame(index, np.full(source.size, -1), where)
        frame = Embedding(source.read(index, index + 1)[0].pixels)
        masks = [] if own.is_complete else list(_under_paint(outliner, frame, own, table, background))
        for prompt in (each for each in typed if each.index == index):
            mask = outliner.outline(frame, prompt)
            if not mask.any():
                raise InputError(
                    f"{prompt.name}: there is no object at that place in {where}", hint="x counts from the left, y from the top"
                )
            x, y, width, height = cv2.boundingRect(mask.view(np.uint8))
            log.info("%s: found from %d,%d to %d,%d in %s", prompt.name, x, y, x + width, y + height, where)
            masks.append((prompt.name, mask))
        classes = own.classes.copy() if own.is_complete or not masks else np.full(source.size, background)
        for name, mask in sorted(masks, key=lambda pair: -pair[1].sum()):
            classes[mask] = table.names.index(name)
        for name, mask in masks:
            if np.mean(classes[mask] == table.names.index(name)) < 0.1:
                raise InputError(f"{name}: is the same object as another one in {where}", hint="draw a `box` around each")
        yield PaintedFrame(index, classes, own.name, is_verified=True)


def _under_paint(
    outliner: Outliner, frame: Embedding, painted: PaintedFrame, table: LabelTable, background: int
) -> Iterator[tuple[str, np.ndarray]]:
    """The name and mask of each painted object. Strokes of the background are points outside."""
    beside = painted.classes == background
    outside = points_on(beside, inside=False) if 0 < beside.sum() < (painted.classes < 0).sum() else []
    for prompt in painted_prompts(painted, table, background):
        assert prompt.paint is not None
        mask = outliner.outline(frame, Prompt(outside, paint=enclosed(prompt.paint)))
        others = ~np.isin(painted.classes, (-1, background, table.names.index(prompt.name)))
        is_part = np.count_nonzero(mask & others) > mask.sum() / 2  # such as the eye of a painted bird
        yield prompt.name, prompt.paint if is_part else mask


@dataclass
class _Track:
    """One object: its class, its frames, and for each key frame its index, score, and offset and length in the file of masks."""

    number: int
    span: range
    keys: list[tuple[int, float, int, int]] = field(default_factory=list)


class TrackedObjects:
    """Tracks the objects of some label maps, and then labels any frame. Masks of key frames wait in a temporary file.

    Each frame takes the objects of a class from the nearest label map of its scene that has that class.

    Args:
        parts: the frames of each scene.
        complete: indices of the label maps whose missing classes are really absent.
    """

    def __init__(
        self,
        sam: Sam,
        source: FrameSource,
        parts: Sequence[range],
        maps: Sequence[PaintedFrame],
        table: LabelTable,
        background: int,
        complete: Sequence[int] = (),
    ) -> None:
        self._source, self._parts, self._background = source, parts, background
        self._maps = {item.index: item.classes for item in maps if item.is_complete}
        self._height = round((_WORK_PIXELS * source.size[0] / source.size[1]) ** 0.5)
        self._chunk = functools.lru_cache(2)(self._read_chunk)
        self._size = self._frame(maps[0].index).shape[:2]
        self._file = tempfile.TemporaryFile()  # noqa: SIM115
        weakref.finalize(self, self._file.close)
        prompts = [prompt for item in maps for prompt in painted_prompts(item, table, background)]
        self._tracks = [_Track(table.names.index(prompt.name), _span(prompt, prompts, parts, complete)) for prompt in prompts]
        with progress.task("tracking", sum(len(track.span) for track in self._tracks)) as report:
            done = 0
            for prompt, track in zip(prompts, self._tracks, strict=True):
                for mask in self._key_frames(sam, prompt, track.span):
                    self._store(track, mask)
                    report(done + track.keys[-1][0] - track.keys[0][0] + 1)
                done += len(track.span)

    def label(self, index: int, frame: Frame) -> LabeledFrame:
        """Label a frame. Small objects lie in front of large ones."""
        masks = [(track.number, self._mask(track, index)) for track in self._tracks if index in track.span]
        scores = {
            number: min((mask.score for own, mask in masks if own == number), default=0.0)
            for number in {track.number for track in self._tracks}
        }
        if index in self._maps and all(number in self._maps[index] for number, _ in masks):
            classes, confidence = self._maps[index], np.ones(self._source.size, np.float32)
        else:
            numbers = [self._background, *scores]
            shares = np.zeros((len(numbers), *self._size), np.float32)
            shares[0] = 1
            for number, mask in sorted(masks, key=lambda pair: -np.count_nonzero(pair[1].logits > 0)):
                alpha = sigmoid(mask.logits)
                shares *= 1 - alpha
                shares[numbers.index(number)] += alpha
            places, confidence = refine(by_colors(shares, self._frame(index)), frame.pixels, radius=2)
            classes, confidence = np.array(numbers)[places], confidence * np.array([1, *scores.values()], np.float32)[places]
        flow = None
        if all(index != part.start for part in self._parts):
            flow = rough_flow(*(reduced(self._frame(at), _FLOW_HEIGHT) for at in (index, index - 1))).transpose(2, 0, 1)
        return LabeledFrame(index, frame.pixels, classes, confidence, frame.pts, frame.duration, flow, scores)

    def _key_frames(self, sam: Sam, prompt: Prompt, span: range) -> Iterator[Mask]:
        assert prompt.paint is not None
        cover = cv2.resize(prompt.paint.astype(np.float32), self._size[::-1], interpolation=cv2.INTER_AREA)
        first = Mask(prompt.index, CERTAIN * (2 * cover - 1), 1)
        tracker = Tracker(sam, self._frame, first)
        return itertools.chain([first], tracker.key_frames(span[0]), tracker.key_frames(span[-1]))

    def _store(self, track: _Track, mask: Mask) -> None:
        content = zlib.compress(np.rint(mask.logits * _LEVELS).astype(np.int8).tobytes())
        bisect.insort(track.keys, (mask.index, mask.score, self._file.tell(), self._file.write(content)))

    def _load(self, index: int, score: float, offset: int, length: int) -> Mask:
        self._file.seek(offset)
        stored = np.frombuffer(zlib.decompress(self._file.read(length)), np.int8)
        return Mask(index, stored.reshape(self._size).astype(np.float32) / _LEVELS, score)

    def _mask(self, track: _Track, index: int) -> Mask:
        place = bisect.bisect_left(track.keys, (index,))
        after = self._load(*track.keys[place])
        return after if after.index == index else between(self._frame, self._load(*track.keys[place - 1]), after, index)

    def _frame(self, index: int) -> np.ndarray:
        return self._chunk(index // _CHUNK)[index % _CHUNK]

    def _read_chunk(self, number: int) -> list[np.ndarray]:
        source, start = self._source, number * _CHUNK
        stop = min(start + _CHUNK, self._parts[-1].stop)
        frames = (
            source.between(start, stop) if source.frame_names is None else (source.read(at, at + 1)[0] for at in range(start, stop))
        )
        return [reduced(frame.pixels, self._height) for frame in frames]


def _span(prompt: Prompt, prompts: Sequence[Prompt], parts: Sequence[range], complete: Sequence[int]) -> range:
    """The frames of a prompt: up to a cut, halfway to another prompt of its class, or to a label map without that class."""
    index, part = prompt.index, next(part for part in parts if prompt.index in part)
    others = {other.index for other in prompts if other.name == prompt.name and other.index in part} - {index}
    limits = [part.start, part.stop, *((other + index) // 2 + 1 for other in others)]
    limits += [other + (other < index) for other in complete if other != index]
    return range(max(limit for limit in limits if limit <= index), min(limit for limit in limits if limit > index))
