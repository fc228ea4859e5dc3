"""The losses that teach a generator its flow and its mask. `LossWeights` says what each one compares.

Source: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, equation 8, and facts of the authors' release.
"""

import torch
from torch import Tensor
from torch.nn import functional as F

from flow.warp import warp
from vidgen.models.networks.encoding import fold_time
from vidgen.models.networks.losses import masked_l1
from vidgen.models.vid2vid.blocks.outline_flow import flow_error, moves_by_itself
from vidgen.models.vid2vid.settings import LossWeights
from vidgen.types import Batch, Losses, Output, Step

_FOREGROUND_WEIGHT = 0.5


def flow_losses(weights: LossWeights, step: Step, batch: Batch, output: Output, *, always_warps: bool = False) -> Losses:
    """Compute the losses of flow, mask and warped past; none if there is no past or no reference flow.

    Args:
        always_warps: compare a frame with the previous one even in stages that draw it without its past.
    """
    if output.previous is None or batch.flow is None or batch.confidence is None:
        return {}
    reference, confidence = (fold_time(values[:, batch.start : batch.stop]) for values in (batch.flow, batch.confidence))
    real, frames = fold_time(batch.window_target), fold_time(output.frames)
    losses = {}
    if weights.warp_weight and (step.stage.uses_past or always_warps):
        warped = warp(fold_time(output.previous), reference)
        losses["warp"] = weights.warp_weight * masked_l1(frames, warped, _without_fresh(confidence, output))
    if output.flow is None or output.mask is None:
        return losses

    flow = fold_time(output.flow)
    losses["flow"] = weights.flow_weight / 2 ** (step.stage.num_active_scales - 1) * masked_l1(flow, reference, confidence)
    moved = warp(fold_time(batch.previous_target), flow)
    losses["flow_warp"] = weights.flow_warp_weight * masked_l1(moved, real, confidence)
    if weights.mask_weight:
        mask = fold_time(output.mask)
        losses["mask"] = weights.mask_weight * masked_l1(mask, torch.zeros_like(mask), confidence)
    return losses


def _without_fresh(confidence: Tensor, output: Output) -> Tensor:
    """The confidence [N,1,H,W], zero where a clip started from nothing, so that there is no frame to compare with."""
    fresh = output.extras.get("fresh")
    if fresh is None:
        return confidence
    confidence = confidence.unflatten(0, output.frames.shape[:2]).clone()
    confidence[:, 0] *= ~fresh
    return confidence.flatten(0, 1)


def motion_losses(batch: Batch, output: Output, weight: float) -> Losses:
    """Compare an `OutlineFlow` with the reference flow. Its foreground and its camera's flow are in the output's extras."""
    assert batch.flow is not None
    assert batch.confidence is not None
    assert output.flow is not None
    reference, confidence = (fold_time(values[:, batch.start : batch.stop]) for values in (batch.flow, batch.confidence))
    is_moving = moves_by_itself(reference, fold_time(output.extras["camera"]).detach())
    foreground = F.binary_cross_entropy_with_logits(fold_time(output.extras["foreground"]), is_moving, confidence)
    return {
        "flow": weight * (confidence * flow_error(fold_time(output.flow), reference)).mean(),
        "foreground": weight * _FOREGROUND_WEIGHT * foreground,
    }
