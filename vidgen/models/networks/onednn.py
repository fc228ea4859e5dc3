"""The direct convolution of oneDNN with packed weights, through the operators that torch keeps for its compiler."""

from collections.abc import Callable, Sequence

import torch
from torch import Tensor

Convolve = Callable[..., Tensor]
"""See `packed`."""


def is_available() -> bool:
    """Whether torch has these operators, and they are the fast ones: on x86."""
    return bool(torch.backends.mkl.is_available() and torch.backends.mkldnn.is_available())


def per_sample(convolve: Convolve, *inputs: Tensor) -> Tensor:
    """Apply a function of images [H,W,C] to batches [N,C,H,W]."""
    images = [convolve(*samples) for samples in zip(*(x.permute(0, 2, 3, 1) for x in inputs), strict=True)]
    return (images[0][None] if len(images) == 1 else torch.stack(images)).permute(0, 3, 1, 2)


def packed(
    weight: Tensor,
    bias: Tensor | None,
    size: tuple[int, int],
    *,
    padding: Sequence[int] = (0, 0),
    stride: Sequence[int] = (1, 1),
) -> Convolve:
    """A convolution [H,W,in_channels] -> [h,w,out_channels] for inputs of one size, (H, W).

    If it gets a second argument, a contiguous [h,w,out_channels], it adds its result to that in place.

    oneDNN chooses the layout of the weights by that size and the number of threads. With others, every call converts them again.
    """
    shape = (padding, stride, (1, 1), 1)
    weight = torch.ops.mkldnn._reorder_convolution_weight(weight.contiguous(), *shape, [1, weight.shape[1], *size])

    def convolve(pixels: Tensor, total: Tensor | None = None) -> Tensor:
        sample = pixels.contiguous()[None].permute(0, 3, 1, 2)
        if total is not None:
            add = torch.ops.mkldnn._convolution_pointwise_.binary
            add(total[None].permute(0, 3, 1, 2), sample, weight, bias, *shape, "add", None, None, [], None)
            return total
        return torch.ops.mkldnn._convolution_pointwise(sample, weight, bias, *shape, "none", [], None)[0].permute(1, 2, 0)

    return convolve
