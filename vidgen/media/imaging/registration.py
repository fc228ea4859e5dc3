"""Finds the shift, zoom and rotation between two pictures of one scene whose colors may differ in any way."""

import math
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.edge_directions import edge_directions

_SEARCH_SIDE, _REFINED_SIDES = 96, (192, 640)
"""The longer side of the pictures in the search, and in the refinements that follow it."""
_ZOOMS = 1.04 ** np.arange(-6, 7)
_SEARCH_MARGIN = 1 / 8
"""The largest shift, as a share of the picture."""
_REFINEMENT = (cv2.TERM_CRITERIA_COUNT | cv2.TERM_CRITERIA_EPS, 20, 1e-3)
_NO_BLUR = 1
_SURROUNDINGS = (15, 15)


@dataclass(frozen=True)
class Displacement:
    """Where the second of two pictures shows what the first one shows.

    Attributes:
        matrix: [2,3]; maps (x, y, 1) of the first picture into the second, in pixels.
        size: (height, width) of the pictures.
    """

    matrix: np.ndarray
    size: tuple[int, int]

    @property
    def shift(self) -> np.ndarray:
        """The (x, y) by which the center moves, in pixels."""
        center = (np.array(self.size[::-1]) - 1) / 2
        return self.matrix @ [*center, 1] - center

    @property
    def zoom(self) -> np.ndarray:
        """The factors on width and height."""
        return np.linalg.norm(self.matrix[:, :2], axis=0)

    @property
    def rotation_degrees(self) -> float:
        """Clockwise."""
        return math.degrees(math.atan2(self.matrix[1, 0] - self.matrix[0, 1], self.matrix[0, 0] + self.matrix[1, 1]))

    @property
    def largest_move(self) -> float:
        """The most that any pixel moves along an axis."""
        around_center = np.abs(self.matrix[:, :2] - np.eye(2)) @ np.array(self.size[::-1]) / 2
        return float((np.abs(self.shift) + around_center).max())

    def undone(self, second: np.ndarray) -> np.ndarray:
        """Move the second picture onto the first."""
        return _pulled_back(second, self.matrix)


def find_displacement(first: np.ndarray, second: np.ndarray) -> Displacement:
    """Register two pictures of one size, uint8 [H,W,3]: by a search over shifts and zooms, and then by ECC on their edges.

    Source: Evangelidis and Psarakis, Parametric Image Alignment Using Enhanced Correlation Coefficient Maximization, 2008.
    """
    size = first.shape[0], first.shape[1]
    matrix = _rescaled(search(first, second)[0], within(size, _SEARCH_SIDE), size)
    for level in dict.fromkeys(within(size, side) for side in _REFINED_SIDES):
        fixed, moving = (_edge_strength(resize_image(picture, level)) for picture in (first, second))
        estimate: np.ndarray = _rescaled(matrix, size, level).astype(np.float32)
        everywhere = np.ones(level, np.uint8)
        with suppress(cv2.error):  # it does not converge without common edges
            estimate = cv2.findTransformECC(fixed, moving, estimate.copy(), cv2.MOTION_AFFINE, _REFINEMENT, everywhere, _NO_BLUR)[1]
        matrix = _rescaled(estimate, level, size)
    return Displacement(matrix, size)


def search(first: np.ndarray, second: np.ndarray) -> tuple[np.ndarray, float]:
    """Try shifts and zooms on small copies of two pictures. Return the best for that size, and the fit of edges there."""
    height, width = size = within(first.shape[:2], _SEARCH_SIDE)
    fixed, moving = edge_directions(first, size), edge_directions(second, size)
    top, left = round(_SEARCH_MARGIN * height), round(_SEARCH_MARGIN * width)
    middle = fixed[top : height - top, left : width - left]

    def best_at(zoom: float) -> tuple[np.ndarray, float]:
        matrix = np.asarray(cv2.getRotationMatrix2D(((width - 1) / 2, (height - 1) / 2), 0, zoom), np.float64)
        _, fit, _, place = cv2.minMaxLoc(cv2.matchTemplate(_pulled_back(moving, matrix), middle, cv2.TM_CCORR_NORMED))
        matrix[:, 2] += zoom * np.subtract(place, (left, top))
        return matrix, fit

    return max(map(best_at, _ZOOMS), key=lambda found: found[1])


def within(size: Sequence[int], longer_side: int) -> tuple[int, int]:
    """Return a (height, width), reduced if its longer side exceeds a length."""
    scale = min(1.0, longer_side / max(size))
    return max(1, round(scale * size[0])), max(1, round(scale * size[1]))


def _rescaled(matrix: np.ndarray, size: tuple[int, int], new_size: tuple[int, int]) -> np.ndarray:
    """Return the same map [2,3] for pictures of another size."""
    scale_y, scale_x = np.divide(new_size, size)
    resizing = np.array([[scale_x, 0, (scale_x - 1) / 2], [0, scale_y, (scale_y - 1) / 2], [0, 0, 1]])
    return (resizing @ np.vstack([matrix, [0, 0, 1]]) @ np.linalg.inv(resizing))[:2]


def _pulled_back(picture: np.ndarray, matrix: np.ndarray) -> np.ndarray:
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    return cv2.warpAffine(picture, matrix, picture.shape[1::-1], flags=flags, borderMode=cv2.BORDER_REFLECT)


def _edge_strength(pixels: np.ndarray) -> np.ndarray:
    """Return the strength of edges, relative to that around them, float32 [H,W]."""
    smooth = cv2.GaussianBlur(cv2.cvtColor(pixels, cv2.COLOR_RGB2GRAY).astype(np.float32), (0, 0), 1)
    strength = cv2.magnitude(cv2.Sobel(smooth, cv2.CV_32F, 1, 0), cv2.Sobel(smooth, cv2.CV_32F, 0, 1))
    around = cv2.blur(strength, _SURROUNDINGS)
    return (strength - around) / (around + strength.mean() + 1)
