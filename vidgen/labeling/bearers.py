"""Faces and license plates are often too small for the detector, but the people and vehicles that bear them are not.

So a bearer tells where to look closer, and one whose face or plate is still not found is worth a warning.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

import numpy as np

from vidgen.imaging.association import associate, box_overlaps
from vidgen.labeling.sightings import Sighting

_BEARERS = {
    r"(human |person's )?(face|head)": ("person",),
    r"(car|licen[cs]e|number|registration) ?plate": ("car", "truck", "bus", "motorcycle"),
}
MIN_BEARER_PIXELS = 64
"""Of the longer side. The face or plate of a smaller one has about ten pixels, which identify nobody."""


def bearers_of(phrase: str) -> tuple[str, ...]:
    """The names of what bears the things of a phrase; none for most phrases."""
    return next((names for pattern, names in _BEARERS.items() if re.fullmatch(pattern, phrase)), ())


def without_part(bearers: Sequence[Sighting], parts: Sequence[Sighting]) -> list[Sighting]:
    """The bearers that hold none of some parts. Each part counts once, for the bearer that fits it most tightly."""
    holds = np.reshape([bearer.holds(part) for bearer in bearers for part in parts], (len(bearers), len(parts)))
    overlaps = box_overlaps(np.array([one.box for one in bearers]), np.array([one.box for one in parts]))
    return [bearers[place] for place in associate(overlaps * holds).lost]
