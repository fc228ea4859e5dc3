"""Take things out of a photo, with soft edges, and fill in what they hide."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.interpolation import interpolated
from vidgen.imaging.masks import grown
from vidgen.scene.compositing import over
from vidgen.scene.matting import cut_out
from vidgen.single_image.cinemagraph.grids import coordinates, extent, gradient, sampled, smoothed

_RIM_EXTENTS = 0.008
"""Outside an outline, where colors may still belong to the thing."""
_STRIP_EXTENTS = 0.015
"""So much of the background beside a thing is mirrored; farther away, it may be something else."""
_GRAIN_EXTENTS = 0.01
"""Over this distance, a background has one grain."""
_NOISE_LEVELS = 0.3


def plate_behind(photo: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """The photo without the things of a mask, uint8 [H,W,3]. Only a strip inside their outline is ever uncovered.

    The background is mirrored into it along rows or columns. That continues colors and texture without a seam, which copied patches
    do not, and keeps rails and planks straight: of the two ways, it takes that with the least distance * mean square slope.
    Where the reflection is hidden too, the fill is smooth.
    """
    hole = grown(mask, _RIM_EXTENTS * extent(mask.shape))
    if hole.all():
        return photo
    smooth = np.rint(interpolated(photo, ~hole)).astype(np.uint8)
    across = _way_out(hole)
    down = _way_out(hole.T).T
    slopes = gradient(cv2.cvtColor(smooth, cv2.COLOR_RGB2GRAY).astype(np.float32))
    roughness = interpolated(smoothed(slopes**2 * ~grown(hole, 1)[..., None], _GRAIN_EXTENTS), ~hole) + _NOISE_LEVELS**2
    is_sideways = np.abs(across) * roughness[..., 0] <= np.abs(down) * roughness[..., 1]
    way_out = np.dstack([across * is_sideways, down * ~is_sideways])
    strip_pixels = _STRIP_EXTENTS * extent(mask.shape)
    into_strip = strip_pixels - np.abs(np.abs(way_out) % (2 * strip_pixels) - strip_pixels)  # there and back again
    return sampled(smooth, coordinates(mask.shape) + way_out + np.sign(way_out) * into_strip)


def _way_out(hole: np.ndarray) -> np.ndarray:
    """Pixels to the right to the nearest place in the same row that is outside a hole, float32 [H,W]; long if there is none."""
    columns = np.arange(hole.shape[1], dtype=np.float32)
    none = 2 * sum(hole.shape)
    to_left = np.maximum.accumulate(np.where(hole, -none, columns), axis=1) - columns
    to_right = np.minimum.accumulate(np.where(hole, none, columns)[:, ::-1], axis=1)[:, ::-1] - columns
    return np.where(to_right < -to_left, to_right, to_left)


def matted(photo: np.ndarray, plate: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """A thing without the colors of its background, uint8 [H,W,4] with straight alpha."""
    colors, alpha = cut_out(photo, plate, mask)
    return np.dstack([colors, np.rint(255 * alpha).astype(np.uint8)])


def lay_over(frame: np.ndarray, rgba: np.ndarray) -> None:
    """Composite uint8 [H,W,4] over a frame of that size, in place."""
    alpha = cv2.extractChannel(rgba, 3).astype(np.float32) / 255
    frame[:] = over(frame, cv2.cvtColor(rgba, cv2.COLOR_RGBA2RGB), alpha)
