"""A narrow set of facades. Labels do not tell which one a house has, so a small network learns windows sooner if all are alike."""

import copy

from vidgen.streets.library import Library
from vidgen.streets.library.catalog import Catalog, Picture
from vidgen.streets.planning.world.fronts import HOUSES
from vidgen.streets.planning.world.walls import Wall

_PLAIN_HOUSES = ("house-ahead-0", "house-left-5", "house-left-6")
"""These have rows of dark windows in a light wall. Nothing juts out of them, so they suit both sides of a street."""


class _PlainCatalog(Catalog):
    def pictures_for(self, wall: Wall) -> list[Picture]:
        if self._legend.build_of(wall.label) == HOUSES:
            return [Picture(name) for name in _PLAIN_HOUSES]
        return super().pictures_for(wall)


def with_plain_facades(library: Library) -> Library:
    """Return a copy of a library whose houses all have one of three similar facades."""
    plain = copy.copy(library)
    plain.catalog = _PlainCatalog(library.file, library.class_names)
    return plain
