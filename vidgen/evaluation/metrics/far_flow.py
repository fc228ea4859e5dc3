"""Optical flow that reaches the large motion of video with few frames per second.

A coarse-to-fine search loses motion beyond about a tenth of the frame. Phase correlation (Kuglin and Hines, 1975) finds the shift
of a pan at any distance, and a second search starts from there. It runs only if the bare shift already fits part of the frame
better than the first flow does, so slow video costs no more than one search.
"""

import cv2
import numpy as np

from flow.dis import DisSearch
from vidgen.media.imaging.motion import warp

MIN_SHIFT_PIXELS = 8
"""The first search does not lose a smaller shift."""
MIN_PEAK = 5.0
"""Standard deviations of the correlation of unrelated images, whose highest value is about four."""
MIN_RESCUED_AREA = 0.02
"""Share of the frame that the bare shift must fit better."""
_REDUCTION = 4
"""Of the images in which the shift is found, and in which flows are compared."""
_WINDOW = (5, 5)
"""Reduced pixels, over which a flow is judged."""
_CLEARLY_BETTER = 0.7
"""Ratio of two errors."""
_TINY = 1e-6


def far_flow(here: np.ndarray, there: np.ndarray, search: DisSearch) -> np.ndarray:
    """Estimate the flow from one gray image, uint8 [H,W], into another: float32 [H,W,2], in pixels."""
    near = search(here, there)
    shift = _large_shift(here, there)
    if shift is None:
        return near
    shifted = warp(there, np.full_like(near, shift))
    near_error = _error(here, warp(there, near))
    if np.mean(_error(here, shifted) < _CLEARLY_BETTER * near_error) < MIN_RESCUED_AREA:
        return near
    far = search(here, shifted) + shift
    is_better = _error(here, warp(there, far)) < near_error
    takes_far = cv2.resize(cv2.medianBlur(is_better.view(np.uint8), 5), here.shape[::-1], interpolation=cv2.INTER_NEAREST)
    return np.where(takes_far[..., None], far, near)


def _reduced(image: np.ndarray) -> np.ndarray:
    return cv2.resize(image, None, fx=1 / _REDUCTION, fy=1 / _REDUCTION, interpolation=cv2.INTER_AREA).astype(np.float32)


def _large_shift(here: np.ndarray, there: np.ndarray) -> np.ndarray | None:
    """Find a large (dx, dy), in whole pixels, by which part of the picture moves; None if none stands out.

    Small shifts are passed over, because a caption, or a subject that the camera follows, may stand out more than the scene.
    """
    images = _reduced(here), _reduced(there)
    size = images[0].shape
    window = cv2.createHanningWindow(size[::-1], cv2.CV_32F) ** 0.5
    first, second = (np.fft.rfft2((image - image.mean()) * window) for image in images)
    cross = second * first.conj()
    correlation = np.fft.fftshift(np.fft.irfft2(cross / (np.abs(cross) + _TINY), size))
    shifts = _REDUCTION * (np.indices(size) - np.reshape(size, (2, 1, 1)) // 2)[::-1]
    correlation[np.hypot(*shifts) <= MIN_SHIFT_PIXELS] = 0
    row, column = divmod(int(correlation.argmax()), size[1])
    if correlation[row, column] < MIN_PEAK / np.sqrt(correlation.size):
        return None
    around = np.s_[max(row - 1, 0) : row + 2, max(column - 1, 0) : column + 2]
    weights = correlation[around].clip(0)
    return np.rint([np.average(axis[around], weights=weights) for axis in shifts]).astype(np.float32)


def _error(here: np.ndarray, warped: np.ndarray) -> np.ndarray:
    """Measure how badly two images fit around each reduced pixel, whatever their light."""
    change = _reduced(here) - _reduced(warped)
    return cv2.blur(np.abs(change - cv2.blur(change, _WINDOW)), _WINDOW)
