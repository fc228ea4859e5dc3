"""Positions on grids that cover a whole frame, and label maps as shares of classes. `catalog` explains the units."""

import functools
from collections.abc import Callable, Sequence

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

from flow.warp import is_plain_inference
from vidgen.models.kernels import choice
from vidgen.models.kernels.loops import Kernel
from vidgen.models.networks import planes
from vidgen.models.vid2vid.generators.street_hd.catalog import CELL_PX, FOCAL_LENGTH, NUM_CLASSES, WORKING_WIDTH

_ROW_MULTIPLE = 32
"""The geometry network halves its cells three times."""


def constant[**Arguments](make: Callable[Arguments, Tensor]) -> Callable[Arguments, Tensor]:
    """Keep the tensors that a function makes, which nobody may change. A frame would otherwise make a hundred of them anew."""

    @functools.lru_cache(maxsize=64)
    def kept(*arguments: Arguments.args, **options: Arguments.kwargs) -> Tensor:
        with torch.inference_mode(False), torch.no_grad():
            return make(*arguments, **options)

    @functools.wraps(make)
    def either(*arguments: Arguments.args, **options: Arguments.kwargs) -> Tensor:
        return (kept if is_plain_inference() else make)(*arguments, **options)  # type: ignore[arg-type]

    return either


def working_size(size: tuple[int, int]) -> tuple[int, int]:
    """Return the (height, width) at which the networks read a frame. Its pixels are only nearly square."""
    height, width = size
    return _ROW_MULTIPLE * max(1, round(WORKING_WIDTH * height / width / _ROW_MULTIPLE)), WORKING_WIDTH


def positions(like: Tensor, frame_height: float) -> tuple[Tensor, Tensor]:
    """Return x [w] and y [h,1] of the middles of the cells of a map [...,h,w], in a frame that is `frame_height` widths high."""
    y, x = (middles(count, like.device) for count in like.shape[-2:])
    return x, frame_height * y[:, None]


@constant
def middles(count: int, device: torch.device) -> Tensor:
    """Return the middles of so many equal parts of the range from -0.5 to 0.5."""
    return (torch.arange(count, dtype=torch.float32, device=device) + 0.5) / count - 0.5


def onto_cylinder(x: Tensor, below_horizon: Tensor) -> tuple[Tensor, Tensor]:
    """Convert positions to radians to the right and radii below the horizon."""
    return torch.atan(x / FOCAL_LENGTH), below_horizon * torch.rsqrt(x * x + FOCAL_LENGTH**2)


def off_cylinder(angle: Tensor, below_horizon: Tensor) -> tuple[Tensor, Tensor]:
    """Undo `onto_cylinder`, for angles well below 90 degrees."""
    return FOCAL_LENGTH * torch.tan(angle), FOCAL_LENGTH * below_horizon / torch.cos(angle)


def nearest(ids: Tensor, size: Sequence[int]) -> Tensor:
    """Resize maps [...,H,W] of any type by taking the nearest pixel."""
    for axis, wanted in ((-1, size[1]), (-2, size[0])):  # whole rows are quicker to repeat than single pixels
        if ids.shape[axis] % wanted:
            ids = ids.index_select(axis, sources(ids.shape[axis], wanted, ids.device))
        elif ids.shape[axis] != wanted:
            ids = _every_nth(ids, axis, wanted)
    return ids


def looked_up(table: Tensor, ids: Tensor) -> Tensor:
    """Return `table[ids]` for a table of one dimension, in half the time."""
    return table.take(ids.long()) if is_plain_inference() and table.is_cpu else table[ids.long()]


@constant
def sources(length: int, wanted: int, device: torch.device) -> Tensor:
    """Return which of `length` pixels is nearest to each of `wanted` ones that cover the same side."""
    return (2 * torch.arange(wanted, device=device) + 1) * length // (2 * wanted)


def _every_nth(ids: Tensor, axis: int, wanted: int) -> Tensor:
    step = ids.shape[axis] // wanted
    return ids[..., step // 2 :: step] if axis == -1 else ids[..., step // 2 :: step, :]


def sampled_along(image: Tensor, flow: Tensor) -> Tensor:
    """Sample an image [N,C,H,W] bilinearly where a flow [N,2,h,w] in pixels leads from the pixels that `nearest` would take."""
    starts = (sources(length, wanted, flow.device) for length, wanted in zip(image.shape[2:], flow.shape[2:], strict=True))
    rows, columns = (start + 0.5 for start in starts)
    grid = torch.stack([(columns + flow[:, 0]) / image.shape[3], (rows[:, None] + flow[:, 1]) / image.shape[2]], dim=3)
    return F.grid_sample(image.float(), 2 * grid - 1, padding_mode="border", align_corners=False)


def resized(maps: Tensor, size: Sequence[int]) -> Tensor:
    """Resize maps [N,C,h,w] bilinearly."""
    factor = size[1] // maps.shape[3]
    if tuple(size) != (factor * maps.shape[2], factor * maps.shape[3]):
        return F.interpolate(maps, size, mode="bilinear")
    return maps if factor == 1 else planes.enlarge(maps, factor)


def class_shares(classes: Tensor, side: int, num_classes: int = NUM_CLASSES) -> Tensor:
    """Return the share of each class in each square of `side` pixels of maps [N,H,W]; [N,num_classes,H/side,W/side]."""
    count, height, width = classes.shape
    if classes.is_cpu and choice.can_take(torch.empty(0)):
        shares = torch.zeros(count, height // side, width // side, num_classes)
        for own, target in zip(classes.to(torch.uint8), shares, strict=True):
            _count(own, side, target)
        return shares.permute(0, 3, 1, 2)
    entries = (classes + _first_entries(height, width, side, num_classes, classes.device)).flatten(1)
    shares = torch.zeros(count, (height // side) * (width // side) * num_classes, device=classes.device)
    shares.scatter_add_(1, entries, shares.new_full((1, 1), side**-2).expand_as(entries))
    return shares.view(count, height // side, width // side, num_classes).permute(0, 3, 1, 2)


@Kernel
def _count(rows: tuple[int, int], classes: np.ndarray, side: int, shares: np.ndarray) -> None:
    num_rows, num_columns, num_classes = shares.shape
    share = 1.0 / np.float32(side * side)
    for row in range(rows[0], num_rows, rows[1]):
        for line in classes[side * row : side * (row + 1)]:
            for offset in range(side):
                for column in range(num_columns):
                    shares[row, column, min(line[np.uint32(side * column + offset)], np.uint8(num_classes - 1))] += share


@constant
def _first_entries(height: int, width: int, side: int, num_classes: int, device: torch.device) -> Tensor:
    rows, columns = (torch.arange(length, device=device) // side for length in (height, width))
    return num_classes * (rows[:, None] * (width // side) + columns)


def warped_features(features: Tensor, flow: Tensor) -> Tensor:
    """Do as `flow.warp.warp` for many channels. They stay side by side in memory, as convolutions want them."""
    count, channels, height, width = features.shape
    cells, flow = features.permute(0, 2, 3, 1).reshape(-1, channels), torch.where(flow.isnan(), 0.0, flow)
    x = (torch.arange(width, device=flow.device) + flow[:, 0]).clamp(0, width - 1)
    y = (torch.arange(height, device=flow.device)[:, None] + flow[:, 1]).clamp(0, height - 1)
    left, top = x.floor().clamp(max=width - 2), y.floor().clamp(max=height - 2)
    first = (per_video(torch.arange(count, device=flow.device), x) * height + top.long()) * width + left.long()

    def along_row(start: Tensor) -> Tensor:
        return torch.lerp(cells.index_select(0, start), cells.index_select(0, start + 1), (x - left).view(-1, 1))

    warped = torch.lerp(along_row(first.flatten()), along_row(first.flatten() + width), (y - top).view(-1, 1))
    return warped.view(count, height, width, channels).permute(0, 3, 1, 2)


def seams_between(instances: Tensor, is_object: Tensor) -> Tensor:
    """Return the share of each cell's rows in which an object touches another one; [N,1,h,w], from two maps [N,H,W]."""
    differs = (instances[..., 1:] != instances[..., :-1]) & is_object[..., 1:] & is_object[..., :-1]
    return CELL_PX * F.avg_pool2d(F.pad(differs[:, None].float(), (0, 1)), CELL_PX)


def per_video(values: Tensor, like: Tensor) -> Tensor:
    """Reshape a number or a flag for each video, [N,...], so that it broadcasts over a tensor [N,...]."""
    return values.view(-1, *[1] * (like.ndim - 1))
