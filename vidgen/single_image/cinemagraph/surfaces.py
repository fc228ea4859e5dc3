"""A surface that follows a depth map, but bends only where that is hard to see.

A moving camera shifts each place by its disparity. A plane therefore keeps straight lines straight, and a level surface keeps every
shape. The surface s minimizes

    trust * (s - disparity)^2 + tension * |slope of s|^2 + stiffness * |curvature of s|^2

Source: Terzopoulos, "The Computation of Visible-Surface Representations", PAMI 1988.
"""

from __future__ import annotations

import cv2
import numpy as np

_SLOPES = (np.array([[-1.0, 1.0]]), np.array([[-1.0], [1.0]]))
_CURVATURES = (np.array([[1.0, -2.0, 1.0]]), np.array([[1.0], [-2.0], [1.0]]), np.sqrt(2) * np.array([[1.0, -1.0], [-1.0, 1.0]]))
_MAX_STEPS, _TOLERANCE = 1500, 1e-3
"""The solver stops when the root mean square of its residual is this small."""


def fitted_surface(disparity: np.ndarray, trust: np.ndarray, tension: np.ndarray, stiffness: np.ndarray) -> np.ndarray:
    """Return the surface, float32 [h,w]. All arguments have that shape, and lengths are in cells."""
    terms = [(kernel, _inside(tension, kernel)) for kernel in _SLOPES]
    terms += [(kernel, _inside(stiffness, kernel)) for kernel in _CURVATURES]

    def forces(surface: np.ndarray) -> np.ndarray:
        return sum((_transposed(weight * _filtered(surface, kernel), kernel) for kernel, weight in terms), trust * surface)

    # These are conjugate gradients.
    surface = disparity.astype(np.float64)
    direction = residual = trust * surface - forces(surface)
    error = np.square(residual).sum()
    for _ in range(_MAX_STEPS):
        if error < surface.size * _TOLERANCE**2:
            break
        change = forces(direction)
        step = error / (direction * change).sum()
        surface = surface + step * direction
        residual = residual - step * change
        last_error, error = error, np.square(residual).sum()
        direction = residual + error / last_error * direction
    return surface.astype(np.float32)


def _inside(weights: np.ndarray, kernel: np.ndarray) -> np.ndarray:
    """Return the least weight under a kernel at each place, and 0 where it reaches beyond the grid."""
    window = np.ones(kernel.shape, np.uint8)
    return cv2.erode(weights.astype(np.float64), window, anchor=(0, 0), borderType=cv2.BORDER_CONSTANT, borderValue=(0,))


def _filtered(values: np.ndarray, kernel: np.ndarray) -> np.ndarray:
    return cv2.filter2D(values, -1, kernel, anchor=(0, 0), borderType=cv2.BORDER_CONSTANT)


def _transposed(values: np.ndarray, kernel: np.ndarray) -> np.ndarray:
    """Apply the transpose of `_filtered`."""
    last = kernel.shape[1] - 1, kernel.shape[0] - 1
    return cv2.filter2D(values, -1, np.flip(kernel), anchor=last, borderType=cv2.BORDER_CONSTANT)
