"""Find what surrounds a traveling thing: its ground and horizon, its shadow or reflection, and what it will pass behind."""

import cv2
import numpy as np

from vidgen.animation.cinemagraph.bodies import waterline
from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.grids import box_mask, convex_hull, extent, point_mask
from vidgen.animation.cinemagraph.head import CERTAIN, LIKELY, PATCH_EXTENTS, SUSPECTED
from vidgen.animation.cinemagraph.journeys import Journey
from vidgen.animation.cinemagraph.outlining import numbered
from vidgen.animation.cinemagraph.regions import resize_regions
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.masks import Component, blurred, grown

_WATER = ("lake", "sea", "river")
_SHADOW_HEIGHTS, _SHADOW_LIGHT = 0.4, 0.75
"""A shadow lies within this distance of the foot of its thing, and has at most this share of the ground's light."""
_CONTACT_HEIGHTS = 0.05
"""Of a doubtful shadow, only what is this near to the thing goes along."""
_MIN_HORIZON_HEIGHTS = 0.5
"""The horizon is taken to be at least so far above the foot of a thing, which limits how fast that grows."""
_POST_ASPECT = 2
"""What is this many times as high as wide stands upright, even if the head takes it for scenery."""
_MAX_PROBES = 24
"""SAM is asked about this many places on a route."""


def plan_journey(mask: np.ndarray, velocity: np.ndarray, contents: PhotoContents) -> Journey:
    """Return the journey of a thing, bool [H,W], at a velocity in pixels per frame. Without ground below it, it flies."""
    left, top, right, bottom = Component.of(mask).box
    reach = _SHADOW_HEIGHTS * (bottom - top)
    is_level = (contents.probability("ground", *_WATER) > SUSPECTED) & ~mask
    below = box_mask(np.array([left - reach, bottom - reach / 2, right + reach, bottom + reach]), mask.shape) & ~mask
    neighbors = _neighbors(mask, contents)
    if not below.any() or is_level[below].mean() < SUSPECTED:
        return Journey(mask, np.zeros_like(mask), tuple(velocity), neighbors=neighbors)

    far_row = np.percentile(np.nonzero(connected_to(below, is_level))[0], 1) - PATCH_EXTENTS * extent(mask.shape)
    horizon = min(far_row, bottom - _MIN_HORIZON_HEIGHTS * (bottom - top))
    is_glossy = contents.probability(*_WATER) > SUSPECTED  # a polished floor mirrors too
    floats = contents.solids.may_float(mask) or bool(is_glossy[below].mean() > SUSPECTED)
    foreground = _foreground(mask, velocity, contents)
    shadow = _reflection(mask, contents) if floats else _shadow(mask, below, is_level, contents.photo)
    if not floats and (contents.probability("still")[shadow] > LIKELY).any():  # it has run into a wall or a post
        shadow &= grown(convex_hull(mask), _CONTACT_HEIGHTS * (bottom - top))
    return Journey(mask, shadow & ~mask & ~foreground, tuple(velocity), horizon, floats, foreground, neighbors)


def _neighbors(mask: np.ndarray, contents: PhotoContents) -> np.ndarray:
    """Return the rough mask of the other things, beings and lettering in the photo."""
    patch_pixels = PATCH_EXTENTS * extent(mask.shape)
    is_thing = contents.probability("thing", "being", "lettering") > CERTAIN
    return grown(is_thing & ~grown(mask, 2 * patch_pixels), patch_pixels)


def _shadow(mask: np.ndarray, below: np.ndarray, is_level: np.ndarray, photo: np.ndarray) -> np.ndarray:
    """Return the dark ground that touches a thing. `below` is the area around its foot."""
    light = blurred(photo.mean(2), 1)
    is_dark = light < _SHADOW_LIGHT * np.median(light[below & is_level])
    is_near = grown(below, _SHADOW_HEIGHTS * len(Component.of(mask).mask) / 2)
    is_underneath = convex_hull(mask) | (below & mask.any(0))
    return connected_to(grown(mask, 2), is_dark & is_near & (is_level | is_underneath)) & ~mask


def _reflection(mask: np.ndarray, contents: PhotoContents) -> np.ndarray:
    """Return the mirror image of a thing below its waterline, with a margin for the ripples. It ends at the bank."""
    area = Component.of(mask)
    patch_pixels = PATCH_EXTENTS * extent(mask.shape)
    rows, columns = np.nonzero(convex_hull(mask))
    surface = waterline(area)[columns - area.box[0]]
    mirrored = np.zeros_like(mask)
    mirrored[(2 * surface - rows - 1).clip(0, len(mask) - 1), columns] = True
    is_bank = (contents.probability("ground", "plant") > CERTAIN) & ~grown(mask, patch_pixels)
    return grown(mirrored, patch_pixels / 2) & ~is_bank


def _foreground(mask: np.ndarray, velocity: np.ndarray, contents: PhotoContents) -> np.ndarray:
    """Return the mask of what a thing passes behind. Whatever hides the ground under its route must stand nearer than it."""
    grid = contents.outliner.grid
    own = resize_regions(mask.view(np.uint8), grid) > 0
    if not own.any():
        return np.zeros_like(mask)
    level = resize_mask(contents.probability("ground", *_WATER), grid)
    loose = resize_mask(contents.probability("thing", "being", "plant", "lettering"), grid)
    patch_cells = PATCH_EXTENTS * extent(grid)
    ring = grown(own, patch_cells) & ~convex_hull(own)  # a post may stand right before it
    underfoot = grown(point_mask(_foot(own), grid), 2 * patch_cells)

    def is_obstacle(outline: np.ndarray) -> bool:
        height, width = Component.of(outline).mask.shape
        if height < 2 * patch_cells or level[outline].mean() > LIKELY:
            return False
        if own[outline].mean() > SUSPECTED or outline[ring].mean() > SUSPECTED:  # it is the thing, or its backdrop
            return False
        is_post = height > _POST_ASPECT * width
        may_carry_it = outline[underfoot].any()  # as a table does
        return bool(is_post or (loose[outline].mean() > LIKELY and not may_carry_it))

    obstacles = []
    unexplained = (1 - level) * (_track(own, velocity) & ~grown(own, patch_cells / 3))
    for _ in range(_MAX_PROBES):
        row, column = np.unravel_index(unexplained.argmax(), grid)
        if unexplained[row, column] < SUSPECTED:
            break
        cell = float(column), float(row)
        unexplained[grown(point_mask(cell, grid), patch_cells)] = 0
        outlines = [one for one in contents.outliner.readings(cell, LIKELY) if one[row, column] and is_obstacle(one)]
        if outlines:
            obstacles.append(max(outlines, key=np.count_nonzero))
            unexplained[obstacles[-1]] = 0
    return (numbered(contents.photo, obstacles) > 0) & ~mask if obstacles else np.zeros_like(mask)


def _foot(mask: np.ndarray) -> tuple[int, int]:
    """Return the pixel (x, y) under the lowest part of a thing."""
    bottom = int(Component.of(mask).box[3])
    return round(np.flatnonzero(mask[bottom - 1]).mean()), bottom


def _track(mask: np.ndarray, velocity: np.ndarray) -> np.ndarray:
    """Return the mask of the line that the foot of a thing follows, from under the thing to the edge of the photo."""
    left, top, right, bottom = Component.of(mask).box.tolist()
    foot = _foot(mask)
    end = np.rint(foot + sum(mask.shape) * velocity / (np.hypot(*velocity) or 1)).astype(int)
    track = cv2.line(np.zeros(mask.shape, np.uint8), foot, end.tolist(), 1)
    track[bottom : bottom + 1, left:right] = 1
    track[: (top + bottom) // 2] = 0  # farther away, it would meet the backdrop
    return track.view(bool)
