"""What the names of classes mean, across the tables of public data sets."""

import functools
import re
from collections.abc import Sequence

UNLABELED = "unlabeled"

_SYNONYMS = {
    "sky": "sky other, cloud",
    "building": "building other",
    "tree": "vegetation",
    "road": "street, roadway",
    "sidewalk": "pavement, footpath",
    "lane marking": "road line, road marking, lane line, marking, lane mkgs driv, lane mkgs non driv",
    "crosswalk": "lane marking crosswalk, zebra crossing",
    "ego vehicle": "ego car, ego, car hood, bonnet",
    "pole": "column pole",
    "sign": "traffic sign, road sign, sign symbol, signboard, signage",
    "traffic light": "traffic signal",
    "car": "vehicle, automobile",
    "truck": "truck bus, lorry",
    "train": "on rails, tram",
    "person": "pedestrian, people, human",
    "rider": "cyclist, bicyclist",
    "bicycle": "bike",
    "motorcycle": "motorcycle scooter, motorbike, minibike, motor, scooter",
    UNLABELED: "unlabelled, void, none, undefined",
}
_SUBCLASSES = {
    "building": "house, skyscraper, tower, garage, wall, archway, bridge, tunnel, fence",
    "wall": "wall brick, wall concrete, wall other, wall stone",
    "fence": "guard rail, barrier, railing, temporary barrier, lane divider",
    "tree": "vegetation misc, plant, bush, palm, terrain, mountain, hill",
    "terrain": "grass, field, earth, land, sand, snow",
    "road": "lane marking, parking, ground, road shoulder, rail track, railroad, bike lane, service lane, driveway,"
    " manhole, pothole, catch basin, ego vehicle",
    "parking": "parking slot, parking aisle",
    "lane marking": "crosswalk",
    "ego vehicle": "car mount",
    "sidewalk": "path, curb, curb cut, pedestrian area, traffic island, parking block",
    "pole": "pole group, utility pole, street light, traffic sign frame, traffic cone, traffic device, sign",
    "sign": "traffic light, traffic sign back, stop sign, parking sign, misc text, billboard, banner",
    "car": "suv pickup truck, van, truck, other vehicle, other moving, wheeled slow, license plate",
    "truck": "bus, caravan, trailer",
    "bus": "train",
    "person": "child, person group, cart luggage pram, rider",
    "rider": "motorcyclist, other rider, bicycle",
    "bicycle": "motorcycle",
    UNLABELED: "static, dynamic, other, misc, out of roi, rectification border",
}
"""The classes that each one replaces where they are missing. The ego vehicle's hood hides road, so road is drawn there."""

_PARENTS = {child: name for name, children in _SUBCLASSES.items() for child in children.split(", ")}
_STANDARD = {
    other.replace(" ", ""): name
    for name in (*_SYNONYMS, *_SUBCLASSES, *_PARENTS)
    for other in (name, *_SYNONYMS.get(name, name).split(", "))
}
"""By any spelling in lower case without spaces."""
_QUALIFIER = re.compile(r" - .*| \(.*|:\d+$")
"""The rest of "Lane Marking - Dashed Line", of "Traffic Sign (Front)" and of "Car:12"."""


def standard_name(name: str) -> str:
    """The usual name of a class of streets, however it is spelled; other names in lower-case words.

    Example:
        >>> standard_name("RoadLines"), standard_name("Traffic Sign (Front)"), standard_name("Tea_Pot")
        ('lane marking', 'sign', 'tea pot')
    """
    for part in (name, _QUALIFIER.sub("", name)):
        letters = "".join(_words(part))
        for singular in (letters, letters.removesuffix("s"), letters.removesuffix("es")):
            if singular in _STANDARD:
                return _STANDARD[singular]
    return " ".join(_words(name)) or name


def _words(name: str) -> list[str]:
    return re.findall(r"[^\W_]+", name.casefold())


@functools.lru_cache(maxsize=4096)
def lineage(name: str) -> tuple[str, ...]:
    """The standard name of a class, followed by ever more general classes.

    Example:
        >>> lineage("TrafficLight")
        ('traffic light', 'sign', 'pole')
    """
    standard = standard_name(name)
    return (standard, *lineage(_PARENTS[standard])) if standard in _PARENTS else (standard,)


def family(name: str) -> str | None:
    """The most general class: sky, building, tree, road, sidewalk, pole, car, person or unlabeled; None outside of streets."""
    root = lineage(name)[-1]
    return root if root in _SUBCLASSES or root in _SYNONYMS else None


def is_street(names: Sequence[str]) -> bool:
    """Whether a table has road, sky, and buildings or trees, and mostly classes of streets."""
    families = [family(name) for name in names]
    has_upright = "building" in families or "tree" in families
    return {"road", "sky"} <= set(families) and has_upright and 2 * families.count(None) < len(families) < 256


def nearest_classes(names: Sequence[str], known: Sequence[str]) -> dict[int, int]:
    """For each class of `names` the one of `known` with the same name, or else its closest relative, if it has any.

    The same spelling comes first, then the same standard name, then the closest more general class, then any other relative.

    Example:
        >>> nearest_classes(["cyclist", "sky", "boat"], ["sky", "pedestrian"])
        {0: 1, 1: 0}
    """
    lineages = [set(lineage(name)) for name in known]
    found = {}
    for index, name in enumerate(names):
        own = set(lineage(name))
        relatives = [
            (known[place] != name, len(other - own), len(own - other), place) for place, other in enumerate(lineages) if own & other
        ]
        if relatives:
            found[index] = min(relatives)[-1]
    return found
