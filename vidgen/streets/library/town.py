"""The rendered textures that all street models share, by names such as "house-left-3". tools/street_library makes them.

A house is as wide as its lot, and has a ground floor, three upper floors and a roof. Its name says where a driver sees it, since
reveals and balconies are rendered from there. The ground is gray, with a mean of `NEUTRAL`, and the road runs along its columns.
"""

import functools
from pathlib import Path

import cv2
import numpy as np

from vidgen.media import images
from vidgen.streets.textures import Texture

WALL_TEXELS_PER_M = 48
GROUND_TEXELS_PER_M = 80
GROUND_FLOOR_M = 4.0
FLOOR_M = 3.25
NUM_UPPER_FLOORS = 3
NEUTRAL = 128
_STAIN_M = (0.1, 0.2)
"""Stains on asphalt are the peaks of noise that is blurred by these deviations, across the road and along it."""
_STAIN_CONTRAST = 0.018
"""Stronger stains show a fast road's motion better, but look less like real asphalt."""
_FOLDER = Path(__file__).with_name("textures")


@functools.cache
def names(*kinds: str) -> tuple[str, ...]:
    """List the textures of some kinds."""
    return tuple(sorted(file.stem for kind in kinds for file in _FOLDER.glob(f"{kind}-*.jpg")))


def pixels(name: str) -> np.ndarray:
    """Decode one: uint8 [H,W,3], or [H,W] for the ground and for materials."""
    return images.decode((_FOLDER / f"{name}.jpg").read_bytes(), name)


@functools.cache
def ground(name: str) -> Texture:
    """Return a texture of the ground. A frame sees it at many distances and angles at once."""
    return Texture(with_stains(pixels(name)) if name in names("asphalt") else pixels(name), num_levels=256)


def with_stains(asphalt: np.ndarray) -> np.ndarray:
    """Add faint stains. Grain is too fine to follow at speed, and wheel tracks look alike at any, so the road would seem slow."""
    cell_m = min(_STAIN_M)
    cells = [round(side / GROUND_TEXELS_PER_M / cell_m) for side in asphalt.shape]
    noise = np.random.default_rng(0).standard_normal(cells, np.float32)
    repeated = cv2.GaussianBlur(np.tile(noise, (3, 3)), (0, 0), sigmaX=_STAIN_M[0] / cell_m, sigmaY=_STAIN_M[1] / cell_m)
    tile = repeated[cells[0] : 2 * cells[0], cells[1] : 2 * cells[1]]  # the middle tile has no seam
    stains = np.maximum(tile - tile.std(), 0)  # most of the road stays clean
    return cv2.multiply(asphalt, cv2.resize(1 - _STAIN_CONTRAST * stains / stains.std(), asphalt.shape[::-1]), dtype=cv2.CV_8U)


def with_floors(house: np.ndarray, num_floors: int) -> np.ndarray:
    """Give the picture of a house another number of upper floors. The first one, which may be ornate, is not repeated."""
    ceilings_m = GROUND_FLOOR_M + FLOOR_M * np.arange(1 + NUM_UPPER_FLOORS)
    roof, *plain, first, ground_floor = np.split(house, len(house) - np.rint(WALL_TEXELS_PER_M * ceilings_m[::-1]).astype(int))
    floors = [first, *plain[::-1] * num_floors][:num_floors]
    return np.vstack([roof, *floors[::-1], ground_floor])
