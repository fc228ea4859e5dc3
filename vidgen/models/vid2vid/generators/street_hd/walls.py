"""Carries the texture coordinates of houses, trees and fences from frame to frame.

Walls are upright, so each of the three layers needs only a few numbers for each column of the frame: its disparity, the meters
along the wall, and the height of its top. They move with the camera, and are slowly corrected toward the network's prediction. A
wall is then divided into lots, and each lot is drawn as one plane, so that its lines are straight whatever the prediction's noise.

The columns reach beyond the frame, so a house stays whole while it leaves.
"""

import math
from typing import NamedTuple

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.vid2vid.generators.street_hd import grids
from vidgen.models.vid2vid.generators.street_hd.camera import Camera
from vidgen.models.vid2vid.generators.street_hd.catalog import CAMERA_HEIGHT_M, FOCAL_LENGTH, LOT_M, MIN_DISPARITY, ROOF_M, Surface

LAYERS = ((Surface.HOUSE,), (Surface.FOLIAGE,), (Surface.FENCE, Surface.WALL))
_LOTS_M = (LOT_M, 6.0, 6.0)
_IS_FRONTAL = (False, True, False)
"""Leaves on a slanted plane would be drawn out into streaks, so each lot of trees faces the camera."""
COLUMNS_PER_WIDTH, _MARGIN = 256, 64
NUM_COLUMNS = COLUMNS_PER_WIDTH + 2 * _MARGIN
NUM_LOTS = 64
"""The town repeats after so many houses."""
_PERIOD_M = NUM_LOTS * LOT_M
_MAX_DISPARITY = 0.6
_CORRECTION_M = 15.0
"""A wrong depth shrinks to 1 / e while the camera travels this far. While it stands, any change would be seen."""
_NEAR_BLUR, _FAR_BLUR, _FAR_SHARE = 1.5, 16.0, 1e-3
"""Columns over which predictions are smoothed, and over which they are continued where a layer does not show."""
_STIFFNESS = 9.0
"""How much more a texture resists stretching than sliding."""
_LOOSE_HOLD = 0.01
"""How firmly a column that has never been seen keeps its place."""
_TEAR_M = 2.0
_AHEAD = 0.25
"""Frame widths around the vanishing point within which new houses may appear."""


class Walls(NamedTuple):
    """The state of all layers, [N,len(LAYERS),NUM_COLUMNS] each.

    Attributes:
        along_m: the place along the wall. It grows to the right, and jumps where a wall ends.
        top_m: the height of the wall.
        known: from 0 to 1, how much of the wall has been seen in this column.
    """

    disparity: Tensor
    along_m: Tensor
    top_m: Tensor
    known: Tensor


class Lots(NamedTuple):
    """The plane that each column of pixels shows in each layer, [N,len(LAYERS),W] each.

    Attributes:
        number: int64, of its lot; below `NUM_LOTS` for houses.
        across_m, step_m: the meters from the left edge of the lot, and those that one pixel covers.
    """

    number: Tensor
    across_m: Tensor
    step_m: Tensor
    disparity: Tensor
    top_m: Tensor


def observe(surfaces: Tensor, log_disparity: Tensor, camera: Camera, start_m: Tensor, frame_height: float) -> Walls:
    """Reduce the geometry of a frame to columns.

    Args:
        surfaces: the probabilities of `Surface`, [N,C,h,w].
        log_disparity: of the scenery, [N,1,h,w].
        start_m: [len(LAYERS),1], the place of the first column.
    """
    shares = torch.stack([surfaces[:, list(layer)].sum(1) for layer in LAYERS], dim=1)
    weights = shares.square()
    amount, total = (_as_columns(maps.sum(2)) for maps in (weights, weights * log_disparity))
    blur = _blur(total.device)
    disparity = _smoothed(total, amount, blur).exp().clamp(MIN_DISPARITY, _MAX_DISPARITY)

    # A wall ends below the cells in which none of it has begun. Unless the sky lies there, its roof is higher.
    begun = weights.cumsum(2).clamp(max=1)
    top = frame_height * ((1 - begun).mean(2) - 0.5)
    has_skyline = ((begun[:, :, 1:] - begun[:, :, :-1]) * surfaces[:, Surface.SKY, None, :-1]).sum(2).clamp(max=0.5) * 2
    known = torch.tanh(amount / 2)
    rise, hidden = (_smoothed(known * _as_columns(values), known, blur) for values in (camera.horizon - top, 1 - has_skyline))
    top_m = CAMERA_HEIGHT_M * (1 + rise / disparity) + 2 * ROOF_M * hidden
    return Walls(disparity, (start_m + _widths_m(disparity).cumsum(2)) % _PERIOD_M, top_m, known)


def carry(before: Walls, seen: Walls, camera: Camera) -> Walls:
    """Move the walls of the previous frame with the camera, and correct them toward those that are seen now."""
    moved = _moved(before, camera)
    correction = (camera.way_m.abs() / _CORRECTION_M).clamp(max=1) * seen.known
    rate = torch.maximum(correction, 1 - moved.known)
    disparity = torch.lerp(moved.disparity.log(), seen.disparity.log(), rate).exp()
    along_m = _relaxed(moved.along_m, disparity, moved.known, camera)
    return Walls(disparity, along_m % _PERIOD_M, torch.lerp(moved.top_m, seen.top_m, rate), torch.maximum(moved.known, seen.known))


def lots_of(walls: Walls, width: int) -> Lots:
    """Fit a plane to each lot, and return it for each of `width` columns of pixels."""
    lot_m = walls.along_m.new_tensor(_LOTS_M)[:, None]
    numbers, widths_m = (walls.along_m / lot_m).floor(), _widths_m(walls.disparity)
    is_torn = _wrapped(_steps(walls.along_m) - widths_m).abs() > _TEAR_M + widths_m
    lots = ((_steps(numbers) != 0) | is_torn).long().cumsum(2).clamp(max=NUM_COLUMNS - 1)
    weights = walls.known + _LOOSE_HOLD

    def total(values: Tensor) -> Tensor:
        return torch.zeros_like(values).scatter_add(2, lots, values).gather(2, lots)

    def mean(values: Tensor) -> Tensor:
        return total(weights * values) / total(weights)

    # On a plane, the disparity is linear in x, and so is its product with the place.
    across_m, x = walls.along_m - lot_m * numbers, _column_positions(numbers.device).expand_as(numbers)
    middle, disparity, product = mean(x), mean(walls.disparity), mean(across_m * walls.disparity)
    variance = mean((x - middle).square()) + (0.1 / COLUMNS_PER_WIDTH) ** 2
    slope = mean((x - middle) * (walls.disparity - disparity)) / variance
    product_slope = mean((x - middle) * (across_m * walls.disparity - product)) / variance
    is_frontal = numbers.new_tensor(_IS_FRONTAL)[:, None] > 0
    slope, product_slope = torch.where(is_frontal, 0, slope), torch.where(is_frontal, CAMERA_HEIGHT_M, product_slope)
    step_m = torch.where(is_frontal, CAMERA_HEIGHT_M / disparity, COLUMNS_PER_WIDTH * widths_m) / width

    # Each pixel takes the plane of its column.
    planes = torch.stack([numbers, middle, disparity, slope, product, product_slope, step_m, mean(walls.top_m)])
    columns = _MARGIN + grids.sources(COLUMNS_PER_WIDTH, width, x.device)
    numbers, middle, disparity, slope, product, product_slope, step_m, top_m = planes.index_select(3, columns)
    aside = grids.middles(width, x.device) - middle
    disparity = torch.maximum(disparity + slope * aside, disparity / 2)
    return Lots(numbers.long(), (product + product_slope * aside) / disparity, step_m, disparity, top_m)


def place_m(lots: Lots) -> Tensor:
    """Return the meters along its layer that each column shows."""
    return lots.across_m + lots.number * lots.across_m.new_tensor(_LOTS_M)[:, None]


def _moved(walls: Walls, camera: Camera) -> Walls:
    """Find each column in the previous frame. That needs its disparity, so the first guess only follows the turn."""
    x = _column_positions(walls.disparity.device).expand_as(walls.disparity)
    turn = camera.yaw * (1 + (x / FOCAL_LENGTH) ** 2)
    columns = (x + turn) * COLUMNS_PER_WIDTH + (NUM_COLUMNS - 1) / 2
    for _ in range(2):
        nearing = (camera.speed * _interpolated(walls.disparity, columns)).clamp(-1.0, 0.5)
        columns = (x + turn - nearing * (x - camera.aside)) * COLUMNS_PER_WIDTH + (NUM_COLUMNS - 1) / 2
    disparity = (_interpolated(walls.disparity, columns) / (1 - nearing)).clamp(MIN_DISPARITY, _MAX_DISPARITY)

    # Places continue from the nearest column, so that a jump between two houses stays sharp.
    nearest = columns.round().clamp(0, NUM_COLUMNS - 1).long()
    widths_m = _widths_m(walls.disparity)
    to_the_right_m = widths_m.gather(2, (nearest + 1).clamp(max=NUM_COLUMNS - 1))
    beside = columns - nearest
    along_m = walls.along_m.gather(2, nearest) + beside * torch.where(beside > 0, to_the_right_m, widths_m.gather(2, nearest))
    return Walls(disparity, along_m, _interpolated(walls.top_m, columns), _interpolated(walls.known, columns) * (beside.abs() < 1))


def _relaxed(along_m: Tensor, disparity: Tensor, known: Tensor, camera: Camera) -> Tensor:
    """Shift places as little as possible toward the spacing that their depth asks for, by least squares in pixels.

    Driving ahead needs ever more houses between those on the left and those on the right. They appear at the farthest column, where
    the wall is therefore cut. Links that are far too long or too short count less, so such a cut stays open as it comes nearer.

    Source: Blake and Zisserman, "Visual Reconstruction", 1987: the weak string.
    """
    widths_m = _widths_m(disparity)
    excess_m = _wrapped(_steps(along_m) - widths_m)
    is_ahead = (_column_positions(known.device) - camera.aside).abs() < _AHEAD
    columns = torch.arange(NUM_COLUMNS, device=known.device)
    is_linked = (columns != torch.where(is_ahead, disparity, 1).argmin(2, keepdim=True)) & (columns > 0)
    both_known = torch.minimum(known, _shifted(known, 1))
    to_the_left = _STIFFNESS * is_linked / (widths_m.square() + both_known * excess_m.square())
    holds = (known + _LOOSE_HOLD) / widths_m.square()

    pull = to_the_left * excess_m
    return along_m + _solve_chain(to_the_left, _shifted(to_the_left, -1), holds, _shifted(pull, -1) - pull)


def _solve_chain(left: Tensor, right: Tensor, holds: Tensor, forces: Tensor) -> Tensor:
    """Return the shifts of points that springs tie to their neighbors and to their own places, by parallel cyclic reduction."""
    for halving in range(math.ceil(math.log2(NUM_COLUMNS))):
        shares = torch.stack([left, right, holds, forces]) / (left + right + holds)
        from_left, from_right = left * _shifted(shares, 2**halving), right * _shifted(shares, -(2**halving))
        left, right = from_left[0], from_right[1]
        holds, forces = holds + from_left[2] + from_right[2], forces + from_left[3] + from_right[3]
    return forces / holds


def _widths_m(disparity: Tensor) -> Tensor:
    """Return the length of wall between each column and the one on its left."""
    depth_m = FOCAL_LENGTH * CAMERA_HEIGHT_M / disparity
    aside_m = depth_m * _column_positions(disparity.device) / FOCAL_LENGTH
    shortest_m = depth_m / (2 * FOCAL_LENGTH * COLUMNS_PER_WIDTH)
    return torch.maximum(_steps(depth_m).square() + _steps(aside_m).square(), shortest_m.square()).sqrt()


@grids.constant
def _column_positions(device: torch.device) -> Tensor:
    return grids.middles(NUM_COLUMNS, device) * (NUM_COLUMNS / COLUMNS_PER_WIDTH)


def _as_columns(values: Tensor) -> Tensor:
    """Resample the cells [N,L,w] of a frame. The columns beyond it get 0."""
    return F.pad(F.interpolate(values, COLUMNS_PER_WIDTH, mode="linear"), (_MARGIN, _MARGIN))


@grids.constant
def _blur(device: torch.device) -> Tensor:
    """Return the weight of each column in each other one, [NUM_COLUMNS,NUM_COLUMNS]."""
    columns = torch.arange(NUM_COLUMNS, dtype=torch.float32, device=device)
    distances = (columns - columns[:, None]).abs()
    return torch.exp(-(distances / _NEAR_BLUR).clamp(max=8).square() / 2) + _FAR_SHARE * torch.exp(-distances / _FAR_BLUR)


def _smoothed(total: Tensor, amount: Tensor, blur: Tensor) -> Tensor:
    """Return the local mean of values, given their weighted total and their weight in each column."""
    return (total @ blur) / (amount @ blur + 1e-20)


def _interpolated(values: Tensor, columns: Tensor) -> Tensor:
    columns = columns.clamp(0, NUM_COLUMNS - 1)
    left = columns.floor().clamp(max=NUM_COLUMNS - 2)
    return torch.lerp(values.gather(2, left.long()), values.gather(2, left.long() + 1), columns - left)


def _shifted(values: Tensor, distance: int) -> Tensor:
    """Move values to the right by some columns, with zeros in their place."""
    return F.pad(values[..., :-distance], (distance, 0)) if distance > 0 else F.pad(values[..., -distance:], (0, -distance))


def _steps(values: Tensor) -> Tensor:
    """Return each value less the one on its left; 0 for the first."""
    return F.pad(values[..., 1:] - values[..., :-1], (1, 0))


def _wrapped(differences_m: Tensor) -> Tensor:
    return differences_m - _PERIOD_M * (differences_m / _PERIOD_M).round()
