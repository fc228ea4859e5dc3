"""What makes a tree of a patch of leaves: a ragged outline and a trunk. Label maps draw crowns smooth, and call trunks foliage."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.areas import connected_to
from vidgen.imaging.masks import blurred, distance_to

_RIM = 0.009
"""Frame widths by which gaps between leaves reach into a crown."""
_LEAF, _TWIG = 0.0015, 0.006
"""Frame widths. Shadows between these sizes become gaps."""
_GAP_CONTRAST = 0.35
"""A spot that is darker than its surroundings by this share is a gap all through the rim."""
_MAX_TRUNK_WIDTH, _MIN_TRUNK_HEIGHT = 0.018, 0.025
"""Frame widths."""
BARK = np.array([0.85, 0.72, 0.6], np.float32)
"""The color of a trunk, relative to the brightness of its leaves."""


def depth_into(crowns: np.ndarray, behind: np.ndarray) -> np.ndarray:
    """How far each pixel lies inside the crowns, in widths of their rim, measured from what is behind them; float32 [H,W]."""
    return distance_to(behind) * crowns / np.float32(_RIM * crowns.shape[1])


def leaf_alpha(leaves: np.ndarray, depth: np.ndarray) -> np.ndarray:
    """The opacity of crowns, float32 [H,W]. Gaps are the shadows of their texture, so they travel with it."""
    width = depth.shape[1]
    brightness = cv2.cvtColor(leaves, cv2.COLOR_RGB2GRAY)
    is_drawn = depth > 0
    fine, coarse = (blurred(brightness, size * width) / blurred(is_drawn, size * width).clip(min=1e-3) for size in (_LEAF, _TWIG))
    gap_depth = 0.5 + ((1 - fine / (coarse + 1)) / _GAP_CONTRAST).clip(-1, 1) / 2
    return ((depth - gap_depth) * (_RIM * width) + 0.5).clip(0, 1) * is_drawn


def trunks_in(foliage: np.ndarray, horizon: float) -> np.ndarray:
    """The tall and narrow parts of a mask that reach down to the ground."""
    width = foliage.shape[1]
    across, down = (max(3, round(length * width)) | 1 for length in (_MAX_TRUNK_WIDTH, _MIN_TRUNK_HEIGHT))
    narrow = cv2.morphologyEx(foliage.view(np.uint8), cv2.MORPH_TOPHAT, np.ones((1, across), np.uint8))
    tall = cv2.morphologyEx(narrow, cv2.MORPH_OPEN, np.ones((down, 1), np.uint8)).view(bool)
    below_horizon = np.arange(len(foliage))[:, None] > horizon * width
    return connected_to(tall & below_horizon, tall) if tall.any() else tall
