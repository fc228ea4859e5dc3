"""Operations on series of cells, arrays [T,h,w,...] such as the stacked `Changes` of a shot."""

import cv2
import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from vidgen.media.imaging.masks import without_small

WINDOW = 11
"""Frames over which a lasting fault is judged: about half a second."""


def length(vectors: np.ndarray) -> np.ndarray:
    """Along the last axis."""
    return np.sqrt(dot(vectors, vectors))


def dot(first: np.ndarray, second: np.ndarray) -> np.ndarray:
    """Along the last axis."""
    return np.einsum("...i,...i", first, second)


def frame_means(values: np.ndarray) -> np.ndarray:
    """[T,h,w,...] -> [T,1,1,...]."""
    return values.mean(axis=(1, 2), keepdims=True)


def frame_medians(values: np.ndarray, cells: np.ndarray | None = None) -> np.ndarray:
    """[T,h,w,...] -> [T,1,1,...]; or [T,h,w] -> [T,1,1] over some `cells`, which is 0 in frames without any."""
    if cells is None:
        return np.median(values, axis=(1, 2), keepdims=True)
    ordered = np.sort(np.where(cells, values, np.inf).reshape(len(values), -1), axis=1)
    counts = cells.sum(axis=(1, 2))
    middles = np.take_along_axis(ordered, np.column_stack([(counts - 1) // 2, counts // 2]), axis=1)
    return np.where(counts, middles.mean(axis=1), 0)[:, None, None]


def windows(values: np.ndarray) -> np.ndarray:
    """[T,...] -> [T,...,WINDOW]: the frames around each, or the first or last ones."""
    size = min(WINDOW, len(values))
    starts = (np.arange(len(values)) - size // 2).clip(0, len(values) - size)
    return sliding_window_view(values, size, axis=0)[starts]


def averaged(values: np.ndarray) -> np.ndarray:
    """The mean of the window around each frame."""
    return windows(values).mean(axis=-1)


def neighbors(values: np.ndarray, distance: int) -> tuple[np.ndarray, np.ndarray]:
    """The frames before and after each; the first and last stand for those beyond them."""
    frames = np.arange(len(values))
    return values.take(frames - distance, axis=0, mode="clip"), values.take(frames + distance, axis=0, mode="clip")


def largest_nearby(values: np.ndarray, num_cells: int) -> np.ndarray:
    """[T,h,w] -> the maximum within a distance, in the same frame."""
    square = np.ones((2 * num_cells + 1,) * 2, np.uint8)
    return np.stack([cv2.dilate(frame, square) for frame in values.astype(np.float32)])


def regions(cells: np.ndarray, min_area: float) -> np.ndarray:
    """bool [T,h,w] without the connected regions that cover less than a share of the frame."""
    return np.stack([without_small(frame, min_area * frame.size) for frame in cells])
