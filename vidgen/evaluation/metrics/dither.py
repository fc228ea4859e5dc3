"""Removes the ordered dither of a GIF, which is fixed to the screen and would pass for sticking texture."""

import cv2
import numpy as np

MAX_PALETTE = 256
PERIOD = 8
"""Pixels; the side of a Bayer matrix."""
MIN_PATTERN_LEVELS = 1.0
"""RMS of a pattern that is no chance."""
MIN_TILES = 64
_NUM_SAMPLES = 2000


def remove_ordered_dither(pixels: np.ndarray) -> np.ndarray:
    """Take the repeating pattern out of a frame with a palette, uint8 [H,W,3]; any other frame is returned as it is."""
    height, width = pixels.shape[:2]
    rows, columns = height // PERIOD, width // PERIOD
    if rows * columns < MIN_TILES or not _has_palette(pixels):
        return pixels
    values = pixels.astype(np.float32)
    detail = values - cv2.blur(values, (PERIOD, PERIOD))
    tiles = detail[: rows * PERIOD, : columns * PERIOD].reshape(rows, PERIOD, columns, PERIOD, 3)
    pattern = tiles.mean(axis=(0, 2))
    by_chance = tiles.std() / np.sqrt(rows * columns)
    if pattern.std() < MIN_PATTERN_LEVELS + 2 * by_chance:
        return pixels
    values -= np.tile(pattern, (rows + 1, columns + 1, 1))[:height, :width]
    # What is left is the error of rounding to the palette, which alternates from pixel to pixel.
    return np.rint(cv2.blur(values, (2, 2))).clip(0, 255).astype(np.uint8)


def _has_palette(pixels: np.ndarray) -> bool:
    """Tell whether a sample of a frame has as few colors as a GIF."""
    step = int((pixels.shape[0] * pixels.shape[1] / _NUM_SAMPLES) ** 0.5) | 1  # odd, to meet all places of the pattern
    codes = pixels[::step, ::step] @ np.array([1, 1 << 8, 1 << 16])
    return len(np.unique(codes)) <= MAX_PALETTE
