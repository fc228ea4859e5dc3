"""The networks of the generator `unet`: a U-Net, pix2pixHD's local enhancer, and the flow.

Neither of the first two has statistics over a frame or a batch, so a crop is drawn as the whole frame is.

Source: Ronneberger et al., "U-Net", MICCAI 2015; Wang et al., "High-Resolution Image Synthesis and Semantic Manipulation with
Conditional GANs", CVPR 2018, section 3.2.
"""

from collections.abc import Callable, Sequence
from itertools import pairwise
from typing import NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.compact_layers import SLOPE, coordinates, enlarged
from vidgen.models.networks.layers import beside, without_autocast
from vidgen.models.vid2vid.blocks.looks import LOOK_CHANNELS, class_shares, one_hot, painted
from vidgen.models.vid2vid.blocks.outline_flow import ROLES, OutlineFlow

NOISE_CHANNELS = 8
PAST_CHANNELS = 6
"""The warped previous frame, where it is known, where its labels differ from the present ones, and how fast it moves."""
_LAYER_CHANNELS = (3, 3, 1)
_ENHANCER_CHANNELS = 24
_HEAD_CHANNELS = 64
_COARSE_FROM_LEVEL = 2
"""On finer levels, a norm would take as long as the convolutions."""

type Noise = Callable[[int, Tensor], Tensor]
"""(level, its features [N,C,h,w]) -> [N,NOISE_CHANNELS,h,w]."""


class Layers(NamedTuple):
    """What is drawn: an image [N,3,H,W], what vehicles and people add to it, and the logit [N,1,H,W] of keeping the past."""

    background: Tensor
    foreground: Tensor
    mask: Tensor


def _convolution(
    inputs: int, outputs: int, size: int = 3, stride: int = 1, *, gain: float = 1.0, is_coarse: bool = False
) -> nn.Conv2d:
    """Make a layer. A coarse one is not padded with zeros, which in a crop it would see from every place, and come to need."""
    layer = nn.Conv2d(inputs, outputs, size, stride, (size - 1) // 2, padding_mode="replicate" if is_coarse else "zeros")
    nn.init.normal_(layer.weight, std=gain * (inputs * size * size) ** -0.5)
    assert layer.bias is not None
    nn.init.zeros_(layer.bias)
    return layer


def _activated(x: Tensor) -> Tensor:
    return F.leaky_relu(x, SLOPE)


def _normed(x: Tensor) -> Tensor:
    """Give the features of each pixel a root mean square of 1. Source: Karras et al., ICLR 2018, section 4.2."""
    with without_autocast(x):
        return F.rms_norm(x.permute(0, 2, 3, 1), x.shape[1:2], eps=1e-4).permute(0, 3, 1, 2)


def _doubled(x: Tensor) -> Tensor:
    with without_autocast(x):  # which would enlarge in float32
        return enlarged(x)


class _Block(nn.Module):
    def __init__(self, channels: int, *, is_coarse: bool = False) -> None:
        super().__init__()
        self.is_normed = is_coarse
        self.first, self.second = (_convolution(channels, channels, gain=gain, is_coarse=is_coarse) for gain in (1.4, 0.4))

    def forward(self, x: Tensor) -> Tensor:
        return x + self.second(_activated(self.first(_activated(_normed(x) if self.is_normed else x))))


class _Attention(nn.Module):
    """Lets all places of the coarsest level agree on one street."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.num_heads = max(1, channels // _HEAD_CHANNELS)
        self.project, self.mix = _convolution(channels, 3 * channels, 1), _convolution(channels, channels, 1, gain=0.3)

    def forward(self, x: Tensor) -> Tensor:
        tokens = self.project(_normed(x)).flatten(2).transpose(1, 2).unflatten(2, (3, self.num_heads, -1))
        attended = F.scaled_dot_product_attention(*tokens.permute(2, 0, 3, 1, 4).unbind(0))
        return x + self.mix(attended.transpose(1, 2).flatten(2).unflatten(1, x.shape[2:]).permute(0, 3, 1, 2))


class _Style(nn.Module):
    """Scales and shifts the features of each place by its classes and their looks, after noise has been added.

    Source: Tan et al., "Efficient Semantic Image Synthesis via Class-Adaptive Normalization", TPAMI 2021.
    """

    def __init__(self, num_labels: int, channels: int) -> None:
        super().__init__()
        self.noise = _convolution(NOISE_CHANNELS, channels, 1, gain=0.3)
        self.styles = nn.Parameter(torch.zeros(2 * channels, num_labels, LOOK_CHANNELS + 1))

    def forward(self, x: Tensor, noise: Tensor, shares: Tensor, looks: Tensor) -> Tensor:
        of_classes = torch.einsum("nlk,clk->nlc", F.pad(looks, (0, 1), value=1.0), self.styles)
        scale, shift = (shares.flatten(2).mT @ of_classes).unflatten(1, x.shape[2:]).permute(0, 3, 1, 2).chunk(2, dim=1)
        return torch.addcmul(shift, x + self.noise(noise), 1 + scale)


class _Reader(nn.Module):
    """Turns a label map and further planes into features of half the size."""

    def __init__(self, num_labels: int, num_planes: int, channels: int) -> None:
        super().__init__()
        self.labels, self.planes = _convolution(num_labels, channels, 2, 2, gain=3.0), _convolution(num_planes, channels, 2, 2)

    def forward(self, labels: Tensor, *planes: Tensor) -> Tensor:
        features = self.planes(beside(*planes))
        return features + self.labels(one_hot(labels, self.labels.in_channels, features.dtype))


class _Writer(nn.Module):
    """Turns features into the channels of `Layers`, at twice their size."""

    def __init__(self, channels: int, gain: float) -> None:
        super().__init__()
        self.pixels = _convolution(channels, 4 * sum(_LAYER_CHANNELS), gain=gain)
        self.pixels.weight.data = self.pixels.weight.data[::4].repeat_interleave(4, 0)  # it starts without a checkerboard

    def forward(self, x: Tensor) -> Tensor:
        return F.pixel_shuffle(self.pixels(_activated(x)).contiguous(), 2).float()


class Unet(nn.Module):
    """Draws a frame from its labels, its look and its past."""

    def __init__(self, num_labels: int, channels: Sequence[int]) -> None:
        super().__init__()
        last = len(channels) - 1

        def blocks(level: int, count: int) -> nn.Sequential:
            return nn.Sequential(*(_Block(channels[level], is_coarse=level >= _COARSE_FROM_LEVEL) for _ in range(count)))

        self.read = _Reader(num_labels, PAST_CHANNELS + LOOK_CHANNELS + 2, channels[0])
        self.down = nn.ModuleList(_convolution(fine, coarse, 3, 2, gain=1.4) for fine, coarse in pairwise(channels))
        self.encode = nn.ModuleList(blocks(level, int(level >= last - 1)) for level in range(1, last + 1))
        self.attend = _Attention(channels[-1])
        self.style = nn.ModuleList(_Style(num_labels, width) for width in channels[1:])
        self.decode = nn.ModuleList(blocks(level, 2 if 0 < level < last else 1) for level in range(last + 1))
        self.up = nn.ModuleList(_convolution(coarse, fine, 1, gain=0.8) for fine, coarse in pairwise(channels))
        self.write = _Writer(channels[0], gain=0.1)

    def forward(self, labels: Tensor, looks: Tensor, past: Tensor, place: Tensor | None, noise: Noise) -> tuple[Tensor, Tensor]:
        """Return the channels of `Layers`, and the features that they were made of. `place` is that of a `Condition`."""
        skips = [self.read(labels, past, painted(looks, labels), coordinates(past, place))]
        for down, encode in zip(self.down, self.encode, strict=True):
            skips.append(encode(down(_activated(skips[-1]))))
        x, shares = self.attend(skips.pop()), class_shares(labels, looks.shape[1])
        for level in range(len(skips), 0, -1):
            x = self.decode[level](self.style[level - 1](x, noise(level, x), F.avg_pool2d(shares, 2 ** (level - 1)), looks))
            x = skips.pop() + _doubled(self.up[level - 1](x))
        x = self.decode[0](x)
        return self.write(x), x


class LocalEnhancer(nn.Module):
    """Finishes at twice the size what the U-Net has drawn. Untrained, it only enlarges that."""

    def __init__(self, num_labels: int, coarse_channels: int) -> None:
        super().__init__()
        self.read = _Reader(num_labels, PAST_CHANNELS, _ENHANCER_CHANNELS)
        self.up = _convolution(coarse_channels, _ENHANCER_CHANNELS, 1)
        self.noise = _convolution(NOISE_CHANNELS, _ENHANCER_CHANNELS, 1, gain=0.1)
        self.join = _convolution(sum(_LAYER_CHANNELS), _ENHANCER_CHANNELS, 1)
        self.decode = nn.Sequential(_Block(_ENHANCER_CHANNELS), _Block(_ENHANCER_CHANNELS))
        self.write = _Writer(_ENHANCER_CHANNELS, gain=0.0)

    def forward(self, labels: Tensor, past: Tensor, coarse: Tensor, features: Tensor, noise: Noise) -> Tensor:
        """Return the channels of `Layers`, given the two results of the U-Net."""
        x = (
            self.read(labels, past)
            + self.join(beside(coarse))
            + _doubled(self.up(_normed(features)) + self.noise(noise(0, features)))
        )
        return enlarged(coarse) + self.write(self.decode(x))


class _Roles(nn.Module):
    """The roles of `OutlineFlow`, stored with a column for each class, so that they carry over to another label table."""

    def __init__(self, num_labels: int) -> None:
        super().__init__()
        self.of_classes = nn.Parameter(torch.zeros(len(ROLES), num_labels))

    @property
    def weight(self) -> Tensor:
        return F.pad(self.of_classes, (1, 0)).t()


class UnetGenerator(nn.Module):
    """All weights of the generator.

    Attributes:
        look: [1,num_labels,LOOK_CHANNELS], the look in which it draws, at first that of its training data.
        noise: a tile of it for each level.
    """

    look: Tensor
    noise: Tensor

    def __init__(self, num_labels: int, channels: Sequence[int], noise_side: int, *, has_enhancer: bool) -> None:
        super().__init__()
        self.unet = Unet(num_labels, channels)
        self.enhancer = LocalEnhancer(num_labels, channels[0]) if has_enhancer else None
        self.flow = OutlineFlow(num_labels)
        self.flow.roles = _Roles(num_labels)  # type: ignore[assignment]
        self.register_buffer("look", torch.zeros(1, num_labels, LOOK_CHANNELS))
        self.register_buffer("noise", torch.randn(len(channels), NOISE_CHANNELS, noise_side, noise_side))

    def forward(self, labels: Tensor, looks: Tensor, past: Tensor, place: Tensor | None, noise: Noise, *, enhances: bool) -> Layers:
        """Draw ids [N,H,W]. The `past` is [N,PAST_CHANNELS,H,W]."""
        if self.enhancer is None or not enhances:
            drawn, _ = self.unet(labels, looks, past, place, noise)
        else:
            drawn = self.enhancer(labels, past, *self.unet(labels[:, ::2, ::2], looks, F.avg_pool2d(past, 2), place, noise), noise)
        return Layers(*drawn.split(_LAYER_CHANNELS, dim=1))
