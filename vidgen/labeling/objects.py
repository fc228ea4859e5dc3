"""Objects through a whole clip: outlined where they were pointed out, and tracked both ways from there."""

import bisect
import functools
import io
import logging
import tempfile
import weakref
import zlib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.labeling.box_tracking import BoxTrack, box_mask
from vidgen.labeling.colors import by_colors
from vidgen.labeling.crops import Work, run_together
from vidgen.labeling.detections import FrameDetection
from vidgen.labeling.outlines import Embedding, Outliner, points_on
from vidgen.labeling.overpainting import enclosed
from vidgen.labeling.painted import PaintedFrame, frame_label
from vidgen.labeling.prompts import Prompt, painted_prompts
from vidgen.labeling.refine import refine
from vidgen.labeling.tracking import CERTAIN, Mask, Tracker, between, mask_in_box, sigmoid
from vidgen.labeling.writing import LabeledFrame
from vidgen.media.frames import Frame, FrameSource
from vidgen.media.imaging.association import box_overlaps
from vidgen.media.imaging.motion import reduced, rough_flow
from vidgen.media.labels import LabelTable
from vidgen.models.weights import hub
from vidgen.models.weights.sam import Sam
from vidgen.system import progress

log = logging.getLogger(__name__)

_WORK_PIXELS = 1280 * 720
"""Larger frames are reduced for tracking, and masks are enlarged along their edges."""
_CHUNK = 32
"""Frames that are decoded together, because videos cannot be read backward."""
_FLOW_HEIGHT = 192
_LEVELS = 127 / CERTAIN
"""Steps of a stored byte per logit."""
_KNOWN_SHARE = 0.6
"""An outline of which this much is tracked already is no new object, but a known one, a part of one, or a group of them."""
_SAME_BOX_OVERLAP = 0.6
"""Nor is a detection whose box has this IoU with that of a tracked object."""
_DUPLICATE_SHARE = 0.9
"""A track ends where this much of its object is tracked already."""
_PATIENCE_SECONDS = 0.5
"""For how long one of many objects is looked for after it vanished within the frame. If it returns, the detector finds it."""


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
            log.info("%s: found in the box from %d,%d to %d,%d in %s", prompt.name, x, y, x + width, y + height, where)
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


class Outlined(NamedTuple):
    """A detection with its mask, and with the masks of the belongings that are not part of that."""

    detection: FrameDetection
    mask: Mask
    belongings: dict[FrameDetection, Mask]


class _Key(NamedTuple):
    """A key frame of a track: its `Mask` without the logits, and where those are in the file of masks."""

    frame: int
    score: float
    bounds: np.ndarray | None
    offset: int
    length: int


@dataclass
class _Track:
    """One object: its class, the mask that it starts from, the frames in which it may be, and its key frames in order.

    Attributes:
        is_one_of_many: whether it ends when its object is gone, since the detector keeps looking for its kind.
        is_belonging: whether it is carried by another. It is often hidden then, and that does not count as lost.
    """

    number: int
    start: int
    limits: range
    is_one_of_many: bool = False
    is_belonging: bool = False
    keys: list[_Key] = field(default_factory=list)

    @property
    def span(self) -> range:
        """The frames through which it was tracked."""
        return range(self.keys[0].frame, self.keys[-1].frame + 1)

    def around(self, index: int) -> list[_Key]:
        """The key frame at an index of its span, or the two on either side."""
        place = bisect.bisect_left(self.keys, index, key=lambda key: key.frame)
        return self.keys[place - (self.keys[place].frame != index) : place + 1]

    def may_touch(self, index: int, bounds: np.ndarray) -> bool:
        """Whether its object can be within [[top, left], [bottom, right]] of a frame."""
        corners = [key.bounds for key in self.around(index) if key.bounds is not None] if index in self.span else []
        return bool(corners) and bool((np.min(corners, (0, 1)) < bounds[1]).all() and (np.max(corners, (0, 1)) > bounds[0]).all())


class TrackedObjects:
    """Tracks the objects of some label maps, and then labels any frame. Masks of key frames wait in a temporary file.

    Each frame takes the objects of a class from the nearest label map of its scene that has that class.

    Args:
        sam: None for the published one, which is loaded only if something needs an outline.
        parts: the frames of each scene.
        complete: indices of the label maps whose missing classes are really absent.
    """

    def __init__(
        self,
        sam: Sam | None,
        source: FrameSource,
        parts: Sequence[range],
        maps: Sequence[PaintedFrame],
        table: LabelTable,
        background: int,
        complete: Sequence[int] = (),
    ) -> None:
        self._given_sam = sam
        self._boxes: dict[int, dict[int, list[np.ndarray]]] = {}
        """By class and frame."""
        self._source = source
        self._parts = parts
        self._background = background
        self._maps = {item.index: item.classes for item in maps if item.is_complete}
        self._height = round((_WORK_PIXELS * source.size[0] / source.size[1]) ** 0.5)
        self._chunk = functools.lru_cache(2)(self._read_chunk)
        self._size = self._frame(maps[0].index if maps else 0).shape[:2]
        self._scale = self._size[0] / source.size[0]
        self._file = tempfile.TemporaryFile()  # noqa: SIM115
        weakref.finalize(self, self._file.close)
        prompts = [prompt for item in maps for prompt in painted_prompts(item, table, background)]
        self._tracks: list[_Track] = []
        new = []
        for prompt in prompts:
            new.append(_Track(table.names.index(prompt.name), prompt.index, _span(prompt, prompts, parts, complete)))
            self._store(new[-1], self._painted_mask(prompt))
        self._follow(new)

    @functools.cached_property
    def _sam(self) -> Sam:
        return self._given_sam or hub.load(hub.SAM)

    @property
    def method(self) -> str:
        """`sam`, or `boxes` if nothing has an outline."""
        return "boxes" if self._boxes and not self._tracks else "sam"

    @property
    def first_frames(self) -> dict[int, int]:
        """For each class that is tracked, a frame in which it was pointed out."""
        of_boxes = {number: min(frames) for number, frames in self._boxes.items()}
        return of_boxes | {track.number: track.start for track in reversed(self._tracks)}

    def outline_new(self, number: int, detections: Sequence[FrameDetection]) -> list[Outlined]:
        """The outlines of the detections of one frame, the best first, without the objects that their class has already."""
        index = detections[0].index
        known = self._masks_of(number, index)
        known_boxes = np.array([mask.bounds.ravel() for mask in known if mask.bounds is not None])
        masks: dict[FrameDetection, Mask] = {}

        def outline(detection: FrameDetection) -> Work[None]:
            pieces = []
            for piece in (detection, *detection.partners):
                pieces.append((yield from mask_in_box(self._sam, index, self._scale * piece.corners, self._size)))
            masks[detection] = replace(pieces[0], logits=np.max([piece.logits for piece in pieces], axis=0))

        def has_known_box(detection: FrameDetection) -> bool:
            return bool((box_overlaps(known_boxes, self._scale * detection.corners.ravel()) > _SAME_BOX_OVERLAP).any())

        unknown = [detection for detection in detections if not has_known_box(detection)]
        run_together(self._sam, self._frame, [outline(each) for one in unknown for each in (one, *one.belongings)])
        new = []
        for detection in unknown:
            if _covered_share(masks[detection], known) >= _KNOWN_SHARE:
                continue
            known.append(masks[detection])
            new.append(Outlined(detection, masks[detection], belongings={}))
            for thing in detection.belongings:
                if _covered_share(masks[thing], known) < _KNOWN_SHARE:
                    known.append(masks[thing])
                    new[-1].belongings[thing] = masks[thing]
        return new

    def add_boxes(self, number: int, tracks: Sequence[BoxTrack]) -> None:
        """Add objects of a class whose masks are their widened boxes. They lie in front of all others."""
        for track in tracks:
            for index, box in track.boxes.items():
                self._boxes.setdefault(number, {}).setdefault(index, []).append(box)

    def follow(self, number: int, outlines: Sequence[Outlined], *, is_plural: bool) -> None:
        """Track further objects of a class through their scenes; see `outline_new`."""
        new = []
        for _, own, belongings in outlines:
            limits = next(part for part in self._parts if own.index in part)
            for mask in (own, *belongings.values()):
                new.append(_Track(number, own.index, limits, is_one_of_many=is_plural, is_belonging=mask is not own))
                self._store(new[-1], mask)
        self._follow(new)

    def label(self, index: int, frame: Frame) -> LabeledFrame:
        """Label a frame. Small objects lie in front of large ones."""
        present = [(track, self._mask(track, index)) for track in self._tracks if index in track.span]
        masks = [(track.number, mask) for track, mask in present]
        scores = {
            number: min((mask.score for track, mask in present if track.number == number and not track.is_belonging), default=0.0)
            for number in {track.number for track in self._tracks}
        }
        if index in self._maps and all(number in self._maps[index] for number, _ in masks):
            classes, confidence = self._maps[index], np.ones(self._source.size, np.float32)
        elif masks:
            classes, confidence = self._composed(masks, scores, index, frame.pixels)
        else:
            classes, confidence = np.full(self._source.size, self._background), np.ones(self._source.size, np.float32)
        for number, boxes in self._boxes.items():
            if (covered := box_mask(boxes.get(index, ()), self._source.size)).any():
                classes = np.where(covered, number, classes)
                scores.setdefault(number, 1.0)
        flow = None
        if all(index != part.start for part in self._parts):
            flow = rough_flow(*(reduced(self._frame(at), _FLOW_HEIGHT) for at in (index, index - 1))).transpose(2, 0, 1)
        return LabeledFrame(index, frame.pixels, classes, confidence, frame.pts, frame.duration, flow, scores)

    def _composed(
        self, masks: Sequence[tuple[int, Mask]], scores: Mapping[int, float], index: int, pixels: np.ndarray
    ) -> tuple[np.ndarray, np.ndarray]:
        """The classes of a frame and their confidence, from the mask and the class of each object, and the score of each class."""
        numbers = [self._background, *scores]
        shares = np.zeros((len(numbers), *self._size), np.float32)
        shares[0] = 1
        for number, mask in sorted(masks, key=lambda pair: -np.count_nonzero(pair[1].logits > 0)):
            alpha = sigmoid(mask.logits)
            shares *= 1 - alpha
            shares[numbers.index(number)] += alpha
        places, confidence = refine(by_colors(shares, self._frame(index)), pixels, radius=2)
        return np.array(numbers)[places], confidence * np.array([1, *scores.values()], np.float32)[places]

    def _painted_mask(self, prompt: Prompt) -> Mask:
        assert prompt.paint is not None
        cover = cv2.resize(prompt.paint.astype(np.float32), self._size[::-1], interpolation=cv2.INTER_AREA)
        return Mask(prompt.index, CERTAIN * (2 * cover - 1), 1)

    def _follow(self, new: Sequence[_Track]) -> None:
        """Track some objects together from their first masks, backward and then forward."""
        if not new:
            return
        trackers = [Tracker(self._sam, self._frame, self._load(track.keys[0])) for track in new]
        with progress.task("tracking", sum(len(track.limits) for track in new)) as report:

            def keep(track: _Track, mask: Mask) -> bool:
                goes_on = self._keep(track, mask)
                report(sum(len(each.span) for each in new))
                return goes_on

            for backward in (True, False):
                works = [
                    tracker.follow(track.limits[0 if backward else -1], functools.partial(keep, track))
                    for track, tracker in zip(new, trackers, strict=True)
                ]
                run_together(self._sam, self._frame, works, backward=backward)
        self._tracks += new

    def _keep(self, track: _Track, mask: Mask) -> bool:
        """Store the next key frame of a track, and say whether the track goes on."""
        if not track.is_one_of_many:
            self._store(track, mask)
            return True
        if mask.bounds is not None:
            self._store(track, mask)
            near = [other for other in self._tracks if other.number == track.number and other.may_touch(mask.index, mask.bounds)]
            return _covered_share(mask, [self._mask(other, mask.index) for other in near]) < _DUPLICATE_SHARE
        latest_first = track.keys if mask.index < track.start else reversed(track.keys)
        seen = self._load(next(key for key in latest_first if key.bounds is not None))
        if seen.touches_border:  # it has left the frame, and is not lost
            self._store(track, replace(mask, score=1))
            return False
        self._store(track, mask)
        return abs(mask.index - seen.index) < _PATIENCE_SECONDS * self._source.frame_rate

    def _store(self, track: _Track, mask: Mask) -> None:
        content = zlib.compress(np.rint(mask.logits * _LEVELS).astype(np.int8).tobytes())
        key = _Key(mask.index, mask.score, mask.bounds, self._file.seek(0, io.SEEK_END), self._file.write(content))
        bisect.insort(track.keys, key, key=lambda key: key.frame)

    def _load(self, key: _Key) -> Mask:
        self._file.seek(key.offset)
        stored = np.frombuffer(zlib.decompress(self._file.read(key.length)), np.int8)
        return Mask(key.frame, stored.reshape(self._size).astype(np.float32) / _LEVELS, key.score)

    def _masks_of(self, number: int, index: int) -> list[Mask]:
        return [self._mask(track, index) for track in self._tracks if track.number == number and index in track.span]

    def _mask(self, track: _Track, index: int) -> Mask:
        first, *others = map(self._load, track.around(index))
        return between(self._frame, first, others[0], index) if others else first

    def _frame(self, index: int) -> np.ndarray:
        return self._chunk(index // _CHUNK)[index % _CHUNK]

    def _read_chunk(self, number: int) -> list[np.ndarray]:
        source, start = self._source, number * _CHUNK
        stop = min(start + _CHUNK, self._parts[-1].stop)
        frames = (
            source.between(start, stop) if source.frame_names is None else (source.read(at, at + 1)[0] for at in range(start, stop))
        )
        return [reduced(frame.pixels, self._height) for frame in frames]


def _covered_share(mask: Mask, others: Sequence[Mask]) -> float:
    """The share of a mask that lies within some others; 1 if it is empty."""
    inside = mask.logits > 0
    covered = np.any([other.logits[inside] > 0 for other in others], axis=0)
    return np.count_nonzero(covered) / np.count_nonzero(inside) if inside.any() else 1.0


def _span(prompt: Prompt, prompts: Sequence[Prompt], parts: Sequence[range], complete: Sequence[int]) -> range:
    """The frames of a prompt: up to a cut, halfway to another prompt of its class, or to a label map without that class."""
    index, part = prompt.index, next(part for part in parts if prompt.index in part)
    others = {other.index for other in prompts if other.name == prompt.name and other.index in part} - {index}
    limits = [part.start, part.stop, *((other + index) // 2 + 1 for other in others)]
    limits += [other + (other < index) for other in complete if other != index]
    return range(max(limit for limit in limits if limit <= index), min(limit for limit in limits if limit > index))
