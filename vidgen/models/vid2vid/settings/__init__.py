"""The configuration of vid2vid. `model.generator.kind` chooses the class of its generator's settings. Does not import torch."""

from collections.abc import Mapping
from typing import Annotated, Any, get_args

from pydantic import Discriminator, Tag

from vidgen.models.vid2vid.settings.base import (
    BaseConfig,
    Discriminators,
    GeneratorSettings,
    LossWeights,
    PastCorruption,
    Region,
    Schedule,
)
from vidgen.models.vid2vid.settings.convolutional import Generator
from vidgen.models.vid2vid.settings.custom import CustomSettings
from vidgen.models.vid2vid.settings.paired import PairedSettings
from vidgen.models.vid2vid.settings.street_hd import StreetHdSettings
from vidgen.models.vid2vid.settings.textured import TexturedSettings
from vidgen.types import Input, Pretrained

__all__ = ["Config", "Discriminators", "Generator", "LossWeights", "PastCorruption", "Region", "Schedule", "inputs", "pretrained"]


def _tag_of(generator: Any) -> str:
    """Return the tag of the class that reads some settings. It is their kind, unless several kinds share the class."""
    kind = generator.get("kind", "published") if isinstance(generator, Mapping) else getattr(generator, "kind", "published")
    return "published" if kind in get_args(Generator.model_fields["kind"].annotation) else str(kind)


AnyGenerator = Annotated[
    Annotated[Generator, Tag("published")]  # and compact, enhancer, canvas
    | Annotated[PairedSettings, Tag("paired")]
    | Annotated[TexturedSettings, Tag("textured")]
    | Annotated[StreetHdSettings, Tag("street-hd")]
    | Annotated[CustomSettings, Tag("custom")],
    Discriminator(_tag_of),
]


class Config(BaseConfig):
    """A vid2vid model."""

    generator: AnyGenerator = Generator()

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
