"""Learned textures, side by side in one atlas, with mipmaps for each direction.

A road or a wall is seen at a slant, so a pixel covers many more texels one way than the other. The atlas is therefore halved across
and down separately, and each pixel reads the copy whose texels are about as large as itself.

Source: Thies et al., "Deferred Neural Rendering", SIGGRAPH 2019; Williams, "Pyramidal Parametrics", SIGGRAPH 1983.
"""

import itertools
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks import planes
from vidgen.models.networks.atlas import sample_atlas
from vidgen.models.networks.derived import derived

TEXELS = ("colors", "detail")
"""The parameters that hold texels."""
_SQUARES = 8
_TONE_RATE = 4.0
"""Tones learn this much faster than texels."""
_STEPS = 127
"""A compact model file stores texels as bytes, with so many steps from 0 to 1."""


class TextureCoordinates(NamedTuple):
    """Where some pixels lie in an atlas. All five tensors have the same shape.

    Attributes:
        texture: int64, the number of the texture.
        across, down: in widths and heights of that texture, which repeats.
        step_across, step_down: how much of it one pixel covers, in the same units.
    """

    texture: Tensor
    across: Tensor
    down: Tensor
    step_across: Tensor
    step_down: Tensor

    def as_colors(self) -> Tensor:
        """Show them as a checkerboard [3,...] in -1..1, which grows redder across each texture and greener down it."""
        across, down = self.across % 1, self.down % 1
        is_light = ((_SQUARES * across).floor() + (_SQUARES * down).floor()) % 2
        return torch.stack([across, down, 0.6 * self.texture % 1]) * (1.2 + 0.8 * is_light) - 1


class Textures(nn.Module):
    """Textures of one height, with colors in -1..1. Like video, they keep brightness at twice the resolution of color.

    Args:
        widths, height: in texels; multiples of 2 ** `num_halvings`.
        has_paint: add a fourth channel, the share of each texel that takes an object's paint.

    Parameters:
        tones: an affine change of each texture's colors, through which it learns another light or camera in a few steps.
    """

    regions: Tensor
    owners: Tensor

    def __init__(self, widths: Sequence[int], height: int, num_halvings: int, *, has_paint: bool = False) -> None:
        super().__init__()
        self.num_halvings = num_halvings
        self.colors = nn.Parameter(torch.zeros(3, height // 2, sum(widths) // 2))
        self.detail = nn.Parameter(torch.zeros(1 + has_paint, height, sum(widths)))
        self.tones = nn.Parameter(torch.zeros(3, 4, len(widths)))
        self.register_buffer(
            "owners", torch.arange(len(widths)).repeat_interleave(torch.tensor(widths), output_size=sum(widths)), persistent=False
        )
        lefts = itertools.accumulate(widths[:-1], initial=0)
        self.register_buffer("regions", torch.tensor([list(lefts), list(widths)], dtype=torch.float32), persistent=False)

    def forward(self, coordinates: TextureCoordinates) -> Tensor:
        """Look up coordinates of the shape [h,w]; returns [C,h,w]."""
        return sample_atlas(self.mipmaps(), self.regions.float(), self.num_halvings, *coordinates)

    def finest(self, texture: Tensor, across: Tensor, down: Tensor) -> Tensor:
        """Do the same without mipmaps, which is enough for pixels as small as the texels, and much faster to train."""
        texels = self.texels()
        left, width = self.regions.float()[:, texture]
        grid = torch.stack([(left + width * (across % 1)) / texels.shape[-1], down], dim=-1)
        return F.grid_sample(texels[None], 2 * grid[None] - 1, padding_mode="border", align_corners=False)[0]

    def texels(self) -> Tensor:
        """Return the atlas without its `tones`, [C,H,W]."""
        brightness, paint = self.detail[:1].float(), self.detail[1:].float()
        colors = planes.enlarge(self.colors[None], 2)[0].add_(brightness)
        return torch.cat([colors, paint]) if len(paint) else colors

    def toned(self) -> Iterator[Tensor]:
        """Yield each channel [H,W] of the atlas with its `tones`."""
        colors, paint = self.texels().tensor_split([3])
        for channel, tone in zip(colors, _TONE_RATE * self.tones.float()[:, :, self.owners], strict=True):
            toned = channel + tone.sum(0)
            for color, share in zip(colors, tone[:3], strict=True):
                toned.addcmul_(share, color)
            yield toned
        yield from paint

    def mean_colors(self) -> Tensor:
        """Return the mean color of each texture, [3,number of textures]."""
        return Textures._means(self) if torch.compiler.is_compiling() else derived(self, Textures._means)

    def _means(self) -> Tensor:
        columns = self.colors.float().mean(1).repeat_interleave(2, dim=1) + self.detail[0].float().mean(0)
        means = columns.new_zeros(3, self.regions.shape[1]).index_add(1, self.owners, columns) / self.regions[1]
        tones = _TONE_RATE * self.tones.float()
        return means + tones.sum(1) + (tones[:, :3] * means).sum(1)

    def mipmaps(self) -> Tensor:
        """Return all halvings of the atlas in one image: narrower copies lie to the right, and lower ones below."""
        if torch.compiler.is_compiling() or (torch.is_grad_enabled() and self.detail.requires_grad):
            return self._halved()
        return derived(self, Textures._halved)

    def _halved(self) -> Tensor:
        image = torch.stack(list(self.toned()))[None]
        for axis, window in ((3, (1, 2)), (2, (2, 1))):
            copies = [image]
            for _ in range(self.num_halvings):
                copies.append(F.avg_pool2d(copies[-1], window))
            image = torch.cat(copies, dim=axis)
        return image[0]

    def _load_from_state_dict(self, state_dict: dict[str, Any], prefix: str, *arguments: Any, **options: Any) -> None:
        for name in (prefix + name for name in TEXELS):
            if name in state_dict and state_dict[name].dtype == torch.int8:
                state_dict[name] = state_dict[name] / _STEPS
        super()._load_from_state_dict(state_dict, prefix, *arguments, **options)


def as_bytes(texels: Tensor) -> Tensor:
    """Round a parameter of `Textures` for a compact model file."""
    return (_STEPS * texels.clamp(-1, 1)).round().to(torch.int8)
