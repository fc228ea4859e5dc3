"""An image discriminator of fine detail, on the shallow features of a pretrained network.

It compares two frames that differ in nothing but their detail, place by place. So it cannot tell them apart by their content,
and learns within a few hundred steps.

Source: Sauer et al., "Projected GANs Converge Faster", NeurIPS 2021; Jolicoeur-Martineau, "The Relativistic Discriminator",
ICLR 2019.
"""

from collections.abc import Sequence

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.feature_maps import FeatureMaps
from vidgen.models.networks.light import SLOPE

DEEPEST_STRIDE = 8
_FINEST_HEAD_STRIDE = 4
_CHANNELS = 48


class DetailDiscriminator(nn.ModuleList):
    """Has a small head for each feature map up to `DEEPEST_STRIDE`."""

    def __init__(self, maps: FeatureMaps) -> None:
        judged = list(zip(maps.channels, maps.strides, strict=True))[: maps.count_to(DEEPEST_STRIDE)]
        super().__init__(_head(channels, max(1, _FINEST_HEAD_STRIDE // stride)) for channels, stride in judged)

    def forward(self, features: Sequence[Tensor]) -> list[Tensor]:
        """Return the logits [N,1,h,w] of each head for normalized features."""
        return [head(values).float() for head, values in zip(self, features, strict=True)]


def _head(channels: int, stride: int) -> nn.Module:
    return nn.Sequential(
        nn.Conv2d(channels, _CHANNELS, stride, stride),
        nn.LeakyReLU(SLOPE, inplace=True),
        nn.Conv2d(_CHANNELS, _CHANNELS, 3, padding=1),
        nn.LeakyReLU(SLOPE, inplace=True),
        nn.Conv2d(_CHANNELS, 1, 1, bias=False),
    )


class DetailMotionDiscriminator(nn.Sequential):
    """Maps the amplified change of the detail along the flow, [N,1,H,W], to logits. No normalization hides its size."""

    def __init__(self) -> None:
        super().__init__(
            nn.Conv2d(1, 16, 4, 2, 1),
            nn.LeakyReLU(SLOPE, inplace=True),
            nn.Conv2d(16, 32, 3, 2, 1),
            nn.LeakyReLU(SLOPE, inplace=True),
            nn.Conv2d(32, 32, 3, 2, 1),
            nn.LeakyReLU(SLOPE, inplace=True),
            nn.Conv2d(32, 1, 1, bias=False),
        )

    def forward(self, changes: Tensor) -> list[Tensor]:
        return [super().forward(changes).float()]


def relativistic_loss(higher: Sequence[Tensor], lower: Sequence[Tensor]) -> Tensor:
    """Return a loss that falls as the first logits of each head rise above the second ones."""
    return torch.stack([F.softplus(low - high).mean() for high, low in zip(higher, lower, strict=True)]).mean()


def share_ranked_right(real: Sequence[Tensor], fake: Sequence[Tensor]) -> Tensor:
    """Return at how many places the real side has the higher logit; 0.5 is chance."""
    return torch.stack([(ours > theirs).float().mean() for ours, theirs in zip(real, fake, strict=True)]).mean()
