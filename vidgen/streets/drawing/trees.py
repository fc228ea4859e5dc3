"""What makes a tree of a patch of leaves: a ragged outline and a trunk. Label maps draw crowns smooth, and call trunks foliage."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import components, distance_to

_RIM = 0.009
"""Frame widths by which gaps between leaves reach into a crown."""
_LEAF, _TWIG = 0.004, 0.02
"""Frame widths. Shadows between these sizes become gaps."""
_USUAL_GAP, _GAP_CONTRAST = 0.25, 0.6
"""The share of the rim that gaps take, and by what share a spot is darker than its surroundings if it takes a whole rim more."""
_MAX_TRUNK_WIDTH, _MIN_TRUNK_HEIGHT = 0.03, 0.025
"""Frame widths."""
_MIN_SLENDERNESS = 1.4
BARK = np.array([1.15, 0.98, 0.8], np.float32)
"""The color of a trunk, relative to the brightness of its leaves."""


def depth_into(crowns: np.ndarray, behind: np.ndarray) -> np.ndarray:
    """How far each pixel lies inside the crowns, in widths of their rim, measured from what is behind them; float32 [H,W].

    Only a thick crown with a smooth outline gets a rim. Where a simulator has labeled leaves and the gaps between them, they stay.
    """
    rim_px = _RIM * crowns.shape[1]
    square = np.ones((1 | round(2 * rim_px),) * 2, np.uint8)
    open_space, thick = (cv2.morphologyEx(mask.view(np.uint8), cv2.MORPH_OPEN, square).view(bool) for mask in (behind, crowns))
    is_twig = cv2.dilate(thick.view(np.uint8), np.ones((3, 3), np.uint8)) == 0
    return (distance_to(open_space) / np.float32(rim_px) + is_twig) * crowns


def leaf_alpha(leaves: np.ndarray, depth: np.ndarray) -> np.ndarray:
    """The opacity of crowns, float32 [H,W]. Gaps are the shadows of their texture, so they travel with it."""
    width = depth.shape[1]
    brightness = cv2.cvtColor(leaves, cv2.COLOR_RGB2GRAY)
    is_drawn = depth > 0
    rim = np.flatnonzero(is_drawn & (depth <= 1))

    def mean_on_rim(side: float) -> np.ndarray:
        size = (1 | round(side * width),) * 2
        return cv2.blur(brightness, size).take(rim) * 255.0 / cv2.blur(is_drawn * np.uint8(255), size).take(rim).clip(min=1)

    gap_depth = _USUAL_GAP + (1 - mean_on_rim(_LEAF) / (mean_on_rim(_TWIG) + 1)) / _GAP_CONTRAST
    alpha = is_drawn.astype(np.float32)
    alpha.put(rim, ((depth.take(rim) - gap_depth.clip(0, 1)) * (_RIM * width) + 0.5).clip(0, 1))
    return alpha


def trunks_in(foliage: np.ndarray, horizon: float) -> np.ndarray:
    """The tall and narrow parts of a mask that reach down to the ground."""
    width = foliage.shape[1]
    across, down = (max(3, round(length * width)) | 1 for length in (_MAX_TRUNK_WIDTH, _MIN_TRUNK_HEIGHT))
    narrow = cv2.morphologyEx(foliage.view(np.uint8), cv2.MORPH_TOPHAT, np.ones((1, across), np.uint8))
    tall = cv2.morphologyEx(narrow, cv2.MORPH_OPEN, np.ones((down, 1), np.uint8)).view(bool)
    trunks = np.zeros_like(foliage)
    for area in components(tall):
        rows, columns = area.mask.shape
        if area.box[3] > horizon * width and rows > _MIN_SLENDERNESS * columns:
            trunks[area.window] |= area.mask
    return trunks
