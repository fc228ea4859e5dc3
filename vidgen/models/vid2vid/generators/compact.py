"""The generator that learns one clip in minutes on a CPU: the compact network, with a past that it has to use.

    frame = mask * drawn + (1 - mask) * (warped past + repair)

The repair is fine detail that resampling has lost, and the past comes from an `Anchor` if possible. The motion of the conditions
corrects the flow (`alignment`), even for motions that did not occur in training.

The condition limits the mask. Where the previous condition, moved along the flow, agrees with the present one, at most
`max_generated` of a pixel is drawn anew, so that texture moves with its surface. Elsewhere, and where the flow leaves the frame,
the pixel is drawn completely. Without this limit, training prefers to draw every frame from scratch, with texture that sticks to
the screen.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import is_plain_inference
from vidgen.models.networks.compact import ADAM_BETAS, CompactLayers, Noise, default_blocks, default_widths, per_class_parameters
from vidgen.models.networks.compact_embedding import LabelWindow
from vidgen.models.networks.compact_layers import SLOPE, coordinates, enlarged, sharpened, space_to_depth
from vidgen.models.networks.fast_convolution import convolved
from vidgen.models.networks.layers import beside, planar
from vidgen.models.networks.tiled_noise import NoiseShift, draw_noise_shift, warped_noise
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.vid2vid.blocks.agreement import agreement, with_known
from vidgen.models.vid2vid.blocks.alignment import correction
from vidgen.models.vid2vid.blocks.anchor import Anchor, color_likeness
from vidgen.models.vid2vid.blocks.guidance import FLOW_SCALE, GUIDED_FLOW_GAIN, reduced_flow, stabilized
from vidgen.models.vid2vid.recurrence import Carry, Drawing, FrameInputs, Layer
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.compact import CompactSettings
from vidgen.models.vid2vid.windows import WindowModel
from vidgen.types import Batch, Output, Phase, Stage, Step

_LEAN_FLOW_RATE = 0.2
"""Factor on the learning rate of a lean flow branch, which has no normalization and diverges at the rate of the rest."""
_MAX_SHARPENING = 0.5
"""Largest amplification of detail finer than a 3x3 average in the warped past."""
_FORGOTTEN, _KEPT = 0.4, 0.7
"""Plausibility at which an anchor forgets a pixel, and at which it keeps it whole; mixing it with the last frame would blur it."""
_ALL = 0.999


class CompactModel(WindowModel):
    """vid2vid with a `ClipGenerator`."""

    settings: CompactSettings

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        settings = self.settings
        self.add_patch_discriminators()
        rules = PastRules(
            max_generated=settings.max_generated,
            anchor_frames=settings.anchor_frames,
            anchor_forgets=settings.anchor_forgets,
            moving_noise=settings.moving_noise,
            # These two would draw the road anew in every frame, and undo the camera's flow.
            tolerance=None if config.use_camera_flow else settings.past_tolerance,
            max_enlargement=None if config.use_camera_flow else settings.past_enlargement,
        )
        network = ClipGenerator(
            config.num_labels,
            config.channels_per_frame - config.num_labels,
            default_widths(settings.num_levels, settings.width),
            default_blocks(settings.num_levels, lean=settings.lean),
            rules,
            num_condition_frames=config.num_input_frames,
            num_past_frames=self.num_past_frames,
            lean=settings.lean,
            use_flow=settings.flow == "learned",
            use_foreground=bool(settings.foreground_labels),
        )
        self.generator.append(network)
        self.size_multiple = network.size_multiple
        self.has_anchor = network.has_anchor
        self.add_feature_discriminator()
        self.add_warp_error_discriminator()

    def first_memory(self, size: tuple[int, int]) -> dict[str, Tensor]:
        return Anchor.none(torch.zeros(1, 3, *size)).as_memory() if self.has_anchor else {}

    def draw(self, inputs: FrameInputs) -> Drawing:
        window = self.window(inputs)
        drawing: Drawing = self.generator[0](
            window.for_embedding(),
            inputs.past_frames,
            raw_only=inputs.raw_only,
            foreground_mask=window.foreground_mask(),
            anchor=Anchor.in_memory(inputs.memory),
            noise_shift=self._noise_shift(inputs),
            place=None if inputs.training is None else inputs.now.get("place"),
            still=inputs.now.get("still"),
            camera_flow=inputs.now.get("camera_flow"),
        )
        return drawing

    def _noise_shift(self, inputs: FrameInputs) -> NoiseShift:
        """In training, new noise makes new surfaces take their irregularity from it, and known ones from the past."""
        if inputs.training is None:
            return 0, 0
        if not self.settings.moving_noise:
            return draw_noise_shift()
        down, right = inputs.memory["noise_shift"].tolist()
        return down, right

    def rollout(self, batch: Batch, step: Step, carry: Carry | None = None) -> tuple[Output, Carry]:
        carry = carry or Carry()
        if self.settings.moving_noise and "noise_shift" not in carry.memory:  # noise that travels is drawn once for a clip
            carry = carry.remembering(noise_shift=torch.tensor(draw_noise_shift()))
        return super().rollout(batch, step, carry)

    def generator_phase(self, stage: Stage) -> Phase:
        network, optimizer = self.generator[0], replace(self.generator_optimizer, betas=ADAM_BETAS)
        if not self.settings.lean:
            return Phase("generator", (network,), optimizer)
        parts = tuple(network.children())
        rates = tuple(_LEAN_FLOW_RATE if isinstance(part, FlowBranch) else 1.0 for part in parts)
        return Phase("generator", parts, replace(optimizer, module_scales=rates))

    @property
    def per_class_parameters(self) -> frozenset[str]:
        return per_class_parameters(self)


@dataclass(frozen=True)
class PastRules:
    """How far a `ClipGenerator` relies on its past.

    Attributes:
        max_generated: the largest newly drawn share of a pixel if past and present agree; 1 does not limit the mask.
        anchor_frames: number of frames with known surfaces from one `Anchor`; 1 warps every frame from the previous one.
        tolerance: the difference in color between the drawn and the warped frame, over about twelve pixels, at which confidence
            in the past has fallen to 1/e. This repairs errors of the past, which would otherwise last as long as labels agree, and
            keeps texture, whose mean color is the same. None uses only the labels.
        max_enlargement: the magnification at which confidence has fallen to 1/e, since a leaf of one pixel would be a smear when
            it fills ten. None sets no limit.
        anchor_forgets: what `tolerance` rejects once is no longer warped from the anchor. Otherwise, the rim of a replaced area
            comes back in the next frame as an outline, which is too thin to be rejected.
        moving_noise: move the noise along the flow since the anchor, so that newly drawn texture travels with its surface.
    """

    max_generated: float = 0.25
    anchor_frames: int = 1
    tolerance: float | None = None
    max_enlargement: float | None = None
    anchor_forgets: bool = False
    moving_noise: bool = False


class _WarpedPast(NamedTuple):
    """The past, as a frame sees it.

    Attributes:
        frame: [N,3,H,W], where its surfaces are now.
        flow, logit: [N,2,H,W] and [N,1,H,W], the flow and the predicted share of newly drawn pixels.
        confidence, crisp: [N,1,H,W], how far the condition agrees with it, and how far it is shown no larger than it was drawn.
        anchor: of the next frame.
    """

    frame: Tensor
    flow: Tensor
    logit: Tensor
    confidence: Tensor
    crisp: Tensor | None
    anchor: Anchor | None


class ClipGenerator(CompactLayers):
    """Draws a frame from a window of conditions and from the previous frame, moved along a predicted flow.

    Args:
        num_past_frames: past frames seen; 0 draws every frame on its own.
        use_flow: predict flow and mask. Otherwise, the past is only a hint.
        use_foreground: use a separate tail for foreground classes, from a quarter of the size to the pixels.
        layers: further arguments of `CompactLayers`. A lean one predicts the flow from frames of half the size. Its past is neither
            sharpened nor repaired, and always gets `max_generated` of new pixels, so that no pattern builds up where nothing moves.
    """

    def __init__(
        self,
        num_labels: int,
        num_extras: int,
        widths: Sequence[int],
        num_blocks: Sequence[int],
        rules: PastRules,
        *,
        num_past_frames: int,
        use_flow: bool = True,
        use_foreground: bool = False,
        **layers: Any,
    ) -> None:
        has_past = num_past_frames > 0
        layers |= {"hint_channels": 3 * has_past, "has_past": has_past, "foreground_divisor": 2 if use_foreground else None}
        super().__init__(num_labels, num_extras, widths, num_blocks, **layers)
        self.rules = rules
        self.use_flow = use_flow and has_past
        self.has_anchor = self.use_flow and (rules.anchor_frames > 1 or rules.max_enlargement is not None)
        if self.use_flow:
            window_channels = self.embedding.out_channels * self.embedding.num_frames
            self.flow_branch = FlowBranch(window_channels, 3 * num_past_frames, self.branch_level, self.lean)
        self.initialize()

    def forward(
        self,
        condition: Tensor | LabelWindow,
        past: Tensor | None = None,
        *,
        raw_only: Tensor | None = None,
        foreground_mask: Tensor | None = None,
        anchor: Anchor | None = None,
        noise_shift: NoiseShift = (0, 0),
        place: Tensor | None = None,
        still: Tensor | None = None,
        camera_flow: Tensor | None = None,
    ) -> Drawing:
        """Draw one frame per sample.

        Args:
            condition: label ids with their extras, or images [N,T*num_extras,H,W], oldest first.
            past: [N,3*num_past_frames,H,W] in -1..1, oldest first; the last three channels are the previous frame.
            raw_only: bool [N,1,1,1]; True where there is no past to use. Flow is predicted from `past` all the same, so that it
                learns from real frames while frames are still drawn without a past.
            foreground_mask: [N,1,H,W], 0..1.
            anchor: that of the previous frame.
            place: [N,4], left, top, right and bottom of what is drawn, -1..1 being the whole frame; None draws all of it.
            still: [N,2,H,W], 1 where the last two conditions show what only moves with the camera.
            camera_flow: [N,2,H,W], pixels; the flow branch then sees only the rest of the motion, and adds that.
        """
        if self.hint is not None and past is None:
            raise ValueError("this generator needs past frames; if there are none yet, pass zeros and set raw_only")
        present = self.embed(condition)

        # Move the past to where its surfaces are now.
        warped = seen_past = None
        if past is not None:
            warped = self._warp_past(condition, past, raw_only, anchor, place, still, camera_flow) if self.use_flow else None
            seen_past = _seen_past(past, warped, raw_only)

        # Draw, with that past as a hint.
        noise = self.fixed_noise(noise_shift)
        if self.rules.moving_noise and warped is not None and warped.anchor is not None:
            noise = self.moving_noise(noise_shift, warped.anchor.flow.detach())
        modulations = self.modulate(present, noise, place)
        hints = [] if self.hint is None or seen_past is None else self.hint(seen_past[:, :3])
        image, repair, objects = self.decode(present, modulations, hints, noise, seen_past)
        foreground = None if objects is None or foreground_mask is None else Layer(objects, foreground_mask)
        if warped is None:
            return Drawing(image, foreground=foreground)

        # Keep the past where it can be trusted.
        mask, anchor = self._mask(image, warped, raw_only)
        repaired = warped.frame if repair is None else (warped.frame + repair).clamp(-1, 1)
        return Drawing(image, warped.flow, mask, repaired, foreground, memory={} if anchor is None else anchor.as_memory())

    def moving_noise(self, shift: NoiseShift, traveled: Tensor) -> Noise:
        """Return the noise that has followed a flow [N,2,H,W]."""

        def noise(level: int, like: Tensor) -> Tensor:
            flow = reduced_flow(traveled, 2**level) if level else traveled
            return warped_noise(self.noise[level], flow, shift).to(like.dtype)

        return noise

    def _warp_past(
        self,
        condition: Tensor | LabelWindow,
        past: Tensor,
        raw_only: Tensor | None,
        anchor: Anchor | None,
        place: Tensor | None,
        still: Tensor | None,
        camera_flow: Tensor | None,
    ) -> _WarpedPast:
        """Predict the flow, and fetch the pixels of the previous frame or of the anchor along it."""
        rules, previous = self.rules, past[:, -3:].float()
        if raw_only is not None and is_plain_inference() and raw_only.all():
            # Nothing of the past would be used, and a single image is a quarter faster without it.
            empty = Anchor.none(previous)
            return _WarpedPast(previous, empty.flow, empty.known, empty.known, None, empty if self.has_anchor else None)

        window = self.embedding.pooled(condition, self.flow_branch.stride)
        if camera_flow is None:
            flow, logit, boost = self._learned_motion(window, past, place, still)
        else:
            flow, logit, boost = self._guided_motion(window, past, place, camera_flow)
        if self.has_anchor or rules.max_generated < 1:
            confidence = agreement(condition, self.embedding.num_frames, flow.detach())
        else:
            confidence = torch.zeros_like(flow[:, :1])

        if self.has_anchor:
            anchor = (Anchor.none(previous) if anchor is None else anchor).moved(previous, flow, confidence, rules.anchor_frames)
            warped = anchor.fetch(previous, flow)
            if raw_only is not None:
                anchor = anchor._replace(age=anchor.age * ~raw_only, flow=anchor.flow * ~raw_only)
        else:
            anchor, warped = None, warp_bicubic(previous, flow)
        if not self.lean:
            warped = sharpened(warped, _MAX_SHARPENING * torch.sigmoid(boost))
        crisp = None
        if anchor is not None and rules.max_enlargement is not None:
            crisp = torch.exp(-anchor.enlargement / math.log(rules.max_enlargement))
        return _WarpedPast(warped, flow, logit, confidence, crisp, anchor)

    def _learned_motion(
        self, window: Tensor, past: Tensor, place: Tensor | None, still: Tensor | None
    ) -> tuple[Tensor, Tensor, Tensor]:
        """The results of the flow branch, with its flow corrected by the motion of the pooled conditions."""
        flow, logit, boost = self.flow_branch(window, past, place)
        before, now = self.embedding.frames(window)[:, -2:].unbind(1)
        flow = flow + correction(flow, before, now, self.flow_branch.stride)
        if still is not None:
            flow = torch.lerp(flow, self._camera_motion(before, now, still), still[:, 1:])
        return flow, logit, boost

    def _guided_motion(
        self, window: Tensor, past: Tensor, place: Tensor | None, camera_flow: Tensor
    ) -> tuple[Tensor, Tensor, Tensor]:
        """The same with the camera's flow, which is first taken out of the conditions and the past."""
        frames = self.embedding.frames(window).float()
        earlier = stabilized(frames[:, :-1], reduced_flow(camera_flow, self.flow_branch.stride))
        window = torch.cat([earlier, frames[:, -1:]], dim=1).flatten(1, 2)
        past = stabilized(past.unflatten(1, (-1, 3)), camera_flow).flatten(1, 2)
        rest, logit, boost = self.flow_branch(window, past, place)
        return camera_flow + GUIDED_FLOW_GAIN * rest, logit, boost

    def _camera_motion(self, before: Tensor, now: Tensor, still: Tensor) -> Tensor:
        """Flow [N,2,H,W] by the borders between things that stand still, away from what moves in front of them."""
        stride = self.flow_branch.stride
        inside = F.avg_pool2d(still.amin(1, keepdim=True), stride)
        counted = (F.avg_pool2d(F.pad(inside, (1, 1, 1, 1), mode="replicate"), 3, 1) > _ALL).float()
        return correction(torch.zeros_like(still), before, now, stride, counted)

    def _mask(self, image: Tensor, warped: _WarpedPast, raw_only: Tensor | None) -> tuple[Tensor, Anchor | None]:
        """Return the share of each pixel that is drawn anew, and the anchor of the next frame."""
        rules, confidence, anchor = self.rules, warped.confidence, warped.anchor
        if rules.tolerance is not None:
            plausible = color_likeness(warped.frame.detach(), image.detach(), rules.tolerance)
            confidence = confidence * plausible
            if anchor is not None and rules.anchor_forgets:
                anchor = anchor._replace(known=anchor.known * ((plausible - _FORGOTTEN) / (_KEPT - _FORGOTTEN)).clamp(0, 1))
        if warped.crisp is not None:
            confidence = confidence * warped.crisp

        if self.lean:
            mask = 1 - confidence * (1 - rules.max_generated)
        elif rules.max_generated < 1:
            mask = (1 - confidence) + confidence * rules.max_generated * torch.sigmoid(warped.logit)
        else:
            mask = torch.sigmoid(warped.logit)

        if anchor is not None:  # what is drawn anew is not enlarged
            drawn_share = mask.detach() if raw_only is None else torch.where(raw_only, 1.0, mask.detach())
            anchor = anchor._replace(enlargement=anchor.enlargement * (1 - drawn_share))
        return mask, anchor


def _seen_past(past: Tensor, warped: _WarpedPast | None, raw_only: Tensor | None) -> Tensor:
    """Return the previous frame as the drawing layers see it, [N,4,H,W]: warped if possible, and zero where it is of no use."""
    known = torch.ones_like(past[:, :1]) if raw_only is None else (~raw_only).to(past).expand(-1, 1, *past.shape[-2:])
    if warped is None:
        return with_known(past[:, -3:].float(), known)
    return with_known(warped.frame, known if warped.crisp is None else known * warped.crisp)


class FlowBranch(nn.Module):
    """Flow, mask and sharpening from the window of conditions and the past frames, at the branching level and two below it."""

    def __init__(self, window_channels: int, past_channels: int, level: int, lean: bool = False) -> None:
        super().__init__()
        self.stride, self.reduction = 2**level, 2 if lean else 1
        self.stem = nn.Conv2d(window_channels + past_channels * self.stride**2 + 2, 64, 3, padding=1)
        self.down = nn.ModuleList([nn.Conv2d(64, 96, 3, 2, 1), nn.Conv2d(96, 128, 3, 2, 1)])
        self.blocks = nn.ModuleList(nn.Sequential(*_plain_block(128)) for _ in range(2))
        self.up = nn.ModuleList([nn.Conv2d(128, 96, 3, padding=1), nn.Conv2d(96, 64, 3, padding=1)])
        self.head = nn.Conv2d(64, 2 if lean else 4, 3, padding=1)

    def forward(self, window: Tensor, past: Tensor, place: Tensor | None = None) -> tuple[Tensor, Tensor, Tensor]:
        """Flow [N,2,H,W] in pixels, the logits of mask and sharpening [N,1,H,W] each (no channels if lean), float32."""
        if self.reduction > 1:
            window, past = F.avg_pool2d(window, self.reduction), F.avg_pool2d(past, self.reduction)
        seen = beside(window, space_to_depth(past, self.stride), coordinates(window, place))
        fine = convolved(self.stem, seen, slope=SLOPE)
        middle = convolved(self.down[0], fine, slope=SLOPE)
        x = convolved(self.down[1], middle, slope=SLOPE)
        for block in self.blocks:
            x = x + block(x)
        for layer, skip in zip(self.up, (middle, fine), strict=True):
            x = convolved(layer, F.interpolate(x, size=skip.shape[-2:], mode="nearest"), plus=skip, slope=SLOPE)
        result = enlarged(planar(self.head(x).float()), self.stride * self.reduction)
        return result[:, :2] * FLOW_SCALE, result[:, 2:3], result[:, 3:]


def _plain_block(channels: int) -> list[nn.Module]:
    first, second = (nn.Conv2d(channels, channels, 3, padding=1) for _ in range(2))
    return [nn.LeakyReLU(SLOPE), first, nn.LeakyReLU(SLOPE), second]
