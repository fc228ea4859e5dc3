"""Relates the fine detail of a clip to that of its key frames. A correction of color or light only scales and tints it."""

from collections.abc import Iterable
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.media.color import to_uint8
from vidgen.media.imaging.conditions import resize_image

_DETAIL_PIXELS = 1.5
"""Detail is what a blur of this radius removes."""
_NUM_FITTED_PIXELS = 100_000
_RIDGE = 1e-3
_LEAST_KEPT_DETAIL = 0.8
"""In a correction, a linear map of the frames' detail explains at least this share of the variance of the key frames' detail."""


class DetailMap(NamedTuple):
    """The matrix, float32 [3,3], that brings the detail of frames closest to that of their key frames, and whether it fits."""

    matrix: np.ndarray
    is_correction: bool


def fit_detail(pairs: Iterable[tuple[np.ndarray, np.ndarray]]) -> DetailMap:
    """Fit the map to some frames and their key frames, uint8 [H,W,3] each. A ridge keeps it moderate for gray clips."""
    details = [(_detail(frame), _detail(key)) for frame, key in pairs]
    given, wanted = (np.concatenate(side, dtype=np.float64) for side in zip(*details, strict=True))
    products = given.T @ given
    ridge = _RIDGE * (products.trace() + 1) * np.eye(3)
    matrix = np.linalg.solve(products + ridge, given.T @ wanted).T
    unexplained = np.square(wanted - given @ matrix.T).sum()
    return DetailMap(matrix.astype(np.float32), bool(unexplained < (1 - _LEAST_KEPT_DETAIL) * np.square(wanted).sum()))


def at_size_of(frame: np.ndarray, key: np.ndarray) -> np.ndarray:
    """Resize a key frame, uint8 [h,w,3]. A small correction, as colorizers return it, gets its fine detail from the frame."""
    size = frame.shape[0], frame.shape[1]
    resized = resize_image(key, size)
    if key.size >= frame.size:
        return resized
    small = resize_image(frame, (key.shape[0], key.shape[1]))
    found = fit_detail([(small, key)])
    if not found.is_correction:
        return resized
    lacking = cv2.subtract(frame, resize_image(small, size), dtype=cv2.CV_32F)
    return to_uint8(resized + cv2.transform(lacking, found.matrix))


def _detail(image: np.ndarray) -> np.ndarray:
    """Return the fine detail at some pixels of an image, float32 [P,3]."""
    pixels = image.astype(np.float32)
    fine = (pixels - cv2.GaussianBlur(pixels, (0, 0), _DETAIL_PIXELS)).reshape(-1, 3)
    return fine[:: max(1, len(fine) // _NUM_FITTED_PIXELS) | 1].copy()  # an odd step meets all columns
