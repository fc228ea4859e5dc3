"""Pictures into which a video may collapse. Each is made of the last sound frame, uint8 [H,W,3], and random numbers."""

from collections.abc import Callable

import cv2
import numpy as np

Ruin = Callable[[np.ndarray, np.random.Generator], np.ndarray]


def _field(frame: np.ndarray, random: np.random.Generator, num_rows: int, num_channels: int = 3) -> np.ndarray:
    """Make smooth noise in 0..1 of the frame's size, with so many random values from top to bottom."""
    height, width = frame.shape[:2]
    values = random.random((num_rows, num_rows * width // height, num_channels), np.float32)
    return cv2.resize(values, (width, height), interpolation=cv2.INTER_CUBIC).reshape(height, width, -1)


def _between_colors(shares: np.ndarray, random: np.random.Generator) -> np.ndarray:
    return random.uniform(0, 120, 3) * (1 - shares) + random.uniform(100, 255, 3) * shares


def mush(frame: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """Colored blobs of one size, as a decoder makes them of noise."""
    return 255 * _field(frame, random, round(2 ** random.uniform(2, 6)))


def clouds(frame: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """Blobs of all sizes, in the frame's mean color."""
    return frame.mean(axis=(0, 1)) + sum(120 * (_field(frame, random, rows) - 0.5) for rows in (4, 9, 20, 45))


def snow(frame: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """White noise."""
    return random.normal(128, random.uniform(30, 80), frame.shape)


def stripes(frame: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """Wavy stripes of two colors, with a trace of the frame."""
    rows, columns = np.indices(frame.shape[:2])[..., None] / len(frame)
    angle = random.choice([0, np.pi / 2, random.uniform(0, np.pi)])
    phase = random.uniform(30, 150) * (rows * np.cos(angle) + columns * np.sin(angle)) + 3 * _field(frame, random, 4, 1)
    return 0.85 * _between_colors((1 + np.sin(phase)) / 2, random) + 0.15 * frame


def plain(frame: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """One color, often black."""
    return np.zeros_like(frame) + random.uniform(0, 255, 3) * random.integers(2)


def fog(frame: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """The frame, blurred until nothing can be recognized."""
    return cv2.GaussianBlur(frame, (0, 0), random.uniform(0.04, 0.1) * len(frame))


def feedback(frame: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """The frame, blurred and sharpened again and again until only patterns are left."""
    values, sigma = frame.astype(np.float32), random.uniform(0.006, 0.015) * len(frame)
    for _ in range(25):
        soft = cv2.GaussianBlur(values, (0, 0), sigma)
        values = (soft + 2 * (soft - cv2.GaussianBlur(soft, (0, 0), 2 * sigma))).clip(0, 255)
    return values


def blocks(frame: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """Small blocks of the frame in a random order."""
    side = max(round(random.uniform(0.02, 0.06) * len(frame)), 2)
    rows, columns = np.indices(frame.shape[:2])
    moves = random.integers(0, max(frame.shape), (2, *frame.shape[:2]))[:, rows // side, columns // side]
    return frame[(rows + moves[0]) % frame.shape[0], (columns + moves[1]) % frame.shape[1]]


def melt(frame: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """The frame, stirred like paint, and saturated."""
    places = np.indices(frame.shape[:2], np.float32)[::-1].transpose(1, 2, 0)
    places = places + len(frame) * random.uniform(0.4, 0.8) * (_field(frame, random, 12, 2) - 0.5)
    stirred = cv2.remap(frame, places.astype(np.float32), None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT)
    gray = stirred.mean(axis=2, keepdims=True)
    return gray + 2.5 * (stirred - gray)


def smear(frame: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """One row of the frame, drawn down over all of it."""
    return np.broadcast_to(frame[random.integers(len(frame))], frame.shape) + 60 * (_field(frame, random, 3) - 0.5)


RUINS: dict[str, Ruin] = {each.__name__: each for each in (mush, clouds, snow, stripes, plain, fog, feedback, blocks, melt, smear)}
