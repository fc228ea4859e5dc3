"""A temporal discriminator that judges what the flow leaves unexplained.

In stacked frames, flicker is a few percent of the signal, and a small discriminator never finds it. This one sees only the warp
error, amplified:

    tanh(gain * (frame - warp(previous frame, flow)))

Steady video is nearly blank there, while flicker, boiling and texture that sticks to the screen stand out.

Source: Chu et al., "Learning Temporal Coherence via Self-Supervision for GAN-based Video Generation", SIGGRAPH 2020, also align
frames before they judge them.
"""

from __future__ import annotations

import torch
from torch import Tensor, nn
from torch.nn.utils.parametrizations import spectral_norm

from flow.warp import in_frame
from vidgen.networks.encoding import fold_time
from vidgen.networks.light import SLOPE
from vidgen.networks.warps import warp_bicubic

NUM_FRAMES = 3
"""Two errors in a row tell a lasting change from one that is taken back."""
_GAIN = 8.0
_CHANNELS = 16


def warp_errors(frames: Tensor, flows: Tensor, scale: Tensor | float = 1.0) -> Tensor:
    """Compute the discriminator's input, [B,3*(T-1),H,W] in -1..1. It is zero where the flow leaves the frame.

    Args:
        frames: [B,T,3,H,W] in -1..1.
        flows: [B,T-1,2,H,W], pixels, of each frame after the first into the one before.
        scale: a factor on the errors, [B,1,1,1].
    """
    before, now, flow = fold_time(frames[:, :-1].float()), fold_time(frames[:, 1:].float()), fold_time(flows)
    errors = (now - warp_bicubic(before, flow)) * in_frame(flow)
    return torch.tanh(_GAIN * scale * errors.unflatten(0, (len(frames), -1)).flatten(1, 2))


class WarpErrorDiscriminator(nn.Sequential):
    """Maps `warp_errors` of three frames to logits [B,1,H/8,W/8]. It has no normalization, which would hide their size."""

    def __init__(self) -> None:
        super().__init__(
            spectral_norm(nn.Conv2d(3 * (NUM_FRAMES - 1), _CHANNELS, 4, 2, 1)),
            nn.LeakyReLU(SLOPE),
            spectral_norm(nn.Conv2d(_CHANNELS, 2 * _CHANNELS, 3, 2, 1)),
            nn.LeakyReLU(SLOPE),
            spectral_norm(nn.Conv2d(2 * _CHANNELS, 2 * _CHANNELS, 3, 2, 1)),
            nn.LeakyReLU(SLOPE),
            nn.Conv2d(2 * _CHANNELS, 1, 3, 1, 1),
        )
