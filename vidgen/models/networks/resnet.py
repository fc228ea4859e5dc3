"""ResNet-18 as a frozen feature extractor and as a classifier, from a plain state dict.

Source: He et al., "Deep Residual Learning for Image Recognition", CVPR 2016.
"""

from collections.abc import Iterator
from itertools import islice, pairwise

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.frozen import IMAGENET_DEVIATION, IMAGENET_MEAN, Tensors, fill, fold_batch_norm, normalized
from vidgen.models.networks.layers import without_autocast

_BATCH_NORM_EPS = 1e-5
_STEM_CHANNELS = 64
_NUM_CLASSES = 1000
_BLOCKS = {"layer1.0": 64, "layer1.1": 64, "layer2.0": 128, "layer2.1": 128, "layer3.0": 256, "layer3.1": 256, "layer4.0": 512}
"""The channels of each block that is used, by its published name."""
_TAPPED_BLOCKS = ("layer1.1", "layer2.1", "layer3.0", "layer4.0")
"""One for each size. Every block costs about the same, so the deep stages are tapped early."""


class _Conv(nn.Conv2d):
    def reset_parameters(self) -> None:
        """Draw nothing: published weights are filled in."""


def _folded(weights: Tensors, name: str, norm: str, in_channels: int, channels: int, kernel_size: int, stride: int) -> nn.Conv2d:
    layer = _Conv(in_channels, channels, kernel_size, stride, kernel_size // 2)
    fold_batch_norm(layer, weights, name, norm, eps=_BATCH_NORM_EPS)
    return layer


class _Block(nn.Module):
    """Two 3x3 convolutions and a shortcut, from before one ReLU to before the next. One that widens also halves the size."""

    def __init__(self, weights: Tensors, name: str, in_channels: int, channels: int) -> None:
        super().__init__()
        stride = channels // in_channels
        self.first = _folded(weights, f"{name}.conv1", f"{name}.bn1", in_channels, channels, 3, stride)
        self.second = _folded(weights, f"{name}.conv2", f"{name}.bn2", channels, channels, 3, 1)
        self.shortcut: nn.Module = nn.Identity()
        if stride > 1:
            self.shortcut = _folded(weights, f"{name}.downsample.0", f"{name}.downsample.1", in_channels, channels, 1, stride)

    def forward(self, x: Tensor) -> Tensor:
        x = F.relu(x)
        return self.second(self.first(x).relu_()).add_(self.shortcut(x))


class ResNetFeatures(nn.Module):
    """Five feature maps of an image, shallow to deep, always in float32; frozen, with gradient to the image.

    They are taken before the ReLU, after which deep channels are mostly zero. Source: Wang et al., "ESRGAN", ECCV Workshops 2018.

    Args:
        weights: state dict with the names of timm and torchvision.

    Raises:
        KeyError: a tensor is missing.
        ValueError: the shape of a tensor does not fit ResNet-18.
    """

    def __init__(self, weights: Tensors) -> None:
        super().__init__()
        self.stem = _folded(weights, "conv1", "bn1", 3, _STEM_CHANNELS, 7, 2)
        widths = pairwise((_STEM_CHANNELS, *_BLOCKS.values()))
        self.blocks = nn.ModuleList(_Block(weights, name, *pair) for name, pair in zip(_BLOCKS, widths, strict=True))
        self.requires_grad_(False)
        self.to(memory_format=torch.channels_last)

    def forward(self, images: Tensor, num_taps: int | None = None) -> list[Tensor]:
        """[N,3,H,W] in -1..1 -> features at 1/2, 1/4, 1/8, 1/16 and 1/32 of the size (rounded up), or only the first `num_taps`."""
        with without_autocast(images):
            return list(islice(self._taps(images.float()), num_taps))

    def _taps(self, images: Tensor) -> Iterator[Tensor]:
        x = self.stem(normalized((images + 1) / 2, IMAGENET_MEAN, IMAGENET_DEVIATION))
        yield x
        x = F.max_pool2d(x, 3, 2, 1)
        for name, block in zip(_BLOCKS, self.blocks, strict=True):
            x = block(x)
            if name in _TAPPED_BLOCKS:
                yield x


class ResNetClassifier(nn.Module):
    """The whole network; frozen. It takes and raises what `ResNetFeatures` does."""

    def __init__(self, weights: Tensors) -> None:
        super().__init__()
        channels = _BLOCKS["layer4.0"]
        self.features = ResNetFeatures(weights)
        self.last = _Block(weights, "layer4.1", channels, channels).requires_grad_(False)
        self.classes = fill(nn.Linear(channels, _NUM_CLASSES), weights, "ResNet-18", prefix="fc.")

    def forward(self, images: Tensor) -> Tensor:
        """[N,3,H,W] in -1..1 -> the probabilities of ImageNet's classes, [N,1000]."""
        return self.classes(self.last(self.features(images)[-1]).relu_().mean((2, 3))).softmax(1)
