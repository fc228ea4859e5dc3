"""The generator `driving`: two scales for a camera that drives, with a learned flow and a learned occlusion mask.

    mask = 1 - visibility * (1 - max_generated)

An approaching camera magnifies the past, so every frame has to add detail to it. The decoder sees the warped past where that is
visible, and its share of `max_generated` sharpens it. The losses on frames do not reach the flow, which they would pull toward
standing still.

One encoder reads both the labels and the warped past, and modulates every block of the decoder. So the decoder knows the whole
outline of a car, and completes the windows that are there instead of drawing others over them.

As in vid2vid, the foreground is drawn without seeing its past, because sharpening a car again and again covers it with stripes.
It is still blended with some of its past, which calms the jitter of its labels.

A label does not tell which facade a house has, so a loss against the real frame teaches the gray mean of all facades. But where the
past still shows the real surface, that loss teaches the generator to keep and sharpen what it was given. This only holds while the
past lies exactly in place, so such clips are warped along the reference flow (teacher forcing). Clips that start from nothing run
on the learned flow, as they do in use.
"""

from dataclasses import replace
from functools import partial

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import in_frame, warp
from vidgen.models.networks.compact import ADAM_BETAS, CompactLayers, default_blocks, default_widths, per_class_parameters
from vidgen.models.networks.compact_embedding import Embedding
from vidgen.models.networks.compact_layers import SLOPE, LeanTail, enlarged, pixels_of, without_grid
from vidgen.models.networks.encoding import fold_time
from vidgen.models.networks.fast_convolution import convolved
from vidgen.models.networks.layers import beside
from vidgen.models.networks.losses import masked_l1
from vidgen.models.networks.tiled_noise import NOISE_SIDE, NoiseShift, draw_noise_shift, tiled_noise
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.translators.base import Networks
from vidgen.models.vid2vid.blocks.agreement import agreement, with_known
from vidgen.models.vid2vid.blocks.anchor import color_likeness
from vidgen.models.vid2vid.blocks.ego_flow import EgoFlowBranch
from vidgen.models.vid2vid.blocks.guidance import reduced_flow
from vidgen.models.vid2vid.discriminators.warp_errors import NUM_FRAMES
from vidgen.models.vid2vid.earlier.real_coarse import real_coarse_drawing
from vidgen.models.vid2vid.recurrence import Carry, Drawing, FrameInputs, Layer
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.earlier import DrivingSettings
from vidgen.models.vid2vid.stages import scheduled_stages
from vidgen.models.vid2vid.windows import ConditionWindow, WindowModel
from vidgen.types import Batch, Condition, Losses, Output, Phase, Stage, Step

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
_NOISE_STEP = (23, 37)
"""Places by which the noise moves in each frame. Noise that stood still would leave streaks on what passes under it."""

_EMBEDDING_CHANNELS = 6
_FINE_CHANNELS, _COARSE_CHANNELS = 32, 48
_DETAIL_GAIN = 8.0
"""Detail is faint; this brings it to the scale of the other inputs."""
_HEAD_DEVIATION = 0.001


class CoarseScale(CompactLayers):
    """Predicts the motion from the label maps, and draws background and foreground."""

    def __init__(self, config: Config, settings: DrivingSettings) -> None:
        num_extras = config.channels_per_frame - config.num_labels
        super().__init__(
            config.num_labels,
            num_extras,
            default_widths(settings.num_levels, settings.width),
            default_blocks(settings.num_levels, lean=True),
            num_condition_frames=config.num_input_frames,
            lean=True,
            hint_channels=3,
            has_past=True,
            foreground_divisor=1 if settings.foreground_labels else None,
        )
        self.initialize()
        self.max_generated, self.past_tolerance = settings.max_generated, settings.past_tolerance
        self.ego_flow = EgoFlowBranch(config.num_labels, num_extras, config.num_input_frames)
        assert self.hint is not None
        self.skips = nn.ModuleList(nn.Conv2d(channels, self.hint.channels[0], 1) for channels in self.hint.channels)
        for tail in self.modules():
            if isinstance(tail, LeanTail) and tail.head.bias is not None:
                nn.init.constant_(tail.head.bias, _STREET_BIAS)

    def forward(self, window: ConditionWindow, inputs: FrameInputs, noise_shift: NoiseShift) -> Drawing:
        """Draw a frame from a window of label maps that has the size of this scale."""
        condition, is_foreground = window.for_embedding(), window.foreground_mask()
        place = None if inputs.training is None else inputs.now.get("place")

        # How everything has moved.
        learned_flow, logits = self.ego_flow(condition, place)
        flow = learned_flow.detach()
        if "forced_flow" in inputs.now:
            flow = torch.where(inputs.now["is_forced"], reduced_flow(inputs.now["forced_flow"], 2**inputs.num_halvings), flow)

        # What the previous frame showed already.
        agrees = agreement(condition, self.embedding.num_frames, flow)
        logit = torch.lerp(logits[:, :1], logits[:, 1:], agrees)
        is_same_shot = agrees.mean((2, 3), keepdim=True) > _MIN_AGREEMENT
        visibility = torch.sigmoid(logit) * in_frame(flow) * is_same_shot
        if inputs.raw_only is not None:
            visibility = visibility * ~inputs.raw_only
        warped, blur = warp_bicubic(inputs.previous.float(), flow), _resampling_blur(flow)
        seen_past = with_known(warped, visibility.detach() * blur)
        if is_foreground is not None:
            visibility = visibility * (1 - _FOREGROUND_RENEWAL * is_foreground)
            seen_past = seen_past * (1 - is_foreground)

        # The new pixels.
        def noise(level: int, like: Tensor) -> Tensor:
            return _resting_noise(self.noise[level], like, noise_shift, F.avg_pool2d(blur, 2**level) if level else blur)

        present = self.embed(condition)
        modulations, hints = self._encode(self.modulate(present, noise, place), seen_past)
        background, _, foreground = self.decode(present, modulations, hints, noise, seen_past)
        image = without_grid(background)
        if foreground is not None and is_foreground is not None:
            image = Layer(without_grid(foreground), is_foreground).over(image)

        if self.past_tolerance is not None:
            visibility = visibility * color_likeness(warped.detach(), image.detach(), self.past_tolerance)
        mask = 1 - visibility * (1 - self.max_generated)
        return Drawing(image, flow, mask, warped, extras={"learned_flow": learned_flow, "visibility_logit": logit})

    def _encode(self, modulations: list[Tensor], seen_past: Tensor) -> tuple[list[Tensor], list[Tensor]]:
        """Read labels and past together. Return the modulations with what was read, and the levels of the encoder."""
        assert self.hint is not None
        of_tails, of_trunk = modulations[: self.branch_level - 1], modulations[self.branch_level - 1 :]
        hints = self.hint(_PAST_GAIN * seen_past[:, :3], plus=of_trunk[0])
        joined = [modulation + skip(hint) for modulation, skip, hint in zip(of_trunk, self.skips, hints[1:], strict=True)]
        return [*of_tails, *joined], hints


class FineScale(nn.Module):
    """Doubles the size of the coarse frame, and adds detail. No layer runs at full size.

        image = enlarged coarse frame + new detail
        frame = image + (1 - mask) * (detail of the warped past - detail of the image)

    Flow and mask are those of the coarse scale. Colors and shapes come from there in every frame, so they cannot drift here.

    Source: the local enhancer of Wang et al., "High-Resolution Image Synthesis and Semantic Manipulation with Conditional GANs",
    CVPR 2018, section 3.2, as a level of a Laplacian pyramid.
    """

    noise: Tensor

    def __init__(self, config: Config) -> None:
        super().__init__()
        num_extras = config.channels_per_frame - config.num_labels
        self.embedding = Embedding(config.num_labels, num_extras, _EMBEDDING_CHANNELS, config.num_input_frames)
        self.read = nn.Conv2d(_EMBEDDING_CHANNELS + 3 + 1, _FINE_CHANNELS, 2, 2)
        self.read_frame = nn.Conv2d(3 + 3 + 1, _FINE_CHANNELS, 3, padding=1)
        self.edges = nn.Conv2d(_FINE_CHANNELS, _FINE_CHANNELS, 3, padding=1)
        self.down = nn.Conv2d(_FINE_CHANNELS, _COARSE_CHANNELS, 3, 2, 1)
        self.middle = nn.Conv2d(_COARSE_CHANNELS, _COARSE_CHANNELS, 3, padding=1)
        self.up = nn.Conv2d(_COARSE_CHANNELS, _FINE_CHANNELS, 3, padding=1)
        self.mix = nn.Conv2d(_FINE_CHANNELS, _FINE_CHANNELS, 3, padding=1)
        self.head = nn.Conv2d(_FINE_CHANNELS, 4 * 3, 3, padding=1, bias=False)
        for layer in (self.read, self.read_frame, self.edges, self.down, self.middle, self.up, self.mix):
            nn.init.kaiming_normal_(layer.weight, a=SLOPE)
        nn.init.normal_(self.embedding.weight)
        nn.init.normal_(self.head.weight, 0.0, _HEAD_DEVIATION)
        tile = torch.randn(1, NOISE_SIDE, NOISE_SIDE, generator=torch.Generator().manual_seed(1))
        self.register_buffer("noise", tile, persistent=False)

    def forward(self, window: ConditionWindow, inputs: FrameInputs, noise_shift: NoiseShift) -> Drawing:
        """Draw a frame from its label maps and from `inputs.coarse`."""
        coarse = inputs.coarse
        assert coarse is not None
        assert coarse.flow is not None
        assert coarse.mask is not None
        flow, mask = 2 * enlarged(coarse.flow), enlarged(coarse.mask)
        warped = warp_bicubic(inputs.previous.float(), flow)
        past_detail = _finest_octave(warped)
        enlarged_frame = enlarged(coarse.frame)

        # Read the labels, the detail that is there already, and the coarse frame.
        blur = _resampling_blur(coarse.flow)
        seen_share = (1 - coarse.mask) * blur
        present = self.embedding.present(window.for_embedding())
        noise = _resting_noise(self.noise, present, noise_shift, enlarged(blur))
        fine = self.read(beside(present, _DETAIL_GAIN * enlarged(seen_share) * past_detail, noise))
        picture = beside(coarse.frame, _DETAIL_GAIN * _finest_octave(coarse.frame), 1 - seen_share)
        fine = convolved(self.read_frame, picture.to(fine.dtype), plus=fine, slope=SLOPE)

        # Draw new detail that fits them.
        context = F.leaky_relu(self.down(fine), SLOPE)
        context = self.up(convolved(self.middle, context, slope=SLOPE))
        x = convolved(self.edges, fine, plus=enlarged(context), slope=SLOPE)
        x = convolved(self.mix, x, plus=fine, slope=SLOPE)
        image = (enlarged_frame + without_grid(pixels_of(self.head(x).float()))).clamp(-1, 1)

        extras = {
            "learned_flow": 2 * enlarged(coarse.extras["learned_flow"]),
            "visibility_logit": enlarged(coarse.extras["visibility_logit"]),
        }
        return Drawing(image, flow, mask, warped, extras=extras, blend=partial(_blend_detail, past_detail))


def _blend_detail(past_detail: Tensor, image: Tensor, warped: Tensor, mask: Tensor) -> Tensor:
    """Blend only the finest octave of an image with that of the warped past."""
    return (image + (1 - mask) * (past_detail - _finest_octave(image))).clamp(-1, 1)


def _finest_octave(image: Tensor) -> Tensor:
    """Return what an image [N,C,H,W] loses at half its size."""
    return image - enlarged(F.avg_pool2d(image, 2))


def _resampling_blur(flow: Tensor) -> Tensor:
    """Return how much a flow [N,2,H,W] blurs what it warps, from 0 where nothing moves to 1; [N,1,H,W].

    The networks learn to undo that blur, so they would sharpen the picture of a standing camera until it burns. They see the
    past only by this share, and a standing camera settles on the picture that they draw without a past.
    """
    return (flow.abs().sum(1, keepdim=True) / _BLURRING_FLOW_PX).clamp(max=1)


def _resting_noise(tile: Tensor, like: Tensor, shift: NoiseShift, motion: Tensor) -> Tensor:
    """Return `tiled_noise` that is shifted only by the share `motion` [N,1,h,w], so that what stands still does not boil."""
    mixed = motion * tiled_noise(tile, like, shift) + (1 - motion) * tiled_noise(tile, like, (0, 0))
    deviation = (motion.square() + (1 - motion).square()).sqrt()
    return (mixed / deviation).to(like.dtype)


class DrivingModel(WindowModel):
    """vid2vid with a `CoarseScale` and perhaps a `FineScale`. Its flow learns apart from its frames."""

    settings: DrivingSettings

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        self.add_patch_discriminators()
        coarse = CoarseScale(config, self.settings)
        self.generator.append(coarse)
        self.size_multiple = coarse.size_multiple * 2 ** (self.num_scales - 1)
        self.add_feature_discriminator()
        self.add_warp_error_discriminator()
        if self.num_scales > 1:
            self.generator.append(FineScale(config))

    @property
    def size_divisor(self) -> int:
        return int(2 ** (self.num_scales - self.num_active_scales))

    @property
    def per_class_parameters(self) -> frozenset[str]:
        return per_class_parameters(self)

    def draw(self, inputs: FrameInputs) -> Drawing:
        training = inputs.training
        if training and self.config.real_coarse_frames and training.stage.learning == "finest" and inputs.scale == 0:
            return real_coarse_drawing(training, inputs.raw_only, self.settings.max_generated)

        window = self.window(inputs).halved() if inputs.num_halvings else self.window(inputs)
        down, right = _NOISE_STEP
        noise_shift = draw_noise_shift() if training else (down * inputs.frame_number, right * inputs.frame_number)
        drawing: Drawing = self.generator[inputs.scale](window, inputs, noise_shift)
        if "forced_flow" in inputs.now:
            return replace(drawing, extras={**drawing.extras, "real_surfaces": inputs.memory["real_surfaces"]})
        return drawing

    def translate(self, condition: Condition, carry: Carry | None = None) -> tuple[Output, Carry]:
        output, carry = super().translate(condition, carry)
        return replace(output, flow=output.extras["learned_flow"]), carry  # the same flow, but with its gradients

    # -- training -----------------------------------------------------------------------------------------------------

    def prepare(self, inputs: FrameInputs) -> FrameInputs:
        """For teacher forcing, follow the pixels that descend from a clip's real first frame, as long as there are any."""
        inputs = super().prepare(inputs)
        if inputs.training is None or not self.config.past.teacher_forcing:
            return inputs
        batch, time = inputs.training.batch, inputs.training.time
        assert batch.flow is not None
        assert batch.confidence is not None
        flow, confidence = batch.flow[:, time], batch.confidence[:, time]
        is_real = warp(inputs.memory.get("real_surfaces", torch.ones_like(confidence)), flow) * confidence
        if inputs.raw_only is not None:
            is_real = is_real * ~inputs.raw_only
        forcing = {"forced_flow": flow, "is_forced": is_real.amax((2, 3), keepdim=True) > 0}
        return replace(inputs, now={**inputs.now, **forcing}, memory={**inputs.memory, "real_surfaces": is_real})

    def rollout(self, batch: Batch, step: Step, carry: Carry | None = None) -> tuple[Output, Carry]:
        """Also keep the flows that the last frames have followed, along which their warp errors are judged."""
        output, carry = super().rollout(batch, step, carry)
        assert output.flow is not None
        earlier = carry.memory.get("followed_flows", output.flow[:, :0])
        output.extras["followed_flows"] = flows = torch.cat([earlier, output.flow], dim=1)
        return output, carry.remembering(followed_flows=flows[:, -NUM_FRAMES:])

    @classmethod
    def stages(cls, config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
        return scheduled_stages(config, steps_per_epoch, num_scales=config.generator_as(DrivingSettings).num_scales)

    def generator_phase(self, stage: Stage) -> Phase:
        optimizer = replace(self.generator_optimizer, betas=ADAM_BETAS)
        first, *finer = self.learning_scales(stage)
        if isinstance(first, FineScale):
            return Phase("generator", (first,), optimizer)
        parts = (*first.children(), *finer)  # checkpoints have one group of parameters for each
        return Phase("generator", parts, replace(optimizer, module_scales=(1.0,) * len(parts)))

    def generator_losses(self, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        return (
            self.objective.frame_losses(step, batch, output, networks, pixel_weights=self._predictable(batch, output))
            | self._flow_losses(step, batch, output)
            | self.temporal_losses(step, batch, output, networks)
        )

    def _predictable(self, batch: Batch, output: Output) -> Tensor | None:
        """Return the weight [N,1,H,W] of each pixel in the losses against the real frame; None if all count fully."""
        labels = batch.window_condition.labels
        if "real_surfaces" not in output.extras or labels is None:
            return None
        is_foreground = torch.isin(labels, labels.new_tensor(self.settings.foreground_labels)).unsqueeze(2)
        predictable = torch.maximum(output.extras["real_surfaces"], is_foreground.float())
        return fold_time(predictable).clamp(min=self.config.losses.unseen_share)

    def _flow_losses(self, step: Step, batch: Batch, output: Output) -> Losses:
        """Teach flow and visibility, and keep the frames steady.

        A frame is compared with its past along the flow that it has followed. Along the reference flow, every error of the learned
        one would count against fine texture.
        """
        if output.previous is None or output.flow is None or output.mask is None or batch.flow is None or batch.confidence is None:
            return {}
        weights = self.config.losses
        reference, confidence = (fold_time(values[:, batch.start : batch.stop]) for values in (batch.flow, batch.confidence))
        flow, logit = fold_time(output.extras["learned_flow"]), fold_time(output.extras["visibility_logit"])
        losses = {
            "flow": weights.flow_weight / 2 ** (step.stage.num_active_scales - 1) * masked_l1(flow, reference, confidence),
            "occlusion": weights.occlusion_weight * F.binary_cross_entropy_with_logits(logit, confidence),
        }
        if weights.flow_warp_weight:
            moved = warp(fold_time(batch.previous_target), flow)
            losses["flow_warp"] = weights.flow_warp_weight * masked_l1(moved, fold_time(batch.window_target), confidence)
        if weights.warp_weight and step.stage.uses_past:
            warped = warp_bicubic(fold_time(output.previous), fold_time(output.flow))
            has_past = fold_time(output.mask) < 1
            losses["warp"] = weights.warp_weight * masked_l1(fold_time(output.frames), warped, confidence * has_past)
        return losses
