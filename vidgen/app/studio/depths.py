"""The depth of a photo, as the user's brush corrects it."""

import cv2
import numpy as np

from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.detection import along_edges
from vidgen.animation.cinemagraph.grids import grid_size
from vidgen.animation.images import resize_mask
from vidgen.app.studio.loops import DEPTH_BRUSHES
from vidgen.media.imaging.conditions import resize_image
from vidgen.models.weights.hub import OfflineError

_STROKE_CELLS, _SPILL_CELLS = 240, 9
"""Within a square of so many cells of such a grid, the outline of a stroke moves to the edges of the photo."""
_EDGE_SIDE = 640
"""Those edges are looked for at this size, so that a preview and the saved video agree."""
_REACH = 0.1
"""Of the photo's longer side; the strongest place within it gives the measure."""
_LEAST_PEAK, _RAMP = 0.1, (0.2, 0.7)
"""Between these shares of that measure, a stroke goes from no effect to all of it."""
_PHOTO_SHARE = 0.25
"""Of the picture of a depth map, so that the user can tell what is where."""


def estimated_disparity(contents: PhotoContents) -> np.ndarray | None:
    """Return the estimate, float32 [H,W] from 0 for far to 1 for near; None if its networks cannot be downloaded."""
    try:
        return contents.disparity
    except OfflineError:
        return None


def corrected_depth(contents: PhotoContents, strokes: np.ndarray) -> np.ndarray:
    """Return the estimate as the strokes change it, float32 [H,W] from 0 for far to 1 for near.

    Args:
        strokes: the ids of `DEPTH_BRUSHES`, at any size.
    """
    guide = resize_image(contents.photo, grid_size(contents.size, _EDGE_SIDE))
    estimate = estimated_disparity(contents)
    disparity = np.zeros(contents.size, np.float32) if estimate is None else estimate
    for brush, shift in enumerate(DEPTH_BRUSHES):
        if (painted := strokes == brush).any():
            disparity = disparity + shift * resize_mask(_fitted(painted, guide), contents.size)
    return disparity.clip(0, 1)


def _fitted(painted: np.ndarray, guide: np.ndarray) -> np.ndarray:
    """Move the outline of strokes to the edges of a photo; 0..1. That weakens a narrow one, so each is scaled by its own peak."""
    coarse = resize_mask(painted.astype(np.float32), grid_size((guide.shape[0], guide.shape[1]), _STROKE_CELLS))
    votes = along_edges(coarse, guide)
    side = round(_REACH * max(guide.shape)) | 1
    peaks = cv2.blur(cv2.dilate(votes, np.ones((side, side), np.uint8)), (side // 2, side // 2))
    nearby = cv2.blur(cv2.dilate(coarse, np.ones((_SPILL_CELLS, _SPILL_CELLS), np.uint8)), (3, 3))
    weights = np.interp(votes / np.maximum(peaks, _LEAST_PEAK), _RAMP, (0, 1)).astype(np.float32)
    return weights * resize_mask(nearby, (guide.shape[0], guide.shape[1]))


def depth_picture(disparity: np.ndarray, photo: np.ndarray) -> np.ndarray:
    """Color near things yellow and far ones violet, over a faint copy of the photo; uint8 [H,W,3]."""
    colors = cv2.cvtColor(cv2.applyColorMap(cv2.convertScaleAbs(disparity, alpha=255), cv2.COLORMAP_PLASMA), cv2.COLOR_BGR2RGB)
    gray = cv2.cvtColor(cv2.cvtColor(photo, cv2.COLOR_RGB2GRAY), cv2.COLOR_GRAY2RGB)
    return cv2.addWeighted(colors, 1 - _PHOTO_SHARE, gray, _PHOTO_SHARE, 0)
