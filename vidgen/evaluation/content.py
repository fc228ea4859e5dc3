"""Follows what a video shows at all: whether it moves, has color, or is blank."""

import numpy as np

from vidgen.evaluation.fault_log import FaultLog
from vidgen.evaluation.metrics import detectors
from vidgen.evaluation.metrics.changes import Changes

MAX_BROKEN_FRAMES = 2
"""Between two cuts; no shot is that short."""
MAX_LEADER_SHARE = 0.25
"""Of a video, which may be blank before it begins."""
MOVED_LEVELS = 2.0
"""By which the mean of some cell changes in the course of a video that is no still image; noise averages out."""
COLOR_LEVELS = 1.5
"""By which the chroma of some cells differs, in a frame or from the first one, in a video that has color."""


class Content:
    """What the frames so far show.

    Attributes:
        moves, has_color: whether anything does.
        chroma_range: levels by which the cells of one frame differ in color, at most.
    """

    def __init__(self) -> None:
        self.moves = False
        self.has_color = False
        self.chroma_range = 0.0
        self._first_colors: np.ndarray | None = None

    def add(self, colors: np.ndarray) -> None:
        """Take the `Changes.color` of the next frame."""
        if self._first_colors is None:
            self._first_colors = colors
        self.moves |= bool(np.abs(colors - self._first_colors).max() > MOVED_LEVELS)
        self.has_color |= _chroma_range(np.concatenate([self._first_colors, colors])) > COLOR_LEVELS
        self.chroma_range = max(self.chroma_range, _chroma_range(colors))


def _chroma_range(colors: np.ndarray) -> float:
    """Levels by which cells [h,w,3] of Y, Cr and Cb differ in color."""
    return float(np.ptp(colors[..., 1:], axis=(0, 1)).max())


class Blanks:
    """Notes blank frames that arrive at once, unlike in a fade, and a long blank leader."""

    def __init__(self, log: FaultLog) -> None:
        self._log = log
        self._num_leading = 0
        self._since: int | None = None

    def add(self, frame: int, changes: Changes, previous: Changes | None) -> None:
        """Take the next frame."""
        if not detectors.is_blank(changes):
            if self._since is not None and frame - self._since > MAX_BROKEN_FRAMES:
                self._log.note_whole("blank_frames", self._since, frame)
            self._since = None
        elif self._num_leading == frame:
            self._num_leading += 1
        elif previous and not detectors.is_blank(previous) and detectors.is_sudden(changes, previous):
            self._since = frame

    def finish(self, num_frames: int, cuts: list[int]) -> None:
        """Note the blank frames at both ends of the video."""
        if self._since is not None:
            self._log.note_whole("blank_frames", self._since, num_frames)
        if self._num_leading > MAX_LEADER_SHARE * num_frames and self._num_leading in cuts:
            self._log.note_whole("blank_frames", 0, self._num_leading)
