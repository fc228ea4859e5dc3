"""A drawing as points in space. Light varies slowly, so most of it is computed on *cells* of two by two pixels."""

import functools

import cv2
import numpy as np

from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.masks import blurred
from vidgen.media.label_roles import Role, where_role
from vidgen.models.geometry.coordinates import grid, scaling, transformed
from vidgen.models.geometry.pinhole import rotation_by
from vidgen.streets.drawing.drawing import Drawing
from vidgen.streets.drawing.geometry import MAX_DISTANCE_M
from vidgen.streets.filmed.drawing import FilmedDrawing
from vidgen.streets.lighting.ground import Ground

_TILE_PX, _BLOB_PX = 512, 6.0
"""The side of the tile of noise, and of a blob in it."""


class Scene:
    """One frame, and its place in the world.

    Attributes:
        size, cells: (height, width) in pixels and in cells.
    """

    def __init__(self, drawing: Drawing | FilmedDrawing, ground: Ground, seed: int) -> None:
        assert drawing.surfaces is not None
        self.drawing = drawing
        self.surfaces = drawing.surfaces
        self.pinhole = drawing.plan.pinhole
        self.ground = ground
        self._seed = seed
        height, width = drawing.image.shape[:2]
        self.size = height, width
        self.cells = -(-height // 2), -(-width // 2)

    @functools.cached_property
    def ground_alpha(self) -> np.ndarray:
        """The share of each pixel that shows the ground, float32 [H,W]."""
        if isinstance(self.drawing, FilmedDrawing):
            return self.drawing.ground_alpha
        return where_role(self.drawing.scenery.roles, Role.GROUND) * self.drawing.scenery_alpha

    @functools.cached_property
    def pixel_depth_m(self) -> np.ndarray:
        """The depth of each pixel, [H,W]; infinite in the sky."""
        if isinstance(self.drawing, FilmedDrawing):
            return np.where(self.surfaces.sky_alpha < 1, self.drawing.soft_depth_m, np.inf)
        return self.drawing.depth_m

    @functools.cached_property
    def depth_m(self) -> np.ndarray:
        """The depth of each cell, [h,w]. The sky is as far as the farthest ground."""
        return np.minimum(resize_labels(self.pixel_depth_m, self.cells), MAX_DISTANCE_M)

    @functools.cached_property
    def points_m(self) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        """How far each cell lies to the right, above the ground, and ahead; [h,w] each."""
        positions = grid(*self.cells)
        return self.unproject(positions[0, :, 0], positions[:, :1, 1], self.depth_m)

    def unproject(self, x: np.ndarray, y: np.ndarray, depth_m: np.ndarray | float) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        """Return the same for positions at some depth."""
        down, ahead = self.pinhole.rays_by_row(y)
        right = (x - 0.5) / float(self.pinhole.focal_length)
        return right * depth_m, float(self.pinhole.height_m) - down * depth_m, ahead * depth_m

    def noise(self, size_m: float, *, stretch: float = 1.0, heading: float = 0.0) -> np.ndarray:
        """Return blobs of a size that stay on the ground: [h,w], with a deviation of 1. They fade where they would alias.

        Args:
            stretch, heading: how many times as long as wide they are, and in which direction of the world.
        """
        turn = np.eye(3)
        turn[:2, :2] = rotation_by(-heading)[::2, ::2]
        into_tile_px = scaling(_BLOB_PX / size_m / np.array([1, stretch])) @ turn @ self.ground.into_world
        into_tile_px[:2, 2] %= _TILE_PX
        top, local_m, row_length_m = self._ground_cells
        contrast = (size_m * np.sqrt(stretch) / row_length_m - 0.5).clip(0, 1).astype(np.float32)
        noise = np.zeros(self.cells, np.float32)
        x, y = cv2.split(cv2.transform(local_m, into_tile_px[:2]))
        noise[top:] = contrast * cv2.remap(_tile(self._seed), x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_WRAP)
        return noise

    @functools.cached_property
    def _ground_cells(self) -> tuple[int, np.ndarray, np.ndarray]:
        """The first row of cells below the horizon, the local places from there on, and how much ground each row spans."""
        height, width = self.cells
        top = int(np.clip(self.pinhole.horizon * width, 0, height - 1))
        positions = grid(height, width)[top:]
        local_m = transformed(np.linalg.inv(self.ground.into_frame), positions).clip(-MAX_DISTANCE_M, MAX_DISTANCE_M)
        disparities = np.maximum(positions[:, :1, 1] - self.pinhole.horizon, 1e-3)
        return top, local_m, self.pinhole.focal_length * self.pinhole.height_m / disparities**2 / width

    def to_cells(self, values: np.ndarray) -> np.ndarray:
        """Average a plane [H,W] or several [C,H,W] over each cell."""
        return resize_planes(values, self.cells)

    def to_pixels(self, values: np.ndarray) -> np.ndarray:
        """Enlarge one or several planes to the size of the frame."""
        return resize_planes(values, self.size)


def resize_planes(values: np.ndarray, size: tuple[int, ...], interpolation: int = cv2.INTER_LINEAR) -> np.ndarray:
    """Resize a plane [H,W] or several [C,H,W] to (height, width); float32."""
    planes = values.astype(np.float32, copy=False).reshape(-1, *values.shape[-2:])
    resized = np.empty((len(planes), *size), np.float32)
    for plane, target in zip(planes, resized, strict=True):
        cv2.resize(plane, size[::-1], target, interpolation=interpolation)
    return resized.reshape(*values.shape[:-2], *size)


def ramp(values: np.ndarray, low: float, high: float) -> np.ndarray:
    """Map values to 0 at `low` and 1 at `high`, and clip them."""
    shares = (values - low) * (1 / (high - low))
    return np.clip(shares, 0, 1, out=shares)


@functools.lru_cache(8)
def _tile(seed: int) -> np.ndarray:
    white = np.random.default_rng(seed % 2**64).standard_normal((_TILE_PX, _TILE_PX), np.float32)
    margin = int(2 * _BLOB_PX)
    smooth = blurred(np.pad(white, margin, mode="wrap"), _BLOB_PX / 4)[margin:-margin, margin:-margin]
    return smooth / smooth.std()
