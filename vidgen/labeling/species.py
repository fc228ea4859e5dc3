"""The detector takes any animal for any other, with a lower score: a cow passes for a zebra. So the names of species compete."""

from __future__ import annotations

from collections.abc import Callable

from vidgen.labeling.sightings import Sighting

SPECIES = ("bear", "bird", "camel", "cat", "cow", "deer", "dog", "elephant", "giraffe", "goat", "horse", "pig", "sheep", "zebra")
"""No animal is two of these, unlike a vehicle that is both `car` and `truck`."""


def likelier_species(one: Sighting, noun: str, seen: Callable[[str], list[Sighting]]) -> str | None:
    """The species that a sighting looks more like than the one in its name; None if there is none.

    Args:
        noun: of its name, such as `horse` in `brown horse`.
        seen: gives the things of a name in its frame.
    """
    if noun not in SPECIES:
        return None
    readings = [each for species in SPECIES for each in seen(species) if one.is_same(each)]
    best = max([one, *readings], key=lambda each: each.score)
    return None if best is one or best.name == noun else best.name
