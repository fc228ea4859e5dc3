"""Distances in masks, and labels that are found nearby."""

from __future__ import annotations

import functools
import operator

import cv2
import numpy as np

from vidgen.kernels.arrays import ArrayKernel
from vidgen.kernels.language import (
    BYTE,
    FLOAT,
    LANES,
    Array,
    Span,
    Value,
    Variable,
    joined,
    loop,
    minimum,
    require_shape,
    value,
    where,
)

_FAR = float(np.finfo(np.float32).max)
_STEPS = {3: (0.955, 1.3693), 5: (1.0, 1.4, 2.1969)}
"""OpenCV's lengths of a straight step, a diagonal one and a knight's move, by the side of the window."""
_REACH = 2
_BYTES = 32


def depths(mask: np.ndarray, window: int) -> np.ndarray:
    """`cv2.distanceTransform` of bool [H,W] with `DIST_L2` and a window of 3 or 5."""
    height, width = mask.shape
    padded = cv2.copyMakeBorder(mask.view(np.uint8), 0, 0, 0, -width % LANES, cv2.BORDER_CONSTANT, value=(1,))
    result = np.empty((height + 2 * _REACH, padded.shape[1] + 2 * LANES), np.float32)
    _chamfer(padded, result, window=window)
    return result[_REACH:-_REACH, LANES : LANES + width]


def has_nearby(one: np.ndarray, other: np.ndarray) -> np.ndarray:
    """Where each of two label maps, uint8 [h,w], has the label of the other within two pixels; bool [h,w]."""
    height, width = one.shape
    margins = _REACH, _REACH, _REACH, _REACH + -width % _BYTES
    result = np.empty((height, width + -width % _BYTES), np.uint8)
    _nearby(*(cv2.copyMakeBorder(each, *margins, cv2.BORDER_REPLICATE) for each in (one, other)), result)
    return result[:, :width].view(bool)


@ArrayKernel
def _chamfer(mask: Array, result: Array, *, window: int) -> None:
    """Source: Borgefors, "Distance Transformations in Digital Images", 1986; the steps along a row are a prefix scan."""
    (height, width), (straight, diagonal, *knight), far = mask.shape, _STEPS[window], value(_FAR, FLOAT, LANES)
    moves = [([(1, 0)], straight), ([(1, -1), (1, 1)], diagonal), *(([(1, -2), (1, 2), (2, -1), (2, 1)], each) for each in knight)]
    for row in loop(height + 2 * _REACH):
        for start in loop(result.shape[1], step=LANES):
            result[row, Span(start)] = far
    for sign in (1, -1):
        order = list(range(LANES))[::sign]
        ramp = (Span(0).places().pick(*order) + 1) * straight
        for y in loop(height):
            row, carried = _REACH + (y if sign > 0 else height - 1 - y), Variable(far)
            for x in loop(width, step=LANES):
                span = Span(LANES + (x if sign > 0 else width - LANES - x))
                least = where(mask[y, Span(x)].equals(0), 0.0, far) if sign > 0 else result[row, span]
                for places, length in moves:
                    nearest = functools.reduce(minimum, (result[row - sign * dy, span.shifted(dx)] for dy, dx in places))
                    least = minimum(least, nearest + length)
                for shift in (1, 2, 4):
                    least = minimum(least, _shifted(least, far, sign * shift) + shift * straight)
                result[row, span] = least = minimum(least, carried.value + ramp)
                carried.value = least.pick(*[order[-1]] * LANES)


def _shifted(vector: Value, filling: Value, distance: int) -> Value:
    return joined(vector, filling).pick(*(lane if 0 <= lane < LANES else LANES for lane in range(-distance, LANES - distance)))


@ArrayKernel
def _nearby(one: Array, other: Array, result: Array) -> None:
    require_shape(other, *one.shape)
    window = range(2 * _REACH + 1)
    for row in loop(result.shape[0]):
        for start in loop(result.shape[1], step=_BYTES):
            span, found = Span(start, _BYTES), []
            for own, searched in ((one, other), (other, one)):
                wanted = own[row + _REACH, span.shifted(_REACH)]
                matches = (searched[row + dy, span.shifted(dx)].equals(wanted) for dy in window for dx in window)
                found.append(functools.reduce(operator.or_, matches))
            result[row, span] = (found[0] & found[1]).to(BYTE)
