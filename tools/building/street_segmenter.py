"""A street segmenter for labeling training photos: a small convolutional decoder on frozen DINOv2, trained on annotated streets.

It learns from data sets whose terms allow no weights to be passed on, so it is never stored. Each of them knows other classes, so
an annotation names a set of classes, and the loss asks only for one of these.
"""

from collections.abc import Sequence
from pathlib import Path

import numpy as np
import torch
from kornia.filters import guided_blur
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.media import labels
from vidgen.media.images import read_image, read_labels
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.models.networks.dinov2 import Dinov2Features
from vidgen.models.runtime import Runtime
from vidgen.system import progress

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

_RARE = ("pole", "traffic light", "traffic sign", *_VEHICLES[1:], *_PEOPLE)
_PATCH, _CELL = 14, 16
"""The pixels that a patch has for DINOv2, and for the decoder."""
_CROP, _BATCH = 10, 8
"""The side of a crop is counted in patches."""
_DEPTHS = (5, 9, 12)
_RATE = 4e-3
_GUIDED_SIDE, _GUIDED_VARIANCE = 17, 0.004


def _layer(inputs: int, outputs: int, size: int = 3, stride: int = 1) -> nn.Sequential:
    convolution = nn.Conv2d(inputs, outputs, size, stride, (size - 1) // 2, bias=False)
    return nn.Sequential(convolution, nn.BatchNorm2d(outputs), nn.ReLU())


def _joined(coarse: Tensor, fine: Tensor) -> Tensor:
    return torch.cat([F.interpolate(coarse, fine.shape[2:], mode="bilinear"), fine], dim=1)


class Decoder(nn.Module):
    """The patches say what a place shows, and convolutions of the image say where its outline runs."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.patches = nn.Sequential(nn.Dropout2d(0.1), _layer(channels, 192, 1), _layer(192, 4 * 48), nn.PixelShuffle(2))
        self.halved, self.quartered = _layer(3, 16, 4, 2), _layer(16, 24, 4, 2)
        self.coarse = nn.Sequential(_layer(48 + 24, 48), _layer(48, 32))
        self.fine = nn.Sequential(_layer(32 + 16, 32, 1), nn.Conv2d(32, len(CLASSES), 1))

    def forward(self, images: Tensor, patches: Tensor) -> Tensor:
        """[N,3,H,W] in -1..1 and [N,C,H/16,W/16] -> the logits of the classes, [N,classes,H/2,W/2]."""
        halved = self.halved(images.contiguous(memory_format=torch.channels_last))
        return self.fine(_joined(self.coarse(_joined(self.patches(patches.float()), self.quartered(halved))), halved))


class Segmenter:
    """Labels photos, which it sees with so many `rows` of patches."""

    def __init__(self, backbone: Dinov2Features, rows: int, runtime: Runtime) -> None:
        self._backbone, self._rows, self._runtime = backbone, rows, runtime
        self._decoder = runtime.prepare(Decoder(len(_DEPTHS) * backbone.channels))

    @torch.inference_mode()
    def _seen(self, photo: np.ndarray) -> tuple[Tensor, Tensor]:
        """Return what the decoder reads of a photo."""
        grid = self._rows, round(self._rows * photo.shape[1] / photo.shape[0])
        small, image = (
            self._runtime.place(torch.from_numpy(resize_image(photo, (side * grid[0], side * grid[1])))).permute(2, 0, 1) / 127.5
            - 1
            for side in (_PATCH, _CELL)
        )
        return image, torch.cat([patches[0] for _, patches in self._backbone.encode_after(small[None], _DEPTHS)]).half()

    @torch.inference_mode()
    def label(self, photo: np.ndarray) -> np.ndarray:
        """uint8 [H,W,3] -> the ids of `CLASSES`, [H,W]. A guided filter moves their outlines to the edges of the photo."""
        image, patches = (each[None] for each in self._seen(photo))
        chances = self._decoder.eval()(image, patches).softmax(1)
        present = chances.max(1).indices.unique()
        chances = F.interpolate(chances[:, present], image.shape[2:], mode="bilinear")
        chances = guided_blur(image, chances, _GUIDED_SIDE, _GUIDED_VARIANCE, subsample=4)
        return present[F.interpolate(chances, photo.shape[:2], mode="bilinear").max(1).indices[0]].byte().cpu().numpy()

    def fit(self, annotated: Sequence[Path], num_steps: int) -> None:
        """Learn from photos, each of which has a PNG of `ANNOTATIONS` beside it.

        Half of the crops are centered on a class, and each class is as likely. Otherwise, no bus or traffic light is found.
        """
        place, decoder = self._runtime.place, self._decoder.train()
        examples = [self._example(photo) for photo in progress.follow(annotated, "reading annotated photos", len(annotated))]
        allowed = place(torch.tensor([[name in names for name in CLASSES] for names in ANNOTATIONS.values()]))
        areas = np.stack([ids.flatten().bincount(minlength=len(ANNOTATIONS))[: len(CLASSES)].cpu() for *_, ids in examples])
        chances = areas**0.5 / np.maximum(1, (areas**0.5).sum(0))
        weights = place(torch.tensor([2.0 if name in _RARE else 1.0 for name in ANNOTATIONS]))
        optimizer = torch.optim.AdamW(decoder.parameters(), weight_decay=0.05)
        schedule = torch.optim.lr_scheduler.OneCycleLR(optimizer, _RATE, num_steps, pct_start=0.05)
        random = np.random.default_rng(0)
        for _ in progress.follow(range(num_steps), "training the segmenter", num_steps):
            crops = [_crop(examples[index], None, random) for index in random.integers(len(examples), size=_BATCH // 2)]
            wanted = random.choice(areas.any(0).nonzero()[0], _BATCH // 2)
            crops += [_crop(examples[random.choice(len(examples), p=chances[:, name])], name, random) for name in wanted]
            images, patches, ids = (torch.stack(part) for part in zip(*crops, strict=True))
            found, ids = decoder(_recolored(images), patches).permute(0, 2, 3, 1).softmax(-1), ids.long()
            optimizer.zero_grad()
            (-weights[ids] * ((found * allowed[ids]).sum(-1) + 1e-6).log()).mean().backward()
            optimizer.step()
            schedule.step()

    def _example(self, photo: Path) -> tuple[Tensor, Tensor, Tensor]:
        image, patches = self._seen(read_image(photo))
        ids = resize_labels(read_labels(photo.with_suffix(".png")), (image.shape[1] // 2, image.shape[2] // 2))
        return image, patches, self._runtime.place(torch.from_numpy(ids.astype(np.uint8)))


def _crop(example: Sequence[Tensor], wanted: int | None, random: np.random.Generator) -> list[Tensor]:
    """Cut the same patches out of an image, its features and its ids: anywhere, or around a pixel of the `wanted` class."""
    grid = np.array(example[1].shape[1:])
    center = (
        random.integers(grid) if wanted is None else random.choice((example[2] == wanted).nonzero().cpu().numpy()) // (_CELL // 2)
    )
    top, left = np.clip(center + random.integers(-2, 3, 2) - _CROP // 2, 0, grid - _CROP)
    sides = (_CELL, 1, _CELL // 2)
    return [each.narrow(-2, n * top, n * _CROP).narrow(-1, n * left, n * _CROP) for each, n in zip(example, sides, strict=True)]


def _recolored(images: Tensor) -> Tensor:
    """Show images [N,3,H,W] in -1..1 as cameras of other saturation, gamma and white balance would."""

    def factor(deviation: float, channels: int = 1) -> Tensor:
        return (deviation * torch.randn(len(images), channels, 1, 1, device=images.device)).exp()

    images = (images + 1) / 2
    saturated = torch.lerp(images.mean(1, keepdim=True), images, factor(0.35)).clamp(1e-3, 1)
    return 2 * (saturated ** factor(0.25) * factor(0.2) * factor(0.07, 3)).clamp(max=1) - 1
