"""Registers the frames of a camera that stays in its place, on a tripod or in a calm hand.

On plain ground, dense flow follows every soft shadow, and its chained homographies drift. So corners are tracked instead (Lucas
and Kanade, 1981), from the *reference* of each block of frames into its frames and into other references. A way between any two
frames then has three steps at most.
"""

import functools
from collections.abc import Callable

import cv2
import numpy as np

from vidgen.media.imaging.masks import blurred, grown
from vidgen.models.scene.compositing import resized
from vidgen.models.scene.store import CACHED_FRAMES, FINE_PIXELS_PER_CELL, Scene

_BLOCK_FRAMES = 16
_LIGHT_PIXELS = 4.0
"""Coarser changes are those of exposure and shade. Pixels are those of `Scene.gray`."""
_WINDOW_PIXELS = 11
_CORNER_SPACING_PIXELS = 16
"""Wide, so that a passer-by has few votes."""
_MIN_CORNER_QUALITY = 0.005
"""Share of the strongest corner's strength."""
_MAX_CORNERS, _MIN_CORNERS = 200, 8
_PYRAMID_LEVELS = 2
_INLIER_PIXELS = 0.5
_MIN_CORRELATION = 0.8
_MIN_INLIER_SHARE = 0.7
"""Of the corners that are found again."""
_MIN_TRACKED_SHARE = 0.35
"""Of all corners. With fewer, a logo or a car's hood may be all that stays."""
_MIN_SPANNED_SHARE = 0.3
"""Of the frame, which the corners that stay must enclose: a subtitle before a blurred pan has many, but in one strip."""
_MAX_SWAY_SIDES = 0.03
"""Share of the shorter side by which a corner may shift. A camera that moves more has parallax."""
_OBJECT_RIM_CELLS = 3.0
_CELLS_TO_PIXELS = np.diag([FINE_PIXELS_PER_CELL, FINE_PIXELS_PER_CELL, 1.0])
_CELLS_TO_PIXELS[:2, 2] = (FINE_PIXELS_PER_CELL - 1) / 2


class Tripod:
    """Compares the frames of a scene outside the cells of some objects, which `objects` gives by index."""

    def __init__(self, scene: Scene, objects: Callable[[int], np.ndarray]) -> None:
        self._scene = scene
        self._objects = objects
        self._step = functools.lru_cache(2 * CACHED_FRAMES)(self._fit)

    def rests(self, index: int) -> bool:
        """Whether the camera stays in its place through the block of a frame. Even in a pan, neighbors are close."""
        end = min(_reference_of(index) + _BLOCK_FRAMES, self._scene.num_frames)
        return self._step(max(0, end - _BLOCK_FRAMES), end - 1) is not None

    def between(self, first: int, second: int) -> np.ndarray | None:
        """The homography [3,3] from the cells of a frame to those of any other; None unless the camera stands in one place."""
        own, other = _reference_of(first), _reference_of(second)
        if not self.rests(first) or (across := self._step(own, other)) is None:
            return None
        into_first, into_second = self._step(own, first), self._step(other, second)
        if into_first is None or into_second is None:
            return None
        return np.asarray(into_second @ across @ np.linalg.inv(into_first))

    def _fit(self, first: int, second: int) -> np.ndarray | None:
        if first == second:
            return np.eye(3)
        here, there = self._scene.gray(first), self._scene.gray(second)
        hidden = grown(self._objects(first) | self._objects(second), _OBJECT_RIM_CELLS)
        sway = fitted_sway(here, there, usable=resized(hidden, here.shape) == 0)
        return None if sway is None else np.linalg.inv(_CELLS_TO_PIXELS) @ sway @ _CELLS_TO_PIXELS


def _reference_of(index: int) -> int:
    return index - index % _BLOCK_FRAMES


def fitted_sway(here: np.ndarray, there: np.ndarray, usable: np.ndarray) -> np.ndarray | None:
    """The slight similarity [3,3] that takes most corners in the usable part of a gray image into another, if there is one."""
    here, there = _detail(here), _detail(there)
    corners = cv2.goodFeaturesToTrack(here, _MAX_CORNERS, _MIN_CORNER_QUALITY, _CORNER_SPACING_PIXELS, mask=usable.view(np.uint8))
    if corners is None or len(corners) < _MIN_CORNERS:
        return None
    found, is_tracked = _tracked(here, there, corners)
    min_inliers = max(_MIN_TRACKED_SHARE * len(corners), _MIN_INLIER_SHARE * is_tracked.sum())
    is_near = is_tracked & (np.linalg.norm(found - corners, axis=-1) < _MAX_SWAY_SIDES * min(here.shape))
    if is_near.sum() < min_inliers:
        return None
    matrix, is_inlier = cv2.estimateAffinePartial2D(corners[is_near], found[is_near], ransacReprojThreshold=_INLIER_PIXELS)
    if matrix is None or is_inlier.sum() < min_inliers:
        return None
    spanned = cv2.contourArea(cv2.convexHull(corners[is_near][is_inlier.ravel() > 0]))
    return np.vstack([matrix, (0, 0, 1)]) if spanned >= _MIN_SPANNED_SHARE * here.size else None


def _tracked(here: np.ndarray, there: np.ndarray, corners: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """The places of corners [N,1,2] in another image, and whether each looks the same there, [N,1]. Those of mere noise do not."""
    window = _WINDOW_PIXELS, _WINDOW_PIXELS
    found, is_found, _ = cv2.calcOpticalFlowPyrLK(here, there, corners, corners.copy(), winSize=window, maxLevel=_PYRAMID_LEVELS)
    is_tracked = is_found > 0
    for place in np.flatnonzero(is_tracked):
        before = cv2.getRectSubPix(here, window, corners[place, 0].tolist())
        after = cv2.getRectSubPix(there, window, found[place, 0].tolist())
        is_tracked[place] = cv2.matchTemplate(before, after, cv2.TM_CCOEFF_NORMED).item() > _MIN_CORRELATION
    return found, is_tracked


def _detail(gray: np.ndarray) -> np.ndarray:
    return (128 + gray.astype(np.float32) - blurred(gray, _LIGHT_PIXELS)).clip(0, 255).astype(np.uint8)
