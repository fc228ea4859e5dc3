"""style2paints V1: colors line drawings in the style of a reference image.

Source: Zhang, Ji, Lin and Liu, "Style Transfer for Anime Sketches with Enhanced Residual U-net and Auxiliary Classifier GAN", ACPR
2017. The authors released neither training code nor weights, and the paper does not state the optimizer, schedule, data or weight
of L1; these are our choices. Deliberate differences: the discriminator's outputs are trained by binary cross-entropy with the style
as soft target, since equation 3 as printed drives all of them to 1 (`discriminator.objective: literal` follows the print); and the
generator aims for the outputs of the desired style instead of raising all of them.
"""

import itertools
import logging
from collections.abc import Iterable
from dataclasses import dataclass

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.compact import ADAM_BETAS
from vidgen.models.networks.encoding import encode, fold_time
from vidgen.models.networks.feature_maps import FEATURE_MAPS
from vidgen.models.networks.flat_painter import FlatPainter
from vidgen.models.networks.style_adversary import StyleAdversary, StyleDiscriminator, StyleObjective, soft_targets
from vidgen.models.networks.style_compact import CompactPainter
from vidgen.models.networks.style_hints import HintEncoder, HintNorm, color_statistics, palette_of, pooled_features, random_features
from vidgen.models.networks.style_unet import GuideDecoder, StyleUNet
from vidgen.models.translators.base import FeatureTranslator, Networks
from vidgen.models.translators.settings import feature_adversary, feature_phases
from vidgen.models.translators.settings.style2paints import (
    Config,
    Discriminator,
    EncoderName,
    Generator,
    Hint,
    LossWeights,
    inputs,
    pretrained,
)
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step

__all__ = [
    "RENAMES",
    "Config",
    "Discriminator",
    "Generator",
    "Hint",
    "LossWeights",
    "Style2Paints",
    "build",
    "inputs",
    "pretrained",
    "stages",
]

log = logging.getLogger(__name__)

RENAMES: dict[str, str] = {}
"""There are no published weights for this system."""

HINT_CHANNELS: dict[str, int] = {
    **{name: 2 * sum(shapes.channels) for name, shapes in FEATURE_MAPS.items()},
    "vgg19_fc1": 4096,
    "color_statistics": 70,
    "palette": 9,
    "random_features": 128,
}
_GRAY = (0.299, 0.587, 0.114)


@dataclass(frozen=True)
class StyleCarry:
    """The hint [B,K] of a video, computed once from its style image."""

    hint: Tensor

    def detach(self) -> StyleCarry:
        return StyleCarry(self.hint.detach())


class Painter(nn.Module):
    """The parts needed at inference: one of the networks, and the normalization of hints."""

    def __init__(
        self,
        norm: HintNorm,
        *,
        unet: StyleUNet | None = None,
        compact: CompactPainter | None = None,
        flat: FlatPainter | None = None,
    ) -> None:
        super().__init__()
        self.unet = unet
        self.compact = compact
        self.flat = flat
        self.norm = norm

    def forward(self, drawing: Tensor, hint: Tensor) -> Tensor:
        """[N,C,H,W] in -1..1, and normalized hints [N,K] -> [N,3,H,W] in -1..1."""
        network = self.flat or self.compact or self.unet
        assert network is not None
        frame: Tensor = network(drawing, hint)
        return frame


class Style2Paints(FeatureTranslator[StyleCarry]):
    """The generator with its guide decoders and its discriminator.

    Args:
        encoder: encoder for hints; frozen, and not part of the weights.
    """

    generator: Painter

    def __init__(self, config: Config, encoder: HintEncoder) -> None:
        super().__init__()
        self.config: Config = config
        self._encoder = (encoder,)  # in a tuple, so that it is not registered as a submodule
        num_styles = HINT_CHANNELS[config.hint.encoder]
        self.generator = _painter(config, num_styles)
        self.size_multiple = 2**config.generator.num_levels
        self.gray_guide, self.color_guide = _guides(config, self.generator.unet)
        self.discriminator: StyleDiscriminator | None = None
        if config.discriminator is not None:
            settings = config.discriminator
            self.discriminator = StyleDiscriminator(
                num_styles if settings.has_styles else 0,
                base_channels=settings.base_channels,
                num_layers=settings.num_layers,
                norm=settings.norm,
                has_realness=settings.has_realness,
            )
        self.features = feature_adversary(config.features, config.channels_per_frame, config.num_labels)

    # -- use ------------------------------------------------------------------------------------------------------------

    def hint_of(self, images: Tensor) -> Tensor:
        """Normalized hints [N,K] of style images [N,3,S,S] in -1..1."""
        if images.is_meta:  # only shapes are needed, and the encoder has real weights
            return images.new_empty(len(images), HINT_CHANNELS[self.config.hint.encoder])
        with torch.no_grad():
            hints: Tensor = self.generator.norm(self._encoder[0](images))
        return hints

    def translate(self, condition: Condition, carry: StyleCarry | None = None) -> tuple[Output, StyleCarry]:
        carry = StyleCarry(self._hint(condition)) if carry is None else carry
        drawings = self._encode(condition)
        hints = carry.hint.repeat_interleave(drawings.shape[1], 0)
        pairs = zip(fold_time(drawings).split(1), hints.split(1), strict=True)  # one by one, so that statistics are not shared
        frames = torch.cat([self.generator(drawing, hint) for drawing, hint in pairs])
        return Output(frames.unflatten(0, drawings.shape[:2])), carry

    def _hint(self, condition: Condition) -> Tensor:
        style = condition.tensors.get("style")
        if style is None:
            raise ValueError("this model needs a style image, but none was given")
        return self.hint_of(style)

    def _encode(self, condition: Condition) -> Tensor:
        return encode(condition, num_labels=self.config.num_labels, use_instances=self.config.use_instances)

    # -- learning -------------------------------------------------------------------------------------------------------

    def rollout(self, batch: Batch, step: Step, carry: StyleCarry | None = None) -> tuple[Output, None]:
        """All frames at once, with the images of the guide decoders in the extras."""
        condition = batch.window_condition
        drawings = self._encode(condition)
        hint = self._hint(condition).repeat_interleave(drawings.shape[1], 0)
        extras = {"hint": hint}
        painter = self.generator.flat or self.generator.compact
        if painter is not None:
            frames = painter.draw(fold_time(drawings), hint)
            return Output(frames.unflatten(0, drawings.shape[:2]), extras=extras), None
        assert self.generator.unet is not None
        painting = self.generator.unet.paint(fold_time(drawings), hint)
        if self.gray_guide is not None:
            extras["gray"] = self.gray_guide(painting.entry)
        if self.color_guide is not None:
            extras["color"] = self.color_guide(painting.exit)
        return Output(painting.frame.unflatten(0, drawings.shape[:2]), extras=extras), None

    def calibrate(self, batches: Iterable[Batch], networks: Networks) -> None:
        batches = list(batches)
        if self.config.hint.normalization == "data":
            # Also with permuted colors, since many data sets have a uniform look.
            orders = list(itertools.permutations(range(3)))
            with torch.no_grad():
                styles = [batch.condition.tensors["style"][:, order] for batch in batches for order in orders]
                self.generator.norm.measure(self._encoder[0](style) for style in styles)
        super().calibrate(batches, networks)

    def phases(self, stage: Stage) -> tuple[Phase, ...]:
        guides = tuple(guide for guide in (self.gray_guide, self.color_guide) if guide is not None)
        betas = ADAM_BETAS if self.generator.unet is None else (0.5, 0.999)
        phases = [Phase("generator", (self.generator, *guides), OptimizerSettings(betas=betas))]
        if stage.adversarial == (0.0, 0.0):
            return tuple(phases)
        phases += feature_phases(self.config.features, self.features)
        if self.discriminator is not None:
            phases.append(Phase("discriminator", (self.discriminator,)))
        return tuple(phases)

    def losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        fake, real = fold_time(output.frames), fold_time(batch.window_target)
        target, realness = soft_targets(output.extras["hint"]), self._plays_dcgan(step)
        if phase.name == "discriminator":
            return self._adversary.discriminator_losses(fake, real, target, realness=realness, accuracies=output.accuracies)
        if phase.name == "feature_discriminator":
            return self.feature_losses(phase, step, batch, output, networks)
        losses = self._likeness(fake, real, output)
        factor = step.between(step.stage.adversarial)
        if self.discriminator is not None and factor:
            losses |= self._adversary.generator_losses(fake, target, realness=realness, factor=factor)
        losses |= self.feature_losses(phase, step, batch, output, networks)
        return losses

    def _likeness(self, fake: Tensor, real: Tensor, output: Output) -> Losses:
        """L1 loss of the image and the guides, section 3.2 of the paper."""
        weights = self.config.losses
        losses: Losses = {"l1": weights.l1_weight * F.l1_loss(fake, real)}
        if "gray" in output.extras:
            wanted = gray(real) if weights.gray_guide_target == "gray" else real
            losses["gray_guide"] = weights.l1_weight * weights.gray_guide_weight * F.l1_loss(output.extras["gray"], wanted)
        if "color" in output.extras:
            losses["color_guide"] = weights.l1_weight * weights.color_guide_weight * F.l1_loss(output.extras["color"], real)
        return losses

    def _plays_dcgan(self, step: Step) -> bool:
        """Whether the discriminator separates real from generated in this step instead of predicting styles."""
        settings = self.config.discriminator
        if settings is None or not settings.has_styles:
            return True
        if not settings.switch_every:
            return False
        return step.number // settings.switch_every % 2 == 1

    @property
    def _adversary(self) -> StyleAdversary:
        settings = self.config.discriminator
        assert self.discriminator is not None
        assert settings is not None
        objective: StyleObjective = "bce" if settings.objective == "dcgan" else settings.objective
        return StyleAdversary(self.discriminator, objective, settings.generator == "match", self.config.losses.gan_weight)


def _painter(config: Config, num_styles: int) -> Painter:
    shape, norm = config.generator, HintNorm(num_styles, config.hint.normalization)
    if shape.network == "flat":
        return Painter(
            norm, flat=FlatPainter(config.channels_per_frame, num_styles, width=shape.width, num_levels=shape.num_levels)
        )
    if shape.network == "compact":
        return Painter(
            norm, compact=CompactPainter(config.channels_per_frame, num_styles, width=shape.width, num_levels=shape.num_levels)
        )
    unet = StyleUNet(
        config.channels_per_frame,
        num_styles,
        base_channels=shape.base_channels,
        mid_channels=shape.mid_channels,
        num_levels=shape.num_levels,
        skips=shape.skips,
        norm=shape.norm,
        upsampling=shape.upsampling,
    )
    return Painter(norm, unet=unet)


def _guides(config: Config, unet: StyleUNet | None) -> tuple[GuideDecoder | None, GuideDecoder | None]:
    """The gray and the color guide decoder of a U-Net; None if their weights are 0 or for the compact generator."""
    if unet is None:
        return None, None
    shape, weights = config.generator, config.losses

    def guide(in_channels: int, out_channels: int) -> GuideDecoder:
        return GuideDecoder(in_channels, unet.exit_channels, shape.num_levels, out_channels, upsampling=shape.upsampling)

    gray_guide = guide(unet.entry_channels, 1 if weights.gray_guide_target == "gray" else 3) if weights.gray_guide_weight else None
    return gray_guide, guide(unet.exit_channels, 3) if weights.color_guide_weight else None


def gray(images: Tensor) -> Tensor:
    """[N,3,H,W] -> [N,1,H,W], ITU-R BT.601."""
    weights = torch.tensor(_GRAY, device=images.device, dtype=images.dtype).view(1, 3, 1, 1)
    return (images * weights).sum(1, keepdim=True)


def build(config: Config, networks: Networks | None = None) -> Style2Paints:
    """An untrained model.

    Args:
        networks: must include the declared hint encoder to use the model.

    Raises:
        ConfigError: no condition is configured.
    """
    config.check_condition()
    if config.discriminator is not None and config.discriminator.objective == "literal":
        log.warning(
            "model.discriminator.objective: literal drives all outputs of the discriminator to 1 for real images, "
            "so it does not learn their style; bce avoids this"
        )
    if networks and config.hint.encoder != "vgg19_fc1":
        log.info(
            "style hints: a vector of %d numbers from %s; the paper uses 4096 from VGG-19 (model.hint.encoder: vgg19_fc1, "
            "which needs a weights file)",
            HINT_CHANNELS[config.hint.encoder],
            config.hint.encoder.replace("_", " "),
        )
    return Style2Paints(config, _encoder(config.hint.encoder, networks or {}))


def _encoder(name: EncoderName, networks: Networks) -> HintEncoder:
    if name == "color_statistics":
        return color_statistics
    if name == "palette":
        return palette_of
    if name == "random_features":
        return random_features

    def encoder(images: Tensor) -> Tensor:
        if name not in networks:
            raise ValueError(f"the style hint encoder {name} is not loaded")
        if name in FEATURE_MAPS:
            return pooled_features(networks[name], images)
        hints: Tensor = networks[name](images)
        return hints

    return encoder


def stages(config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
    """The schedule, with one stage per linear section."""
    schedule = config.schedule
    return tuple(schedule.stage("painting", start, stop, steps_per_epoch) for start, stop in schedule.stretches())
