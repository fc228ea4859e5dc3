"""Configuration of pix2pix. Does not import torch."""

from collections.abc import Mapping
from typing import Annotated, ClassVar, Literal

from pydantic import Field, model_validator

from vidgen.models.networks.choices import CriticObjective, NormKind
from vidgen.models.translators.settings import ConditionalConfig, Count, FeatureSettings, ScaleSchedule, Weight
from vidgen.system.config import Settings
from vidgen.types import Input, Pretrained


class Generator(Settings):
    """The generator's shape."""

    network: Literal["unet", "resnet", "compact", "light"] = "unet"
    """unet and resnet: the paper's networks. compact: wide layers at a quarter of the size and below, modulated by the condition;
    more detail in the same time on a CPU, no dropout, and only the settings width and num_downsamplings. light: a small U-Net
    with the same settings, for images as the condition."""
    width: Annotated[float, Field(ge=0.25, le=4)] = 1.0
    """Compact and light generators: factor for the channels of all levels."""
    base_channels: Count = 64
    num_downsamplings: Annotated[int, Field(ge=1, le=10)] | None = None
    """8 for the U-Net (images of 256x256; 7 for 128x128), 2 for the ResNet, 4 for the others by default."""
    num_blocks: Count = 9
    """Residual blocks of the ResNet."""
    norm: NormKind = "batch"
    dropout: Annotated[float, Field(ge=0, lt=1)] = 0.5
    """Share of values that dropout zeroes; it is the generator's only noise."""

    @property
    def depth(self) -> int:
        """Number of down-samplings."""
        return self.num_downsamplings or {"unet": 8, "resnet": 2, "compact": 4, "light": 4}[self.network]


class Discriminator(Settings):
    """The discriminator: for patches (70x70 pixels with 3 layers) or single pixels."""

    network: Literal["patch", "pixel"] = "patch"
    base_channels: Count = 64
    num_layers: Count = 3
    norm: NormKind = "batch"
    objective: CriticObjective = "vanilla"
    """Adversarial objective; wasserstein includes a gradient penalty."""


class LossWeights(Settings):
    """Weights of the loss terms; the defaults are the published ones."""

    gan_weight: Weight = 1.0
    l1_weight: Weight = 100.0
    gradient_penalty_weight: Weight = 10.0
    """For the wasserstein objective."""


class Config(ConditionalConfig):
    """A pix2pix model."""

    renamed: ClassVar[Mapping[str, str]] = {"statistics_at_test": "batch_norm_at_test"}

    kind: Literal["pix2pix"] = "pix2pix"
    generator: Generator = Generator()
    discriminator: Discriminator | None = Discriminator()
    """null for none."""
    losses: LossWeights = LossWeights()
    features: FeatureSettings | None = None
    """Losses and a discriminator on pretrained features; none in the original."""
    schedule: ScaleSchedule = ScaleSchedule()
    batch_norm_at_test: Literal["batch", "running"] = "batch"
    """Statistics of batch norm at inference: of the image, as published, or averages from training."""
    dropout_at_test: bool = True
    """Use dropout at inference, as published; results then depend on the seed."""

    @property
    def has_noise(self) -> bool:
        """Whether results depend on a seed."""
        return self.dropout_at_test and self.generator.dropout > 0 and self.generator.network in ("unet", "resnet")

    @model_validator(mode="after")
    def _consistent(self) -> Config:
        if self.generator.network == "compact" and not 3 <= self.generator.depth <= 6:
            raise ValueError("generator.num_downsamplings: must be 3 to 6 for the compact generator")
        if self.generator.network == "light" and self.generator.depth > 8:
            raise ValueError("generator.num_downsamplings: must be at most 8 for the light generator")
        return self

    def for_use(self) -> Config:
        return self.model_copy(update={"discriminator": None, "features": None})


def inputs(config: Config) -> tuple[Input, ...]:
    """The inputs of every frame and, at inference, the seed of the dropout."""
    noise = (Input("noise", "noise", 1, per_frame=False, when="use"),) if config.has_noise else ()
    return (*config.frame_inputs(), *noise)


def pretrained(config: Config) -> tuple[Pretrained, ...]:
    """The network for feature losses."""
    return () if config.features is None else (Pretrained(config.features.network, "model.features"),)
