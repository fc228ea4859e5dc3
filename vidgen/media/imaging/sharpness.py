"""How much fine detail a part of an image has. Images are uint8 [H,W,3], and masks bool [H,W]."""

import cv2
import numpy as np

from vidgen.media.imaging.masks import blurred, grown

_FINE_PX = 0.8
_COARSE_PX = 2.4
_GRAIN_PX = 2.0
_RIM_PX = 7
_SHARP_RATIO = 0.3
"""Of fine to coarse detail in a picture that is sharp to the pixel. It falls about in proportion as a picture is enlarged."""


def fine_contrast(image: np.ndarray, mask: np.ndarray) -> float:
    """Measure the median of its grain, as a share of its mean brightness, well inside a mask; 0 if nothing is."""
    gray, inside = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY).astype(np.float32), grown(mask, -_RIM_PX)
    return float(np.median(np.abs(_high_pass(gray, _GRAIN_PX)[inside])) / max(1, gray[inside].mean())) if inside.any() else 0.0


def sharpness_of(image: np.ndarray, mask: np.ndarray) -> float:
    """Estimate the share of its size at which a part of an image would be sharp."""
    gray = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY).astype(np.float32)
    inside = cv2.erode(mask.view(np.uint8), np.ones((_RIM_PX, _RIM_PX), np.uint8))
    fine, coarse = (cv2.norm(_high_pass(_high_pass(gray, sigma), sigma), cv2.NORM_L2, inside) for sigma in (_FINE_PX, _COARSE_PX))
    rounding = cv2.countNonZero(inside) / 4
    return min(1, (np.sqrt(max(0, fine**2 - rounding)) + 1) / (_SHARP_RATIO * coarse + 1))


def _high_pass(gray: np.ndarray, sigma_px: float) -> np.ndarray:
    return gray - blurred(gray, sigma_px)
