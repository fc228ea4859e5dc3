"""A block of EfficientNet, row by row: its wide features, six times the size of its input, never leave the cache."""

from __future__ import annotations

import functools
from typing import Literal

import torch
from torch import Tensor, nn

from vidgen.kernels.compiler import Kernel, dense, scratch
from vidgen.kernels.language import (
    INDEX,
    Array,
    Number,
    Span,
    Value,
    Variable,
    loop,
    maximum,
    minimum,
    require_shape,
    shared,
    spans,
    value,
    when,
    where,
)
from vidgen.kernels.products import PANEL, ROWS, multiplied, multiply, panels, rounded_up

_MOST = 6.0

Gates = tuple[Tensor, Tensor]
"""The wide features before and after the depthwise layer, which tell where ReLU6 lets a gradient pass."""
_Mode = Literal["plain", "keep", "back"]


class Bottleneck:
    """A widening 1x1 layer, if any, and a depthwise one with TensorFlow's SAME padding, both with ReLU6; then a narrowing one.

    The wide features have a multiple of `PANEL` channels.
    """

    def __init__(self, expand: nn.Conv2d | None, depthwise: nn.Conv2d, project: nn.Conv2d, *, has_skip: bool) -> None:
        wide, zeros = depthwise.in_channels, depthwise.weight.new_zeros
        widening = (zeros(0, wide, PANEL), zeros(wide)) if expand is None else (panels(expand.weight.flatten(1)), _bias(expand))
        taps = depthwise.weight[:, 0].permute(1, 2, 0).contiguous()
        self._weights = (*widening, taps, _bias(depthwise), panels(project.weight.flatten(1)), _bias(project))
        self._side, self._stride, self._has_skip = depthwise.kernel_size[0], depthwise.stride[0], has_skip
        self._wide, self._layers = wide, (expand, project)

    def __call__(self, pixels: Tensor) -> Tensor:
        """[H,W,in_channels] -> [h,w,out_channels]."""
        return self._run("plain", pixels, (pixels.new_empty(0, 0, 1),) * 2)

    def with_gates(self, pixels: Tensor) -> tuple[Tensor, Gates]:
        """The same, and what `gradient` needs."""
        gates = pixels.new_empty(*pixels.shape[:2], self._wide), pixels.new_empty(*self._size(pixels), self._wide)
        return self._run("keep", pixels, gates), gates

    def gradient(self, of_result: Tensor, gates: Gates) -> Tensor:
        """The gradient of the input. It passes a block of the same shape, with the weights transposed."""
        return self._run("back", of_result, gates[::-1])

    def _size(self, pixels: Tensor) -> list[int]:
        return [-(-length // self._stride) for length in pixels.shape[:2]]

    @functools.cached_property
    def _transposed(self) -> tuple[Tensor, ...]:
        (expand, project), zeros = self._layers, torch.zeros_like(self._weights[1])
        last = torch.diag(zeros + 1) if expand is None else expand.weight.flatten(1).t()
        return panels(project.weight.flatten(1).t()), zeros, self._weights[2].flip(0, 1), zeros, panels(last), zeros[: len(last)]

    def _run(self, mode: _Mode, pixels: Tensor, gates: Gates) -> Tensor:
        side, pixels, is_back = self._side, dense(pixels), mode == "back"
        weights, stride, spread = (self._transposed, 1, self._stride) if is_back else (self._weights, self._stride, 1)
        height, width = gates[1].shape[:2] if is_back else self._size(pixels)
        padding = [(side - 1 - (length - 1) % self._stride) // 2 for length in (gates[1] if is_back else pixels).shape[:2]]
        top, left = (side - 1 - each if is_back else each for each in padding)
        outputs, places = len(weights[-1]), rounded_up(width, ROWS)
        result = pixels.new_empty(height, width, outputs)
        plus = pixels if self._has_skip else pixels.new_zeros(outputs).expand_as(result)
        ring = scratch(side, self._wide // PANEL, (places * stride + side) * PANEL)
        ring.entries.zero_()
        memory = ring, scratch(width, self._wide), scratch(width, rounded_up(outputs, PANEL))
        band = -(-height // torch.get_num_threads())
        _block(pixels, *weights, plus, result, *gates, *memory, top, left, band, spread, side=side, stride=stride, mode=mode)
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
    first_gates: Array,
    second_gates: Array,
    ring: Array,
    filtered: Array,
    narrow: Array,
    top: Value,
    left: Value,
    band: Value,
    spread: Value,
    *,
    side: int,
    stride: int,
    mode: _Mode,
) -> None:
    """`ring` holds the last `side` rows of wide features, padded, panel by panel. Pixels lie `spread` apart, between zeros."""
    (height, width, outputs), wide = result.shape, taps.shape[2]
    require_shape(pixels, *pixels.shape[:2], widening.shape[1])
    require_shape(widening_bias, wide // PANEL * PANEL)
    require_shape(plus, *result.shape)
    if mode != "plain":
        require_shape(first_gates, *pixels.shape[:2], wide)

    def in_ring(x: Value, channels: Span) -> tuple[Number, Span]:
        return channels.start // PANEL, Span(x * PANEL + channels.start % PANEL, channels.lanes)

    def activated(x: Value, gates: Array, *place: Value | Span) -> Value:
        if mode == "back":
            return where((gates[place] > 0) & (gates[place] < _MOST), x, 0)
        if mode == "keep":
            gates[place] = x
        return x.clamp(0, _MOST)

    def widen(y: Value) -> None:
        source, target = pixels.part(y), ring.part(y % side)
        for x, channels, sums in multiplied(source, source.shape[0], widening):
            target[in_ring(left + x * spread, channels)] = activated(sums + widening_bias[channels], first_gates, y, x, channels)
        with when(widening.shape[0].equals(0)):
            for x in loop(source.shape[0]):
                for channels in spans(wide):
                    target[in_ring(left + x, channels)] = source[x, channels]
                    if mode == "keep":
                        first_gates[y, x, channels] = 1

    def filter_rows(target: Value, first: Value, start: Value, stop: Value) -> None:
        for channels in spans(wide):
            for x in loop(width, step=ROWS):
                sums, (panel, span) = [Variable(taps_bias[channels]) for _ in range(ROWS)], in_ring(x * stride, channels)
                for y in loop(stop, start=start):
                    row = ring.part(y % side, panel)
                    seen = [row[span.shifted(step * PANEL)] for step in range((ROWS - 1) * stride + side)]
                    for tap in range(side):
                        weight = taps[y * spread - first, tap, channels]
                        for step, so_far in enumerate(sums):
                            so_far.value += seen[step * stride + tap] * weight
                for step, so_far in enumerate(sums):
                    with when(x + step < width):
                        filtered[x + step, channels] = activated(so_far.value, second_gates, target, x + step, channels)

    for index in shared((height + band - 1) // band):
        widened = Variable(value(0, INDEX))
        for y in loop(minimum(height, (index + 1) * band), start=index * band):
            first = y * stride - top
            start, stop = (
                (maximum(first, 0) + spread - 1) // spread,
                minimum((first + side + spread - 1) // spread, pixels.shape[0]),
            )
            for row in loop(stop, start=maximum(start, widened.value)):
                widen(row)
            widened.value = stop
            filter_rows(y, first, start, stop)
            multiply(filtered, width, narrowing, narrow)
            for x in loop(width):
                for channels in spans(outputs):
                    result[y, x, channels] = narrow[x, channels] + narrowing_bias[channels] + plus[y, x, channels]
