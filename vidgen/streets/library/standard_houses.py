"""The houses from which `street-hd` learns its textures: each has two upper floors, and a roof of one height."""

import cv2
import numpy as np

from vidgen.models.vid2vid.generators.street_hd.catalog import HOUSE_M, ROOF_M
from vidgen.streets.library import town
from vidgen.streets.library.shading import shaded_house

_NUM_UPPER_FLOORS = 2


def picture(number: int) -> np.ndarray:
    """Return a house with its own roof, [H,W,3]. It is rendered from the front, so it suits both sides of a street."""
    return shaded_house(town.with_floors(town.pixels(f"house-ahead-{number}"), _NUM_UPPER_FLOORS))


def with_standard_roof(house: np.ndarray) -> np.ndarray:
    """Stretch the roof of a house to the height that the network expects."""
    below_eaves_px = round((HOUSE_M - ROOF_M) * town.WALL_TEXELS_PER_M)
    roof = cv2.resize(house[:-below_eaves_px], (house.shape[1], round(ROOF_M * town.WALL_TEXELS_PER_M)))
    return np.vstack([roof, house[-below_eaves_px:]])


def material(number: int) -> np.ndarray:
    """Return how a house with the standard roof glows and faces up, as the first two channels of uint8 [H,W,3]."""
    glow, up = np.hsplit(town.with_floors(town.pixels(f"material-house-ahead-{number}"), _NUM_UPPER_FLOORS), 2)
    return with_standard_roof(cv2.merge([glow, up, up]))
