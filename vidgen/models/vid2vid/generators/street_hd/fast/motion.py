"""A step of the fit of the camera's motion, as one kernel."""

from __future__ import annotations

import itertools

import torch
from torch import Tensor

from vidgen.models.kernels import compiler
from vidgen.models.kernels.compiler import Kernel
from vidgen.models.kernels.language import (
    LANES,
    Array,
    Span,
    Value,
    lerp,
    loop,
    maximum,
    minimum,
    require_shape,
    shared,
    spans,
    where,
    zeros,
)
from vidgen.models.networks.layers import is_plain_inference
from vidgen.models.vid2vid.generators.street_hd import camera as plain
from vidgen.models.vid2vid.generators.street_hd.camera import MIN_GROWTH, NUM_OUTLINE_CHANNELS, Camera
from vidgen.models.vid2vid.generators.street_hd.catalog import FOCAL_LENGTH
from vidgen.models.vid2vid.generators.street_hd.fast.pixels import neighbors
from vidgen.models.vid2vid.generators.street_hd.fast.texels import between

_DISPARITY, _TRUST = 2 * NUM_OUTLINE_CHANNELS, 2 * NUM_OUTLINE_CHANNELS + 1
_NUM_SUMS = 3 * 4 + 1
"""Three equations with their right sides, and the mismatch."""


def normal_equations(level: Tensor, camera: Camera, frame_height: float) -> tuple[Tensor, Tensor, Tensor]:
    """See `camera.normal_equations`."""
    count, _, height, width = level.shape
    is_suited = level.is_cpu and level.dtype == torch.float32 and level.is_contiguous() and width % LANES == 0 and height > 1
    if not (is_suited and is_plain_inference() and not compiler.is_traced() and compiler.is_available()):
        return plain.normal_equations(level, camera, frame_height)
    moved, sums = level.new_empty(count, NUM_OUTLINE_CHANNELS, height, width), level.new_empty(count, _NUM_SUMS)
    _linearize(level, level.flatten(2), torch.cat(camera, dim=1).flatten(1), float(frame_height), moved, sums)
    equations = sums[:, :-1].view(count, 3, 4)
    return equations[..., :3], equations[..., 3:], sums[:, -1]


@Kernel
def _linearize(level: Array, planes: Array, cameras: Array, frame_height: Value, moved: Array, sums: Array) -> None:
    count, _, height, width = moved.shape
    require_shape(level, count, _TRUST + 1, height, width)
    require_shape(planes, count, _TRUST + 1, height * width)
    require_shape(cameras, count, len(Camera._fields))
    require_shape(sums, count, _NUM_SUMS)

    def motion_at(n: Value, row: Value, span: Span) -> tuple[list[tuple[Value | float, Value]], Value, Value]:
        """Return `Camera.basis` in cells, and the column and the row that the flow leads to."""
        aside, horizon, speed, yaw, pitch = (cameras[n, field] for field in range(len(Camera._fields)))
        x, y = (span.places() + 0.5) / width - 0.5, frame_height * ((row + 0.5) / height - 0.5)
        disparity, rows_per_width = level[n, _DISPARITY, row, span], height / frame_height
        nearing = disparity / maximum(1 + speed * disparity, MIN_GROWTH)
        by_speed = nearing * (aside - x) * width, nearing * (horizon - y) * rows_per_width
        by_yaw = (1 + x * x / FOCAL_LENGTH**2) * width, x * (y - horizon) / FOCAL_LENGTH**2 * rows_per_width
        column = span.places() + speed * by_speed[0] + yaw * by_yaw[0]
        return (
            [by_speed, by_yaw, (0.0, rows_per_width)],
            column,
            row + speed * by_speed[1] + yaw * by_yaw[1] + pitch * rows_per_width,
        )

    for n in shared(count):
        # Move the earlier outlines.
        for row in loop(height):
            for span in spans(width):
                _, column, source_row = motion_at(n, row, span)
                (left, right_share), (top, lower_share) = between(column, width - 1), between(source_row, height - 1)
                first = top * width + left
                for channel in loop(NUM_OUTLINE_CHANNELS):
                    plane = planes.part(n, channel)
                    upper, lower = (lerp(plane[start], plane[start + 1], right_share) for start in (first, first + width))
                    moved[n, channel, row, span] = lerp(upper, lower, lower_share)

        # Sum the products of their gradients and their differences.
        totals = [zeros() for _ in range(_NUM_SUMS)]
        for row in loop(height):
            above, below = maximum(row - 1, 0), minimum(row + 1, height - 1)
            for span in spans(width):
                basis, column, source_row = motion_at(n, row, span)
                is_inside = (column >= -0.5) & (column <= width - 0.5) & (source_row >= -0.5) & (source_row <= height - 0.5)
                xx, xy, yy, x, y, largest = (zeros() for _ in range(6))
                for channel in loop(NUM_OUTLINE_CHANNELS):
                    before, now = moved.part(n, channel), level.part(n, channel + NUM_OUTLINE_CHANNELS)
                    (left, earlier, right), (own_left, own, own_right) = (neighbors(one.part(row), span) for one in (before, now))
                    across = (right + own_right - left - own_left) * 0.25
                    down = (before[below, span] + now[below, span] - before[above, span] - now[above, span]) * 0.25
                    difference = where(is_inside, own - earlier, 0.0)
                    products = across * across, across * down, down * down, across * difference, down * difference
                    for total, product in zip((xx, xy, yy, x, y), products, strict=True):
                        total.value += product
                    largest.value = maximum(largest.value, abs(difference))

                trust = where(is_inside, level[n, _TRUST, row, span], 0.0)
                responses = [(xx.value * u + xy.value * v, xy.value * u + yy.value * v) for u, v in basis]
                pairs = itertools.product(basis, [*responses, (x.value, y.value)])
                for total, ((u, v), (along_x, along_y)) in zip(totals, pairs, strict=False):
                    total.value += trust * (along_x * u + along_y * v)
                totals[-1].value += largest.value / (height * width)
        for number, total in enumerate(totals):
            sums[n, number] = total.value.sum()
