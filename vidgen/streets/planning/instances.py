"""Divides the pixels of a class by an instance map, which may be predicted and need not match the labels."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.imaging.masks import Component, components, distance_to, nearest_filled

_SQUARE = np.ones((3, 3), np.uint8)
_MAX_RIM, _MIN_RIM_PX = 0.008, 2
"""Frame widths, and further pixels, by which a class may reach beyond its instance."""
_PROBE_STRIDE_PX = 8
_MAX_INSTANCES = 200
"""Of one class in a frame. A map with more is noise, not objects."""
_MIN_PART = 0.15
"""A part of an instance with less than this share of its largest part is stray."""


@dataclass(frozen=True, eq=False)
class Instance(Component):
    """An area with its id in the instance map, if it comes from one."""

    number: int | None


def instances_in(mask: np.ndarray, ids: np.ndarray, scenery: np.ndarray) -> list[Instance]:
    """Return the instances within a mask. Slivers, and rims with the id of the `scenery`, join the nearest one."""
    whole = Component.of(mask)
    if not whole.mask.size:
        return []
    some = np.s_[::_PROBE_STRIDE_PX, ::_PROBE_STRIDE_PX]
    in_scenery = ids[some][scenery[some]]
    ids = ids[whole.window]
    is_inner = whole.mask & (cv2.morphologyEx(ids.astype(np.float32), cv2.MORPH_GRADIENT, _SQUARE) == 0)
    candidates, counts = np.unique(ids[is_inner], return_counts=True)
    if len(candidates) > _MAX_INSTANCES:
        return []
    objects = candidates[counts > _PROBE_STRIDE_PX**2 * ((in_scenery == candidates[:, None]).sum(axis=1) - 1)]
    is_known = is_inner & np.isin(ids, objects)
    is_near = whole.mask & (distance_to(is_known) <= _MIN_RIM_PX + _MAX_RIM * mask.shape[1])
    ids = nearest_filled(ids, is_known, holes=is_near & ~is_known)
    areas = shift([without_strays(is_near & (ids == one)) for one in objects], whole.box)
    return [Instance(area.box, area.mask, int(number)) for area, number in zip(areas, objects, strict=True)]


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
    return [Component(area.box + np.tile(corner_px[:2], 2), area.mask) for area in areas]
