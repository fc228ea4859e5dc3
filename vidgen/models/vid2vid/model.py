"""What trains a generator of vid2vid: its discriminators, the phases of an update, and their losses.

The defaults are those of the paper. Each file in `generators` has a subclass that draws, and overrides what it does otherwise.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any, cast

import torch
from torch import Tensor, nn

from vidgen.models.networks.discriminators import MultiscaleDiscriminator
from vidgen.models.networks.encoding import fold_time
from vidgen.models.networks.feature_adversary import FeatureAdversary
from vidgen.models.networks.layers import initialize
from vidgen.models.translators.base import Networks
from vidgen.models.translators.settings import feature_adversary, feature_phases
from vidgen.models.vid2vid.discriminators.warp_errors import NUM_FRAMES, WarpErrorDiscriminator
from vidgen.models.vid2vid.explanation import explain_frame
from vidgen.models.vid2vid.losses import warp_errors
from vidgen.models.vid2vid.losses.flow import flow_losses
from vidgen.models.vid2vid.losses.paired import VideoLosses
from vidgen.models.vid2vid.recurrence import Carry, Recurrence
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.stages import scheduled_stages
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step

_WARP_ERROR_OPTIMIZER = OptimizerSettings(learning_rate_scale=2.0, betas=(0.0, 0.99))


class Vid2Vid(Recurrence):
    """A sequential generator with its discriminators. A subclass adds both in its constructor, and defines `draw`."""

    def __init__(self, config: Config, num_scales: int = 1) -> None:
        super().__init__(config, num_scales)
        self.num_scales = num_scales
        self.needs_flow = self.num_past_frames > 0
        self.discriminator: MultiscaleDiscriminator | None = None
        self.region_discriminator: MultiscaleDiscriminator | None = None
        self.temporal_discriminators = nn.ModuleList()
        self.features: FeatureAdversary | None = None
        self.warp_error_discriminator: WarpErrorDiscriminator | None = None

    @property
    def needed_footage(self) -> str | None:
        return self.config.needed_footage()

    def explain(self, condition: Condition, output: Output) -> dict[str, Tensor]:
        return explain_frame(output)

    # -- discriminators -----------------------------------------------------------------------------------------------

    def add_patch_discriminators(self, *, initializes_generator: bool = False) -> None:
        """Add those of the paper that `config.discriminators` asks for: of frames, of a region, and of motion.

        Args:
            initializes_generator: give the generator the paper's first weights too.
        """
        settings, frame_channels = self.config.discriminators, self.config.channels_per_frame + 3
        shape: dict[str, Any] = settings.model_dump(
            include={"base_channels", "num_layers", "num_scales", "norm", "use_spectral_norm"}
        )
        shape["widen_coarse"] = True
        if settings.patch:
            self.discriminator = MultiscaleDiscriminator(frame_channels, **shape)
        if settings.region is not None:
            smaller: dict[str, Any] = {**shape, "num_scales": max(1, settings.num_scales - 2)}
            self.region_discriminator = MultiscaleDiscriminator(frame_channels, **smaller)
        window_channels = 3 * settings.num_temporal_frames + 2 * (settings.num_temporal_frames - 1)  # frames and flows
        for _ in range(settings.num_temporal_scales):
            self.temporal_discriminators.append(MultiscaleDiscriminator(window_channels, **shape))
            self.needs_flow = True
        if initializes_generator:
            initialize(self.generator)
        for network in (self.discriminator, self.region_discriminator, self.temporal_discriminators):
            if network is not None:
                initialize(network)

    def add_feature_discriminator(self) -> None:
        """Add the losses and the image discriminator on pretrained features, if `config.features` asks for them."""
        config = self.config
        self.features = feature_adversary(config.features, config.channels_per_frame, config.num_labels, has_clips=True)

    def add_warp_error_discriminator(self) -> None:
        """Add the temporal discriminator of warp errors, if its loss has a weight."""
        if self.config.losses.warp_error_gan_weight:
            self.warp_error_discriminator = WarpErrorDiscriminator()
            self.needs_flow = True

    def calibrate(self, batches: Iterable[Batch], networks: Networks) -> None:
        if self.features is not None:
            self.features.calibrate((fold_time(batch.target) for batch in batches), networks[self.features.network])

    def rollout(self, batch: Batch, step: Step, carry: Carry | None = None) -> tuple[Output, Carry]:
        output, carry = super().rollout(batch, step, carry)
        if not self._num_judged_frames:
            return output, carry
        frames = output.frames.detach()
        history = frames if output.history is None else torch.cat([output.history, frames], dim=1)
        return output, replace(carry, history=history[:, -self._num_judged_frames :])

    @property
    def _num_judged_frames(self) -> int:
        """How many generated frames the temporal discriminators look back."""
        reach = 0 if self.warp_error_discriminator is None else NUM_FRAMES - 1
        if self.temporal_discriminators:
            num_frames = self.config.discriminators.num_temporal_frames
            reach = max(reach, num_frames ** (len(self.temporal_discriminators) - 1) * (num_frames - 1))
        return reach

    # -- stages and phases --------------------------------------------------------------------------------------------

    @classmethod
    def stages(cls, config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
        """Return the schedule of a whole training."""
        return scheduled_stages(config, steps_per_epoch)

    def phases(self, stage: Stage) -> tuple[Phase, ...]:
        is_adversarial = stage.adversarial != (0.0, 0.0)
        return (self.generator_phase(stage), *(self.discriminator_phases(stage) if is_adversarial else ()))

    def generator_phase(self, stage: Stage) -> Phase:
        """Say which parts of the generator learn in a stage, and how fast."""
        return Phase("generator", self.learning_scales(stage), self.generator_optimizer)

    def learning_scales(self, stage: Stage) -> tuple[nn.Module, ...]:
        """Return the networks of the scales that learn in a stage."""
        active = tuple(self.generator)[: stage.num_active_scales]
        return active[-1:] if stage.learning == "finest" else active

    @property
    def generator_optimizer(self) -> OptimizerSettings:
        """The paper's settings of Adam for the generator."""
        return OptimizerSettings(0.5, (0.0, 0.9)) if self.config.two_time_scales else OptimizerSettings()

    def discriminator_phases(self, stage: Stage) -> list[Phase]:
        """Return a phase for each discriminator."""
        of_frames = OptimizerSettings(2.0, (0.0, 0.9)) if self.config.two_time_scales else OptimizerSettings()
        phases = list(feature_phases(self.config.features, self.features))
        if self.discriminator is not None:
            phases.append(Phase("discriminator", (self.discriminator,), of_frames))
        if self.region_discriminator is not None:
            phases.append(Phase("region", (self.region_discriminator,), of_frames))
        for scale, network in enumerate(self.temporal_discriminators):
            phases.append(Phase(f"temporal_discriminator_{scale}", (network,), scale=scale))
        if self.warp_error_discriminator is not None:
            phases.append(Phase(warp_errors.PHASE, (self.warp_error_discriminator,), _WARP_ERROR_OPTIMIZER))
        return phases

    def applies(self, phase: Phase, batch: Batch) -> bool:
        if phase.name == "feature_discriminator":
            assert self.features is not None
            return self.features.discriminates(batch.stop - batch.start)
        if phase.name == warp_errors.PHASE:
            return warp_errors.has_enough_frames(batch)
        is_of_motion = phase.modules[0] in set(self.temporal_discriminators)
        return not is_of_motion or bool(self.objective.windows(phase.scale, batch))

    # -- losses -------------------------------------------------------------------------------------------------------

    def losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        if phase.name == "generator":
            return self.generator_losses(step, batch, output, networks)
        if phase.name == warp_errors.PHASE:
            return warp_errors.discriminator_losses(phase.modules[0], batch, output)
        return self.objective.discriminator_losses(phase, step, batch, output, networks)

    def generator_losses(self, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        """Compute the losses of single frames, of the flow, and of the temporal discriminators."""
        return (
            self.objective.frame_losses(step, batch, output, networks)
            | flow_losses(self.config.losses, step, batch, output)
            | self.temporal_losses(step, batch, output, networks)
        )

    def temporal_losses(self, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        """Compute the generator's losses against the temporal discriminators that it has."""
        losses = self.objective.motion_losses(step, batch, output, networks)
        if self.warp_error_discriminator is not None:
            weight = self.config.losses.warp_error_gan_weight * step.between(step.stage.adversarial)
            losses |= warp_errors.generator_losses(self.warp_error_discriminator, batch, output, weight)
        return losses

    @property
    def objective(self) -> VideoLosses:
        """The losses that compare with real frames of the same condition."""
        of_motion = cast(Sequence[MultiscaleDiscriminator], self.temporal_discriminators)
        return VideoLosses(self.config, self.discriminator, self.region_discriminator, of_motion, self.features, self.num_scales)
