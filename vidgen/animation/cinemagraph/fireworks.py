"""Outline fireworks, and find their bursts: places from which thin bright lines run in all directions."""

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import (
    coordinates,
    extent,
    gradient,
    grid_size,
    line_tensor,
    odd_side,
    smoothed,
    touched_cells,
)
from vidgen.animation.cinemagraph.lights import highlights
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import closed, grown, without_holes

_LINE_CELLS, _CELLS = 480, 120
_LINE_EXTENTS = 0.008
"""Over this distance, lines have one direction."""
_NOISE_LEVELS = 4.0
_RADII_EXTENTS = (0.05, 0.1, 0.2)
_MIN_BURST = 0.2
"""The share of a disk in which lines run toward its center, less that in which they are parallel."""
_APART_EXTENTS = 0.06
_SPARK_EXTENTS, _SPARK_LEVELS = 0.01, 30
"""The greatest width of a spark, and its least contrast."""
_GAP_EXTENTS = 0.02
"""Between the sparks of a burst."""


def fireworks_in(photo: np.ndarray, rough: np.ndarray) -> np.ndarray:
    """The sparks in a rough area, with the gaps between them, bool [H,W]."""
    small = resize_image(photo, grid_size(photo.shape, _LINE_CELLS))
    gap_cells = _GAP_EXTENTS * extent(small.shape)
    is_spark = touched_cells(rough, (small.shape[0], small.shape[1])) & (highlights(small, _SPARK_EXTENTS).max(2) > _SPARK_LEVELS)
    found = without_holes(grown(closed(is_spark, gap_cells), gap_cells / 2), (4 * gap_cells) ** 2)
    return resize_mask(found.astype(np.float32), (photo.shape[0], photo.shape[1])) > 0.5


def from_bursts(photo: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """The way from the nearest burst of a mask to each of its cells, in extents, float32 [h,w,2]. The mask may be on any grid."""
    small = resize_image(photo, grid_size(photo.shape, _LINE_CELLS))
    scores = _burst_scores(small, resize_mask(mask.astype(np.float32), small.shape[:2]) > 0)
    side = odd_side(2 * _APART_EXTENTS * extent(scores.shape))
    is_peak = (scores == cv2.dilate(scores, np.ones((side, side), np.uint8))) & (scores > _MIN_BURST)
    places = coordinates(mask.shape)
    centers = coordinates(scores.shape)[is_peak] * len(mask) / len(scores) if is_peak.any() else places[mask].mean(0)[None]
    ways = places - centers[0]
    for center in centers[1:]:
        other = places - center
        np.copyto(ways, other, where=(np.hypot(*other.T) < np.hypot(*ways.T)).T[..., None])
    return ways / extent(mask.shape)


def _burst_scores(photo: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """How well the bright lines in a mask run toward each place, up to 1, on a coarse grid."""
    slopes = gradient(highlights(photo).max(2).astype(np.float32)) * mask[..., None]
    parts = resize_mask(line_tensor(slopes), grid_size(mask.shape, _CELLS))
    cosine, sine, energy = cv2.split(smoothed(parts, _LINE_EXTENTS))
    lines = [part / (energy + _NOISE_LEVELS**2) for part in (cosine, sine)]
    scores = np.zeros_like(energy)
    for radius_extents in _RADII_EXTENTS:
        radius = max(1, round(radius_extents * extent(energy.shape)))
        dx, dy = cv2.split(coordinates((2 * radius + 1,) * 2) - radius)
        disk = (np.hypot(dx, dy) <= radius) / np.float32(np.pi * radius**2)
        rays = disk * np.cos(2 * np.arctan2(dy, dx)), disk * np.sin(2 * np.arctan2(dy, dx))
        radial = sum(cv2.filter2D(part, -1, ray, borderType=cv2.BORDER_CONSTANT) for part, ray in zip(lines, rays, strict=True))
        parallel = np.hypot(*(cv2.filter2D(part, -1, disk, borderType=cv2.BORDER_CONSTANT) for part in lines))
        scores = np.maximum(scores, radial - parallel)
    return scores
