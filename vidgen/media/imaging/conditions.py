"""Input maps made from images, and changes of size that keep images smooth and labels exact."""

import functools

import cv2
import numpy as np

from vidgen.system import blas

_SAME_ASPECT = 1.02
_CORRECTIONS, _BLOCK = 4, 32


def canny_edges(pixels: np.ndarray, low: float = 100, high: float = 200, blur: float = 0) -> np.ndarray:
    """Edges of an image: uint8 [H,W,3] RGB to uint8 [H,W], 255 on edges and 0 elsewhere.

    `low` and `high` are the hysteresis thresholds on the L2 norm of the Sobel gradient of the gray image, which is first
    smoothed by a Gaussian of `blur` pixels (0 for none).
    Source: Canny, A Computational Approach to Edge Detection, 1986.
    """
    gray = cv2.cvtColor(pixels, cv2.COLOR_RGB2GRAY)
    if blur:
        gray = cv2.GaussianBlur(gray, (0, 0), blur)
    return cv2.Canny(gray, low, high, L2gradient=True)


def resize_image(pixels: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """An image uint8 [H,W,3] at `size` (height, width): area averages to shrink, bicubic to enlarge."""
    height, width = size
    smallest = min(height, pixels.shape[0]), min(width, pixels.shape[1])
    if smallest not in (tuple(size), pixels.shape[:2]):  # OpenCV only averages if neither side grows
        pixels = resize_image(pixels, smallest)
    shrinks = height * width < pixels.shape[0] * pixels.shape[1]
    return cv2.resize(pixels, (width, height), interpolation=cv2.INTER_AREA if shrinks else cv2.INTER_CUBIC)


def enlarge_generated(pixels: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """A generated image uint8 [H,W,3] at a larger `size` (height, width), without losing detail.

    Bicubic, then corrected until area averages reproduce the generated image: a filter alone, even Lanczos, loses a tenth of the
    fine detail. Other images are only resized, since the correction would amplify their noise and compression blocks. Source:
    Irani and Peleg, "Improving Resolution by Image Registration", 1991, for one image.
    """
    corrected = generated = np.stack(cv2.split(pixels), dtype=np.float32)
    with blas.one_thread():
        for _ in range(_CORRECTIONS):  # all steps are linear, so the corrections add up at the small size
            across = _there_and_back(corrected.swapaxes(1, 2), size[1])
            corrected = corrected + (generated - _there_and_back(across.swapaxes(1, 2), size[0]))
    enlarged = cv2.resize(cv2.merge(list(corrected)), size[::-1], interpolation=cv2.INTER_CUBIC)
    return cv2.convertScaleAbs(np.maximum(enlarged, 0, out=enlarged))  # rounds and saturates


def _there_and_back(planes: np.ndarray, height: int) -> np.ndarray:
    """The area averages of a bicubic enlargement of planes [C,h,w] to this height."""
    if height == planes.shape[1]:
        return planes
    result = np.empty(planes.shape, np.float32)
    for targets, sources, block in _blocks(planes.shape[1], height):
        np.matmul(block, planes[:, sources], out=result[:, targets])
    return result


@functools.lru_cache(8)
def _blocks(length: int, enlarged: int) -> list[tuple[slice, slice, np.ndarray]]:
    """The matrix of that step, in pieces along its diagonal: their rows, their columns and their values."""
    there = cv2.resize(np.eye(length, dtype=np.float32), (length, enlarged), interpolation=cv2.INTER_CUBIC)
    matrix, blocks = cv2.resize(there, (length, length), interpolation=cv2.INTER_AREA), []
    for start in range(0, length, _BLOCK):
        rows = slice(start, start + _BLOCK)
        used = np.flatnonzero(matrix[rows].any(axis=0))
        columns = slice(used[0], used[-1] + 1)
        blocks.append((rows, columns, matrix[rows, columns].copy()))
    return blocks


def resize_labels(labels: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Labels [H,W] or [H,W,3] of any dtype at `size` (height, width); nearest neighbor, never a blend."""
    if labels.shape[:2] == size:
        return labels.copy()
    rows, columns = (((np.arange(new) + 0.5) * old / new).astype(int) for old, new in zip(labels.shape[:2], size, strict=True))
    return labels.take(rows, axis=0).take(columns, axis=1)


def pad_to_multiple(array: np.ndarray, multiple: int) -> np.ndarray:
    """[..., H, W] grown to the right and below, by repeating its edge, until both sides are multiples of `multiple`."""
    height, width = array.shape[-2:]
    if not height % multiple and not width % multiple:
        return np.ascontiguousarray(array)
    margins = ((0, 0),) * (array.ndim - 2) + ((0, -height % multiple), (0, -width % multiple))
    return np.pad(array, margins, mode="edge")


def middle_of_aspect(size: tuple[int, int], wanted: tuple[int, int]) -> tuple[slice, slice]:
    """Rows and columns of the largest part in the middle of an image of `size` that has the aspect of `wanted` (height, width).

    Aspects that differ by less than 2 percent, as by rounding to multiples, count as equal.
    """
    height, width = size
    factor = (width * wanted[0]) / (height * wanted[1])
    if max(factor, 1 / factor) >= _SAME_ASPECT:
        height, width = (height, max(1, round(width / factor))) if factor > 1 else (max(1, round(height * factor)), width)
    top, left = (size[0] - height) // 2, (size[1] - width) // 2
    return slice(top, top + height), slice(left, left + width)


def is_same_shape(size: tuple[int, ...], other: tuple[int, ...]) -> bool:
    """Whether two sizes, (height, width) first, have the same aspect ratio within 5 %."""
    return abs(size[1] * other[0] / size[0] / other[1] - 1) < 0.05
