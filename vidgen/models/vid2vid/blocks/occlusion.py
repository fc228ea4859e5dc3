"""A learned occlusion mask for any subject, and its loss.

The network sees how the drawn frame differs from the warped past, and where the labels disagree along the flow, but neither colors
nor classes. It compares with the past itself, so an error that builds up over many frames shows, and an outline that jitters
around its place does not.
"""

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import in_frame
from vidgen.models.networks.compact_layers import SLOPE, averaged, enlarged
from vidgen.models.networks.layers import beside, planar
from vidgen.models.networks.warps import warp_bicubic, warp_nearest
from vidgen.models.vid2vid.blocks.outline_flow import Motion

_TILE = 4
_CHANNELS = 16
_COLOR_GAIN = 4.0
_FIRST_LOGIT = -2.0
_FLICKER_WEIGHT = 4.0
"""Where a drawn pixel is right but the real frames do not change, the best mask is 1 / (1 + this)."""


class OcclusionMask(nn.Module):
    """Predicts the share of each pixel that is drawn anew. For each tile, it says how that follows from a pixel's own evidence.

    Args:
        least: the share that is always drawn anew, so that no texture lasts until it is worn out.
    """

    def __init__(self, least: float) -> None:
        super().__init__()
        self.least = least
        self.layers = nn.Sequential(
            nn.Conv2d(8, _CHANNELS, 3, padding=1),
            nn.LeakyReLU(SLOPE),
            nn.Conv2d(_CHANNELS, _CHANNELS, 3, padding=1),
            nn.LeakyReLU(SLOPE),
            nn.Conv2d(_CHANNELS, _CHANNELS, 3, padding=2, dilation=2),
            nn.LeakyReLU(SLOPE),
            nn.Conv2d(_CHANNELS, 3, 1),
        )

    def forward(self, drawn: Tensor, warped: Tensor, labels: Tensor, motion: Motion) -> Tensor:
        """Return the mask [N,1,H,W], which is 1 where the flow leaves the frame.

        Args:
            drawn, warped: [N,3,H,W] in -1..1, the new frame and the previous one along the flow.
            labels: [N,2,H,W], the ids of the previous and the present frame.
        """
        with torch.no_grad():
            before, now = labels.float().split(1, dim=1)
            difference = _COLOR_GAIN * (drawn - warped)
            evidence = averaged(
                torch.cat([(warp_nearest(before, motion.flow) != now).float(), _size(difference).clamp(max=2.0)], dim=1)
            )
            outlines = ((averaged(now) - now).abs() > 0.01).float()
            of_pixels = F.avg_pool2d(torch.cat([evidence, outlines, torch.sigmoid(motion.foreground)], dim=1), _TILE)
            tint, colors, flow = (F.avg_pool2d(each, _TILE) for each in (difference, drawn, motion.flow))
            contrast, shear = _COLOR_GAIN * _size(colors - averaged(colors)), _size(flow - averaged(flow))
            seen = beside(of_pixels, *map(torch.log1p, (_size(tint), contrast, 4 * shear, _size(flow))))
        logit, weights = enlarged(planar(self.layers(seen).float()), _TILE).split([1, 2], dim=1)
        mask = torch.sigmoid(_FIRST_LOGIT + logit + (weights * evidence).sum(1, keepdim=True))
        return torch.where(in_frame(motion.flow), self.least + (1 - self.least) * mask, 1.0)


def _size(vectors: Tensor) -> Tensor:
    return vectors.abs().mean(1, keepdim=True)


def mask_loss(frames: tuple[Tensor, Tensor], real: tuple[Tensor, Tensor], flow: Tensor) -> Tensor:
    """Return the root of the squared error of a frame, plus that of the error's change along the flow.

    The change is that of the error and not of the frame, so it costs nothing to redraw what really comes into view. An outline that
    jitters costs in full.

    Args:
        frames, real: the previous and the present frame, [N,3,H,W] each.
    """
    error = frames[1] - real[1]
    flicker = (error - 2 * warp_bicubic((frames[0] - real[0]).detach() / 2, flow.detach())) * in_frame(flow)
    return (error.square().mean() + _FLICKER_WEIGHT * flicker.square().mean()).sqrt()
