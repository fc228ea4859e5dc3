"""A street segmenter for labeling training photos: DINOv2, fine-tuned on annotated streets, with a small convolutional decoder.

It learns from data sets whose terms allow no weights to be passed on, so it is never stored. Each of them knows other classes, so
an annotation names a set of classes, and the loss asks only for one of these.
"""

import math
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.media import labels
from vidgen.media.images import read_image, read_labels
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.models.networks.dinov2 import Dinov2Features
from vidgen.models.runtime import Runtime
from vidgen.system import cpus, progress
from vidgen.system.threads import in_order

CLASSES = (*labels.named("cityscapes_train_ids").names, "ego vehicle", "unlabeled")
_VEHICLES, _PEOPLE = ("car", "truck", "bus", "train"), ("person", "rider", "motorcycle", "bicycle")
_GROUPS = {
    "anything": CLASSES,
    "any building": ("building", "wall"),
    "any plant": ("vegetation", "terrain"),
    "any sign": ("traffic light", "traffic sign"),
    "any vehicle": _VEHICLES,
    "any cyclist": _PEOPLE[1:],
    "movable": (*_VEHICLES, *_PEOPLE),
    "undrivable": (*CLASSES[1:11], "unlabeled"),
}
ANNOTATIONS = {name: (name,) for name in CLASSES} | _GROUPS
"""The ids of annotated maps count these, each with the classes that it allows."""

_SMALL = ("pole", "traffic light", "traffic sign", "any sign", "any cyclist", *_PEOPLE)
_ROWS, _CROP, _BATCH = 504, 448, 16
_DEPTHS = (3, 6, 9, 12)
_RATES = (3e-5, 2e-3)
"""Of DINOv2 and of the decoder."""


def _layer(inputs: int, outputs: int, size: int = 3, stride: int = 1) -> nn.Sequential:
    return nn.Sequential(nn.Conv2d(inputs, outputs, size, stride, size // 2, bias=False), nn.BatchNorm2d(outputs), nn.ReLU())


def _joined(coarse: Tensor, fine: Tensor) -> Tensor:
    return torch.cat([F.interpolate(coarse, fine.shape[2:], mode="bilinear").to(fine.dtype), fine], dim=1)


class Segmenter(nn.Module):
    """DINOv2 says what a patch shows, and convolutions of the image say where its outline runs."""

    def __init__(self, backbone: Dinov2Features) -> None:
        super().__init__()
        self.backbone = backbone.requires_grad_(True)
        self.decoder = nn.ModuleDict(
            {
                "patches": _layer(len(_DEPTHS) * backbone.channels, 192, 1),
                "halved": _layer(3, 32, 5, 2),
                "quartered": nn.Sequential(_layer(32, 64, 3, 2), _layer(64, 64)),
                "coarse": nn.Sequential(_layer(256, 128), _layer(128, 64)),
                "fine": nn.Sequential(_layer(96, 48), nn.Conv2d(48, len(CLASSES), 1)),
            }
        )

    def forward(self, images: Tensor) -> Tensor:
        """[N,3,H,W] in -1..1 -> the probabilities of the classes, [N,C,H/2,W/2]."""
        decoder, images = self.decoder, images.contiguous(memory_format=torch.channels_last)
        patches = torch.cat([patches for _, patches in self.backbone.encode_after(images, _DEPTHS)], dim=1)
        halved = decoder["halved"](images)
        coarse = decoder["coarse"](_joined(decoder["patches"](patches), decoder["quartered"](halved)))
        return decoder["fine"](_joined(coarse, halved)).float().softmax(1)

    @torch.no_grad()
    def label(self, images: Tensor) -> Tensor:
        """uint8 [N,H,W,3] -> the ids [N,H,W] that the images and their mirror images agree on."""
        seen = F.interpolate(images.permute(0, 3, 1, 2) / 127.5 - 1, (_ROWS, 2 * _ROWS), mode="bicubic")
        votes = self(seen) + self(seen.flip(-1)).flip(-1)
        return F.interpolate(votes, images.shape[1:3], mode="bilinear").argmax(1).byte()


def fine_tuned(backbone: Dinov2Features, annotated: Sequence[Path], runtime: Runtime, num_steps: int) -> Segmenter:
    """Train on photos, each of which has a PNG of `ANNOTATIONS` beside it."""
    read = progress.follow(in_order(_read, iter(annotated), cpus.available()), "reading annotated photos", len(annotated))
    pairs = [tuple(runtime.place(torch.from_numpy(array)) for array in pair) for pair in read]
    allowed = runtime.place(torch.tensor([[name in names for name in CLASSES] for names in ANNOTATIONS.values()]))
    weights = runtime.place(torch.tensor([2.0 if name in _SMALL else 1.0 for name in ANNOTATIONS]))
    segmenter = Segmenter(backbone)
    runtime.prepare(segmenter.decoder)
    parts = (segmenter.backbone, segmenter.decoder)
    optimizer = torch.optim.AdamW([{"params": part.parameters(), "lr": rate} for part, rate in zip(parts, _RATES, strict=True)])
    schedule = torch.optim.lr_scheduler.LambdaLR(optimizer, lambda step: min(1, (step + 1) / 40) * (1 - step / num_steps))
    random = np.random.default_rng(0)
    for _ in progress.follow(range(num_steps), "fine-tuning the segmenter", num_steps):
        crops = [_crop(*pairs[index], random) for index in random.integers(len(pairs), size=_BATCH)]
        images, ids = (torch.stack(part) for part in zip(*crops, strict=True))
        with runtime.autocast():
            found = segmenter(_recolored(images.permute(0, 3, 1, 2) / 255))
        ids = ids[:, ::2, ::2].long()
        likelihood = (found.permute(0, 2, 3, 1) * allowed[ids]).sum(-1)
        optimizer.zero_grad()
        (-weights[ids] * (likelihood + 1e-6).log()).mean().backward()
        optimizer.step()
        schedule.step()
    return segmenter.eval()


def _read(photo: Path) -> tuple[np.ndarray, np.ndarray]:
    image = read_image(photo)
    size = _ROWS, math.ceil(image.shape[1] * _ROWS / image.shape[0])
    return resize_image(image, size), resize_labels(read_labels(photo.with_suffix(".png")), size).astype(np.uint8)


def _crop(image: Tensor, ids: Tensor, random: np.random.Generator) -> tuple[Tensor, Tensor]:
    top, left = (random.integers(side - _CROP + 1) for side in ids.shape)
    image, ids = (each[top : top + _CROP, left : left + _CROP] for each in (image, ids))
    return (image.flip(1), ids.flip(1)) if random.random() < 0.5 else (image, ids)


def _recolored(images: Tensor) -> Tensor:
    """[N,3,H,W] in 0..1 -> the same in -1..1, as cameras of other saturation, gamma and white balance would show it."""

    def factor(deviation: float, channels: int = 1) -> Tensor:
        return (deviation * torch.randn(len(images), channels, 1, 1, device=images.device)).exp()

    saturated = torch.lerp(images.mean(1, keepdim=True), images, factor(0.35)).clamp(1e-3, 1)
    return 2 * (saturated ** factor(0.25) * factor(0.2) * factor(0.07, 3)).clamp(max=1) - 1
