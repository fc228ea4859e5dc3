"""A light U-Net for conditions that are images or drawings, which learns in minutes on a CPU.

A label describes its own pixel, so the compact generator needs no encoder. A line describes the surfaces next to it, and telling
inside from outside takes a wide view. This network has an encoder for that, and no layer at full size: pixels enter by
space-to-depth and leave by depth-to-space. It has no statistics over the image, so crops give the same pixels as whole frames,
and a change in one corner of a video does not make the rest flicker.

Source: Ronneberger et al., "U-Net", MICCAI 2015; modulation: Perez et al., "FiLM", AAAI 2018; initialization of the last layer:
Aitken et al., "Checkerboard artifact free sub-pixel convolution", 2017.
"""

import itertools

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.compact_layers import space_to_depth

_WIDTHS = (32, 48, 80, 112, 144, 144, 144, 144)
"""Channels at 1/2, 1/4, ... of the size."""
_CODE_CHANNELS = 64
SLOPE = 0.2


class LightUNet(nn.Module):
    """Translates an image, optionally under a code for the whole image, such as its class or its colors.

    Args:
        in_channels: channels of the input.
        code_channels: length of the code; 0 for none.
        width: factor on the channels of all levels.
        num_levels: number of halvings; each one doubles how far the network sees. Sides are multiples of 2^num_levels.
        is_residual: learn a change to the first three channels of the input, which is none at the start.
    """

    def __init__(
        self, in_channels: int, code_channels: int = 0, *, width: float = 1.0, num_levels: int = 5, is_residual: bool = False
    ) -> None:
        super().__init__()
        self.is_residual = is_residual
        widths = [max(8, round(channels * width / 8) * 8) for channels in _WIDTHS[:num_levels]]
        self.code = nn.Sequential(nn.Linear(code_channels, _CODE_CHANNELS), nn.LeakyReLU(SLOPE)) if code_channels else None
        self.stem = convolution(4 * in_channels, widths[0])
        self.downs = nn.ModuleList(convolution(fine, coarse, stride=2) for fine, coarse in itertools.pairwise(widths))
        self.encoder = nn.ModuleList(_Block(channels, code_channels > 0) for channels in widths[1:])
        self.ups = nn.ModuleList(convolution(coarse, fine, 1, gain=0.5) for fine, coarse in itertools.pairwise(widths))
        self.decoder = nn.ModuleList(_Block(channels, code_channels > 0) for channels in widths[:-1])
        self.head = subpixel_head(widths[0], 3, gain=0.02 if is_residual else 0.2)

    def forward(self, image: Tensor, code: Tensor | None = None) -> Tensor:
        """[N,in_channels,H,W] in -1..1, and codes [N,code_channels] -> float32 [N,3,H,W] in -1..1."""
        x = F.pixel_shuffle(self.head(self.features(image, code)).float(), 2)
        return changed_image(image[:, :3].float(), x) if self.is_residual else torch.tanh(x)

    def features(self, image: Tensor, code: Tensor | None = None, *, beside: Tensor | None = None) -> Tensor:
        """What the head reads, [N,C,H/2,W/2].

        Args:
            beside: a further input of that shape.
        """
        code = None if self.code is None else self.code(code)
        x = self.stem(space_to_depth(image, 2))
        if beside is not None:
            x = x + beside
        skips = []
        for down, block in zip(self.downs, self.encoder, strict=True):
            skips.append(x)
            x = block(down(F.leaky_relu(x, SLOPE)), code)
        for up, block, skip in reversed(list(zip(self.ups, self.decoder, skips, strict=True))):
            x = block(skip + F.interpolate(up(x), scale_factor=2.0, mode="bilinear", align_corners=False), code)
        return F.leaky_relu(x, SLOPE)


def changed_image(image: Tensor, change: Tensor) -> Tensor:
    """tanh(atanh(image) + change), which stays in -1..1."""
    shown = 0.98 * image  # black and white must stay finite
    return torch.tanh(change + ((1 + shown) / (1 - shown)).log() / 2)


def subpixel_head(in_channels: int, out_channels: int, *, gain: float) -> nn.Conv2d:
    """A layer before `pixel_shuffle` by 2, whose four pixels start alike so that they show no grid."""
    head = convolution(in_channels, 4 * out_channels, gain=gain)
    with torch.no_grad():
        head.weight.copy_(head.weight[:out_channels].repeat_interleave(4, dim=0))
    return head


class _Block(nn.Module):
    """Two convolutions around a residual connection; a code scales and shifts the channels between them."""

    def __init__(self, channels: int, has_code: bool) -> None:
        super().__init__()
        self.first, self.second = convolution(channels, channels), convolution(channels, channels, gain=0.3)
        self.modulation = nn.Linear(_CODE_CHANNELS, 2 * channels) if has_code else None

    def forward(self, x: Tensor, code: Tensor | None) -> Tensor:
        inner = self.first(F.leaky_relu(x, SLOPE))
        if self.modulation is not None:
            gain, offset = self.modulation(code)[:, :, None, None].to(inner.dtype).chunk(2, dim=1)
            inner = inner * (1 + gain) + offset
        return x + self.second(F.leaky_relu(inner, SLOPE, inplace=True))


def convolution(in_channels: int, out_channels: int, kernel_size: int = 3, *, stride: int = 1, gain: float = 1.0) -> nn.Conv2d:
    """A layer that keeps the variance of its input, times `gain`."""
    layer = nn.Conv2d(in_channels, out_channels, kernel_size, stride, kernel_size // 2)
    nn.init.normal_(layer.weight, 0.0, gain * (2 / (in_channels * kernel_size**2)) ** 0.5)
    assert layer.bias is not None
    nn.init.zeros_(layer.bias)
    return layer
