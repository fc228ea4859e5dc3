"""Images side by side, each under a caption. Images are uint8 [H,W,3]."""

import math
from collections.abc import Sequence

import cv2
import numpy as np

_FONT = cv2.FONT_HERSHEY_SIMPLEX


def grid(panels: Sequence[np.ndarray], num_columns: int | None = None) -> np.ndarray:
    """Arrange images of one size in rows; by default in a square, or in one row if there are up to three."""
    if num_columns is None:
        num_columns = len(panels) if len(panels) <= 3 else math.ceil(math.sqrt(len(panels)))
    blank = np.zeros_like(panels[0])
    filled = [*panels, *[blank] * (-len(panels) % num_columns)]
    rows = [np.concatenate(filled[start : start + num_columns], axis=1) for start in range(0, len(filled), num_columns)]
    return np.concatenate(rows, axis=0)


def add_caption(pixels: np.ndarray, left: str, right: str = "") -> np.ndarray:
    """Add a dark strip above the image with text on the left and right."""
    height = max(18, pixels.shape[0] // 14 // 2 * 2)
    strip = np.full((height, pixels.shape[1], 3), 24, np.uint8)
    room = pixels.shape[1] // (2 if right else 1) - 8
    for text, at_right in ((left, False), (right, True)):
        scale = height / 36
        width = cv2.getTextSize(text, _FONT, scale, 1)[0][0]
        scale *= min(1.0, room / max(width, 1))
        width = cv2.getTextSize(text, _FONT, scale, 1)[0][0]
        x = pixels.shape[1] - width - 4 if at_right else 4
        cv2.putText(strip, text, (x, round(height * 0.7)), _FONT, scale, (240, 240, 240), 1, cv2.LINE_AA)
    return np.concatenate([strip, pixels])
