"""Tells how much of the change in paired video is fine detail, and how much is coarse color. Does not import torch.

Colorizing and relighting add no detail, but depend on what a region shows. In a reduced frame, a network sees more of that region.
Denoising and upscaling change only detail. Whatever else differs between their pairs is an accident, and must not be learned.
"""

from collections.abc import Iterable

import cv2
import numpy as np

from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.pixels import as_levels, to_sixteen_bits
from vidgen.types import Size

_LEAST_PIXEL_RATIO = 2
"""Frames with fewer times the pixels of the reduced size gain too little."""
_WIDER_VIEW_GAIN = 0.05
"""The share of the error left by tone curves that a network removes only with the wider view."""
_CURVE_DEGREE = 3
_LEAST_SINGULAR_VALUE = 1e-3
"""Relative to the largest. It keeps the fitted maps moderate for gray frames."""
_COARSE_PIXELS = 32
"""Means over cells of this side count as color, and the rest as detail."""
_SAME_COLOR_LEVELS = 2.0
_MOST_COARSE_SHARE, _LEAST_EXPOSURE_SHARE = 0.5, 0.01
"""Of the squared difference between inputs and targets."""


def gains_by_reducing(pairs: Iterable[tuple[np.ndarray, np.ndarray]], reduced_size: Size) -> bool:
    """Whether a wider view is likely to remove more error than the loss of fine changes adds.

    Args:
        pairs: inputs and targets, uint8 [H,W,3].
    """
    gain = loss = 0.0
    for given, target in pairs:
        if given.shape[0] * given.shape[1] < _LEAST_PIXEL_RATIO * reduced_size[0] * reduced_size[1]:
            return False
        colors, wanted = (resize_image(image, reduced_size).reshape(-1, 3) / 255 for image in (given, target))
        gain += _WIDER_VIEW_GAIN * _fit(colors, wanted, _CURVE_DEGREE)[1]
        loss += _lost_detail(given, target, _fit(colors, wanted, degree=1)[0][1:].T, reduced_size)
    return gain > loss


def have_same_colors(pairs: Iterable[tuple[np.ndarray, np.ndarray]]) -> bool:
    """Whether inputs and targets, [H,W,3] in 0..255, differ in nothing but detail."""
    return all(np.square(_coarse(_change(*pair))).mean() < _SAME_COLOR_LEVELS**2 for pair in pairs)


def differ_in_exposure(pairs: Iterable[tuple[np.ndarray, np.ndarray]]) -> bool:
    """Whether pairs differ mainly in detail, and besides in brightness by amounts that have little in common, unlike a grade's.

    That happens if a noisy photo and its clean partner are shot under lamps that flicker.
    """
    changes = (_change(*pair) for pair in pairs)
    measures = [(np.square(change).mean(), np.square(_coarse(change)).mean(), change.mean()) for change in changes]
    whole, coarse, offsets = np.transpose(measures)
    is_mainly_detail = coarse.mean() < _MOST_COARSE_SHARE * whole.mean()
    return bool(is_mainly_detail and offsets.var() > max(offsets.mean() ** 2, _LEAST_EXPOSURE_SHARE * whole.mean()))


def with_exposure_of(given: np.ndarray, target: np.ndarray) -> np.ndarray:
    """Return a target [H,W,3] with the coarse colors of its input. Each is uint8 or uint16."""
    levels = as_levels(target)
    coarse = cv2.resize(_coarse(_change(as_levels(given), levels)), target.shape[1::-1], interpolation=cv2.INTER_CUBIC)
    matched = (levels - coarse).clip(0, 255)
    return to_sixteen_bits(matched) if target.dtype == np.uint16 else matched.round().astype(target.dtype)


def _change(given: np.ndarray, target: np.ndarray) -> np.ndarray:
    return resize_image(target, (given.shape[0], given.shape[1])).astype(np.float32) - given


def _coarse(image: np.ndarray) -> np.ndarray:
    height, width = (max(1, side // _COARSE_PIXELS) for side in image.shape[:2])
    return resize_image(image, (height, width))


def _fit(colors: np.ndarray, wanted: np.ndarray, degree: int) -> tuple[np.ndarray, float]:
    """Map colors [P,3] to others by powers of their channels. Return the weights [1+3*degree,3], and the mean squared error."""
    terms = np.column_stack([np.ones(len(colors)), *(colors**power for power in range(1, degree + 1))])
    weights = np.linalg.lstsq(terms, wanted, rcond=_LEAST_SINGULAR_VALUE)[0]
    return weights, float(np.square(terms @ weights - wanted).mean())


def _lost_detail(given: np.ndarray, target: np.ndarray, color_map: np.ndarray, reduced_size: Size) -> float:
    """Return the mean squared error, for colors in 0..1, if all change beyond a linear map [3,3] is reduced and enlarged again.

    The generator loses less than this, since it also scales the detail.
    """
    change = target - cv2.transform(given.astype(np.float32), color_map)
    kept = cv2.resize(resize_image(change, reduced_size), change.shape[1::-1], interpolation=cv2.INTER_LINEAR)
    return cv2.norm(change, kept, cv2.NORM_L2SQR) / change.size / 255**2
