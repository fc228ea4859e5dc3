"""Looks up textures in an atlas that has been halved across and down separately."""

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.kernels.formulas import Values, clamp, floor, inverse_power_of_two, jitable, maximum, minimum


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
    reduction = 2.0**num_halvings
    height, width = (largest_side(side, reduction) for side in mipmaps.shape[1:])
    lefts, widths = (row[texture] for row in regions)
    x = in_copies(across, step_across, lefts, widths, width, reduction) / mipmaps.shape[2]
    y = in_copies(down, step_down, 0.0, height, height, reduction) / mipmaps.shape[1]
    return F.grid_sample(mipmaps[None], 2 * torch.stack([x, y], dim=-1)[None] - 1, align_corners=False)[0]


def largest_side(side: int, reduction: float) -> float:
    """Return the side of the largest copy, given that of all copies together, and how many times smaller the last one is."""
    return side / (2 - 1 / reduction)


@jitable
def in_copies(place: Values, step: Values, start: Values, length: Values, side: float, reduction: float) -> Values:
    """Choose a copy along one axis, and return the place in texels. It stays half a texel inside its texture."""
    scale = inverse_power_of_two(clamp(step * length, 1.0, reduction))
    texels = scale * length
    inside = minimum(maximum((place - floor(place)) * texels, 0.5), texels - 0.5)
    return 2.0 * side * (1.0 - scale) + scale * start + inside
