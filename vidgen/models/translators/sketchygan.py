"""SketchyGAN: diverse photos of a given class from sketches.

Source: Chen and Hays, "SketchyGAN: Towards Diverse and Realistic Sketch to Image Synthesis", CVPR 2018, and the authors' release,
whose network differs from the paper's; `configs/sketchygan/paper.yaml` and `release.yaml` cover both. Deliberate differences: batch
normalization stores averages for inference, the projected noise is not normalized (at batch size 1 that would erase it), the class
head has no spectral normalization, and the discriminator sees the real images of the generator's pairs.
"""

import itertools
from collections.abc import Iterable
from dataclasses import replace
from typing import Literal

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.networks.encoding import encode, fold_time
from vidgen.models.networks.feature_adversary import FeatureAdversary
from vidgen.models.networks.layers import frame_by_frame, pooled_to
from vidgen.models.networks.losses import (
    accuracy,
    adversarial,
    diversity,
    dragan_penalty,
    focal_cross_entropy,
    gradient_penalty,
    perceptual,
)
from vidgen.models.networks.masked_residual import SketchDiscriminator, SketchGenerator, num_downsamplings
from vidgen.models.networks.noise import normal_of_video, seed_of
from vidgen.models.networks.sketch_light import NUM_LEVELS, LightSketchGenerator
from vidgen.models.networks.style_hints import palette_of
from vidgen.models.translators.base import Carry, Networks, Translator
from vidgen.models.translators.settings.sketchygan import (
    Config,
    Curriculum,
    Discriminator,
    Generator,
    LossWeights,
    Schedule,
    inputs,
    pretrained,
)
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step

__all__ = [
    "RENAMES",
    "Config",
    "Curriculum",
    "Discriminator",
    "Generator",
    "LossWeights",
    "Schedule",
    "SketchyGAN",
    "build",
    "inputs",
    "pretrained",
    "stages",
]

RENAMES: dict[str, object] = {}
"""The authors' weights are for TensorFlow and a network that their current code no longer builds."""

_BETAS = (0.0, 0.9)
_CANDIDATES = 3
"""Photos to look at for each palette that the light generator keeps."""


class SketchyGAN(Translator[Carry]):
    """The generator with its discriminators."""

    def __init__(self, config: Config) -> None:
        super().__init__()
        self.config = config
        self.generator = _generator(config)
        self.discriminator = None if config.discriminator is None else _discriminator(config, config.discriminator)
        self.size_multiple = 2 * 2 ** num_downsamplings(config.size)
        if isinstance(self.generator, LightSketchGenerator):
            self.size_multiple = 2**NUM_LEVELS
            self.num_calibration_frames = _CANDIDATES * config.generator.noise_channels * max(1, config.num_classes)
        self.features: FeatureAdversary | None = None
        if config.losses.feature_setting is not None:
            shift = min(8, config.size // 8)
            seen = config.channels_per_frame + config.num_classes
            self.features = FeatureAdversary(
                seen,
                config.losses.features(),
                network=config.losses.feature_network,
                head_strides=config.losses.feature_head_strides,
                max_shift=shift,
            )

    # -- use ------------------------------------------------------------------------------------------------------------

    def translate(self, condition: Condition, carry: Carry | None = None) -> tuple[Output, None]:
        """Use one noise vector for the whole video; without a seed, the mean, zero."""
        seeds = condition.tensors.get("noise")
        shape, sketch = (1, self.config.generator.noise_channels), self._encode(condition)
        noise = torch.zeros(shape) if seeds is None else normal_of_video(shape, seed_of(seeds))
        classes = _classes(condition)[:1]

        def network(frame: Tensor) -> Tensor:
            image: Tensor = self.generator(frame, noise.to(frame), classes)
            return image

        if len(sketch) == 1:
            return Output(frame_by_frame(network, sketch)), None
        samples = [self.translate(_sample(condition, index))[0].frames for index in range(len(sketch))]
        return Output(torch.cat(samples)), None

    def _encode(self, condition: Condition) -> Tensor:
        return encode(condition, num_labels=self.config.num_labels, use_instances=self.config.use_instances)

    # -- training -------------------------------------------------------------------------------------------------------

    def calibrate(self, batches: Iterable[Batch], networks: Networks) -> None:
        if isinstance(self.generator, LightSketchGenerator):
            batches = _with_palettes_kept(self.generator, batches)
        if self.features is not None:
            frames = (self._enlarged(fold_time(batch.target)) for batch in batches)
            self.features.calibrate(frames, networks[self.features.network])

    def rollout(self, batch: Batch, step: Step, carry: Carry | None = None) -> tuple[Output, None]:
        """Generate two images per sketch from different noise if there is a diversity loss."""
        condition = batch.window_condition
        sketch, num_frames = fold_time(self._encode(condition)), condition.num_frames
        classes = _classes(condition).repeat_interleave(num_frames)
        extras = {"sketch": sketch, "classes": classes}
        count = 2 if self.config.losses.diversity_weight else 1
        noises = torch.randn(count * len(sketch), self.config.generator.noise_channels, device=sketch.device)
        if isinstance(self.generator, LightSketchGenerator):
            images = self.generator.draw(sketch, noises, palette_of(fold_time(batch.window_target)), classes)
            return Output(images.unflatten(0, (-1, num_frames)), extras=extras), None
        images = self.generator(sketch.repeat(count, 1, 1, 1), noises, classes.repeat(count))
        if count == 2:
            (first, second), (one, other) = images.chunk(2), noises.chunk(2)
            if self.config.losses.likeness_of == "nearest":
                first, second = _nearest_first(first, second, fold_time(batch.window_target))
            images, extras = first, {**extras, "second": second, "noise_distance": (one - other).norm(dim=1)}
        return Output(images.unflatten(0, (-1, num_frames)), extras=extras), None

    def phases(self, stage: Stage) -> tuple[Phase, ...]:
        phases = [Phase("generator", (self.generator,), OptimizerSettings(betas=_BETAS))]
        if stage.adversarial == (0.0, 0.0):
            return tuple(phases)
        if self.discriminator is not None:
            phases.insert(0, Phase("discriminator", (self.discriminator,), OptimizerSettings(2.0, _BETAS)))
        if self.features is not None and self.features.heads:
            phases.append(Phase("feature_discriminator", self.features.heads, OptimizerSettings(betas=_BETAS)))
        return tuple(phases)

    def losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        fake, real = fold_time(output.frames), fold_time(batch.window_target)
        if step.stage.adversarial == (0.0, 0.0):
            return {"l1": self.config.losses.l1_weight * F.l1_loss(fake.float(), real)}
        sketch, classes = output.extras["sketch"], output.extras["classes"]
        if self._discriminates_both:
            fake, real, sketch, classes = _both(fake, real, sketch, classes, output)
        if phase.name == "discriminator":
            return self._discriminator_losses(fake.detach(), real, sketch, classes, output)
        if phase.name == "feature_discriminator":
            assert self.features is not None
            network = networks[self.features.network]
            images = self._enlarged(fake).detach(), self._enlarged(real), self._shown(sketch, classes)
            return self.features.discriminator_losses(*images, output, network)
        return self._generator_losses(fake, real, sketch, classes, output, networks)

    def _discriminator_losses(self, fake: Tensor, real: Tensor, sketch: Tensor, classes: Tensor, output: Output) -> Losses:
        weights, settings, discriminator = self.config.losses, self.config.discriminator, self.discriminator
        assert settings is not None
        assert discriminator is not None
        seen = sketch if settings.sees_sketch else None
        objective: Literal["vanilla", "wasserstein"] = "wasserstein" if settings.objective == "wasserstein" else "vanilla"
        real_logits, class_logits = discriminator(real, classes, seen)
        fake_logits, _ = discriminator(fake, classes, seen)
        output.accuracies["discriminator"] = accuracy([fake_logits], [real_logits], objective)
        losses = {
            f"discriminator_{name}": weights.gan_weight
            * adversarial(logits, real=name == "real", learner="discriminator", objective=objective)
            for name, logits in (("real", real_logits), ("fake", fake_logits))
        }
        if class_logits is not None:
            losses["class"] = weights.class_weight * focal_cross_entropy(class_logits, classes, weights.focal_gamma)

        def critic(images: Tensor) -> Tensor:
            """The mean logit of each image."""
            logits, _ = discriminator(images, classes, seen)
            scores: Tensor = logits.mean((1, 2, 3))
            return scores

        if settings.objective == "dragan":
            penalty = dragan_penalty(critic, real, is_one_sided=settings.one_sided_penalty)
            losses["discriminator_penalty"] = weights.gradient_penalty_weight * penalty
        elif settings.objective == "wasserstein":
            losses["discriminator_penalty"] = weights.gradient_penalty_weight * gradient_penalty(critic, real, fake)
        return losses | self._decay(discriminator, "discriminator_decay")

    def _generator_losses(
        self, fake: Tensor, real: Tensor, sketch: Tensor, classes: Tensor, output: Output, networks: Networks
    ) -> Losses:
        weights, settings = self.config.losses, self.config.discriminator
        num_alike = output.frames.shape[0] * output.frames.shape[1]
        losses: Losses = {}
        if self.discriminator is not None and settings is not None:
            objective: Literal["vanilla", "wasserstein"] = "wasserstein" if settings.objective == "wasserstein" else "vanilla"
            logits, class_logits = self.discriminator(fake, classes, sketch if settings.sees_sketch else None)
            losses["gan"] = weights.gan_weight * adversarial(logits, real=True, learner="generator", objective=objective)
            if class_logits is not None and weights.generated_class_weight:
                losses["generated_class"] = weights.generated_class_weight * focal_cross_entropy(class_logits, classes)
        if weights.l1_weight:
            losses["l1"] = weights.l1_weight * F.l1_loss(fake[:num_alike].float(), real[:num_alike])
        if self.features is not None:
            images = self._enlarged(fake), self._enlarged(real), self._shown(sketch, classes)
            found = self.features.generator_losses(*images, output, networks[self.features.network], num_alike=num_alike)
            losses |= {"perceptual" if name == "feature" else name: value for name, value in found.items()}
        if weights.perceptual_network == "vgg19" and weights.perceptual_weight:
            likeness = perceptual(networks["vgg19"], self._enlarged(fake[:num_alike]), self._enlarged(real[:num_alike]))
            losses["perceptual"] = weights.perceptual_weight * likeness
        if "second" in output.extras:
            apart = diversity(fake[:num_alike], output.extras["second"], output.extras["noise_distance"], weights.diversity_cap)
            losses["diversity"] = weights.diversity_weight * apart
        return losses | self._decay(self.generator, "decay")

    @property
    def _discriminates_both(self) -> bool:
        """Whether the discriminators also see the second image of a sketch, which has no real counterpart."""
        return bool(self.config.losses.diversity_weight) and self.config.losses.likeness_of == "nearest"

    def _decay(self, network: torch.nn.Module, name: str) -> Losses:
        weight = self.config.losses.decay_weight
        if not weight:
            return {}
        squares = [value.square().sum() for value in network.parameters() if value.ndim == 4]
        return {name: weight * 0.5 * torch.stack(squares).sum()}

    def _shown(self, sketch: Tensor, classes: Tensor) -> Tensor:
        """Condition of the feature discriminator: the sketch, and the class as a plane of ones."""
        sketch = self._enlarged(sketch)
        if not self.config.num_classes:
            return sketch
        named = F.one_hot(classes, self.config.num_classes).to(sketch.dtype)[:, :, None, None]
        return torch.cat([sketch, named.expand(-1, -1, *sketch.shape[-2:])], 1)

    def _enlarged(self, images: Tensor) -> Tensor:
        size = self.config.losses.perceptual_size
        if size is None or size <= images.shape[-2]:
            return images
        factor = size / images.shape[-2]
        return F.interpolate(images, scale_factor=factor, mode="bilinear", align_corners=False)


def _generator(config: Config) -> SketchGenerator | LightSketchGenerator:
    shape = config.generator
    if shape.network == "light":
        return LightSketchGenerator(
            config.channels_per_frame, config.num_classes, noise_channels=shape.noise_channels, width=shape.width
        )
    return SketchGenerator(
        config.channels_per_frame,
        config.num_classes,
        size=config.size,
        base_channels=shape.base_channels,
        noise_channels=shape.noise_channels,
        encoder_form=shape.encoder_form,
        decoder_form=shape.decoder_form,
        num_convs=shape.num_convs,
        norm=shape.norm,
    )


def _discriminator(config: Config, settings: Discriminator) -> SketchDiscriminator:
    return SketchDiscriminator(
        config.num_classes,
        size=config.size,
        base_channels=settings.base_channels,
        form=settings.form,
        num_convs=settings.num_convs,
        sketch_channels=config.channels_per_frame if settings.sees_sketch else 0,
        is_spectral=settings.objective == "logistic" if settings.spectral_norm is None else settings.spectral_norm,
        is_class_head_spectral=settings.class_head_spectral_norm,
        has_projection=settings.projection,
    )


def _with_palettes_kept(generator: LightSketchGenerator, batches: Iterable[Batch]) -> list[Batch]:
    """Let the generator keep the palettes of the batches; returns a few of them for each class."""
    palettes, classes, few = [], [], []
    for index, batch in enumerate(batches):
        palettes.append(palette_of(batch.target[:, 0])[0].cpu())
        classes.append(int(_classes(batch.condition)[0]))
        few += [batch] if index % 8 == 0 else []
    generator.keep(palettes, classes)
    return few


def _classes(condition: Condition) -> Tensor:
    """Classes, int64 [B]; zeros if there are none."""
    found = condition.tensors.get("class_id")
    return torch.zeros(len(condition.main), dtype=torch.long, device=condition.main.device) if found is None else found


def _nearest_first(first: Tensor, second: Tensor, real: Tensor) -> tuple[Tensor, Tensor]:
    """The two images of every sketch, [N,3,H,W], ordered by the distance of their coarse colors to the real one."""
    with torch.no_grad():
        places = [pooled_to(images.float(), (8, 8)) for images in (first, second, real)]
        distances = [(side - places[2]).abs().mean((1, 2, 3)) for side in places[:2]]
        swapped = (distances[1] < distances[0])[:, None, None, None]
    return torch.where(swapped, second, first), torch.where(swapped, first, second)


def _both(fake: Tensor, real: Tensor, sketch: Tensor, classes: Tensor, output: Output) -> tuple[Tensor, Tensor, Tensor, Tensor]:
    """Fake and real images, sketches and classes, [N,...] each, as [2N,...] if the second images count too."""
    second: Tensor = output.extras["second"]
    return torch.cat([fake, second]), real.repeat(2, 1, 1, 1), sketch.repeat(2, 1, 1, 1), classes.repeat(2)


def _sample(condition: Condition, index: int) -> Condition:
    return condition.map(lambda value: value[index : index + 1])


def build(config: Config, networks: Networks | None = None) -> SketchyGAN:
    """An untrained model.

    Raises:
        ConfigError: no condition is configured.
    """
    config.check_condition()
    return SketchyGAN(config)


def stages(config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
    """A single training, split into stages where the slope of the learning rate or of the share of sketches changes."""
    schedule, curriculum = config.schedule, config.schedule.curriculum
    total = schedule.epochs * steps_per_epoch
    slope, least = schedule.decay_slope, schedule.final_rate_share
    ends = {0.0, 1.0, schedule.l1_only_share, min(1.0, (1 - least) / slope) if slope else 1.0}
    if curriculum is not None:
        ends |= {curriculum.end * part / curriculum.num_pieces for part in range(1, curriculum.num_pieces + 1)}
    places = sorted({round(end * total) for end in ends})
    found = []
    for start, stop in itertools.pairwise(places):
        first, last = (schedule.learning_rate * max(least, 1 - slope * place / total) for place in (start, stop))
        mixture = (
            {} if curriculum is None else {curriculum.source: (curriculum.share(start / total), curriculum.share(stop / total))}
        )
        name = "constant rate" if first == last else "falling rate"
        stage = Stage(name, stop - start, learning_rate=first, final_learning_rate=last, mixture=mixture)
        found.append(
            stage if stop > round(schedule.l1_only_share * total) else replace(stage, name="L1 only", adversarial=(0.0, 0.0))
        )
    return tuple(found)
