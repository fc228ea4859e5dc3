"""Invents what no frame shows, from patches of its surroundings.

Source: Criminisi et al., "Region Filling and Object Removal by Exemplar-Based Image Inpainting", 2004. The search is OpenCV's
exhaustive template matching, at a reduced size; pixels are those of the search.
"""

import math
from collections.abc import Iterator
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import blurred, distance_to, feathered, grown
from vidgen.models.scene.compositing import color_matched, dot, length, over, resized

_SEARCH_SIDE_PIXELS = 160
"""The surroundings of a hole are searched at about this size, which takes a few milliseconds a patch."""
_RADIUS_PIXELS = 10
"""Of a patch: large enough to hold a brick or a branch."""
_SIDE_PIXELS = 2 * _RADIUS_PIXELS + 1
_MIN_DEPTH_PIXELS = 2
"""A thinner hole has no room for texture."""
_SEAM_PIXELS = 2
_EDGE_LEVELS = 40.0
"""An edge this strong doubles the priority of a patch, so that lines are continued first."""
_LIGHT_LEVELS = 40.0
"""Smaller differences between a patch and its place are light, and are evened out. Larger ones are edges, which would glow."""
_LIGHT_CONFIDENCE = 1 / 8
"""Of one pixel's difference. It is low, so that the correction is smooth."""
_LEVELS_PER_RADIUS = 15.0
"""The difference that a source costs for each radius above or below its target: depth changes with height."""

_Box = tuple[slice, slice]


class _Match(NamedTuple):
    """A patch to fill, its best source, and its pixels that are still open."""

    target: _Box
    source: _Box
    is_open: np.ndarray


def inpainted(image: np.ndarray, hole: np.ndarray, usable: np.ndarray, *, textured: bool = True) -> np.ndarray:
    """An image uint8 [H,W,3] whose hole is filled from the usable pixels, both bool [H,W].

    Args:
        textured: whether to copy patches. A smooth fill does not flicker if it is made anew for each frame.
    """
    depth = min(float(distance_to(~hole).max()), max(hole.shape))
    surroundings = box_of(grown(hole, 2 * depth + 4 * _RADIUS_PIXELS))
    if surroundings is None:
        return image
    hole = hole[surroundings]
    known = usable[surroundings] & ~hole
    if not known.any():
        known = ~hole
    filled = np.rint(interpolated(image[surroundings], known)).astype(np.uint8)
    reduction = math.ceil(math.sqrt(hole.size) / _SEARCH_SIDE_PIXELS)
    if textured and depth > _MIN_DEPTH_PIXELS * reduction:
        _copy_patches(filled, hole, known, reduction)
    result = image.copy()
    result[surroundings][hole] = filled[hole]
    return result


def _copy_patches(image: np.ndarray, hole: np.ndarray, known: np.ndarray, reduction: int) -> None:
    """Replace the smooth fill of a hole in place, searching at a size that is `reduction` times smaller."""
    size = hole.shape[0] // reduction, hole.shape[1] // reduction

    def enlarged(box: _Box) -> _Box:
        rows, columns = (slice(reduction * side.start, reduction * side.stop) for side in box)
        return rows, columns

    whole = enlarged(np.s_[0 : size[0], 0 : size[1]])
    small = resized(image[whole], size).astype(np.float32)
    for match in _matches(small, hole=resized(hole[whole], size) > 0, known=resized(~known[whole], size) == 0):
        below = image[enlarged(match.target)]
        is_light = length(small[match.target] - small[match.source]) < _LIGHT_LEVELS
        patch = color_matched(image[enlarged(match.source)], below, (is_light & ~match.is_open) * _LIGHT_CONFIDENCE)
        below[:] = over(below, patch, resized(feathered(match.is_open, _SEAM_PIXELS), below.shape))
        small[match.target] = resized(below, match.is_open.shape)


def _matches(image: np.ndarray, hole: np.ndarray, known: np.ndarray) -> Iterator[_Match]:
    """The patches that fill a hole, in their order. The caller fills `image` as it goes."""
    centers = cv2.erode(known.view(np.uint8), np.ones((_SIDE_PIXELS, _SIDE_PIXELS), np.uint8))
    is_source = centers[_RADIUS_PIXELS:-_RADIUS_PIXELS, _RADIUS_PIXELS:-_RADIUS_PIXELS] > 0  # by top left corners
    confidence = known.astype(np.float32)
    # The smooth fill keeps one texture from taking the whole hole. It is compared with blurred sources, or flat ones would win.
    sharp = image.copy()
    soft = blurred(image, _RADIUS_PIXELS / 4)
    while hole.any() and is_source.any():
        target, support = _next_target(image, hole, confidence)
        cost = squared_differences(sharp, image[target], ~hole[target]) + squared_differences(soft, image[target], hole[target])
        rows_apart = np.arange(len(cost))[:, None] - target[0].start
        cost += (_SIDE_PIXELS * _LEVELS_PER_RADIUS * rows_apart / _RADIUS_PIXELS) ** 2
        top, left = np.unravel_index(np.where(is_source, cost, np.inf).argmin(), cost.shape)
        yield _Match(target, _patch_at(int(top), int(left)), hole[target])
        confidence[target][hole[target]] = support
        hole[target] = False


def _next_target(image: np.ndarray, hole: np.ndarray, confidence: np.ndarray) -> tuple[_Box, float]:
    """The patch with the highest priority, and its confidence: priority = confidence * strength of edges (their equation 1)."""
    edges = length(cv2.morphologyEx(image, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8))) * ~hole
    support = cv2.blur(confidence, (_SIDE_PIXELS, _SIDE_PIXELS))
    priority = np.where(hole, support * (_EDGE_LEVELS + cv2.blur(edges, (5, 5))), -1)
    center = np.unravel_index(priority.argmax(), hole.shape)
    top, left = np.clip(np.subtract(center, _RADIUS_PIXELS), 0, np.subtract(hole.shape, _SIDE_PIXELS))
    return _patch_at(top, left), float(support[center])


def _patch_at(top: int, left: int) -> _Box:
    return np.s_[top : top + _SIDE_PIXELS, left : left + _SIDE_PIXELS]


def squared_differences(image: np.ndarray, patch: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """The sum over a mask of (I - P)^2 at each place of an image, without the constant P^2: I^2 - 2 I P, by correlations."""
    squares = cv2.matchTemplate(dot(image, image), mask.astype(np.float32), cv2.TM_CCORR)
    return squares - 2 * cv2.matchTemplate(image, patch * mask[..., None], cv2.TM_CCORR)
