"""Thins ordinary footage to few frames per second, with and without faults, for the table `fast` of sensitivity.py.

Leaving out frames makes motion faster and adds no fault, so the right answers are known without raters.
"""

from typing import NamedTuple

import corrupt
import cv2
import numpy as np
from corrupt import Frames

CLIPS = (
    *(f"davis/{name}/clip.mp4" for name in ("bmx-trees", "camel", "car-shadow", "cows", "dog", "drift-straight")),
    *(f"davis/{name}/clip.mp4" for name in ("horsejump-high", "kite-surf", "parkour", "scooter-black")),
    *("video/drive.mp4", "video/cockatoo/clip.mp4", "roads/country/0050.mp4", "roads/country/1320.mp4"),
    *(f"steadiness/clean/{name}.mp4" for name in ("animation_sintel_temple_3", "fountain_walker", "phone_view", "sport_tennis")),
)
HELD_OUT = CLIPS[2::3]
"""They chose no setting."""
DAMAGED = CLIPS[::2]
FILMED_RATE = 24
"""About that of all clips."""
NUM_FRAMES = 16
FAULT_STRIDE = 3
SMALL_ROWS = 120
FAULTS = tuple(
    fault
    for fault in corrupt.FAULTS
    if fault.apply.__name__ in ("exposure", "blotches", "tint", "noise", "wobble", "overlay", "repeat", "drop", "pop")
)


class Thinning(NamedTuple):
    """A way to show a clip with fewer frames."""

    name: str
    stride: int
    is_small: bool = False
    is_gif: bool = False

    def apply(self, frames: Frames) -> Frames:
        """Return the frames that are left."""
        kept = frames[:: self.stride][:NUM_FRAMES]
        if not self.is_small:
            return kept
        size = 2 * round(SMALL_ROWS * kept.shape[2] / kept.shape[1] / 2), SMALL_ROWS
        return np.stack([cv2.resize(frame, size, interpolation=cv2.INTER_AREA) for frame in kept])


THINNINGS = (
    Thinning("every frame", 1),
    Thinning("every second frame", 2),
    Thinning("every third frame", 3),
    Thinning("every fourth frame", 4),
    Thinning(f"every third, {SMALL_ROWS} rows", 3, is_small=True),
    Thinning(f"every third, {SMALL_ROWS} rows, GIF", 3, is_small=True, is_gif=True),
)
