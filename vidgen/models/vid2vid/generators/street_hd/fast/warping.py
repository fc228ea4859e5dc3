"""The warped previous frame, from two kernels: one packs that frame into words, and one warps and clamps it."""

import numpy as np
import torch
from torch import Tensor

from vidgen.models.kernels import choice
from vidgen.models.kernels.formulas import Values, clamp, floor, jitable, maximum, minimum
from vidgen.models.kernels.loops import Kernel, require_shape
from vidgen.models.vid2vid.generators.street_hd import decoder

_BITS, _MAX_CHANNELS = 10, 3
_TOP = 2**_BITS - 1
_HALF_TOP = _TOP / 2
_TAPS = 4
_MARGIN = 4
"""The pixels by which the packed frame repeats its border, so that no tap leaves it."""
_SHARPNESS = -0.75
"""That of `warps.warp_bicubic`."""


def past_of(image: Tensor, previous: Tensor, flow: Tensor) -> Tensor:
    """See `decoder.past_of`. The kernel reads the previous frame in 10 bits."""
    count, num_channels, height, width = image.shape
    if not choice.suit(image, previous, flow) or num_channels > _MAX_CHANNELS:
        return decoder.past_of(image, previous, flow)
    require_shape(previous, *image.shape)
    require_shape(flow, count, 2, height, width)
    result = torch.empty_like(image, memory_format=torch.contiguous_format)
    words = np.empty((height + 2 * _MARGIN, width + 2 * _MARGIN), np.int32)
    for n in range(count):
        _pack(previous[n], words)
        _warp(image[n], words, flow[n], result[n])
    return result


@Kernel
def _pack(rows: tuple[int, int], planes: np.ndarray, words: np.ndarray) -> None:
    num_channels, height, width = planes.shape
    for row in range(rows[0], len(words), rows[1]):
        inner = words[row, _MARGIN : _MARGIN + width]
        inner[:] = 0
        for channel in range(num_channels):
            values, shift = planes[channel, clamp(row - _MARGIN, 0, height - 1)], np.int32(_BITS * channel & 31)
            for column in range(width):
                inner[column] |= np.int32(_HALF_TOP * (clamp(values[column], -1.0, 1.0) + 1.0) + 0.5) << shift
        words[row, :_MARGIN], words[row, _MARGIN + width :] = inner[0], inner[width - 1]


@Kernel
def _warp(rows: tuple[int, int], image: np.ndarray, words: np.ndarray, flow: np.ndarray, result: np.ndarray) -> None:
    (num_channels, height, width), flat, stride = image.shape, words.reshape(-1), np.uint32(words.shape[1])
    firsts, taps = np.empty(width, np.uint32), np.empty((_TAPS, width), np.int32)
    across, down = np.empty(width, np.float32), np.empty(width, np.float32)
    past, lowest, highest = (
        np.empty((_MAX_CHANNELS, width), np.float32),
        np.empty(width + 2, np.float32),
        np.empty(width + 2, np.float32),
    )
    for row in range(rows[0], height, rows[1]):
        for column in range(width):
            left, across[column] = _first_tap(np.float32(np.int32(column)) + flow[0, row, column], width)
            top, down[column] = _first_tap(np.float32(row) + flow[1, row, column], height)
            firsts[column] = top * np.int32(stride) + left

        # Each row of taps is gathered in a loop of its own, so that the arithmetic is vectorized.
        past[:] = -1.0
        for number in range(_TAPS):
            for column in range(width):
                first = firsts[column] + np.uint32(number) * stride
                taps[0, column], taps[1, column] = flat[first], flat[first + np.uint32(1)]
                taps[2, column], taps[3, column] = flat[first + np.uint32(2)], flat[first + np.uint32(3)]
            _add_row(taps, across, down, np.float32(number - 1), past)

        for channel in range(num_channels):
            above, own, below = image[channel, max(row - 1, 0)], image[channel, row], image[channel, min(row + 1, height - 1)]
            for column in range(width):
                lowest[column + 1] = minimum(minimum(above[column], own[column]), below[column])
                highest[column + 1] = maximum(maximum(above[column], own[column]), below[column])
            lowest[0], lowest[width + 1], highest[0], highest[width + 1] = lowest[1], lowest[width], highest[1], highest[width]
            for column in range(width):
                low = minimum(minimum(lowest[column], lowest[column + 1]), lowest[column + 2])
                high = maximum(maximum(highest[column], highest[column + 1]), highest[column + 2])
                result[channel, row, column] = clamp(past[channel, column], low, high)


@jitable
def _first_tap(position: float, length: int) -> tuple[Values, Values]:
    """Return the first of the four pixels of the packed frame around a position, and how far that lies beyond the second."""
    position = clamp(position, -2.0, np.float32(length + 1))
    whole = floor(position)
    return np.int32(np.int32(whole) + np.int32(_MARGIN - 1)), position - whole


@jitable
def _add_row(taps: np.ndarray, across: np.ndarray, down: np.ndarray, offset: Values, past: np.ndarray) -> None:
    red, green, blue = past[0], past[1], past[2]
    for column in range(len(across)):
        x, weight = across[column], _cubic(abs(down[column] - offset)) * (1.0 / _HALF_TOP)
        weights = _outer(1.0 + x), _inner(x), _inner(1.0 - x), _outer(2.0 - x)
        words = taps[0, column], taps[1, column], taps[2, column], taps[3, column]
        red[column] += weight * _mixed(words, weights, 0)
        green[column] += weight * _mixed(words, weights, _BITS)
        blue[column] += weight * _mixed(words, weights, 2 * _BITS)


@jitable
def _mixed(words: tuple[int, ...], weights: tuple[float, ...], shift: int) -> float:
    first = weights[0] * _level(words[0], shift) + weights[1] * _level(words[1], shift)
    return first + weights[2] * _level(words[2], shift) + weights[3] * _level(words[3], shift)


@jitable
def _level(word: int, shift: int) -> Values:
    return np.float32(np.int32(word >> shift & _TOP))


@jitable
def _cubic(distance: float) -> float:
    return _inner(distance) if distance < 1.0 else _outer(distance)


@jitable
def _inner(distance: float) -> float:
    return ((_SHARPNESS + 2.0) * distance - (_SHARPNESS + 3.0)) * distance * distance + 1.0


@jitable
def _outer(distance: float) -> float:
    return _SHARPNESS * (((distance - 5.0) * distance + 8.0) * distance - 4.0)
