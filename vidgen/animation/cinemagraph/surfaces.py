"""A surface that follows a depth map, but bends only where that is hard to see.

A moving camera shifts each place by its disparity. A line therefore stays straight if its disparity changes steadily along it,
and a level surface keeps every shape. The surface s minimizes

    trust * (s - disparity)^2 + tension * |slope of s|^2 + stiffness * |curvature of s|^2 + the bending and leaning of lines

Sources: Terzopoulos, "The Computation of Visible-Surface Representations", PAMI 1988; Chang and Chuang,
"A Line-Structure-Preserving Approach to Image Resizing", CVPR 2012.
"""

import itertools
from collections.abc import Sequence

import numpy as np
import torch

from vidgen.animation.cinemagraph.straight_lines import Line

_SLOPES = (np.array([[-1.0, 1.0]]), np.array([[-1.0], [1.0]]))
_CURVATURES = (np.array([[1.0, -2.0, 1.0]]), np.array([[1.0], [-2.0], [1.0]]), np.sqrt(2) * np.array([[1.0, -1.0], [-1.0, 1.0]]))
_BENDING_WEIGHT, _LEANING_WEIGHT = 1000.0, 10.0
"""Of each point of a line, against a trust of 1. A pole that bends is seen at once, and one that leans a little is not."""


def fitted_surface(
    disparity: np.ndarray, trust: np.ndarray, tension: np.ndarray, stiffness: np.ndarray, lines: Sequence[Line] = ()
) -> np.ndarray:
    """Return the surface, float32 [h,w]. The four maps have that shape, and all lengths and places are in its cells.

    The normal equations are solved as a dense matrix, which suits a few thousand cells.
    """
    matrix = np.diag(trust.ravel().astype(np.float64))
    for weights, kernels in ((tension, _SLOPES), (stiffness, _CURVATURES)):
        for kernel in kernels:
            _add_differences(matrix, kernel, weights)
    for line in lines:
        _add_line(matrix, line, disparity.shape)
    pulls = torch.from_numpy((trust * disparity).reshape(-1, 1).astype(np.float64))
    surface = torch.cholesky_solve(pulls, torch.linalg.cholesky(torch.from_numpy(matrix)))
    return surface.numpy().reshape(disparity.shape).astype(np.float32)


def _add_differences(matrix: np.ndarray, kernel: np.ndarray, weights: np.ndarray) -> None:
    """Add the squared response of a kernel at each place where it fits, times the least weight under it."""
    if np.less(weights.shape, kernel.shape).any():
        return
    numbers = np.arange(weights.size).reshape(weights.shape)
    cells = np.lib.stride_tricks.sliding_window_view(numbers, kernel.shape).reshape(-1, kernel.size)
    least = weights.ravel()[cells].min(1)
    for first, second in itertools.product(range(kernel.size), repeat=2):
        matrix[cells[:, first], cells[:, second]] += least * kernel.flat[first] * kernel.flat[second]


def _add_line(matrix: np.ndarray, line: Line, grid: tuple[int, ...]) -> None:
    """Add the squared distance of the disparities on a line from a steady change, and on an upright one also from their mean."""
    cells, interpolation = _bilinear(line.points, grid)
    along = np.linalg.norm(line.points - line.points[0], axis=1)
    steady = np.column_stack([np.ones_like(along), along])
    identity = np.eye(len(along))
    cost = _BENDING_WEIGHT * (identity - steady @ np.linalg.pinv(steady))
    if line.is_upright:
        cost += _LEANING_WEIGHT * (identity - 1 / len(along))
    matrix[np.ix_(cells, cells)] += interpolation.T @ cost @ interpolation


def _bilinear(points: np.ndarray, grid: tuple[int, ...]) -> tuple[np.ndarray, np.ndarray]:
    """Return the numbers [K] of the cells around some points (x, y), and the matrix [N,K] that gives the values at those points."""
    corners = np.floor(points).clip(0, (grid[1] - 2, grid[0] - 2)).astype(int)
    around = corners[:, None] + np.array([(0, 0), (1, 0), (0, 1), (1, 1)])
    shares = np.where(around > corners[:, None], (points - corners)[:, None], 1 - (points - corners)[:, None]).prod(2)
    cells, columns = np.unique(around @ (1, grid[1]), return_inverse=True)
    interpolation = np.zeros((len(points), len(cells)))
    np.put_along_axis(interpolation, columns.reshape(shares.shape), shares, axis=1)
    return cells, interpolation
