"""Take things out of a photo, with soft edges, and fill in what they hide."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.interpolation import interpolated
from vidgen.imaging.masks import blurred, grown, nearest_filled
from vidgen.scene.compositing import over
from vidgen.scene.matting import cut_out
from vidgen.single_image.cinemagraph.grids import coordinates, extent, sampled

_RIM_EXTENTS = 0.012
"""Outside an outline, where colors may still belong to the thing."""
_MIRROR_BLUR_EXTENTS = 0.004
"""Evens out the steps of an outline, which would splinter the reflection."""


def plate_behind(photo: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """The photo without the things of a mask, uint8 [H,W,3]. Only a strip inside their outline is ever uncovered.

    The background is mirrored into it: p shows 2 q - p, with q the nearest place outside. That continues colors and texture without
    a seam, which copied patches do not. Where the reflection is hidden too, the fill is smooth.
    """
    hole = grown(mask, _RIM_EXTENTS * extent(mask.shape))
    if hole.all():
        return photo
    smooth = np.rint(interpolated(photo, ~hole)).astype(np.uint8)
    places = coordinates(mask.shape)
    to_outside = blurred(nearest_filled(places, ~hole) - places, _MIRROR_BLUR_EXTENTS * extent(mask.shape))
    return np.where(hole[..., None], sampled(smooth, places + 2 * to_outside), photo)


def matted(photo: np.ndarray, plate: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """A thing without the colors of its background, uint8 [H,W,4] with straight alpha."""
    colors, alpha = cut_out(photo, plate, mask)
    return np.dstack([colors, np.rint(255 * alpha).astype(np.uint8)])


def lay_over(frame: np.ndarray, rgba: np.ndarray) -> None:
    """Composite uint8 [H,W,4] over a frame of that size, in place."""
    alpha = cv2.extractChannel(rgba, 3).astype(np.float32) / 255
    frame[:] = over(frame, cv2.cvtColor(rgba, cv2.COLOR_RGBA2RGB), alpha)
