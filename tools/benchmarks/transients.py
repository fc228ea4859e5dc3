"""Transient content: what a frame shows that is nowhere nearby, neither shortly before nor shortly after.

A thing that comes into view is still there later, and a thing that leaves was there before. Only a thing that melts, blinks or is
on its way into something else matches neither. Patches are compared by DINOv2's last features, which hardly change with pose.
"""

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.evaluation.metrics.melting import distances_nearby

GAP_FRAMES = 2
"""How far before and after a frame its patches are looked for."""
SIDE_COLUMNS = 3
"""Of patches at the left and at the right, where things pass too quickly to be seen twice."""
NUM_WORST_FRAMES = 3


class TransientContent(NamedTuple):
    """The transient content of a clip.

    Attributes:
        maps: cosine distances [T,rows,columns], averaged over 3x3 patches. They are 0 at the sides, and in the first and the last
            `GAP_FRAMES` frames.
    """

    maps: np.ndarray

    @property
    def per_frame(self) -> np.ndarray:
        """The value of the worst place of each frame, [T]."""
        return self.maps.max(axis=(1, 2))

    @property
    def figure(self) -> float:
        """The mean of the worst frames. It grows with the length of a clip, so compare clips of the same length."""
        return float(np.sort(self.per_frame)[-NUM_WORST_FRAMES:].mean())

    def worst_place(self, frame: int) -> tuple[float, float]:
        """Return the center (x, y) of a frame's worst patch, in shares of the width and the height."""
        rows, columns = self.maps.shape[1:]
        row, column = divmod(int(self.maps[frame].argmax()), columns)
        return (column + 0.5) / columns, (row + 0.5) / rows


def transient_content(features: Sequence[np.ndarray]) -> TransientContent:
    """Measure a clip, given the features [rows,columns,C] of the patches of each frame, of length 1."""
    maps = np.zeros((len(features), *features[0].shape[:2]), np.float32)
    for index in range(GAP_FRAMES, len(features) - GAP_FRAMES):
        to_earlier = distances_nearby(features[index], features[index - GAP_FRAMES])
        to_later = distances_nearby(features[index], features[index + GAP_FRAMES])
        maps[index] = cv2.blur(np.minimum(to_earlier, to_later), (3, 3))
    maps[..., :SIDE_COLUMNS] = 0
    maps[..., -SIDE_COLUMNS:] = 0
    return TransientContent(maps)
