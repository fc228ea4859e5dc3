"""Wet ground: it is darker, and mirrors the street, sharply in puddles and in long streaks elsewhere.

Each cell above the ground is moved to where its mirror image is seen. What the frame does not show is interpolated.
Source: Cichocki, "Optimized Pixel-Projected Reflections for Planar Reflectors", SIGGRAPH 2017.
"""

import cv2
import numpy as np

from vidgen.media.imaging.interpolation import interpolated
from vidgen.models.geometry.coordinates import grid
from vidgen.streets.lighting.scene import Scene, ramp

_DARKENING = 0.6
"""The share of its light that soaked ground loses."""
_PUDDLE_BLUR, _FILM_BLUR = (0.0015, 0.003), (0.003, 0.022)
"""Frame widths across and down."""
_PUDDLE_M, _SHORE_M, _GRAIN_M = 3.0, 0.6, 0.09
_WATER_LEVELS = (2.5, 0.0)
"""The value of the noise above which puddles stand, at no strength and at full strength."""
_FILM_GLOSS, _FILM_GRAIN = 0.55, 0.2
"""How much a film of water mirrors, relative to a puddle, and how much that varies with the stones under it."""
_OFF_ROAD_GLOSS = 0.5
_MIN_REFLECTANCE, _MAX_REFLECTANCE = 0.22, 0.75


def wet(radiance: np.ndarray, scene: Scene, strength: float) -> None:
    """Wet the ground of a frame [3,H,W]."""
    level = float(np.interp(strength, (0, 1), _WATER_LEVELS))
    road = scene.to_cells(scene.surfaces.is_road)
    shores = scene.noise(_SHORE_M)
    puddles = road * ramp(scene.noise(_PUDDLE_M) + shores / 3, level, level + 0.6)
    film = _FILM_GLOSS * (1 - puddles) * np.maximum(road, _OFF_ROAD_GLOSS)
    film *= np.maximum(1 + _FILM_GRAIN * (scene.noise(_GRAIN_M) + shores / 2), 0)

    mirrored = _mirror_image(scene.to_cells(radiance), scene)
    reflection = _fresnel(scene) * (puddles * _blur(mirrored, _PUDDLE_BLUR) + film * _blur(mirrored, _FILM_BLUR))
    top = int(scene.ground_alpha.any(axis=1).argmax())
    wetness = scene.ground_alpha[top:] * strength**0.25
    kept = 1 - _DARKENING * wetness
    for plane, mirrored_light in zip(radiance, reflection, strict=True):
        plane[top:] *= kept
        plane[top:] += wetness * scene.to_pixels(mirrored_light)[top:]


def _mirror_image(radiance: np.ndarray, scene: Scene) -> np.ndarray:
    """Return what a perfect mirror on the ground would show in each cell, [h,w,3]."""
    height, width = scene.cells
    _, heights_m, ahead_m = scene.points_m
    (_, row_by_y, row_by_z), (_, depth_by_y, depth_by_z) = scene.pinhole.matrix[1:].tolist()
    below_m = heights_m + float(scene.pinhole.height_m)
    rows = width * (row_by_y * below_m + row_by_z * ahead_m) / np.maximum(depth_by_y * below_m + depth_by_z * ahead_m, 1e-3)
    sources = np.flatnonzero((rows >= 0) & (rows < height) & (scene.to_cells(scene.ground_alpha) < 0.5))

    source_of = np.full(height * width, -1)
    np.maximum.at(source_of, rows.take(sources).astype(int) * width + sources % width, sources)  # the lowest is in front
    source_of = source_of.reshape(height, width)
    return interpolated(cv2.merge([plane.take(source_of) for plane in radiance]), source_of >= 0)


def _fresnel(scene: Scene) -> np.ndarray:
    """Return the share of light that the ground mirrors in each row, [h,1]: the flatter the view, the more."""
    down, ahead = scene.pinhole.rays_by_row(grid(*scene.cells)[:, :1, 1])
    grazing = 1 - (down / np.hypot(down, ahead)).clip(min=0)
    return _MIN_REFLECTANCE + (_MAX_REFLECTANCE - _MIN_REFLECTANCE) * grazing**5


def _blur(image: np.ndarray, sigmas: tuple[float, float]) -> np.ndarray:
    """Blur an image [h,w,3] into planes [3,h,w]."""
    across_px, down_px = np.multiply(sigmas, image.shape[1])
    return np.array(cv2.split(cv2.GaussianBlur(image, (0, 0), across_px, sigmaY=down_px)))
