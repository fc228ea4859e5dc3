"""The first layer of a lean tail, which reads four pixels per place from several tensors."""

from __future__ import annotations

import itertools

import torch
from einops import rearrange
from torch import Tensor

from vidgen.kernels.compiler import Kernel, dense, scratch
from vidgen.kernels.language import Array, Span, Value, loop, minimum, require_shape, shared, spans
from vidgen.kernels.products import PANEL, ROWS, leaky, multiply, panels

_CORNERS = tuple(itertools.product(range(2), repeat=2))
_PLACES = 4 * ROWS


class Reader:
    """`leaky_relu(features + layer(cat([pixels, planes])))` for a 2x2 layer with a stride of 2.

    Args:
        num_channels: of `pixels`, at least `LANES`, like the outputs.
    """

    def __init__(self, weight: Tensor, bias: Tensor, num_channels: int, slope: float) -> None:
        of_pixels = rearrange(weight[:, :num_channels], "o c a b -> o (a b c)")
        self._matrix = panels(torch.cat([of_pixels, weight[:, num_channels:].flatten(1)], dim=1))
        self._bias, self._slope = bias, slope

    def __call__(self, features: Tensor, pixels: Tensor, planes: Tensor) -> Tensor:
        """[h,w,outputs], [2h,2w,C] and [2h,2w,P] -> [h,w,outputs]; `planes` are best stored channel by channel."""
        result, (num_panels, inputs, _) = features.new_empty(features.shape), self._matrix.shape
        given = map(dense, (features, pixels, planes.permute(2, 0, 1)))
        _read(*given, self._matrix, self._bias, self._slope, result, scratch(_PLACES, inputs), scratch(_PLACES, num_panels * PANEL))
        return result


@Kernel
def _read(
    features: Array, pixels: Array, planes: Array, matrix: Array, bias: Array, slope: Value, result: Array, seen: Array, sums: Array
) -> None:
    (height, width, outputs), num_channels, num_planes = result.shape, pixels.shape[2], planes.shape[0]
    require_shape(pixels, 2 * height, 2 * width, matrix.shape[1] // 4 - num_planes)
    require_shape(planes, num_planes, 2 * height, 2 * width)
    require_shape(bias, outputs)
    for y in shared(height):
        for left in loop(width, step=_PLACES):
            count = minimum(_PLACES, width - left)
            for slot in loop(count):
                x = 2 * (left + slot)
                for channels in spans(num_channels):
                    for corner, (down, right) in enumerate(_CORNERS):
                        seen[slot, channels.shifted(corner * num_channels)] = pixels[2 * y + down, x + right, channels]
                for plane in loop(num_planes):
                    for down in range(2):
                        seen[slot, Span(4 * (num_channels + plane) + 2 * down, 2)] = planes[plane, 2 * y + down, Span(x, 2)]
            multiply(seen, count, matrix, sums)
            for slot in loop(count):
                for channels in spans(outputs):
                    found = features[y, left + slot, channels] + sums[slot, channels] + bias[channels]
                    result[y, left + slot, channels] = leaky(found, slope)
