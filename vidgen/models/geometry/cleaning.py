"""Makes a predicted or carelessly drawn label map fit to draw from."""

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component, nearest_filled
from vidgen.media.label_roles import NO_CLASS, Role, where_class, where_role
from vidgen.models.geometry.instances import sparse_components

_HOOD_SHARE = 0.2
"""Of the height. An object that lies entirely within this strip at the bottom is a mislabeled hood."""
_MIN_NEIGHBORS = 2
"""A pixel with fewer neighbors of its class is stray."""
_MAX_ISLAND = 0.012
"""Frame widths. A wall or a plant amid the ground with less area than a square of this side comes from compression."""
_FILL_WIDTH_PX = 480
"""Gaps are filled at no less than this width."""
_THING_SIDE_PX = 5
"""An unlabeled area that is at least this thick is a thing, not a gap between two outlines."""
_THING_ASPECTS = (0.15, 1.6)
"""Width over height of a bin, a hydrant or a box."""


def cleaned(labels: np.ndarray, roles_by_label: np.ndarray) -> np.ndarray:
    """A label map as uint8 without stray pixels. Unlabeled ones join the nearest surface, so that objects keep their outlines."""
    labels = without_stray_pixels(labels.astype(np.uint8))
    roles = cv2.LUT(labels, roles_by_label)
    is_above_ground = ~where_role(roles, Role.GROUND, Role.HOOD)
    roles[specks_on_the_hood(is_above_ground)] = Role.VOID
    for island in sparse_components(is_above_ground):
        if island.num_pixels < (_MAX_ISLAND * labels.shape[1]) ** 2:
            roles[island.window][island.mask & where_role(roles[island.window], Role.WALL, Role.FOLIAGE, Role.SKY)] = Role.VOID
    return with_void_filled(labels, roles)


def without_stray_pixels(labels: np.ndarray) -> np.ndarray:
    """Lone pixels take the median of their neighbors, while lines of one pixel stay."""
    shifted = np.lib.stride_tricks.sliding_window_view(np.pad(labels, 1, constant_values=NO_CLASS), labels.shape)
    num_neighbors = sum((one == labels).view(np.uint8) for row in shifted for one in row) - 1
    return cv2.copyTo(labels, np.greater_equal(num_neighbors, _MIN_NEIGHBORS).view(np.uint8), cv2.medianBlur(labels, 3))


def specks_on_the_hood(is_suspect: np.ndarray) -> np.ndarray:
    """The areas of a mask that lie entirely in the strip at the bottom, where segmenters take the hood for something else."""
    top = int((1 - _HOOD_SHARE) * len(is_suspect))
    specks = np.zeros(is_suspect.shape, bool)
    for area in sparse_components(is_suspect[top:]):
        if area.box[1] > 0:
            specks[top:][area.window] |= area.mask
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
    for area in sparse_components(is_thick):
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
    is_thick = cv2.morphologyEx(is_void.view(np.uint8), cv2.MORPH_OPEN, np.ones((_THING_SIDE_PX, _THING_SIDE_PX), np.uint8))
    stride = max(1, labels.shape[1] // _FILL_WIDTH_PX)
    coarse, roles, is_thick = (values[::stride, ::stride].copy() for values in (labels, roles, is_thick))
    is_upright = where_role(roles, Role.WALL, Role.FOLIAGE)
    first_ground_row = where_role(roles, Role.GROUND, Role.TRAFFIC).argmax(axis=0)
    is_thing = is_thick.view(bool) & (np.arange(len(roles))[:, None] < first_ground_row) & is_upright.any()
    coarse = nearest_filled(coarse, known=is_upright, holes=is_thing)
    coarse = nearest_filled(coarse, known=is_upright | is_thing | where_role(roles, Role.GROUND, Role.SKY))
    fill = cv2.resize(coarse, None, fx=stride, fy=stride, interpolation=cv2.INTER_NEAREST)[: len(labels), : labels.shape[1]]
    return cv2.copyTo(fill, is_void.view(np.uint8), labels.copy())
