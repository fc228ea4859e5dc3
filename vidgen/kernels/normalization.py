"""Normalization of a picture [H,W,C] by its own statistics."""

from __future__ import annotations

from torch import Tensor

from vidgen.kernels.compiler import Kernel, dense
from vidgen.kernels.language import LANES, Array, Span, Value, loop, minimum, require, require_shape, shared, spans, zeros
from vidgen.kernels.products import leaky

_WIDE = 4 * LANES


def statistics(x: Tensor) -> tuple[Tensor, Tensor]:
    """The mean and the variance of each channel."""
    means, variances = x.new_empty(2, len(x), x.shape[2])
    _row_statistics(dense(x), means, variances, lanes=_WIDE if x.shape[2] >= _WIDE else LANES)
    mean = means.mean(0)
    return mean, (variances + (means - mean).square()).mean(0)


def normalized(x: Tensor, mean: Tensor, scale: Tensor, offset: Tensor, slope: float) -> Tensor:
    """`leaky_relu((x - mean) * scale + offset)`."""
    _normalize(dense(x), mean, scale, offset, float(slope), result := x.new_empty(x.shape))
    return result


@Kernel
def _row_statistics(x: Array, means: Array, variances: Array, *, lanes: int) -> None:
    height, width, num_channels = x.shape
    require(num_channels >= lanes)
    for y in shared(height):
        for start in loop(num_channels, step=lanes):
            channels = Span(minimum(start, num_channels - lanes), lanes)
            first, sums, squares = x[y, 0, channels], zeros(lanes), zeros(lanes)
            for column in loop(width):
                apart = x[y, column, channels] - first  # plain squares would lose a small variance next to a large mean
                sums.value += apart
                squares.value += apart * apart
            mean = sums.value / width
            means[y, channels], variances[y, channels] = first + mean, squares.value / width - mean * mean


@Kernel
def _normalize(x: Array, mean: Array, scale: Array, offset: Array, slope: Value, result: Array) -> None:
    height, width, num_channels = x.shape
    for array in (mean, scale, offset):
        require_shape(array, num_channels)
    for y in shared(height):
        for column in loop(width):
            source, target = x.part(y, column), result.part(y, column)
            for channels in spans(num_channels):
                target[channels] = leaky((source[channels] - mean[channels]) * scale[channels] + offset[channels], slope)
