"""Steadies the outlines of scenery, which tremble in drawn and in predicted label maps alike."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.streets.coordinates import grid, sample
from vidgen.streets.egomotion import Geometry
from vidgen.streets.settings import STREET


class OutlineFilter:
    """A recursive, motion-compensated filter, only where scenery has lately changed its class. Objects leave no trails."""

    def __init__(self) -> None:
        self._last: tuple[np.ndarray, np.ndarray] | None = None

    def step(self, image: np.ndarray, frame: Geometry) -> np.ndarray:
        """The next frame, uint8 [H,W,3]."""
        (height, width), near = frame.labels.shape, np.ones((5, 5), np.uint8)
        objects, countdown = cv2.dilate(frame.objects.view(np.uint8), near), np.zeros_like(frame.labels)
        objects[[0, -1]] = objects[:, [0, -1]] = 1  # nothing is known beyond the frame
        if self._last is not None and not frame.is_cut:
            places = grid(height, width) + frame.flow / width
            labels, objects_before, counted = cv2.split(sample(self._last[1], places, cv2.INTER_NEAREST))
            changed = cv2.dilate((labels != frame.labels).view(np.uint8), near) * np.uint8(STREET.fade_frames)
            countdown = np.maximum(changed, np.maximum(counted, 1) - 1) * (1 - np.maximum(objects, objects_before))
            weight = np.sqrt(countdown / np.float32(STREET.fade_frames)) * STREET.outline_memory
            image = cv2.blendLinear(sample(self._last[0], places, cv2.INTER_CUBIC), image, weight, 1 - weight)
        self._last = image.copy(), cv2.merge([frame.labels, objects, countdown])
        return image
