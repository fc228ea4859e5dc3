"""Labels of a scene from a head, steadied by motion.

The painted labels and the head's own answers follow the flow as far as it can be trusted. They are combined by weight on a small
grid, then enlarged along the edges of the frame.
"""

import functools
from collections.abc import Mapping

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.labeling.head import FrameFeatures, TrainedHead, to_work_size, work_size
from vidgen.labeling.motion import Evidence, MotionEstimator, Step, flow_confidence, sameness
from vidgen.labeling.painted import PaintedFrame
from vidgen.labeling.refine import refine
from vidgen.labeling.stillness import PaintedView
from vidgen.labeling.writing import LabeledFrame
from vidgen.media.frames import Frame, FrameSource

_PAINT_WEIGHT, _PAINT_FADING = 20.0, 0.95
_ANSWER_FADING = 0.8
_SAME = 0.12
"""Difference of colors, in -1..1, at which a tracked pixel is taken for something else, such as what a subject has uncovered."""
_REACH = 100
"""Number of frames over which a painted frame is followed backward: by then it counts at most a fifth of the head's answer."""
_SURE = 0.9
"""The score of a class is the share of its pixels that have this confidence."""
_CHUNK = 16


class SceneLabeler:
    """Labels the frames of one scene, in order."""

    def __init__(
        self, source: FrameSource, part: range, painted: Mapping[int, PaintedFrame], head: TrainedHead, features: FrameFeatures
    ) -> None:
        self._source, self._part, self._maps, self._head, self._features = source, part, painted, head, features
        height, width = work_size(source.size)
        self._size = height // 2, width // 2
        self._motion = MotionEstimator(self._size)
        numbers = np.full(head.table.num_classes + 1, -1, np.int64)
        numbers[list(head.classes)] = np.arange(len(head.classes))
        self._numbers = numbers
        self._paint = Evidence.nothing(len(head.classes), self._size)
        self._answers = Evidence.nothing(len(head.classes), self._size)
        self._previous: Tensor | None = None
        self._from_behind: dict[int, tuple[np.ndarray, np.ndarray]] = {}
        self._steps: dict[int, Step] = {}
        self._painted = [index for index in sorted(painted) if index in part]
        self._view = functools.lru_cache(1)(self._painted_view)

    @torch.inference_mode()
    def label(self, index: int, frame: Frame) -> LabeledFrame:
        """Label the next frame of the scene."""
        image = to_work_size(frame.pixels)
        small = self._motion.reduced(image)
        if self._previous is not None:
            step = self._steps.pop(index - 1, None) or self._motion.between(self._previous, small)
            flow, back = step.forward.float(), step.backward.float()
            visible = self._visible(small, self._previous, back, flow)
            self._paint = self._paint.moved(back, visible, _PAINT_FADING)
            self._answers = self._answers.moved(back, visible, _ANSWER_FADING)
            motion: np.ndarray | None = back[0].numpy()
        else:
            motion = None
        self._previous = small
        painted = self._maps.get(index)
        if painted is not None:
            self._paint = self._evidence(painted).plus(self._paint)
        self._look_back_from_next(index)
        shares = self._head.probabilities(image, self._features)
        answer = F.interpolate(shares, size=self._size, mode="bilinear", align_corners=False)
        self._answers = Evidence(answer, torch.ones(1, 1, *self._size)).plus(self._answers)
        known = self._answers.plus(self._paint)
        behind = self._from_behind.pop(index, None)
        if behind is not None:
            known = known.plus(Evidence.unpacked(behind, len(self._head.classes)))
        classes, confidence = self._decided(index, frame.pixels, self._head.settled(known.shares[0].numpy(), frame.pixels))
        sizes, sure = np.bincount(classes.ravel()), np.bincount(classes.ravel(), (confidence > _SURE).ravel())
        scores = {number: float(sure[number] / sizes[number]) for number in np.flatnonzero(sizes).tolist()}
        return LabeledFrame(index, frame.pixels, classes, confidence, frame.pts, frame.duration, motion, scores)

    def _decided(self, index: int, pixels: np.ndarray, shares: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """The class of each pixel, and the confidence in it. What was painted holds, for as long as it looks the same."""
        nearest = min(self._painted, key=lambda painted: abs(painted - index), default=None)
        stillness = None if nearest is None or nearest == index else self._view(nearest).compared(pixels)
        numbers, confidence = refine(stillness.weighed(shares, self._head.classes) if stillness else shares, pixels)
        classes = np.array(self._head.classes, np.int64)[numbers]
        if not stillness and nearest != index:
            return classes, confidence
        given = stillness.known(classes) if stillness else self._maps[index].classes
        return np.where(given >= 0, given, classes), np.where(given >= 0, np.float32(1), confidence)

    def _painted_view(self, index: int) -> PaintedView:
        source = self._source
        return PaintedView(source.read(index, index + 1)[0].pixels, self._maps[index].classes, work_size(source.size))

    def _visible(self, now: Tensor, then: Tensor, flow: Tensor, back: Tensor) -> Tensor:
        """How far each pixel of `now` is found in `then` along `flow`, from 0 to 1."""
        trusted = flow_confidence(flow, back)
        return trusted * sameness(now, then, flow, _SAME) if self._head.checks_colors else trusted

    def _evidence(self, painted: PaintedFrame) -> Evidence:
        return Evidence.painted(self._numbers[painted.classes], len(self._head.classes), self._size, _PAINT_WEIGHT)

    def _look_back_from_next(self, index: int) -> None:
        """When the next painted frame comes within reach, follow it back to here, and keep its evidence on the frames between."""
        later = next((painted for painted in self._painted if painted > index), None)
        earlier = max((painted for painted in self._painted if painted <= index), default=self._part.start - 1)
        if later is None or index != max(earlier, self._part.start, later - _REACH) or index + (index in self._painted) >= later:
            return
        evidence = self._evidence(self._maps[later])
        following: Tensor | None = None
        for stop in range(later + 1, index, -_CHUNK):
            first = max(index, stop - _CHUNK)
            chunk = [self._motion.reduced(to_work_size(frame.pixels)) for frame in self._source.read(first, stop)]
            for place, small in zip(reversed(range(first, stop)), reversed(chunk), strict=True):
                if following is not None:
                    step = self._motion.between(small, following)
                    self._steps[place] = step.packed()
                    visible = self._visible(small, following, step.forward, step.backward)
                    evidence = evidence.moved(step.forward, visible, _PAINT_FADING)
                    if place not in self._maps:
                        self._from_behind[place] = evidence.packed()
                following = small
