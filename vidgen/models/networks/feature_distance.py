"""The distance of two images in the features of a pretrained network."""

from collections.abc import Callable, Sequence

import torch
from torch import Tensor

Backbone = Callable[[Tensor], list[Tensor]]
"""[N,3,H,W] in -1..1 -> feature maps, shallow to deep; those of EfficientNet-Lite0 are at 1/2, 1/2, 1/4, 1/8, 1/16 and 1/32."""

_EPS = 1e-8
_DEPTHS = slice(1, 6)


def unit_features(backbone: Backbone, frames: Tensor) -> list[Tensor]:
    """Features of [N,3,H,W] in 0..1, with unit length at every position."""
    with torch.no_grad():
        return [values / values.norm(dim=1, keepdim=True).square_().add_(_EPS).sqrt_() for values in backbone(frames * 2 - 1)]


def feature_distance(first: Sequence[Tensor], second: Sequence[Tensor]) -> float:
    """Squared distance of unit features at the same position, averaged over positions, then over five depths; 0 (equal) to 4."""
    distances = [(a - b).square_().mean() * a.shape[1] for a, b in zip(first[_DEPTHS], second[_DEPTHS], strict=True)]
    return torch.stack(distances).mean().item()
