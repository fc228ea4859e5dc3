"""Background subtraction: how a frame differs from what most other frames show in each place, on the coarse grid."""

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.masks import distance_to, grown
from vidgen.media.imaging.motion import stays_inside, warp
from vidgen.models.scene.camera import BackgroundMotion, Cells
from vidgen.models.scene.compositing import BLACK_LEVELS, exposure_gain, lower_median
from vidgen.models.scene.store import Scene

_DISTANCES_FRAMES = (2, 4, 6, 9, 12, 16, 22, 30, 40, 52, 64)
"""Of the frames that are compared, on either side. In nearer ones nothing has left its place."""
_NEAR_FRAMES = 16
"""A frame further away counts only if the camera stands."""
_MIN_VIEWS = 2
CLEAR_CELLS = 12.0
"""Background this far from an object is free of its rim and of most of its shade."""
_DISTINCT_LEVELS, _FAINT_LEVELS = 16.0, 5.0
"""By how much a changed area differs somewhere, and everywhere."""
_NOISE_PERCENTILE, _NOISE_FACTOR = 70, 3.0
"""Where water or leaves move, both levels rise by this multiple of this percentile of the differences around the object."""
_MIN_SHADE_LIGHT, _MAX_SHADE_TINT = 0.4, 0.15
"""Shade leaves this share of the light, and the shares of the three colors differ by no more than this."""
_NEIGHBORS = np.ones((3, 3), np.uint8)


class Change(NamedTuple):
    """How each cell differs from the background; all are [h,w].

    Attributes:
        levels: by how much.
        is_darker: whether it has less of all three colors.
        is_shade: whether it is darker as under soft shade: slightly, and without a tint.
    """

    levels: np.ndarray
    is_darker: np.ndarray
    is_shade: np.ndarray

    def noise(self, around: np.ndarray, known: np.ndarray) -> float:
        """The levels by which some cells, which must not be empty, differ anyway; `known` are the objects and their shadows."""
        apart = around & ~grown(known, CLEAR_CELLS)  # or soft shade would count as noise
        return float(_NOISE_FACTOR * np.percentile(self.levels[apart if apart.any() else around], _NOISE_PERCENTILE))

    def faint(self, noise: float) -> np.ndarray:
        """The cells that differ at all."""
        return self.levels > noise + _FAINT_LEVELS

    def distinct(self, noise: float, within: np.ndarray) -> np.ndarray:
        """The changed areas within a mask, by hysteresis thresholding."""
        return connected_to(self.levels > noise + _DISTINCT_LEVELS, within & self.faint(noise))


def find_change(scene: Scene, motion: BackgroundMotion, objects_at: Cells, index: int) -> Change | None:
    """That of a frame; None if its shot has no frame to compare it with."""
    views = list(_changes(scene, motion, objects_at, index))
    return _typical(views) if views else None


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
            yield Change(levels, around.is_darker | ground.is_darker, around.is_shade | ground.is_shade), is_clear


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
    is_darker = is_shown & (most < 1)
    is_shade = is_darker & (least > _MIN_SHADE_LIGHT) & (most - least < _MAX_SHADE_TINT)
    return Change(np.where(is_shown, levels, math.inf), is_darker, is_shade)


def _typical(views: Sequence[tuple[Change, np.ndarray]]) -> Change:
    """The lower median of some changes, each with the cells that are clear of the objects in its frame; 0 where there are too few.

    Those cells come first: a car that slides along itself has the same rim and shade in the same place for many frames.
    """
    levels = np.stack([change.levels for change, _ in views])
    counts = np.isfinite(levels)
    is_clear = counts & np.stack([clear for _, clear in views])
    counts = np.where(is_clear.sum(axis=0) >= _MIN_VIEWS, is_clear, counts)
    num_views = counts.sum(axis=0)

    def mostly(masks: Sequence[np.ndarray]) -> np.ndarray:
        return np.asarray(2 * (np.stack(masks) & counts).sum(axis=0) >= num_views)

    return Change(
        levels=np.where(num_views >= _MIN_VIEWS, lower_median(levels, counts), 0),
        is_darker=mostly([change.is_darker for change, _ in views]),
        is_shade=mostly([change.is_shade for change, _ in views]),
    )
