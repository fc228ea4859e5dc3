"""A stand-in for the coarse scale, on which the fine scale trains as video super-resolution.

A generated facade has other windows than the real one, so a loss between the two cannot tell the fine scale where detail belongs.
It then draws halos. The stand-in draws the real frames at half their size, with the faults of generated ones: wavy edges, ringing
and noise. Without these, the fine scale would amplify such faults. The stand-in needs no view of the whole street, so the fine
scale can train on small crops.
"""

from __future__ import annotations

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.networks.compact_layers import averaged, enlarged, without_grid
from vidgen.networks.guidance import reduced_flow
from vidgen.networks.sequential import Composition, FrameInputs, Motion
from vidgen.networks.warps import warp_bicubic
from vidgen.types import Batch

_MIN_PROBABILITY = 0.01
_MAX_WAVE_PX, _WAVE_CELL_PX = 0.6, 2
_MAX_SHARPENING = 1.5
_MAX_NOISE, _MAX_EDGE_NOISE = 0.015, 1.5
"""Deviations: in units of the -1..1 range, and relative to the local contrast."""
_SPEED_DEVIATION, _SHIFT_DEVIATION_PX = 0.25, 0.25


class RealCoarseScale:
    """Composes the frames of one window in their order, along the reference flow."""

    def __init__(self, batch: Batch, max_generated: float) -> None:
        assert batch.flow is not None
        assert batch.confidence is not None
        series = (batch.target, batch.flow, batch.confidence)
        self._frames = zip(*(values[:, batch.start :].unbind(1) for values in series), strict=True)
        self._max_generated = max_generated

    def compose(self, inputs: FrameInputs) -> Composition:
        """Return the next frame."""
        real, full_flow, confidence = next(self._frames)
        frame = _degraded(F.avg_pool2d(real, 2))
        flow = _inexact(reduced_flow(full_flow, 2))
        visibility = F.avg_pool2d(confidence, 2)

        kept_share = visibility * (1 - self._max_generated)
        if inputs.raw_only is not None:
            kept_share = kept_share * ~inputs.raw_only
        return Composition(frame, frame, flow, 1 - kept_share, motion=Motion(flow, visibility.logit(_MIN_PROBABILITY)))


def _inexact(flow: Tensor) -> Tensor:
    """Give a flow [N,2,H,W] the errors of a learned one. A fine scale that trusts its past would draw edges twice."""
    speed_error, shift = torch.randn(len(flow), 3, 1, 1, device=flow.device).split([1, 2], dim=1)
    return flow * (1 + _SPEED_DEVIATION * speed_error) + _SHIFT_DEVIATION_PX * shift


def _degraded(frames: Tensor) -> Tensor:
    """Give frames [N,3,H,W] each fault in a random strength."""
    waviness, sharpness, noisiness = torch.rand(3, len(frames), 1, 1, 1, device=frames.device)
    waves = enlarged(torch.randn_like(frames[:, :2, ::_WAVE_CELL_PX, ::_WAVE_CELL_PX]), _WAVE_CELL_PX)
    wavy = warp_bicubic(frames, waviness * _MAX_WAVE_PX * waves)

    detail = wavy - averaged(wavy)
    deviation = noisiness * (_MAX_NOISE + _MAX_EDGE_NOISE * averaged(detail.abs()))
    noise = deviation * torch.randn_like(frames[:, :1])
    return without_grid(wavy + sharpness * _MAX_SHARPENING * detail + noise).float().clamp(-1, 1)
