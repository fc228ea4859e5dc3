"""Finds what belongs to an object although its mask lacks it: a racket, a fingertip, a rim of color, the edge of a shadow.

Such a *trace* differs from the background that most other frames show in its place, hangs on the object, and is small beside it.
A passer-by differs and touches too, but is not small. Everything is on the coarse grid.
"""

from __future__ import annotations

import math
from collections.abc import Iterator

import cv2
import numpy as np

from vidgen.imaging.areas import connected_to
from vidgen.imaging.masks import Component, components, grown, without_small
from vidgen.imaging.motion import stays_inside, warp
from vidgen.scene.camera import BackgroundMotion, Cells
from vidgen.scene.layout import objects_in
from vidgen.scene.store import Scene

_DISTANCES_FRAMES = (2, 4, 6, 9, 12, 16)
"""Of the frames that are compared, on either side. In nearer ones the trace has not left its place."""
_MIN_VIEWS = 2
_REACH_LENGTHS = 0.7
"""How far a trace can reach from its object, in lengths of that."""
_MIN_AREA_SHARE, _MAX_AREA_SHARE = 0.01, 0.3
"""Of the object's area. A smaller change is noise, unless it touches the object."""
_MAX_GAP_LENGTHS = 0.15
"""A handle or a string is too thin to show, so a trace may lie this far from its object."""
_RIM_CELLS = 2.0
"""A trace is widened by this: the comparison overlooks its outermost cell."""
_CLEAR_LEVELS, _FAINT_LEVELS = 16.0, 7.0
"""By how much a trace differs somewhere, and everywhere."""
_NOISE_PERCENTILE, _NOISE_FACTOR = 85, 2.0
"""Where water or leaves move, both levels rise by this multiple of this percentile of the differences around the object."""
_NEIGHBORS = np.ones((3, 3), np.uint8)


def find_traces(scene: Scene, motion: BackgroundMotion, objects_at: Cells, shadow: np.ndarray, index: int) -> np.ndarray:
    """The cells of the traces of some objects in a frame, apart from their known shadow; bool [h,w]."""
    objects = objects_at(index)
    found = np.zeros_like(objects)
    if samples := list(_differences(scene, motion, objects_at, index)):
        difference = _lower_median(np.dstack(samples))
        for component in objects_in(objects):
            found |= traces_of(component, objects | shadow, difference)
    return found


def traces_of(component: Component, known: np.ndarray, difference: np.ndarray) -> np.ndarray:
    """The traces of one object, by hysteresis thresholding of the difference [h,w] from the background.

    Args:
        known: the cells of all objects and their shadows.
    """
    area = component.in_frame(known.shape)
    length = max(component.mask.shape)
    reach = grown(area, _REACH_LENGTHS * length)
    found = np.zeros_like(known)
    if not (around := reach & ~known).any():
        return found
    noise = _NOISE_FACTOR * np.percentile(difference[around], _NOISE_PERCENTILE)
    changed = connected_to(~known & (difference > noise + _CLEAR_LEVELS), ~known & (difference > noise + _FAINT_LEVELS))
    is_rim = connected_to(grown(area, 1), changed)
    changed = is_rim | without_small(changed, _MIN_AREA_SHARE * component.num_pixels)
    half_gap = _MAX_GAP_LENGTHS * length / 2
    for group in components(connected_to(grown(connected_to(area, known), half_gap), grown(changed, half_gap))):
        trace = changed[group.window] & group.mask
        if np.count_nonzero(trace) < _MAX_AREA_SHARE * component.num_pixels and reach[group.window][trace].all():
            found[group.window] |= trace
    return grown(found, _RIM_CELLS)


def _differences(scene: Scene, motion: BackgroundMotion, objects_at: Cells, index: int) -> Iterator[np.ndarray]:
    """By how many levels each cell differs from one other frame after another; infinite where that does not show it."""
    colors = scene.coarse(index)
    for direction in (-1, 1):
        for distance, neighbor in zip(range(1, max(_DISTANCES_FRAMES) + 1), motion.shot(index, direction), strict=False):
            if distance in _DISTANCES_FRAMES:
                other = scene.coarse(neighbor.frame)
                hidden = objects_at(neighbor.frame).astype(np.float32)
                flows = motion.flow_of(neighbor.around), motion.flow_of(neighbor.ground)
                yield np.minimum(*(_difference(colors, other, hidden, flow) for flow in flows))


def _difference(colors: np.ndarray, other: np.ndarray, hidden: np.ndarray, flow: np.ndarray) -> np.ndarray:
    """How far each color lies outside those around its place in another frame, so that being off by a cell does not count.

    Source: Birchfield and Tomasi, "A Pixel Dissimilarity Measure That Is Insensitive to Image Sampling", 1998.
    """
    there = warp(other, flow)
    outside = np.maximum(cv2.erode(there, _NEIGHBORS) - colors, colors - cv2.dilate(there, _NEIGHBORS))
    levels = np.maximum.reduce(cv2.split(outside)).clip(min=0)
    return np.where(stays_inside(flow, 0) & (warp(hidden, flow) == 0), levels, math.inf)


def _lower_median(samples: np.ndarray) -> np.ndarray:
    """Of the finite samples [h,w,N]; 0 where there are too few."""
    count = np.isfinite(samples).sum(axis=2)
    rank = np.maximum(count - 1, 0) // 2
    return np.where(count >= _MIN_VIEWS, np.take_along_axis(np.sort(samples), rank[..., None], axis=2)[..., 0], 0)
