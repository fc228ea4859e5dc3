"""Gives a blend of textures back the contrast that averaging has taken from it.

Source: Heitz and Neyret, "High-Performance By-Example Noise using a Histogram-Preserving Blending Operator", HPG 2018.
"""

from dataclasses import replace

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.networks.compact_layers import averaged, enlarged
from vidgen.models.vid2vid.recurrence import Drawing, FrameInputs

_TILE = 4
_MAX_GAIN = 3.0
_LEAST_VARIANCE = 1e-5


def previous_blend(inputs: FrameInputs) -> Tensor:
    """Return the previous frame without the detail that was added, which repeated amplification would grow into a pattern."""
    return inputs.previous - inputs.memory["detail"]


def keeping_contrast(drawing: Drawing) -> Drawing:
    """Let a drawing, whose `warped` is made of the `previous_blend`, add the `lost_detail`. Its extras get the plain "blend"."""
    assert drawing.warped is not None
    assert drawing.mask is not None
    blend = torch.lerp(drawing.warped, drawing.image, drawing.mask)
    frame = (blend + lost_detail(blend, drawing.image)).clamp(-1, 1)
    memory, extras = {**drawing.memory, "detail": frame - blend}, {**drawing.extras, "blend": blend}
    return replace(drawing, memory=memory, extras=extras, blend=lambda *_: frame)


def lost_detail(blend: Tensor, drawn: Tensor) -> Tensor:
    """Return what to add to a blend [N,3,H,W], so that its three finest octaves have the local contrast of the drawn frame."""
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
