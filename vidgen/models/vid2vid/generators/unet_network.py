"""The networks of the generator `unet`: a U-Net, pix2pixHD's local enhancer, and the flow.

Neither of the first two has statistics over a frame or a batch, so a crop is drawn as the whole frame is. Neither sees the previous
frame, which it would learn to copy, with all distortions of the flow. The U-Net instead blends its features at a quarter of the
size with their moved past, and decodes the blend. So one texture turns into the next, where a blend of pixels would show both.

Source: Ronneberger et al., "U-Net", MICCAI 2015; Wang et al., "High-Resolution Image Synthesis and Semantic Manipulation with
Conditional GANs", CVPR 2018, section 3.2.
"""

from collections.abc import Sequence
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
_LAYER_CHANNELS = (3, 3, 1)
_ENHANCER_CHANNELS = 24
_BLENDED_LEVEL = 1
_HEAD_CHANNELS = 64
_COARSE_FROM_LEVEL = 2
"""On finer levels, a norm would take as long as the convolutions."""


class Past(NamedTuple):
    """What the U-Net gets of earlier frames, at a quarter of its size, and moved to where their surfaces are now.

    Attributes:
        kept: [N,1,h,w], the share of the blend that these `features` [N,C,h,w] get.
        variance: [N,1,h,w], that of the blend if the features of all frames were independent, with a variance of 1.
    """

    features: Tensor
    kept: Tensor
    variance: Tensor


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
    """Draws a frame from its labels, its look, noise of a quarter of its size, and its `Past`."""

    def __init__(self, num_labels: int, channels: Sequence[int]) -> None:
        super().__init__()
        last = len(channels) - 1

        def blocks(level: int, count: int) -> nn.Sequential:
            return nn.Sequential(*(_Block(channels[level], is_coarse=level >= _COARSE_FROM_LEVEL) for _ in range(count)))

        self.read = _Reader(num_labels, LOOK_CHANNELS + 2, channels[0])
        self.down = nn.ModuleList(_convolution(fine, coarse, 3, 2, gain=1.4) for fine, coarse in pairwise(channels))
        self.encode = nn.ModuleList(blocks(level, int(level >= last - 1)) for level in range(1, last + 1))
        self.attend = _Attention(channels[-1])
        self.style = nn.ModuleList(_Style(num_labels, width) for width in channels[1:])
        self.decode = nn.ModuleList(blocks(level, 2 if 0 < level < last else 1) for level in range(last + 1))
        self.up = nn.ModuleList(_convolution(coarse, fine, 1, gain=0.8) for fine, coarse in pairwise(channels))
        self.history = _convolution(3, channels[_BLENDED_LEVEL], 1, gain=0.3)
        self.write = _Writer(channels[0], gain=0.1)

    def forward(
        self, labels: Tensor, looks: Tensor, place: Tensor | None, noise: Tensor, past: Past
    ) -> tuple[Tensor, Tensor, Tensor]:
        """Return the channels of `Layers`, the features that they were made of, and the blend. `place` is that of a `Condition`."""
        look = painted(looks, labels)
        skips = [self.read(labels, look, coordinates(look, place))]
        for down, encode in zip(self.down, self.encode, strict=True):
            skips.append(encode(down(_activated(skips[-1]))))
        x, shares = self.attend(skips.pop()), class_shares(labels, looks.shape[1])
        for level in range(len(skips), 0, -1):
            level_noise, level_shares = (F.avg_pool2d(each, 2 ** (level - 1)) for each in (noise, shares))
            x = self.style[level - 1](x, _normed(level_noise), level_shares, looks)
            if level == _BLENDED_LEVEL:
                disagreement = past.kept * (x.detach() - past.features).abs().mean(1, keepdim=True)
                blend = torch.lerp(x.float(), past.features, past.kept)
                x = blend.to(x.dtype) + self.history(beside(past.kept, past.variance.sqrt(), disagreement))
            x = skips.pop() + _doubled(self.up[level - 1](self.decode[level](x)))
        x = self.decode[0](x)
        return self.write(x), x, blend


class LocalEnhancer(nn.Module):
    """Finishes at twice the size what the U-Net has drawn. Untrained, it only enlarges that."""

    def __init__(self, num_labels: int, coarse_channels: int) -> None:
        super().__init__()
        self.read = _Reader(num_labels, sum(_LAYER_CHANNELS), _ENHANCER_CHANNELS)
        self.up = _convolution(coarse_channels, _ENHANCER_CHANNELS, 1)
        self.decode = nn.Sequential(_Block(_ENHANCER_CHANNELS), _Block(_ENHANCER_CHANNELS))
        self.write = _Writer(_ENHANCER_CHANNELS, gain=0.0)

    def forward(self, labels: Tensor, coarse: Tensor, features: Tensor) -> Tensor:
        """Return the channels of `Layers`, given those of the U-Net and their features."""
        coarse = enlarged(coarse)
        return coarse + self.write(self.decode(self.read(labels, coarse) + _doubled(self.up(_normed(features)))))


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
        noise: a tile of it.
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
        self.register_buffer("noise", torch.randn(NOISE_CHANNELS, noise_side, noise_side))

    def forward(
        self, labels: Tensor, looks: Tensor, place: Tensor | None, noise: Tensor, past: Past, *, enhances: bool
    ) -> tuple[Layers, Tensor]:
        """Draw ids [N,H,W]. Also returns the features for the next frame's `Past`."""
        drawn, features, blend = self.unet(labels[:, ::2, ::2] if enhances else labels, looks, place, noise, past)
        if enhances and self.enhancer is not None:
            drawn = self.enhancer(labels, drawn, features)
        return Layers(*drawn.split(_LAYER_CHANNELS, dim=1)), blend
