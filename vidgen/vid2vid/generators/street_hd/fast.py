"""The three steps of `street-hd` that touch every pixel, as compiled loops for inference on a CPU.

Each function gives the result of its namesake in `background` or `decoder`, which it calls wherever kernels do not apply.
"""

from __future__ import annotations

from types import SimpleNamespace

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.kernels import compiler
from vidgen.kernels.compiler import Kernel, dense
from vidgen.kernels.language import (
    INT,
    Array,
    Number,
    Span,
    Value,
    lerp,
    loop,
    maximum,
    minimum,
    require_shape,
    rows_of,
    spans,
    total,
    when,
    where,
    zeros,
)
from vidgen.vid2vid.generators.street_hd import background, decoder, grids
from vidgen.vid2vid.generators.street_hd.background import FLOOR, PAINT_BRIGHTNESS, REPEATED_FLOOR, ROOF, SIZES_M, Columns, Layout
from vidgen.vid2vid.generators.street_hd.catalog import LANE_M, LINES, NUM_CLASSES, Surface
from vidgen.vid2vid.generators.street_hd.decoder import Shading
from vidgen.vid2vid.generators.street_hd.ground import DASH_M, DASH_PERIOD_M, LINE_M, Rows
from vidgen.vid2vid.generators.street_hd.textures import Textures


def surfaces_of(classes: Tensor, is_confirmed: Tensor, likeliest: Tensor) -> Tensor:
    """See `background.surfaces_of`."""
    if not compiler.suit(is_confirmed.flatten(2)):
        return background.surfaces_of(classes, is_confirmed, likeliest)
    rows, columns = (grids.sources(likeliest.shape[axis], classes.shape[axis], classes.device) for axis in (1, 2))
    _choose(dense(classes), is_confirmed.contiguous(), dense(likeliest), rows, columns, result := torch.empty_like(dense(classes)))
    return result


def draw(textures: Textures, surfaces: Tensor, layout: Layout) -> Tensor:
    """See `background.draw`."""
    if not compiler.suit(mipmaps := textures.mipmaps()):
        return background.draw(textures, surfaces, layout)
    road = layout.road
    tables = (
        torch.stack(layout.columns, dim=1).flatten(2),
        layout.eaves[:, 0].contiguous(),
        torch.cat([layout.above_horizon, layout.fringe_px, *layout.rows], dim=2),
        torch.cat([torch.cat([road.along_m, road.aside_m, road.line_m], dim=1).flatten(1), road.opacities], dim=1),
        mipmaps.new_tensor(SIZES_M),
    )
    result = mipmaps.new_empty(len(surfaces), 3, *surfaces.shape[1:])
    atlas = mipmaps.flatten(1), textures.regions.float()
    _draw(dense(surfaces), *tables, *atlas, result, atlas_size=tuple(mipmaps.shape[1:]), num_halvings=textures.num_halvings)
    return result


def shaded(colors: Tensor, surfaces: Tensor, shading: Shading) -> Tensor:
    """See `decoder.shaded`."""
    if not compiler.suit(colors):
        return decoder.shaded(colors, surfaces, shading)
    softness, gains = (dense(grids.resized(maps, colors.shape[2:])) for maps in (shading.softness, shading.gains))
    padded = F.pad(colors, (1, 1, 1, 1), mode="replicate").contiguous()
    _shade(padded, dense(surfaces), softness, gains, result := colors.new_empty(colors.shape))
    return result


@Kernel
def _choose(classes: Array, is_confirmed: Array, likeliest: Array, rows: Array, columns: Array, result: Array) -> None:
    count, height, width = result.shape
    require_shape(classes, count, height, width)
    require_shape(likeliest, count, 2 * is_confirmed.shape[1], 2 * is_confirmed.shape[2])
    for n, row in rows_of(result, axis=1):
        cells, others = is_confirmed.part(n, rows[row] // 2), likeliest.part(n, rows[row])
        for column in loop(width):
            label = classes[n, row, column].clamp(0, NUM_CLASSES - 1)
            result[n, row, column] = where(cells[columns[column] // 2, label] > 0.0, label, others[columns[column]])


@Kernel
def _draw(
    surfaces: Array,
    columns: Array,
    eaves: Array,
    rows: Array,
    road: Array,
    sizes_m: Array,
    mipmaps: Array,
    regions: Array,
    result: Array,
    *,
    atlas_size: tuple[int, int],
    num_halvings: int,
) -> None:
    count, height, width = surfaces.shape
    require_shape(result, count, 3, height, width)
    require_shape(columns, count, len(Columns._fields), len(Surface) * width)
    require_shape(rows, count, height, 2 + len(Rows._fields))
    atlas_height, atlas_width = (side / (2 - 0.5**num_halvings) for side in atlas_size)

    def on_wall(n: Value, row: Value, span: Span, surface: Value) -> list[Value]:
        aside = where(surface.equals(int(Surface.FOLIAGE)), rows[n, row, 1], 0.0)
        chosen = _within(span.places() + aside, 0, width - 1).to(INT)
        across, step_across, at_horizon, scale = (columns.part(n, field)[surface * width + chosen] for field in range(1, 5))
        up = at_horizon + scale * rows[n, row, 0]
        on_facade = abs(minimum(up, REPEATED_FLOOR + _remainder(up - REPEATED_FLOOR, FLOOR)))
        on_house = where(up > eaves[n, span], 1 - ROOF + _remainder(up - eaves[n, span], ROOF), on_facade)
        down = where(surface.equals(int(Surface.HOUSE)), 1 - on_house, abs(_remainder(up, 2.0) - 1))
        return [across + step_across * (span.places() - chosen), down, step_across, scale / width]

    def on_ground(n: Value, row: Value, span: Span, surface: Value) -> list[Value]:
        """The last result is the share that markings cover."""
        line = SimpleNamespace(**{name: rows[n, row, 2 + field] for field, name in enumerate(Rows._fields)})
        x = (span.places() + 0.5) / width - 0.5
        along_m, across_m = x * line.along_slope + line.along_m + road[n, 0], x * line.across_slope + line.across_m
        step_across_m = maximum(abs(across_m) * line.growth, line.pixel_m)

        lanes = (across_m - road[n, 2]) / LANE_M
        nearest = _within(lanes.round(), LINES[0], LINES[-1])
        on_line = _covered(LANE_M * (lanes - nearest), LINE_M, step_across_m) * road.part(n)[nearest.to(INT) + (3 - LINES[0])]
        on_dash = _covered(
            _remainder(along_m, DASH_PERIOD_M) - DASH_PERIOD_M / 2, DASH_M, minimum(line.step_along_m, DASH_PERIOD_M)
        )
        length_m, width_m = sizes_m[surface, 0], sizes_m[surface, 1]
        markings = where(surface.equals(int(Surface.ROAD)), on_line * on_dash, 0.0)
        return [
            along_m / length_m,
            (across_m + road[n, 1]) / width_m,
            line.step_along_m / length_m,
            step_across_m / width_m,
            markings,
        ]

    def in_copies(place: Value, step: Value, start: Number, length: Number, side: float, last: int) -> tuple[Value, Value]:
        scale: Number = 1.0
        for halving in range(1, num_halvings + 1):
            scale = where(step * length > 2 ** (halving - 0.5), 0.5**halving, scale)
        texels = scale * length
        inside = minimum(maximum((place - place.floor()) * texels, 0.5), texels - 0.5)
        position = _within(2 * side * (1 - scale) + scale * start + inside - 0.5, 0, last)
        first = minimum(position.to(INT), last - 1)
        return first, position - first

    for n, row in rows_of(result):
        for span in spans(width):
            surface = surfaces[n, row, span].to(INT).clamp(0, len(Surface) - 1)
            is_ground = total(surface.equals(int(one)).to(INT) for one in background.GROUND) > 0
            found = [zeros() for _ in range(5)]
            for is_wanted, places_on in ((~is_ground, on_wall), (is_ground, on_ground)):
                with when(is_wanted.any()):
                    for variable, value in zip(found, places_on(n, row, span, surface), strict=False):
                        variable.value = where(is_wanted, value, variable.value)
            across, down, step_across, step_down, markings = (variable.value for variable in found)

            texture = _within(columns.part(n, 0)[surface * width + span.places()], 0, regions.shape[1] - 1).to(INT)
            left, right_share = in_copies(
                across, step_across, regions[0, texture], regions[1, texture], atlas_width, atlas_size[1] - 1
            )
            top, lower_share = in_copies(down, step_down, 0.0, atlas_height, atlas_height, atlas_size[0] - 1)
            corner = top * atlas_size[1] + left
            for channel in loop(3):
                plane = mipmaps.part(channel)
                upper, lower = (lerp(plane[first], plane[first + 1], right_share) for first in (corner, corner + atlas_size[1]))
                color = lerp(upper, lower, lower_share)
                result[n, channel, row, span] = color + (color + 1) * markings * PAINT_BRIGHTNESS


@Kernel
def _shade(padded: Array, surfaces: Array, softness: Array, gains: Array, result: Array) -> None:
    count, num_channels, height, width = result.shape
    require_shape(padded, count, num_channels, height + 2, width + 2)
    require_shape(surfaces, count, height, width)
    require_shape(softness, count, 1, height, width)
    require_shape(gains, count, 1 + len(decoder.OWN_GAINS), height, width)
    for n, row in rows_of(result):
        for span in spans(width):
            surface, gain = surfaces[n, row, span].to(INT), gains[n, 0, row, span]
            for number, own in enumerate(decoder.OWN_GAINS, start=1):
                gain = where(surface.equals(int(own)), gains[n, number, row, span], gain)
            for channel in loop(num_channels):
                around = [padded[n, channel, row + down, span.shifted(right)] for down in range(3) for right in range(3)]
                softened = lerp(around[4], total(around) / 9.0, softness[n, 0, row, span])
                result[n, channel, row, span] = ((softened + 1) * gain - 1).clamp(-1, 1)


def _remainder(number: Value, period: float) -> Value:
    return number - (number / period).floor() * period


def _within(number: Value, low: Number, high: Number) -> Value:
    """Clamp a number that becomes an index. NaN becomes the lower end."""
    return minimum(maximum(number, low), high)


def _covered(distance_m: Value, stripe_m: float, pixel_m: Value) -> Value:
    return minimum(((pixel_m + stripe_m) / 2.0 - abs(distance_m)).clamp(0, stripe_m) / pixel_m, 1)
