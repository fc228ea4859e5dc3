"""Gives a blend of textures back the contrast that averaging has taken from it.

Source: Heitz and Neyret, "High-Performance By-Example Noise using a Histogram-Preserving Blending Operator", HPG 2018.
"""

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.networks.compact_layers import averaged, enlarged

_TILE = 4
_MAX_GAIN = 3.0
_LEAST_VARIANCE = 1e-5


def lost_detail(blend: Tensor, drawn: Tensor) -> Tensor:
    """Return what to add to a blend [N,3,H,W], so that its three finest octaves have no less local contrast than the drawn frame's.

    It must not be passed on to the next frame, where repeated amplification would grow into a pattern.
    """
    lost = torch.zeros_like(blend)
    for own, wanted in zip(_octaves(blend), _octaves(drawn), strict=True):
        gain = (_variance(wanted) / _variance(own.detach())).sqrt().clamp(1.0, _MAX_GAIN)
        lost = lost + own * enlarged(gain - 1, _TILE)
    return lost


def _octaves(image: Tensor) -> tuple[Tensor, ...]:
    soft = averaged(image)
    half = averaged(F.avg_pool2d(soft, 2))
    return image - soft, soft - enlarged(half), enlarged(half - enlarged(averaged(F.avg_pool2d(half, 2))))


def _variance(detail: Tensor) -> Tensor:
    return averaged(averaged(F.avg_pool2d(detail.square().mean(1, keepdim=True), _TILE))) + _LEAST_VARIANCE
