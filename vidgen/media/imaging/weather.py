"""The kinds of weather, as users spell them."""

import math
from dataclasses import dataclass

from vidgen.errors import ConfigError

KINDS = ("sun", "rain", "fog", "snow")
FALLING = ("rain", "snow")
NO_WEATHER = "none"
USUAL_STRENGTH = 0.7


@dataclass(frozen=True)
class Weather:
    """One of `KINDS`, with a strength from 0 to 1."""

    kind: str
    strength: float = USUAL_STRENGTH

    @classmethod
    def parse(cls, text: str, kinds: tuple[str, ...] = KINDS) -> Weather:
        """Read a kind, which may be followed by a colon and a strength.

        Raises:
            ConfigError: the kind is unknown, or the strength is out of range.

        Example:
            >>> Weather.parse("fog:0.5")
            Weather(kind='fog', strength=0.5)
        """
        kind, colon, number = text.strip().lower().partition(":")
        if kind not in kinds:
            raise ConfigError(f"`weather` {text}: expected {', '.join(kinds[:-1])} or {kinds[-1]}")
        try:
            strength = float(number) if colon else USUAL_STRENGTH
        except ValueError:
            strength = math.nan
        if not 0 <= strength <= 1:
            raise ConfigError(f"`weather` {text}: expected a strength from 0 to 1, such as {kind}:0.5")
        return cls(kind, strength)

    def strength_of(self, kind: str) -> float:
        """Return its strength if it is of this kind, and 0 otherwise."""
        return self.strength if kind == self.kind else 0.0

    def __str__(self) -> str:
        return self.kind if self.strength == USUAL_STRENGTH else f"{self.kind}:{self.strength:g}"
