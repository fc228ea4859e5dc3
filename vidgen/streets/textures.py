"""Textures: drawn without aliasing, and completed where a photo does not show them."""

import functools
import math
from collections.abc import Iterable

import cv2
import numpy as np

from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import blurred, distance_to
from vidgen.models.geometry.coordinates import scaling, warped

OPAQUE = 127
"""Of 255. A pixel with more alpha belongs to the silhouette."""
_LEVELS_PER_OCTAVE = 2
_MAX_CROP = 16
"""A view whose texels span this many times its own sides reaches the horizon of its plane, and gets one color."""
_INVERSE_BILINEAR = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
_SAMPLES_PER_CELL = 4
_FILL_CELL_PX = 8
"""What no copy covers is interpolated on cells of this side."""


class Texture:
    """An image [H,W] or [H,W,C] without end, which is reduced along each axis as far as a view needs it (a rip map).

    Args:
        mirrors: whether it is mirrored across and down, instead of repeated.
        num_levels: how many reductions it keeps.

    Attributes:
        size_px: width and height.
    """

    def __init__(self, pixels: np.ndarray, *, mirrors: tuple[bool, bool] = (False, False), num_levels: int = 6) -> None:
        self.pixels = pixels
        self.size_px = np.array(pixels.shape[1::-1])
        self._mirrors = mirrors
        self._num_levels = num_levels
        self._levels: dict[tuple[int, int], np.ndarray] = {}

    @functools.cached_property
    def mean(self) -> np.ndarray:
        """That of each channel."""
        return np.array(cv2.mean(self.pixels)[: np.atleast_3d(self.pixels).shape[2]])

    def view(self, into_texture_px: np.ndarray, window: tuple[slice, slice]) -> np.ndarray:
        """Return a window of a frame, at the resolution that its middle needs.

        Args:
            into_texture_px: the homography from the frame's pixels, with a positive third coordinate in front of the camera.
        """
        top, bottom, left, right = window[0].start, window[0].stop, window[1].start, window[1].stop
        x, y, size = (left + right) / 2, (top + bottom) / 2, (bottom - top, right - left)
        seen = into_texture_px @ [[x, x + 1, x, left, left, right, right], [y, y, y + 1, top, bottom, top, bottom], [1] * 7]
        texels = (seen[:2] / np.maximum(seen[2], 1e-9)).tolist()
        across, down = (math.hypot(beside - middle, below - middle) for middle, beside, below, *_ in texels)
        level = self.reduced(across, down)
        factors = level.shape[1::-1] / self.size_px
        columns, rows = (
            range(int(factor * min(axis)) - 3, int(factor * max(axis)) + 3) for factor, axis in zip(factors, texels, strict=True)
        )
        if max(rows.stop - rows.start, columns.stop - columns.start) > min(_MAX_CROP * sum(size), 2**15 - 2):
            return np.full(size + level.shape[2:], self.mean, np.uint8)
        into_crop = scaling(factors, np.array([-0.5 - columns.start, -0.5 - rows.start])) @ into_texture_px
        into_crop[:, 2] = into_crop @ (left + 0.5, top + 0.5, 1)
        return cv2.warpPerspective(self._crop(level, rows, columns), into_crop, size[::-1], flags=_INVERSE_BILINEAR)

    def reduced(self, *texels_per_pixel: float) -> np.ndarray:
        """Return the image, made smaller by about these factors on its width and height."""
        return self._level(*(round(_LEVELS_PER_OCTAVE * math.log2(max(1, factor))) for factor in texels_per_pixel))

    def _level(self, across: int, down: int) -> np.ndarray:
        """Reduce it by some levels along each axis, from the octave above. Halving is much faster than `cv2.INTER_AREA`."""
        if not across and not down:
            return self.pixels
        if (level := self._levels.get((across, down))) is None:
            size = np.ceil(self.size_px / 2 ** (np.array([across, down]) / _LEVELS_PER_OCTAVE)).astype(int).tolist()
            above = (max(across, down) - 1) // _LEVELS_PER_OCTAVE * _LEVELS_PER_OCTAVE
            level = cv2.resize(self._level(min(across, above), min(down, above)), size)
            self._levels = dict([*self._levels.items(), ((across, down), level)][-self._num_levels :])  # threads may share it
        return level

    def _crop(self, level: np.ndarray, rows: range, columns: range) -> np.ndarray:
        """Cut out any rows and columns. OpenCV's own borders take ten times as long."""
        part = level[_fold(rows, len(level), mirrors=self._mirrors[1])]
        indices = _fold(columns, level.shape[1], mirrors=self._mirrors[0])
        return part[:, indices] if isinstance(indices, slice) else part.take(indices, axis=1)


def _fold(indices: range, length: int, *, mirrors: bool) -> np.ndarray | slice:
    period = 2 * length if mirrors else length
    if (start := indices.start % period) + len(indices) <= length:
        return slice(start, start + len(indices))
    folded = np.arange(indices.start, indices.stop) % period
    return np.minimum(folded, 2 * length - 1 - folded)


def seamless(pixels: np.ndarray) -> np.ndarray:
    """Fade the right end of an image uint8 [H,W,3] into its left, so that it repeats."""
    overlap = pixels.shape[1] // 8
    if not overlap:
        return pixels
    share = np.tile(np.linspace(0, 1, overlap, dtype=np.float32), (len(pixels), 1))
    joint = cv2.blendLinear(pixels[:, :overlap], pixels[:, -overlap:], share, 1 - share)
    return np.hstack([joint, pixels[:, overlap:-overlap]])


def tiled(pixels: np.ndarray, known: np.ndarray, shifts_px: Iterable[np.ndarray], feather_px: int) -> np.ndarray:
    """An image uint8 [H,W,3] whose unknown pixels are covered by shifted copies, one homography after the other."""
    if known.all():
        return pixels
    depth_px = distance_to(~known, rough=True)
    alpha = cv2.convertScaleAbs(depth_px.clip(max=feather_px), alpha=255 / feather_px)
    layer = cv2.cvtColor(cv2.merge([pixels, alpha]), cv2.COLOR_RGBA2mRGBA)  # premultiplied
    for shift in shifts_px:
        transparency = 255 - cv2.extractChannel(layer, 3)
        if (gap := box_of(transparency > 0)) is None:
            break
        from_gap_px = shift @ scaling(1, np.array([gap[1].start, gap[0].start]))
        copy = warped(layer, from_gap_px, transparency[gap].shape, cv2.INTER_NEAREST, cv2.BORDER_CONSTANT)
        layer[gap] = cv2.add(layer[gap], cv2.multiply(copy, cv2.merge([transparency[gap]] * 4), scale=1 / 255))
    transparency = 255 - cv2.extractChannel(layer, 3)
    colors = cv2.cvtColor(layer, cv2.COLOR_RGBA2RGB)
    if not transparency.any():
        return colors
    beneath = cv2.resize(cv2.convertScaleAbs(_coarse_colors(layer)), known.shape[::-1])
    return cv2.add(colors, cv2.multiply(beneath, cv2.merge([transparency] * 3), scale=1 / 255))


def _coarse_colors(layer: np.ndarray) -> np.ndarray:
    """The colors of premultiplied uint8 [H,W,4] in square cells, interpolated where it is mostly transparent; float32 [h,w,3]."""
    cells = [max(1, round(side / _FILL_CELL_PX)) for side in layer.shape[1::-1]]
    samples = cv2.resize(layer, [_SAMPLES_PER_CELL * count for count in cells])  # a whole factor is averaged much faster
    coarse = blurred(cv2.resize(samples.astype(np.float32), cells, interpolation=cv2.INTER_AREA), 0.5)
    opacity = coarse[..., 3] / 255
    return interpolated(coarse[..., :3] / np.maximum(opacity[..., None], 1e-9), np.minimum(2 * opacity, 1))
