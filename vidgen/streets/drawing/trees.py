"""What makes a tree of a patch of leaves: a ragged outline and a trunk. Label maps draw crowns smooth, and call trunks foliage."""

import cv2
import numpy as np

from vidgen.media.imaging.areas import rows_of
from vidgen.media.imaging.masks import distance_to

RIM = 0.009
"""Frame widths by which gaps between leaves reach into a crown."""
_LEAF, _TWIG = 0.004, 0.02
"""Frame widths. Shadows between these sizes become gaps."""
_USUAL_GAP, _GAP_CONTRAST = 0.25, 0.6
"""The share of the rim that gaps take, and by what share a spot is darker than its surroundings if it takes a whole rim more."""
BARK = np.array([1.15, 0.98, 0.8], np.float32)
"""The color of a trunk, relative to the brightness of its leaves."""


class Crowns:
    """The foliage of a frame.

    Only a thick crown with a smooth outline gets gaps. Where a simulator has labeled leaves and the gaps between them, they stay.

    Attributes:
        mask, rim: all of it, and the part through which what is behind it may show; bool [H,W].
    """

    def __init__(self, mask: np.ndarray, behind: np.ndarray) -> None:
        self.mask = mask
        self._rim_px = RIM * mask.shape[1]
        rows = slice(2 + sum(rows_of(mask)) + round(2 * self._rim_px))
        square = np.ones((1 | round(2 * self._rim_px),) * 2, np.uint8)
        open_space, thick = (cv2.morphologyEx(part[rows].view(np.uint8), cv2.MORPH_OPEN, square) for part in (behind, mask))
        depth_px = distance_to(open_space.view(bool), rough=True)
        self.rim = np.zeros_like(mask)
        self.rim[rows] = mask[rows] & (depth_px <= self._rim_px) & cv2.dilate(thick, np.ones((3, 3), np.uint8)).view(bool)
        self._rows = rows
        self._open_space = open_space
        self._rim_pixels = np.flatnonzero(self.rim)
        self._depth_px = depth_px.take(self._rim_pixels)

    def see_through(self, labels: np.ndarray) -> np.ndarray:
        """Return a label map in which the rim has a class that lies beside it."""
        square = np.ones((3 + 2 * int(self._rim_px),) * 2, np.uint8)
        beside = cv2.dilate(labels[self._rows] * self._open_space, square)
        labels = labels.copy()
        labels.put(self._rim_pixels, beside.take(self._rim_pixels))
        return labels

    def rim_alpha(self, leaves: np.ndarray) -> np.ndarray:
        """Return the opacity of each pixel of the rim. Gaps are the shadows of the leaves' texture, so they travel with it."""
        brightness = cv2.cvtColor(leaves[self._rows], cv2.COLOR_RGB2GRAY)
        coverage = self.mask[self._rows] * np.uint8(255)

        def mean_within(side: float) -> np.ndarray:
            size = (1 | round(side * self.mask.shape[1]),) * 2
            total, covered = (cv2.blur(plane, size).take(self._rim_pixels) for plane in (brightness, coverage))
            return total * 255.0 / covered.clip(min=1)

        gap_depth = _USUAL_GAP + (1 - mean_within(_LEAF) / (mean_within(_TWIG) + 1)) / _GAP_CONTRAST
        return (self._depth_px - gap_depth.clip(0, 1) * self._rim_px + 0.5).clip(0, 1)

    def lay_over(self, image: np.ndarray, leaves: np.ndarray, rim_alpha: np.ndarray) -> None:
        """Draw them into an image uint8 [H,W,3]."""
        behind, in_front = (pixels.reshape(-1, 3).take(self._rim_pixels, axis=0).astype(float) for pixels in (image, leaves))
        cv2.copyTo(leaves, self.mask.view(np.uint8), image)
        image.reshape(-1, 3)[self._rim_pixels] = np.rint(behind + rim_alpha[:, None] * (in_front - behind))
