"""Instance normalization, modulation by a 1x1 layer and leaky ReLU in two passes, without storing gains or offsets."""

from __future__ import annotations

import torch
from einops import rearrange
from torch import Tensor

from vidgen.kernels.compiler import Kernel, dense
from vidgen.kernels.language import LANES, Array, Span, Value, loop, require_shape, shared
from vidgen.kernels.normalization import statistics
from vidgen.kernels.products import WHOLE_PANEL, groups, leaky, product


class Modulation:
    """`leaky_relu(norm(x) * (1 + gain) + offset)`.

    Args:
        weight, bias: of the layer whose outputs are the gains and then the offsets, a multiple of `LANES` each.
    """

    def __init__(self, weight: Tensor, bias: Tensor, eps: float, slope: float) -> None:
        self._matrix = rearrange(weight, "(half panel lane) c 1 1 -> panel c (half lane)", half=2, lane=LANES).contiguous()
        self._bias = rearrange(bias, "(half panel lane) -> panel (half lane)", half=2, lane=LANES).contiguous()
        self._eps, self._slope = eps, slope

    def __call__(self, x: Tensor, condition: Tensor) -> Tensor:
        """[H,W,C], and the input of the layer [H,W,in_channels] -> [H,W,C]."""
        x = dense(x)
        mean, variance = statistics(x)
        scale = torch.rsqrt(variance + self._eps)
        _modulate(x, dense(condition), mean, scale, self._matrix, self._bias, self._slope, result := x.new_empty(x.shape))
        return result


@Kernel
def _modulate(
    x: Array, condition: Array, mean: Array, scale: Array, matrix: Array, bias: Array, slope: Value, result: Array
) -> None:
    height, width, _ = x.shape
    require_shape(x, height, width, matrix.shape[0] * LANES)
    require_shape(condition, height, width, matrix.shape[1])
    for y in shared(height):
        for columns in groups(width):
            rows, sources, targets = ([array.part(y, column) for column in columns] for array in (condition, x, result))
            for panel in loop(matrix.shape[0]):
                channels = Span(panel * LANES)
                found = product(rows, matrix.part(panel), bias[panel, WHOLE_PANEL])
                for source, target, both in zip(sources, targets, found, strict=True):
                    gain, offset = both.halves()
                    target[channels] = leaky((source[channels] - mean[channels]) * scale[channels] * (gain + 1) + offset, slope)
