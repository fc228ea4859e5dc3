"""The parts of the street's generator that touch every pixel and compute little, such as reading its learned textures."""

from __future__ import annotations

import functools

import torch
from torch import Tensor

from vidgen.kernels.compiler import Kernel, dense, scratch
from vidgen.kernels.language import (
    INT,
    LANES,
    Array,
    Span,
    Value,
    joined,
    lerp,
    loop,
    maximum,
    minimum,
    require_shape,
    rows_of,
    spans,
    when,
)


def enlarged(planes: Tensor, factor: int) -> Tensor:
    """Enlarge [N,C,H,W] bilinearly, as `F.interpolate` does."""
    count, num_channels, height, width = planes.shape
    result = planes.new_empty(count, num_channels, factor * height, factor * width)
    _enlarge(dense(planes), scratch(width + 2), result, factor=factor)
    return result


def clamped_to_neighbors(planes: Tensor, padded: Tensor) -> Tensor:
    """Clamp [N,C,H,W] to the range of the 3x3 values around each place in [N,C,H+2,W+2]."""
    _clamp(dense(planes), dense(padded), result := planes.new_empty(planes.shape))
    return result


def texels_at(atlas: Tensor, surfaces: Tensor, pixels_per_m: Tensor, texels_m: Tensor, min_texel_px: float) -> Tensor:
    """See `vidgen.vid2vid.blocks.neural_textures`. The atlas is [scales,C,kinds,S+1,S+1], and the result [N,scales*C,H,W]."""
    num_scales, num_channels, num_kinds, side, _ = atlas.shape
    result = torch.zeros(len(surfaces), num_scales * num_channels, *surfaces.shape[2:])
    given = map(dense, (atlas.flatten(2), surfaces, pixels_per_m, texels_m))
    _look_up(*given, min_texel_px, result, side=side - 1, num_kinds=num_kinds, num_channels=num_channels)
    return result


@Kernel
def _enlarge(planes: Array, line: Array, result: Array, *, factor: int) -> None:
    count, num_channels, height, width = planes.shape
    require_shape(result, count, num_channels, factor * height, factor * width)
    for n, row in rows_of(result):
        y = maximum((row + 0.5) / factor - 0.5, 0)
        top = y.to(INT)
        bottom = minimum(top + 1, height - 1)
        for channel in loop(num_channels):
            # First down, into a line with a copy of each end, and then across.
            for span in spans(width):
                line[span.shifted(1)] = lerp(planes[n, channel, top, span], planes[n, channel, bottom, span], y - top)
            line[0], line[width + 1] = line[1], line[width]
            for span in spans(width):
                left, middle, right = (line[span.shifted(step)] for step in range(3))
                for first in range(0, factor * LANES, LANES):
                    result[n, channel, row, Span(factor * span.start + first)] = _stretched(left, middle, right, first, factor)


def _stretched(left: Value, middle: Value, right: Value, first: int, factor: int) -> Value:
    """Return the pixels from `first` on of an enlarged vector, given its neighbors."""
    cells, phases = zip(*(divmod(pixel, factor) for pixel in range(first, first + LANES)), strict=True)
    nearer = joined(left, right).pick(*(cell + LANES * (2 * phase >= factor) for cell, phase in zip(cells, phases, strict=True)))
    return lerp(middle.pick(*cells), nearer, abs((Span(first).places() % factor + 0.5) / factor - 0.5))


@Kernel
def _clamp(planes: Array, padded: Array, result: Array) -> None:
    count, num_channels, height, width = planes.shape
    require_shape(padded, count, num_channels, height + 2, width + 2)
    for n, row in rows_of(result):
        for channel in loop(num_channels):
            for span in spans(width):
                around = [padded[n, channel, row + down, span.shifted(right)] for down in range(3) for right in range(3)]
                lowest, highest = functools.reduce(minimum, around), functools.reduce(maximum, around)
                result[n, channel, row, span] = planes[n, channel, row, span].clamp(lowest, highest)


@Kernel
def _look_up(
    atlas: Array,
    surfaces: Array,
    pixels_per_m: Array,
    texels_m: Array,
    min_texel_px: Value,
    result: Array,
    *,
    side: int,
    num_kinds: int,
    num_channels: int,
) -> None:
    (count, _, height, width), (num_scales,) = result.shape, texels_m.shape
    require_shape(surfaces, count, 3, height, width)
    require_shape(pixels_per_m, count, height, width)
    require_shape(atlas, num_scales, num_channels, num_kinds * (side + 1) ** 2)

    def texel_at(place_m: Value, texel_m: Value) -> tuple[Value, Value]:
        periods = place_m / (side * texel_m)
        place = side * (periods - periods.floor())
        whole = minimum(maximum(place, 0), side - 1).to(INT)
        return whole, place - whole

    for n, row in rows_of(result):
        for span in spans(width):
            kind = minimum(maximum(surfaces[n, 2, row, span] - 1, 0), num_kinds - 1).to(INT)
            for scale in loop(num_scales):
                visibility = (pixels_per_m[n, row, span] * texels_m[scale] - min_texel_px).clamp(0, 1)
                with when((visibility > 0).any()):
                    (left, across), (top, down) = (texel_at(surfaces[n, axis, row, span], texels_m[scale]) for axis in (0, 1))
                    corner = (kind * (side + 1) + top) * (side + 1) + left
                    for channel in range(num_channels):
                        plane = atlas.part(scale, channel)
                        upper, lower = (lerp(plane[first], plane[first + 1], across) for first in (corner, corner + side + 1))
                        result[n, scale * num_channels + channel, row, span] = visibility * lerp(upper, lower, down)
