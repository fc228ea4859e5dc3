"""The learned flow of a generator that reads canvases."""

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.light import SLOPE, convolution

DIFFERENCE_GAIN = 4.0
"""Differences between frames are small; this brings them to the range of colors."""
FLOW_STRIDE = 8
_FLOW_CHANNELS = 24
_MIN_CONTRAST = 1e-3
"""Squared gradient below which a window does not tell its motion."""


class FlowHead(nn.Module):
    """The motion that the camera's flow leaves: a Lucas-Kanade step, as far as a small network trusts it, and an offset."""

    def __init__(self) -> None:
        super().__init__()
        num_inputs = 5  # the step, the contrast that it rests on, the change of brightness, and that of classes
        self.layers = nn.Sequential(
            convolution(num_inputs, _FLOW_CHANNELS),
            nn.LeakyReLU(SLOPE),
            convolution(_FLOW_CHANNELS, _FLOW_CHANNELS),
            nn.LeakyReLU(SLOPE),
            convolution(_FLOW_CHANNELS, 3, gain=0.02),
        )

    def forward(self, now: Tensor, before: Tensor) -> Tensor:
        """Flow [N,2,H,W] in pixels.

        Args:
            now: the brightness of the canvas, and where its classes are new: [N,2,H,W].
            before: the brightness of the previous canvas, moved along the camera's flow: [N,1,H,W].
        """
        brightness, new_class = F.avg_pool2d(now, 2).split(1, dim=1)
        before = F.avg_pool2d(before, 2)
        side = FLOW_STRIDE // 2
        step, contrast = lucas_kanade(brightness, before, side)
        changes = F.avg_pool2d(torch.cat([DIFFERENCE_GAIN * (before - brightness).abs(), new_class], dim=1), side)
        trust, offset = self.layers(torch.cat([step, DIFFERENCE_GAIN * contrast, changes], dim=1)).float().split([1, 2], dim=1)
        flow = 2 * torch.sigmoid(trust) * step + offset  # the step is in pixels of half the size
        return F.interpolate(flow, scale_factor=float(FLOW_STRIDE), mode="bilinear", align_corners=False)


def lucas_kanade(now: Tensor, before: Tensor, side: int) -> tuple[Tensor, Tensor]:
    """The small shift u with before(p + u) = now(p) around each tile, and the contrast there: [N,2,h,w] and [N,1,h,w].

    With the gradient g, it solves (mean(g g^T) + e I) u = mean(g (now - before)) over 3x3 tiles of images [N,1,H,W].
    """
    padded = F.pad((now + before) / 2, (1, 1, 1, 1), mode="replicate")
    across = (padded[..., 1:-1, 2:] - padded[..., 1:-1, :-2]) / 2
    down = (padded[..., 2:, 1:-1] - padded[..., :-2, 1:-1]) / 2
    change = now - before
    products = torch.cat([across * across, across * down, down * down, across * change, down * change], dim=1)
    xx, xy, yy, xt, yt = F.avg_pool2d(F.avg_pool2d(products, side), 3, 1, 1).split(1, dim=1)
    xx, yy = xx + _MIN_CONTRAST, yy + _MIN_CONTRAST
    shift = torch.cat([yy * xt - xy * yt, xx * yt - xy * xt], dim=1) / (xx * yy - xy * xy)
    return shift, (xx + yy).sqrt()
