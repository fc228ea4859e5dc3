"""The settings of a generator whose code belongs to the user."""

from typing import Literal

from vidgen.models.translators.settings import Count
from vidgen.models.vid2vid.settings.base import GeneratorSettings


class CustomSettings(GeneratorSettings):
    """A module of your own in `vidgen.nn.SequentialGenerator`. Its file holds the weights, but no code."""

    kind: Literal["custom"] = "custom"
    name: str = ""
    """The name of the module's class, for messages."""
    size_multiple: Count = 1
    """The number that heights and widths must be multiples of."""
