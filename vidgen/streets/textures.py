"""Textures cut from photos: completed beyond their segment, and drawn without aliasing."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

import cv2
import numpy as np

from vidgen.imaging.areas import box_of
from vidgen.imaging.interpolation import interpolated
from vidgen.imaging.masks import blurred, distance_to
from vidgen.streets.coordinates import scaling, transformed, warped

OPAQUE = 127
"""Of 255. A pixel with more alpha belongs to the silhouette."""
_LEVELS_PER_OCTAVE = 3
"""A texture is reduced anew each time a view has shrunk by this part of a factor of two."""
_COVERED = 25
"""Transparency, of 255, at which no further copy is needed."""
_SAMPLES_PER_CELL = 4
_FILL_CELL_PX = 8
"""What no copy covers is interpolated on cells of this side."""


class Texture:
    """An image [H,W] or [H,W,C] that is reduced along each axis as far as a view needs it.

    Args:
        is_crisp: whether it is worth bicubic interpolation, which takes three times as long.
        has_lettering: whether it is repeated at its edges, instead of mirrored.

    Attributes:
        size_px: width and height.
    """

    def __init__(self, pixels: np.ndarray, *, is_crisp: bool = False, has_lettering: bool = False) -> None:
        self._interpolation = cv2.INTER_CUBIC if is_crisp else cv2.INTER_LINEAR
        self._border = cv2.BORDER_WRAP if has_lettering else cv2.BORDER_REFLECT
        self.size_px = np.array(pixels.shape[1::-1])
        self._pixels = pixels
        self._reduced = pixels

    def view(self, into_texture_px: np.ndarray, size: tuple[int, ...], border: int | None = None) -> np.ndarray:
        """See `warped`. By default, the image goes on beyond its edges."""
        return next(self.views(into_texture_px, [np.array([0, 0, size[1], size[0]])], np.divide(size[1::-1], 2), border))

    def views(
        self, into_texture_px: np.ndarray, boxes_px: Iterable[np.ndarray], middle_px: np.ndarray, border: int | None = None
    ) -> Iterator[np.ndarray]:
        """Yield some boxes of one view, at the resolution that a point in its middle needs."""
        middle, right, below = transformed(into_texture_px, middle_px + np.array([[0, 0], [1, 0], [0, 1]]))
        texels_per_pixel = np.abs([right[0] - middle[0], below[1] - middle[1]])
        reduced = self.reduced(texels_per_pixel)
        into_reduced_px = scaling(reduced.shape[1::-1] / self.size_px) @ into_texture_px
        border = self._border if border is None else border
        for left, top, right, bottom in boxes_px:
            from_box_px = into_reduced_px @ scaling(1, np.array([left, top]))
            yield warped(reduced, from_box_px, (bottom - top, right - left), self._interpolation, border)

    def reduced(self, texels_per_pixel: np.ndarray) -> np.ndarray:
        """The image, made smaller by almost these factors on its width and height."""
        level = np.floor(_LEVELS_PER_OCTAVE * np.log2(texels_per_pixel.clip(min=1)))
        width, height = np.ceil(self.size_px / 2 ** (level / _LEVELS_PER_OCTAVE)).astype(int).tolist()
        if self._reduced.shape[:2] != (height, width):
            self._reduced = _shrink(self._pixels, width, height)
        return self._reduced


def _shrink(pixels: np.ndarray, width: int, height: int) -> np.ndarray:
    """Average an image down by halving it, which is several times as fast as `cv2.INTER_AREA` with an odd factor."""
    halvings = np.ceil(np.log2(np.divide(pixels.shape[1::-1], (width, height)))).astype(int)
    for done in range(1, halvings.max() + 1):
        pixels = cv2.resize(pixels, (np.array([width, height]) * 2 ** (halvings - done).clip(min=0)).tolist())
    return pixels


def tiled(pixels: np.ndarray, known: np.ndarray, shifts_px: Iterable[np.ndarray], feather_px: int) -> np.ndarray:
    """An image uint8 [H,W,3] whose unknown pixels are covered by shifted copies, one homography after the other."""
    if known.all():
        return pixels
    depth_px = distance_to(~known, rough=True)
    alpha = cv2.convertScaleAbs(depth_px.clip(max=feather_px), alpha=255 / feather_px)
    layer = cv2.cvtColor(cv2.merge([pixels, alpha]), cv2.COLOR_RGBA2mRGBA)  # premultiplied
    for shift in shifts_px:
        transparency = 255 - cv2.extractChannel(layer, 3)
        if (gap := box_of(transparency >= _COVERED)) is None:
            break
        from_gap_px = shift @ scaling(1, np.array([gap[1].start, gap[0].start]))
        copy = warped(layer, from_gap_px, transparency[gap].shape, cv2.INTER_NEAREST, cv2.BORDER_CONSTANT)
        layer[gap] = cv2.add(layer[gap], cv2.multiply(copy, cv2.merge([transparency[gap]] * 4), scale=1 / 255))
    transparency = 255 - cv2.extractChannel(layer, 3)
    colors = cv2.cvtColor(layer, cv2.COLOR_RGBA2RGB)
    if not transparency.any():
        return colors
    beneath = cv2.resize(cv2.convertScaleAbs(_coarse_colors(layer, _FILL_CELL_PX)), known.shape[::-1])
    return cv2.add(colors, cv2.multiply(beneath, cv2.merge([transparency] * 3), scale=1 / 255))


def local_mean(pixels: np.ndarray, known: np.ndarray, radius_px: float) -> np.ndarray:
    """The mean of the known pixels of an image uint8 [H,W,3] within about a radius; float32."""
    layer = cv2.cvtColor(cv2.merge([pixels, known * np.uint8(255)]), cv2.COLOR_RGBA2mRGBA)
    return cv2.resize(_coarse_colors(layer, radius_px / 2, blur_cells=1.5), known.shape[::-1])


def _coarse_colors(layer: np.ndarray, cell_px: float, blur_cells: float = 0.5) -> np.ndarray:
    """The colors of premultiplied uint8 [H,W,4] in square cells, interpolated where it is mostly transparent; float32 [h,w,3]."""
    cells = [max(1, round(side / cell_px)) for side in layer.shape[1::-1]]
    samples = cv2.resize(layer, [_SAMPLES_PER_CELL * count for count in cells])  # a whole factor is averaged much faster
    coarse = blurred(cv2.resize(samples.astype(np.float32), cells, interpolation=cv2.INTER_AREA), blur_cells)
    opacity = coarse[..., 3] / 255
    return interpolated(coarse[..., :3] / np.maximum(opacity[..., None], 1e-9), np.minimum(2 * opacity, 1))
