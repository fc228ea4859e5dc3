"""The generator that draws frames from label maps, with one U-Net.

    flow                                   = OutlineFlow(previous labels, labels)
    background, foreground, mask, features = Unet(labels, look, warp(previous features and noise, flow))
    frame                                  = mask * (background + foreground) + (1 - mask) * warp(previous frame, flow)

Both blends forget their past within some frames, so a long video cannot decay. In use, the frame gets back the contrast that
blending has cost. The flow learns first, from the reference flow of whole clips. The U-Net then learns from crops, in which no
camera's motion shows, so it follows a reference flow that is made as inexact as the learned one.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

import torch
from torch import Tensor
from torch.nn import functional as F

from flow.warp import in_frame, sample, sampling_grid, warp
from vidgen.models.networks.compact_layers import averaged, enlarged, without_grid
from vidgen.models.networks.tiled_noise import NOISE_SIDE, tiled_noise
from vidgen.models.networks.warps import warp_bicubic, warp_nearest
from vidgen.models.translators.base import Networks
from vidgen.models.vid2vid.blocks.contrast import keeping_contrast, previous_blend
from vidgen.models.vid2vid.blocks.looks import CELL, class_shares, looks_of, mean_look
from vidgen.models.vid2vid.blocks.outline_flow import included_weights
from vidgen.models.vid2vid.explanation import explain_frame
from vidgen.models.vid2vid.generators.unet_network import NOISE_CHANNELS, Past, UnetGenerator
from vidgen.models.vid2vid.losses.flow import motion_losses
from vidgen.models.vid2vid.losses.unet import Comparison, Critics
from vidgen.models.vid2vid.model import Vid2Vid
from vidgen.models.vid2vid.recurrence import Drawing, FrameInputs, Training
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.unet import UnetSettings
from vidgen.models.vid2vid.stages import scheduled_stages
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step

_GENERATOR_OPTIMIZER = OptimizerSettings(betas=(0.5, 0.99))
_CRITIC_OPTIMIZER = OptimizerSettings(2.0, (0.0, 0.99), muon_smallest_side=16, muon_momentum=0.5)
_FLOW_OPTIMIZER = OptimizerSettings(betas=(0.9, 0.99), module_scales=(25.0, 0.5), muon_smallest_side=16, muon_momentum=0.9)
"""The roles of the classes have far to go."""
_FLOW_RATE, _FLOW_FRAMES = 2e-3, 8
_LARGEST_SIZE = (512, 1024)
_NOISE_CELL = 2
_TIE_BREAK = 0.01
"""Of a cell. An object that moves by one pixel would otherwise get other noise from each engine, as that rounds."""
_NOISE_STEP = (23, 37)
"""Each frame adds another part of the tile of noise."""
_KEPT_NOISE, _KEPT_FEATURES, _LEAST_MASK = 0.97, 0.5, 0.25
"""How much of its past each frame keeps at most, and how much of a pixel it redraws at least."""
_NO_VARIANCE = 0.01
_LARGEST_LOGIT, _LOGIT_EXCESS_SHARE = 3.0, 0.02
"""Beyond it, the mask would get no gradient. Such a logit counts as a small excess of the colors."""
_LOOK_DROPOUT = 0.2
_FLOW_GAINS, _FLOW_PIXEL_ERROR = (0.3, 1.2), 3.0
"""Outlines show only a part of the motion. Most frames get far smaller errors in pixels."""


class UnetModel(Vid2Vid):
    """vid2vid with a `UnetGenerator`. Its memory is the look of the video, its noise, its `Past`, and the added detail."""

    has_capturable_step = True
    is_sensitive_to_rounding = True
    num_calibration_frames = 64
    is_foreground: Tensor

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        self.settings = settings = config.generator_as(UnetSettings)
        has_enhancer = settings.enhancer_rows is not None
        self.generator.append(UnetGenerator(config.num_labels, settings.channels, NOISE_SIDE, has_enhancer=has_enhancer))
        self.size_multiple = 2 ** (len(settings.channels) + has_enhancer)
        self.takes_looks = settings.looks == "frame"
        self.max_size = _LARGEST_SIZE if has_enhancer else None
        self.critics = Critics(config, settings.feature_networks) if settings.feature_networks else None
        is_foreground = [label in (settings.foreground_labels or ()) for label in range(-1, config.num_labels)]
        self.register_buffer("is_foreground", torch.tensor(is_foreground), persistent=False)

    @property
    def network(self) -> UnetGenerator:
        """The only scale."""
        network = self.generator[0]
        assert isinstance(network, UnetGenerator)
        return network

    def first_memory(self, size: tuple[int, int]) -> dict[str, Tensor]:
        planes = {"features": (self.settings.channels[1], CELL), "variance": (1, CELL), "noise": (NOISE_CHANNELS, _NOISE_CELL)}
        height, width = (side // self._shrink(size[0]) for side in size)
        look = self.network.look
        memory = {name: look.new_zeros(1, count, height // cell, width // cell) for name, (count, cell) in planes.items()}
        return memory | {"looks": torch.zeros_like(look), "detail": look.new_zeros(1, 3, *size)}

    def prepare(self, inputs: FrameInputs) -> FrameInputs:
        """Let a training clip begin anew at each of its cuts."""
        if (cuts := inputs.now.get("cuts")) is None:
            return inputs
        cuts = cuts.view(-1, 1, 1, 1)
        return replace(inputs, raw_only=cuts if inputs.raw_only is None else cuts | inputs.raw_only)

    def draw(self, inputs: FrameInputs) -> Drawing:
        network, training, window = self.network, inputs.training, inputs.window("labels")
        labels, place = window[:, -1], inputs.now.get("view", inputs.now.get("place"))
        if training is not None and training.stage.learning == "flow":
            motion = network.flow(window, place)
            return Drawing(inputs.previous, motion.flow, extras={"foreground": motion.foreground, "camera": motion.camera})

        # The past is of no use where it shows another class.
        flow = network.flow(window).flow if training is None else _taught_flow(training)
        known = (in_frame(flow) if inputs.raw_only is None else in_frame(flow) & ~inputs.raw_only).float()
        changed = known * (warp_nearest(window[:, :1].float(), flow) != labels[:, None])
        is_usable = known * (1 - 2 * averaged(changed)).clamp(min=0)
        shrink = self._shrink(labels.shape[-2])
        looks, noise = self._looks(inputs), self._moved_noise(inputs, flow, known, shrink)
        past = _moved_past(inputs, flow, is_usable, CELL * shrink)

        layers, features = network(labels, looks, place, F.avg_pool2d(noise, CELL // _NOISE_CELL), past, enhances=shrink > 1)
        is_foreground = self.is_foreground[labels + 1][:, None]
        drawn = without_grid(layers.background + averaged(is_foreground.float()) * layers.foreground).float()
        image = drawn.clamp(-1, 1)

        # The mask is learned in cells, or it would draw grain.
        logit = F.avg_pool2d(layers.mask, CELL)
        mask = 1 - is_usable * (1 - _LEAST_MASK) * enlarged(torch.sigmoid(logit), CELL)

        extras = {"is_foreground": is_foreground}
        memory = {"looks": looks, "features": features, "noise": noise, "variance": past.variance}
        if training is None:
            warped = warp_bicubic(previous_blend(inputs), flow)
            return keeping_contrast(Drawing(image, flow, mask, warped, memory=memory, extras=extras))

        saturation = _LOGIT_EXCESS_SHARE * F.relu(logit.abs() - _LARGEST_LOGIT)
        excess = (drawn - image).abs().mean((1, 2, 3)) + saturation.mean((1, 2, 3))
        speed = known * torch.log1p(flow.abs().sum(1, keepdim=True) / shrink) / 2
        # The mean look of the data is not that of each crop, such as one of a sunny house.
        wanted = looks if self.takes_looks else self._looks_of(training.batch.target[:, training.time], labels)
        extras |= {"excess": excess, "evidence": torch.cat([known, changed, speed], dim=1), "looks": wanted}
        return Drawing(image, flow, mask, memory=memory, extras=extras)

    def _shrink(self, height: int) -> int:
        """Return the factor by which the U-Net draws smaller than frames of some height."""
        return 2 if self.settings.enhancer_rows is not None and height >= self.settings.enhancer_rows else 1

    def _moved_noise(self, inputs: FrameInputs, flow: Tensor, known: Tensor, shrink: int) -> Tensor:
        """Move the noise along the flow, and renew a part of it. It takes whole steps, since interpolation would smooth it."""
        cells, cell = inputs.memory["variance"], _NOISE_CELL * shrink
        if inputs.training is None:
            down, right = (inputs.frame_number * step for step in _NOISE_STEP)
            new = tiled_noise(self.network.noise, cells, (down, right))
        else:
            new = torch.randn(len(cells), NOISE_CHANNELS, *cells.shape[2:], device=cells.device)
        moved = warp_nearest(inputs.memory["noise"], F.avg_pool2d(flow, cell) / cell + _TIE_BREAK)
        kept = _KEPT_NOISE * F.avg_pool2d(known, cell)
        return kept * moved + (1 - kept.square()).sqrt() * F.interpolate(new, scale_factor=float(CELL // _NOISE_CELL))

    def _looks(self, inputs: FrameInputs) -> Tensor:
        """Return the generator's look. A training clip keeps that of its first real frame, without some of the classes."""
        labels, training = inputs.now["labels"], inputs.training
        if training is None or self.settings.looks == "data":
            return self.network.look.expand(len(labels), -1, -1)
        looks = self._looks_of(training.batch.target[:, training.time], labels)
        looks = looks * (torch.rand_like(looks[..., :1]) > _LOOK_DROPOUT)
        return inputs.memory["looks"] if inputs.raw_only is None else looks.where(inputs.raw_only[..., 0], inputs.memory["looks"])

    def _looks_of(self, frames: Tensor, labels: Tensor) -> Tensor:
        """Measure the looks of real frames [N,3,H,W] with their ids [N,H,W]."""
        shrink = self._shrink(labels.shape[-2])
        return looks_of(F.avg_pool2d(frames, shrink), class_shares(labels[:, ::shrink, ::shrink], self.config.num_labels))

    def adopt_look(self, photos: Iterable[Sequence[Tensor]]) -> None:
        """Take the mean look of the photos. The generator chooses freely for classes that they lack."""
        self.network.look.copy_(mean_look(torch.cat([self._looks_of(*photo) for photo in photos])))

    def explain(self, condition: Condition, output: Output) -> dict[str, Tensor]:
        return explain_frame(output, foreground_mask=output.extras["is_foreground"][:, -1].float())

    # -- training -----------------------------------------------------------------------------------------------------

    @property
    def per_class_parameters(self) -> frozenset[str]:
        return frozenset(name for name in self.state_dict() if name.endswith(("labels.weight", "styles", "of_classes", ".look")))

    def initial_weights(self, given: Mapping[str, Tensor]) -> Mapping[str, Tensor]:
        """Keep the codes of the flow, which depend only on the number of classes."""
        return {**given, "generator.0.flow.codes": self.network.flow.codes}

    def calibrate(self, batches: Iterable[Batch], networks: Networks) -> None:
        pairs = [(batch.target[:, 0], batch.condition.main[:, 0]) for batch in batches]
        self.adopt_look(pairs)
        if self.critics is not None:
            shares = torch.cat([class_shares(labels, self.config.num_labels).mean((2, 3)) for _, labels in pairs])
            self.critics.calibrate([frame for frame, _ in pairs], shares.mean(0), networks)
        if not self.network.flow.roles.weight.any():
            self.network.load_state_dict(included_weights(), strict=False)

    @classmethod
    def stages(cls, config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
        """Return the stage of the flow, and then the schedule. In its `finest_only_epochs`, only the enhancer learns."""
        (schedule,), stages, num_done = config.schedules, [], 0
        if num_steps := config.generator_as(UnetSettings).flow_epochs * steps_per_epoch:
            stages.append(Stage("flow", num_steps, _FLOW_RATE, 0.0, _FLOW_FRAMES, learning="flow", adversarial=(0.0, 0.0)))
        for stage in scheduled_stages(config, steps_per_epoch):
            is_enhancer_only = num_done < schedule.finest_only_epochs * steps_per_epoch
            name = f"{'enhancer' if is_enhancer_only else 'frames'}, clips of {stage.clip_frames}"
            stages.append(replace(stage, name=name, window_frames=1, learning="finest" if is_enhancer_only else "all"))
            num_done += stage.num_steps
        return tuple(replace(stage, is_capturable=True) for stage in stages)

    def generator_phase(self, stage: Stage) -> Phase:
        network = self.network
        if stage.learning == "flow":
            return Phase("generator", (network.flow.roles, network.flow.scene), _FLOW_OPTIMIZER)
        parts = (None if stage.learning == "finest" and network.enhancer else network.unet, network.enhancer)
        return Phase("generator", tuple(filter(None, parts)), _GENERATOR_OPTIMIZER)

    def discriminator_phases(self, stage: Stage) -> list[Phase]:
        assert self.critics is not None
        weights = self.config.losses
        critics = {
            "image_discriminator": (self.critics.frames.heads, weights.gan_weight),
            "temporal_discriminator": (self.critics.motion, weights.temporal_gan_weight),
        }
        return [Phase(name, (heads,), _CRITIC_OPTIMIZER) for name, (heads, weight) in critics.items() if weight]

    def applies(self, phase: Phase, batch: Batch) -> bool:
        return batch.start > 0 or phase.modules[0] not in (self.network.flow.roles, self.critics and self.critics.motion)

    def losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        if step.stage.learning == "flow":
            return motion_losses(batch, output, self.config.losses.flow_weight)
        if phase.name == "generator":
            assert self.critics is not None
            output.extras["comparison"] = Comparison(
                self.critics, self.config, batch, output, networks, self._shrink(batch.target.shape[-2])
            )
            is_adversarial = step.stage.adversarial != (0.0, 0.0)
            return output.extras["comparison"].generator_losses(step.between(step.stage.adversarial) if is_adversarial else None)
        comparison: Comparison = output.extras["comparison"]
        return comparison.image_discriminator_losses() if "image" in phase.name else comparison.temporal_discriminator_losses()


def _moved_past(inputs: FrameInputs, flow: Tensor, is_usable: Tensor, cell: int) -> Past:
    """Move the features of the previous frame, whose cells have so many pixels."""
    flow = F.avg_pool2d(flow, cell) / cell
    features, variance = sample(inputs.memory["features"], sampling_grid(flow), "bicubic"), warp(inputs.memory["variance"], flow)
    kept = _KEPT_FEATURES * F.avg_pool2d(is_usable, cell) * (variance > _NO_VARIANCE)  # a given first frame leaves no features
    return Past(features, kept, (1 - kept).square() + kept.square() * variance)


def _taught_flow(training: Training) -> Tensor:
    """Return the reference flow of a training frame, with errors like those of the learned flow."""
    assert training.batch.flow is not None
    flow, (least, most) = training.batch.flow[:, training.time], _FLOW_GAINS
    gain, amount = torch.rand(2, len(flow), 1, 1, 1, device=flow.device)
    wobble = F.interpolate(torch.randn(len(flow), 2, 4, 8, device=flow.device), flow.shape[2:], mode="bilinear")
    return flow * (least + (most - least) * gain) + _FLOW_PIXEL_ERROR * amount**4 * wobble
