"""Textures cut from photos: completed beyond their segment, and drawn without aliasing."""

from __future__ import annotations

from collections.abc import Iterable

import cv2
import numpy as np

from vidgen.imaging.interpolation import interpolated
from vidgen.streets.egomotion import transformed


def scaling(factors: float | np.ndarray, offset: float | np.ndarray = 0.0) -> np.ndarray:
    """The homography of factors * point + offset."""
    matrix = np.eye(3)
    matrix.flat[:5:4], matrix[:2, 2] = factors, offset
    return matrix


_TO_CENTERS, _TO_CORNERS = scaling(1, -0.5), scaling(1, 0.5)


def warped(image: np.ndarray, homography: np.ndarray, size: tuple[int, ...], flags: int, border: int) -> np.ndarray:
    """An image at `size` (height, width). The homography leads into it, in pixels counted from corners."""
    centered = _TO_CENTERS @ homography @ _TO_CORNERS
    return cv2.warpPerspective(image, centered, (int(size[1]), int(size[0])), flags=flags | cv2.WARP_INVERSE_MAP, borderMode=border)


class Texture:
    """An image uint8 [H,W,3] that is mirrored at its edges, and reduced along each axis as far as a view needs it."""

    def __init__(self, pixels: np.ndarray) -> None:
        self.size = np.array(pixels.shape[1::-1])
        self._pixels = self._reduced = pixels

    def view(self, homography: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
        """See `warped`."""
        middle, *neighbors = transformed(homography, np.array([[0, 0], [1, 0], [0, 1]]) + np.divide(size[1::-1], 2))
        steps = np.abs(np.diag(neighbors - middle)).clip(min=1)
        width, height = np.ceil(self.size / 2 ** (np.floor(3 * np.log2(steps)) / 3)).astype(int).tolist()
        if self._reduced.shape[:2] != (height, width):
            self._reduced = cv2.resize(self._pixels, (width, height), interpolation=cv2.INTER_AREA)
        return warped(self._reduced, scaling([width, height] / self.size) @ homography, size, cv2.INTER_CUBIC, cv2.BORDER_REFLECT)


def tiled(pixels: np.ndarray, known: np.ndarray, shifts: Iterable[np.ndarray], feather: int) -> np.ndarray:
    """Pixels float32 [H,W,3] whose unknown ones are covered by shifted copies, one homography after the other."""
    alpha = (cv2.distanceTransform(known.view(np.uint8), cv2.DIST_L2, 3) / feather).clip(max=1)
    layer = cv2.merge([pixels * alpha[..., None], alpha])
    for shift in shifts:
        if layer[..., 3].min() > 0.9:
            break
        layer += cv2.merge([1 - layer[..., 3]] * 4) * warped(layer, shift, known.shape, cv2.INTER_NEAREST, cv2.BORDER_CONSTANT)
    return _continued(layer)


def _continued(layer: np.ndarray) -> np.ndarray:
    """The colors of premultiplied [H,W,4], interpolated where it is mostly transparent."""
    return interpolated(layer[..., :3] / np.maximum(layer[..., 3:], 1e-9), np.minimum(2 * layer[..., 3], 1))


def local_mean(pixels: np.ndarray, known: np.ndarray, radius: float) -> np.ndarray:
    """The mean of the known pixels float32 [H,W,3] within about a radius."""
    alpha = known.astype(np.float32)
    size = [max(1, round(2 * side / radius)) for side in known.shape[::-1]]
    small = cv2.resize(cv2.merge([pixels * alpha[..., None], alpha]), size, interpolation=cv2.INTER_AREA)
    return cv2.resize(_continued(cv2.GaussianBlur(small, (0, 0), 1.5)), known.shape[::-1])
