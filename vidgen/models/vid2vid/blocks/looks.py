"""The look of a frame: the mean color and the amount of detail of each class.

A generator that is told the look need not guess it. So photos from a thousand cameras do not average to gray, blurred footage does
not teach it to blur, a long video cannot drift in color, and a photo can lend its look without being stored.

Looks are [N,num_labels,LOOK_CHANNELS]: red, green and blue in -1..1, the detail, and a 1. A class without a look has zeros.
"""

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.networks.compact_layers import averaged
from vidgen.models.networks.layers import without_autocast

LOOK_CHANNELS = 5
CELL = 4
"""The side of the cells in which the shares of the classes are counted."""
_DETAIL_GAIN = 8.0
_LEAST_SHARE = 0.002
"""Of the frame; a smaller class has no look."""


def one_hot(labels: Tensor, num_labels: int, dtype: torch.dtype = torch.float32) -> Tensor:
    """Turn ids [N,H,W] into planes [N,num_labels,H,W], in channels_last. Ignored pixels are in none."""
    return (labels[..., None] == torch.arange(num_labels, device=labels.device)).to(dtype).permute(0, 3, 1, 2)


def class_shares(labels: Tensor, num_labels: int) -> Tensor:
    """Return the share of each class in each cell of ids [N,H,W]: [N,num_labels,H/CELL,W/CELL]."""
    return F.avg_pool2d(one_hot(labels[:, ::2, ::2], num_labels), CELL // 2)


def looks_of(frames: Tensor, shares: Tensor) -> Tensor:
    """Measure the looks of frames [N,3,H,W] in -1..1, whose `class_shares` are given. It has gradients."""
    with without_autocast(frames):
        gray = frames.mean(1, keepdim=True)
        cells = F.avg_pool2d(torch.cat([frames, _DETAIL_GAIN * (gray - averaged(gray)).abs(), torch.ones_like(gray)], 1), CELL)
        sums = shares.flatten(2) @ cells.flatten(2).transpose(1, 2)
        areas = sums[..., -1:].detach()
        return sums / areas.clamp(min=1) * (areas > _LEAST_SHARE * shares.shape[-2:].numel())


def mean_look(looks: Tensor) -> Tensor:
    """Average the looks of several frames; [1,num_labels,LOOK_CHANNELS]."""
    sums = looks.sum(0, keepdim=True)
    return sums / sums[..., -1:].clamp(min=1)


def painted(looks: Tensor, labels: Tensor) -> Tensor:
    """Give each pixel of ids [N,H,W] the look of its class; [N,LOOK_CHANNELS,H,W]."""
    table = F.pad(looks, (0, 0, 1, 0))
    first_rows = 1 + table.shape[1] * torch.arange(len(table), device=table.device)
    return F.embedding(labels + first_rows[:, None, None], table.flatten(0, 1)).permute(0, 3, 1, 2)
