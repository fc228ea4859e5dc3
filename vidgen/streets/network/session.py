"""The session of `street-hd`: it paints vehicles, and passes the network's frames through the renderer's lighting."""

from __future__ import annotations

import itertools
import math
from collections import deque
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import cv2
import numpy as np
import torch

from vidgen.inference import pipeline
from vidgen.inference.backends.pytorch import TorchBackend
from vidgen.inference.paints import check_hits
from vidgen.inference.session import Arrays, Session, fit
from vidgen.media.frames import Frame
from vidgen.media.imaging.conditions import resize_image
from vidgen.models.vid2vid.generators.street_hd.steps import Scene, StreetSteps

if TYPE_CHECKING:
    from vidgen.streets.canvas import PaintedCanvas
    from vidgen.streets.drawing.drawing import Drawing
    from vidgen.streets.network.canvas import NetworkCanvas

_FPS_LIMITS = (1.0, 120.0)
_FRAMES_AHEAD = 1
"""By which lighting may lead the writing. Each frame that waits takes memory."""


class NetworkSession(Session):
    """See the module.

    Args:
        new_canvas: None if the frames get no light, no weather and no ground truth.

    Attributes:
        canvases: receives that of each frame of `steps`, unless it is None.
    """

    _backend: TorchBackend

    def __init__(self, *arguments: Any, fps: float, new_canvas: Callable[[], NetworkCanvas] | None, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.canvases: deque[PaintedCanvas] | None = None
        self._fps, self._new_canvas = fps, new_canvas
        self.reset()

    def reset(self) -> None:
        super().reset()
        self._canvas = self._new_canvas and self._new_canvas()
        self._numbers = itertools.count()
        self._steps: StreetSteps | None = None

    def set_frame_rate(self, fps: float) -> None:
        self._fps = float(np.clip(fps, *_FPS_LIMITS))
        if self._steps is not None:
            self._steps.interval_s = 1 / self._fps

    def draw(self, arrays: Arrays) -> np.ndarray:
        steps = self._started(look_ahead=0)
        return self._lit(self._described(*self._backend.step_of(steps, self._condition(arrays), self._seed)))

    def steps(self, look_ahead_seconds: float | None, fps: float) -> pipeline.Steps:
        self.set_frame_rate(fps)
        steps = self._started(_frames_in(look_ahead_seconds or 0, fps))
        lead = _FRAMES_AHEAD if self._canvas is not None and self._backend.num_threads > 1 else 0
        return [
            pipeline.each(self._condition),
            *self._backend.deciding(steps, self._seed),
            *self._backend.drawing(steps, self._described),
            pipeline.each(self._lit, lead=lead),
        ]

    def scenes(self, conditions: Iterator[Arrays], look_ahead_seconds: float, fps: float) -> Generator[Scene]:
        """Decide what the frames of a video show, without drawing them."""
        self.set_frame_rate(fps)
        steps = self._started(_frames_in(look_ahead_seconds, fps))
        return pipeline.run([pipeline.each(self._condition), *self._backend.deciding(steps, self._seed)], conditions)

    def prime(self, main: np.ndarray | Frame | Arrays, known: Sequence[np.ndarray], /, **further: np.ndarray | Frame) -> np.ndarray:
        """Show the last known frame. The street does not continue it, since it is a scene of its own."""
        return resize_image(known[-1], self.size)

    def _started(self, look_ahead: int) -> StreetSteps:
        if self._steps is None:
            steps = self._backend.translator.steps(look_ahead, self._fps)
            assert isinstance(steps, StreetSteps)
            self._steps = steps
        self._steps.look_ahead = look_ahead
        return self._steps

    def _described(self, frame: np.ndarray, report: Mapping[str, Any]) -> np.ndarray | Drawing:
        check_hits(self.strokes, next(self._numbers), report)
        pixels = cv2.merge([cv2.convertScaleAbs(plane, alpha=127.5, beta=127.5) for plane in frame])  # it lies in -1..1
        if self._canvas is None:
            return fit(pixels, self.work_size, self.size)
        with torch.inference_mode(), torch.autocast(self._backend.runtime.device.type, enabled=False):
            return self._canvas.describe(report["shown"], fit(pixels, self.work_size, self.work_size), 1 / self._fps)

    def _lit(self, drawn: np.ndarray | Drawing) -> np.ndarray:
        if isinstance(drawn, np.ndarray):
            return drawn
        assert self._canvas is not None
        canvas = self._canvas.light(drawn)
        if self.canvases is not None:
            self.canvases.append(canvas)
        return fit(canvas.finish(canvas.image), self.work_size, self.size)


def _frames_in(seconds: float, fps: float) -> int:
    return math.floor(round(seconds * fps, 6))  # a whole number of frames must not be rounded down
