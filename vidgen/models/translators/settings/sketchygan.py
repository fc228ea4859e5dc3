"""Configuration of SketchyGAN. Does not import torch."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal

from pydantic import Field, field_validator, model_validator

from vidgen.errors import ConfigError
from vidgen.models.networks.choices import Form, NormKind
from vidgen.models.networks.feature_maps import LITE0, FeatureNetwork, default_network
from vidgen.models.translators.settings import ConditionalConfig, Count, DataFacts, Weight
from vidgen.system.config import Settings
from vidgen.types import Input, Pretrained

if TYPE_CHECKING:
    from vidgen.models.networks.feature_adversary import FeatureWeights


class Generator(Settings):
    """The generator's shape."""

    network: Literal["masked_residual", "light"] = "masked_residual"
    """masked_residual: the paper's. light: a U-Net that learns larger images in minutes on a CPU; its noise selects the colors of
    one of noise_channels training photos per class, and its only other setting is width."""
    width: Annotated[float, Field(ge=0.25, le=4)] = 1.0
    """Light generator: factor for the channels of all levels."""
    base_channels: Count = 64
    noise_channels: Count = 256
    encoder_form: Form = "paper"
    """How encoder units mix features and sketch: paper, gru, stretched, image, or residual (no masks)."""
    decoder_form: Form = "paper"
    """The same for decoder units."""
    num_convs: Count = 1
    """Convolutions per unit for its candidate features."""
    norm: NormKind = "batch"
    """Statistics of the normalization; its scales and offsets are per class."""


class Discriminator(Settings):
    """The discriminator's shape and objective."""

    base_channels: Count = 64
    form: Form = "paper"
    num_convs: Count = 1
    objective: Literal["dragan", "logistic", "wasserstein"] = "dragan"
    """dragan, as in the paper: logistic with a gradient penalty around real images. logistic, as released: no penalty, but
    spectral normalization. wasserstein: with a penalty between real and generated images."""
    spectral_norm: bool | None = None
    """Spectral normalization of all convolutions; on by default for the logistic objective."""
    class_head_spectral_norm: bool = False
    """Spectral normalization of the class head too, as released; it learns more slowly."""
    one_sided_penalty: bool = False
    """dragan: only penalize gradients above 1, as released."""
    sees_sketch: bool = False
    """Show the sketch to the discriminator as well."""
    projection: bool = False
    """Use a projection discriminator instead of a class head."""


class LossWeights(Settings):
    """Weights of the loss terms; the defaults are the release's totals."""

    earlier_defaults: ClassVar[Mapping[str, Any]] = {"perceptual_network": LITE0}

    gan_weight: Weight = 1.0
    gradient_penalty_weight: Weight = 10.0
    class_weight: Weight = 1.0
    """Classification of real images, for the discriminator."""
    generated_class_weight: Weight = 0.5
    """Classification of generated images, for the generator."""
    focal_gamma: Weight = 2.0
    """Focal loss exponent of the discriminator's classification, which emphasizes uncertain images; 0 for plain cross entropy."""
    l1_weight: Weight = 10.0
    perceptual_weight: Weight = 3.0
    """Feature difference between the generated and the real image."""
    perceptual_network: Literal["efficientnet_lite0", "resnet18", "vgg19"] = Field(default_factory=default_network)
    """resnet18 by default; the authors used Inception-V4. With vgg19, the other feature losses use efficientnet_lite0."""
    perceptual_size: Annotated[int, Field(ge=32)] | None = None
    """Enlarge images to this height for the network; unchanged by default."""
    texture_weight: Weight = 0.0
    """Difference of the local deviation of shallow features: the same amount of fine structure, but not pixel by
    pixel."""
    feature_gan_weight: Weight = 0.0
    """A second discriminator, on pretrained features."""
    feature_head_strides: tuple[Literal[4, 8, 16, 32], ...] = Field(default=(4, 8), min_length=1)
    """Strides of the features that it sees; larger ones see whole objects."""
    diversity_weight: Weight = 10.0
    """Pushes results for different noise apart: their difference divided by that of the noise."""
    diversity_cap: Annotated[float, Field(gt=0, le=2)] | None = None
    """Mean difference (of images in -1..1) above which there is no further gain; none as published."""
    likeness_of: Literal["first", "nearest"] = "first"
    """With diversity, which of a sketch's two images is compared with the real one: the first, as published, or the one with the
    closer colors, so that other noise may yield another photo (the variety loss of Gupta et al., CVPR 2018)."""
    decay_weight: Weight = 0.0
    """Half the sum of the squared weights of convolutions; 1e-5 in the release."""

    @property
    def feature_network(self) -> FeatureNetwork:
        """The network of the texture loss and of the second discriminator."""
        return LITE0 if self.perceptual_network == "vgg19" else self.perceptual_network

    def features(self) -> FeatureWeights:
        """Weights of the losses on the `feature_network`."""
        from vidgen.models.networks.feature_adversary import FeatureWeights  # needs torch

        likeness = self.perceptual_weight if self.perceptual_network != "vgg19" else 0.0
        return FeatureWeights(likeness, self.texture_weight, self.feature_gan_weight)

    @property
    def feature_setting(self) -> str | None:
        """The setting that requires the `feature_network`."""
        weights = self.features()
        named = {"perceptual_weight": weights.likeness, "texture_weight": weights.texture, "feature_gan_weight": weights.gan}
        return next((name for name, weight in named.items() if weight), None)


class Curriculum(Settings):
    """Transition from edge maps to sketches in training: the share of samples from one of `data.sources`.

    The share is first + min(last - first, span t^exponent) after a fraction t of the training. The paper: 0.1 to 0.9 with a span
    of 1, so that it ends at t = 0.8. The release: 0.2 to 0.8 with a span of 0.6.
    """

    source: str = "sketches"
    """A name in `data.sources`."""
    first: Annotated[float, Field(ge=0, le=1)] = 0.1
    last: Annotated[float, Field(ge=0, le=1)] = 0.9
    span: Annotated[float, Field(gt=0, le=1)] = 1.0
    exponent: Annotated[float, Field(gt=0)] = 1.0

    @property
    def end(self) -> float:
        """The fraction of the training after which the share is constant."""
        return float(min(1.0, (max(0.0, self.last - self.first) / self.span) ** (1 / self.exponent)))

    @property
    def num_pieces(self) -> int:
        """Number of line segments that approximate the curve to within a thousandth."""
        return 1 if self.exponent == 1 else 16

    def share(self, part: float) -> float:
        """Share of samples after a fraction 0..1 of the training."""
        return float(self.first + min(max(0.0, self.last - self.first), self.span * part**self.exponent))


class Schedule(Settings):
    """The schedule; an epoch is one pass over the data unless `train.steps_per_epoch` says otherwise."""

    epochs: Count = 100
    learning_rate: Annotated[float, Field(gt=0)] = 1e-4
    """Learning rate of the generator; the discriminator's is twice as high."""
    final_rate_share: Annotated[float, Field(ge=0, le=1)] = 0.2
    """Final share of the learning rate."""
    decay_slope: Annotated[float, Field(ge=0)] = 0.9
    """Share by which the rate falls over the whole training, until it reaches the final share; 0 keeps it constant."""
    l1_only_share: Annotated[float, Field(ge=0, lt=1)] = 0.0
    """Share of the steps, at the start, without discriminators and features; they teach the layout in a fraction of the time."""
    curriculum: Curriculum | None = None
    """Transition from edge maps to sketches; by default all samples come from the first source."""


class Config(ConditionalConfig):
    """A SketchyGAN model."""

    kind: Literal["sketchygan"] = "sketchygan"
    num_classes: Annotated[int, Field(ge=0)] = 0
    """Classes of images, from the folders of the data; 0 for none."""
    image_size: Annotated[int, Field(ge=16, le=1024)] | None = None
    """Height and width in training, a power of two that determines the depth; by default the largest that fits the data."""
    generator: Generator = Generator()
    discriminator: Discriminator | None = Discriminator()
    """null for none."""
    losses: LossWeights = Field(default_factory=LossWeights)
    schedule: Schedule = Schedule()

    @field_validator("image_size")
    @classmethod
    def _power_of_two(cls, value: int | None) -> int | None:
        if value is not None and value & (value - 1):
            raise ValueError(f"{value} is not a power of two, such as 32, 64, 128 or 256")
        return value

    @model_validator(mode="after")
    def _varies(self) -> Config:
        if self.generator.network == "light" and self.losses.diversity_weight:
            raise ValueError(
                "losses.diversity_weight: must be 0 for the light generator, which gets its diversity from color palettes instead"
            )
        return self

    def for_use(self) -> Config:
        losses = self.losses.model_copy(update={"perceptual_weight": 0.0, "texture_weight": 0.0, "feature_gan_weight": 0.0})
        return self.model_copy(update={"discriminator": None, "losses": losses})

    def following(self, facts: DataFacts) -> Config:
        size = self.image_size or max(16, 1 << min(facts.size).bit_length() - 1)
        return super().following(facts)._filled(num_classes=facts.num_classes).model_copy(update={"image_size": size})

    @property
    def size(self) -> int:
        """The height and width that determine the depth.

        Raises:
            ConfigError: the data have not been read yet.
        """
        if self.image_size is None:
            raise ConfigError("model.image_size: unknown until the data are read")
        return self.image_size


def inputs(config: Config) -> tuple[Input, ...]:
    """A sketch for every frame, the class, and the noise seed at inference."""
    named = (Input("class_id", "class_id", config.num_classes, per_frame=False),) if config.num_classes else ()
    return (*config.frame_inputs(), *named, Input("noise", "noise", 1, per_frame=False, when="use"))


def pretrained(config: Config) -> tuple[Pretrained, ...]:
    """The networks for the feature losses."""
    weights, needed = config.losses, []
    if weights.feature_setting is not None:
        needed.append(Pretrained(weights.feature_network, f"model.losses.{weights.feature_setting}"))
    if weights.perceptual_network == "vgg19" and weights.perceptual_weight:
        needed.append(Pretrained("vgg19", "model.losses.perceptual_weight"))
    return tuple(needed)
