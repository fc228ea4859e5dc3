"""Material maps: what lighting needs to know about the walls of a photo, beyond their color.

A map is uint8 [H,W,3]. Its channels say how brightly a pixel glows at night, how far it faces up, and how far it faces the camera.
The rest of its normal points across the street, so a map also holds for its mirror image. Rendered stills come with one.
"""

from __future__ import annotations

import cv2
import numpy as np

GLOW, UP, FRONTAL = range(3)
ROOF = (0, 225, 80)
_LEAF_TILT, _LEAF_FRONTAL = 110, 150
"""How far a leaf of the mean brightness faces up, and the camera."""


def of_plane(plane: np.ndarray, vanishing_point: np.ndarray) -> np.ndarray:
    """Return the map [1,1,3] of a flat wall with dark windows, whose disparity is `plane` @ (x, y, 1)."""
    across, ahead = plane[0], plane @ [*vanishing_point, 1]
    material = np.zeros((1, 1, 3), np.uint8)
    material[..., FRONTAL] = 255 * np.cos(np.arctan2(across, abs(ahead)))
    return material


def of_leaves(leaves: np.ndarray, mean_color: np.ndarray) -> np.ndarray:
    """Return the map of foliage uint8 [H,W,3]. Under an even sky, the brighter a leaf is, the more it faces up."""
    from_color = np.zeros((3, 4))
    from_color[UP, :3] = _LEAF_TILT / max(1, mean_color.sum())
    from_color[FRONTAL, 3] = _LEAF_FRONTAL
    return cv2.transform(leaves, from_color)
