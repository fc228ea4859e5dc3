"""Divides the pixels of a class by an instance map, which may be predicted and need not match the labels."""

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component, components, distance_to, nearest_filled
from vidgen.media.label_roles import OBJECTS, where_role

_SQUARE = np.ones((3, 3), np.uint8)
_MAX_RIM = 0.008
_MIN_RIM_PX = 2
"""Frame widths, and further pixels, by which a class may reach beyond its instance."""
_PROBE_STRIDE_PX = 8
_MAX_INSTANCES = 200
"""Of one class in a frame. A map with more is noise, not objects."""
_MIN_PART = 0.15
"""A part of an instance with less than this share of its largest part is stray."""


@dataclass(frozen=True, eq=False)
class Instance(Component):
    """An area with its id in the instance map."""

    number: int


def narrowed(ids: np.ndarray) -> np.ndarray:
    """Return an instance map in a type that OpenCV takes, of 16 bits if possible."""
    return ids.astype(np.uint16 if 0 <= ids.min() <= ids.max() < 2**16 else np.int32, copy=False)


def instances_in(mask: np.ndarray, ids: np.ndarray, roles: np.ndarray) -> list[Instance]:
    """Return the instances within a mask. Slivers, and rims with the id of the scenery, join the nearest one."""
    whole = Component.of(mask)
    if not whole.mask.size:
        return []
    some = np.s_[::_PROBE_STRIDE_PX, ::_PROBE_STRIDE_PX]
    in_scenery = ids[some][~where_role(roles[some], *OBJECTS)]
    ids = ids[whole.window]
    is_inner = whole.mask & (cv2.morphologyEx(ids.astype(np.float32), cv2.MORPH_GRADIENT, _SQUARE) == 0)
    candidates, counts = np.unique(ids[is_inner], return_counts=True)
    if len(candidates) > _MAX_INSTANCES:
        return []
    objects = candidates[counts > _PROBE_STRIDE_PX**2 * ((in_scenery == candidates[:, None]).sum(axis=1) - 1)]
    if not len(objects):
        return []
    is_known = is_inner & np.isin(ids, objects)
    is_near = whole.mask & (distance_to(is_known) <= _MIN_RIM_PX + _MAX_RIM * mask.shape[1])
    ids = nearest_filled(ids, is_known, holes=is_near & ~is_known)
    areas = shift([without_strays(is_near & (ids == one)) for one in objects], whole.box)
    return [Instance(area.box, area.mask, int(number)) for area, number in zip(areas, objects, strict=True)]


def sparse_components(mask: np.ndarray, min_pixels: int = 1) -> list[Component]:
    """Find the areas of a mostly empty mask by their outlines, which is faster than `components`. An area includes its islands."""
    areas = []
    for contour in cv2.findContours(mask.view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)[0][::-1]:
        left, top, width, height = cv2.boundingRect(contour)
        if width * height >= min_pixels:
            inside = cv2.drawContours(np.zeros((height, width), np.uint8), [contour], 0, (1,), cv2.FILLED, offset=(-left, -top))
            own = inside.view(bool) & mask[top : top + height, left : left + width]
            areas.append(Component(np.array([left, top, left + width, top + height]), own))
    return [area for area in areas if area.num_pixels >= min_pixels]


def without_strays(mask: np.ndarray) -> Component:
    """Return a mask as one area, without the parts that are much smaller than its largest."""
    parts = components(mask)
    if len(parts) == 1:
        return parts[0]
    kept = np.zeros_like(mask)
    largest = max((part.num_pixels for part in parts), default=0)
    for part in parts:
        kept[part.window] |= part.mask & (part.num_pixels >= _MIN_PART * largest)
    return Component.of(kept)


def shift(areas: list[Component], corner_px: np.ndarray) -> list[Component]:
    """Move areas of a window into the frame; the window begins at the first two numbers of `corner_px`."""
    return [Component(area.box + corner_px[[0, 1, 0, 1]], area.mask) for area in areas]
