"""The classes of a street: those of Cityscapes, and lane markings."""

from vidgen.media import labels

TABLE = labels.named("cityscapes_lanes")
"""Cityscapes' 35 classes with their ids and colors, and `lane marking`. The index of a class is also its id."""


def ids_of(*names: str) -> tuple[int, ...]:
    """The ids of some classes."""
    return tuple(TABLE.names.index(name) for name in names)


EGO_VEHICLE, ROAD, SIDEWALK, SKY, LANE_MARKING = ids_of("ego vehicle", "road", "sidewalk", "sky", "lane marking")

STUFF = ids_of(
    "ego vehicle",
    "road",
    "lane marking",
    "sidewalk",
    "terrain",
    "building",
    "wall",
    "fence",
    "pole",
    "traffic light",
    "traffic sign",
    "vegetation",
    "sky",
)
"""Classes that are not counted."""
VEHICLES = ids_of("car", "truck", "bus")
PEOPLE = ids_of("person", "rider")
CYCLES = ids_of("bicycle", "motorcycle")
FAMILIES = (VEHICLES, PEOPLE, CYCLES)
"""Classes that are counted. Those of a family are easily confused, so an object takes one of them as a whole."""

KNOWN = (*STUFF, *VEHICLES, *PEOPLE, *CYCLES)
"""The classes that the head tells apart, in the order of its channels."""


def channels_of(classes: tuple[int, ...]) -> list[int]:
    """The head's channels for some classes."""
    return [KNOWN.index(label) for label in classes]
