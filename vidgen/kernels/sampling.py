"""Images sampled along a flow, without a grid of coordinates. Images are [N,C,H,W], flows [N,2,H,W] in pixels."""

from __future__ import annotations

import operator
from collections.abc import Callable

from torch import Tensor

from vidgen.kernels.compiler import Kernel, dense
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
    require_shape,
    rows_of,
    spans,
    total,
    transposed,
    when,
    where,
    zeros,
)

TAPS = 4
_KEYS = -0.75


def bilinear(image: Tensor, flow: Tensor) -> Tensor:
    """See `flow.warp.warp`."""
    _sample(dense(image.flatten(2)), dense(flow), result := image.new_empty(image.shape), interpolates=True)
    return result


def nearest(image: Tensor, flow: Tensor) -> Tensor:
    """See `vidgen.networks.warps.warp_nearest`."""
    _sample(dense(image.flatten(2)), dense(flow), result := image.new_empty(image.shape), interpolates=False)
    return result


def bicubic(*layers: tuple[Tensor, Tensor, Tensor]) -> Tensor:
    """The sum of `share * warp_bicubic(image, flow)` over layers (image, flow, share); areas with a share of 0 are skipped."""
    first = layers[0][0]
    result = first.new_zeros(first.shape[-1]).expand_as(first)
    for image, flow, share in layers:
        so_far, result = result, first.new_empty(image.shape)
        _add_bicubic(so_far, *map(dense, (image.flatten(2), flow, share)), result)
    return result


def noise(tile: Tensor, flow: Tensor) -> Tensor:
    """A repeating tile [C,S,S] along the flow; see `vidgen.networks.tiled_noise._noise_at`."""
    _noise(
        dense(tile.flatten(1)), dense(flow), result := flow.new_empty(len(flow), len(tile), *flow.shape[2:]), side=tile.shape[-1]
    )
    return result


def _place_within(place: Value, length: Value, margin: int = 0) -> Value:
    """A coordinate at most `margin` outside of a side. NaN is its middle, as in `flow.warp.bounded`."""
    return where(place.equals(place), place, (length - 1) * 0.5).clamp(-margin, length - 1 + margin)


def _cubic_window(place: Value) -> tuple[Value, list[Value]]:
    """Where the window around a coordinate begins, and its weights."""

    def near(distance: Value) -> Value:
        return (distance * (_KEYS + 2) - (_KEYS + 3)) * distance * distance + 1

    def far(distance: Value) -> Value:
        return ((distance * _KEYS - 5 * _KEYS) * distance + 8 * _KEYS) * distance - 4 * _KEYS

    beyond = place - place.floor()
    return place.floor().to(INT) - 1, [far(beyond + 1), near(beyond), near(1 - beyond), far(2 - beyond)]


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
            x, y = _place_within(span.places() + dx, width), _place_within(row + dy, height)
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


@Kernel
def _add_bicubic(so_far: Array, planes: Array, flow: Array, share: Array, result: Array) -> None:
    count, num_channels, height, width = result.shape
    for array, channels in ((so_far, num_channels), (flow, 2), (share, 1)):
        require_shape(array, count, channels, height, width)

    def add(n: Value, row: Value, span: Span) -> None:
        left, across = _cubic_window(_place_within(span.places() + flow[n, 0, row, span], width, 2))
        top, down = _cubic_window(_place_within(row + flow[n, 1, row, span], height, 2))

        def add_window(read: Callable[[Array, Value], list[Value]]) -> None:
            for channel in loop(num_channels):
                plane, sums = planes.part(n, channel), zeros()
                for y in loop(TAPS):
                    weight = where(y < 2, where(y < 1, *down[:2]), where(y < 3, *down[2:]))
                    sums.value += total(map(operator.mul, read(plane, y), across)) * weight
                result[n, channel, row, span] += sums.value.clamp(-1, 1) * share[n, 0, row, span]

        def inside(plane: Array, y: Value) -> list[Value]:
            """The row of a window is one load."""
            return transposed([plane[Span(corner + y * width, TAPS)] for corner in corners])

        def at_edge(plane: Array, y: Value) -> list[Value]:
            return [plane[(top + y).clamp(0, height - 1) * width + (left + x).clamp(0, width - 1)] for x in range(TAPS)]

        corners = [(top * width + left).pick(lane).to(INDEX) for lane in range(span.lanes)]
        is_inside = ((left >= 0) & (left + TAPS <= width) & (top >= 0) & (top + TAPS <= height)).all()
        with when(is_inside):
            add_window(inside)
        with when(~is_inside):
            add_window(at_edge)

    for n, row in rows_of(result):
        for span in spans(width):
            for channel in loop(num_channels):
                result[n, channel, row, span] = so_far[n, channel, row, span]
            with when(~share[n, 0, row, span].equals(0).all()):
                add(n, row, span)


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
