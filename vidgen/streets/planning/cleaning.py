"""Makes a predicted or carelessly drawn label map fit to draw from."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import Component, components, nearest_filled
from vidgen.streets.roles import NO_CLASS, Role, where_class, where_role

_HOOD_SHARE = 0.2
"""Of the height. An object that lies entirely within this strip at the bottom is a mislabeled hood."""
_MIN_NEIGHBORS = 2
"""A pixel with fewer neighbors of its class is stray."""
_THING_SIDE_PX = 5
"""An unlabeled area that is at least this thick is a thing, not a gap between two outlines."""
_THING_ASPECTS = (0.15, 1.6)
"""Width over height of a bin, a hydrant or a box."""


def cleaned(labels: np.ndarray, roles_by_label: np.ndarray) -> np.ndarray:
    """A label map as uint8 without stray pixels. Unlabeled ones join the nearest surface, so that objects keep their outlines."""
    labels = without_stray_pixels(labels.astype(np.uint8))
    roles = cv2.LUT(labels, roles_by_label)
    roles[specks_on_the_hood(~where_role(roles, Role.GROUND, Role.HOOD))] = Role.VOID
    return with_void_filled(labels, roles)


def without_stray_pixels(labels: np.ndarray) -> np.ndarray:
    """Lone pixels take the median of their neighbors, while lines of one pixel stay."""
    shifted = np.lib.stride_tricks.sliding_window_view(np.pad(labels, 1, constant_values=NO_CLASS), labels.shape)
    num_neighbors = sum((one == labels).view(np.uint8) for row in shifted for one in row) - 1
    return np.where(num_neighbors < _MIN_NEIGHBORS, cv2.medianBlur(labels, 3), labels)


def specks_on_the_hood(is_suspect: np.ndarray) -> np.ndarray:
    """The areas of a mask that lie entirely in the strip at the bottom, where segmenters take the hood for something else."""
    top = int((1 - _HOOD_SHARE) * len(is_suspect))
    count, areas = cv2.connectedComponents(is_suspect[top:].view(np.uint8))
    is_enclosed = np.ones(count, bool)
    is_enclosed[0] = is_enclosed[areas[0]] = False
    specks = np.zeros(is_suspect.shape, bool)
    specks[top:] = is_enclosed[areas]
    return specks


def with_road_under(labels: np.ndarray, hood: np.ndarray, bare_ground: np.ndarray) -> np.ndarray:
    """Return a copy of a label map in which the hood has the most common class of the ground."""
    labels = labels.copy()
    if hood.any() and bare_ground.any():
        labels[hood] = cv2.calcHist([labels], [0], bare_ground.view(np.uint8), [256], [0, 256]).argmax()
    return labels


def small_things(labels: np.ndarray, roles_by_label: np.ndarray) -> list[Component]:
    """Find the compact, unlabeled areas that have ground on both sides of their foot."""
    is_void = where_class(labels, roles_by_label == Role.VOID)
    if not is_void.any():
        return []
    height, width = labels.shape
    is_thick = cv2.morphologyEx(is_void.view(np.uint8), cv2.MORPH_OPEN, np.ones((_THING_SIDE_PX, _THING_SIDE_PX), np.uint8)) > 0
    things = []
    for area in components(is_thick):
        left, top, right, bottom = area.box
        beside_foot = labels[bottom - 2, [max(0, left - 2), min(width - 1, right + 1)]]
        is_compact = _THING_ASPECTS[0] < (right - left) / (bottom - top) < _THING_ASPECTS[1] and area.mask.mean() > 0.5
        if is_compact and top < (1 - _HOOD_SHARE) * height and (roles_by_label[beside_foot] == Role.GROUND).all():
            things.append(area)
    return things


def with_void_filled(labels: np.ndarray, roles: np.ndarray) -> np.ndarray:
    """Unlabeled things above the ground join a wall or a tree, and all other gaps any surface."""
    is_void = where_role(roles, Role.VOID)
    if not is_void.any():
        return labels
    is_upright = where_role(roles, Role.WALL, Role.FOLIAGE)
    is_ground = where_role(roles, Role.GROUND)
    first_ground_row = where_role(roles, Role.GROUND, Role.TRAFFIC).argmax(axis=0)
    is_above_ground = np.arange(len(labels))[:, None] < first_ground_row
    is_thick = cv2.morphologyEx(is_void.view(np.uint8), cv2.MORPH_OPEN, np.ones((_THING_SIDE_PX, _THING_SIDE_PX), np.uint8)) > 0
    is_thing = is_thick & is_above_ground & is_upright.any()
    labels = nearest_filled(labels, known=is_upright, holes=is_thing)
    return nearest_filled(labels, known=is_upright | is_thing | is_ground | where_role(roles, Role.SKY), holes=is_void & ~is_thing)
