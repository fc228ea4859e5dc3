"""The lean compact generator for a camera that drives, with a learned occlusion mask.

    mask = 1 - visibility * (1 - max_generated)

An approaching camera magnifies the past, so every frame has to add detail to it. The decoder sees the warped past where that is
visible, and its share of `max_generated` sharpens it. The losses on frames do not reach the flow, which they would pull toward
standing still.

One encoder reads both the labels and the warped past, and modulates every block of the decoder. So the decoder knows the whole
outline of a car, and completes the windows that are there instead of drawing others over them.

As in vid2vid, the foreground is drawn without seeing its past, because sharpening a car again and again covers it with stripes.
It is still blended with some of its past, which calms the jitter of its labels.
"""

from __future__ import annotations

from typing import Any

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import in_frame
from vidgen.networks.compact import CompactGenerator, WarpedPast, draw_noise_shift, tiled_noise, with_known
from vidgen.networks.compact_embedding import LabelWindow, condition_of
from vidgen.networks.compact_layers import LeanTail, without_grid
from vidgen.networks.ego_flow import EgoFlowBranch
from vidgen.networks.guidance import reduced_flow
from vidgen.networks.sequential import Composition, FrameInputs, Motion, NoiseShift
from vidgen.networks.warps import warp_bicubic

_PAST_GAIN = 3.0
"""Brings the contrast of a frame to the scale of the labels' features."""
_STREET_BIAS = -1.8
"""Starts the frames as dark as asphalt. Otherwise the layers supply that offset, and lose it where they are padded with zeros."""
_MIN_AGREEMENT = 0.65
"""Less agreement of the labels along the flow means a cut. Within drives it is over 0.7, and between unrelated ones under 0.6."""
_FOREGROUND_RENEWAL = 0.5
"""The foreground keeps this much less of its past than the background does, since its flow is less exact."""
_BLURRING_FLOW_PX = 0.5
"""Resampling blurs the most at this offset."""


class DrivingGenerator(CompactGenerator):
    """A `CompactGenerator` whose flow and mask come from an `EgoFlowBranch`. It takes the same arguments; call `compose`."""

    foreground_narrowing = 1

    def __init__(self, num_labels: int, num_extras: int, **shape: Any) -> None:
        super().__init__(num_labels, num_extras, **{**shape, "use_flow": False})
        self.ego_flow = EgoFlowBranch(num_labels, num_extras, self.num_condition_frames)
        assert self.hint is not None
        self.skips = nn.ModuleList(nn.Conv2d(channels, self.hint.channels[0], 1) for channels in self.hint.channels)
        for tail in self.modules():
            if isinstance(tail, LeanTail) and tail.head.bias is not None:
                nn.init.constant_(tail.head.bias, _STREET_BIAS)

    @property
    def per_class_parameters(self) -> tuple[str, ...]:
        return (*super().per_class_parameters, "ego_flow.embedding.weight")

    def compose(self, inputs: FrameInputs) -> Composition:
        window = inputs.window
        for _ in range(inputs.num_halvings):
            window = window.halved()
        condition = condition_of(window)
        prior, motion = self._follow(condition, inputs)
        foreground = window.foreground_mask()
        if foreground is not None:
            prior = _with_renewed(foreground, prior)

        present = self.embedding.present_for_kernels(condition)
        drawn = self._draw(condition, present, prior, inputs.noise_shift or draw_noise_shift(), inputs.place, with_features=False)
        _, raw = self._add_foreground(drawn, drawn.raw, foreground)
        frame, mask, _ = self._blend(drawn._replace(raw=raw), prior, inputs.raw_only)
        return Composition(frame, raw, prior.flow, mask, warped=prior.frame, motion=motion)

    def _encode(
        self, condition: Tensor | LabelWindow, prior: WarpedPast | None, modulations: list[Tensor]
    ) -> tuple[list[Tensor], list[Tensor]]:
        assert self.hint is not None
        assert prior is not None
        of_tails, of_trunk = modulations[: self.branch_level - 1], modulations[self.branch_level - 1 :]
        hints = self.hint(_PAST_GAIN * prior.hint[:, :3], plus=of_trunk[0])
        joined = [modulation + skip(hint) for modulation, skip, hint in zip(of_trunk, self.skips, hints[1:], strict=True)]
        return hints, [*of_tails, *joined]

    def _frame_noise(self, like: Tensor, level: int, shift: NoiseShift, prior: WarpedPast | None) -> Tensor:
        assert prior is not None
        assert prior.flow is not None
        motion = resampling_blur(prior.flow)
        return resting_noise(self.noise[level], like, shift, F.avg_pool2d(motion, 2**level) if level else motion)

    def _finished(self, image: Tensor) -> Tensor:
        return without_grid(image)

    def _follow(self, condition: Tensor | LabelWindow, inputs: FrameInputs) -> tuple[WarpedPast, Motion]:
        """Predict the motion, and warp the previous frame along it."""
        assert inputs.past is not None
        learned_flow, logits = self.ego_flow(condition, inputs.place)
        flow = learned_flow.detach()
        if inputs.forcing is not None:
            flow = torch.where(inputs.forcing.applies, reduced_flow(inputs.forcing.flow, 2**inputs.num_halvings), flow)

        agreement = self.agreement(condition, flow)
        logit = torch.lerp(logits[:, :1], logits[:, 1:], agreement)
        is_same_shot = agreement.mean((2, 3), keepdim=True) > _MIN_AGREEMENT
        visibility = torch.sigmoid(logit) * in_frame(flow) * is_same_shot
        if inputs.raw_only is not None:
            visibility = visibility * ~inputs.raw_only
        warped = warp_bicubic(inputs.past[:, -3:].float(), flow)
        hint = with_known(warped, visibility.detach() * resampling_blur(flow))
        return WarpedPast(warped, hint, flow, logit, visibility), Motion(learned_flow, logit)


def resampling_blur(flow: Tensor) -> Tensor:
    """Return how much a flow [N,2,H,W] blurs what it warps, from 0 where nothing moves to 1; [N,1,H,W].

    The networks learn to undo that blur, so they would sharpen the picture of a standing camera until it burns. They see the
    past only by this share, and a standing camera settles on the picture that they draw without a past.
    """
    return (flow.abs().sum(1, keepdim=True) / _BLURRING_FLOW_PX).clamp(max=1)


def resting_noise(tile: Tensor, like: Tensor, shift: NoiseShift, motion: Tensor) -> Tensor:
    """Return `tiled_noise` that is shifted only by the share `motion` [N,1,h,w], so that what stands still does not boil."""
    mixed = motion * tiled_noise(tile, like, shift) + (1 - motion) * tiled_noise(tile, like, (0, 0))
    deviation = (motion.square() + (1 - motion).square()).sqrt()
    return (mixed / deviation).to(like.dtype)


def _with_renewed(foreground: Tensor, prior: WarpedPast) -> WarpedPast:
    """Hide the past of the foreground [N,1,H,W] from the decoder, and trust it less in the blend."""
    assert prior.confidence is not None
    confidence = prior.confidence * (1 - _FOREGROUND_RENEWAL * foreground)
    return prior._replace(hint=prior.hint * (1 - foreground), confidence=confidence)
