"""Material maps: what lighting needs to know about the scenery, beyond its color.

A map is uint8 [H,W,3]. Its channels say how brightly a pixel glows at night, how far it faces up, and how far it faces the camera.
The rest of its normal points across the street.
"""

import cv2
import numpy as np

GLOW, UP, FRONTAL = range(3)
_LEAF_TILT, _LEAF_FRONTAL = 110, 150
"""How far a leaf of the mean brightness faces up, and the camera."""


def of_wall(glow_and_up: np.ndarray, frontal: float) -> np.ndarray:
    """Complete the first two channels of a wall's map, given the cosine by which the wall faces the camera."""
    glow, up, *_ = cv2.split(glow_and_up)
    by_up = abs(frontal) * np.sqrt(255**2 - np.arange(256) ** 2)
    return cv2.merge([glow, up, cv2.LUT(up, by_up.astype(np.uint8))])


def of_leaves(leaves: np.ndarray, mean_color: np.ndarray) -> np.ndarray:
    """Return the map of foliage uint8 [H,W,3]. Under an even sky, the brighter a leaf is, the more it faces up."""
    from_color = np.zeros((3, 4))
    from_color[UP, :3] = _LEAF_TILT / max(1, mean_color.sum())
    from_color[FRONTAL, 3] = _LEAF_FRONTAL
    return cv2.transform(leaves, from_color)
