"""What planning takes from a simulator's depth: the ground plane, and how far upright things are.

On flat ground, inverse depth is linear in the row: 1 / Z = (y - horizon) / scale, where scale = f h / cos(pitch).
Source: Labayrade et al., "Real Time Obstacle Detection in Stereovision on Non Flat Road Geometry Through V-disparity", IV 2002.
"""

from __future__ import annotations

from dataclasses import replace
from typing import NamedTuple

import numpy as np

from vidgen.imaging.conditions import resize_labels
from vidgen.streets.planning.depth import Stixels
from vidgen.streets.planning.pinhole import Pinhole

_MIN_ROWS, _MIN_ROW_PIXELS, _NUM_ROWS = 6, 4, 64
_FOCAL_LENGTH_RANGE = (0.35, 1.5)


class GroundPlane(NamedTuple):
    """The horizon in frame widths below the top, and the product of disparity and depth in meters."""

    horizon: float
    scale: float


def fit_ground(depth_m: np.ndarray, ground: np.ndarray) -> GroundPlane | None:
    """Fit a plane to the depth of a mask, [H,W] both; None if too little of it is in view, or if it does not recede upward."""
    is_known = ground & (depth_m > 0) & np.isfinite(depth_m)
    rows = np.flatnonzero(is_known.sum(axis=1) >= _MIN_ROW_PIXELS)
    if len(rows) < _MIN_ROWS:
        return None
    rows = rows[:: max(1, len(rows) // _NUM_ROWS)]
    y = (rows + 0.5) / depth_m.shape[1]
    inverse = np.array([1 / float(np.median(depth_m[row, is_known[row]])) for row in rows])
    half = len(rows) // 2  # Theil's estimator, which a few rows of hood or hill do not move
    slope = float(np.median((inverse[-half:] - inverse[:half]) / (y[-half:] - y[:half])))
    return GroundPlane(float(np.median(y - inverse / slope)), 1 / slope) if slope > 0 else None


def fit_pinhole(estimate: Pinhole, plane: GroundPlane) -> Pinhole:
    """Return the camera that sees a plane. Cars tell its height better than its focal length, so that is what gives way."""
    pinhole = replace(estimate, horizon=plane.horizon)
    focal_length = np.clip(plane.scale * np.cos(pinhole.pitch) / estimate.height_m, *_FOCAL_LENGTH_RANGE)
    pinhole = replace(pinhole, focal_length=float(focal_length))
    return replace(pinhole, height_m=float(plane.scale * np.cos(pinhole.pitch) / focal_length))


def measure_stixels(estimated: Stixels, labels: np.ndarray, depth_m: np.ndarray, plane: GroundPlane) -> Stixels:
    """Replace stixels by the mean disparity of their class in each column of `labels`, which may be smaller than the depth."""
    disparity = plane.scale / resize_labels(depth_m, labels.shape).astype(np.float32)
    stixels = dict(estimated)
    for label in estimated:
        mask = (labels == label) & (disparity > 0)
        if len(columns := np.flatnonzero(mask.any(axis=0))):
            means = disparity[:, columns].mean(axis=0, where=mask[:, columns])
            stixels[label] = np.interp(np.arange(labels.shape[1]), columns, means)
    return stixels
