"""The losses of vid2vid for batches of clips. Each returns a float32 scalar."""

import functools

import torch
from torch import Tensor, nn

from flow.engines import Engine, create_engine
from flow.warp import warp
from vidgen.errors import InputError
from vidgen.evaluation.metrics.temporal import reference_motion
from vidgen.models.networks.choices import GanObjective
from vidgen.models.networks.encoding import fold_time
from vidgen.models.networks.losses import DiscriminatorFeatures, feature_matching, masked_l1, multiscale_adversarial
from vidgen.nn.shapes import check_clips

_MAX_MAGNITUDE = 2.0
"""A reference beyond this is not in -1..1, even with some overshoot."""
_engine_named = functools.cache(create_engine)
"""Engines stay outside the module, which could not be copied or pickled with one of OpenCV's in it."""


class TemporalConsistencyLoss(nn.Module):
    """The mean absolute difference between each frame and the one before it, warped along the motion of a reference.

    Occluded pixels count as 0. Gradients reach both frames of a pair. The frames may have any range and any number of channels, so
    it also steadies depth maps and logits.

    Source: the short-term loss of Lai et al., "Learning Blind Video Temporal Consistency", ECCV 2018, with the occlusion mask of
    vidgen's warping error.

    Args:
        engine: estimates the flow of the reference. It is a name of `flow.engines.ENGINES`, or a network or function that takes two
            batches of images in -1..1.
    """

    def __init__(self, engine: str | Engine = "dis") -> None:
        super().__init__()
        self.engine = engine

    def forward(
        self, frames: Tensor, reference: Tensor | None = None, *, flow: Tensor | None = None, confidence: Tensor | None = None
    ) -> Tensor:
        """Measure frames [B,T,C,H,W] against either a reference or its flow.

        Args:
            reference: [B,T,3,H,W] in -1..1, the input of your network or the ground truth.
            flow: [B,T,2,H,W], as `ClipDataset` and `motion` give it.
            confidence: [B,T,1,H,W] in 0..1, the weight of each pixel of that flow; 1 by default.

        Raises:
            InputError: shapes differ, there are fewer than two frames, or not exactly one of `reference` and `flow` is given.
        """
        check_clips("frames", frames, min_frames=2)
        if reference is not None and flow is None and confidence is None:
            check_clips("reference", reference, like=frames)
            flow, confidence = self.motion(reference)
        elif reference is not None or flow is None:
            raise InputError("give either `reference`, or `flow` with its confidence")
        return _warping_loss(frames, flow, confidence)

    @torch.no_grad()
    def motion(self, reference: Tensor) -> tuple[Tensor, Tensor]:
        """Estimate the flow and the confidence of clips [B,T,3,H,W] in -1..1, to use them more than once."""
        check_clips("reference", reference, 3, min_frames=2)
        if not reference.abs().max() <= _MAX_MAGNITUDE:
            raise InputError(f"`reference`: expected values in -1..1, got {reference.min():.4g} to {reference.max():.4g}")
        unit = (reference.float() + 1) / 2
        engine = _engine_named(self.engine) if isinstance(self.engine, str) else self.engine
        motion = reference_motion(fold_time(unit[:, 1:]), fold_time(unit[:, :-1]), engine)

        def with_first_frame(pairs: Tensor) -> Tensor:
            clips = pairs.float().unflatten(0, (len(reference), -1))
            return torch.cat([torch.zeros_like(clips[:, :1]), clips], dim=1)

        return with_first_frame(motion.flow), with_first_frame(motion.mask)


def flow_loss(predicted: Tensor, flow: Tensor, confidence: Tensor, target: Tensor) -> Tensor:
    """Compare the generator's flow with the reference flow, and the real frames with their predecessors warped by it.

    Source: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, equation 8. The last three arguments come from `ClipDataset`.
    """
    check_clips("target", target, min_frames=2)
    check_clips("flow", flow, 2, like=target)
    warping = _warping_loss(target, predicted, confidence)
    return warping + masked_l1(predicted[:, 1:], flow[:, 1:], confidence[:, 1:])


def generator_loss(
    fake: DiscriminatorFeatures,
    real: DiscriminatorFeatures,
    *,
    objective: GanObjective = "least_squares",
    feature_matching_weight: float = 10.0,
) -> Tensor:
    """Return the adversarial loss plus feature matching, from a discriminator's outputs for generated and for real frames."""
    adversarial = multiscale_adversarial(fake, real=True, learner="generator", objective=objective)
    return adversarial + feature_matching_weight * feature_matching(fake, real)


def discriminator_loss(
    fake: DiscriminatorFeatures, real: DiscriminatorFeatures, *, objective: GanObjective = "least_squares"
) -> Tensor:
    """Return the loss of a discriminator, from its outputs for detached generated frames and for real ones."""
    of_fake = multiscale_adversarial(fake, real=False, learner="discriminator", objective=objective)
    of_real = multiscale_adversarial(real, real=True, learner="discriminator", objective=objective)
    return (of_fake + of_real) / 2


def _warping_loss(frames: Tensor, flow: Tensor, confidence: Tensor | None) -> Tensor:
    check_clips("flow", flow, 2, like=frames)
    confidence = torch.ones_like(flow[:, :, :1]) if confidence is None else confidence.float()
    check_clips("confidence", confidence, 1, like=frames)
    warped = warp(fold_time(frames[:, :-1]).float(), fold_time(flow[:, 1:]))
    return masked_l1(fold_time(frames[:, 1:]), warped, fold_time(confidence[:, 1:]))
