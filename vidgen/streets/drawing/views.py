"""The window of a frame in which a mesh is rendered, and the way from its samples to pixels."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.streets.coordinates import scaling
from vidgen.streets.drawing.layers import Window
from vidgen.streets.library import fleet
from vidgen.streets.planning.pinhole import Pinhole

_MARGIN_PX = 2
_SUPERSAMPLING = ((40, 100, 250), (2.5, 1.6, 1.0))
"""Samples along a pixel, by the side of the view in pixels."""
_LENS_BLUR_PX = 0.45


def window_of(points_m: np.ndarray, pinhole: Pinhole, size: tuple[int, ...]) -> Window:
    """Return the part of a frame that holds points [N,3] in level coordinates; it may be empty."""
    points_px = pinhole.project(points_m) * size[1]
    corners_px = np.array([points_px.min(axis=0) - _MARGIN_PX, points_px.max(axis=0) + _MARGIN_PX + 1])
    (left, top), (right, bottom) = corners_px.clip(0, size[::-1]).astype(int).tolist()
    return np.s_[top:bottom, left:right]


def into_window(window: Window, width_px: int) -> np.ndarray:
    """Return the homography from positions to the pixels of a window."""
    return scaling(width_px, -np.array([window[1].start, window[0].start]))


def supersample(camera_px: np.ndarray, size: tuple[int, ...]) -> tuple[np.ndarray, tuple[int, int]]:
    """Return the camera matrix and the size of the finer grid on which a view is sampled."""
    factor = float(np.interp((size[0] * size[1]) ** 0.5, *_SUPERSAMPLING))
    height, width = max(2, round(factor * size[0])), max(2, round(factor * size[1]))
    return camera_px * [[width / size[1]], [height / size[0]], [1]], (height, width)


def develop(roots: np.ndarray, is_covered: np.ndarray, size: tuple[int, ...]) -> tuple[np.ndarray, np.ndarray]:
    """Apply the tone curve to the square roots of radiances, and average the samples of each pixel; returns colors and alpha."""
    levels = cv2.LUT(cv2.convertScaleAbs(roots, alpha=255 / fleet.MAX_RADIANCE**0.5), fleet.tone_curve())
    samples = cv2.copyTo(cv2.cvtColor(levels, cv2.COLOR_RGB2RGBA), is_covered.view(np.uint8))
    pixels = cv2.resize(cv2.GaussianBlur(samples, (0, 0), _LENS_BLUR_PX * len(samples) / size[0]), size[::-1])
    return cv2.cvtColor(cv2.cvtColor(pixels, cv2.COLOR_mRGBA2RGBA), cv2.COLOR_RGBA2RGB), pixels[..., 3] / np.float32(255)
