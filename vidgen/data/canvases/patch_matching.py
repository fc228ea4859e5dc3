"""Finds the patch of footage that is nearest in content to a patch of a canvas.

At the same place, the footage has the same classes, but other markings, shadows and windows. A discriminator would tell the two
apart by those, and have the generator wipe out a line or add a stain.

Source: Richter et al., "Enhancing Photorealism Enhancement", TPAMI 2022, section 4.2.
"""

import cv2
import numpy as np

from vidgen.data.canvases.shots import Layers
from vidgen.types import Size

_NUM_CANDIDATES = 16
_STRIDE_PX = 8
_CONTRAST_WEIGHT = 2.0
"""Of a difference between the logarithms of brightness, against the share of pixels that have another class."""


def nearest_patch(moment: Layers, corner: tuple[int, int], size: Size, random: np.random.Generator) -> tuple[int, int]:
    """Return its top and left. It lies at about the same height in the frame, and so at about the same distance."""
    last = np.subtract(moment["labels"].shape, size)
    tops = corner[0] + random.integers(-size[0] // 4, size[0] // 4 + 1, _NUM_CANDIDATES)
    candidates = [corner, *zip(tops.clip(0, last[0]).tolist(), random.integers(last[1] + 1, size=len(tops)).tolist(), strict=True)]

    def describe(image: np.ndarray, top: int, left: int) -> tuple[np.ndarray, np.ndarray]:
        window = np.s_[top : top + size[0] : _STRIDE_PX, left : left + size[1] : _STRIDE_PX]
        brightness = np.sort(np.log(cv2.cvtColor(image[window], cv2.COLOR_RGB2GRAY) + 10.0), axis=None)
        return moment["judged_labels"][window], brightness - brightness.mean()

    classes, contrasts = describe(moment["frames"], *corner)

    def distance(candidate: tuple[int, int]) -> float:
        their_classes, their_contrasts = describe(moment["target"], *candidate)
        return float(np.mean(classes != their_classes) + _CONTRAST_WEIGHT * np.std(contrasts - their_contrasts))

    return min(candidates, key=distance)
