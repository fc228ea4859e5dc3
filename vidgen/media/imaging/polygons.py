"""The outlines of masks as polygons, int [N,2] of (x, y). Holes are left out."""

from collections.abc import Sequence

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component

_TOLERANCE_PX = 0.75
"""Just enough to turn the steps of a diagonal into a line."""


def polygons_around(mask: np.ndarray) -> list[np.ndarray]:
    """Return a polygon for each part of a mask, along the outer edges of its pixels."""
    part = Component.of(mask)
    doubled = part.mask.repeat(2, axis=0).repeat(2, axis=1)
    polygons = []
    for outline in polygons_through(doubled):
        exact = (outline + 1) // 2
        simple = cv2.approxPolyDP(exact, _TOLERANCE_PX, closed=True).reshape(-1, 2)
        polygons.append(part.box[:2] + (simple if len(simple) > 3 else exact))
    return polygons


def polygons_through(mask: np.ndarray) -> list[np.ndarray]:
    """Return a polygon for each part of a mask, through its outermost pixels; also for parts within another's hole."""
    outlines, links = cv2.findContours(mask.view(np.uint8), cv2.RETR_CCOMP, cv2.CHAIN_APPROX_SIMPLE)
    parents = links.reshape(-1, 4)[:, 3] if outlines else ()
    return [outline.reshape(-1, 2) for outline, parent in zip(outlines, parents, strict=True) if parent < 0]


def joined(polygons: Sequence[np.ndarray]) -> np.ndarray:
    """Make one polygon of several, by bridges without an area between their nearest corners."""
    whole = polygons[0]
    for other in polygons[1:]:
        distances = np.square(whole[:, None] - other).sum(axis=2)
        here, there = np.unravel_index(distances.argmin(), distances.shape)
        whole = np.vstack([whole[: here + 1], other[there:], other[: there + 1], whole[here:]])
    return whole
