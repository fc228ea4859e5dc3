"""Learned textures that lie on the surfaces of a street, so that what a generator draws with them stays in place.

Each kind of surface has a small, repeating texture at each of several scales. One fades out where its texels would alias.

Source: Thies, Zollhöfer and Nießner, "Deferred Neural Rendering: Image Synthesis using Neural Textures", SIGGRAPH 2019.
"""

import torch
from einops import rearrange
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.types import SurfaceKind

TEXELS_M = (0.02, 0.055, 0.15, 0.4)
_CHANNELS_PER_SCALE = 2
NUM_CHANNELS = len(TEXELS_M) * _CHANNELS_PER_SCALE
_NUM_KINDS = max(SurfaceKind).value
_SIDE = 96
_MIN_TEXEL_PX = 0.7
"""A texture begins to show where its texels are this large."""
_FIRST_DEVIATION = 0.2
_GAIN = 20.0
"""Texels are stored this much smaller, and so learn this much faster than layers. A step shows few of them."""


class NeuralTextures(nn.Module):
    """The textures of all kinds and scales."""

    def __init__(self) -> None:
        super().__init__()
        self.texels = nn.Parameter(torch.empty(len(TEXELS_M), _CHANNELS_PER_SCALE, _NUM_KINDS * _SIDE, _SIDE))
        nn.init.normal_(self.texels, std=_FIRST_DEVIATION / _GAIN)

    def forward(self, surfaces: Tensor) -> Tensor:
        """Look up `Condition`'s surfaces [N,3,H,W]; returns [N,NUM_CHANNELS,H,W], which is 0 on objects and in the sky."""
        texels_m = surfaces.new_tensor(TEXELS_M)
        pixels_per_m = (surfaces[:, 2] > SurfaceKind.OBJECT.value) / _footprint_m(surfaces[:, :2])

        # Each kind has a copy of its first row and column at its end.
        atlas = torch.cat([self.texels, self.texels[..., :1]], dim=-1).unflatten(2, (_NUM_KINDS, _SIDE))
        atlas = _GAIN * torch.cat([atlas, atlas[..., :1, :]], dim=-2)
        return _look_up(atlas.flatten(2, 3), surfaces, pixels_per_m, texels_m.view(-1, 1, 1, 1))


def _look_up(atlas: Tensor, surfaces: Tensor, pixels_per_m: Tensor, texels_m: Tensor) -> Tensor:
    """Sample an atlas in which the kinds lie one below the other, and fade out the scales that would alias."""
    places_m, kinds = surfaces[:, :2], surfaces[:, 2]
    periods = places_m / (_SIDE * texels_m[..., None])
    across, down = (periods - periods.floor()).unbind(2)
    row = 2 / (atlas.shape[2] - 1)
    first_rows = (kinds - 1) * (row * (_SIDE + 1)) - 1
    grid = torch.stack([2 * across - 1, torch.add(first_rows, down, alpha=row * _SIDE)], dim=-1)
    values = F.grid_sample(atlas, grid.flatten(1, 2), align_corners=True)

    visibility = (pixels_per_m * texels_m - _MIN_TEXEL_PX).clamp(0, 1)
    return rearrange(values * visibility.flatten(1, 2)[:, None], "s c (n h) w -> n (s c) h w", n=len(surfaces))


def _footprint_m(places_m: Tensor) -> Tensor:
    """Return how far each pixel lies from the next on its surface, [N,H,W]. At the edge of a surface, that is far."""
    corner = places_m[..., :-1, :-1]
    steps_m = torch.maximum((places_m[..., :-1, 1:] - corner).abs(), (places_m[..., 1:, :-1] - corner).abs())
    longest_m = torch.maximum(steps_m[:, :1], steps_m[:, 1:]).clamp(min=1e-4)
    return F.pad(longest_m, (0, 1, 0, 1), mode="replicate")[:, 0]
