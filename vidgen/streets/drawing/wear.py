"""What makes one piece of road differ from the next: patches, cracks and manholes.

The road's texture is repeated, so it must be even, or the repetition would show. These marks are drawn anew as the car goes on.
Each is a small picture of factors on the brightness, seen from above, which lies on the ground and moves with it.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.imaging.masks import blurred
from vidgen.streets.camera import FOCAL_LENGTH, CameraStep
from vidgen.streets.coordinates import scaling, transformed
from vidgen.streets.textures import Texture

_TEXELS = 48
"""In a camera height, which is the unit of all lengths on the ground."""
_SAMPLES_PER_ROW = 3
"""The ground is seen at a flat angle, so one row of the frame spans much of a mark."""
_MARGIN_PX, _SOFTNESS_PX = 3, 0.7
_NEAREST, _FADING, _FARTHEST = 2.0, 18.0, 26.0
"""Distances ahead. A mark appears at the last, and has its full strength from the second on."""
_HALF_WIDTH = 7.0
"""Marks lie up to this far to each side."""
_SPACING = 1.0
"""The way from one mark to the next."""
_BEHIND = 1.0
"""A mark is dropped once a corner of it is nearer than this."""
_TAR = 0.72
"""The brightness of a sealed joint, relative to the road's."""


@dataclass
class _Mark:
    """A texture of changes to the brightness, as shares of it, and the homography from positions in the frame to its pixels."""

    texture: Texture
    into_texture_px: np.ndarray

    def corners(self) -> np.ndarray:
        """Positions, [4,2]."""
        corners_px = np.array([[0, 0], [1, 0], [0, 1], [1, 1]]) * self.texture.size_px
        return transformed(np.linalg.inv(self.into_texture_px), corners_px.astype(float))


class Wear:
    """The marks of one shot."""

    def __init__(self, seed: int) -> None:
        self._random = np.random.default_rng(seed % 2**64)
        self._marks: list[_Mark] = []
        self._next_distance = _NEAREST

    def step(self, canvas: np.ndarray, road: np.ndarray, camera: CameraStep) -> None:
        """Move on to the next frame, and draw on the pixels of a canvas that a mask calls road."""
        into_previous = camera.homography(camera.ground)
        for mark in self._marks:
            mark.into_texture_px = mark.into_texture_px @ into_previous
        self._next_distance = min(self._next_distance - camera.speed * FOCAL_LENGTH, _FARTHEST + _SPACING)
        while self._next_distance < _FARTHEST:
            self._marks.append(self._new_mark(camera, self._next_distance))
            self._next_distance += _SPACING
        marks, self._marks = self._marks, []
        for mark in marks:
            corners = mark.corners()
            if _is_ahead(corners, camera):
                self._marks.append(mark)
                _draw(mark, corners, canvas, road, camera)

    def _new_mark(self, camera: CameraStep, distance: float) -> _Mark:
        kinds = (patch, patch, crack, crack, manhole)
        factors = kinds[self._random.integers(len(kinds))](self._random)
        changes = blurred(np.pad(factors - 1, _MARGIN_PX), _SOFTNESS_PX)
        corner = np.array([self._random.uniform(-_HALF_WIDTH, _HALF_WIDTH), distance])
        return _Mark(Texture(changes), scaling(_TEXELS, -_TEXELS * corner) @ onto_the_ground(camera))


def onto_the_ground(camera: CameraStep) -> np.ndarray:
    """The homography from a position to (X, Z) = ((x - v_x) / d, f / d), where d = y - v_y."""
    middle, horizon = camera.vanishing_point
    return np.array([[1, 0, -middle], [0, 0, FOCAL_LENGTH], [0, 1, -horizon]])


def _is_ahead(corners: np.ndarray, camera: CameraStep) -> bool:
    disparities = corners[:, 1] - camera.horizon
    return bool(disparities.min() > FOCAL_LENGTH / (2 * _FARTHEST) and disparities.max() < FOCAL_LENGTH / _BEHIND)


def _draw(mark: _Mark, corners: np.ndarray, canvas: np.ndarray, road: np.ndarray, camera: CameraStep) -> None:
    height, width = road.shape
    left, top = np.floor(corners.min(axis=0) * width).clip(0, [width, height]).astype(int)
    right, bottom = np.ceil(corners.max(axis=0) * width).clip(0, [width, height]).astype(int)
    window = np.s_[top:bottom, left:right]
    if not road[window].any():
        return
    rows, columns = road[window].shape
    from_samples_px = scaling(np.array([1, 1 / _SAMPLES_PER_ROW]) / width, np.array([left, top]) / width)
    samples = mark.texture.view(mark.into_texture_px @ from_samples_px, (_SAMPLES_PER_ROW * rows, columns), cv2.BORDER_CONSTANT)
    changes = cv2.resize(samples, (columns, rows), interpolation=cv2.INTER_AREA)
    distance = FOCAL_LENGTH / (corners[:, 1].max() - camera.horizon)
    strength = np.float32(np.interp(distance, (_FADING, _FARTHEST), (1, 0)))
    factors = 1 + strength * road[window] * changes
    canvas[window] = cv2.multiply(canvas[window], cv2.merge([factors] * 3), dtype=cv2.CV_8U)


def patch(random: np.random.Generator) -> np.ndarray:
    """Newer or older asphalt, with a joint of tar around it; float32 [h,w]."""
    rows, columns = (_TEXELS * random.uniform([0.8, 0.5], [4.0, 1.8])).astype(int)
    factors = np.full((rows, columns), random.uniform(0.84, 1.1), np.float32)
    return cv2.rectangle(factors, (0, 0), (columns - 1, rows - 1), (random.uniform(_TAR, 1),), 2)


def crack(random: np.random.Generator) -> np.ndarray:
    """A sealed crack that wanders along or across the road."""
    length_px, breadth_px = int(_TEXELS * random.uniform(1.5, 4.0)), _TEXELS
    along = np.arange(0, length_px, 4)
    aside = (breadth_px / 2 + np.cumsum(random.normal(0, 1.3, len(along)))).clip(0, breadth_px - 1)
    points = np.stack([aside, along], axis=1).astype(np.int32)
    factors = cv2.polylines(np.ones((length_px, breadth_px), np.float32), [points], False, (_TAR,), 1)
    return factors.T.copy() if random.random() < 0.3 else factors


def manhole(random: np.random.Generator) -> np.ndarray:
    """A ribbed cover of iron in a ring of concrete."""
    radius_px = int(0.28 * _TEXELS)
    y, x = np.mgrid[-radius_px : radius_px + 1, -radius_px : radius_px + 1]
    radii = np.hypot(x, y) / radius_px
    cover = random.uniform(0.7, 0.85) + 0.1 * ((x // 2 + y // 2) % 2)
    return np.select([radii < 0.7, radii < 0.8, radii < 1], [cover, _TAR, 1.15], 1).astype(np.float32)
