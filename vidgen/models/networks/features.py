"""Pretrained feature extractors without their weights, which `weights.pretrained` loads."""

from collections.abc import Sequence
from typing import Literal

from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.frozen import IMAGENET_DEVIATION, IMAGENET_MEAN, normalized


class Vgg19Features(nn.Module):
    """relu1_1, relu2_1, relu3_1, relu4_1 and relu5_1 of VGG-19, frozen.

    Source: Simonyan and Zisserman, ICLR 2015. Module names are those of torchvision's `vgg19().features`.

    Args:
        input_normalization: "none" uses images in -1..1 directly (pix2pixHD, vid2vid); "imagenet" normalizes them first
            (imaginaire).
        width_divisor: divides every width; 1 for the real network, larger only in tests.
    """

    _PLAN = (64, 64, "pool", 128, 128, "pool", 256, 256, 256, 256, "pool", 512, 512, 512, 512, "pool", 512)
    _TAPS = (1, 6, 11, 20, 29)

    def __init__(self, input_normalization: Literal["none", "imagenet"] = "none", width_divisor: int = 1) -> None:
        super().__init__()
        self.features = _convolutions(self._PLAN, width_divisor)
        self.input_normalization = input_normalization
        self.requires_grad_(False)

    def forward(self, images: Tensor) -> list[Tensor]:
        """[N,3,H,W] in -1..1 -> five feature maps."""
        return _tapped(self.features, _for_imagenet(images) if self.input_normalization == "imagenet" else images, self._TAPS)


class Vgg16Features(nn.Module):
    """relu2_2, relu3_3 and relu4_3 of VGG-16, frozen. Module names are those of torchvision's and timm's `vgg16().features`."""

    CHANNELS, STRIDES = (128, 256, 512), (2, 4, 8)
    _PLAN = (64, 64, "pool", 128, 128, "pool", 256, 256, 256, "pool", 512, 512, 512)
    _TAPS = (8, 15, 22)

    def __init__(self) -> None:
        super().__init__()
        self.features = _convolutions(self._PLAN, 1)

    def forward(self, images: Tensor, num_taps: int | None = None) -> list[Tensor]:
        """[N,3,H,W] in -1..1 -> three feature maps, or only the first `num_taps`."""
        return _tapped(self.features, _for_imagenet(images), self._TAPS[:num_taps])


class Vgg19FirstDense(nn.Module):
    """The first fully connected layer of VGG-19 before its ReLU, frozen: 4096 numbers that describe an image as a whole.

    Source: Simonyan and Zisserman, ICLR 2015. Module names are those of torchvision's `vgg19()`.

    Args:
        width_divisor: divides every width; 1 for the real network, larger only in tests.
    """

    _PLAN = (64, 64, "pool", 128, 128, "pool", *(256,) * 4, "pool", *(512,) * 4, "pool", *(512,) * 4, "pool")
    _SIDE = 224

    def __init__(self, width_divisor: int = 1) -> None:
        super().__init__()
        self.features = _convolutions(self._PLAN, width_divisor)
        self.classifier = nn.Sequential(nn.Linear(512 // width_divisor * (self._SIDE // 32) ** 2, 4096))
        self.requires_grad_(False)

    def forward(self, images: Tensor) -> Tensor:
        """[N,3,H,W] in -1..1 -> [N,4096]; images of other sizes are resized to 224x224."""
        if images.shape[-2:] != (self._SIDE, self._SIDE):
            images = F.interpolate(images, (self._SIDE, self._SIDE), mode="bilinear", antialias=True, align_corners=False)
        return self.classifier(self.features(_for_imagenet(images)).flatten(1))


def _for_imagenet(images: Tensor) -> Tensor:
    return normalized((images + 1) / 2, IMAGENET_MEAN, IMAGENET_DEVIATION)


def _tapped(layers: nn.Sequential, x: Tensor, indices: Sequence[int]) -> list[Tensor]:
    """Run the layers, and return the results of those with some indices."""
    taps = []
    for index, layer in enumerate(layers):
        x = layer(x)
        if index in indices:
            taps.append(x)
    return taps


def _convolutions(plan: Sequence[int | str], width_divisor: int) -> nn.Sequential:
    """The convolutional part of VGG, from a plan of widths and "pool"."""
    layers: list[nn.Module] = []
    channels = 3
    for item in plan:
        if isinstance(item, str):
            layers.append(nn.MaxPool2d(2))
        else:
            width = item // width_divisor
            layers += [nn.Conv2d(channels, width, 3, padding=1), nn.ReLU()]
            channels = width
    return nn.Sequential(*layers)
