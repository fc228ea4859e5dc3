"""Finds what belongs to an object although its mask lacks it: a racket, a fingertip, a rim of color, the edge of a shadow.

Such a *trace* differs from the background that most other frames show in its place, hangs on the object, and is small beside it.
A passer-by differs and touches too, but is not small; mere shade may have any size.
Everything is on the coarse grid.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.imaging.areas import connected_to
from vidgen.imaging.masks import Component, components, distance_to, grown, without_small
from vidgen.imaging.motion import stays_inside, warp
from vidgen.scene.camera import BackgroundMotion, Cells
from vidgen.scene.compositing import BLACK_LEVELS, exposure_gain, lower_median
from vidgen.scene.layout import objects_in
from vidgen.scene.store import Scene

_DISTANCES_FRAMES = (2, 4, 6, 9, 12, 16, 22, 30, 40, 52, 64)
"""Of the frames that are compared, on either side. In nearer ones the trace has not left its place."""
_NEAR_FRAMES = 16
"""A frame further away counts only if the camera stands."""
_MIN_VIEWS = 2
CLEAR_CELLS = 12.0
"""Background this far from an object is free of its rim and of most of its shade."""
_REACH_LENGTHS = 0.7
"""How far a trace can reach from its object, in lengths of that."""
_MIN_AREA_SHARE, _MAX_AREA_SHARE = 0.01, 0.3
"""Of the object's area. A smaller change is noise, unless it touches the object."""
_MAX_GAP_LENGTHS = 0.15
"""A handle or a string is too thin to show, so a trace may lie this far from its object."""
_RIM_CELLS = 2.0
"""A trace is widened by this, since the comparison overlooks its outermost cell. So near, any change counts as a trace."""
_DISTINCT_LEVELS, _FAINT_LEVELS = 16.0, 5.0
"""By how much a trace differs somewhere, and everywhere."""
_NOISE_PERCENTILE, _NOISE_FACTOR = 70, 3.0
"""Where water or leaves move, both levels rise by this multiple of this percentile of the differences around the object."""
_MIN_SHADE_LIGHT, _MAX_SHADE_TINT = 0.4, 0.15
"""Shade leaves this share of the light, and the shares of the three colors differ by no more than this."""
_NEIGHBORS = np.ones((3, 3), np.uint8)


class Change(NamedTuple):
    """How each cell differs from the background: by how many levels, and whether it is only darker. Both are [h,w]."""

    levels: np.ndarray
    is_shade: np.ndarray


def find_traces(scene: Scene, motion: BackgroundMotion, objects_at: Cells, shadow: np.ndarray, index: int) -> np.ndarray:
    """The cells of the traces of some objects in a frame, apart from their known shadow; bool [h,w]."""
    objects = objects_at(index)
    found = np.zeros_like(objects)
    if views := list(_changes(scene, motion, objects_at, index)):
        change = _typical(views)
        for component in objects_in(objects):
            found |= traces_of(component, objects | shadow, change)
    return found


def traces_of(component: Component, known: np.ndarray, change: Change) -> np.ndarray:
    """The traces of one object, by hysteresis thresholding.

    Args:
        known: the cells of all objects and their shadows.
    """
    area = component.in_frame(known.shape)
    length = max(component.mask.shape)
    reach = grown(area, _REACH_LENGTHS * length)
    if not (around := reach & ~known).any():
        return around
    apart = around & ~grown(known, CLEAR_CELLS)  # or soft shade would count as noise
    noise = _NOISE_FACTOR * np.percentile(change.levels[apart if apart.any() else around], _NOISE_PERCENTILE)
    faint = ~known & (change.levels > noise + _FAINT_LEVELS)
    changed = connected_to(faint & (change.levels > noise + _DISTINCT_LEVELS), faint)
    touches = connected_to(grown(area, 1), changed)
    changed = touches | without_small(changed, _MIN_AREA_SHARE * component.num_pixels)
    found = faint & grown(area, _RIM_CELLS)
    half_gap = _MAX_GAP_LENGTHS * length / 2
    for group in components(connected_to(grown(connected_to(area, known), half_gap), grown(changed, half_gap))):
        trace = changed[group.window] & group.mask
        solid = trace & ~change.is_shade[group.window]
        if np.count_nonzero(solid) < _MAX_AREA_SHARE * component.num_pixels and reach[group.window][solid].all():
            found[group.window] |= trace & reach[group.window]
    return grown(found, _RIM_CELLS)


def _changes(scene: Scene, motion: BackgroundMotion, objects_at: Cells, index: int) -> Iterator[tuple[Change, np.ndarray]]:
    """Against one other frame after another, by the better of the two homographies into it; see `_typical`."""
    colors = scene.coarse(index)
    for direction in (-1, 1):
        for distance, neighbor in enumerate(motion.shot(index, direction), 1):
            if distance > _NEAR_FRAMES and not neighbor.stands:
                continue
            if distance not in _DISTANCES_FRAMES:
                continue
            other = scene.coarse(neighbor.frame)
            hidden = objects_at(neighbor.frame).astype(np.float32)
            flow = motion.flow_of(neighbor.around)
            around = _change(colors, other, hidden, flow)
            ground = around if neighbor.stands else _change(colors, other, hidden, motion.flow_of(neighbor.ground))
            levels = np.minimum(around.levels, ground.levels)
            is_clear = warp(distance_to(objects_at(neighbor.frame)), flow) > CLEAR_CELLS
            yield Change(levels, around.is_shade | ground.is_shade), is_clear


def _change(colors: np.ndarray, other: np.ndarray, hidden: np.ndarray, flow: np.ndarray) -> Change:
    """How far each color lies outside those around its place in another frame, so that being off by a cell does not count.

    The levels are infinite where that frame does not show the background. Its exposure is matched first.

    Source: Birchfield and Tomasi, "A Pixel Dissimilarity Measure That Is Insensitive to Image Sampling", 1998.
    """
    is_shown = stays_inside(flow, 0) & (warp(hidden, flow) == 0)
    warped = warp(other, flow)
    there = cv2.transform(warped + BLACK_LEVELS, np.diag(exposure_gain(colors, warped, is_shown)))
    here = colors + BLACK_LEVELS
    outside = np.maximum(cv2.erode(there, _NEIGHBORS) - here, here - cv2.dilate(there, _NEIGHBORS))
    levels = np.maximum.reduce(cv2.split(outside)).clip(min=0)
    light = cv2.split(here / there)
    least, most = np.minimum.reduce(light), np.maximum.reduce(light)
    is_shade = (least > _MIN_SHADE_LIGHT) & (most < 1) & (most - least < _MAX_SHADE_TINT)
    return Change(np.where(is_shown, levels, math.inf), is_shown & is_shade)


def _typical(views: Sequence[tuple[Change, np.ndarray]]) -> Change:
    """The lower median of some changes, each with the cells that are clear of the objects in its frame; 0 where there are too few.

    Those cells come first: a car that slides along itself has the same rim and shade in the same place for many frames.
    """
    levels = np.stack([change.levels for change, _ in views])
    counts = np.isfinite(levels)
    is_clear = counts & np.stack([clear for _, clear in views])
    counts = np.where(is_clear.sum(axis=0) >= _MIN_VIEWS, is_clear, counts)
    num_views = counts.sum(axis=0)
    num_shaded = (np.stack([change.is_shade for change, _ in views]) & counts).sum(axis=0)
    return Change(np.where(num_views >= _MIN_VIEWS, lower_median(levels, counts), 0), is_shade=2 * num_shaded >= num_views)
