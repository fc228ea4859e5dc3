"""Pictures sampled along a flow, without a grid of coordinates. Pictures are [N,C,H,W], flows [N,2,H,W] in pixels."""

from __future__ import annotations

from collections.abc import Callable

from torch import Tensor

from vidgen.kernels.compiler import Kernel, dense, scratch
from vidgen.kernels.language import (
    INDEX,
    INT,
    Array,
    Span,
    Value,
    lerp,
    loop,
    maximum,
    minimum,
    require,
    require_shape,
    rows_of,
    spans,
    total,
    when,
    where,
    zeros,
)

_KEYS = -0.75
_TAPS = 4


def bilinear(image: Tensor, flow: Tensor) -> Tensor:
    """See `flow.warp.warp`."""
    _sample(dense(image.flatten(2)), dense(flow), result := image.new_empty(image.shape), interpolates=True)
    return result


def nearest(image: Tensor, flow: Tensor) -> Tensor:
    """See `vidgen.networks.anchor.warp_nearest`."""
    _sample(dense(image.flatten(2)), dense(flow), result := image.new_empty(image.shape), interpolates=False)
    return result


def bicubic(*layers: tuple[Tensor, Tensor, Tensor]) -> Tensor:
    """The sum of `share * warp_bicubic(image, flow)` over layers (image, flow, share); nothing is sampled where a share is 0."""
    result = layers[0][0].new_zeros(layers[0][0].shape)
    for layer in layers:
        _add_bicubic(*map(dense, layer), result, scratch(2, 1 + _TAPS, result.shape[-1]), num_channels=result.shape[1])
    return result


def noise(tile: Tensor, flow: Tensor) -> Tensor:
    """A repeating tile [C,S,S] along the flow; see `vidgen.networks.compact._noise_at`."""
    _noise(
        dense(tile.flatten(1)), dense(flow), result := flow.new_empty(len(flow), len(tile), *flow.shape[2:]), side=tile.shape[-1]
    )
    return result


def _place(place: Value, length: Value, margin: int = 0) -> Value:
    """A coordinate at most `margin` outside of a side. NaN is its middle, as in `flow.warp.bounded`."""
    return where(place.equals(place), place, (length - 1) * 0.5).clamp(-margin, length - 1 + margin)


def _between(rows: tuple[Value, Value], columns: tuple[Value, Value], down: Value, right: Value) -> Callable[[Array], Value]:
    """Interpolation in a flattened plane; `rows` are where two rows begin."""
    corners = [[row + column for column in columns] for row in rows]

    def read(plane: Array) -> Value:
        upper, lower = (lerp(plane[first], plane[second], right) for first, second in corners)
        return lerp(upper, lower, down)

    return read


@Kernel
def _sample(planes: Array, flow: Array, result: Array, *, interpolates: bool) -> None:
    count, num_channels, height, width = result.shape
    require_shape(flow, count, 2, height, width)
    for n, row in rows_of(result):
        for span in spans(width):
            dx, dy = flow[n, 0, row, span], flow[n, 1, row, span]
            x, y = _place(span.places() + dx, width), _place(row + dy, height)
            if interpolates:
                left, top = x.to(INT), y.to(INT)
                rows = top * width, minimum(top + 1, height - 1) * width
                read = _between(rows, (left, minimum(left + 1, width - 1)), y - top, x - left)
                zero_or_nan = (dx - dx) + (dy - dy)
                for channel in loop(num_channels):
                    result[n, channel, row, span] = read(planes.part(n, channel)) + zero_or_nan
            else:
                places = y.round().to(INT) * width + x.round().to(INT)
                for channel in loop(num_channels):
                    result[n, channel, row, span] = planes.part(n, channel)[places]


def _cubic(distance: Value) -> Value:
    near = (distance * (_KEYS + 2) - (_KEYS + 3)) * distance * distance + 1
    far = ((distance * _KEYS - 5 * _KEYS) * distance + 8 * _KEYS) * distance - 4 * _KEYS
    return where(distance <= 1, near, far)


@Kernel
def _add_bicubic(image: Array, flow: Array, share: Array, result: Array, taps: Array, *, num_channels: int) -> None:
    """`taps` [2,1+_TAPS,W] holds, for both axes, where the window of each pixel of a row begins, and its weights."""
    count, _, height, width = result.shape
    for array, channels in ((image, num_channels), (flow, 2), (share, 1)):
        require_shape(array, count, channels, height, width)
    require(height >= _TAPS)
    for n, row in rows_of(result):
        for axis in loop(2):
            length = where(axis.equals(0), width, height)
            for span in spans(width):
                place = _place(where(axis.equals(0), span.places(), row) + flow[n, axis, row, span], length, 2)
                start = taps[axis, 0, span] = (place.floor() - 1).clamp(0, length - _TAPS)
                weights = [zeros() for _ in range(_TAPS)]
                for tap in loop(_TAPS):  # the window stays inside, and the border gets the weight of what lies beyond it
                    wanted = place.floor() + (tap - 1)
                    weight, slot = _cubic(maximum(wanted - place, place - wanted)), wanted.clamp(0, length - 1) - start
                    for index, so_far in enumerate(weights):
                        so_far.value += where(slot.equals(index), weight, 0.0)
                for index, so_far in enumerate(weights):
                    taps[axis, 1 + index, span] = so_far.value
        for x in loop(width):
            with when(~share[n, 0, row, x].equals(0)):
                window, top = Span(taps[0, 0, x].to(INDEX), _TAPS), taps[1, 0, x].to(INDEX)
                across, down = taps[0, Span(1, _TAPS).places(), x], [taps[1, 1 + tap, x] for tap in range(_TAPS)]
                for channel in range(num_channels):
                    columns = total(image[n, channel, top + tap, window] * weight for tap, weight in enumerate(down))
                    result[n, channel, row, x] += (columns * across).sum().clamp(-1, 1) * share[n, 0, row, x]


@Kernel
def _noise(planes: Array, flow: Array, result: Array, *, side: int) -> None:
    count, num_channels, height, width = result.shape
    require_shape(flow, count, 2, height, width)
    require_shape(planes, num_channels, side * side)

    def wrapped(place: Value) -> tuple[Value, Value, Value]:
        whole = place.floor()
        first = minimum(maximum(whole - (whole / side).floor() * side, 0), side - 1).to(INT)
        return first, (first + 1) % side, minimum(maximum((place - whole) * 4 - 1.5, 0), 1)

    for n, row in rows_of(result):
        for span in spans(width):
            left, right, across = wrapped(span.places() % side + flow[n, 0, row, span])
            top, bottom, down = wrapped(row % side + flow[n, 1, row, span])
            read = _between((top * side, bottom * side), (left, right), down, across)
            for channel in loop(num_channels):
                result[n, channel, row, span] = read(planes.part(channel))
