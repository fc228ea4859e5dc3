"""Finds the own hood in the labels as they were given. Planning continues the ground over it, but it must stay dry."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import components
from vidgen.streets.planning.cleaning import specks_on_the_hood
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.world.sight import Legend
from vidgen.streets.roles import UPRIGHT, Role, where_class, where_role

_MIN_WIDTH = 0.25
"""Frame widths."""
_MIN_SPECKLED = 0.25
"""The share of the frames so far in which a pixel of the hood has been a speck."""


class FilmedHood:
    """That of one shot. It is labeled as a hood, as a car, not at all, or, by a segmenter that knows no hood, with specks."""

    def __init__(self, legend: Legend) -> None:
        self._legend = legend
        self._num_frames = 0
        self._speck_counts = np.zeros((), np.int32)

    def step(self, plan: Plan, given: np.ndarray) -> np.ndarray:
        """Return its mask in the next label map."""
        roles = cv2.LUT(given, self._legend.roles)
        paved_over = where_role(roles, Role.TRAFFIC, Role.VOID) & where_role(plan.geometry.roles, Role.GROUND)
        labeled = where_role(roles, Role.HOOD) | _on_lower_edge(paved_over, _MIN_WIDTH)

        specks = specks_on_the_hood(~where_class(given, self._legend.is_road) & ~labeled)
        self._num_frames += 1
        if where_role(roles[specks], *UPRIGHT).any():  # a sidewalk alone may really pass under the car
            self._speck_counts = self._speck_counts + specks
        lasting = self._speck_counts > _MIN_SPECKLED * self._num_frames
        return labeled | _arch_around(_on_lower_edge(lasting)) if lasting.any() else labeled


def _on_lower_edge(mask: np.ndarray, min_width: float = 0.0) -> np.ndarray:
    """Keep the areas of a mask that reach its last row."""
    kept = np.zeros_like(mask)
    for area in components(mask) if mask[-1].any() else ():
        if area.box[3] == len(mask) and area.mask.shape[1] > min_width * mask.shape[1]:
            kept[area.window] |= area.mask
    return kept


def _arch_around(specks: np.ndarray) -> np.ndarray:
    """Complete specks to a convex, symmetric shape; nothing unless they reach the middle of the frame."""
    arch = np.zeros(specks.shape, np.uint8)
    if specks[:, specks.shape[1] // 2].any():
        points = cv2.findNonZero((specks | specks[:, ::-1]).view(np.uint8))
        cv2.fillConvexPoly(arch, cv2.convexHull(points), (1,))
    return arch.view(bool)
