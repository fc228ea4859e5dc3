"""Makes a predicted or carelessly drawn label map fit to draw from."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import nearest_filled
from vidgen.streets.roles import NO_CLASS, Role

_HOOD_SHARE = 0.2
"""Of the height. An object that lies entirely within this strip at the bottom is a mislabeled hood."""
_MIN_NEIGHBORS = 2
"""A pixel with fewer neighbors of its class is stray."""
_THING_SIDE_PX = 5
"""An unlabeled area that is at least this thick is a thing, not a gap between two outlines."""


def cleaned(labels: np.ndarray, roles_by_label: np.ndarray) -> np.ndarray:
    """A label map as uint8 without stray pixels. Unlabeled ones join the nearest surface, so that objects keep their outlines."""
    labels = without_stray_pixels(labels.astype(np.uint8))
    roles = cv2.LUT(labels, roles_by_label)
    roles[specks_on_the_hood((roles != Role.GROUND) & (roles != Role.HOOD))] = Role.VOID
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


def with_void_filled(labels: np.ndarray, roles: np.ndarray) -> np.ndarray:
    """Unlabeled things above the ground join a wall or a tree, and all other gaps any surface."""
    is_void = roles == Role.VOID
    if not is_void.any():
        return labels
    is_upright = (roles == Role.WALL) | (roles == Role.FOLIAGE)
    is_ground = roles == Role.GROUND
    first_ground_row = (is_ground | (roles == Role.TRAFFIC)).argmax(axis=0)
    is_above_ground = np.arange(len(labels))[:, None] < first_ground_row
    is_thick = cv2.morphologyEx(is_void.view(np.uint8), cv2.MORPH_OPEN, np.ones((_THING_SIDE_PX, _THING_SIDE_PX), np.uint8)) > 0
    is_thing = is_thick & is_above_ground & is_upright.any()
    labels = nearest_filled(labels, known=is_upright, holes=is_thing)
    return nearest_filled(labels, known=is_upright | is_thing | is_ground | (roles == Role.SKY), holes=is_void & ~is_thing)
