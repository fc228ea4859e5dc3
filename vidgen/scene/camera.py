"""The motion of the background around and behind some objects, on the coarse grid: a homography, and parallax on top of it.

`egomotion` estimates it from label maps instead of pixels.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterator
from dataclasses import dataclass

import cv2
import numpy as np

from flow.consistency import Tolerance
from vidgen.imaging.interpolation import interpolated
from vidgen.imaging.motion import fine_flow, inconsistency, stays_inside, warp
from vidgen.scene.compositing import blurred, distance_to, feathered, grown, length, over, resized
from vidgen.scene.settings import SETTINGS
from vidgen.scene.store import WINDOW, Scene


@dataclass(frozen=True)
class Registration:
    """Homographies from one frame into another: of the background around the objects, and of the ground below them.

    Attributes:
        moving: what does not follow the first, bool [h,w].
    """

    around: np.ndarray
    ground: np.ndarray
    moving: np.ndarray


class Camera:
    """Registers the frames of a scene.

    Args:
        objects: gives the cells of a frame that are not background, bool [h,w].

    Attributes:
        registration: between two frames; None if they are of different shots.
    """

    def __init__(self, scene: Scene, objects: Callable[[int], np.ndarray]) -> None:
        self._scene, self._objects = scene, objects
        self._cells = cv2.merge(list(np.indices(scene.grid, np.float32)[::-1]))
        self.registration = functools.lru_cache(WINDOW)(self._register)

    def shot(self, index: int, direction: int) -> Iterator[tuple[int, np.ndarray, np.ndarray]]:
        """The frames within reach after (1) or before (-1) one, up to a cut, each with both homographies into it."""
        chained = np.stack([np.eye(3)] * 2)
        for other in range(index + direction, index + direction * (SETTINGS.reach + 1), direction):
            first = min(other, other - direction)
            if not 0 <= other < self._scene.num_frames or (step := self.registration(first, first + 1)) is None:
                return
            chained = np.linalg.matrix_power([step.around, step.ground], direction) @ chained
            yield other, chained[0], chained[1]

    def moving(self, index: int) -> np.ndarray:
        """The cells of a frame that do not move like the background, bool [h,w]."""
        first = min(index, self._scene.num_frames - 2)
        found = self.registration(first, first + 1) if first >= 0 else None
        return found.moving if found else np.zeros(self._scene.grid, bool)

    def flow_of(self, homography: np.ndarray) -> np.ndarray:
        """A homography as flow, float32 [h,w,2]."""
        return cv2.perspectiveTransform(self._cells, homography) - self._cells

    def completed_flow(self, first: int, holes: Callable[[int], np.ndarray]) -> tuple[np.ndarray, np.ndarray]:
        """The flow of the background between a frame and the next of its shot, forward and backward, also inside their holes.

        The frames are registered and their holes are made alike first, or the objects would drag the flow around them along.
        """
        registration = self.registration(first, second := first + 1)
        assert registration is not None
        plane, back = self.flow_of(registration.around), self.flow_of(np.linalg.inv(registration.around))
        hidden = holes(first) | (warp(holes(second).astype(np.float32), plane) > 0) | ~stays_inside(plane, 0.5)
        here = self._scene.gray(first)
        there = warp(self._scene.gray(second), 2 * resized(plane, here.shape), cv2.INTER_CUBIC)
        alpha, shown = resized(feathered(hidden, 1), here.shape), ~hidden
        here, there = (
            over(gray, resized(interpolated(resized(gray, shown.shape), shown), gray.shape).astype(np.uint8), alpha)
            for gray in (here, there)
        )
        parallax, error = self._checked_flow(here, there)
        parallax = interpolated(parallax, ~grown(hidden, 1.5) / (1 + error**2))
        inverse = -warp(parallax, -warp(parallax, -parallax))
        return parallax + warp(plane, parallax), back + warp(inverse, back)

    def _checked_flow(self, here: np.ndarray, there: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Flow on the grid, and by how much the backward flow misses its start."""
        forward, backward = (resized(fine_flow(*pair), self._scene.grid) / 2 for pair in ((here, there), (there, here)))
        return forward, inconsistency(forward, backward, Tolerance(SETTINGS.flow_tolerance**2, relative=0))

    def _register(self, first: int, second: int) -> Registration | None:
        here, there = self._scene.gray(first), self._scene.gray(second)
        flow, error = self._checked_flow(here, there)
        objects = self._objects(first) | self._objects(second)
        distance = distance_to(objects)
        corners = resized(cv2.cornerMinEigenVal(here, 7), objects.shape)
        usable = (distance > SETTINGS.flow_blur) & (error < 4) & stays_inside(flow, 0)
        usable &= corners >= np.quantile(corners, 0.25)
        _, top, _, height = cv2.boundingRect(objects.view(np.uint8))
        whole = self._fit(flow, usable, np.eye(3))
        around = self._fit(flow, usable & (distance < SETTINGS.ring * min(objects.shape)), whole)
        ground = self._fit(flow, usable & (self._cells[..., 1] > top + height / 2), around)
        plane = self.flow_of(around)
        difference = np.abs(blurred(self._scene.coarse(first) - warp(self._scene.coarse(second), plane), 1))
        compared = difference[~objects & stays_inside(plane)]
        if not compared.size or np.median(compared) > SETTINGS.cut_difference:
            return None
        return Registration(around, ground, length(flow - plane) > 2 * SETTINGS.flow_tolerance)

    def _fit(self, flow: np.ndarray, usable: np.ndarray, otherwise: np.ndarray) -> np.ndarray:
        """The homography that most of the usable flow follows, if there is enough of it and a camera could cause it."""
        points, shifts = (each[::3, ::3][usable[::3, ::3]] for each in (self._cells, flow))
        if len(points) < min(usable.shape) / 2 + 4:
            return otherwise
        found, _ = cv2.findHomography(points, points + shifts, cv2.RANSAC, SETTINGS.flow_tolerance, maxIters=200)
        return otherwise if found is None or np.abs(found[:2, :2] - np.eye(2)).max() > SETTINGS.max_distortion else found
