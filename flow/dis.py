"""Dense inverse search on gray arrays. Does not import torch.

Source: Kroeger et al., "Fast Optical Flow using Dense Inverse Search", ECCV 2016, as OpenCV implements it.
"""

import threading
from typing import Any

import cv2
import numpy as np

_MIN_SIDE_PIXELS = 16
_MIN_SIDE_PIXELS_IF_REDUCED = 32
"""If a side is shorter than a patch at the finest scale, OpenCV chooses scales only by the width and reads outside the image."""


class DisSearch:
    """Estimates flow between images of any size, in any thread.

    Args:
        preset: one of OpenCV's, which also gives the settings that are None.
        finest_scale: how often the images are halved for the last search.
    """

    def __init__(self, preset: int, *, finest_scale: int | None = None, num_variational_iterations: int | None = None) -> None:
        self._preset = preset
        self._finest_scale = finest_scale
        self._num_variational_iterations = num_variational_iterations
        self._min_side = _MIN_SIDE_PIXELS if finest_scale == 0 else _MIN_SIDE_PIXELS_IF_REDUCED
        self._of_thread = threading.local()

    def __call__(self, first: np.ndarray, second: np.ndarray) -> np.ndarray:
        """Flow from the grid of one image, uint8 [H,W], into another: float32 [H,W,2], (dx, dy) in pixels."""
        height, width = first.shape
        flow = self._search_for(first.shape).calc(self._padded(first), self._padded(second), None)
        return np.ascontiguousarray(flow[:height, :width])

    def _padded(self, image: np.ndarray) -> np.ndarray:
        rows, columns = (max(0, self._min_side - side) for side in image.shape)
        return cv2.copyMakeBorder(image, 0, rows, 0, columns, cv2.BORDER_REPLICATE)

    def _search_for(self, size: tuple[int, ...]) -> Any:
        """OpenCV's object, one for each thread: its buffers cannot be shared, and are slow to make."""
        own = self._of_thread
        if getattr(own, "size", None) != size:
            own.size = size
            own.search = cv2.DISOpticalFlow.create(self._preset)
            if self._num_variational_iterations is not None:
                own.search.setVariationalRefinementIterations(self._num_variational_iterations)
            own.finest_scale = own.search.getFinestScale() if self._finest_scale is None else self._finest_scale
        own.search.setFinestScale(own.finest_scale)  # OpenCV changes it for small images, and the next flow would differ
        return own.search
