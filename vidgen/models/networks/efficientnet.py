"""EfficientNet-Lite0 as a frozen feature extractor, from a plain state dict.

Source: Tan and Le, "EfficientNet: Rethinking Model Scaling for Convolutional Neural Networks", ICML 2019; the Lite variants leave
out squeeze-and-excitation and use ReLU6. The weights were trained in TensorFlow: strided convolutions use its "SAME" padding, with
the odd pixel on the right and at the bottom, and the input is images in -1..1.
"""

import functools
import math
from collections.abc import Mapping
from dataclasses import dataclass

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.frozen import fold_batch_norm
from vidgen.models.networks.layers import without_autocast

_BATCH_NORM_EPS = 1e-3
_STEM_CHANNELS = 32
_fold = functools.partial(fold_batch_norm, eps=_BATCH_NORM_EPS)


@dataclass(frozen=True)
class _Stage:
    """Consecutive blocks of equal shape; the first one has the stride."""

    num_blocks: int
    kernel_size: int
    stride: int
    expansion: int
    channels: int


_STAGES = (
    _Stage(1, 3, 1, 1, 16),
    _Stage(2, 3, 2, 6, 24),
    _Stage(2, 5, 2, 6, 40),
    _Stage(3, 3, 2, 6, 80),
    _Stage(3, 5, 1, 6, 112),
    _Stage(4, 5, 2, 6, 192),
    _Stage(1, 3, 1, 6, 320),
)
_TAPPED_STAGES = (0, 1, 2, 4, 6)
"""Stages whose features are returned: the last before each halving, and the last of all."""


class _SameConv(nn.Conv2d):
    """A convolution with TensorFlow's SAME padding."""

    def reset_parameters(self) -> None:
        """Draw nothing: `_fold` fills in the weights."""

    def forward(self, x: Tensor) -> Tensor:
        kernel, stride = self.kernel_size[0], self.stride[0]
        if stride == 1:
            return F.conv2d(x, self.weight, self.bias, 1, kernel // 2, 1, self.groups)
        if stride == 2 and self.groups > 1 and not any(side % 2 for side in x.shape[-2:]):
            # Padding has one more pixel at the end than at the beginning. A kernel with a first row and column of zeros and equal
            # padding on all sides gives identical bits without a padded copy of the features.
            return F.conv2d(x, F.pad(self.weight, (1, 0, 1, 0)), self.bias, 2, kernel // 2, 1, self.groups)
        missing = [max((math.ceil(side / stride) - 1) * stride + kernel - side, 0) for side in x.shape[-2:]]
        (top, bottom), (left, right) = ((total // 2, total - total // 2) for total in missing)
        return F.conv2d(F.pad(x, (left, right, top, bottom)), self.weight, self.bias, stride, 0, 1, self.groups)


class Block(nn.Module):
    """Expansion, depthwise convolution, projection; with a residual connection if the shape stays the same."""

    def __init__(self, in_channels: int, stage: _Stage, out_channels: int, stride: int) -> None:
        super().__init__()
        wide = in_channels * stage.expansion
        self.expand = _SameConv(in_channels, wide, 1) if stage.expansion > 1 else None
        self.depthwise = _SameConv(wide, wide, stage.kernel_size, stride, groups=wide)
        self.project = _SameConv(wide, out_channels, 1)
        self.has_skip = stride == 1 and in_channels == out_channels

    def forward(self, x: Tensor) -> Tensor:
        wide = x if self.expand is None else F.relu6(self.expand(x), inplace=True)
        result = self.project(F.relu6(self.depthwise(wide), inplace=True))
        return result + x if self.has_skip else result


class EfficientNetFeatures(nn.Module):
    """Six feature maps of an image, shallow to deep, always in float32; frozen, with gradient to the image.

    Batch normalization is folded into the convolutions, so results do not depend on the batch or the mode. Autocast is disabled:
    the depthwise kernels are slower in bf16 than in float32 on a CPU, and rounding grows to several percent with depth.

    Args:
        weights: state dict with the published names (`_conv_stem.weight`, `_bn0.running_mean`, `_blocks.0._depthwise_conv.weight`,
            ...); layers after the last block are not used.

    Attributes:
        tap_channels, tap_strides: width and stride of each feature map.
        tapped_blocks: the blocks whose results follow that of the stem.

    Raises:
        KeyError: a tensor is missing.
        ValueError: the shape of a tensor does not fit Lite0.
    """

    def __init__(self, weights: Mapping[str, Tensor]) -> None:
        super().__init__()
        self.stem = _SameConv(3, _STEM_CHANNELS, 3, 2)
        blocks: list[nn.Module] = []
        self.tapped_blocks: list[int] = []
        self.tap_channels, self.tap_strides = [_STEM_CHANNELS], [2]
        channels, pixels = _STEM_CHANNELS, 2
        for index, stage in enumerate(_STAGES):
            for number in range(stage.num_blocks):
                stride = stage.stride if number == 0 else 1
                blocks.append(Block(channels, stage, stage.channels, stride))
                channels, pixels = stage.channels, pixels * stride
            if index in _TAPPED_STAGES:
                self.tapped_blocks.append(len(blocks) - 1)
                self.tap_channels.append(channels)
                self.tap_strides.append(pixels)
        self.blocks = nn.ModuleList(blocks)
        _fold(self.stem, weights, "_conv_stem", "_bn0")
        for index, block in enumerate(blocks):
            assert isinstance(block, Block)
            prefix = f"_blocks.{index}."
            if block.expand is not None:
                _fold(block.expand, weights, f"{prefix}_expand_conv", f"{prefix}_bn0")
            _fold(block.depthwise, weights, f"{prefix}_depthwise_conv", f"{prefix}_bn1")
            _fold(block.project, weights, f"{prefix}_project_conv", f"{prefix}_bn2")
        self.requires_grad_(False)
        self.to(memory_format=torch.channels_last)

    def forward(self, images: Tensor, num_taps: int = 6) -> list[Tensor]:
        """[N,3,H,W] in -1..1 -> float32 features at 1/2, 1/2, 1/4, 1/8, 1/16 and 1/32 of the size (rounded up).

        Args:
            num_taps: number of maps, shallowest first; deeper layers are not computed.
        """
        with without_autocast(images):
            x = F.relu6(self.stem(images.float().contiguous(memory_format=torch.channels_last)), inplace=True)
            taps = [x]
            for index, block in enumerate(self.blocks):
                if len(taps) == num_taps:
                    break
                x = block(x)
                if index in self.tapped_blocks:
                    taps.append(x)
        return taps
