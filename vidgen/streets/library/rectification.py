"""Finds the houses, fences and trees in a photo as in a drive, and turns them into frontal pictures at true scale."""

import itertools
from collections.abc import Iterator
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.media.imaging.masks import components
from vidgen.media.imaging.sharpness import sharpness_of
from vidgen.media.label_roles import classes_in
from vidgen.models.geometry.coordinates import scaling, warped
from vidgen.models.geometry.pinhole import Pinhole
from vidgen.streets.library import town
from vidgen.streets.library.library_file import Photo
from vidgen.streets.planning.world.fronts import HOUSES, PLANTS
from vidgen.streets.planning.world.legend import Legend
from vidgen.streets.planning.world.view import View
from vidgen.streets.planning.world.walls import LOT_M, Panel, Walls
from vidgen.streets.textures import tiled

_MIN_SIDE = 0.1
"""Frame widths. A piece with less area than a square of this side is a scrap."""
_MIN_KNOWN_SHARE = 0.6
_THUMBNAIL_TEXELS_PER_M = 4
_TONE_QUANTILES = (0.1, 0.3, 0.5, 0.7, 0.9)


@dataclass(frozen=True)
class Piece:
    """An upright rectangle that a photo shows.

    Attributes:
        into_photo_px: the homography from meters to the right of its lower left corner, and down from there.
        slant: see `Wall`.
        pixels_per_m: how sharp it is.
        tones: the logarithms of some quantiles of its red, green and blue.
    """

    label: int
    into_photo_px: np.ndarray
    size_m: tuple[float, float]
    slant: float
    pixels_per_m: float
    tones: tuple[float, ...] = ()

    def view(self, image: np.ndarray, height_m: float, texels_per_m: float, interpolation: int) -> np.ndarray:
        """Rectify a map of the photo's size, up to some height."""
        size = tuple(max(1, round(texels_per_m * side_m)) for side_m in (height_m, self.size_m[0]))
        into_photo_px = self.into_photo_px @ scaling(1 / texels_per_m, np.array([0, -height_m]))
        return warped(image, into_photo_px, size, interpolation, cv2.BORDER_CONSTANT)

    def thumbnail(self, image: np.ndarray) -> np.ndarray:
        """Rectify all of it, coarsely."""
        return self.view(image, self.size_m[1], _THUMBNAIL_TEXELS_PER_M, cv2.INTER_NEAREST)


def pieces_in(photo: Photo, vanishing_point: np.ndarray, legend: Legend) -> Iterator[Piece]:
    """Yield the pieces that are large, and mostly in plain view."""
    height, width = photo.labels.shape
    view = View.at_origin(Pinhole(height / width, float(vanishing_point[1])))
    road_heading = view.pinhole.heading_toward(float(vanishing_point[0]))
    min_pixels = round((_MIN_SIDE * width) ** 2)
    for label in classes_in(photo.labels):
        mask, build = photo.labels == label, legend.build_of(label)
        if build is None or np.count_nonzero(mask) < min_pixels:
            continue
        sights = [(view, legend.profile(photo.labels, label))]
        panels = Walls(label, build, itertools.count()).step(mask.any(axis=0), sights, road_heading, time_s=0)
        sharpness = sharpness_of(photo.image, mask)
        if build == PLANTS:
            pieces = [_crown(label, area.box, panels, width, sharpness) for area in components(mask, 2 * min_pixels)]
        else:
            pieces = [_front(panel, view, width, sharpness) for panel in panels if mask[:, panel.columns].sum() > min_pixels]
        for piece in pieces:
            is_wide = build != HOUSES or piece.size_m[0] > LOT_M / 3
            is_known = piece.thumbnail(mask.view(np.uint8)) > 0
            if is_wide and is_known.mean() > _MIN_KNOWN_SHARE:
                tones = np.log1p(np.quantile(piece.thumbnail(photo.image)[is_known], _TONE_QUANTILES, axis=0))
                yield replace(piece, tones=tuple(tones.ravel().tolist()))


def rectify(photo: Photo, piece: Piece, *, is_house: bool) -> np.ndarray:
    """Return a piece at the scale of the `town`. What the photo hides is copied from beside it, and missing floors from below."""
    width_m, seen_m = piece.size_m
    height_m = max(seen_m, town.GROUND_FLOOR_M + town.NUM_UPPER_FLOORS * town.FLOOR_M) if is_house else seen_m
    inside = cv2.erode((photo.labels == piece.label).view(np.uint8), np.ones((5, 5), np.uint8), borderValue=(0,))
    pixels = piece.view(photo.image, height_m, town.WALL_TEXELS_PER_M, cv2.INTER_CUBIC)
    known = piece.view(inside, height_m, town.WALL_TEXELS_PER_M, cv2.INTER_NEAREST) > 0
    step_m = town.FLOOR_M if is_house else seen_m / 3
    shifts_m = [(width_m / 2, 0), (-width_m / 2, 0), (0, step_m), (0, 2 * step_m), (0, step_m), (0, -step_m / 2), (0, -step_m)]
    return tiled(pixels, known, (scaling(1, np.multiply(shift_m, town.WALL_TEXELS_PER_M)) for shift_m in shifts_m), feather_px=8)


def _front(panel: Panel, view: View, width_px: int, sharpness: float) -> Piece:
    wall, (start_m, stop_m) = panel.wall, panel.wall.extent_m
    into_photo_px = scaling(width_px) @ np.linalg.inv(wall.from_frame(view)) @ scaling(1, np.array([start_m, 0]))
    size_m = min(stop_m - start_m, LOT_M), min(wall.height_m, 2 * LOT_M)
    return Piece(wall.label, into_photo_px, size_m, wall.slant, sharpness * width_px / panel.depth_m)


def _crown(label: int, box_px: np.ndarray, panels: list[Panel], width_px: int, sharpness: float) -> Piece:
    """Take an area of foliage as it is. A far one counts as nearer, since finer leaves look better than blurred ones."""
    left, top, right, bottom = box_px.tolist()
    depths_m = [panel.depth_m for panel in panels if panel.columns.start < right and panel.columns.stop > left]
    pixel_m = float(np.clip(min(depths_m, default=LOT_M), LOT_M, 2 * LOT_M)) / width_px
    size_m = (right - left) * pixel_m, (bottom - top) * pixel_m
    return Piece(label, scaling(1 / pixel_m, np.array([left, bottom])), size_m, 0.0, sharpness / pixel_m)
