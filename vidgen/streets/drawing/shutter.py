"""Motion blur. Photos are sharp everywhere, but a camera smears what rushes past it, such as the road in front of the car."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.streets.coordinates import grid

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
    indices = grid(*flow.shape[:2])[: len(smear)] * smear.shape[1] - 0.5
    pixels = cv2.cvtColor(image[rows], cv2.COLOR_RGB2RGBA)  # OpenCV samples four channels twice as fast as three
    for share in (1 / 4, 1 / 8):  # each pass doubles the samples
        before, after = (
            cv2.remap(pixels, cv2.scaleAdd(smear, time, indices), None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)  # type: ignore[call-overload]
            for time in (share, -share)
        )
        pixels = cv2.addWeighted(before, 0.5, after, 0.5, 0)
    image[rows] = cv2.cvtColor(pixels, cv2.COLOR_RGBA2RGB)
