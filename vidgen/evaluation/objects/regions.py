"""Finds the objects of one frame in its instance map, its label map, or both."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from vidgen.media.imaging.areas import values_of
from vidgen.media.imaging.masks import Component, components
from vidgen.media.label_names import family, lineage

MIN_AREA = 0.0005
"""Of the frame; about 10x10 pixels at the size at which objects are looked at."""
MAX_REGIONS = 64
"""The largest of a frame, which bounds the time that noise can take."""
NO_INSTANCE = -1
UNNAMED = "object"


class Region(NamedTuple):
    """What shows of an object, its class, and its id in the instance map. Without an id, it may be several that touch."""

    area: Component
    label: str
    instance: int | None


def find_regions(instances: np.ndarray | None, classes: np.ndarray | None, names: Sequence[str]) -> list[Region]:
    """List the objects of maps [H,W], the largest first; `classes` are indices of `names`, or -1."""
    regions = [] if instances is None else list(_instances(instances, classes, names))
    if classes is not None:
        counted = {region.label for region in regions}
        for index in values_of(classes).tolist():
            if index >= 0 and keeps_its_look(names[index]) and names[index] not in counted:
                areas = components(classes == index, round(MIN_AREA * classes.size))
                regions += [
                    Region(area, names[index], None) for area in areas if not _is_backdrop(area, names[index], classes.shape)
                ]
    return sorted(regions, key=lambda region: -region.area.num_pixels)[:MAX_REGIONS]


def keeps_its_look(name: str) -> bool:
    """Tell whether a class is one of objects: in a street, vehicles, people and signs. Traffic lights are meant to change."""
    kinds = lineage(name)
    return family(name) in ("car", "person", None) or ("sign" in kinds and "traffic light" not in kinds)


def _instances(instances: np.ndarray, classes: np.ndarray | None, names: Sequence[str]) -> Iterator[Region]:
    ids, counts = np.unique(instances[instances != NO_INSTANCE], return_counts=True)
    for instance in ids[counts >= MIN_AREA * instances.size].tolist():
        area = Component.of(instances == instance)
        index = -1 if classes is None else int(np.bincount(classes[area.window][area.mask] + 1).argmax()) - 1
        label = UNNAMED if index < 0 else names[index]
        if keeps_its_look(label) and not _is_backdrop(area, label, instances.shape):
            yield Region(area, label, instance)


def _is_backdrop(area: Component, label: str, size: Sequence[int]) -> bool:
    """Maps give the background any id or name, but it touches three or four sides of the frame."""
    return family(label) is None and bool(np.count_nonzero(area.box == (0, 0, size[1], size[0])) >= 3)
