"""Describes a picture by the directions of its edges, which survive any change of its colors."""

import cv2
import numpy as np

from vidgen.media.imaging.conditions import resize_image

SIDE = 160
_SURROUNDINGS = (15, 15)
_SUM_OF_CHANNELS = np.ones((1, 3), np.float32)


def edge_directions(pixels: np.ndarray, size: tuple[int, int] = (SIDE, SIDE), weight: np.ndarray | float = 1.0) -> np.ndarray:
    """Return the local directions of edges, whichever side is darker, as float32 [h,w,2] with a norm of 1, or 0 without edges.

    The product of two such arrays, summed up, is about 0 for unrelated pictures and 1 for equal ones.

    Args:
        pixels: uint8 [H,W,3].
        size: (h, w).
        weight: [h,w,1]; how much each place counts.
    """
    small = cv2.GaussianBlur(resize_image(pixels, size).astype(np.float32), (0, 0), 1)
    dx, dy = cv2.Sobel(small, cv2.CV_32F, 1, 0), cv2.Sobel(small, cv2.CV_32F, 0, 1)
    xx, yy, xy = (cv2.transform(product, _SUM_OF_CHANNELS) for product in (dx * dx, dy * dy, dx * dy))
    energy = xx + yy
    energy += energy.mean() + 1
    doubled_angles = cv2.merge([(xx - yy) / energy, 2 * xy / energy])
    local = weight * (doubled_angles - cv2.blur(doubled_angles, _SURROUNDINGS))  # every landscape has a horizon
    return local / max(1e-6, float(np.linalg.norm(local)))
