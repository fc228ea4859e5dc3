"""What planning takes from a simulator's depth: the ground plane, and how far upright things are.

On flat ground, inverse depth is linear in the row: 1 / Z = (y - horizon) / scale, where scale = f h / cos(pitch).
Source: Labayrade et al., "Real Time Obstacle Detection in Stereovision on Non Flat Road Geometry Through V-disparity", IV 2002.
"""

from dataclasses import replace
from typing import NamedTuple

import numpy as np

from vidgen.media.imaging.conditions import resize_labels
from vidgen.models.geometry.depth import Stixels
from vidgen.models.geometry.pinhole import Pinhole

_MIN_ROWS, _MIN_ROW_PIXELS, _NUM_ROWS = 6, 4, 64
_FOCAL_LENGTH_RANGE = (0.35, 1.5)
_NUM_POINTS, _NUM_REWEIGHTINGS = 400, 6
_MIN_VIEW_DEGREES, _MAX_VIEW_DEGREES = 45, 150
"""A road's camber bends it as much as the rays of a narrower lens do."""
_MAX_MISFIT_SHARE = 0.75
"""Of the misfit that the ground has if its depth is taken as it is."""
_EXACT_MISFIT = 1e-6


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


def ray_lengths(rows: np.ndarray, columns: np.ndarray, size: tuple[int, ...], view_degrees: float | np.ndarray) -> np.ndarray:
    """Return the distance of pixels at a depth of 1, for frames of (height, width) and a horizontal field of view."""
    height, width = size
    off_center = np.hypot(rows + 0.5 - height / 2, columns + 0.5 - width / 2) / (width / 2)
    lengths: np.ndarray = np.hypot(1, off_center * np.tan(np.radians(view_degrees) / 2))
    return lengths


def fit_view_degrees(meters: np.ndarray, ground: np.ndarray) -> int | None:
    """Find the field of view that flattens the ground if `meters` are distances along the rays, [H,W] both.

    Returns None if the ground is about as flat with `meters` taken as depth along the axis, which is a field of view of 0.
    """
    points = np.argwhere(ground)
    if len(points) < _MIN_ROWS * _MIN_ROW_PIXELS:
        return None
    rows, columns = np.random.default_rng(0).choice(points, _NUM_POINTS).T
    views = np.arange(_MAX_VIEW_DEGREES + 1)
    depths = meters[rows, columns] / ray_lengths(rows, columns, meters.shape, views[:, None])
    misfits = _misfits_of_planes(depths[..., None] * np.stack([rows, columns, np.full_like(rows, len(meters))], axis=1))
    best = int(misfits.argmin())
    return best if best >= _MIN_VIEW_DEGREES and misfits[best] < _MAX_MISFIT_SHARE * misfits[0] else None


def _misfits_of_planes(points: np.ndarray) -> np.ndarray:
    """Fit a plane to each set of points [S,N,3], with Cauchy's weights against curbs; returns the median relative errors [S]."""
    weights = np.ones(points.shape[:2])
    for _ in range(_NUM_REWEIGHTINGS):
        weighted = (weights[..., None] * points).transpose(0, 2, 1)
        normals = np.linalg.pinv(weighted @ points) @ weighted.sum(axis=2, keepdims=True)
        errors = np.abs(points @ normals - 1)[..., 0]
        misfits: np.ndarray = np.median(errors, axis=1).clip(min=_EXACT_MISFIT)
        weights = 1 / (1 + (errors / misfits[:, None]) ** 2)
    return misfits


def fit_pinhole(estimate: Pinhole, plane: GroundPlane, stated_focal_length: float | None = None) -> Pinhole:
    """Return the camera that sees a plane. Cars tell its height better than its focal length, so that is what gives way."""
    pinhole = replace(estimate, horizon=plane.horizon)
    focal_length = stated_focal_length or np.clip(plane.scale * np.cos(pinhole.pitch) / estimate.height_m, *_FOCAL_LENGTH_RANGE)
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
