"""Textures cut from photos: completed beyond their segment, and drawn without aliasing."""

from __future__ import annotations

from collections.abc import Iterable

import cv2
import numpy as np

from vidgen.imaging.interpolation import interpolated
from vidgen.streets.coordinates import scaling, transformed, warped

_LEVELS_PER_OCTAVE = 3
"""A texture is reduced anew each time a view has shrunk by this part of a factor of two."""
_COVERED = 0.9
"""Opacity at which no further copy is needed."""


class Texture:
    """An image uint8 [H,W,C] that is mirrored at its edges, and reduced along each axis as far as a view needs it.

    Attributes:
        size_px: width and height.
    """

    def __init__(self, pixels: np.ndarray) -> None:
        self.size_px = np.array(pixels.shape[1::-1])
        self._pixels = pixels
        self._reduced = pixels

    def view(self, into_texture_px: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
        """See `warped`."""
        middle_px = np.divide(size[1::-1], 2)
        middle, right, below = transformed(into_texture_px, middle_px + np.array([[0, 0], [1, 0], [0, 1]]))
        texels_per_pixel = np.abs([right[0] - middle[0], below[1] - middle[1]])
        reduced = self.reduced(texels_per_pixel)
        into_reduced_px = scaling(reduced.shape[1::-1] / self.size_px) @ into_texture_px
        return warped(reduced, into_reduced_px, size, cv2.INTER_CUBIC, cv2.BORDER_REFLECT)

    def reduced(self, texels_per_pixel: np.ndarray) -> np.ndarray:
        """The image, made smaller by almost these factors on its width and height."""
        level = np.floor(_LEVELS_PER_OCTAVE * np.log2(texels_per_pixel.clip(min=1)))
        width, height = np.ceil(self.size_px / 2 ** (level / _LEVELS_PER_OCTAVE)).astype(int).tolist()
        if self._reduced.shape[:2] != (height, width):
            self._reduced = cv2.resize(self._pixels, (width, height), interpolation=cv2.INTER_AREA)
        return self._reduced


def tiled(pixels: np.ndarray, known: np.ndarray, shifts_px: Iterable[np.ndarray], feather_px: int) -> np.ndarray:
    """Pixels float32 [H,W,3] whose unknown ones are covered by shifted copies, one homography after the other."""
    alpha = (cv2.distanceTransform(known.view(np.uint8), cv2.DIST_L2, 3) / feather_px).clip(max=1)
    layer = cv2.merge([pixels * alpha[..., None], alpha])
    for shift in shifts_px:
        if layer[..., 3].min() > _COVERED:
            break
        copy = warped(layer, shift, known.shape, cv2.INTER_NEAREST, cv2.BORDER_CONSTANT)
        layer += cv2.merge([1 - layer[..., 3]] * 4) * copy
    return _continued(layer)


def local_mean(pixels: np.ndarray, known: np.ndarray, radius_px: float) -> np.ndarray:
    """The mean of the known pixels float32 [H,W,3] within about a radius."""
    alpha = known.astype(np.float32)
    cells = [max(1, round(2 * side / radius_px)) for side in known.shape[::-1]]
    coarse = cv2.resize(cv2.merge([pixels * alpha[..., None], alpha]), cells, interpolation=cv2.INTER_AREA)
    return cv2.resize(_continued(cv2.GaussianBlur(coarse, (0, 0), 1.5)), known.shape[::-1])


def _continued(layer: np.ndarray) -> np.ndarray:
    """The colors of premultiplied [H,W,4], interpolated where it is mostly transparent."""
    colors = layer[..., :3] / np.maximum(layer[..., 3:], 1e-9)
    return interpolated(colors, np.minimum(2 * layer[..., 3], 1))
