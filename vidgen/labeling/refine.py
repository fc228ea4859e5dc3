"""Class shares on a small grid, enlarged to the size of a frame with outlines along the image's edges."""

import numpy as np

from vidgen.media.imaging.guided_filter import GuidedFilter

_LEAST_SHARE = 0.02


def refine(shares: np.ndarray, pixels: np.ndarray, *, radius: int = 1) -> tuple[np.ndarray, np.ndarray]:
    """The likeliest class of each pixel, by a guided filter whose guide is the image in gray.

    Args:
        shares: float32 [C,h,w].
        pixels: uint8 [H,W,3].
        radius: of the windows, in pixels of the small grid.

    Returns:
        int64 [H,W], and the share of that class, float32 [H,W] in 0..1.
    """
    height, width = pixels.shape[:2]
    outlines = GuidedFilter(pixels, shares.shape[1:], radius)
    best = np.full((height, width), -1.0, np.float32)
    classes = np.zeros((height, width), np.int64)
    for number in range(len(shares)):
        share = np.ascontiguousarray(shares[number])
        if share.max() <= _LEAST_SHARE:
            continue
        full = outlines.enlarge(share)
        classes[full > best] = number
        np.maximum(best, full, out=best)
    return classes, best.clip(0, 1)
