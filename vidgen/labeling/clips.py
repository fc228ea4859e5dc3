"""Label maps of a whole clip from one or a few painted frames.

A head on frozen features learns the painted frames. The painted labels, as well as the head's own answers, also follow the motion
as far as it can be tracked, which makes them steady. All of these are combined by weight on a small grid, then enlarged along the
edges of the picture. Frames are read one after the other, so that memory does not grow with the clip.
"""

from __future__ import annotations

import functools
import logging
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen import durable
from vidgen.errors import InputError
from vidgen.labeling import writing
from vidgen.labeling.head import FrameFeatures, TrainedHead, to_work_size, train_head, work_size
from vidgen.labeling.motion import Evidence, MotionEstimator, Step, sameness, trust
from vidgen.labeling.painted import (
    PaintedFrame,
    frame_label,
    output_table,
    present_classes,
    read_painted,
    warn_of_misfits,
)
from vidgen.labeling.parts import find_parts
from vidgen.labeling.places import output_places
from vidgen.labeling.refine import refine
from vidgen.labeling.stillness import PaintedView
from vidgen.labeling.teacher import Teacher
from vidgen.labeling.writing import LabeledFrame, overlay
from vidgen.media.frames import FOLDER_FRAME_RATE, Frame, FrameSource, open_source
from vidgen.media.labels import LabelTable
from vidgen.media.places import labels_beside

__all__ = ["LabeledFrame", "Labeling", "label", "learn", "overlay"]

log = logging.getLogger(__name__)

_PAINT_WEIGHT, _PAINT_FADING = 20.0, 0.95
_ANSWER_FADING = 0.8
_SAME = 0.12
"""Difference of colors, in -1..1, at which a tracked pixel is taken for something else, such as what a subject has uncovered."""
_REACH = 100
"""Number of frames over which a painted frame is followed backward: by then it counts at most a fifth of the head's answer."""

_CHUNK = 16


@dataclass
class Labeling:
    """A clip with everything needed to label it; see `label`.

    Attributes:
        source: the clip.
        parts: the frames of each scene.
        painted: the painted frames, by index.
        heads: the one that labels each part.
        head: the one that learned from all painted frames.
        table: meaning of the classes, and their ids in files.
        painted_table: meaning of the painted ids or colors.
        teacher: the weights that the heads have learned from, besides the painted frames.
    """

    source: FrameSource
    parts: list[range]
    painted: Mapping[int, PaintedFrame]
    heads: list[TrainedHead]
    head: TrainedHead
    table: LabelTable
    features: FrameFeatures
    _confidences: list[float] = field(default_factory=list)
    painted_table: LabelTable | None = None
    teacher: Path | None = None

    def __iter__(self) -> Iterator[LabeledFrame]:
        """Label the clip, frame by frame.

        Raises:
            InputError: a frame cannot be read.
        """
        self._confidences.clear()
        frames = enumerate(self.source)
        for part, head in zip(self.parts, self.heads, strict=True):
            labeler = _PartLabeler(self, part, head)
            for index, frame in frames:
                result = labeler.label(index, frame)
                self._confidences.append(float(result.confidence.mean()))
                yield result
                if index + 1 == part.stop and part is not self.parts[-1]:
                    break

    @property
    def confidences(self) -> list[float]:
        """Mean confidence of each frame labeled so far."""
        return list(self._confidences)

    def values(self, classes: np.ndarray) -> np.ndarray:
        """Classes as their ids in label files, uint8 or uint16."""
        assert self.table.values is not None
        stored = np.array(self.table.values, np.uint16 if max(self.table.values) > 255 else np.uint8)
        ids: np.ndarray = stored[classes]
        return ids

    def suggestions(self, count: int) -> list[int]:
        """Frames that would help most if painted: the least confident ones, apart from each other and from those already painted.

        Raises:
            InputError: the clip has not been labeled yet.
        """
        if not self._confidences:
            raise InputError(f"{self.source.name}: label the clip before asking which frames to paint")
        doubt = 1 - np.array(self._confidences)
        places = np.arange(len(doubt))
        spread = max(1.0, len(doubt) / (2 * (count + len(self.painted) + 1)))
        for index in self.painted:
            doubt = doubt * (1 - np.exp(-np.square((places - index) / spread) / 2))
        chosen: list[int] = []
        for _ in range(min(count, len(doubt) - len(self.painted))):
            best = int(doubt.argmax())
            chosen.append(best)
            doubt = doubt * (1 - np.exp(-np.square((places - best) / spread) / 2))
        return chosen

    def save(self, path: str | Path | None = None, *, overwrite: bool = False) -> dict[str, Any]:
        """Label the clip and write the label maps, with their table and the head beside them.

        Args:
            path: a folder of PNG files, or an .mkv file; by default next to the clip, where training finds them.

        Raises:
            OutputError: they exist, or cannot be written.
        """
        if path is None and not self.source.paths:
            raise InputError(f"{self.source.name}: is in no file, so nothing can lie beside it", hint="give a path")
        clip = self.source.paths[0] if len(self.source.paths) == 1 else self.source.paths[0].parent
        out = labels_beside(clip) if path is None else path
        with durable.claim(output_places(out), inputs=self.source.paths, overwrite=overwrite) as claim:
            return writing.save(self, out, claim=claim)

    def frame_label(self, index: int) -> str:
        """The display name of a frame: the name of its picture, or its number."""
        return frame_label(self.source, index)

    def summary(self) -> dict[str, Any]:
        """A summary as plain values."""
        return {
            "frames": len(self._confidences),
            "painted": [self.frame_label(index) for index in sorted(self.painted)],
            "classes": [self.table.names[value] for value in self.head.classes],
            "cuts": [self.frame_label(part.start) for part in self.parts[1:]],
            "confidence": float(np.mean(self._confidences)) if self._confidences else None,
            **({"teacher": str(self.teacher)} if self.teacher else {}),
        }


def label(
    clip: str | Path,
    painted: Sequence[str | Path] = (),
    *,
    head: Path | str | None = None,
    table: LabelTable | None = None,
    weights: Path | None = None,
    start: str | None = None,
    end: str | None = None,
    frame_rate: Fraction = FOLDER_FRAME_RATE,
    seed: int = 0,
    at: Sequence[str] = (),
    teacher: Path | str | None = None,
) -> Labeling:
    """Learn to label a clip from painted frames, or use a saved head; then iterate over the result.

    Args:
        clip: a video or folder of pictures.
        painted: label maps of some of its frames: PNG files of ids or colors; see `vidgen.labeling.painted.read_painted`.
        head: file of a head that learned from painted frames, of this clip or another one. Painted frames given with it follow
            the motion, but do not change the head.
        table: meaning of their values; None for one class for every id or color that occurs.
        weights: file of EfficientNet-Lite0; None for the one of its package.
        start, end: as for `vidgen.media.frames.open_source`.
        at: the moment of each painted frame, such as 12.4s; by default taken from its name.
        teacher: folder or file of DINOv2, for labels that hold when things turn or come closer. A saved head needs none.

    Raises:
        InputError: the clip or a painted frame cannot be used.
        ConfigError: EfficientNet-Lite0 is not installed.
        CheckpointError: the file of the head or of the teacher is something else.

    Example:
        >>> labeling = vidgen.label("drive.mp4", ["12.png"])  # doctest: +SKIP
        >>> for frame in labeling:  # doctest: +SKIP
        ...     print(frame.index, labeling.values(frame.classes).shape, frame.confidence.mean())
    """
    if not painted and head is None:
        raise InputError(f"{clip}: no painted frame and no head to label it with", hint="paint at least one frame")
    source = open_source(clip, start=start, end=end, frame_rate=frame_rate)
    if head is None:
        return learn(source, *read_painted(painted, source, table, at=at), weights=weights, seed=seed, teacher=teacher)
    features = FrameFeatures.load(weights)
    loaded = TrainedHead.load(Path(head), features)
    found, known = read_painted(painted, source, table or loaded.table, at=at) if painted else ([], table or loaded.table)
    return learn(source, found, known, features=features, head=loaded)


def learn(
    source: FrameSource,
    found: Sequence[PaintedFrame],
    known: LabelTable,
    *,
    head: TrainedHead | None = None,
    features: FrameFeatures | None = None,
    weights: Path | None = None,
    seed: int = 0,
    teacher: Path | str | None = None,
) -> Labeling:
    """Like `label`, from painted frames that have already been read.

    Raises:
        InputError, ConfigError, CheckpointError: like `label`.
    """
    features, loaded = features or FrameFeatures.load(weights), head
    consulted = Teacher(features, Path(teacher)) if teacher is not None and loaded is None else None
    warn_of_misfits(found, source)
    parts = find_parts(source)
    if len(parts) > 1:
        names = ", ".join(frame_label(source, part.start) for part in parts[1:])
        log.info("%s: cuts before frame %s; nothing is followed across them", source.name, names)
    by_index = {item.index: item for item in found}
    if loaded is not None:
        _check_head_knows(loaded, found)
        heads = [loaded] * len(parts)
        return Labeling(source, parts, by_index, heads, loaded, output_table(known), features, painted_table=known)
    painted_table, known = known, output_table(known)
    teach = _Trainer(source, known, features, seed, consulted)
    everything = teach(found, range(parts[-1].stop))
    heads = []
    for part in parts:
        own = [item for item in found if item.index in part]
        if not own:
            log.warning(
                "%s: no frame of the scene from %s to %s is painted; its labels come from what the other scenes show",
                source.name,
                frame_label(source, part.start),
                frame_label(source, part.stop - 1),
            )
        heads.append(everything if not own or len(own) == len(found) else teach(own, part))
    file = consulted.file if consulted else None
    return Labeling(source, parts, by_index, heads, everything, known, features, painted_table=painted_table, teacher=file)


def _check_head_knows(head: TrainedHead, painted: Sequence[PaintedFrame]) -> None:
    unknown = sorted(set(present_classes(painted)) - set(head.classes))
    if unknown:
        raise InputError(
            f"{painted[0].name}: the head has not learned {head.table.names[unknown[0]]}",
            hint="leave out the saved head to train one on these frames",
        )


@dataclass(frozen=True)
class _Trainer:
    """Trains heads on painted frames of a clip."""

    source: FrameSource
    table: LabelTable
    features: FrameFeatures
    seed: int
    teacher: Teacher | None

    def __call__(self, painted: Sequence[PaintedFrame], scene: range) -> TrainedHead:
        frames = {item.index: (self.source.read(item.index, item.index + 1)[0].pixels, item.classes) for item in painted}
        lessons = self.teacher.lessons(frames, self.source, scene, self.table, self.seed) if self.teacher else ()
        return train_head(list(frames.values()), self.table, self.features, seed=self.seed, lessons=lessons)


class _PartLabeler:
    """Labels the frames of one scene, in order."""

    def __init__(self, labeling: Labeling, part: range, head: TrainedHead) -> None:
        self._labeling, self._part, self._head = labeling, part, head
        height, width = work_size(labeling.source.size)
        self._size = height // 2, width // 2
        self._motion = MotionEstimator(self._size)
        numbers = np.full(labeling.table.num_classes + 1, -1, np.int64)
        numbers[list(head.classes)] = np.arange(len(head.classes))
        self._numbers = numbers
        self._paint = Evidence.nothing(len(head.classes), self._size)
        self._answers = Evidence.nothing(len(head.classes), self._size)
        self._previous: Tensor | None = None
        self._from_behind: dict[int, tuple[np.ndarray, np.ndarray]] = {}
        self._steps: dict[int, Step] = {}
        self._painted = [index for index in sorted(labeling.painted) if index in part]
        self._view = functools.lru_cache(1)(self._painted_view)

    @torch.inference_mode()
    def label(self, index: int, frame: Frame) -> LabeledFrame:
        """Label the next frame of the scene."""
        image = to_work_size(frame.pixels)
        small = self._motion.reduced(image)
        if self._previous is not None:
            step = self._steps.pop(index - 1, None)
            flow, back = self._both(step or self._motion.between(self._previous, small))
            visible = self._visible(small, self._previous, back, flow)
            self._paint = self._paint.moved(back, visible, _PAINT_FADING)
            self._answers = self._answers.moved(back, visible, _ANSWER_FADING)
            motion: np.ndarray | None = back[0].numpy()
        else:
            motion = None
        self._previous = small
        painted = self._labeling.painted.get(index)
        if painted is not None:
            self._paint = self._evidence(painted).plus(self._paint)
        self._look_back_from_next(index)
        shares = self._head.probabilities(image, self._labeling.features)
        answer = F.interpolate(shares, size=self._size, mode="bilinear", align_corners=False)
        self._answers = Evidence(answer, torch.ones(1, 1, *self._size)).plus(self._answers)
        known = self._answers.plus(self._paint)
        behind = self._from_behind.pop(index, None)
        if behind is not None:
            known = known.plus(Evidence.unpacked(behind, len(self._head.classes)))
        classes, confidence = self._decided(index, frame.pixels, self._head.settled(known.shares[0].numpy(), frame.pixels))
        return LabeledFrame(index, frame.pixels, classes, confidence, frame.pts, frame.duration, motion)

    def _decided(self, index: int, pixels: np.ndarray, shares: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """The class of each pixel, and the confidence in it. What was painted holds, for as long as it looks the same."""
        nearest = min(self._painted, key=lambda painted: abs(painted - index), default=None)
        stillness = None if nearest is None or nearest == index else self._view(nearest).compared(pixels)
        numbers, confidence = refine(stillness.weighed(shares, self._head.classes) if stillness else shares, pixels)
        classes = np.array(self._head.classes, np.int64)[numbers]
        if not stillness and nearest != index:
            return classes, confidence
        given = stillness.known(classes) if stillness else self._labeling.painted[index].classes
        return np.where(given >= 0, given, classes), np.where(given >= 0, np.float32(1), confidence)

    def _painted_view(self, index: int) -> PaintedView:
        source = self._labeling.source
        return PaintedView(source.read(index, index + 1)[0].pixels, self._labeling.painted[index].classes, work_size(source.size))

    @staticmethod
    def _both(step: Step) -> tuple[Tensor, Tensor]:
        return step.forward.float(), step.backward.float()

    def _visible(self, now: Tensor, then: Tensor, flow: Tensor, back: Tensor) -> Tensor:
        """How far each pixel of `now` is found in `then` along `flow`, from 0 to 1."""
        trusted = trust(flow, back)
        return trusted * sameness(now, then, flow, _SAME) if self._head.checks_colors else trusted

    def _evidence(self, painted: PaintedFrame) -> Evidence:
        return Evidence.painted(self._numbers[painted.classes], len(self._head.classes), self._size, _PAINT_WEIGHT)

    def _look_back_from_next(self, index: int) -> None:
        """When the next painted frame comes within reach, follow it back to here, and keep its evidence on the frames between."""
        later = next((painted for painted in self._painted if painted > index), None)
        earlier = max((painted for painted in self._painted if painted <= index), default=self._part.start - 1)
        if later is None or index != max(earlier, self._part.start, later - _REACH) or index + (index in self._painted) >= later:
            return
        evidence = self._evidence(self._labeling.painted[later])
        following: Tensor | None = None
        for stop in range(later + 1, index, -_CHUNK):
            first = max(index, stop - _CHUNK)
            chunk = [self._motion.reduced(to_work_size(frame.pixels)) for frame in self._labeling.source.read(first, stop)]
            for place, small in zip(reversed(range(first, stop)), reversed(chunk), strict=True):
                if following is not None:
                    step = self._motion.between(small, following)
                    self._steps[place] = step.packed()
                    visible = self._visible(small, following, step.forward, step.backward)
                    evidence = evidence.moved(step.forward, visible, _PAINT_FADING)
                    if place not in self._labeling.painted:
                        self._from_behind[place] = evidence.packed()
                following = small
