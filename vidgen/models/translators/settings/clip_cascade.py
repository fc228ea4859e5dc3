"""Configuration of single-clip generators. Does not import torch."""

import math
from typing import Annotated, Self

from pydantic import Field, model_validator

from vidgen.errors import ConfigError
from vidgen.models.translators.settings import Count, DataFacts, ModelConfig
from vidgen.types import Input, Pretrained, Stage


class SingleClipConfig(ModelConfig):
    """A model of one clip: common settings of pyramid and schedule."""

    kind: str = ""
    size: tuple[Count, Count] | None = None
    """Height and width of the finest scale; by default, those of the data, reduced to max_pixels."""
    max_pixels: Annotated[int, Field(ge=256)] = 96 * 56
    """Approximate limit of the finest scale's area."""
    max_frames: Annotated[int, Field(ge=2, le=1000)] = 120
    """Only so many frames of the clip are learned."""
    num_scales: Annotated[int, Field(ge=1, le=6)] = 2
    """Each scale has twice the sides of the one before. With more, the coarsest sees the whole picture, and replays the clip."""
    channels: Count = 48
    steps_per_scale: Count = 1200
    learning_rate: Annotated[float, Field(gt=0)] = 6e-3
    """It falls to zero during each scale."""
    num_crops: Count = 3
    """Crops per step; they are taken mostly where the clip moves."""
    crop_size: Annotated[int, Field(ge=8, multiple_of=4)] = 20
    crop_frames: Annotated[int, Field(ge=2)] = 8

    @model_validator(mode="after")
    def _fits_its_pyramid(self) -> Self:
        if self.size is not None and any(side % self.size_multiple for side in self.size):
            raise ValueError(f"size: with {self.num_scales} scales, sides must be multiples of {self.size_multiple}")
        return self

    @property
    def size_multiple(self) -> int:
        """What the sides of the finest scale are multiples of."""
        return 2 ** (self.num_scales + 1)

    @property
    def known_size(self) -> tuple[int, int]:
        """The size of the finest scale.

        Raises:
            ConfigError: it is not known yet.
        """
        if self.size is None:
            raise ConfigError("model.size: unknown until the data are read")
        return self.size

    def reduction(self, size: tuple[int, int]) -> int:
        """Return the even factor by which frames of (height, width) are reduced to the finest scale."""
        return 2 * math.ceil(math.sqrt(size[0] * size[1] / self.max_pixels) / 2)

    def reduced_size(self, size: tuple[int, int], factor: int) -> tuple[int, int]:
        """Divide (height, width) by a factor, and round up to a size that the pyramid can have."""
        height, width = (math.ceil(side / factor / self.size_multiple) * self.size_multiple for side in size)
        return height, width

    def following(self, facts: DataFacts) -> Self:
        return self if self.size else self._filled(size=self.reduced_size(facts.size, self.reduction(facts.size)))


def stages(config: SingleClipConfig, steps_per_epoch: int) -> tuple[Stage, ...]:
    """Return one stage per scale, coarsest first. Epochs are not used."""
    return tuple(
        Stage(f"scale {level}", config.steps_per_scale, config.learning_rate, 0.0, num_active_scales=level + 1)
        for level in range(config.num_scales)
    )


def inputs(config: SingleClipConfig) -> tuple[Input, ...]:
    """No inputs except the size."""
    return ()


def pretrained(config: SingleClipConfig) -> tuple[Pretrained, ...]:
    """No pretrained networks."""
    return ()
