"""The configuration of vid2vid. `model.generator.kind` chooses the class of its generator's settings. Does not import torch."""

from functools import partial
from typing import Annotated

from pydantic import BeforeValidator, Discriminator, Tag

from vidgen.models.vid2vid.settings.base import (
    BaseConfig,
    Discriminators,
    GeneratorSettings,
    LossWeights,
    PastCorruption,
    Region,
    Schedule,
)
from vidgen.models.vid2vid.settings.compact import CompactSettings
from vidgen.models.vid2vid.settings.custom import CustomSettings
from vidgen.models.vid2vid.settings.earlier import CanvasSettings, DrivingSettings
from vidgen.models.vid2vid.settings.enhancer import EnhancerSettings
from vidgen.models.vid2vid.settings.layered import LayeredSettings
from vidgen.models.vid2vid.settings.migration import kind_of, migrated
from vidgen.models.vid2vid.settings.paired import PairedSettings
from vidgen.models.vid2vid.settings.published import PublishedSettings
from vidgen.models.vid2vid.settings.street_hd import StreetHdSettings
from vidgen.models.vid2vid.settings.textured import TexturedSettings
from vidgen.models.vid2vid.settings.unet import UnetSettings
from vidgen.types import Input, Pretrained

__all__ = ["Config", "Discriminators", "LossWeights", "PastCorruption", "Region", "Schedule", "inputs", "pretrained"]


def _migration(settings: type[GeneratorSettings]) -> BeforeValidator:
    return BeforeValidator(partial(migrated, settings))


AnyGenerator = Annotated[
    Annotated[PublishedSettings, _migration(PublishedSettings), Tag("published")]
    | Annotated[UnetSettings, Tag("unet")]
    | Annotated[CompactSettings, _migration(CompactSettings), Tag("compact")]
    | Annotated[LayeredSettings, _migration(LayeredSettings), Tag("layered")]
    | Annotated[EnhancerSettings, _migration(EnhancerSettings), Tag("enhancer")]
    | Annotated[PairedSettings, Tag("paired")]
    | Annotated[TexturedSettings, Tag("textured")]
    | Annotated[StreetHdSettings, Tag("street-hd")]
    | Annotated[CustomSettings, Tag("custom")]
    | Annotated[CanvasSettings, _migration(CanvasSettings), Tag("canvas")]
    | Annotated[DrivingSettings, _migration(DrivingSettings), Tag("driving")],
    Discriminator(kind_of),
]


class Config(BaseConfig):
    """A vid2vid model."""

    generator: AnyGenerator = PublishedSettings()

    def generator_as[SettingsT: GeneratorSettings](self, kind: type[SettingsT]) -> SettingsT:
        """Return the generator's settings to a caller that knows their class."""
        assert isinstance(self.generator, kind)
        return self.generator


def inputs(config: Config) -> tuple[Input, ...]:
    """Return what the model reads."""
    return config.generator.inputs(config)


def pretrained(config: Config) -> tuple[Pretrained, ...]:
    """Return the pretrained networks that the model needs."""
    return config.generator.pretrained(config)
