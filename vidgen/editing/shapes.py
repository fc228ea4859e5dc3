"""What can be painted, as masks of a (height, width)."""

import itertools
from collections.abc import Sequence

import cv2
import numpy as np

Point = tuple[int, int]
"""(x, y) in pixels; x to the right, y down."""


def stroke(size: tuple[int, int], points: Sequence[Point], radius_pixels: int) -> np.ndarray:
    """The trace of a round brush; a single point gives a disk."""
    canvas = np.zeros(size, np.uint8)
    for start, stop in itertools.pairwise(points):
        cv2.line(canvas, start, stop, 1, thickness=2 * radius_pixels + 1)
    for point in points:
        cv2.circle(canvas, point, radius_pixels, 1, thickness=cv2.FILLED)
    return canvas.view(bool)


def polygon(size: tuple[int, int], corners: Sequence[Point]) -> np.ndarray:
    """The area within some corners."""
    canvas = np.zeros(size, np.uint8)
    cv2.fillPoly(canvas, [np.array(corners, np.int32)], 1)
    return canvas.view(bool)


def rectangle(size: tuple[int, int], first: Point, second: Point) -> np.ndarray:
    """The area between two opposite corners, which both belong to it."""
    left, right = sorted([first[0], second[0]])
    top, bottom = sorted([first[1], second[1]])
    area = np.zeros(size, bool)
    area[max(0, top) : max(0, bottom + 1), max(0, left) : max(0, right + 1)] = True
    return area
