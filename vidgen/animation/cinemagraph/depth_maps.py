"""The depth map of a photo, as estimated or as read from a user's file.

Depth is given as relative disparity, 1 / distance, which is 0 at the farthest place and 1 at the nearest.
"""

import logging
from collections.abc import Callable, Sequence
from pathlib import Path

import numpy as np

from vidgen.animation.cinemagraph.detection import along_edges
from vidgen.animation.cinemagraph.grids import extent, grid_size, touched_cells
from vidgen.animation.cinemagraph.head import PATCH_EXTENTS
from vidgen.animation.images import Size, resize_mask, size_text
from vidgen.errors import InputError
from vidgen.media import depth, paths
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import depth_inside, grown, nearest_filled, union

log = logging.getLogger(__name__)

_CELLS = 240
_MIN_SPREAD = 0.5
"""If the head's disparities span less, they are its noise on a flat picture."""
_ASPECT_TOLERANCE = 0.02
_DEPTH_PERCENTILES = (1, 99)
_MIN_NEAREST_SHARE = 0.2
"""Of the median distance. Relative maps put their nearest point at 0, where its disparity would be infinite."""


def sharpened(patches: np.ndarray, photo: np.ndarray, subjects: Sequence[np.ndarray]) -> np.ndarray:
    """Enlarge the head's disparities [h,w] along the edges of a photo and the outlines of its subjects; float32 [H,W] in 0..1."""
    size = photo.shape[0], photo.shape[1]
    far, near = np.percentile(patches, _DEPTH_PERCENTILES)
    if near - far < _MIN_SPREAD:
        return np.zeros(size, np.float32)
    grid = grid_size(size, _CELLS)
    cells = along_edges(np.interp(patches, (far, near), (0, 1)).astype(np.float32), resize_image(photo, grid))

    # A patch on an outline mixes both sides, so each side is continued from farther in.
    patch_cells = PATCH_EXTENTS * extent(grid)
    is_clear = ~grown(touched_cells(union(subjects, size), grid), patch_cells)
    disparity = resize_mask(interpolated(cells, is_clear), size)
    for subject in subjects:
        inside = depth_inside(touched_cells(subject, grid))
        own = interpolated(cells, inside >= min(patch_cells / 2, inside.max()))
        np.copyto(disparity, resize_mask(own, size), where=subject)
    return disparity


def read_disparity(
    source: Path | str | np.ndarray, size: Size, find_sky_and_ground: Callable[[], Sequence[np.ndarray]] | None = None
) -> np.ndarray:
    """Read a depth map of any resolution and range as disparity, float32 in 0..1 at (height, width).

    Args:
        find_sky_and_ground: gives two masks of that size, which tell which end is near. Otherwise, near is bright.

    Raises:
        InputError: it cannot be read, has unknown colors or another shape, is upside down, or is of one level other than
            black, which means flat.
    """
    name = "`depth`" if isinstance(source, np.ndarray) else paths.display(source)
    pixels = depth.read_map(source if isinstance(source, np.ndarray) else Path(source))
    coloring = depth.find_coloring(pixels, name)
    values = depth.to_numbers(pixels, coloring)
    finite = values[np.isfinite(values)]
    if not finite.size:
        raise InputError(f"{name}: the depth map has no finite values")
    values = nearest_filled(values.clip(finite.min(), finite.max()), ~np.isnan(values))
    if abs(values.shape[1] * size[0] / (values.shape[0] * size[1]) - 1) > _ASPECT_TOLERANCE:
        raise InputError(f"{name}: {size_text(values.shape)} does not have the aspect ratio of the photo, {size_text(size)}")
    if not isinstance(source, np.ndarray) and depth.is_own_disparity(Path(source)):
        return resize_mask(values / np.iinfo(pixels.dtype).max, size)
    if not values.any():  # as that of a flat picture is saved
        log.warning("%s: is all black, so the photo is taken to be flat", name)
        return np.zeros(size, np.float32)
    if not np.ptp(values):
        raise InputError(f"{name}: shows no depth; all of it is equally bright")
    masks = find_sky_and_ground() if find_sky_and_ground else [np.zeros(size, bool)] * 2
    sky, ground = (resize_labels(mask, values.shape) for mask in masks)
    if depth.seems_upside_down(values, sky):
        raise InputError(
            f"{name}: is upside down, as happens if only the photo has an EXIF rotation",
            hint="turn or flip the depth map, so that its sky lies where that of the photo does",
        )
    if coloring in (depth.CARLA, depth.CARLA_BGR) or depth.grows_with_distance(values, sky, ground):
        log.info("%s: distant areas are brighter, so it is read as distance, not as disparity", name)
        values = _invert_distance(np.where(sky & (values == 0), values.max(), values))
    return resize_mask(np.interp(values, _range_of(values), (0, 1)).astype(np.float32), size)


def _range_of(values: np.ndarray) -> tuple[float, float]:
    """Return the least and the greatest value without outliers, unless those are all the depth that a map has."""
    far, near = np.percentile(values, _DEPTH_PERCENTILES)
    return (far, near) if far < near else (values.min(), values.max())


def _invert_distance(distance: np.ndarray) -> np.ndarray:
    nearest = np.percentile(distance, _DEPTH_PERCENTILES[0])
    beyond = (distance - nearest).clip(min=0)
    return 1 / (beyond + (max(nearest, _MIN_NEAREST_SHARE * np.median(beyond)) or 1))
