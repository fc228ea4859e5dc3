"""CUT: translation between two sets of images that are not paired.

Source: Park et al., "Contrastive Learning for Unpaired Image-to-Image Translation", ECCV 2020.
Deliberate differences, for a hundred images and half an hour on a CPU: the generator is the light U-Net, which starts as the
identity and so needs no identity loss; patches are compared, and images scored, on pretrained features instead of the generator's
own; a sliced Wasserstein distance moves the colors from the first step; results must move with their input; and plain areas must
stay plain.
"""

from collections.abc import Iterable

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.errors import ConfigError
from vidgen.models.networks.compact import ADAM_BETAS
from vidgen.models.networks.encoding import fold_time
from vidgen.models.networks.feature_discriminators import (
    FeatureDiscriminator,
    FeatureStatistics,
    Shift,
    hinge_discriminator,
    hinge_generator,
    local_deviation,
)
from vidgen.models.networks.feature_maps import FEATURE_MAPS
from vidgen.models.networks.layers import frame_by_frame, without_autocast
from vidgen.models.networks.light import LightUNet
from vidgen.models.networks.losses import accuracy
from vidgen.models.translators.base import Carry, Networks, Translator
from vidgen.models.translators.settings.cut import Config, Generator, LossWeights, inputs, pretrained
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step

__all__ = ["RENAMES", "Config", "Cut", "Generator", "LossWeights", "build", "inputs", "pretrained", "stages"]

RENAMES: dict[str, object] = {}
"""The authors' weights are for another generator."""

_FINEST_STRIDE = 4
_COARSEST_STRIDE = 16
_HEAD_CHANNELS, _NUM_DIRECTIONS, _NUM_SORTED, _MAX_SHIFT = 64, 32, 2048, 7


class Cut(Translator[Carry]):
    """The generator with its discriminator, and the heads that embed patches."""

    def __init__(self, config: Config) -> None:
        super().__init__()
        self.config = config
        self.generator = LightUNet(3, width=config.generator.width, num_levels=config.generator.num_levels, is_residual=True)
        self.size_multiple = 2**config.generator.num_levels
        if config.losses is not None:
            self.network = config.losses.network
            shapes = FEATURE_MAPS[self.network]
            self._maps = shapes.between(_FINEST_STRIDE, _COARSEST_STRIDE)
            self.statistics = FeatureStatistics(shapes.channels)
            self.discriminator = FeatureDiscriminator(shapes.channels[self._maps], shapes.strides[self._maps], 0)
            self.patch_heads = nn.ModuleList(
                nn.Sequential(nn.Linear(channels, _HEAD_CHANNELS), nn.ReLU(), nn.Linear(_HEAD_CHANNELS, _HEAD_CHANNELS))
                for channels in shapes.channels[self._maps]
            )

    def translate(self, condition: Condition, carry: Carry | None = None) -> tuple[Output, None]:
        return Output(frame_by_frame(self.generator, condition.main, together=self.training)), None

    def calibrate(self, batches: Iterable[Batch], networks: Networks) -> None:
        self.statistics.measure(networks[self.network](fold_time(batch.target)) for batch in batches)

    def phases(self, stage: Stage) -> tuple[Phase, ...]:
        return (
            Phase("generator", (self.generator, self.patch_heads), OptimizerSettings(betas=ADAM_BETAS)),
            Phase("feature_discriminator", (self.discriminator.heads,), OptimizerSettings(betas=(0.0, 0.99))),
        )

    def losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        weights = self.config.losses
        assert weights is not None
        fake, real, source = (fold_time(frames) for frames in (output.frames, batch.window_target, batch.window_condition.main))
        if "features" not in output.extras:  # both phases use them
            shifted = Shift.draw()
            backbone = networks[self.network]
            output.extras["features"] = [
                self.statistics(backbone(shifted(side), self._maps.stop))[self._maps] for side in (fake, real, source)
            ]
        of_fake, of_real, of_source = output.extras["features"]
        if phase.name == "feature_discriminator":
            fake_logits, real_logits = (
                self.discriminator([[values.detach() for values in side]], None) for side in (of_fake, of_real)
            )
            output.accuracies[phase.name] = accuracy(fake_logits, real_logits)
            return {"feature_discriminator": hinge_discriminator(fake_logits, real_logits)}
        contrasts = [patch_contrast(*parts, weights) for parts in zip(self.patch_heads, of_fake, of_source, strict=True)]
        return {
            "feature_gan": weights.gan_weight
            * step.between(step.stage.adversarial)
            * hinge_generator(self.discriminator([of_fake], None)),
            "contrastive": weights.contrastive_weight * torch.stack(contrasts).mean(),
            "distribution": weights.distribution_weight * (sliced_distance(fake, real) + sliced_distance(of_fake[0], of_real[0])),
            "invention": weights.invention_weight * invented_contrast(fake, source),
            "steadiness": weights.steadiness_weight * self._unsteadiness(source[:1], fake[:1]),
        }

    def _unsteadiness(self, source: Tensor, fake: Tensor) -> Tensor:
        """How much the result of a shifted input differs from the shifted result."""
        down, right = torch.randint(1, _MAX_SHIFT + 1, (2,)).tolist()
        return F.l1_loss(self.generator(Shift(down, right)(source))[..., down:, right:], fake[..., :-down, :-right])


def patch_contrast(head: nn.Module, result: Tensor, source: Tensor, weights: LossWeights) -> Tensor:
    """PatchNCE, equation 3: cross-entropy of finding each place of the result among the places of its input; [N,C,h,w] each."""
    places = torch.randperm(result[0, 0].numel(), device=result.device)[: weights.num_patches]
    with without_autocast(result):
        queries, keys = (F.normalize(head(side.flatten(2)[..., places].mT), dim=-1) for side in (result, source))
        logits = queries @ keys.detach().mT / weights.temperature
    return -logits.log_softmax(dim=-1).diagonal(dim1=1, dim2=2).mean()


def invented_contrast(result: Tensor, source: Tensor) -> Tensor:
    """How far the local deviation of results [N,3,H,W] exceeds twice that of their inputs, on average."""
    return torch.stack(
        [F.relu(local_deviation(result, side) - 2 * local_deviation(source, side)).mean() for side in (4, 16)]
    ).mean()


def sliced_distance(first: Tensor, second: Tensor) -> Tensor:
    """Wasserstein distance, along random directions, between the vectors of two batches [N,C,h,w], wherever they are.

    Source: Heitz et al., "A Sliced Wasserstein Loss for Neural Texture Synthesis", CVPR 2021.
    """
    directions = F.normalize(torch.randn(_NUM_DIRECTIONS, first.shape[1], device=first.device), dim=1)
    places = torch.randperm(first[:, 0].numel(), device=first.device)[:_NUM_SORTED]
    with without_autocast(first):
        one, other = ((directions @ side.movedim(1, -1).flatten(0, 2)[places].t()).sort(dim=1).values for side in (first, second))
    return F.l1_loss(one, other)


def build(config: Config, networks: Networks | None = None) -> Cut:
    """An untrained model.

    Raises:
        ConfigError: the condition is not one image.
    """
    config.check_condition()
    return Cut(config)


def stages(config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
    """The schedule, with one stage per linear section.

    Raises:
        ConfigError: there are no losses.
    """
    if config.losses is None:
        raise ConfigError("model.losses: is null, but training needs loss settings")
    return tuple(config.schedule.stage("unpaired", start, stop, steps_per_epoch) for start, stop in config.schedule.stretches())
