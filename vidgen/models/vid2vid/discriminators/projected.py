"""Discriminators that know the class of each place: small heads on pixels, on frozen features, and on the warping error.

A head on pretrained features finds faults within a few hundred steps, where one on pixels needs tens of thousands.

Source: Sauer et al., "Projected GANs Converge Faster", NeurIPS 2021; a logit for each class: Richter et al., "Enhancing
Photorealism Enhancement", TPAMI 2022; the hinge loss and the spectral norm: Miyato et al., ICLR 2018.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F
from torch.nn.utils.parametrizations import spectral_norm

from vidgen.models.networks.compact_layers import SLOPE
from vidgen.models.networks.feature_maps import FEATURE_MAPS, RESNET18
from vidgen.models.networks.features import Vgg16Features
from vidgen.models.networks.layers import beside

_GAIN = 1.3
"""Makes up for what a layer of spectral norm 1 and its activation lose."""
_COARSE_STRIDE = 16
_SPREAD_FLOOR = 0.3
"""Of the mean deviation, added to that of each channel, so that a nearly dead one is not amplified."""


class _Taps(NamedTuple):
    """The maps of a pretrained network, and those of them that the perceptual loss compares and that have a head."""

    channels: Sequence[int]
    strides: Sequence[int]
    compared: Sequence[int]
    judged: Sequence[int]


_TAPS = {
    "vgg16": _Taps(Vgg16Features.CHANNELS, Vgg16Features.STRIDES, compared=(0, 1, 2), judged=(1, 2)),
    RESNET18: _Taps(FEATURE_MAPS[RESNET18].channels[:4], FEATURE_MAPS[RESNET18].strides, compared=(0, 1, 2, 3), judged=(1, 2, 3)),
}


class Head(nn.Module):
    """Gives each place a logit: one for all classes, plus that of its own class.

    Args:
        layers: the width, kernel size and stride of each convolution.
    """

    def __init__(self, channels: int, layers: Iterable[tuple[int, int, int]], num_labels: int) -> None:
        super().__init__()
        self.layers = nn.ModuleList()
        for width, size, stride in layers:
            self.layers.append(spectral_norm(nn.Conv2d(channels, width, size, stride, (size - 1) // 2)))
            channels = width
        self.logits = spectral_norm(nn.Conv2d(channels, 1 + num_labels, 1))

    @classmethod
    def of_pixels(cls, channels: int, width: int, num_labels: int) -> Head:
        return cls(channels, ((width // 2, 4, 2), (width, 4, 2), (2 * width, 4, 2), (2 * width, 3, 1)), num_labels)

    @classmethod
    def of_features(cls, channels: int, stride: int, width: int, num_labels: int) -> Head:
        halving = [(2 * width, 4, 2)] * (stride < _COARSE_STRIDE)
        return cls(channels, ((3 * width // 2, 1, 1), *halving, (2 * width, 3, 1)), num_labels)

    def forward(self, x: Tensor, shares: Tensor) -> Tensor:
        """[K*N,C,H,W], and the shares of the classes [N,num_labels,h,w] -> logits [K,N,1,h',w']."""
        for layer in self.layers:
            x = F.leaky_relu(layer(x), SLOPE)
        logits = _GAIN ** len(self.layers) * self.logits(x).float().unflatten(0, (-1, len(shares)))
        return logits[:, :, :1] + (logits[:, :, 1:] * reduced(shares, logits)).sum(2, keepdim=True)


class _Standardized(nn.Module):
    """Gives each channel of the features of real frames a mean of 0 and a deviation near 1."""

    offset: Tensor
    scale: Tensor

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.register_buffer("offset", torch.zeros(channels, 1, 1))
        self.register_buffer("scale", torch.ones(channels, 1, 1))

    def fit(self, moments: Tensor) -> None:
        """Take the mean of the features and that of their squares, [2,C,1,1]."""
        deviation = (moments[1] - moments[0].square()).clamp(min=1e-8).sqrt()
        self.scale.copy_(1 / (deviation + _SPREAD_FLOOR * deviation.mean()))
        self.offset.copy_(-moments[0] * self.scale)

    def forward(self, x: Tensor) -> Tensor:
        return torch.addcmul(self.offset.to(x.dtype), x, self.scale.to(x.dtype))


class Views(NamedTuple):
    """What the perceptual loss compares of some frames, and what each head of `FrameCritic` sees of them."""

    compared: list[Tensor]
    judged: list[Tensor]


class FrameCritic(nn.Module):
    """The image discriminators and the features of the perceptual loss.

    Args:
        networks: the names of the pretrained networks. The first one gives the perceptual loss.
    """

    def __init__(self, networks: Sequence[str], width: int, num_labels: int) -> None:
        super().__init__()
        self.networks = tuple(networks)
        self.standardize = nn.ModuleDict({name: nn.ModuleList(map(_Standardized, _TAPS[name].channels)) for name in networks})
        self.heads = nn.ModuleList([Head.of_pixels(3, width, num_labels)])
        for taps in map(_TAPS.__getitem__, networks):
            self.heads += [Head.of_features(taps.channels[tap], taps.strides[tap], width, num_labels) for tap in taps.judged]

    @torch.no_grad()
    def calibrate(self, frames: Sequence[Tensor], networks: Mapping[str, nn.Module]) -> None:
        """Measure the features of real frames, [1,3,H,W] each."""
        for name in self.networks:
            moments = [[torch.stack([x, x.square()]).mean((1, 3, 4)) for x in _features(name, frame, networks)] for frame in frames]
            for layer, of_tap in zip(self._layers(name), zip(*moments, strict=True), strict=True):
                layer.fit(torch.stack(of_tap).mean(0)[..., None, None])

    def views(self, frames: Tensor, networks: Mapping[str, nn.Module]) -> Views:
        """Compute the features of frames [N,3,H,W] in -1..1."""
        frames = beside(frames)
        views = Views([], [frames])
        for name in self.networks:
            taps, layers, features = _TAPS[name], self._layers(name), _features(name, frames, networks)
            compared = taps.compared if name == self.networks[0] else ()
            standardized = {tap: layers[tap](features[tap]) for tap in sorted({*compared, *taps.judged})}
            views.compared.extend(standardized[tap] for tap in compared)
            views.judged.extend(standardized[tap] for tap in taps.judged)
        return views

    def _layers(self, name: str) -> list[_Standardized]:
        return list(self.standardize[name].children())  # type: ignore[arg-type]


def _features(name: str, frames: Tensor, networks: Mapping[str, nn.Module]) -> list[Tensor]:
    return networks[name](frames, len(_TAPS[name].channels))


def reduced(planes: Tensor, like: Tensor) -> Tensor:
    """Average planes [N,C,H,W] down to the size of other ones."""
    return F.avg_pool2d(planes, planes.shape[-1] // like.shape[-1])


def weighted_mean(values: Tensor, weights: Tensor) -> Tensor:
    """Average [N,1,h,w] with weights [N,1,H,W] of the same size or larger; 0 if all of those are."""
    weights = reduced(weights, values)
    return (values * weights).sum() / weights.sum().clamp(min=1)


def hinge_loss(logits: Tensor, weights: Tensor) -> tuple[Tensor, Tensor]:
    """Return the loss and the accuracy of a head, whose logits [2,N,1,h,w] are those of generated and of real frames."""
    generated, real = logits
    accuracy = 0.5 + weighted_mean(real.detach().sign() - generated.detach().sign(), weights) / 4
    return weighted_mean(F.relu(1 + generated) + F.relu(1 - real), weights), accuracy
