"""Configuration of semi-parametric synthesis. Does not import torch."""

from collections.abc import Mapping
from typing import Annotated, Literal, Self

from pydantic import Field

from vidgen.errors import ConfigError
from vidgen.models.translators.settings import ConditionalConfig, DataFacts, FeatureSettings, Material, ScaleSchedule, Weight
from vidgen.types import Input, Pretrained


class Config(ConditionalConfig):
    """A model that joins the real segments of a canvas."""

    kind: Literal["sims"] = "sims"
    width: Annotated[float, Field(ge=0.25, le=4)] = 0.5
    """Factor for the channels of the generator."""
    l1_weight: Weight = 10.0
    """Difference from the photo, along the borders of segments."""
    canvas_weight: Weight = 10.0
    """Difference from the canvas everywhere else. Without it, the generator would paint over real detail."""
    features: FeatureSettings | None = None
    """Losses and a discriminator on pretrained features."""
    schedule: ScaleSchedule = ScaleSchedule()

    def following(self, facts: DataFacts) -> Self:
        if not facts.num_labels or facts.condition_channels != 3 or facts.has_instances:
            raise ConfigError("data.condition: a SIMS model reads labels and a canvas (a rendered street), and nothing else")
        return super().following(facts)

    def recipes(self) -> Mapping[Material, str]:
        return {"streets": "sims/street"}

    def for_use(self) -> Config:
        return self.model_copy(update={"features": None})


def inputs(config: Config) -> tuple[Input, ...]:
    """The label map and the canvas."""
    return config.frame_inputs()


def pretrained(config: Config) -> tuple[Pretrained, ...]:
    """The network for feature losses."""
    return () if config.features is None else (Pretrained(config.features.network, "model.features"),)
