"""pix2pix: image-to-image translation with a U-Net and a patch discriminator.

Source: Isola et al., "Image-to-Image Translation with Conditional Adversarial Networks", CVPR 2017, and the authors' release.
Deliberate differences: learning rates decay per step; the configuration selects the statistics and dropout used at inference;
dropout depends only on the seed, so a video does not flicker.
"""

import functools
from collections.abc import Callable

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks import coarse_to_fine, compact, discriminators, unet
from vidgen.models.networks.adversary import Adversary
from vidgen.models.networks.coarse_to_fine import GlobalGenerator
from vidgen.models.networks.compact import ADAM_BETAS, CompactGenerator, default_blocks, default_widths
from vidgen.models.networks.discriminators import PatchDiscriminator, PixelDiscriminator
from vidgen.models.networks.encoding import encode, fold_time
from vidgen.models.networks.layers import BatchNorm, NoiseDropout, frame_by_frame, initialize
from vidgen.models.networks.light import LightUNet
from vidgen.models.networks.noise import seed_of
from vidgen.models.networks.tiled_noise import draw_noise_shift
from vidgen.models.networks.unet import UNet
from vidgen.models.translators.base import Carry, FeatureTranslator, Networks
from vidgen.models.translators.settings import feature_adversary, feature_phases
from vidgen.models.translators.settings.pix2pix import Config, Discriminator, Generator, LossWeights, inputs, pretrained
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step

__all__ = ["RENAMES", "Config", "Generator", "LossWeights", "Pix2Pix", "build", "inputs", "pretrained", "stages"]

RENAMES = {
    "unet": unet.rename_original,
    "resnet": coarse_to_fine.rename_global,
    "discriminator": discriminators.rename_pix2pix,
}
"""Renaming rules for the published files: `net_G` of either kind fills `generator`, `net_D` `discriminator`."""


class Pix2Pix(FeatureTranslator[Carry]):
    """The generator with its discriminator."""

    def __init__(self, config: Config) -> None:
        super().__init__()
        self.config: Config = config
        self.generator = _generator(config)
        self.discriminator = None if config.discriminator is None else _discriminator(config, config.discriminator)
        self.size_multiple = 2**config.generator.depth
        for part in self.generator.modules():
            if isinstance(part, BatchNorm):
                part.statistics_in_use = config.batch_norm_at_test
        drops = [part for part in self.generator.modules() if isinstance(part, NoiseDropout)]
        for index, part in enumerate(drops):
            part.layer_index = index
        if not isinstance(self.generator, CompactGenerator | LightUNet):  # which initialize their own weights
            initialize(self.generator, zero_biases=True)
        if self.discriminator is not None:
            initialize(self.discriminator, zero_biases=True)
        self.features = feature_adversary(config.features, config.channels_per_frame, config.num_labels)

    def translate(self, condition: Condition, carry: Carry | None = None) -> tuple[Output, None]:
        seeds = condition.tensors.get("noise")
        seed = seed_of(seeds) if seeds is not None and self.config.has_noise else None
        draw = _compactly(self.generator) or functools.partial(self.generator, seed=seed)
        return Output(frame_by_frame(draw, self._encode(condition))), None

    def rollout(self, batch: Batch, step: Step, carry: Carry | None = None) -> tuple[Output, None]:
        encoded = self._encode(batch.window_condition)
        draw = _compactly(self.generator, training=True) or self.generator
        frames = frame_by_frame(draw, encoded, together=True)
        return Output(frames, extras={"condition": fold_time(encoded)}), None

    def _encode(self, condition: Condition) -> Tensor:
        return encode(condition, num_labels=self.config.num_labels, use_instances=self.config.use_instances)

    @property
    def per_class_parameters(self) -> frozenset[str]:
        return compact.per_class_parameters(self)

    def phases(self, stage: Stage) -> tuple[Phase, ...]:
        betas = ADAM_BETAS if isinstance(self.generator, CompactGenerator | LightUNet) else (0.5, 0.999)
        phases = [Phase("generator", (self.generator,), OptimizerSettings(betas=betas))]
        if stage.adversarial == (0.0, 0.0):
            return tuple(phases)
        if self.discriminator is not None:
            phases.insert(0, Phase("discriminator", (self.discriminator,)))
        phases += feature_phases(self.config.features, self.features)
        return tuple(phases)

    def losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        condition: Tensor = output.extras["condition"]
        fake, real = fold_time(output.frames), fold_time(batch.window_target)
        pairs = torch.cat([condition, fake], 1), torch.cat([condition, real], 1)
        if phase.name == "discriminator":
            return self._adversary.discriminator_losses([pairs[0]], pairs[1], accuracies=output.accuracies)
        if phase.name == "feature_discriminator":
            return self.feature_losses(phase, step, batch, output, networks)
        factor = step.between(step.stage.adversarial)
        losses: Losses = {}
        if self.discriminator is not None and factor:
            losses |= self._adversary.generator_losses([pairs[0]], pairs[1], factor=factor)
        losses |= self.feature_losses(phase, step, batch, output, networks)
        return losses | {"l1": self.config.losses.l1_weight * F.l1_loss(fake, real)}

    @property
    def _adversary(self) -> Adversary:
        weights = self.config.losses
        assert self.discriminator is not None
        assert self.config.discriminator is not None
        return Adversary(
            self.discriminator,
            self.config.discriminator.objective,
            weights.gan_weight,
            penalty_weight=weights.gradient_penalty_weight,
        )


def _generator(config: Config) -> nn.Module:
    shape = config.generator
    if shape.network == "light":
        return LightUNet(config.channels_per_frame, width=shape.width, num_levels=shape.depth)
    if shape.network == "compact":
        extras = config.channels_per_frame - config.num_labels
        widths = default_widths(shape.depth, shape.width)
        return CompactGenerator(config.num_labels, extras, widths=widths, num_blocks=default_blocks(shape.depth))
    sizes = (config.channels_per_frame, 3, shape.base_channels, shape.depth)
    if shape.network == "unet":
        return UNet(*sizes, norm=shape.norm, dropout=shape.dropout)
    bias = shape.norm == "instance"
    return GlobalGenerator(*sizes, shape.num_blocks, norm=shape.norm, dropout=shape.dropout, bias=bias)


def _compactly(generator: nn.Module, *, training: bool = False) -> Callable[[Tensor], Tensor] | None:
    """A generator without dropout as a function of the encoded condition; None for the published ones."""
    if isinstance(generator, LightUNet):
        return generator
    if not isinstance(generator, CompactGenerator):
        return None
    return lambda encoded: generator(encoded, noise_shift=draw_noise_shift() if training else (0, 0))


def _discriminator(config: Config, shape: Discriminator) -> nn.Module:
    channels = config.channels_per_frame + 3
    if shape.network == "pixel":
        return PixelDiscriminator(channels, shape.base_channels, norm=shape.norm)
    return PatchDiscriminator(
        channels,
        shape.base_channels,
        shape.num_layers,
        norm=shape.norm,
        padding=1,
        max_channels=8 * shape.base_channels,
        bias_before_norm=shape.norm == "instance",
    )


def build(config: Config, networks: Networks | None = None) -> Pix2Pix:
    """An untrained model.

    Raises:
        ConfigError: no condition is configured.
    """
    config.check_condition()
    return Pix2Pix(config)


def stages(config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
    """The published schedule: a constant learning rate, then a linear decay to zero. Each linear section is a stage."""
    schedule = config.schedule
    result = []
    for start, stop in schedule.stretches():
        first, last = schedule.rate(start), schedule.rate(stop)
        name = "constant rate" if first == last else "falling rate" if first > last else "rising rate"
        result.append(schedule.stage(name, start, stop, steps_per_epoch))
    return tuple(result)
