"""Motion blur. Photos are sharp everywhere, but a camera smears what rushes past it, such as the road in front of the car."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.motion import warp

_EXPOSURE = 0.2
"""Share of the time between two frames for which the shutter is open: 1/100 s at 20 frames a second."""
_ONSET = 0.5
"""Share of the ground's rows over which it reaches its strength, so that a turn shows no seam at the horizon."""
_MIN_SMEAR_PX = 1.0
"""Rows in which nothing is smeared this far stay as they are."""


def expose(image: np.ndarray, flow: np.ndarray, first_row: int) -> None:
    """Blur the ground along its flow, by four samples within the exposure. The blur sets in gradually from `first_row` on."""
    onset = np.linspace(0, 1 / _ONSET, max(0, len(image) - first_row), dtype=np.float32).clip(max=1)
    fastest_px = np.abs(flow[first_row:, :: max(1, flow.shape[1] // 16)]).max(axis=(1, 2), initial=0)
    is_fast = _EXPOSURE * onset * fastest_px >= _MIN_SMEAR_PX
    if not is_fast.any():
        return
    skipped = int(is_fast.argmax())
    rows = slice(first_row + skipped, None)
    smear = flow[rows] * (_EXPOSURE * onset[skipped:, None, None])
    for share in (1 / 4, 1 / 8):  # each pass doubles the samples
        image[rows] = cv2.addWeighted(warp(image[rows], share * smear), 0.5, warp(image[rows], -share * smear), 0.5, 0)
