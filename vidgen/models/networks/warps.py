"""Images sampled along a flow: by OpenCV in inference on a CPU, and by torch otherwise."""

import torch
from torch import Tensor

from flow.warp import is_plain_inference, sample, sampling_grid, warp
from vidgen.models.kernels import choice, opencv


def warp_bicubic(image: Tensor, flow: Tensor) -> Tensor:
    """Sample `image` [N,C,H,W] along `flow` like `flow.warp.warp`, but with bicubic interpolation, clipped to -1..1; far less
    blurry.

    Source: Keys, "Cubic Convolution Interpolation for Digital Image Processing", 1981, with a = -0.75.
    """
    if _suit_opencv(image, flow):
        return opencv.warped(image, flow, "bicubic").clamp_(-1, 1)
    return sample(image.float(), sampling_grid(flow), "bicubic").clamp(-1, 1)


def warp_part(image: Tensor, flow: Tensor) -> Tensor:
    """`warp_bicubic` for a flow [N,2,h,w] of another size, which begins at the corner of the image."""
    if choice.suit(image, flow) and max(image.shape[2:]) <= opencv.MAX_SIDE:
        return opencv.warped(image, flow, "bicubic").clamp_(-1, 1)
    rows, columns = (torch.arange(side, device=flow.device) for side in flow.shape[2:])
    height, width = (max(1, side - 1) for side in image.shape[2:])
    grid = torch.stack([(columns + flow[:, 0]) / width, (rows[:, None] + flow[:, 1]) / height], dim=-1)
    return sample(image.float(), (2 * grid - 1).nan_to_num(), "bicubic").clamp(-1, 1)


def blend_bicubic(start: tuple[Tensor, Tensor], end: tuple[Tensor, Tensor], share: Tensor) -> Tensor:
    """`torch.lerp` from one `warp_bicubic(image, flow)` to another."""
    last = warp_bicubic(*end)
    if is_plain_inference() and start[0] is end[0] and start[1] is end[1]:
        return last
    return torch.lerp(warp_bicubic(*start), last, share)


def warp_bilinear(image: Tensor, flow: Tensor) -> Tensor:
    """`flow.warp.warp`, by OpenCV if the flow is finite."""
    return opencv.warped(image, flow, "bilinear") if _suit_opencv(image, flow) and flow.sum().isfinite() else warp(image, flow)


def warp_nearest(image: Tensor, flow: Tensor) -> Tensor:
    """Sample `image` [N,C,H,W] along `flow` with nearest-neighbor interpolation."""
    if _suit_opencv(image, flow):
        return opencv.warped(image, flow, "nearest")
    return sample(image.float(), sampling_grid(flow), "nearest")


def _suit_opencv(image: Tensor, flow: Tensor) -> bool:
    return choice.suit(image, flow) and image.shape[2:] == flow.shape[2:] and max(image.shape[2:]) <= opencv.MAX_SIDE
