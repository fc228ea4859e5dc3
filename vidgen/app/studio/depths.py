"""The depth of a photo, as the user's brush corrects it."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.detection import along_edges
from vidgen.animation.cinemagraph.grids import grid_size
from vidgen.animation.images import resize_mask
from vidgen.app.studio.loops import DEPTH_BRUSHES
from vidgen.app.studio.projects import UNKNOWN
from vidgen.media.imaging.conditions import resize_image
from vidgen.models.weights.hub import OfflineError

_STROKE_CELLS = 240
"""Within a few cells of such a grid, the outline of a stroke moves to the edges of the photo."""
_EDGE_SIDE = 640
"""Those edges are looked for at this size, so that a preview and the saved video agree."""
_PHOTO_SHARE = 0.25
"""Of the picture of a depth map, so that the user can tell what is where."""


def estimated_disparity(contents: PhotoContents) -> np.ndarray | None:
    """Return the estimate, float32 [H,W] from 0 for far to 1 for near; None if its networks cannot be downloaded."""
    try:
        return contents.disparity
    except OfflineError:
        return None


def corrected_depth(contents: PhotoContents, strokes: np.ndarray) -> np.ndarray:
    """Return the depth map for `vidgen animate --depth`, uint8 [H,W], in which near is bright.

    Args:
        strokes: the ids of `DEPTH_BRUSHES`, at any size.
    """
    shifts = np.zeros(UNKNOWN + 1, np.float32)
    shifts[: len(DEPTH_BRUSHES)] = DEPTH_BRUSHES
    coarse = resize_mask(shifts[strokes], grid_size(contents.size, _STROKE_CELLS))
    guide = resize_image(contents.photo, grid_size(contents.size, _EDGE_SIDE))
    shift = 2 * along_edges((coarse + 1) / 2, guide) - 1
    estimate = estimated_disparity(contents)
    disparity = resize_mask(shift, contents.size) + (0 if estimate is None else estimate)
    return np.rint(255 * disparity.clip(0, 1)).astype(np.uint8)


def depth_picture(disparity: np.ndarray, photo: np.ndarray) -> np.ndarray:
    """Color near things yellow and far ones violet, over a faint copy of the photo; uint8 [H,W,3]."""
    colors = cv2.cvtColor(cv2.applyColorMap(cv2.convertScaleAbs(disparity, alpha=255), cv2.COLORMAP_PLASMA), cv2.COLOR_BGR2RGB)
    gray = cv2.cvtColor(cv2.cvtColor(photo, cv2.COLOR_RGB2GRAY), cv2.COLOR_GRAY2RGB)
    return cv2.addWeighted(colors, 1 - _PHOTO_SHARE, gray, _PHOTO_SHARE, 0)
