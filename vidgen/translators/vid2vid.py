"""vid2vid: each frame from a window of the condition and the frames generated before it.

Source: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, and facts of the authors' release.
Where we differ on purpose: the temporal discriminators' learning rate decays too; learning rates decay by the step
instead of the epoch; every input frame gets an output frame; a video may start from nothing, from an image or from another
translator's images. Options the original does not have are off by default: hinge loss, spectral norm, resize-convolution,
L1 loss, and corruption of the past frames (noise and dropout), which is what keeps a generator steady on its own frames.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, cast

import torch
from torch import Tensor, nn

from vidgen.errors import ConfigError
from vidgen.networks import compact, composite, discriminators
from vidgen.networks.anchor import Anchor
from vidgen.networks.class_discriminator import ClassDiscriminator
from vidgen.networks.compact import CompactGenerator, default_blocks, default_widths, draw_noise_shift
from vidgen.networks.compact_driving import DrivingGenerator
from vidgen.networks.compact_local import LocalCompactGenerator
from vidgen.networks.composite import CompositeGenerator, LocalCompositeGenerator
from vidgen.networks.discriminators import MultiscaleDiscriminator
from vidgen.networks.encoding import encode, fold_time
from vidgen.networks.enhancer import Enhancer
from vidgen.networks.explanation import explain_frame
from vidgen.networks.layers import initialize, is_plain_inference, pyramid
from vidgen.networks.legacy.canvas_generator import CanvasGenerator
from vidgen.networks.references import KeptFootage, ReferenceFrames
from vidgen.networks.sequential import Composition, ConditionWindow, FrameInputs, Motion, SequentialGenerator
from vidgen.networks.warp_error_discriminator import NUM_FRAMES, WarpErrorDiscriminator
from vidgen.translators.base import Networks, Translator
from vidgen.translators.losses.vid2vid import VideoLosses, temporal_windows, unpaired, warp_errors
from vidgen.translators.losses.vid2vid.forcing import RealSurfaces
from vidgen.translators.losses.vid2vid.real_coarse import RealCoarseScale
from vidgen.translators.settings import feature_adversary, feature_phases
from vidgen.translators.settings.vid2vid import (
    Config,
    Discriminators,
    Generator,
    LossWeights,
    PastCorruption,
    Region,
    Schedule,
    inputs,
    pretrained,
)
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step

__all__ = [
    "RENAMES",
    "Config",
    "Discriminators",
    "Generator",
    "LossWeights",
    "Region",
    "Schedule",
    "Vid2Vid",
    "build",
    "inputs",
    "pretrained",
    "stages",
    "temporal_windows",
]

RENAMES = {"generator": composite.rename_original, "discriminator": discriminators.rename_original}
"""Renaming rules for the published files: `G{s}` are generators, `D` and `D_T{s}` discriminators."""

_BETAS = (0.0, 0.99)
"""Adam's betas for the discriminators that the original does not have."""
_WARP_ERROR_OPTIMIZER = OptimizerSettings(learning_rate_scale=2.0, betas=_BETAS)
_NOISE_STEP = (23, 37)
"""Places by which the noise of a drive moves in each frame. Noise that stood still would leave streaks on what passes under it."""


@dataclass(frozen=True)
class Vid2VidCarry:
    """The recent past of a video.

    Attributes:
        condition: [B,K,C,H,W], encoded condition of the last K = num_input_frames - 1 frames.
        past: per active scale, coarsest first: the last K generated frames [B,K,3,h,w].
        num_frames: frames of the video so far; 0 means there is no past to warp.
        history: [B,P,3,H,W], generated frames (detached) that temporal discriminators may still need.
        anchor: what the compact generator fetches known surfaces from; none before the first frame.
        noise_shift: of a training clip whose noise moves with its surfaces.
        real_surfaces: [B,1,H,W], where the last frame of a training clip descends from a real one.
        flows: [B,P,2,H,W], along which a drive's `history` was warped.
    """

    condition: Tensor
    past: tuple[Tensor, ...]
    num_frames: int
    history: Tensor | None
    anchor: Anchor | None = None
    noise_shift: tuple[int, int] | None = None
    real_surfaces: Tensor | None = None
    flows: Tensor | None = None

    def detach(self) -> Vid2VidCarry:
        return Vid2VidCarry(
            self.condition.detach(),
            tuple(frames.detach() for frames in self.past),
            self.num_frames,
            None if self.history is None else self.history.detach(),
            None if self.anchor is None else self.anchor.detach(),
            self.noise_shift,
            self.real_surfaces,
            self.flows,
        )


@dataclass(frozen=True)
class _Training:
    """Training context of a window: the stage, the corruption of the past, which clips start from nothing, where crops lie."""

    stage: Stage
    past: PastCorruption
    fresh: Tensor | None
    place: Tensor | None
    noise_shift: tuple[int, int] | None = None
    real_surfaces: RealSurfaces | None = None
    coarse_scale: RealCoarseScale | None = None

    def vary(self, inputs: FrameInputs, *, is_first: bool) -> FrameInputs:
        """Add the place and noise of the clip, and hide the past: of all samples early in training, and later of some."""
        planes, raw_only = inputs.window.planes, inputs.raw_only
        if not self.stage.uses_past:
            raw_only = torch.ones(len(planes), 1, 1, 1, dtype=torch.bool, device=planes.device)
        elif self.past.dropout > 0 and not is_first:
            dropped = torch.rand(len(planes), 1, 1, 1, device=planes.device) < self.past.dropout
            raw_only = dropped if raw_only is None else raw_only | dropped
        forcing = None if self.real_surfaces is None else self.real_surfaces.advance(raw_only)
        return replace(inputs, raw_only=raw_only, place=self.place, noise_shift=self.noise_shift, forcing=forcing)


class Vid2Vid(Translator[Vid2VidCarry]):
    """The sequential generator with its discriminators.

    Buffers:
        active_scales: how many generator scales have grown; a weights file alone then tells how to run it.
    """

    generator: nn.ModuleList
    active_scales: Tensor

    def __init__(self, config: Config) -> None:
        super().__init__()
        self.config = config
        shape, discriminating = config.generator, config.discriminators
        self.num_past_frames = config.num_input_frames - 1
        self.num_primer_frames = self.num_past_frames if config.first_frame == "real" else 0
        self.generator = nn.ModuleList(_published_scales(config) if shape.kind == "published" else [])
        network = {
            "base_channels": discriminating.base_channels,
            "num_layers": discriminating.num_layers,
            "num_scales": discriminating.num_scales,
            "norm": discriminating.norm,
            "widen_coarse": True,
            "use_spectral_norm": discriminating.use_spectral_norm,
        }
        self.discriminator: MultiscaleDiscriminator | None = None
        if discriminating.patch:
            self.discriminator = MultiscaleDiscriminator(config.channels_per_frame + 3, **network)  # type: ignore[arg-type]
        self.region_discriminator: MultiscaleDiscriminator | None = None
        if discriminating.region is not None:
            smaller = {**network, "num_scales": max(1, discriminating.num_scales - 2)}
            self.region_discriminator = MultiscaleDiscriminator(config.channels_per_frame + 3, **smaller)  # type: ignore[arg-type]
        temporal_channels = 3 * discriminating.num_temporal_frames + 2 * (discriminating.num_temporal_frames - 1)
        self.temporal_discriminators = nn.ModuleList(
            MultiscaleDiscriminator(temporal_channels, **network)  # type: ignore[arg-type]
            for _ in range(discriminating.num_temporal_scales)
        )
        self.register_buffer("active_scales", torch.tensor(shape.num_scales))
        self.size_multiple = 2 ** (shape.num_downsamplings + shape.num_scales - 1)
        initialize(self)
        if shape.kind != "published":  # these and the discriminator on features begin with weights of their own
            generator = _light_generator(config)
            self.generator.append(generator)
            self.size_multiple = generator.size_multiple * 2 ** (shape.num_scales - 1)
        self.library = KeptFootage(0) if shape.reads_canvas else None
        self.references = ReferenceFrames(config.num_labels) if shape.num_references else None
        self.footage = KeptFootage(shape.num_footage_frames) if shape.num_footage_frames else None
        paired = None if shape.kind == "enhancer" else config.features
        self.features = feature_adversary(paired, config.channels_per_frame, config.num_labels, has_clips=True)
        self.class_discriminator: ClassDiscriminator | None = None
        if config.features and not paired:
            self.class_discriminator = ClassDiscriminator(config.num_labels, config.features.network)
        self.warp_error_discriminator = WarpErrorDiscriminator() if config.losses.warp_error_gan_weight else None
        if isinstance(coarse := self.generator[0], DrivingGenerator) and shape.num_scales > 1:
            self.generator.append(LocalCompactGenerator(config.num_labels, coarse.num_extras, config.num_input_frames))
        self.needs_flow = self.num_past_frames > 0 or self._reach > 0

    @property
    def num_active_scales(self) -> int:
        """Generator scales that have grown."""
        return int(self.active_scales)

    @property
    def size_divisor(self) -> int:
        shape = self.config.generator
        return int(2 ** (shape.num_scales - self.num_active_scales)) if shape.ego_motion else 1

    @property
    def _scales(self) -> list[SequentialGenerator]:
        return cast(list[SequentialGenerator], list(self.generator))

    # -- generating frames --------------------------------------------------------------------------------------------

    def prime(self, condition: Condition, frames: Tensor) -> Vid2VidCarry | None:
        if self.num_past_frames == 0:
            return None
        encoded = self._encode_for_generator(condition)
        past = self._fill_past(frames.float())
        scales = _frame_pyramid(past, self.num_active_scales)
        return Vid2VidCarry(self._fill_past(encoded), tuple(scales), frames.shape[1], None)

    def translate(self, condition: Condition, carry: Vid2VidCarry | None = None) -> tuple[Output, Vid2VidCarry]:
        return self._generate(condition, carry, self.num_active_scales)

    def explain(self, condition: Condition, output: Output) -> dict[str, Tensor]:
        window = self._window(self._encode_for_generator(condition))
        canvas = window.extras[:, -1] if self.config.generator.reads_canvas else None
        return explain_frame(output, canvas, window.foreground_mask())

    def first_state(self, size: tuple[int, int]) -> dict[str, Tensor]:
        """The last K conditions as they were read, the last K frames of every scale, and how many frames there have been."""
        past = self.num_past_frames
        if not past:
            return {}
        conditions = {
            item.name: torch.zeros(1, past, *size, dtype=torch.int64)
            if item.kind in ("labels", "instances")
            else torch.zeros(1, past, item.channels, *size)
            for item in self.config.frame_inputs()
        }
        scales = _frame_pyramid(torch.zeros(1, past, 3, *size), self.num_active_scales)
        generated = {f"generated_{scale}": frames for scale, frames in enumerate(scales)}
        anchors: dict[str, Tensor] = {}
        if self._has_anchor:
            anchors = {f"anchor_{name}": part for name, part in Anchor.none(scales[-1][:, 0])._asdict().items()}
        begun = {f"past_{name}": value for name, value in conditions.items()}
        return {**begun, **generated, **anchors, "num_frames": torch.zeros(1).long()}

    def step(self, condition: Condition, state: Mapping[str, Tensor]) -> tuple[Tensor, dict[str, Tensor]]:
        if not self.num_past_frames:
            return super().step(condition, state)
        begins = (state["num_frames"] == 0).view(1, 1, 1, 1)
        window, after = {}, {}
        for name in (item.name for item in self.config.frame_inputs()):
            now, earlier = condition.tensors[name], state[f"past_{name}"]
            window[name] = torch.cat([torch.where(begins.view(*[1] * earlier.ndim), now, earlier), now], dim=1)
            after[f"past_{name}"] = window[name][:, 1:]
        past = [state[f"generated_{scale}"] for scale in range(self.num_active_scales)]
        anchor = Anchor(*(state[f"anchor_{name}"] for name in Anchor._fields)) if self._has_anchor else None
        seen = self._window(self._encode_for_generator(Condition(**window)))
        inputs = self._with_noise_of(state["num_frames"], _frame_inputs(seen, condition, 0, begins, anchor))
        generated, past = self._advance(inputs, past, begins, len(past))
        if generated.anchor is not None:
            after |= {f"anchor_{name}": part for name, part in generated.anchor._asdict().items()}
        after |= {f"generated_{scale}": frames for scale, frames in enumerate(past)}
        return generated.frame.unsqueeze(1), {**after, "num_frames": state["num_frames"] + 1}

    def rollout(self, batch: Batch, step: Step, carry: Vid2VidCarry | None = None) -> tuple[Output, Vid2VidCarry]:
        place = batch.condition.tensors.get("place")
        shift = None if carry is None else carry.noise_shift
        if shift is None and self.config.generator.moving_noise:
            shift = draw_noise_shift()
        real = RealSurfaces(batch, None if carry is None else carry.real_surfaces) if self.config.past.teacher_forcing else None
        training = _Training(step.stage, self.config.past, self._draw_fresh(batch), place, shift, real)
        if self.config.real_coarse_frames and step.stage.learning == "finest":
            training = replace(training, coarse_scale=RealCoarseScale(batch, self.config.generator.max_generated))
        output, after = self._generate(batch.window_condition, carry, step.stage.num_active_scales, training)
        if training.fresh is not None:
            output.extras["fresh"] = training.fresh
        if real is not None:
            output.extras["real_surfaces"] = _along_time(real.masks)
            after = replace(after, real_surfaces=real.shown)
        if self.config.generator.ego_motion and output.flow is not None:
            earlier = [] if carry is None or carry.flows is None else [carry.flows]
            output.extras["followed_flows"] = flows = torch.cat([*earlier, output.flow], dim=1)
            after = replace(after, flows=flows[:, -NUM_FRAMES:])
        frames = output.frames.detach()
        history = frames if output.history is None else torch.cat([output.history, frames], dim=1)
        return output, replace(after, history=history[:, -self._reach :] if self._reach else None, noise_shift=shift)

    def _draw_fresh(self, batch: Batch) -> Tensor | None:
        """Which clips of a first window start from nothing although their first frames are known: bool [B,1,1,1]."""
        share = self.config.past.from_nothing
        if not share or not batch.primer_frames or batch.start != batch.primer_frames:
            return None
        return torch.rand(len(batch.target), 1, 1, 1, device=batch.target.device) < share

    def _generate(
        self,
        condition: Condition,
        carry: Vid2VidCarry | None,
        num_scales: int,
        training: _Training | None = None,
    ) -> tuple[Output, Vid2VidCarry]:
        """Run the recurrence over the conditions of a window."""
        encoded = self._encode_for_generator(condition)
        carry = carry or self._start(encoded, num_scales)
        past, anchor = list(carry.past), carry.anchor
        conditions = torch.cat([carry.condition, encoded], dim=1)
        begins = None
        if carry.num_frames == 0:
            begins = torch.ones(len(encoded), 1, 1, 1, dtype=torch.bool, device=encoded.device)
        elif training is not None and training.fresh is not None:
            begins = training.fresh
            past = [torch.where(begins.unsqueeze(1), torch.zeros_like(frames), frames) for frames in past]

        compositions: list[Composition] = []
        previous: list[Tensor] = []
        for time in range(encoded.shape[1]):
            if training is None or time % training.stage.backpropagate_frames == 0:
                past = [frames.detach() for frames in past]
                anchor = None if anchor is None else anchor.detach()
            if past:
                previous.append(past[-1][:, -1].detach())
            window = self._window(conditions[:, time : time + self.num_past_frames + 1])
            inputs = self._with_noise_of(carry.num_frames + time, _frame_inputs(window, condition, time, begins, anchor))
            if training is not None:
                inputs = training.vary(inputs, is_first=carry.num_frames + time == 0)
            generated, past = self._advance(inputs, past, begins, num_scales, training)
            compositions.append(generated)
            anchor, begins = generated.anchor, None

        # Without teacher forcing, the two flows are equal, but only that of the motion passes gradients.
        flows = [step.motion.flow if training is None and step.motion is not None else step.flow for step in compositions]
        output = Output(
            frames=_along_time([step.frame for step in compositions]),
            raw=_stacked([step.raw for step in compositions]) if compositions[0].flow is not None else None,
            flow=_stacked(flows),
            mask=_stacked([step.mask for step in compositions]),
            previous=_stacked(previous),
            history=carry.history,
            warped=_stacked([step.warped for step in compositions]),
        )
        if training is not None and (motions := [step.motion for step in compositions if step.motion is not None]):
            output.extras["motion"] = Motion(*(fold_time(_along_time(list(parts))) for parts in zip(*motions, strict=True)))
        latest = encoded if encoded.shape[1] >= self.num_past_frames else conditions  # a view keeps all of its tensor in memory
        kept = latest[:, latest.shape[1] - self.num_past_frames :]
        return output, Vid2VidCarry(kept, tuple(past), carry.num_frames + len(compositions), carry.history, anchor)

    def _advance(
        self, inputs: FrameInputs, past: list[Tensor], begins: Tensor | None, num_scales: int, training: _Training | None = None
    ) -> tuple[Composition, list[Tensor]]:
        """Take one step of the recurrence: generate a frame at every scale, and append it to the past.

        Args:
            inputs: without a past.
            past: see `Vid2VidCarry`.
            begins: bool [B,1,1,1], True where this is the first frame of a video; None if it is nowhere.

        Returns:
            the frame of the finest scale, and the past of the next frame.
        """
        shown = past
        if training is None and self._has_references:
            past = self._refreshed(past, inputs.window.planes[:, -2], inputs.anchor)
            inputs, shown = self._with_references(inputs, past, begins)

        generated: list[Composition] = []
        for scale, network in enumerate(self._scales[:num_scales]):
            before = _with_noise(shown[scale], training).flatten(1, 2) if shown else None
            coarse = generated[-1] if generated else None
            composer = training.coarse_scale if scale == 0 and training and training.coarse_scale else network
            learning = (parameter.requires_grad for parameter in network.parameters())
            passes_gradients = coarse is not None or inputs.window.planes.requires_grad
            with torch.set_grad_enabled(torch.is_grad_enabled() and (passes_gradients or any(learning))):
                generated.append(composer.compose(replace(inputs, past=before, coarse=coarse, num_halvings=num_scales - 1 - scale)))
        return generated[-1], [self._append(frames, generated[scale].frame, begins) for scale, frames in enumerate(past)]

    def _with_noise_of(self, frame_number: int | Tensor, inputs: FrameInputs) -> FrameInputs:
        """Give each frame of a drive other noise."""
        if not self.config.generator.ego_motion:
            return inputs
        down, right = _NOISE_STEP
        return replace(inputs, noise_shift=(down * frame_number, right * frame_number))

    def _window(self, planes: Tensor) -> ConditionWindow:
        return ConditionWindow(planes, self.config.num_labels, self._has_ids, self.config.generator.foreground_labels)

    @property
    def keeps_frames(self) -> bool:
        return self._has_references

    @property
    def _has_references(self) -> bool:
        """Whether there are real frames for a video to begin from; a model that was never trained has none yet."""
        return self.references is not None and len(self.references.pictures) > 0

    def _with_references(self, inputs: FrameInputs, past: list[Tensor], begins: Tensor | None) -> tuple[FrameInputs, list[Tensor]]:
        """Add what the kept real frames tell: a video begins as if the most similar one came before it."""
        assert self.references is not None
        planes = inputs.window.planes
        if begins is not None:
            frame, before = (self._fill_past(found.unsqueeze(1)) for found in self.references.like(planes[:, -1]))
            is_first = begins.unsqueeze(1)
            planes = torch.where(is_first, torch.cat([before, planes[:, -1:]], dim=1), planes)
            past = [torch.where(is_first, real, own) for real, own in zip(_frame_pyramid(frame, len(past)), past, strict=True)]
        still = self.references.standing(planes[:, -2:, 0]) if self._has_ids else None
        return replace(inputs, window=self._window(planes), raw_only=None, still=still), past

    def _refreshed(self, past: list[Tensor], condition: Tensor, anchor: Anchor | None) -> list[Tensor]:
        """The past, whose last frame gets real texture when it is about to replace an anchor.

        Args:
            condition: [B,C,H,W], under which the last frame was drawn.
        """
        if anchor is None or self.references is None:
            return past
        is_due = anchor.age >= self.config.generator.anchor_frames
        if not torch.compiler.is_exporting() and not is_due.any():
            return past
        last = past[-1][:, -1]
        last = torch.where(is_due, self.references.refreshed(last, condition), last)
        return [*past[:-1], torch.cat([past[-1][:, :-1], last.unsqueeze(1)], dim=1)]

    @property
    def _has_anchor(self) -> bool:
        return any(network.has_anchor for network in self._scales)

    def _encode(self, condition: Condition, *, as_ids: bool = False) -> Tensor:
        config = self.config
        return encode(condition, num_labels=config.num_labels, use_instances=config.use_instances, as_ids=as_ids)

    def _encode_for_generator(self, condition: Condition) -> Tensor:
        """As `_encode`, but with ids in place of one-hot channels if `_has_ids`."""
        return self._encode(condition, as_ids=self._has_ids)

    @property
    def _has_ids(self) -> bool:
        """Whether conditions are carried with ids; one-hot channels of many classes would take up to a tenth of the time.

        The real frames in the files of a published generator are stored with one-hot channels.
        """
        return self.config.num_labels > 0 and (self.config.generator.kind == "compact" or self.references is None)

    def _start(self, encoded: Tensor, num_scales: int) -> Vid2VidCarry:
        """The carry before the first frame: the condition's first frame repeated, zeros for the missing past."""
        batch, _, _, height, width = encoded.shape
        condition = encoded[:, :1].expand(-1, self.num_past_frames, -1, -1, -1)
        past: list[Tensor] = []
        if self.num_past_frames:
            past = _frame_pyramid(encoded.new_zeros(batch, self.num_past_frames, 3, height, width), num_scales)
        return Vid2VidCarry(condition, tuple(past), 0, None)

    def _fill_past(self, frames: Tensor) -> Tensor:
        """The last K frames; where there are fewer, the earliest is repeated."""
        frames = frames[:, -self.num_past_frames :]
        missing = self.num_past_frames - frames.shape[1]
        return torch.cat([frames[:, :1]] * missing + [frames], dim=1)

    def _append(self, past: Tensor, frame: Tensor, begins: Tensor | None) -> Tensor:
        """The past one frame later. A video that started from nothing repeats its first frame unless it was trained on zeros."""
        later = torch.cat([past[:, 1:], frame.unsqueeze(1)], dim=1)
        if begins is None or self.config.first_frame != "real":
            return later
        return torch.where(begins.unsqueeze(1), frame.unsqueeze(1).expand_as(later), later)

    @property
    def _reach(self) -> int:
        """Generated frames that the temporal discriminators look back."""
        discriminating = self.config.discriminators
        of_warp_errors = 0 if self.warp_error_discriminator is None else NUM_FRAMES - 1
        if discriminating.num_temporal_scales == 0:
            return of_warp_errors
        frames = discriminating.num_temporal_frames
        reach: int = frames ** (discriminating.num_temporal_scales - 1) * (frames - 1)
        return max(reach, of_warp_errors)

    # -- learning -----------------------------------------------------------------------------------------------------

    def begin(self, stage: Stage) -> None:
        self.active_scales.fill_(stage.num_active_scales)

    @property
    def per_class_parameters(self) -> frozenset[str]:
        return compact.per_class_parameters(self)

    def phases(self, stage: Stage) -> tuple[Phase, ...]:
        generators = self._scales[: stage.num_active_scales]
        if stage.learning == "finest":
            generators = generators[-1:]
        slow, fast, betas = (0.5, 2.0, (0.0, 0.9)) if self.config.two_time_scales else (1.0, 1.0, (0.5, 0.999))
        discriminating = OptimizerSettings(fast, betas)
        rates = generators[0].learning_rates()
        if rates:
            rates |= dict.fromkeys(generators[1:], 1.0)
        generating = OptimizerSettings(slow, generators[0].adam_betas or betas, module_scales=tuple(rates.values()))
        phases = [Phase("generator", tuple(rates or generators), generating)]
        if stage.adversarial == (0.0, 0.0):
            return tuple(phases)
        phases += feature_phases(self.config.features, self.features)
        if self.class_discriminator is not None and (features := self.config.features) and features.gan_weight:
            phases.append(
                Phase(unpaired.PHASE, (self.class_discriminator,), OptimizerSettings(features.learning_rate_scale, _BETAS))
            )
        if self.discriminator is not None:
            phases.append(Phase("discriminator", (self.discriminator,), discriminating))
        if self.region_discriminator is not None:
            phases.append(Phase("region", (self.region_discriminator,), discriminating))
        for scale, network in enumerate(self.temporal_discriminators):
            phases.append(Phase(f"temporal_discriminator_{scale}", (network,), scale=scale))
        if self.warp_error_discriminator is not None:
            phases.append(Phase(warp_errors.PHASE, (self.warp_error_discriminator,), _WARP_ERROR_OPTIMIZER))
        return tuple(phases)

    def applies(self, phase: Phase, batch: Batch) -> bool:
        if unpaired.is_drill(batch):
            return phase.name == "generator"
        if phase.name == "feature_discriminator":
            assert self.features is not None
            return self.features.discriminates(batch.stop - batch.start)
        if phase.name == warp_errors.PHASE:
            return warp_errors.has_enough_frames(batch)
        is_of_motion = phase.modules[0] in set(self.temporal_discriminators)
        return not is_of_motion or bool(self.objective.windows(phase.scale, batch))

    def losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        objective: VideoLosses | unpaired.EnhancerLosses = self.objective
        if self.class_discriminator is not None and self.config.features is not None:
            foreground = self.config.generator.foreground_labels
            objective = unpaired.EnhancerLosses(self.config.losses, self.config.features, self.class_discriminator, foreground)
        if phase.name == "generator":
            losses = objective.generator(step, batch, output, networks)
            if self.warp_error_discriminator is not None and not unpaired.is_drill(batch):
                weight = self.config.losses.warp_error_gan_weight * step.between(step.stage.adversarial)
                losses |= warp_errors.generator_losses(self.warp_error_discriminator, batch, output, weight)
            return losses
        if phase.name == warp_errors.PHASE:
            return warp_errors.discriminator_losses(phase.modules[0], batch, output)
        return objective.discriminator(phase, step, batch, output, networks)

    @property
    def objective(self) -> VideoLosses:
        """The losses of generator and discriminators in training with pairs."""
        of_motion = cast(Sequence[MultiscaleDiscriminator], self.temporal_discriminators)
        return VideoLosses(self.config, self.discriminator, self.region_discriminator, of_motion, self.features)

    def calibrate(self, batches: Iterable[Batch], networks: Networks) -> None:
        if self.references is not None:
            batches = self._kept(self.references, batches)
        if on_features := self.features or self.class_discriminator:
            frames = (fold_time(batch.target) for batch in batches)
            on_features.calibrate(frames, networks[on_features.network])
        for _ in batches:  # what is left of them
            pass

    def _kept(self, references: ReferenceFrames, batches: Iterable[Batch]) -> Iterator[Batch]:
        """The same batches, of which `references` keeps frames."""
        frames = []
        for batch in batches:
            frames.append(references.packed(batch.target[0, 0], self._encode_for_generator(batch.condition)[0, 0]))
            yield batch
        references.fill(frames, self.config.generator.num_references)


def _light_generator(config: Config) -> CompactGenerator | Enhancer | CanvasGenerator:
    """Build a generator of another kind than the published one."""
    shape = config.generator
    if shape.kind == "compact":
        return _compact(config)
    use_foreground = bool(shape.foreground_labels)
    network = partial(Enhancer, use_textures=shape.textures, is_plain=shape.plain) if shape.kind == "enhancer" else CanvasGenerator
    return network(config.num_labels, width=shape.width, num_levels=shape.num_levels, use_foreground=use_foreground)


def _published_scales(config: Config) -> list[nn.Module]:
    """The paper's generators, coarsest first."""
    shape = config.generator
    num_past_frames = config.num_input_frames - 1
    window_channels = config.channels_per_frame * config.num_input_frames
    common: dict[str, Any] = {
        "norm": shape.norm,
        "upsampling": shape.upsampling,
        "use_flow": shape.flow == "learned",
        "use_foreground": bool(shape.foreground_labels),
        "max_generated": shape.max_generated,
    }
    sizes = (shape.base_channels, shape.num_downsamplings, shape.num_blocks)
    scales: list[nn.Module] = [CompositeGenerator(window_channels, 3 * num_past_frames, *sizes, **common)]
    for scale in range(1, shape.num_scales):
        common |= {"scale": scale, "narrow_foreground": shape.num_downsamplings > 2}
        width = shape.base_channels // 2**scale
        scales.append(LocalCompositeGenerator(window_channels, 3 * num_past_frames, width, shape.num_local_blocks, **common))
    return scales


def _compact(config: Config) -> CompactGenerator:
    shape = config.generator
    return (DrivingGenerator if shape.ego_motion else CompactGenerator)(
        config.num_labels,
        config.channels_per_frame - config.num_labels,
        num_condition_frames=config.num_input_frames,
        num_past_frames=config.num_input_frames - 1,
        widths=default_widths(shape.num_levels, shape.width),
        num_blocks=default_blocks(shape.num_levels, lean=shape.lean),
        lean=shape.lean,
        use_flow=shape.flow == "learned",
        use_foreground=bool(shape.foreground_labels),
        max_generated=shape.max_generated,
        anchor_frames=shape.anchor_frames,
        # These two would draw the road anew in every frame, and undo the camera's flow.
        past_tolerance=None if config.use_camera_flow else shape.past_tolerance,
        past_enlargement=None if config.use_camera_flow else shape.past_enlargement,
        moving_noise=shape.moving_noise,
        anchor_forgets=shape.anchor_forgets,
    )


def _frame_inputs(
    window: ConditionWindow, condition: Condition, time: int, begins: Tensor | None, anchor: Anchor | None
) -> FrameInputs:
    tensors = condition.tensors
    camera_flow, surfaces = (tensors[name][:, time] if name in tensors else None for name in ("camera_flow", "surfaces"))
    return FrameInputs(window, raw_only=begins, camera_flow=camera_flow, anchor=anchor, surfaces=surfaces)


def _stacked(values: Sequence[Tensor | None]) -> Tensor | None:
    """One per frame -> [B,T,...]; None where there are none."""
    present = [value for value in values if value is not None]
    return _along_time(present) if present else None


def _along_time(values: list[Tensor]) -> Tensor:
    if len(values) == 1 and is_plain_inference():  # no copy
        return values[0].unsqueeze(1)
    return torch.stack(values, dim=1)


def _frame_pyramid(frames: Tensor, num_scales: int) -> list[Tensor]:
    """[B,T,C,H,W] at every scale, coarsest first."""
    return [level.unflatten(0, frames.shape[:2]) for level in pyramid(fold_time(frames), num_scales)]


def _with_noise(past: Tensor, training: _Training | None) -> Tensor:
    if training is None or not training.past.noise:
        return past
    return past + torch.randn_like(past) * training.past.noise


def build(config: Config, networks: Networks | None = None) -> Vid2Vid:
    """An untrained model.

    Raises:
        ConfigError: it has no condition to read, or foreground classes that do not exist.
    """
    config.check_condition()
    region = config.discriminators.region
    named = {
        "generator.foreground_labels": config.generator.foreground_labels,
        "discriminators.region.labels": region.labels if region else (),
    }
    for key, classes in named.items():
        outside = [label for label in classes if label >= config.num_labels]
        if outside:
            raise ConfigError(
                f"model.{key}: {outside[0]} is not a class; the label maps have {config.num_labels} (0..{config.num_labels - 1})"
            )
    if region and region.channel is not None and region.channel >= config.condition_channels:
        raise ConfigError(
            f"model.discriminators.region.channel: {region.channel} is outside the {config.condition_channels} condition channels"
        )
    return Vid2Vid(config)


def stages(config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
    """The published schedule: clips double in length, finer scales join, the finest learns alone at first, rates decay.

    Source: supplement of the paper and the release's training scripts. One stage per stretch in which nothing changes.
    """
    result = []
    shape = config.generator
    for index, schedule in enumerate(config.schedules):
        active = shape.num_scales - len(config.schedules) + 1 + index
        growth = range(0, schedule.total_epochs, schedule.grow_every_epochs)
        zooms = schedule.crops_from_epoch + schedule.crops_ramp_epochs
        for start, stop in schedule.stretches(
            *growth, schedule.frame_only_epochs, schedule.finest_only_epochs, schedule.crops_from_epoch, zooms
        ):
            doubled = 2 ** (start // schedule.grow_every_epochs)
            window = min(schedule.max_window_frames, schedule.window_frames * doubled)
            # Cut off from its past, the enhancer would take any change of color for one from frame to frame, and drift.
            limit = window if shape.kind == "enhancer" else min(schedule.max_backpropagate_frames, doubled)
            finest_only = active > 1 and start < schedule.finest_only_epochs
            uses_past = start >= schedule.frame_only_epochs
            clip = min(schedule.max_clip_frames, schedule.clip_frames * doubled)
            if shape.kind in ("compact", "enhancer") and not uses_past:
                clip = 1  # the compact generator's flow learns from the real frames before it
            notes = ", finest scale only" * finest_only + ", without past" * (not uses_past)
            result.append(
                schedule.stage(
                    f"{active} scale{'s' * (active > 1)}, clips of {clip}{notes}",
                    start,
                    stop,
                    steps_per_epoch,
                    clip_frames=clip,
                    window_frames=min(window, clip),
                    backpropagate_frames=min(window, clip) // math.ceil(min(window, clip) / limit),
                    num_active_scales=active,
                    size_divisor=2 ** (shape.num_scales - active),
                    learning="finest" if finest_only else "all",
                    uses_past=uses_past,
                    zoom=(schedule.zoom(start), schedule.zoom(stop) if stop > schedule.crops_from_epoch else 0.0)
                    if zooms
                    else None,
                )
            )
    return tuple(result)
