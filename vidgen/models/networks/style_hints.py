"""Style hints: the overall look of an image as a vector from a frozen encoder.

Source: Zhang et al., ACPR 2017 (style2paints V1): the 4096 numbers of the first fully connected layer of VGG, before its ReLU.
"""

import itertools
from collections.abc import Callable, Iterable

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.choices import HintNormalization
from vidgen.models.networks.layers import pooled_to, without_autocast

HintEncoder = Callable[[Tensor], Tensor]
"""Images [N,3,S,S] in -1..1 -> [N,K]."""
_HISTOGRAM_BINS = 4
_PALETTE_SIDE = 24
_RANDOM_WIDTHS = (3, 16, 32, 64)
_RANDOM_SEED = 20170814
_EPSILON = 1e-5
_SOFT_LIMIT = 3.0


def pooled_features(network: torch.nn.Module, images: Tensor) -> Tensor:
    """Mean and deviation over the image of each channel of all feature maps: [N,1088] for Lite0."""
    maps = [value.flatten(2) for value in network(images)]
    deviations = [value.std(2, correction=min(1, value.shape[2] - 1)) for value in maps]  # 0 for a map of one pixel
    return torch.cat([value.mean(2) for value in maps] + deviations, dim=1)


def color_statistics(images: Tensor) -> Tensor:
    """Mean and deviation of each color, and a soft histogram of 4x4x4 colors: [N,70]."""
    colors = images.flatten(2)
    places = torch.linspace(-1, 1, _HISTOGRAM_BINS, device=images.device)
    width = 2 / (_HISTOGRAM_BINS - 1)
    near = (1 - (colors.unsqueeze(2) - places.view(1, 1, -1, 1)).abs() / width).clamp(min=0)  # [N,3,bins,pixels]
    joint = torch.einsum("nap,nbp,ncp->nabc", near[:, 0], near[:, 1], near[:, 2]) / colors.shape[-1]
    return torch.cat([colors.mean(2), colors.std(2), joint.flatten(1).sqrt()], dim=1)


@torch.no_grad()
def palette_of(images: Tensor) -> Tensor:
    """Colors of the subject, the background and the center of images [N,3,H,W] in -1..1; [N,9].

    The first two come from 2-means, started from the middle and the border of the image.
    """
    with without_autocast(images):
        colors = pooled_to(images.float(), (_PALETTE_SIDE, _PALETTE_SIDE)).flatten(2).mT
        line = torch.linspace(-1, 1, _PALETTE_SIDE, device=images.device).square()
        squared_radius = (line[:, None] + line).flatten()
        middle, center = torch.exp(-2 * squared_radius), torch.softmax(-30 * squared_radius, dim=0)
        shares = start = torch.stack([middle, 1 - middle])
        for _ in range(5):
            means = shares @ colors / (shares.sum(-1, keepdim=True) + 1e-6)
            shares = start * torch.softmax(-20 * (colors[:, None] - means[:, :, None]).square().sum(-1), dim=1)
        return torch.cat([means.flatten(1), center @ colors], dim=1)


def random_features(images: Tensor) -> Tensor:
    """Mean and deviation of three convolutions with fixed random weights: [N,128]; for tests and comparisons."""
    generator = torch.Generator().manual_seed(_RANDOM_SEED)
    x = images
    for before, after in itertools.pairwise(_RANDOM_WIDTHS):
        weight = torch.randn(after, before, 3, 3, generator=generator) * (2 / (9 * before)) ** 0.5
        x = F.leaky_relu(F.conv2d(x, weight.to(x), stride=2, padding=1), 0.2)
    return torch.cat([x.flatten(2).mean(2), x.flatten(2).std(2)], dim=1)


class HintNorm(nn.Module):
    """The "global normalization" of a hint, which the paper does not define.

    "picture" normalizes each hint to mean 0 and deviation 1. "data" normalizes each number over the training images, as found by
    `measure`, and softly limits it to 3 deviations, since style images at inference may differ from those in training.

    Buffers:
        mean, scale: [K].
    """

    mean: Tensor
    scale: Tensor

    def __init__(self, num_channels: int, kind: HintNormalization) -> None:
        super().__init__()
        self.kind = kind
        self.register_buffer("mean", torch.zeros(num_channels))
        self.register_buffer("scale", torch.ones(num_channels))

    @torch.no_grad()
    def measure(self, hints: Iterable[Tensor]) -> None:
        """Measure the mean and deviation of hints, [N,K] each."""
        found = torch.cat(list(hints)).float()
        self.mean.copy_(found.mean(0))
        # Deviations of few images are uncertain, so a tenth of the typical one is the minimum.
        deviation = found.std(0, correction=0)
        self.scale.copy_(deviation.clamp(min=0.1 * float(deviation.mean()) + _EPSILON).reciprocal())

    def forward(self, hints: Tensor) -> Tensor:
        hints = hints.float()
        if self.kind == "data":
            return _SOFT_LIMIT * torch.tanh((hints - self.mean) * self.scale / _SOFT_LIMIT)
        deviation = hints.std(1, keepdim=True, correction=0)
        return (hints - hints.mean(1, keepdim=True)) / (deviation + _EPSILON)
