"""Operations on a few planes at full size, which take longer than they seem to. In inference on a CPU they use faster ways."""

import functools

import torch
from torch import Tensor
from torch.nn import functional as F

from flow.warp import is_plain_inference
from vidgen.models.kernels import choice, opencv


def blend(image: Tensor, other: Tensor, mask: Tensor) -> Tensor:
    """Return `mask * image + (1 - mask) * other`."""
    if is_plain_inference() and image.dtype == other.dtype == mask.dtype:  # one pass instead of four
        return torch.lerp(other, image, mask)
    return image * mask + other * (1 - mask)


def halve(planes: Tensor) -> Tensor:
    """Average tiles of 2x2 pixels. For a few planes, sums of slices are several times faster than pooling."""
    rows = planes[..., ::2, :] + planes[..., 1::2, :]
    return (rows[..., ::2] + rows[..., 1::2]) / 4


def shrink(planes: Tensor, factor: int) -> Tensor:
    """Average tiles of so many pixels in each direction. The sides are multiples of that."""
    if not is_plain_inference() or factor == 1:
        return F.avg_pool2d(planes, factor)
    for axis in (-2, -1):
        first, second, *others = planes.unflatten(axis, (-1, factor)).unbind(axis)
        planes = functools.reduce(Tensor.add_, others, first + second)
    return planes.div_(factor**2)


def depth_to_space(tiles: Tensor, side: int) -> Tensor:
    """`F.pixel_shuffle`. On a CPU, NumPy moves each row of a tile as one value, which is ten times as fast."""
    if not choice.suit(tiles):
        return F.pixel_shuffle(tiles.contiguous(), side)
    count, _, height, width = tiles.shape
    rows = tiles.permute(0, 2, 3, 1).contiguous().numpy().view(f"V{side * tiles.itemsize}").reshape(count, height, width, -1, side)
    return torch.from_numpy(rows.transpose(0, 3, 1, 4, 2).copy().view("float32")).flatten(2, 3)


def enlarge(planes: Tensor, factor: int, mode: str = "bilinear") -> Tensor:
    """Enlarge [N,C,H,W] by bilinear or bicubic interpolation, in float32."""
    planes = planes.float().contiguous()
    if choice.suit(planes):
        return opencv.enlarged(planes, factor, mode)
    return F.interpolate(planes, scale_factor=float(factor), mode=mode, align_corners=False)


def clamp_to_neighbors(past: Tensor, raw: Tensor) -> Tensor:
    """Keep each pixel of the past [N,3,H,W] within the colors of the 3x3 new pixels around it.

    An outline may then lag by a pixel, which calms its trembling. But whatever the mask says, a house leaves no ghost in the sky.

    Source: Karis, "High Quality Temporal Supersampling", SIGGRAPH 2014.
    """
    if choice.suit(past, raw) and past.shape == raw.shape:
        return opencv.clamped_to_neighbors(past, raw)
    padded = F.pad(raw, (1, 1, 1, 1), mode="replicate")
    for outermost, limit in ((torch.minimum, torch.maximum), (torch.maximum, torch.minimum)):
        rows = outermost(outermost(padded[..., :-2, :], padded[..., 1:-1, :]), padded[..., 2:, :])
        past = limit(past, outermost(outermost(rows[..., :-2], rows[..., 1:-1]), rows[..., 2:]))
    return past
