"""An image discriminator for training without pairs: it compares road with road, and trees with trees.

Small heads judge the features of a frozen network. Each gives one logit for all classes and one for each class:

    logit = common logit + sum over the classes (share of the class in the patch * its logit)

Source: Richter et al., "Enhancing Photorealism Enhancement", TPAMI 2022, section 3.3; Miyato and Koyama, "cGANs with Projection
Discriminator", ICLR 2018.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import torch
from einops import rearrange
from torch import Tensor, nn
from torch.nn import functional as F
from torch.nn.utils.parametrizations import spectral_norm

from vidgen.models.networks.encoding import tile_averages
from vidgen.models.networks.feature_discriminators import Features, FeatureStatistics
from vidgen.models.networks.feature_maps import FEATURE_MAPS, LITE0, FeatureNetwork
from vidgen.models.networks.light import SLOPE

_FINEST_STRIDE = 2
_COARSEST_STRIDE = 16
_CHANNELS = 48


class Verdict(NamedTuple):
    """The logits of one head, and the share of each patch that has a class and so counts; [N,1,h,w] both."""

    logits: Tensor
    weights: Tensor


class ClassDiscriminator(nn.Module):
    """The heads, and the statistics by which features are standardized."""

    def __init__(self, num_labels: int, network: FeatureNetwork = LITE0) -> None:
        super().__init__()
        self.num_labels = num_labels
        self.network = network
        shapes = FEATURE_MAPS[network]
        self._maps = shapes.between(_FINEST_STRIDE, _COARSEST_STRIDE)
        self.statistics = FeatureStatistics(shapes.channels[self._maps])
        self.heads = nn.ModuleList(
            _head(channels, 1 + num_labels, stride=2 if stride < 8 else 1)
            for channels, stride in zip(shapes.channels[self._maps], shapes.strides[self._maps], strict=True)
        )

    def calibrate(self, frames: Iterable[Tensor], backbone: nn.Module) -> None:
        """Measure the statistics of real frames, [N,3,H,W] in -1..1 each."""
        self.statistics.measure(backbone(frame, self._maps.stop)[self._maps] for frame in frames)

    def features(self, frames: Tensor, backbone: nn.Module) -> Features:
        """Compute the standardized features of frames [N,3,H,W] in -1..1, shallow to deep."""
        strip = rearrange(frames, "n c h w -> 1 c (n h) w")  # stored discriminators have learned from such strips
        features = self.statistics(backbone(strip, self._maps.stop)[self._maps])
        return [rearrange(values, "1 c (n h) w -> n c h w", n=len(frames)) for values in features]

    def forward(self, features: Features, labels: Tensor) -> list[Verdict]:
        """Judge features under label maps [N,H,W], in which -1 marks what is not to be judged."""
        verdicts = []
        for head, values in zip(self.heads, features, strict=True):
            common, by_class = head(values).float().split([1, self.num_labels], dim=1)
            shares = tile_averages(labels[:, None].float(), (common.shape[2], common.shape[3]), self.num_labels)
            verdicts.append(Verdict(common + (shares * by_class).sum(1, keepdim=True), shares.sum(1, keepdim=True)))
        return verdicts


def logistic_loss(verdicts: Sequence[Verdict], *, real: bool) -> Tensor:
    """Compute the non-saturating loss of calling all patches real, or generated."""
    return _mean([F.softplus(-logits if real else logits) for logits, _ in verdicts], verdicts)


@torch.no_grad()
def accuracy(fake: Sequence[Verdict], real: Sequence[Verdict]) -> Tensor:
    """Return the share of the patches that count which are judged rightly."""
    return (_mean([logits <= 0 for logits, _ in fake], fake) + _mean([logits > 0 for logits, _ in real], real)) / 2


def _mean(values: Sequence[Tensor], verdicts: Sequence[Verdict]) -> Tensor:
    means = [(value * weights).sum() / weights.sum().clamp(min=1) for value, (_, weights) in zip(values, verdicts, strict=True)]
    return torch.stack(means).mean()


def _head(in_channels: int, out_channels: int, *, stride: int) -> nn.Module:
    return nn.Sequential(
        spectral_norm(nn.Conv2d(in_channels, _CHANNELS, 3, stride, 1)),
        nn.LeakyReLU(SLOPE),
        spectral_norm(nn.Conv2d(_CHANNELS, _CHANNELS, 1)),
        nn.LeakyReLU(SLOPE),
        nn.Conv2d(_CHANNELS, out_channels, 1),
    )
