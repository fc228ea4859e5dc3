"""Finds the own hood in label maps. Planning continues the ground over it, and in a filmed frame it stays dry.

A simulator labels it as a car, which the car ahead may touch. A data set gives it a class of its own, or none. A segmenter that
knows no hood fills it with specks.
"""

import cv2
import numpy as np

from vidgen.media.imaging.masks import components
from vidgen.media.label_roles import UPRIGHT, Role, where_role
from vidgen.models.geometry.cleaning import specks_on_the_hood

_MAX_HEIGHT = 0.3
"""Of the frame."""
_MIN_FLANK = 0.08
"""Frame widths of its outline that must be in view on each side of the middle."""
_MIN_WIDTH = 0.3
"""Of a hood beside the middle, in frame widths."""
_MIN_KEPT = 0.98
"""Share of such a hood that is labeled as a vehicle in every frame."""
_MIN_SPECKLED = 0.25
"""The share of the frames so far in which a pixel of the hood has been a speck."""


class Hood:
    """The hood of one video. Off center, it looks like a car that passes, but it is there from the first frame on, and stays."""

    def __init__(self) -> None:
        self._off_center: np.ndarray | None = None
        self._num_frames = 0
        self._speck_counts = np.zeros((), np.int32)

    def step(self, vehicles: np.ndarray) -> np.ndarray:
        """Return its part of the next mask of vehicles."""
        arch = hood_in(vehicles)
        if self._off_center is None or self._off_center.shape != vehicles.shape:
            self._off_center = _low_hump_in(vehicles & ~arch)
        kept = self._off_center & vehicles
        if np.count_nonzero(kept) < _MIN_KEPT * np.count_nonzero(self._off_center):
            self._off_center = kept = np.zeros_like(vehicles)
        return arch | kept

    def step_whole(self, roles: np.ndarray, vehicles: np.ndarray, road: np.ndarray) -> np.ndarray:
        """Return all of it in the next label map, whatever its label; this takes the place of `step`."""
        unlabeled = where_role(roles, Role.VOID)
        unlabeled[: round((1 - _MAX_HEIGHT) * len(roles))] = False
        labeled = where_role(roles, Role.HOOD) | self.step(vehicles) | _on_lower_edge(unlabeled, _MIN_WIDTH)

        specks = specks_on_the_hood(~road & ~labeled)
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


def _low_hump_in(vehicles: np.ndarray) -> np.ndarray:
    """Return the wide area on the frame's lower edge that stays in its lower half, and is highest between its ends."""
    height, width = vehicles.shape
    for area in components(vehicles):
        _, top, _, bottom = area.box
        is_low = top > height / 2 and bottom == height and area.mask[-1].sum() > _MIN_WIDTH * width
        if is_low and not area.mask[0, [0, -1]].any():
            return area.in_frame(vehicles.shape)
    return np.zeros_like(vehicles)


def hood_in(vehicles: np.ndarray) -> np.ndarray:
    """Return the low, wide arch of a mask that stands on the middle of the frame's lower edge; empty if there is none."""
    height, width = vehicles.shape
    hood = np.zeros_like(vehicles)
    if not vehicles[-1, width // 2]:
        return hood
    rise_px = np.logical_and.accumulate(vehicles[::-1], axis=0).sum(axis=0)
    runs = np.cumsum(rise_px == 0)
    columns = np.flatnonzero((rise_px > 0) & (runs == runs[width // 2]))
    clear = columns[rise_px[columns] < _MAX_HEIGHT * height]
    if min(np.count_nonzero(clear < width / 2), np.count_nonzero(clear > width / 2)) < max(2, _MIN_FLANK * width):
        return hood
    arch_px = np.polynomial.Polynomial.fit(clear, rise_px[clear], 2)(np.arange(width)).clip(max=_MAX_HEIGHT * height)
    arch_px[clear] = rise_px[clear]
    hood[:, columns] = np.arange(height)[::-1, None] < arch_px[columns]
    return hood & vehicles
