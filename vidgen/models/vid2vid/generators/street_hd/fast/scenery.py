"""The background, as two kernels: one chooses its surfaces, and one looks them up."""

from typing import Any, NamedTuple

import numpy as np
import torch
from torch import Tensor

from vidgen.models.kernels import choice
from vidgen.models.kernels.formulas import clamp, jitable
from vidgen.models.kernels.loops import Kernel, require_shape
from vidgen.models.networks.derived import derived
from vidgen.models.vid2vid.generators.street_hd import background, grids
from vidgen.models.vid2vid.generators.street_hd.background import (
    SIZES_M,
    Columns,
    Layout,
    coordinates_on_ground,
    coordinates_on_wall,
    lit,
    with_curbs,
    with_gaps,
)
from vidgen.models.vid2vid.generators.street_hd.catalog import GROUND, NUM_CLASSES, Surface
from vidgen.models.vid2vid.generators.street_hd.fast.texels import Lookups, Mipmaps, aim, lookups_for, packed, read
from vidgen.models.vid2vid.generators.street_hd.ground import Paint, Rows, ground_at
from vidgen.models.vid2vid.generators.street_hd.textures import Textures

_NUM_SURFACES = len(Surface)
_GROUND_BITS = sum(1 << surface for surface in GROUND)
_NUM_GATHERED = 8


class _Tables(NamedTuple):
    """The `Layout` of one frame, with the numbers that one pixel needs side by side.

    Attributes:
        columns: [len(Surface),W,6], the left edge and the width of the texture, and the other fields of `Columns`.
        x, eaves: [W].
        above_horizon, fringe_px: [H].
        ground: [H,7], the fields of `Rows`.
        sizes_m: [len(Surface),2], see `SIZES_M`.
    """

    columns: Any
    x: Any
    eaves: Any
    above_horizon: Any
    fringe_px: Any
    ground: Any
    sizes_m: Any
    paint: Paint
    edge_m: Any
    openness: Any
    leaf_level: float


class _Line(NamedTuple):
    """Room for some pixels of a row: their surfaces [W], what is gathered for them [_NUM_GATHERED,W], and their lookups."""

    surfaces: np.ndarray
    gathered: np.ndarray
    lookups: Lookups


def surfaces_of(classes: Tensor, labels: Tensor, is_confirmed: Tensor, likeliest: Tensor) -> Tensor:
    """See `background.surfaces_of`. `classes` has the class of each label, and then that of -1. The kernel gives bytes."""
    if not choice.suit(is_confirmed):
        return background.surfaces_of(classes[labels.long()], is_confirmed, likeliest)
    count, height, width = likeliest.shape
    require_shape(is_confirmed, len(labels), height // 2, width // 2, NUM_CLASSES)
    require_shape(likeliest, len(labels), *(2 * side for side in is_confirmed.shape[1:3]))
    sources = tuple(grids.sources(likeliest.shape[axis], labels.shape[axis], labels.device) for axis in (1, 2))
    labels, likeliest, result = labels.short(), likeliest.byte(), labels.new_empty(labels.shape, dtype=torch.uint8)
    for n in range(count):
        _choose(classes.clamp(0, NUM_CLASSES - 1), labels[n], is_confirmed[n], likeliest[n], sources, result[n])
    return result


def background_of(textures: Textures, surfaces: Tensor, layout: Layout) -> tuple[Tensor, Tensor]:
    """See `background.draw`. The kernel writes into the surfaces."""
    if not choice.suit(textures.detail, layout.edge_m):
        return background.draw(textures, surfaces, layout)
    surfaces = surfaces.byte().contiguous()
    colors = layout.edge_m.new_empty(len(surfaces), 3, *surfaces.shape[1:])
    for n, shown in enumerate(surfaces):
        tables = _tables_of(textures, layout, n)
        for maps in (tables.edge_m, tables.openness):
            require_shape(maps, *shown.shape)
        require_shape(shown, len(tables.ground), tables.columns.shape[1])
        _draw(derived(textures, packed), tables, shown, colors[n])
    return colors, surfaces


def _tables_of(textures: Textures, layout: Layout, n: int) -> _Tables:
    texture, *planes = (field[n] for field in layout.columns)
    return _Tables(
        columns=torch.stack([*textures.regions[:, texture.long()], *planes], dim=2),
        x=grids.middles(texture.shape[1], texture.device),
        eaves=layout.eaves[n, 0],
        above_horizon=layout.above_horizon[n, :, 0],
        fringe_px=layout.fringe_px[n, :, 0],
        ground=torch.cat([field[n] for field in layout.rows], dim=1),
        sizes_m=texture.new_tensor(SIZES_M),
        paint=_of_video(layout.road.paint, n),
        edge_m=layout.edge_m[n],
        openness=layout.openness[n],
        leaf_level=float(background.leaf_level(textures)),
    )


def _of_video(value: Any, n: int) -> Any:
    """Take one video's number from a tensor [N,1,1], or from each tensor in a tuple."""
    return float(value[n]) if isinstance(value, Tensor) else getattr(value, "_make", tuple)(_of_video(part, n) for part in value)


@jitable
def is_ground(surface: int) -> bool:
    """Tell whether a surface is one of `catalog.GROUND`, without a branch or a table."""
    return (_GROUND_BITS >> (surface & 31)) & 1 == 1


@Kernel
def _choose(
    rows: tuple[int, int],
    classes: np.ndarray,
    labels: np.ndarray,
    is_confirmed: np.ndarray,
    likeliest: np.ndarray,
    sources: tuple[np.ndarray, np.ndarray],
    result: np.ndarray,
) -> None:
    height, width = labels.shape
    for row in range(rows[0], height, rows[1]):
        y = np.uint32(sources[0][row])
        for column in range(width):
            x, label = np.uint32(sources[1][column]), classes[clamp(labels[row, column], -1, len(classes) - 1)]
            result[row, column] = label if is_confirmed[y >> 1, x >> 1, label] > 0.0 else likeliest[y, x]


@Kernel
def _draw(rows: tuple[int, int], mipmaps: Mipmaps, tables: _Tables, surfaces: np.ndarray, colors: np.ndarray) -> None:
    height, width = surfaces.shape
    line = _Line(np.empty(width, np.int32), np.empty((_NUM_GATHERED, width), np.float32), lookups_for(mipmaps, width))
    upright, flat = np.empty(width, np.uint32), np.empty(width, np.uint32)
    for row in range(rows[0], height, rows[1]):
        # The columns of the ground and those of the walls have formulas of their own.
        shown, num_upright, num_flat = surfaces[row], 0, 0
        for column in range(width):
            shown[column] = min(shown[column], np.uint8(_NUM_SURFACES - 1))
            is_flat = is_ground(shown[column])
            upright[np.uint32(num_upright)] = flat[np.uint32(num_flat)] = column
            num_upright, num_flat = num_upright + 1 - is_flat, num_flat + is_flat
        _draw_ground(mipmaps, tables, line, row, flat[:num_flat], shown, colors)

        # A second round draws what shows through the gaps between leaves.
        while num_upright:
            _draw_walls(mipmaps, tables, line, row, upright[:num_upright], shown, colors)
            num_gaps = 0
            for column in upright[:num_upright]:
                if shown[column] == Surface.FOLIAGE:
                    green, openness = colors[1, row, column], tables.openness[row, column]
                    shown[column] = with_gaps(shown[column], green, tables.leaf_level, openness)
                    upright[num_gaps] = column
                    num_gaps += shown[column] != Surface.FOLIAGE
            num_upright = num_gaps


@jitable
def _draw_walls(
    mipmaps: Mipmaps, tables: _Tables, line: _Line, row: int, columns: np.ndarray, shown: np.ndarray, colors: np.ndarray
) -> None:
    """Draw the upright surfaces that are `shown` in some columns of a row."""
    (surfaces, got, lookups), width = line, len(shown)
    fringe_px = np.int64(clamp(tables.fringe_px[row], np.float32(-width), np.float32(width)))
    for pixel in range(len(columns)):
        column = np.int64(columns[pixel])
        surface = surfaces[pixel] = shown[columns[pixel]]
        chosen = clamp(column + fringe_px, 0, width - 1) if surface == Surface.FOLIAGE else column
        for field in range(6):
            got[field, pixel] = tables.columns[np.uint32(surface), np.uint32(chosen), field]
        got[6, pixel], got[7, pixel] = column - chosen, tables.eaves[columns[pixel]]

    above_horizon = tables.above_horizon[row]
    for pixel in range(len(columns)):
        plane, is_house = Columns(0, got[2, pixel], got[3, pixel], got[4, pixel], got[5, pixel]), surfaces[pixel] == Surface.HOUSE
        coordinates = coordinates_on_wall(plane, got[6, pixel], is_house, above_horizon, got[7, pixel], np.float32(width))
        aim(mipmaps, lookups, pixel, got[0, pixel], got[1, pixel], coordinates)

    read(mipmaps, lookups, len(columns))
    for pixel in range(len(columns)):
        for channel in range(3):
            colors[channel, row, columns[pixel]] = lookups.colors[channel, pixel]


@jitable
def _draw_ground(
    mipmaps: Mipmaps, tables: _Tables, line: _Line, row: int, columns: np.ndarray, shown: np.ndarray, colors: np.ndarray
) -> None:
    """Do the same for the ground, and add its curbs to what is `shown`."""
    surfaces, got, lookups = line
    x, edge_m, gain, left, width, length_m, width_m = got[0], got[1], got[2], got[3], got[4], got[5], got[6]
    for pixel in range(len(columns)):
        column = columns[pixel]
        surfaces[pixel], x[pixel], edge_m[pixel] = shown[column], tables.x[column], tables.edge_m[row, column]

    of_row = tables.ground[row]
    ground = Rows(of_row[0], of_row[1], of_row[2], of_row[3], of_row[4], of_row[5], of_row[6])
    for pixel in range(len(columns)):
        surfaces[pixel], gain[pixel] = with_curbs(surfaces[pixel], ground_at(ground, x[pixel]), tables.paint, edge_m[pixel])

    for pixel in range(len(columns)):
        surface = shown[columns[pixel]] = np.uint32(surfaces[pixel])
        left[pixel], width[pixel] = tables.columns[surface, 0, 0], tables.columns[surface, 0, 1]
        length_m[pixel], width_m[pixel] = tables.sizes_m[surface, 0], tables.sizes_m[surface, 1]
    for pixel in range(len(columns)):
        coordinates = coordinates_on_ground(ground_at(ground, x[pixel]), tables.paint, length_m[pixel], width_m[pixel])
        aim(mipmaps, lookups, pixel, left[pixel], width[pixel], coordinates)

    read(mipmaps, lookups, len(columns))
    for pixel in range(len(columns)):
        for channel in range(3):
            colors[channel, row, columns[pixel]] = lit(lookups.colors[channel, pixel], gain[pixel])
