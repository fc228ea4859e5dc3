"""The light generator for sketches: the strokes give the shapes, and the noise picks the colors of one of the training photos.

A sketch does not say whether its rose is red or white, and a network that has to guess learns the average, a muddy pink. So
training tells it the main colors of each photo, and the model keeps some of these palettes for every class.

Source: a code taken from the real image in training and sampled afterwards: Zhu et al., "Toward Multimodal Image-to-Image
Translation", NeurIPS 2017.
"""

from collections.abc import Sequence

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.layers import without_autocast
from vidgen.models.networks.light import LightUNet

NUM_LEVELS = 5
_NUM_COLORS = 3
_CLOUD_SIDES = (8, 20, 64)
_REACHES = (1.0, 8.0)
"""Distances from a stroke, in pixels, at which the two input channels have fallen to 1/e."""


class LightSketchGenerator(nn.Module):
    """Generates an image from a sketch, a class and noise, like `SketchGenerator`.

    Buffers:
        palettes: [classes, noise_channels, 9], of training photos; the smallest value of the noise selects the subject's colors,
            and the largest the background.
        clouds: [noise_channels, S, S], mixed by the noise. On empty paper, the network would otherwise take texture from its own
            grid.
    """

    palettes: Tensor
    clouds: Tensor

    def __init__(self, sketch_channels: int, num_classes: int, *, noise_channels: int, width: float = 1.0) -> None:
        super().__init__()
        rows = max(1, num_classes)
        self.network = LightUNet(len(_REACHES) * sketch_channels, rows + 3 * _NUM_COLORS, width=width, num_levels=NUM_LEVELS)
        self.register_buffer("palettes", torch.rand(rows, noise_channels, 3 * _NUM_COLORS) * 2 - 1)
        fixed = torch.Generator().manual_seed(0)
        scales = [torch.randn(1, noise_channels, side, side, generator=fixed) for side in _CLOUD_SIDES]
        clouds = torch.cat([F.interpolate(scale, _CLOUD_SIDES[-1], mode="bicubic") for scale in scales]).sum(0)
        self.register_buffer("clouds", 0.12 * clouds / noise_channels**0.5, persistent=False)

    def forward(self, sketch: Tensor, noise: Tensor, classes: Tensor) -> Tensor:
        """Sketch [N,C,H,W] in -1..1, noise [N,D], classes int64 [N] -> [N,3,H,W] in -1..1."""
        first, every = classes * self.palettes.shape[1], self.palettes.flatten(0, 1)
        one, other = (every.index_select(0, first + place) for place in (noise.argmin(dim=1), noise.argmax(dim=1)))
        return _without_grid(self.draw(sketch, noise, torch.cat([one[:, :3], other[:, 3:6], one[:, 6:]], dim=1), classes))

    def draw(self, sketch: Tensor, noise: Tensor, palette: Tensor, classes: Tensor) -> Tensor:
        """The same with given results of `palette_of`."""
        named = classes[:, None] == torch.arange(len(self.palettes), device=classes.device)
        clouds = F.interpolate((noise[:, :, None, None] * self.clouds).sum(1, keepdim=True), sketch.shape[-2:], mode="bilinear")
        narrow, wide = ink(sketch).chunk(2, dim=1)
        return self.network(torch.cat([narrow, wide + clouds], dim=1), 2 * torch.cat([named.float(), palette], dim=1))

    def keep(self, palettes: Sequence[Tensor], classes: Sequence[int]) -> None:
        """Store palettes, [9] each, by their class: first those of bright subjects in typical colors that stand out."""
        found, owners = torch.stack(list(palettes)), torch.tensor(classes)
        for index, row in enumerate(self.palettes):
            own = found[owners == index] if index in classes else found
            subject, background, center = own.split(3, dim=1)
            rarity = torch.cdist(subject, subject).quantile(0.25, dim=1) + torch.cdist(center, center).quantile(0.25, dim=1) / 2
            contrast = torch.cdist(background, subject).quantile(0.1, dim=1).clamp(max=0.9)
            order = (subject.amax(dim=1) + 2 * contrast + background.std(dim=1) - rarity).argsort(descending=True, stable=True)
            row.copy_(own[order[torch.arange(len(row)) % len(own)]])


def _without_grid(images: Tensor) -> Tensor:
    """Remove patterns with a period of two pixels, which depth-to-space leaves and strided features cannot see."""
    taps = images.new_tensor([-1, 4, 10, 4, -1]) / 16
    with without_autocast(images):
        return F.conv2d(F.pad(images, (2, 2, 2, 2), mode="replicate"), torch.outer(taps, taps).repeat(3, 1, 1, 1), groups=3).clamp(
            -1, 1
        )


def ink(sketch: Tensor) -> Tensor:
    """Closeness to a stroke, narrow and wide, [N,2C,H,W], from distances [N,C,H,W] that are scaled to -1..1 by their maximum.

    A distance grows by one per pixel, so its slope gives back the scale.
    """
    distance = sketch.float() + 1
    corner = distance[..., :-1, :-1]
    slopes = ((distance[..., 1:, :-1] - corner).square() + (distance[..., :-1, 1:] - corner).square()).sqrt()
    pixels = distance / slopes.mean((2, 3), keepdim=True).clamp(min=1e-4)
    return torch.cat([2 * torch.exp(-pixels / reach) - 0.5 for reach in _REACHES], dim=1)
