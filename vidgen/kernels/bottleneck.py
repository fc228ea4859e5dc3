"""A block of EfficientNet, row by row: its wide features, six times the size of its input, never leave the cache."""

from __future__ import annotations

import torch
from torch import Tensor, nn

from vidgen.kernels.compiler import Kernel, dense, scratch
from vidgen.kernels.language import INDEX, Array, Value, Variable, loop, maximum, minimum, require_shape, shared, spans, value, when
from vidgen.kernels.products import PANEL, ROWS, multiplied, multiply, panels, rounded_up

_MOST = 6.0


class Bottleneck:
    """A widening 1x1 layer, if any, and a depthwise one with TensorFlow's SAME padding, both with ReLU6; then a narrowing one.

    The wide features have a multiple of `PANEL` channels.
    """

    def __init__(self, expand: nn.Conv2d | None, depthwise: nn.Conv2d, project: nn.Conv2d, *, has_skip: bool) -> None:
        wide = depthwise.in_channels
        widening = (
            (torch.empty(0, wide, PANEL), torch.zeros(wide))
            if expand is None
            else (panels(expand.weight.flatten(1)), _bias(expand))
        )
        taps = depthwise.weight[:, 0].permute(1, 2, 0).contiguous()
        self._weights = (*widening, taps, _bias(depthwise), panels(project.weight.flatten(1)), _bias(project))
        self._side, self._stride, self._has_skip = depthwise.kernel_size[0], depthwise.stride[0], has_skip
        self._wide, self._outputs = wide, project.out_channels

    def __call__(self, pixels: Tensor) -> Tensor:
        """[H,W,in_channels] -> [h,w,out_channels]."""
        side, stride, pixels = self._side, self._stride, dense(pixels)
        height, width = (-(-length // stride) for length in pixels.shape[:2])
        top, left = ((side - 1 - (length - 1) % stride) // 2 for length in pixels.shape[:2])
        result, places = pixels.new_empty(height, width, self._outputs), rounded_up(width, ROWS)
        plus = pixels if self._has_skip else pixels.new_zeros(self._outputs).expand_as(result)
        ring = scratch(side, places * stride + side, self._wide)
        ring.entries[:, :, :left] = ring.entries[:, :, left + pixels.shape[1] :] = 0
        memory = ring, scratch(places, self._wide), scratch(width, rounded_up(self._outputs, PANEL))
        band = -(-height // torch.get_num_threads())
        _block(pixels, *self._weights, plus, result, *memory, top, left, band, side=side, stride=stride)
        return result


def _bias(layer: nn.Conv2d) -> Tensor:
    assert layer.bias is not None
    return layer.bias


@Kernel
def _block(
    pixels: Array,
    widening: Array,
    widening_bias: Array,
    taps: Array,
    taps_bias: Array,
    narrowing: Array,
    narrowing_bias: Array,
    plus: Array,
    result: Array,
    ring: Array,
    filtered: Array,
    narrow: Array,
    top: Value,
    left: Value,
    band: Value,
    *,
    side: int,
    stride: int,
) -> None:
    """`ring` holds the last `side` rows of wide features, with their padding."""
    (height, width, outputs), wide = result.shape, taps.shape[2]
    require_shape(pixels, *pixels.shape[:2], widening.shape[1])
    require_shape(widening_bias, wide // PANEL * PANEL)
    require_shape(plus, *result.shape)

    def widen(y: Value) -> None:
        source, target = pixels.part(y), ring.part(y % side)
        for x, channels, sums in multiplied(source, source.shape[0], widening):
            target[left + x, channels] = (sums + widening_bias[channels]).clamp(0, _MOST)
        with when(widening.shape[0].equals(0)):
            for x in loop(source.shape[0]):
                for channels in spans(wide):
                    target[left + x, channels] = source[x, channels]

    def filter_rows(first: Value, start: Value, stop: Value) -> None:
        for x in loop(width, step=ROWS):
            for channels in spans(wide):
                sums = [Variable(taps_bias[channels]) for _ in range(ROWS)]
                for y in loop(stop, start=start):
                    row = ring.part(y % side)
                    seen = [row[x * stride + step, channels] for step in range((ROWS - 1) * stride + side)]
                    for tap in range(side):
                        weight = taps[y - first, tap, channels]
                        for step, so_far in enumerate(sums):
                            so_far.value += seen[step * stride + tap] * weight
                for step, so_far in enumerate(sums):
                    filtered[x + step, channels] = so_far.value.clamp(0, _MOST)

    for index in shared((height + band - 1) // band):
        widened = Variable(value(0, INDEX))
        for y in loop(minimum(height, (index + 1) * band), start=index * band):
            first = y * stride - top
            start, stop = maximum(first, 0), minimum(first + side, pixels.shape[0])
            for row in loop(stop, start=maximum(start, widened.value)):
                widen(row)
            widened.value = stop
            filter_rows(first, start, stop)
            multiply(filtered, width, narrowing, narrow)
            for x in loop(width):
                for channels in spans(outputs):
                    result[y, x, channels] = narrow[x, channels] + narrowing_bias[channels] + plus[y, x, channels]
