"""The shading of the background, as one kernel. It reads the small maps of light without enlarging them."""

import numpy as np
import torch
from torch import Tensor

from vidgen.models.kernels import choice
from vidgen.models.kernels.formulas import jitable, lerp
from vidgen.models.kernels.loops import Kernel, require_shape
from vidgen.models.vid2vid.generators.street_hd import decoder
from vidgen.models.vid2vid.generators.street_hd.decoder import OWN_GAINS, Shading, exposed
from vidgen.models.vid2vid.generators.street_hd.fast.texels import between

_GAIN_OF_SURFACE = np.array([1 + OWN_GAINS.index(surface) if surface in OWN_GAINS else 0 for surface in range(256)], np.uint8)
_SOFTNESS = 1 + len(OWN_GAINS)
"""The number of the map that follows the gains."""


def shaded(colors: Tensor, surfaces: Tensor, shading: Shading) -> Tensor:
    """See `decoder.shaded`."""
    if not choice.suit(colors, shading.gains, shading.softness):
        return decoder.shaded(colors, surfaces, shading)
    maps, result = torch.cat([shading.gains, shading.softness], dim=1), colors.new_empty(colors.shape)
    require_shape(colors, len(maps), 3, *surfaces.shape[1:])
    require_shape(maps, len(surfaces), _SOFTNESS + 1, *(max(2, side) for side in maps.shape[2:]))
    for arguments in zip(colors, surfaces.byte(), maps, result, strict=True):
        _shade(*arguments)
    return result


@Kernel
def _shade(rows: tuple[int, int], colors: np.ndarray, surfaces: np.ndarray, maps: np.ndarray, result: np.ndarray) -> None:
    (height, width), (num_maps, num_cell_rows, num_cells) = surfaces.shape, maps.shape
    lefts, rights, gains = np.empty(width, np.uint32), np.empty(width, np.float32), np.empty(width, np.float32)
    lines, is_outline = np.empty((num_maps, num_cells), np.float32), np.empty(width, np.bool_)
    for column in range(width):
        lefts[column], rights[column] = _cells_around(column, width, num_cells)

    for row in range(rows[0], height, rows[1]):
        # Enlarge all maps downward, and the one that each pixel needs across.
        top, lower = _cells_around(row, height, num_cell_rows)
        for number in range(num_maps):
            for cell in range(num_cells):
                lines[number, cell] = lerp(maps[number, top, cell], maps[number, top + 1, cell], lower)
        for column in range(width):
            chosen = _GAIN_OF_SURFACE[surfaces[row, column]]
            gains[column] = lerp(lines[chosen, lefts[column]], lines[chosen, lefts[column] + np.uint32(1)], rights[column])
        for channel in range(3):
            for column in range(width):
                result[channel, row, column] = exposed(colors[channel, row, column], gains[column])

        # Soften the few pixels on outlines.
        above, below = max(row - 1, 0), min(row + 1, height - 1)
        own, upper, under = surfaces[row], surfaces[above], surfaces[below]
        for column in range(width):
            is_outline[column] = (upper[column] != own[column]) | (under[column] != own[column])
        for column in range(width - 1):
            is_outline[column] |= own[column] != own[column + 1]
        for column in range(width - 1):
            is_outline[column + 1] |= own[column] != own[column + 1]
        for column in range(width):
            if is_outline[column]:
                left, right = max(column - 1, 0), min(column + 1, width - 1)
                softness = lerp(lines[_SOFTNESS, lefts[column]], lines[_SOFTNESS, lefts[column] + 1], rights[column])
                for channel in range(3):
                    around = 0.0
                    for y in (above, row, below):
                        around += colors[channel, y, left] + colors[channel, y, column] + colors[channel, y, right]
                    softened = lerp(colors[channel, row, column], around / 9.0, softness)
                    result[channel, row, column] = exposed(softened, gains[column])


@jitable
def _cells_around(pixel: int, num_pixels: int, num_cells: int) -> tuple[int, float]:
    return between((np.float32(pixel) + 0.5) * (np.float32(num_cells) / np.float32(num_pixels)), num_cells)
