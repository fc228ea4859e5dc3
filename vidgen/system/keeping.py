"""The option `keep`, which names what a result keeps of its footage. Imports no library, since the command line needs it."""

from collections.abc import Sequence

from vidgen.errors import ConfigError

DEPTH, COLOR, ALPHA = EVERYTHING = ("depth", "color", "alpha")


def parse_keep(given: str | Sequence[str]) -> tuple[str, ...]:
    """List each name once. Several may be joined by commas.

    Raises:
        ConfigError: a name is unknown.
    """
    names = [name.strip() for entry in ([given] if isinstance(given, str) else given) for name in entry.split(",")]
    if unknown := [name for name in names if name not in EVERYTHING]:
        raise ConfigError(f"`keep` {unknown[0]!r}: expected depth, color or alpha")
    return tuple(name for name in EVERYTHING if name in names)
