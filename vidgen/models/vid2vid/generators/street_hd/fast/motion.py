"""The normal equations of the camera's motion, as one kernel."""

import numpy as np
import torch
from torch import Tensor

from vidgen.models.kernels import choice
from vidgen.models.kernels.formulas import jitable, lerp, maximum
from vidgen.models.kernels.loops import Kernel, require_shape
from vidgen.models.vid2vid.generators.street_hd import camera as plain
from vidgen.models.vid2vid.generators.street_hd import grids
from vidgen.models.vid2vid.generators.street_hd.camera import NUM_OUTLINE_CHANNELS, Camera, flows_of_units
from vidgen.models.vid2vid.generators.street_hd.fast.texels import between

_DISPARITY, _TRUST = 2 * NUM_OUTLINE_CHANNELS, 2 * NUM_OUTLINE_CHANNELS + 1


def normal_equations(level: Tensor, camera: Camera, frame_height: float) -> tuple[Tensor, Tensor, Tensor]:
    """See `camera.normal_equations`."""
    count, _, height, width = level.shape
    if not choice.can_take(level) or min(height, width) < 2:
        return plain.normal_equations(level, camera, frame_height)
    require_shape(level, count, _TRUST + 1, height, width)
    (x, y), sums = grids.positions(level, frame_height), level.new_zeros(count, 4, 4)
    for n, numbers in enumerate(torch.cat(camera, dim=1).flatten(1).tolist()):
        _sum(level[n], Camera(*numbers), (x, y[:, 0]), (float(width), height / frame_height), sums[n])
    return sums[:, :3, :3], sums[:, :3, 3:], sums[:, 3, 3] / (height * width)


@Kernel
def _sum(
    rows: tuple[int, int],
    level: np.ndarray,
    camera: Camera,
    positions: tuple[np.ndarray, np.ndarray],
    cells_per_width: tuple[float, float],
    sums: np.ndarray,
) -> None:
    """One thread does it all: the maps are small, and the sums must not depend on the number of threads."""
    if rows[0]:
        return
    _, height, width = level.shape
    basis, is_inside = np.empty((height, 6, width), np.float32), np.empty((height, width), np.float32)
    means, differences = (
        np.empty((NUM_OUTLINE_CHANNELS, height, width + 2), np.float32),
        np.empty_like(level[:NUM_OUTLINE_CHANNELS]),
    )
    for row in range(height):
        for column in range(width):
            units = flows_of_units(camera, positions[0][column], positions[1][row], level[_DISPARITY, row, column])
            for number in range(6):
                basis[row, number, column] = units[number] * cells_per_width[number & 1]
            x = np.float32(column) + 0.5 + _flow(camera, basis, row, 0, column)
            y = np.float32(row) + 0.5 + _flow(camera, basis, row, 1, column)
            is_inside[row, column] = (x >= 0.0) & (x <= np.float32(width)) & (y >= 0.0) & (y <= np.float32(height))
            (left, right), (top, lower) = between(x, width), between(y, height)
            for channel in range(NUM_OUTLINE_CHANNELS):
                above = lerp(level[channel, top, left], level[channel, top, left + 1], right)
                moved = lerp(above, lerp(level[channel, top + 1, left], level[channel, top + 1, left + 1], right), lower)
                now = level[NUM_OUTLINE_CHANNELS + channel, row, column]
                means[channel, row, column + 1], differences[channel, row, column] = (moved + now) / 4.0, now - moved
        for channel in range(NUM_OUTLINE_CHANNELS):
            means[channel, row, 0], means[channel, row, width + 1] = means[channel, row, 1], means[channel, row, width]

    products = np.empty((6, width), np.float32)
    xx, xy, yy, by_x, by_y, mismatch = products[0], products[1], products[2], products[3], products[4], products[5]
    for row in range(height):
        products[:] = 0.0
        for channel in range(NUM_OUTLINE_CHANNELS):
            above, own, below = means[channel, max(row - 1, 0)], means[channel, row], means[channel, min(row + 1, height - 1)]
            for column in range(width):
                across, down = own[column + 2] - own[column], below[column + 1] - above[column + 1]
                difference = differences[channel, row, column]
                xx[column] += across * across
                xy[column] += across * down
                yy[column] += down * down
                by_x[column] += across * difference
                by_y[column] += down * difference
                mismatch[column] = maximum(mismatch[column], abs(difference))
        for column in range(width):
            sums[3, 3] += is_inside[row, column] * mismatch[column]
            weight = is_inside[row, column] * level[_TRUST, row, column]
            for first in range(3 if xx[column] + yy[column] > 0.0 else 0):
                x, y = weight * basis[row, 2 * first, column], weight * basis[row, 2 * first + 1, column]
                sums[first, 3] += x * by_x[column] + y * by_y[column]
                x, y = xx[column] * x + xy[column] * y, xy[column] * x + yy[column] * y
                for second in range(3):
                    sums[first, second] += x * basis[row, 2 * second, column] + y * basis[row, 2 * second + 1, column]


@jitable
def _flow(camera: Camera, basis: np.ndarray, row: int, axis: int, column: int) -> float:
    by_speed, by_yaw, by_pitch = basis[row, axis, column], basis[row, 2 + axis, column], basis[row, 4 + axis, column]
    return camera.speed * by_speed + camera.yaw * by_yaw + camera.pitch * by_pitch
