"""Configuration of CUT. Does not import torch."""

from typing import Annotated, ClassVar, Literal

from pydantic import Field

from vidgen.errors import ConfigError
from vidgen.models.translators.settings import ConditionalConfig, Count, OnFeatures, ScaleSchedule, Weight
from vidgen.system.config import Settings
from vidgen.types import Input, Pretrained


class Generator(Settings):
    """The shape of the light U-Net."""

    width: Annotated[float, Field(ge=0.25, le=4)] = 1.0
    """Factor for the channels of all levels."""
    num_levels: Annotated[int, Field(ge=2, le=8)] = 4
    """Number of halvings; sides are multiples of 2^num_levels."""


class LossWeights(OnFeatures):
    """Weights of the loss terms."""

    gan_weight: Weight = 0.7
    contrastive_weight: Weight = 1.0
    """Each patch of the result must be recognizable as the same patch of the input. Raise it if objects change or vanish; lower it
    if results look too much like the input."""
    distribution_weight: Weight = 8.0
    """Distance between the distributions of colors and shallow features in results and in real images."""
    steadiness_weight: Weight = 20.0
    """A shifted input must give the shifted result, so that texture moves with its surface in a video."""
    invention_weight: Weight = 60.0
    """Penalty for contrast in places where the input has none. Without it, trees grow in the sky if the real images have more of
    them; lower it to get texture on plain surfaces."""
    num_patches: Count = 256
    """Patches per image and feature map in the contrastive loss."""
    temperature: Annotated[float, Field(gt=0)] = 0.07


class Config(ConditionalConfig):
    """A CUT model."""

    needs_pairs: ClassVar[bool] = False

    kind: Literal["cut"] = "cut"
    generator: Generator = Generator()
    losses: LossWeights | None = Field(default_factory=LossWeights)
    """null in model files that are only for translation."""
    schedule: ScaleSchedule = ScaleSchedule()

    def check_condition(self) -> None:
        """Check that the model reads one image.

        Raises:
            ConfigError: the condition is not one image.
        """
        if (self.condition_channels, self.channels_per_frame) != (3, 3):
            raise ConfigError(
                "data.condition: a CUT model takes one image as input; set one folder in data.condition.pictures, and nothing else"
            )

    def for_use(self) -> Config:
        return self.model_copy(update={"losses": None})


def inputs(config: Config) -> tuple[Input, ...]:
    """The image of every frame."""
    return config.frame_inputs()


def pretrained(config: Config) -> tuple[Pretrained, ...]:
    """The network for the losses."""
    return () if config.losses is None else (Pretrained(config.losses.network, "model.losses"),)
