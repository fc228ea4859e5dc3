"""The generator that learns a labeled clip in minutes on a CPU, from three parts that learn separately.

    frame = mask * drawn + (1 - mask) * warp(previous frame, camera's flow + foreground * its own flow)

The compact layers draw single frames, and never see the past, so nearly all of a training goes into their texture. The flow
(`outline_flow`) and the occlusion mask (`occlusion`) know no subject. They start from weights that `tools/building/clip_motion.py`
has learned from exact motion, and one short stage adapts them to the clip.
"""

import math
from collections.abc import Mapping
from dataclasses import replace

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.networks.compact import ADAM_BETAS, CompactLayers, Noise, default_blocks, default_widths, per_class_parameters
from vidgen.models.networks.compact_embedding import LabelWindow
from vidgen.models.networks.encoding import fold_time
from vidgen.models.networks.tiled_noise import NoiseShift, draw_noise_shift
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.translators.base import Networks
from vidgen.models.vid2vid.blocks.contrast import keeping_contrast, previous_blend
from vidgen.models.vid2vid.blocks.occlusion import OcclusionMask, mask_loss
from vidgen.models.vid2vid.blocks.outline_flow import OutlineFlow, included_weights
from vidgen.models.vid2vid.explanation import explain_frame
from vidgen.models.vid2vid.losses import warp_errors
from vidgen.models.vid2vid.losses.flow import motion_losses
from vidgen.models.vid2vid.recurrence import Carry, Drawing, FrameInputs
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.layered import LayeredSettings
from vidgen.models.vid2vid.stages import scheduled_stages
from vidgen.models.vid2vid.windows import WindowModel
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step

_MOTION_OPTIMIZER = OptimizerSettings(betas=(0.9, 0.99), module_scales=(25.0, 0.5, 0.03), muon_smallest_side=16, muon_momentum=0.9)
"""The roles of the classes start from zero, and have far to go. At the rate of the flow, the mask would forget occlusions."""
_REFRESH_FRAMES = 8
_NOISE_STEP = (23, 37)
_MOVING_PIXELS = 1.0
"""From this speed on, a surface gets new noise in every frame."""


class LayeredModel(WindowModel):
    """vid2vid with a `LayeredGenerator`. Its memory is the detail that was added to the previous frame."""

    settings: LayeredSettings

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        self.add_patch_discriminators()
        self.generator.append(LayeredGenerator(config, self.settings))
        self.size_multiple = self.network.size_multiple
        self.add_feature_discriminator()
        self.add_warp_error_discriminator()

    @property
    def network(self) -> LayeredGenerator:
        """The only scale."""
        network = self.generator[0]
        assert isinstance(network, LayeredGenerator)
        return network

    def first_memory(self, size: tuple[int, int]) -> dict[str, Tensor]:
        return {"detail": torch.zeros(1, 3, *size)}

    def draw(self, inputs: FrameInputs) -> Drawing:
        network, window, training = self.network, self.window(inputs).for_embedding(), inputs.training
        assert isinstance(window, LabelWindow)
        place = None if training is None else inputs.now.get("place")
        if training is not None and not training.stage.uses_past:
            return Drawing(network(window, network.fixed_noise(draw_noise_shift()), place))

        # Move the previous blend to where its surfaces are now.
        labels, previous = window.labels[:, -2:], previous_blend(inputs)
        motion = network.flow(labels, place)
        flow = motion.flow.detach()
        warped = warp_bicubic(previous, flow)

        # Draw the frame anew, and take as much of it as the mask asks for.
        down, right = (inputs.frame_number * step for step in _NOISE_STEP)
        drawn = network(window, network.noise_for(flow, (down, right)), place)
        mask = network.mask(drawn, warped, labels, motion._replace(flow=flow))
        mask = mask if inputs.raw_only is None else torch.where(inputs.raw_only, 1.0, mask)
        extras = {"foreground": motion.foreground, "camera": motion.camera, "previous blend": previous}
        return keeping_contrast(Drawing(drawn, motion.flow, mask, warped, extras=extras))

    def _refreshed(self, inputs: FrameInputs) -> FrameInputs:
        """Give the previous blend the texture of a reference frame at regular intervals."""
        assert self.references is not None
        is_due = inputs.frame_number % _REFRESH_FRAMES == 0
        if is_due is False:  # in an exported graph, it is a tensor
            return inputs
        detail = inputs.memory["detail"]
        refreshed = self.references.refreshed(inputs.previous - detail, inputs.now["planes"][:, -2]) + detail
        previous = refreshed if is_due is True else torch.where(is_due, refreshed, inputs.previous)
        return replace(inputs, past=(torch.cat([inputs.past[0][:, :-1], previous.unsqueeze(1)], dim=1),))

    def explain(self, condition: Condition, output: Output) -> dict[str, Tensor]:
        return explain_frame(output, foreground_mask=torch.sigmoid(output.extras["foreground"][:, -1]))

    # -- training -----------------------------------------------------------------------------------------------------

    @property
    def per_class_parameters(self) -> frozenset[str]:
        return per_class_parameters(self)

    def initial_weights(self, given: Mapping[str, Tensor]) -> Mapping[str, Tensor]:
        """Add the included flow and mask to the weights of another compact generator, and drop the channels that read its past."""
        own, weights = self.state_dict(), dict(given)
        if "generator.0.flow.codes" in given:
            return weights
        for name in given.keys() & {"generator.0.start.weight", "generator.0.tail.read.weight"} & own.keys():
            weights[name] = given[name][:, : own[name].shape[1]]
        motion = self.network.flow.state_dict(prefix="flow.") | included_weights()
        return weights | {f"generator.0.{name}": value for name, value in motion.items()}

    @classmethod
    def stages(cls, config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
        """Return the schedule on single frames, interrupted after `frame_only_epochs` by the stage of flow and mask.

        That stage sees whole frames, in which the camera's motion shows. A run that is made longer goes on with single frames.
        """
        (schedule,), scheduled = config.schedules, scheduled_stages(config, steps_per_epoch)
        single = {"clip_frames": 1, "window_frames": 1, "backpropagate_frames": 1, "uses_past": False}
        stages = [replace(stage, name="single frames", **single) for stage in scheduled]  # type: ignore[arg-type]
        if num_steps := config.generator_as(LayeredSettings).motion_epochs * steps_per_epoch:
            name, length = f"flow and mask, clips of {schedule.clip_frames}", schedule.clip_frames
            of_motion = Stage(name, num_steps, schedule.learning_rate, 0.0, clip_frames=length, zoom=(0.0, 0.0))
            stages.insert(sum(not stage.uses_past for stage in scheduled), of_motion)
        return tuple(stages)

    def generator_phase(self, stage: Stage) -> Phase:
        flow, mask = self.network.flow, self.network.mask
        if stage.uses_past:
            return Phase("generator", (flow.roles, flow.scene, mask), _MOTION_OPTIMIZER)
        layers = tuple(part for part in self.network.children() if part not in (flow, mask))
        return Phase("generator", layers, replace(self.generator_optimizer, betas=ADAM_BETAS))

    def discriminator_phases(self, stage: Stage) -> list[Phase]:
        return [phase for phase in super().discriminator_phases(stage) if (phase.name == warp_errors.PHASE) == stage.uses_past]

    def applies(self, phase: Phase, batch: Batch) -> bool:
        is_of_motion = phase.modules[0] is self.network.flow.roles
        return batch.start > 0 if is_of_motion else super().applies(phase, batch)

    def rollout(self, batch: Batch, step: Step, carry: Carry | None = None) -> tuple[Output, Carry]:
        output, after = super().rollout(batch, step, carry)
        if output.flow is None:
            return output, after
        flow = output.flow.detach()  # the temporal discriminator follows it, and so judges only the mask
        output.extras["followed_flows"] = torch.cat([after.memory.get("flow", flow), flow], dim=1)
        return output, after.remembering(flow=flow)

    def generator_losses(self, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        if output.flow is None:
            return self.objective.frame_losses(step, batch, output, networks)
        weights, flow = self.config.losses, fold_time(output.flow)
        frames = fold_time(output.extras["previous blend"]), fold_time(output.extras["blend"])
        real = fold_time(batch.previous_target), fold_time(batch.window_target)
        losses = motion_losses(batch, output, weights.flow_weight) | {"mask": weights.warp_weight * mask_loss(frames, real, flow)}
        return losses | self.temporal_losses(step, batch, output, networks)


class LayeredGenerator(CompactLayers):
    """The layers that draw a frame from its label map, beside the networks of flow and mask."""

    def __init__(self, config: Config, settings: LayeredSettings) -> None:
        super().__init__(
            config.num_labels,
            config.channels_per_frame - config.num_labels,
            default_widths(settings.num_levels, settings.width),
            default_blocks(settings.num_levels, lean=settings.lean),
            num_condition_frames=config.num_input_frames,
            lean=settings.lean,
        )
        self.initialize()
        self.flow, self.mask = OutlineFlow(config.num_labels), OcclusionMask(settings.min_generated)

    def forward(self, window: LabelWindow, noise: Noise, place: Tensor | None = None) -> Tensor:
        """Draw the last frame of a window, [N,3,H,W] in -1..1. `place` is that of a `Condition`."""
        present = self.embed(window)
        return self.decode(present, self.modulate(present, noise, place), [], noise).image

    def noise_for(self, flow: Tensor, shift: NoiseShift) -> Noise:
        """Return noise that is shifted where a flow [N,2,H,W] moves, and fixed elsewhere.

        Texture that keeps its place would be smeared along the motion, and new texture would make still things boil.
        """
        angle = math.pi / 2 * (flow.abs().sum(1, keepdim=True) / _MOVING_PIXELS).clamp(max=1)
        fixed, shifted = self.fixed_noise((0, 0)), self.fixed_noise(shift)

        def noise(level: int, like: Tensor) -> Tensor:
            turn = F.avg_pool2d(angle, 2**level) if level else angle
            return (turn.cos() * fixed(level, like) + turn.sin() * shifted(level, like)).to(like.dtype)

        return noise
