"""A photo as layers in depth: subjects are flat cards, and stand on a ground plane that reaches to a flat distance.

Depth is given as disparity, 1 / distance, which is 0 far away and 1 at the main subject. On a plane it is linear in the pixels, so
straight lines stay straight. The ground begins only below all else in the background, so nothing stands across its fold.

Source: Horry et al., "Tour into the Picture", SIGGRAPH 1997; Hoiem et al., "Automatic Photo Pop-up", SIGGRAPH 2005.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.imaging.areas import rows_of
from vidgen.imaging.conditions import resize_labels
from vidgen.imaging.interpolation import interpolated
from vidgen.imaging.masks import components, distance_to, grown, nearest_filled, union
from vidgen.media import depth, paths
from vidgen.single_image.cinemagraph.corridor import Corridor
from vidgen.single_image.cinemagraph.grids import convex_hull, extent, grid_size, odd_side, smoothed, smoothstep, touched_cells
from vidgen.single_image.images import Size, resize_mask, size_text

log = logging.getLogger(__name__)

CELLS = 240
_GROUND_SHARE = 0.85
"""Of the background in a row, from which the row is ground."""
_MIN_GROUND_HEIGHTS = 0.15
"""A lower strip of ground would be sheared too hard."""
_MAX_DISPARITY = 1.6
_CUT_OFF_HEIGHTS = 0.02
"""A subject that ends this near to the bottom of the photo goes on below it."""
_EDGE_EXTENTS = 0.008
"""Near things in a depth map are widened by this, so that it is the background that stretches at their edges."""
_UNCUT_DISPARITY, _PLATEAU_EXTENTS, _SLOPE_EXTENTS = 0.3, 0.03, 0.6
"""The height of the plateau under an uncut subject, its margin and its slope keep lines nearly straight."""
_ASPECT_TOLERANCE = 0.02
_DEPTH_PERCENTILES = (1, 99)
_MIN_NEAREST_SHARE = 0.2
"""Of the median distance. Relative maps put their nearest point at 0, where its disparity would be infinite."""


class Card(NamedTuple):
    """A subject, bool [H,W], which moves as a whole."""

    mask: np.ndarray
    disparity: float


@dataclass(frozen=True)
class DepthLayers:
    """The depth of a photo.

    Attributes:
        background: the disparity behind the cards, float32 [h,w] on a coarse grid.
        cards: from far to near.
        subject: what must stay in the frame, bool [H,W]; by default the main card.
        corridor: the street that the background was taken from, if it was.
    """

    background: np.ndarray
    cards: Sequence[Card] = ()
    subject: np.ndarray | None = None
    corridor: Corridor | None = None

    @classmethod
    def flat(cls, size: tuple[int, ...]) -> DepthLayers:
        """All at one distance."""
        return cls(np.zeros(grid_size(size, CELLS), np.float32))

    @property
    def main_card(self) -> Card | None:
        """The largest."""
        return max(self.cards, key=lambda card: np.count_nonzero(card.mask), default=None)


def estimate_layers(subjects: Sequence[np.ndarray], is_level: np.ndarray, protected: np.ndarray) -> DepthLayers:
    """Layers from masks, bool [H,W] each: of the subjects, of ground and water, and of what must not even be sheared."""
    height = len(is_level)
    is_background = ~grown(union(subjects, is_level.shape), _EDGE_EXTENTS * extent(is_level.shape))
    feet = [sum(rows_of(subject)) for subject in subjects]
    main_foot = feet[int(np.argmax([subject.sum() for subject in subjects]))] if subjects else height
    is_standing = main_foot < (1 - _CUT_OFF_HEIGHTS) * height

    is_other = (is_level & is_background).sum(1) < _GROUND_SHARE * is_background.sum(1)
    horizon = _below(is_other)
    if is_standing and main_foot - horizon < _MIN_GROUND_HEIGHTS * height:
        horizon = 0  # it stands on something, and must not slide: the whole background becomes one gentle slope
    horizon = max(horizon, _below((protected & is_background).any(1)))
    if main_foot - horizon < _MIN_GROUND_HEIGHTS * height:
        return DepthLayers(DepthLayers.flat(is_level.shape).background, [Card(subject, 1.0) for subject in subjects])

    rows_per_disparity = max(main_foot - horizon, (height - horizon) / _MAX_DISPARITY)
    of_rows = ((np.arange(height + 1, dtype=np.float32) - horizon) / rows_per_disparity).clip(0)
    cards = [Card(subject, float(of_rows[foot])) for subject, foot in zip(subjects, feet, strict=True)]
    return DepthLayers(resize_mask(of_rows[:-1, None], grid_size(is_level.shape, CELLS)), _far_to_near(cards))


def uncut_layers(rigid: np.ndarray) -> DepthLayers:
    """Return one surface with little depth, for subjects whose outlines are in doubt. They lie on a plateau with gentle slopes."""
    cells = touched_cells(rigid, grid_size(rigid.shape, CELLS))
    beyond_extents = distance_to(convex_hull(cells)) / extent(cells.shape) - _PLATEAU_EXTENTS
    return DepthLayers(_UNCUT_DISPARITY * smoothstep(1 - beyond_extents / _SLOPE_EXTENTS))


def layers_of_street(corridor: Corridor) -> DepthLayers:
    """Return the depth of a street as one surface."""
    disparity = corridor.disparity(grid_size(corridor.hood.shape, CELLS))
    return DepthLayers(disparity * (_MAX_DISPARITY / disparity.max()), corridor=corridor)


def layers_of_map(disparity: np.ndarray, subjects: Sequence[np.ndarray], protected: np.ndarray) -> DepthLayers:
    """Layers from a user's disparity, [H,W] in 0..1. Subjects are still cards, and what else is protected is made flat."""
    grid = grid_size(disparity.shape, CELLS)
    cards = [Card(subject, float(np.median(disparity[subject]))) for subject in subjects]
    hidden = grown(union(subjects, disparity.shape), 2 * _EDGE_EXTENTS * extent(disparity.shape))
    background = interpolated(resize_mask(disparity, grid), ~touched_cells(hidden, grid))
    side = odd_side(4 * _EDGE_EXTENTS * extent(grid))
    background = cv2.dilate(background, np.ones((side, side), np.uint8))
    for part in components(grown(touched_cells(protected & ~hidden, grid), side / 2)):
        background[part.window][part.mask] = np.median(background[part.window][part.mask])
    return DepthLayers(smoothed(background, _EDGE_EXTENTS), _far_to_near(cards))


def read_disparity(
    source: Path | str | np.ndarray, size: Size, find_sky_and_ground: Callable[[], Sequence[np.ndarray]] | None = None
) -> np.ndarray:
    """Read a depth map of any resolution and range as disparity, float32 in 0..1 at (height, width).

    Args:
        find_sky_and_ground: gives two masks of that size, which tell which end is near. Otherwise, near is bright.

    Raises:
        InputError: it cannot be read, has unknown colors or another shape, or shows no depth.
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
    if not np.ptp(np.percentile(values, _DEPTH_PERCENTILES)):
        raise InputError(f"{name}: shows no depth; all of it is equally bright")
    masks = find_sky_and_ground() if find_sky_and_ground else [np.zeros(size, bool)] * 2
    sky, ground = (resize_labels(mask, values.shape) for mask in masks)
    if depth.seems_upside_down(values, sky):
        log.warning("%s: seems to be upside down, as happens if only the photo has an EXIF rotation; if so, turn it", name)
    if coloring in (depth.CARLA, depth.CARLA_BGR) or depth.grows_with_distance(values, sky, ground):
        log.info("%s: distant areas are brighter, so it is read as distance, not as disparity", name)
        values = _invert_distance(np.where(sky & (values == 0), values.max(), values))
    return resize_mask(np.interp(values, np.percentile(values, _DEPTH_PERCENTILES), (0, 1)).astype(np.float32), size)


def _invert_distance(distance: np.ndarray) -> np.ndarray:
    nearest = np.percentile(distance, _DEPTH_PERCENTILES[0])
    beyond = (distance - nearest).clip(min=0)
    return 1 / (beyond + (max(nearest, _MIN_NEAREST_SHARE * np.median(beyond)) or 1))


def _below(rows: np.ndarray) -> int:
    """The first row below all that are marked."""
    return int(np.flatnonzero(rows).max(initial=-1)) + 1


def _far_to_near(cards: list[Card]) -> list[Card]:
    return sorted(cards, key=lambda card: card.disparity)
