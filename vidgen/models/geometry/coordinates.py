"""The units of streets, and the homographies between them.

A *position* is (x, y) in frame widths from the top left corner, so that it means the same at any size. Variables that hold pixels
say so by ending in `_px`. Both count from corners: the middle of the first pixel is at 0.5 px.
"""

import functools

import cv2
import numpy as np

_IDENTITY = np.eye(3)
_MAX_REPEATS = 16
"""OpenCV mirrors an image once for each repetition, which never ends at the horizon of a plane."""
MAX_SAMPLES = 30_000
"""OpenCV samples no more points in one row."""


@functools.lru_cache(8)
def grid(height: int, width: int) -> np.ndarray:
    """The positions of all pixels, float32 [H,W,2]."""
    centers_px = np.stack(np.meshgrid(np.arange(width), np.arange(height)), axis=-1) + 0.5
    return (centers_px / width).astype(np.float32)


def sample(image: np.ndarray, positions: np.ndarray, interpolation: int = cv2.INTER_LINEAR) -> np.ndarray:
    """The values of an image at positions [h,w,2]. Its edges go on."""
    indices = (positions * image.shape[1] - 0.5).astype(np.float32)
    return cv2.remap(image, indices[..., 0], indices[..., 1], interpolation, borderMode=cv2.BORDER_REPLICATE)


def transformed(homography: np.ndarray, points: np.ndarray) -> np.ndarray:
    """Points [...,2] under a homography."""
    return cv2.perspectiveTransform(points.reshape(1, -1, 2), homography).reshape(points.shape)


def scaling(factors: float | np.ndarray, offset: float | np.ndarray = 0.0) -> np.ndarray:
    """The homography of factors * point + offset."""
    matrix = _IDENTITY.copy()
    matrix.ravel()[:5:4] = factors
    matrix[:2, 2] = offset
    return matrix


def warped(image: np.ndarray, into_image_px: np.ndarray, size: tuple[int, ...], interpolation: int, border: int) -> np.ndarray:
    """A view of an image, of `size` (height, width).

    Args:
        into_image_px: the homography from the pixels of the view to those of the image.
    """
    between_indices = scaling(1, -0.5) @ into_image_px @ scaling(1, 0.5)
    corners = between_indices @ [[0, 0, size[1], size[1]], [0, size[0], 0, size[0]], [1, 1, 1, 1]]
    limit_px = _MAX_REPEATS * max(image.shape[:2])
    if border != cv2.BORDER_CONSTANT and not (np.abs(corners[:2]) < limit_px * corners[2]).all():
        rows, columns = np.indices(size[:2], np.float32)
        x, y = cv2.split(transformed(between_indices, cv2.merge([columns, rows])).clip(-limit_px, limit_px))
        return cv2.remap(image, x, y, interpolation, borderMode=border)
    flags = interpolation | cv2.WARP_INVERSE_MAP
    return cv2.warpPerspective(image, between_indices, (int(size[1]), int(size[0])), flags=flags, borderMode=border)
