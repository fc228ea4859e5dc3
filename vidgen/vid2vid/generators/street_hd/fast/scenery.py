"""The background, as three kernels: they choose its surfaces, look them up, and shade them."""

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
from vidgen.networks.derived import derived
from vidgen.vid2vid.generators.street_hd import background, decoder, grids
from vidgen.vid2vid.generators.street_hd.background import FLOOR, PAINT_BRIGHTNESS, REPEATED_FLOOR, ROOF, SIZES_M, Layout
from vidgen.vid2vid.generators.street_hd.catalog import LANE_M, LINES, NUM_CLASSES, Surface
from vidgen.vid2vid.generators.street_hd.decoder import Shading
from vidgen.vid2vid.generators.street_hd.fast.texels import Reader, fields_at, packed, within
from vidgen.vid2vid.generators.street_hd.ground import DASH_M, DASH_PERIOD_M, LINE_M, Rows
from vidgen.vid2vid.generators.street_hd.textures import Textures


def surfaces_of(classes: Tensor, is_confirmed: Tensor, likeliest: Tensor) -> Tensor:
    """See `background.surfaces_of`."""
    if not compiler.suit(is_confirmed.flatten(2)):
        return background.surfaces_of(classes, is_confirmed, likeliest)
    rows, columns = (grids.sources(likeliest.shape[axis], classes.shape[axis], classes.device) for axis in (1, 2))
    _choose(dense(classes), is_confirmed.contiguous(), dense(likeliest), rows, columns, result := torch.empty_like(dense(classes)))
    return result


def background_of(textures: Textures, surfaces: Tensor, layout: Layout) -> Tensor:
    """See `background.draw`."""
    if not compiler.suit(textures.detail):
        return background.draw(textures, surfaces, layout)
    road, (texture, *planes) = layout.road, layout.columns
    regions = textures.regions.T[texture.long()]
    tables = (
        torch.stack(planes, dim=3).flatten(1, 2),
        torch.cat([regions, regions.new_tensor(SIZES_M)[:, None].expand_as(regions)], dim=3).flatten(1, 2),
        layout.eaves[:, 0].contiguous(),
        torch.cat([layout.above_horizon, layout.fringe_px, *layout.rows], dim=2),
        torch.cat([torch.cat([road.along_m, road.aside_m, road.line_m], dim=1).flatten(1), road.opacities], dim=1),
    )
    result = regions.new_empty(len(surfaces), 3, *surfaces.shape[1:])
    _draw(dense(surfaces), *tables, *derived(textures, packed), result, num_halvings=textures.num_halvings)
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
    planes: Array,
    swatches: Array,
    eaves: Array,
    rows: Array,
    road: Array,
    words: Array,
    scales: Array,
    result: Array,
    *,
    num_halvings: int,
) -> None:
    """`planes` and `swatches` have an entry for each surface and column: `Columns`, and a texture's region and size in meters."""
    count, height, width = surfaces.shape
    require_shape(result, count, 3, height, width)
    for table in (planes, swatches):
        require_shape(table, count, len(Surface) * width, 4)
    require_shape(rows, count, height, 2 + len(Rows._fields))
    reader = Reader(words, scales, num_halvings)

    def on_wall(n: Value, row: Value, span: Span, surface: Value) -> list[Value]:
        aside = where(surface.equals(int(Surface.FOLIAGE)), rows[n, row, 1], 0.0)
        chosen = within(span.places() + aside, 0, width - 1).to(INT)
        across, step_across, at_horizon, scale = fields_at(planes.part(n), surface * width + chosen)
        up = at_horizon + scale * rows[n, row, 0]
        on_facade = abs(minimum(up, REPEATED_FLOOR + _remainder(up - REPEATED_FLOOR, FLOOR)))
        on_house = where(up > eaves[n, span], 1 - ROOF + _remainder(up - eaves[n, span], ROOF), on_facade)
        down = where(surface.equals(int(Surface.HOUSE)), 1 - on_house, abs(_remainder(up, 2.0) - 1))
        return [across + step_across * (span.places() - chosen), down, step_across, scale / width]

    def on_ground(n: Value, row: Value, span: Span, surface: Value, length_m: Value, width_m: Value) -> list[Value]:
        """The last result is the share that markings cover."""
        line = SimpleNamespace(**{name: rows[n, row, 2 + field] for field, name in enumerate(Rows._fields)})
        x = (span.places() + 0.5) / width - 0.5
        along_m, across_m = x * line.along_slope + line.along_m + road[n, 0], x * line.across_slope + line.across_m
        step_across_m = maximum(abs(across_m) * line.growth, line.pixel_m)

        lanes = (across_m - road[n, 2]) / LANE_M
        nearest = within(lanes.round(), LINES[0], LINES[-1])
        on_line = _covered(LANE_M * (lanes - nearest), LINE_M, step_across_m) * road.part(n)[nearest.to(INT) + (3 - LINES[0])]
        on_dash = _covered(
            _remainder(along_m, DASH_PERIOD_M) - DASH_PERIOD_M / 2, DASH_M, minimum(line.step_along_m, DASH_PERIOD_M)
        )
        markings = where(surface.equals(int(Surface.ROAD)), on_line * on_dash, 0.0)
        return [
            along_m / length_m,
            (across_m + road[n, 1]) / width_m,
            line.step_along_m / length_m,
            step_across_m / width_m,
            markings,
        ]

    for n, row in rows_of(result):
        for span in spans(width):
            surface = surfaces[n, row, span].to(INT).clamp(0, len(Surface) - 1)
            left, length, *size_m = fields_at(swatches.part(n), surface * width + span.places())
            is_flat, found = is_ground(surface), [zeros() for _ in range(5)]
            for is_wanted, places_on, further in ((~is_flat, on_wall, []), (is_flat, on_ground, size_m)):
                with when(is_wanted.any()):
                    for variable, value in zip(found, places_on(n, row, span, surface, *further), strict=False):
                        variable.value = where(is_wanted, value, variable.value)

            *place, markings = (variable.value for variable in found)
            for channel, color in enumerate(reader.read(3, (left, length), *place)):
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


def is_ground(surface: Value) -> Value:
    """Tell which lanes show one of `background.GROUND`."""
    return total(surface.equals(int(one)).to(INT) for one in background.GROUND) > 0


def _remainder(number: Value, period: float) -> Value:
    return number - (number / period).floor() * period


def _covered(distance_m: Value, stripe_m: float, pixel_m: Value) -> Value:
    return minimum(((pixel_m + stripe_m) / 2.0 - abs(distance_m)).clamp(0, stripe_m) / pixel_m, 1)
