"""Straight edges in an image."""

import cv2
import numpy as np


def line_segments(image: np.ndarray) -> np.ndarray:
    """The two ends (x, y) of each straight edge of an image, uint8 [H,W,3]: float32 [N,2,2] in pixels. N may be 0.

    Source: von Gioi et al., "LSD: a Line Segment Detector", 2012.
    """
    found = cv2.createLineSegmentDetector().detect(cv2.cvtColor(image, cv2.COLOR_RGB2GRAY))[0]
    return np.empty((0, 2, 2), np.float32) if found is None else found.reshape(-1, 2, 2)
