"""The four scores of a generated video that only count together, since a frozen or a blurred one is steady too."""

from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.evaluation import evaluate
from vidgen.evaluation.look import look_distance, look_tokens


class Scores(NamedTuple):
    """How a video compares with the real one.

    Attributes:
        motion: the share of the true motion, which is DIS's flow of the video projected on that of the real frames.
    """

    steadiness: float
    motion: float
    look_distance: float
    psnr: float


class Judge:
    """Scores videos against some real frames, uint8 [H,W,3] each.

    Args:
        counted: bool [H,W] for each frame, where its motion counts.
        look_stride: the look distance compares every so many frames.
    """

    def __init__(self, real: Sequence[np.ndarray], counted: Sequence[np.ndarray], look_stride: int = 1) -> None:
        self._real, self._counted, self._look_stride = real, np.stack(counted[1:]), look_stride
        self._flows = _flows(real)[self._counted]
        self._tokens = look_tokens(real[::look_stride])

    def __call__(self, frames: Sequence[np.ndarray]) -> Scores:
        report = evaluate(list(frames), metrics="frame_diff", findings=True, consistency=False, cache=None)
        return Scores(
            report.get("steadiness") or 0.0,
            float((_flows(frames)[self._counted] * self._flows).sum() / np.square(self._flows).sum()),
            look_distance(look_tokens(frames[:: self._look_stride]), self._tokens),
            float(np.mean([cv2.PSNR(*pair) for pair in zip(frames, self._real, strict=True)])),
        )


def _flows(frames: Sequence[np.ndarray]) -> np.ndarray:
    """Return the flow of each frame after the first into the one before, [T-1,H,W,2]."""
    engine = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    grays = (cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in frames)
    return np.stack([engine.calc(now, before, np.empty(0)) for before, now in pairwise(grays)])
