"""Enlarges a coarse map so that its outlines follow the edges of an image.

Source: He, Sun and Tang, "Guided Image Filtering", 2013; the coefficients are computed on the coarse grid and enlarged, as in
He and Sun, "Fast Guided Filter", 2015.
"""

import cv2
import numpy as np

_SMOOTHNESS = 1e-4
"""Variance of gray, 0..1, below which a window counts as flat."""


class GuidedFilter:
    """The filter of an image, uint8 [H,W,3], for maps of a (height, width). The radius of its windows is in their pixels."""

    def __init__(self, image: np.ndarray, size: tuple[int, ...], radius: int) -> None:
        self._window = 2 * radius + 1, 2 * radius + 1
        self._guide = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY).astype(np.float32) / 255
        self._coarse = cv2.resize(self._guide, size[::-1], interpolation=cv2.INTER_AREA)
        self._mean_guide = self._mean(self._coarse)
        self._variance = self._mean(self._coarse * self._coarse) - self._mean_guide * self._mean_guide

    def enlarge(self, values: np.ndarray) -> np.ndarray:
        """Return a map, float32 [h,w], at the image's size. It may overshoot at edges."""
        mean = self._mean(values)
        slope = (self._mean(self._coarse * values) - self._mean_guide * mean) / (self._variance + _SMOOTHNESS)
        slope, offset = (cv2.resize(self._mean(part), self._guide.shape[::-1]) for part in (slope, mean - slope * self._mean_guide))
        return slope * self._guide + offset

    def _mean(self, values: np.ndarray) -> np.ndarray:
        return cv2.blur(values, self._window, borderType=cv2.BORDER_REFLECT)
