"""Judges the facades in a user's footage. A short drive passes few houses, sees each in many stills, and blurs some."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import blurred

_FINE_PX, _COARSE_PX = 0.8, 2.4
_SHARP_RATIO = 0.3
"""Of fine to coarse detail in a picture that is sharp to the pixel. It falls about in proportion as a picture is enlarged."""
_NOISE = 0.5
"""Levels of fine detail that come from rounding and compression."""
_SAME_IOU = 0.6


def resolution_of(image: np.ndarray, walls: np.ndarray) -> float:
    """Estimate the width in pixels at which the walls of a photo would be sharp; 0 if it has none."""
    gray = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY).astype(np.float32)
    inside = cv2.erode(walls.view(np.uint8), np.ones((7, 7), np.uint8))
    fine, coarse = (cv2.norm(_high_pass(_high_pass(gray, sigma), sigma), cv2.NORM_L2, inside) for sigma in (_FINE_PX, _COARSE_PX))
    fine = np.sqrt(max(0, fine**2 - _NOISE**2 * cv2.countNonZero(inside)))
    return image.shape[1] * min(1, fine / (_SHARP_RATIO * coarse + 1))


def _high_pass(gray: np.ndarray, sigma_px: float) -> np.ndarray:
    return gray - blurred(gray, sigma_px)


def show_the_same(walls: np.ndarray, photo: int) -> np.ndarray:
    """Find the layouts of walls, bool [N,h,w], that resemble one of them, as they do until the car has passed its houses."""
    return (walls & walls[photo]).sum(axis=(1, 2)) > _SAME_IOU * (walls | walls[photo]).sum(axis=(1, 2))
