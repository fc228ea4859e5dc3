"""The detector takes any animal for any other, with a lower score: a cow passes for a zebra. So the names of species compete."""

from collections.abc import Callable

from vidgen.labeling.detections import FrameDetection

SPECIES = ("bear", "bird", "camel", "cat", "cow", "deer", "dog", "elephant", "giraffe", "goat", "horse", "pig", "sheep", "zebra")
"""No animal is two of these, unlike a vehicle that is both `car` and `truck`."""
_MIN_SHARE = 0.6
"""Of the best species' score. From some angles a cow scores slightly higher as something else, and it must not be passed over."""


def likelier_species(one: FrameDetection, noun: str, seen: Callable[[str], list[FrameDetection]]) -> str | None:
    """The species that a detection looks far more like than the one in its name; None if there is none.

    Args:
        noun: of its name, such as `horse` in `brown horse`.
        seen: gives the things of a name in its frame.
    """
    if noun not in SPECIES:
        return None
    readings = [each for species in SPECIES for each in seen(species) if one.is_same(each)]
    own_score = max(each.score for each in (one, *readings) if each is one or each.name == noun)
    best = max([one, *readings], key=lambda each: each.score)
    return best.name if own_score < _MIN_SHARE * best.score else None
