"""A temporal discriminator that judges what the flow leaves unexplained.

In stacked frames, flicker is a few percent of the signal, and a small discriminator never finds it. This one sees only the warp
error, amplified:

    tanh(gain * (frame - warp(previous frame, flow)))

Steady video is nearly blank there, while flicker, boiling and texture that sticks to the screen stand out.

Source: Chu et al., "Learning Temporal Coherence via Self-Supervision for GAN-based Video Generation", SIGGRAPH 2020, also align
frames before they judge them.
"""

from collections.abc import Sequence

import torch
from torch import Tensor, nn
from torch.nn.utils.parametrizations import spectral_norm

from flow.warp import in_frame
from vidgen.models.networks.light import SLOPE
from vidgen.models.networks.warps import warp_bicubic

NUM_FRAMES = 3
"""Two errors in a row tell a lasting change from one that is taken back."""
_GAIN = 8.0
_CHANNELS = 16


def warp_errors(frames: Tensor | Sequence[Tensor], flows: Tensor, scale: Tensor | float = 1.0) -> Tensor:
    """Compute the discriminator's input, [B,3*(T-1),H,W] in -1..1. It is zero where the flow leaves the frame.

    Args:
        frames: [B,T,3,H,W] in -1..1, or T frames [B,3,H,W]. Separate frames save the backward pass of the detached ones.
        flows: [B,T-1,2,H,W], pixels, of each frame after the first into the one before.
        scale: a factor on the errors, [B,1,1,1].
    """
    separate = frames.unbind(1) if isinstance(frames, Tensor) else frames
    steps = zip(separate[:-1], separate[1:], flows.unbind(1), strict=True)
    errors = [(now.float() - warp_bicubic(before.float(), flow)) * in_frame(flow) for before, now, flow in steps]
    return torch.tanh(_GAIN * scale * torch.cat(errors, dim=1))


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
