"""Find fireworks: bursts are places from which thin bright lines run in all directions."""

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import coordinates, extent, gradient, grid_size, line_tensor, odd_side, smoothed
from vidgen.animation.cinemagraph.lights import highlights
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import closed, grown, without_holes

_LINE_CELLS, _CELLS = 480, 120
_LINE_EXTENTS = 0.008
"""Over this distance, lines have one direction."""
_NOISE_LEVELS = 4.0
_RADII_EXTENTS = (0.05, 0.1, 0.2)
_MIN_BURST, _SURE_BURST = 0.2, 0.4
"""The share of a disk in which lines run toward its center, less that in which they are parallel. One burst must be sure."""
_MIN_AIR = 0.15
"""The head has seen no fireworks, and only suspects them of being fire, lightning or spray."""
_APART_EXTENTS = 0.06
_SPARK_EXTENTS, _SPARK_LEVELS = 0.01, 45
"""The greatest width of a spark, and its least contrast."""
_GAP_EXTENTS = 0.02
"""Between the sparks of a burst."""
_MAX_SKY_LEVELS = 110
"""The median brightness between the sparks."""


def fireworks_in(photo: np.ndarray, air: np.ndarray) -> np.ndarray:
    """The bursts in a dark sky, with the gaps between their sparks, bool [H,W].

    Args:
        air: the probability that a place shows something in the air, on any grid. It tells a burst from a wheel or a bloom.
    """
    small = resize_image(photo, grid_size(photo.shape, _LINE_CELLS))
    size, gap_cells = small.shape[:2], _GAP_EXTENTS * extent(small.shape)
    may_be_air = smoothed(resize_mask(air, size), _GAP_EXTENTS) > _MIN_AIR
    is_spark = may_be_air & (highlights(small, _SPARK_EXTENTS).max(2) > _SPARK_LEVELS)
    is_burst = may_be_air & (resize_mask(_burst_scores(small, np.ones(size, bool)), size) > _SURE_BURST)
    found = connected_to(is_burst, grown(closed(is_spark, gap_cells), gap_cells / 2))
    between = cv2.cvtColor(small, cv2.COLOR_RGB2GRAY)[found & ~is_spark]
    if not between.size or np.median(between) > _MAX_SKY_LEVELS:
        return np.zeros(photo.shape[:2], bool)
    return resize_mask(without_holes(found, 4 * gap_cells**2).astype(np.float32), (photo.shape[0], photo.shape[1])) > 0.5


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
