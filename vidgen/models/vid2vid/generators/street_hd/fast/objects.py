"""The foreground, as one kernel."""

from typing import Any, NamedTuple

import numpy as np
import torch
from torch import Tensor

from vidgen.models.kernels import choice
from vidgen.models.kernels.formulas import clamp, jitable, lerp
from vidgen.models.kernels.loops import Kernel, require_shape
from vidgen.models.networks.derived import derived
from vidgen.models.vid2vid.generators.street_hd import grids, layers
from vidgen.models.vid2vid.generators.street_hd.catalog import CROP_SIZE, Surface
from vidgen.models.vid2vid.generators.street_hd.fast.scenery import is_ground
from vidgen.models.vid2vid.generators.street_hd.fast.texels import Lookups, Mipmaps, aim, between, lookups_for, packed, read
from vidgen.models.vid2vid.generators.street_hd.layers import (
    BLOCK_PX,
    BOTTOM,
    NUM_LAYERS,
    REACH_PX,
    Covered,
    Sprites,
    coverage,
    flow_at,
    in_crop,
    over,
    overlaps_crop,
    premultiplied,
    prevails,
)
from vidgen.models.vid2vid.generators.street_hd.object_coordinates import is_solid, lit_texel
from vidgen.models.vid2vid.generators.street_hd.textures import Textures

_NUM_PIXELS = BLOCK_PX**2
_ACROSS, _DOWN, _DISTANCE, _SHADOW, _GAIN, _SHEEN, _STEP_ACROSS, _STEP_DOWN = range(8)
_NUM_FIELDS = 8
"""Those of `Sprites.maps`."""


class _Objects(NamedTuple):
    """The K objects of one frame; see `Sprites`.

    Attributes:
        maps, inside_px: [K,h,w,_NUM_FIELDS] and [K,h,w,1].
        regions: [K,2], the left edge and the width of each one's texture.
        motions: [K,4], in pixels.
    """

    maps: Any
    inside_px: Any
    boxes: Any
    regions: Any
    paints: Any
    tints: Any
    motions: Any
    opacity: Any
    cell_px: Any
    is_solid: Any


class _Positions(NamedTuple):
    """Where the pixels of a frame lie: see `grids.positions` and `Sprites.on_cylinder`. The last two are for the blocks."""

    x: Any
    y: Any
    angles: Any
    drops: Any
    block_angles: Any
    block_drops: Any


class _Block(NamedTuple):
    """Room for one object in the P pixels of a block.

    Attributes:
        shares: [2,P], where they lie in its crop.
        fields: [_NUM_FIELDS,P], its maps there.
        behind: [P], the surfaces of the background.
        covers: [2,P], see `layers.coverage`.
    """

    shares: np.ndarray
    fields: np.ndarray
    behind: np.ndarray
    covers: np.ndarray
    lookups: Lookups


def covered(textures: Textures, sprites: Sprites, surfaces: Tensor, image: Tensor, flow: Tensor) -> Covered:
    """See `layers.draw`. The kernel writes into the image and the flow."""
    if not choice.suit(image, flow, sprites.maps, textures.detail):
        return layers.draw(textures, sprites, surfaces, image, flow)
    count, height, width = surfaces.shape
    require_shape(image, count, 3, height - height % BLOCK_PX, width - width % BLOCK_PX)
    require_shape(flow, count, 2, *image.shape[2:])
    require_shape(surfaces, count, *image.shape[2:])
    require_shape(sprites.maps, 1, _NUM_FIELDS, len(sprites.opacity) * CROP_SIZE[0], CROP_SIZE[1])
    objects = _Objects(
        maps=sprites.maps[0].permute(1, 2, 0).unflatten(0, (-1, CROP_SIZE[0])),
        inside_px=sprites.inside_px[..., None],
        boxes=sprites.objects.box,
        regions=textures.regions.T[sprites.objects.style],
        paints=sprites.objects.paint,
        tints=sprites.objects.tint,
        motions=width * sprites.motions,
        opacity=sprites.opacity,
        cell_px=sprites.cell_px,
        is_solid=is_solid(sprites.objects.style),
    )
    (x, y), (angles, drops) = grids.positions(surfaces, height / width), sprites.on_cylinder(surfaces)
    block_angles, block_drops = sprites.on_cylinder(surfaces[:, ::BLOCK_PX, ::BLOCK_PX])

    opacity, cover = image.new_zeros(2, count, 1, height, width)
    owners = torch.zeros_like(cover, dtype=torch.uint8)
    result = Covered(image.contiguous(), flow.contiguous(), opacity, cover, owners)
    for n in range(count):
        own = _Objects(*(field.unflatten(0, (count, -1))[n] for field in objects))
        positions = _Positions(x, y[:, 0], angles, drops[n], block_angles, block_drops[n])
        _draw(derived(textures, packed), own, positions, surfaces[n].byte(), Covered(*(planes[n] for planes in result)))
    return result


@Kernel
def _draw(
    rows: tuple[int, int], mipmaps: Mipmaps, objects: _Objects, positions: _Positions, surfaces: np.ndarray, result: Covered
) -> None:
    num_rows, num_columns = positions.block_drops.shape
    pairs, fields = np.empty((2, 2, _NUM_PIXELS), np.float32), np.empty((_NUM_FIELDS, _NUM_PIXELS), np.float32)
    block = _Block(pairs[0], fields, np.empty(_NUM_PIXELS, np.int32), pairs[1], lookups_for(mipmaps, _NUM_PIXELS))
    depths = np.empty(num_columns, np.int64)
    owners = np.empty((num_columns, NUM_LAYERS), np.uint32)
    for row in range(rows[0], num_rows, rows[1]):
        _find_owners(objects, positions, row, owners, depths)
        for column in range(num_columns):
            for depth in range(depths[column] - 1, -1, -1):
                corner = np.uint32(BLOCK_PX * row), np.uint32(BLOCK_PX * column)
                _read_crop(objects, owners[column, depth], positions, surfaces, corner, block)
                _paint(mipmaps, objects, owners[column, depth], block)
                _lay_over(objects, owners[column, depth], positions, corner, block, result)


@jitable
def _find_owners(objects: _Objects, positions: _Positions, row: int, owners: np.ndarray, depths: np.ndarray) -> None:
    """List the nearest objects that may touch each block of a row, and count them; see `layers._touched_blocks`."""
    for column in range(len(depths)):
        depths[column] = 0
    for owner in range(len(objects.boxes)):
        box = _four(objects.boxes, owner)
        for column in range(len(depths) if objects.opacity[owner] > 0.0 else 0):
            across, down = in_crop(box, positions.block_angles[column], positions.block_drops[row, column])
            is_wanted = overlaps_crop(box, across, down, np.float32(len(depths))) and depths[column] < NUM_LAYERS
            if is_wanted and _interpolated(objects.inside_px, owner, _cells_around(across, down), 0) > -REACH_PX:
                owners[column, depths[column]] = owner
                depths[column] += 1


@jitable
def _read_crop(
    objects: _Objects, owner: int, positions: _Positions, surfaces: np.ndarray, corner: tuple[Any, Any], block: _Block
) -> None:
    """Find where the pixels of a block lie in an object's crop, and interpolate its maps there."""
    box, maps, (shares, fields, behind, _, _) = _four(objects.boxes, owner), objects.maps, block
    for pixel in range(_NUM_PIXELS):
        row, column = corner[0] + pixel // BLOCK_PX, corner[1] + pixel % BLOCK_PX
        shares[0, pixel], shares[1, pixel] = positions.angles[column], positions.drops[row, column]
        behind[pixel] = surfaces[row, column]
    for pixel in range(_NUM_PIXELS):
        shares[0, pixel], shares[1, pixel] = in_crop(box, shares[0, pixel], shares[1, pixel])
    for pixel in range(_NUM_PIXELS):
        cells = _cells_around(shares[0, pixel], shares[1, pixel])
        for field in range(_NUM_FIELDS):
            fields[field, pixel] = _interpolated(maps, owner, cells, field)


@jitable
def _paint(mipmaps: Mipmaps, objects: _Objects, owner: int, block: _Block) -> None:
    """Compute the covers of an object in a block, and its premultiplied colors in `lookups.colors`; see `layers._pixels`."""
    shares, fields, behind, covers, lookups = block
    left, width = objects.regions[owner, 0], objects.regions[owner, 1]
    for pixel in range(_NUM_PIXELS):
        down = clamp(fields[_DOWN, pixel], 0.0, BOTTOM)
        coordinates = fields[_ACROSS, pixel], down, fields[_STEP_ACROSS, pixel], fields[_STEP_DOWN, pixel]
        aim(mipmaps, lookups, pixel, left, width, coordinates)
    read(mipmaps, lookups, _NUM_PIXELS)

    opacity, cell_px, is_solid = objects.opacity[owner], objects.cell_px[owner], objects.is_solid[owner]
    for pixel in range(_NUM_PIXELS):
        is_hidden, is_on_ground = is_solid & (behind[pixel] == Surface.POLE), is_ground(behind[pixel])
        inside_px, shadow = fields[_DISTANCE, pixel] * cell_px, fields[_SHADOW, pixel]
        cover, with_shadow = coverage(shares[0, pixel], shares[1, pixel], inside_px, shadow, is_hidden, is_on_ground)
        covers[0, pixel], covers[1, pixel] = opacity * cover, opacity * with_shadow
    colors = lookups.colors
    for channel in range(3):
        paint, tint = objects.paints[owner, channel], objects.tints[owner, channel]
        for pixel in range(_NUM_PIXELS):
            color = lit_texel(colors[channel, pixel], colors[3, pixel], paint, tint, fields[_GAIN, pixel], fields[_SHEEN, pixel])
            colors[channel, pixel] = premultiplied(color, covers[0, pixel])


@jitable
def _lay_over(
    objects: _Objects, owner: int, positions: _Positions, corner: tuple[Any, Any], block: _Block, result: Covered
) -> None:
    """Lay what `_paint` has drawn over a block of the frame."""
    motion, colors, (image, flow, opacities, covers, owners) = _four(objects.motions, owner), block.lookups.colors, result
    for pixel in range(_NUM_PIXELS):
        row, column = corner[0] + pixel // BLOCK_PX, corner[1] + pixel % BLOCK_PX
        cover, opacity = block.covers[0, pixel], block.covers[1, pixel]
        if opacity > 0.0:
            opacities[0, row, column] = over(opacity, opacities[0, row, column], opacity)
            if prevails(cover, covers[0, row, column]):
                owners[0, row, column] = 1 + owner
            covers[0, row, column] = over(cover, covers[0, row, column], cover)
            for channel in range(3):
                image[channel, row, column] = over(colors[channel, pixel], image[channel, row, column] + 1.0, opacity) - 1.0
            moved = flow_at(motion, positions.x[column], positions.y[row])
            for axis in range(2):
                flow[axis, row, column] = over(cover * moved[axis], flow[axis, row, column], cover)


@jitable
def _cells_around(across: float, down: float) -> tuple[tuple[int, float], tuple[int, float]]:
    """Return `between` for the rows and for the columns of a crop."""
    num_rows, num_columns = CROP_SIZE
    return between(np.float32(num_rows) * down, num_rows), between(np.float32(num_columns) * across, num_columns)


@jitable
def _interpolated(maps: np.ndarray, owner: int, cells: tuple[tuple[int, float], ...], field: int) -> float:
    (y, lower), (x, right) = cells
    top = lerp(maps[owner, y, x, field], maps[owner, y, x + 1, field], right)
    return lerp(top, lerp(maps[owner, y + 1, x, field], maps[owner, y + 1, x + 1, field], right), lower)


@jitable
def _four(table: np.ndarray, row: int) -> tuple[float, float, float, float]:
    return table[row, 0], table[row, 1], table[row, 2], table[row, 3]
