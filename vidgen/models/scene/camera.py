"""The motion of the background around and behind some objects, on the coarse grid.

A cell p of one frame is at H(p + parallax(p)) in the next. The homography H is fitted to optical flow by RANSAC, and is not misled
by things that move. The parallax is the flow that is left once the frames are registered; behind the objects, it is interpolated.
`vidgen.streets` estimates the camera from label maps instead of pixels.
"""

import functools
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

import cv2
import numpy as np

from flow.consistency import Tolerance
from vidgen.media.imaging.areas import rows_of
from vidgen.media.imaging.cuts import CutRule
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import blurred, distance_to, feathered, grown
from vidgen.media.imaging.motion import fine_flow, inconsistency, stays_inside, warp
from vidgen.models.scene.compositing import length, over, resized
from vidgen.models.scene.store import CACHED_FRAMES, FINE_PIXELS_PER_CELL, REACH_FRAMES, Scene
from vidgen.models.scene.tripod import Tripod

FLOW_SPILL_CELLS = 3.0
"""How far the flow of an object spills over its outline: about a patch of DIS."""
_FLOW_TOLERANCE = Tolerance(squared_pixels=0.25**2, relative=0)
"""In cells: about the accuracy of DIS."""
_MAX_INCONSISTENCY = 4.0
"""Times that tolerance. Flow that misses its way back by more is not used for a homography."""
_FLAT_SHARE = 0.25
"""Share of the cells, those with the weakest corners, whose flow is a guess."""
_CORNER_WINDOW = 7
_AROUND_SIDES = 0.3
"""The background this near to an object tells the motion behind it."""
_FIT_SPACING_CELLS = 3
"""Nearer flow vectors come from the same patch, and tell a fit nothing new."""
_INLIER_CELLS = 0.25
_MAX_DISTORTION = 0.3
"""Relative zoom or shear from one frame to the next. A homography with more is a failed fit."""
_MOVING_CELLS = 0.5
"""Flow that is this far from the homography is that of something else than the background."""
_CUT = CutRule(min_change=20.0)
"""For the median difference of the registered background, in levels."""
_HOLE_RIM_CELLS = 1.5
"""Parallax this near to a hole is that of its fill."""
_DENSE_FRAMES = 5
"""Within this distance, every frame is worth a look."""

Cells = Callable[[int], np.ndarray]
"""Gives some cells of the frame with an index, bool [h,w]."""


@dataclass(frozen=True)
class Registration:
    """Homographies [3,3] from one frame into another: of the background around the objects, and of the ground below them.

    Attributes:
        moving: what does not follow the first, bool [h,w].
    """

    around: np.ndarray
    ground: np.ndarray
    moving: np.ndarray


class Neighbor(NamedTuple):
    """Another frame of a shot, with the homographies of a `Registration` into it: chained, or direct if the camera stands."""

    frame: int
    around: np.ndarray
    ground: np.ndarray
    stands: bool


class FlowPair(NamedTuple):
    """Flow from a frame into the next, and from that one back; float32 [h,w,2]."""

    forward: np.ndarray
    backward: np.ndarray


class BackgroundMotion:
    """Registers the frames of a scene.

    Args:
        objects: the cells that are not background.

    Attributes:
        registration: between two frames; None if they are of different shots.
        tripod: registers any two frames, if the camera stands.
    """

    def __init__(self, scene: Scene, objects: Cells) -> None:
        self._scene = scene
        self._objects = objects
        rows, columns = np.indices(scene.grid, np.float32)
        self._places = cv2.merge([columns, rows])
        self.registration = functools.lru_cache(CACHED_FRAMES)(self._register)
        self.tripod = Tripod(scene, objects)

    def shot(self, index: int, direction: int) -> Iterator[Neighbor]:
        """The frames within reach after (1) or before (-1) one, up to a cut."""
        around = ground = np.eye(3)
        for distance in range(1, REACH_FRAMES + 1):
            other = index + direction * distance
            first = min(other, other - direction)
            if not 0 <= other < self._scene.num_frames or (step := self.registration(first, first + 1)) is None:
                return
            if (direct := self.tripod.between(index, other)) is not None:
                around = ground = direct
            else:
                around = np.linalg.matrix_power(step.around, direction) @ around
                ground = np.linalg.matrix_power(step.ground, direction) @ ground
            yield Neighbor(other, around, ground, stands=direct is not None)

    def moving(self, index: int) -> np.ndarray:
        """The cells of a frame that do not move like the background, bool [h,w]."""
        first = min(index, self._scene.num_frames - 2)
        found = self.registration(first, first + 1) if first >= 0 else None
        return found.moving if found else np.zeros(self._scene.grid, bool)

    def flow_of(self, homography: np.ndarray) -> np.ndarray:
        """A homography as flow, float32 [h,w,2]."""
        return cv2.perspectiveTransform(self._places, homography) - self._places

    def completed_flow(self, first: int, holes: Cells) -> FlowPair:
        """The flow of the background between a frame and the next of its shot, also inside their holes."""
        second = first + 1
        registration = self.registration(first, second)
        assert registration is not None
        plane = self.flow_of(registration.around)
        plane_back = self.flow_of(np.linalg.inv(registration.around))
        hidden = holes(first) | (warp(holes(second).astype(np.float32), plane) > 0) | ~stays_inside(plane, 0.5)
        parallax = self._parallax(first, second, plane, hidden)
        return FlowPair(forward=parallax + warp(plane, parallax), backward=plane_back + warp(inverted(parallax), plane_back))

    def _parallax(self, first: int, second: int, plane: np.ndarray, hidden: np.ndarray) -> np.ndarray:
        """The flow that a plane's leaves. Both frames lose what is hidden in either, or objects would drag the flow along."""
        here = self._scene.gray(first)
        there = warp(self._scene.gray(second), FINE_PIXELS_PER_CELL * resized(plane, here.shape), cv2.INTER_CUBIC)
        parallax, doubt = self._checked_flow(_smoothed_over(here, hidden), _smoothed_over(there, hidden))
        return interpolated(parallax, ~grown(hidden, _HOLE_RIM_CELLS) / (1 + doubt**2))

    def _checked_flow(self, here: np.ndarray, there: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Flow on the grid, and its `inconsistency`."""
        forward = resized(fine_flow(here, there), self._scene.grid) / FINE_PIXELS_PER_CELL
        backward = resized(fine_flow(there, here), self._scene.grid) / FINE_PIXELS_PER_CELL
        return forward, inconsistency(forward, backward, _FLOW_TOLERANCE)

    def _register(self, first: int, second: int) -> Registration | None:
        """Optical flow loses a whip pan. So frames are of different shots only if they do not match after a shift either."""
        return self._fit(first, second, shift=np.zeros(2)) or self._fit(first, second, self._overall_shift(first, second))

    def _overall_shift(self, first: int, second: int) -> np.ndarray:
        """(dx, dy) of the background in cells, by phase correlation."""
        here, there = (_smoothed_over(self._scene.gray(index), self._objects(index)) for index in (first, second))
        window = cv2.createHanningWindow(here.shape[::-1], cv2.CV_32F)
        pixels, _ = cv2.phaseCorrelate(here.astype(np.float32), there.astype(np.float32), window)
        return np.rint(pixels) / FINE_PIXELS_PER_CELL

    def _fit(self, first: int, second: int, shift: np.ndarray) -> Registration | None:
        """The registration of two frames from the flow that is left after a shift, in cells; None if they do not match."""
        gray = self._scene.gray(first)
        shift_pixels = np.full((*gray.shape, 2), FINE_PIXELS_PER_CELL * shift, np.float32)
        flow, doubt = self._checked_flow(gray, warp(self._scene.gray(second), shift_pixels))
        flow += shift
        objects = self._objects(first) | self._objects(second)
        distance = distance_to(objects)
        corners = resized(cv2.cornerMinEigenVal(gray, _CORNER_WINDOW), objects.shape)
        usable = (distance > FLOW_SPILL_CELLS) & (doubt < _MAX_INCONSISTENCY) & stays_inside(flow, 0)
        usable &= corners >= np.quantile(corners, _FLAT_SHARE)

        # Each fit falls back on the one before, which has more cells.
        top, height = rows_of(objects)
        whole = fitted_homography(flow, usable, otherwise=np.eye(3))
        around = fitted_homography(flow, usable & (distance < _AROUND_SIDES * min(objects.shape)), otherwise=whole)
        ground = fitted_homography(flow, usable & (self._places[..., 1] > top + height / 2), otherwise=around)

        plane = self.flow_of(around)
        difference = np.abs(blurred(self._scene.coarse(first) - warp(self._scene.coarse(second), plane), 1))
        compared = difference[~objects & stays_inside(plane)]
        if not compared.size or _CUT.holds(np.median(compared)):
            return None
        return Registration(around, ground, moving=length(flow - plane) > _MOVING_CELLS)


def fitted_homography(flow: np.ndarray, usable: np.ndarray, otherwise: np.ndarray) -> np.ndarray:
    """The homography that most of the usable flow follows, if there is enough of it and a camera could cause it."""
    sparse = np.s_[::_FIT_SPACING_CELLS, ::_FIT_SPACING_CELLS]
    rows, columns = np.nonzero(usable[sparse])
    points = _FIT_SPACING_CELLS * np.column_stack([columns, rows]).astype(np.float32)
    min_points = 4 + min(usable.shape) / 2  # four determine a homography, and the others confirm it
    if len(points) < min_points:
        return otherwise
    found, _ = cv2.findHomography(points, points + flow[sparse][rows, columns], cv2.RANSAC, _INLIER_CELLS, maxIters=200)
    return otherwise if found is None or np.abs(found[:2, :2] - np.eye(2)).max() > _MAX_DISTORTION else found


def inverted(flow: np.ndarray) -> np.ndarray:
    """The flow that undoes a smooth one, by two steps of the fixed point b(p) = -f(p + b(p))."""
    back = -flow
    for _ in range(2):
        back = -warp(flow, back)
    return back


def stride_at(distance_frames: int) -> int:
    """Every how many frames one is worth a look at a distance: 1 below 5 frames, 2 below 10, 4 below 20, and so on."""
    stride = 1
    while distance_frames >= stride * _DENSE_FRAMES:
        stride *= 2
    return stride


def _smoothed_over(gray: np.ndarray, cells: np.ndarray) -> np.ndarray:
    """A gray image in which some cells are filled smoothly from the others."""
    fill = interpolated(resized(gray, cells.shape), ~cells)
    return over(gray, resized(fill, gray.shape).astype(np.uint8), resized(feathered(cells, 1), gray.shape))
