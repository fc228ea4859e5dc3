"""The foreground, as one kernel."""

from __future__ import annotations

import torch
from torch import Tensor

from vidgen.models.kernels import compiler
from vidgen.models.kernels.compiler import Kernel, dense, scratch
from vidgen.models.kernels.language import (
    INDEX,
    INT,
    Array,
    Span,
    Value,
    Variable,
    lerp,
    loop,
    maximum,
    require_shape,
    rows_of,
    transposed,
    value,
    when,
    where,
)
from vidgen.models.networks.derived import derived
from vidgen.models.vid2vid.generators.street_hd import layers
from vidgen.models.vid2vid.generators.street_hd.catalog import CROP, CROP_SIZE, FOCAL_LENGTH, Surface
from vidgen.models.vid2vid.generators.street_hd.fast.scenery import is_ground
from vidgen.models.vid2vid.generators.street_hd.fast.texels import Reader, between, packed
from vidgen.models.vid2vid.generators.street_hd.layers import BLOCK_PX, Covered, Sheet
from vidgen.models.vid2vid.generators.street_hd.places import UNTRAINED_LEVEL, is_solid
from vidgen.models.vid2vid.generators.street_hd.textures import Textures

_CROP_ANGLE, _CROP_DROP, _PER_ANGLE, _PER_DROP, _OPACITY, _CELL_PX, _LEFT, _WIDTH, _IS_SOLID, _PAINT = range(10)
_MOTION = _PAINT + 3
"""The columns of the table of objects. The first four are the corner of the crop on the cylinder, and its inverse sides."""


def covered(textures: Textures, sheet: Sheet, surfaces: Tensor, image: Tensor, flow: Tensor) -> Covered:
    """See `layers.draw`. The kernel writes into the flow."""
    if not compiler.suit(image, sheet.maps, textures.detail):
        return layers.draw(textures, sheet, surfaces, image, flow)
    count, height, width = surfaces.shape
    middles, sides = sheet.objects.box.chunk(2, dim=1)
    first, last = sides.new_tensor(CROP).chunk(2)
    columns = [middles + sides * first, 1 / (sides * (last - first)), sheet.opacity[:, None], sheet.cell_px[:, None]]
    of_styles = textures.regions.T[sheet.objects.style], is_solid(sheet.objects.style)[:, None]
    objects = torch.cat([*columns, *of_styles, sheet.objects.paint, sheet.motions], dim=1)

    per_frame = (objects, sheet.maps[0].permute(1, 2, 0).unflatten(0, (-1, CROP_SIZE[0])), sheet.inside_px)
    result = Covered(image.clone(memory_format=torch.contiguous_format), dense(flow), sides.new_zeros(count, 1, height, width))
    _draw(
        *(values.contiguous().unflatten(0, (count, -1)) for values in per_frame),
        *sheet.on_cylinder(surfaces[:, ::BLOCK_PX, ::BLOCK_PX]),
        *sheet.on_cylinder(surfaces),
        dense(surfaces),
        *derived(textures, packed),
        scratch(7, BLOCK_PX, BLOCK_PX),
        *result,
        num_halvings=textures.num_halvings,
    )
    return result


@Kernel
def _draw(
    objects: Array,
    maps: Array,
    inside_px: Array,
    block_angles: Array,
    block_drops: Array,
    angles: Array,
    drops: Array,
    surfaces: Array,
    words: Array,
    scales: Array,
    canvas: Array,
    image: Array,
    flow: Array,
    opacity: Array,
    *,
    num_halvings: int,
) -> None:
    count, num_rows, num_columns = block_drops.shape
    require_shape(surfaces, count, BLOCK_PX * num_rows, BLOCK_PX * num_columns)
    require_shape(maps, count, objects.shape[1], *CROP_SIZE, 8)
    _, height, width = surfaces.shape
    for planes, num_channels in ((image, 3), (flow, 2), (opacity, 1)):
        require_shape(planes, count, num_channels, height, width)
    reader, whole = Reader(words, scales, num_halvings), Span(0)
    half_block = 0.5 / (FOCAL_LENGTH * num_columns)

    for n, block_row in rows_of(block_drops, axis=1):
        for block_column in loop(num_columns):
            top, span = BLOCK_PX * block_row, Span(BLOCK_PX * block_column)

            # Each object goes below the nearer ones.
            depth = Variable(value(0, INDEX))
            for number in loop(objects.shape[1]):
                one = objects.part(n, number)
                across, down = _in_crop(one, block_angles[block_column], block_drops[n, block_row, block_column])
                is_in_crop = (abs(across - 0.5) < 0.5 + half_block * one[_PER_ANGLE]) & (
                    abs(down - 0.5) < 0.5 + half_block * one[_PER_DROP]
                )
                is_wanted = is_in_crop & (one[_OPACITY] > 0.0) & (depth.value < layers.NUM_LAYERS)
                with when(is_wanted), when(_at(inside_px.part(n, number), across, down) > -layers.REACH_PX):
                    with when(depth.value < 1):
                        for row in loop(BLOCK_PX):
                            for channel in range(7):
                                canvas[channel, row, whole] = 0.0
                    depth.value += 1
                    for row in loop(BLOCK_PX):
                        place = _in_crop(one, angles[span], drops[n, top + row, span])
                        behind = surfaces[n, top + row, span].to(INT)
                        *light, cover = _pixels(reader, one, maps.part(n, number), *place, behind)
                        across_px = one[_MOTION] * width + one[_MOTION + 1] * (span.places() + 0.5 - 0.5 * width)
                        down_px = one[_MOTION + 2] * width + one[_MOTION + 3] * (top + row + 0.5 - 0.5 * height)
                        for first, channels in ((0, light), (4, [cover * across_px, cover * down_px, cover])):
                            uncovered = 1 - canvas[first + len(channels) - 1, row, whole]
                            for channel, added in enumerate(channels, start=first):
                                canvas[channel, row, whole] += uncovered * added

            with when(depth.value > 0):
                for row in loop(BLOCK_PX):
                    opacity[n, 0, top + row, span] = canvas[3, row, whole]
                    for channel in range(3):
                        below = (image[n, channel, top + row, span] + 1) * (1 - canvas[3, row, whole])
                        image[n, channel, top + row, span] = canvas[channel, row, whole] + below - 1
                    for axis in range(2):
                        below = flow[n, axis, top + row, span] * (1 - canvas[6, row, whole])
                        flow[n, axis, top + row, span] = canvas[4 + axis, row, whole] + below


def _pixels(reader: Reader, one: Array, maps: Array, across: Value, down: Value, behind: Value) -> list[Value]:
    """See `layers._pixels`."""
    on_texture, below, distance, shadow, gain, sheen, *steps = _fields_at(maps, across, down)
    *colors, painted = reader.read(4, (one[_LEFT], one[_WIDTH]), on_texture, below.clamp(0.0, layers.BOTTOM), *steps)
    reflectances = (color + UNTRAINED_LEVEL + 2 * painted * one[_PAINT + channel] for channel, color in enumerate(colors))

    inside = (layers.SHADOW_FADE * (0.5 - maximum(abs(across - 0.5), abs(down - 0.5)))).clamp(0, 1)
    is_shown = (inside > 0.0) & ~(behind.equals(int(Surface.POLE)) & (one[_IS_SOLID] > 0.0))
    cover = where(is_shown, (0.5 + distance * one[_CELL_PX]).clamp(0, 1), 0.0)
    shadow = where(is_ground(behind), shadow * inside, 0.0)
    lit = [cover * (sheen + gain * reflectance).clamp(0, 2) for reflectance in reflectances]
    return [one[_OPACITY] * channel for channel in (*lit, shadow + (1 - shadow) * cover, cover)]


def _in_crop(one: Array, angle: Value, drop: Value) -> tuple[Value, Value]:
    return (angle - one[_CROP_ANGLE]) * one[_PER_ANGLE], (drop - one[_CROP_DROP]) * one[_PER_DROP]


def _cells_around(across: Value, down: Value) -> tuple[Value, Value, Value, Value]:
    """Return the row above a place in a crop and the share of the next one, and the same for the column on its left."""
    rows, columns = CROP_SIZE
    return *between(rows * down - 0.5, rows - 1), *between(columns * across - 0.5, columns - 1)


def _at(crop: Array, across: Value, down: Value) -> Value:
    """Interpolate a map [h,w] at one place."""
    top, lower_share, left, right_share = _cells_around(across, down)
    upper, lower = (lerp(crop[row, left], crop[row, left + 1], right_share) for row in (top, top + 1))
    return lerp(upper, lower, lower_share)


def _fields_at(maps: Array, across: Value, down: Value) -> list[Value]:
    """Interpolate maps [h,w,8] at a vector of places. The eight fields of one place are also a vector."""
    cells, halves = _cells_around(across, down), []
    for lane in range(across.lanes):
        top, lower_share, left, right_share = (part.pick(lane) for part in cells)
        upper, lower = (lerp(maps[row, left, Span(0)], maps[row, left + 1, Span(0)], right_share) for row in (top, top + 1))
        halves.append(lerp(upper, lower, lower_share).halves())
    return [field for half in zip(*halves, strict=True) for field in transposed(half)]
