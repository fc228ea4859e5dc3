"""The rendered textures that all street models share, by names such as "house-left-3". tools/street_library makes them.

A house is as wide as its lot, and has a ground floor, three upper floors and a roof. Its name says where a driver sees it, since
reveals and balconies are rendered from there. The ground is gray, with a mean of `NEUTRAL`, and the road runs along its columns.
"""

from __future__ import annotations

import functools
from pathlib import Path

import numpy as np

from vidgen.media import images
from vidgen.streets.textures import Texture

WALL_TEXELS_PER_M = 48
GROUND_TEXELS_PER_M = 80
GROUND_FLOOR_M = 4.0
FLOOR_M = 3.25
NUM_UPPER_FLOORS = 3
NEUTRAL = 128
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
    return Texture(pixels(name), num_levels=256)


def with_floors(house: np.ndarray, num_floors: int) -> np.ndarray:
    """Give the picture of a house another number of upper floors. The first one, which may be ornate, is not repeated."""
    ceilings_m = GROUND_FLOOR_M + FLOOR_M * np.arange(1 + NUM_UPPER_FLOORS)
    roof, *plain, first, ground_floor = np.split(house, len(house) - np.rint(WALL_TEXELS_PER_M * ceilings_m[::-1]).astype(int))
    floors = [first, *plain[::-1] * num_floors][:num_floors]
    return np.vstack([roof, *floors[::-1], ground_floor])
