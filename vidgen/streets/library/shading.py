"""The shade that a street casts on its own walls. It is baked into the rendered textures, which were lit from an open sky.

    house  = picture * the share of the sky at its height
    leaves = picture * the share of the sky at their height * the light on the bough that they belong to

Source: Zhukov, Iones and Kronin, "An Ambient Light Illumination Model", Rendering Techniques 1998.
"""

import cv2
import numpy as np

from vidgen.streets.library.town import WALL_TEXELS_PER_M

_HOUSE_LIGHT = ((0.0, 15.0), (0.85, 1.45))
_PLANT_LIGHT = ((1.0, 9.0), (0.47, 0.62))
"""The factor on light by meters above the ground."""
_TRANSLUCENCY = 0.25
"""Real leaves let this share of the light through, which fills the shadows of rendered ones."""
_BOUGH_RADII_M = (0.7, 2.4)
_BOUGH_FLATNESS = 1.6
"""Its width over its height."""
_BOUGHS_PER_M2 = 0.6
_CROWN_DEPTH_M = 2.5
"""How far boughs lie behind one another. The farthest get 1 / e of the light."""
_LEAF_RELIEF_M = 1.6
"""How far a black gap between leaves would cut into a bough, whose outline so follows the leaves."""
_UNDERSIDE_LIGHT = 0.55
"""Relative to the front of a bough."""
_CELL_PX = 4


def shaded_house(pixels: np.ndarray) -> np.ndarray:
    """Shade the picture of a house, uint8 [H,W,3]."""
    return _lit(pixels, _light_by_height(len(pixels), _HOUSE_LIGHT))


def shaded_leaves(pixels: np.ndarray) -> np.ndarray:
    """Shade a wall of leaves, uint8 [H,W,3]. It still repeats across."""
    height, width, _ = pixels.shape
    brightness = cv2.resize(pixels[..., 1], (width // _CELL_PX, height // _CELL_PX), interpolation=cv2.INTER_AREA)
    on_boughs = cv2.resize(_light_on_boughs(brightness / np.float32(brightness.mean())), (width, height))
    through = _TRANSLUCENCY * np.array(cv2.mean(pixels)[:3])
    translucent = cv2.transform(pixels, np.column_stack([(1 - _TRANSLUCENCY) * np.eye(3), through]))
    return _lit(translucent, on_boughs * _light_by_height(len(pixels), _PLANT_LIGHT))


def _light_on_boughs(brightness: np.ndarray) -> np.ndarray:
    """Light a heap of balls from above, with a mean of 1, given the relative brightness [h,w] of the leaves on them."""
    random, cell_m = np.random.default_rng(0), _CELL_PX / WALL_TEXELS_PER_M
    height, width = brightness.shape
    nearest_m = np.full(brightness.shape, -_CROWN_DEPTH_M, np.float32)
    facing_up = np.zeros_like(nearest_m)
    for _ in range(round(_BOUGHS_PER_M2 * brightness.size * cell_m**2)):
        row, column = random.integers(brightness.shape)
        radius_m, behind_m = random.uniform(*_BOUGH_RADII_M), random.uniform(0, _CROWN_DEPTH_M)
        reach = int(radius_m / cell_m)
        rows, columns = np.ogrid[max(0, row - reach) : min(height, row + reach), column - reach : column + reach]
        down, across = _BOUGH_FLATNESS * (rows - row) / reach, (columns - column) / reach
        window = rows, columns % width

        distance = np.hypot(down, across) - _LEAF_RELIEF_M / radius_m * (brightness[window] - 1).clip(max=0)
        front_m = radius_m * (np.sqrt((1 - distance**2).clip(min=0)) - 1) - behind_m
        is_in_front = (distance < 1) & (front_m > nearest_m[window])
        nearest_m[window] = np.where(is_in_front, front_m, nearest_m[window])
        facing_up[window] = np.where(is_in_front, -down, facing_up[window])
    light = (1 + (1 - _UNDERSIDE_LIGHT) * facing_up) * np.exp(nearest_m / _CROWN_DEPTH_M)
    return light / light.mean()


def _light_by_height(num_rows: int, by_meters: tuple[tuple[float, float], tuple[float, float]]) -> np.ndarray:
    return np.interp(np.arange(num_rows)[::-1, None] / WALL_TEXELS_PER_M, *by_meters).astype(np.float32)


def _lit(pixels: np.ndarray, light: np.ndarray) -> np.ndarray:
    return cv2.merge([cv2.convertScaleAbs(plane * light) for plane in cv2.split(pixels)])
