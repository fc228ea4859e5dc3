"""Chooses a few frames, or files, to stand for many."""

from collections.abc import Sequence


def spread_over[Item](items: Sequence[Item], count: int) -> list[Item]:
    """The middles of up to `count` equal parts. The very ends are avoided, since a clip may begin and end in black."""
    count = min(count, len(items))
    return [items[(2 * part + 1) * len(items) // (2 * count)] for part in range(count)]
