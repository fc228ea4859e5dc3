"""Looks up textures in an atlas that has been halved across and down separately."""

from __future__ import annotations

import torch
from torch import Tensor
from torch.nn import functional as F


def sample_atlas(
    mipmaps: Tensor,
    regions: Tensor,
    num_halvings: int,
    texture: Tensor,
    across: Tensor,
    down: Tensor,
    step_across: Tensor,
    step_down: Tensor,
) -> Tensor:
    """Return the texels [C,h,w] at some places, each from the copy of the atlas whose texels are nearest to its own size.

    Args:
        mipmaps: [C,H,W]. Each copy is followed by one of half its width on the right, and by one of half its height below.
        regions: [2,N], the left edge and the width of each texture in the largest copy.
        texture: int64 [h,w], the number of the texture.
        across, down: [h,w], in widths and heights of that texture, which repeats.
        step_across, step_down: [h,w], how much of it one pixel covers.
    """
    height, width = (side / (2 - 0.5**num_halvings) for side in mipmaps.shape[1:])
    lefts, widths = (row[texture] for row in regions)
    x = _in_copies(across, step_across, lefts, widths, width, num_halvings) / mipmaps.shape[2]
    y = _in_copies(down, step_down, 0.0, height, height, num_halvings) / mipmaps.shape[1]
    return F.grid_sample(mipmaps[None], 2 * torch.stack([x, y], dim=-1)[None] - 1, align_corners=False)[0]


def _in_copies(
    place: Tensor, step: Tensor, start: Tensor | float, length: Tensor | float, side: float, num_halvings: int
) -> Tensor:
    """Choose a copy along one axis, and return the place in texels. It stays half a texel inside its texture."""
    scale = 0.5 ** (step * length).clamp(1, 2**num_halvings).log2().round()
    texels = scale * length
    inside = torch.minimum(((place - place.floor()) * texels).clamp(min=0.5), texels - 0.5)
    return 2 * side * (1 - scale) + scale * start + inside
