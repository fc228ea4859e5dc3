"""Finds the own hood where a simulator labels it as a car, also while the car ahead touches it."""

from __future__ import annotations

import numpy as np

_MAX_HEIGHT = 0.3
"""Of the frame."""
_MIN_FLANK = 0.08
"""Frame widths of its outline that must be in view on each side of the middle."""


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
