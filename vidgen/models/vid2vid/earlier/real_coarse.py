"""A stand-in for the coarse scale, on which the fine scale trains as video super-resolution.

A generated facade has other windows than the real one, so a loss between the two cannot tell the fine scale where detail belongs.
It then draws halos. The stand-in draws the real frames at half their size, with the faults of generated ones: wavy edges, ringing
and noise. Without these, the fine scale would amplify such faults. The stand-in needs no view of the whole street, so the fine
scale can train on small crops.
"""

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.networks.compact_layers import averaged, enlarged, without_grid
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.vid2vid.blocks.guidance import reduced_flow
from vidgen.models.vid2vid.recurrence import Drawing, Training

_MIN_PROBABILITY = 0.01
_MAX_WAVE_PX, _WAVE_CELL_PX = 0.6, 2
_MAX_SHARPENING = 1.5
_MAX_NOISE, _MAX_EDGE_NOISE = 0.015, 1.5
"""Deviations: in units of the -1..1 range, and relative to the local contrast."""
_SPEED_DEVIATION, _SHIFT_DEVIATION_PX = 0.25, 0.25


def real_coarse_drawing(training: Training, raw_only: Tensor | None, max_generated: float) -> Drawing:
    """Draw the real frame at half its size, with the reference flow and its confidence as the visibility."""
    batch, time = training.batch, training.time
    assert batch.flow is not None
    assert batch.confidence is not None
    frame = _degraded(F.avg_pool2d(batch.target[:, time], 2))
    flow = _inexact(reduced_flow(batch.flow[:, time], 2))
    visibility = F.avg_pool2d(batch.confidence[:, time], 2)

    kept_share = visibility * (1 - max_generated)
    if raw_only is not None:
        kept_share = kept_share * ~raw_only
    extras = {"learned_flow": flow, "visibility_logit": visibility.logit(_MIN_PROBABILITY)}
    return Drawing(frame, flow, 1 - kept_share, warped=frame, extras=extras, blend=lambda real, *_: real)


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
