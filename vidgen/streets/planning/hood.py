"""Finds the own hood where a simulator labels it as a car, also while the car ahead touches it."""

from __future__ import annotations

import numpy as np

from vidgen.imaging.masks import components

_MAX_HEIGHT = 0.3
"""Of the frame."""
_MIN_FLANK = 0.08
"""Frame widths of its outline that must be in view on each side of the middle."""
_MIN_WIDTH = 0.3
"""Of a hood beside the middle, in frame widths."""
_MIN_KEPT = 0.98
"""Share of such a hood that is labeled as a vehicle in every frame."""


class Hood:
    """The hood of one video. Off center, it looks like a car that passes, but it is there from the first frame on, and stays."""

    def __init__(self) -> None:
        self._off_center: np.ndarray | None = None

    def step(self, vehicles: np.ndarray) -> np.ndarray:
        """Return its part of the next mask of vehicles."""
        arch = hood_in(vehicles)
        if self._off_center is None or self._off_center.shape != vehicles.shape:
            self._off_center = _low_hump_in(vehicles & ~arch)
        kept = self._off_center & vehicles
        if np.count_nonzero(kept) < _MIN_KEPT * np.count_nonzero(self._off_center):
            self._off_center = kept = np.zeros_like(vehicles)
        return arch | kept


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
