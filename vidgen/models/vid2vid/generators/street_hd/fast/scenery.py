"""The background, as three kernels: they choose its surfaces, look them up, and shade them."""

from __future__ import annotations

import itertools
from types import SimpleNamespace

import torch
from torch import Tensor

from vidgen.models.kernels import compiler
from vidgen.models.kernels.compiler import Kernel, dense, scratch
from vidgen.models.kernels.language import (
    INDEX,
    INT,
    LANES,
    Array,
    Span,
    Value,
    Variable,
    lerp,
    loop,
    maximum,
    minimum,
    require_shape,
    rows_of,
    spans,
    total,
    value,
    when,
    where,
    zeros,
)
from vidgen.models.networks.derived import derived
from vidgen.models.vid2vid.generators.street_hd import background, decoder, grids, ground
from vidgen.models.vid2vid.generators.street_hd.background import FLOOR, PAINT_BRIGHTNESS, REPEATED_FLOOR, ROOF, SIZES_M, Layout
from vidgen.models.vid2vid.generators.street_hd.catalog import CAMERA_HEIGHT_M, GROUND, LANE_M, LINES, NUM_CLASSES, Surface
from vidgen.models.vid2vid.generators.street_hd.decoder import Shading
from vidgen.models.vid2vid.generators.street_hd.fast.pixels import Enlarger, neighbors
from vidgen.models.vid2vid.generators.street_hd.fast.texels import Reader, fields_at, packed, within
from vidgen.models.vid2vid.generators.street_hd.ground import LINE_M, Rows
from vidgen.models.vid2vid.generators.street_hd.textures import Textures

_ALONG, _ASIDE, _LINE, _HAS_LANES, _OPACITIES = range(5)
"""The columns of the table of the road."""


def surfaces_of(classes: Tensor, labels: Tensor, is_confirmed: Tensor, likeliest: Tensor) -> Tensor:
    """See `background.surfaces_of`. `classes` has the class of each label, and then that of the label -1."""
    labels = dense(labels.long())
    if not compiler.suit(is_confirmed.flatten(2)):
        return background.surfaces_of(classes[labels], is_confirmed, likeliest)
    rows, columns = (grids.sources(likeliest.shape[axis], labels.shape[axis], labels.device) for axis in (1, 2))
    _choose(classes, labels, is_confirmed.contiguous(), dense(likeliest), rows, columns, result := torch.empty_like(labels))
    return result


def background_of(textures: Textures, surfaces: Tensor, layout: Layout) -> tuple[Tensor, Tensor]:
    """See `background.draw`. The kernel writes into the surfaces."""
    if not compiler.suit(textures.detail, layout.edge_m):
        return background.draw(textures, surfaces, layout)
    road, (texture, *planes) = layout.road, layout.columns
    regions = textures.regions.T[texture.long()]
    of_road = road.along_m, road.aside_m, road.line_m, road.opacities[:, : len(LINES)].amax(1)
    tables = (
        torch.stack(planes, dim=3).flatten(1, 2),
        torch.cat([regions, regions.new_tensor(SIZES_M)[:, None].expand_as(regions)], dim=3).flatten(1, 2),
        layout.eaves[:, 0].contiguous(),
        torch.cat([layout.above_horizon, layout.fringe_px, *layout.rows], dim=2),
        torch.cat([*(number.view(-1, 1) for number in of_road), road.opacities], dim=1),
        dense(layout.edge_m),
        dense(layout.openness),
        float(background.leaf_level(textures)),
    )
    surfaces, colors = dense(surfaces), regions.new_empty(len(surfaces), 3, *surfaces.shape[1:])
    _draw(surfaces, *tables, *derived(textures, packed), colors, num_halvings=textures.num_halvings)
    return colors, surfaces


def shaded(colors: Tensor, surfaces: Tensor, shading: Shading) -> Tensor:
    """See `decoder.shaded`."""
    if not compiler.suit(colors) or shading.gains.shape[3] > colors.shape[3]:
        return decoder.shaded(colors, surfaces, shading)
    maps = torch.cat([shading.softness, shading.gains], dim=1).contiguous()
    lines = scratch(maps.shape[1], maps.shape[3] + LANES)
    _shade(dense(colors), dense(surfaces), maps, lines, result := colors.new_empty(colors.shape))
    return result


@Kernel
def _choose(
    classes: Array, labels: Array, is_confirmed: Array, likeliest: Array, rows: Array, columns: Array, result: Array
) -> None:
    count, height, width = result.shape
    require_shape(labels, count, height, width)
    require_shape(likeliest, count, 2 * is_confirmed.shape[1], 2 * is_confirmed.shape[2])
    for n, row in rows_of(result, axis=1):
        cells, others = is_confirmed.part(n, rows[row] // 2), likeliest.part(n, rows[row])
        for column in loop(width):
            given, last = labels[n, row, column], classes.shape[0] - 1
            label = classes[where(given < 0, last, minimum(given, last))].clamp(0, NUM_CLASSES - 1)
            result[n, row, column] = where(cells[columns[column] // 2, label] > 0.0, label, others[columns[column]])


@Kernel
def _draw(
    surfaces: Array,
    planes: Array,
    swatches: Array,
    eaves: Array,
    rows: Array,
    road: Array,
    edges_m: Array,
    openness: Array,
    leaf_level: Value,
    words: Array,
    scales: Array,
    result: Array,
    *,
    num_halvings: int,
) -> None:
    """`planes` and `swatches` have an entry for each surface and column: `Columns`, and a texture's region and size in meters."""
    count, height, width = surfaces.shape
    require_shape(result, count, 3, height, width)
    for maps in (edges_m, openness):
        require_shape(maps, count, height, width)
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

    def on_ground(n: Value, row: Value, span: Span, surface: Value) -> tuple[list[Value], Value, Value]:
        """Return the meters along and across the texture with their steps, the gain of curbs and markings, and the surface."""
        line = SimpleNamespace(**{name: rows[n, row, 2 + field] for field, name in enumerate(Rows._fields)})
        x, edge_m = (span.places() + 0.5) / width - 0.5, edges_m[n, row, span]
        along_m, across_m = x * line.along_slope + line.along_m + road[n, _ALONG], x * line.across_slope + line.across_m
        step_across_m = maximum(abs(across_m) * line.growth, line.pixel_m)

        gain, shown = Variable(value(1.0, lanes=surface.lanes)), Variable(surface)
        with when((abs(edge_m) < ground.EDGE_REACH_M - 0.01).any()):
            gain.value, is_stone = _curbs(edge_m, across_m, step_across_m)
            shown.value = where(is_stone, int(Surface.ROAD), surface)
        markings = _markings(road.part(n), edge_m, (along_m, line.step_along_m), (across_m, step_across_m))
        gain.value += where(shown.value.equals(int(Surface.ROAD)), markings * PAINT_BRIGHTNESS, 0.0)
        return [along_m, across_m + road[n, _ASIDE], x * 0.0 + line.step_along_m, step_across_m], gain.value, shown.value

    def draw(n: Value, row: Value, span: Span, surface: Value) -> Value:
        """Draw some surfaces, and return them with their curbs."""
        is_flat, shown, gain = is_ground(surface), Variable(surface), Variable(value(1.0, lanes=surface.lanes))
        place = [zeros() for _ in range(4)]
        with when((~is_flat).any()):
            for variable, number in zip(place, on_wall(n, row, span, surface), strict=True):
                variable.value = number
        with when(is_flat.any()):
            meters, of_ground, with_curbs = on_ground(n, row, span, surface)
            shown.value, gain.value = where(is_flat, with_curbs, surface), where(is_flat, of_ground, 1.0)
            for variable, number in zip(place, meters, strict=True):
                variable.value = where(is_flat, number, variable.value)

        left, length, *size_m = fields_at(swatches.part(n), shown.value * width + span.places())
        per_m = [where(is_flat, 1 / side_m, 1.0) for side_m in size_m]
        found = (variable.value * scale for variable, scale in zip(place, 2 * per_m, strict=True))
        for channel, color in enumerate(reader.read(3, (left, length), *found)):
            result[n, channel, row, span] = (color + 1) * gain.value - 1
        return shown.value

    for n, row in rows_of(result):
        for span in spans(width):
            # A second round draws what shows through the gaps between leaves.
            surface, has_gaps = Variable(surfaces[n, row, span].to(INT).clamp(0, len(Surface) - 1)), Variable(value(1, INDEX))
            for round_ in loop(2):
                with when(has_gaps.value > 0):
                    shown, signed = draw(n, row, span, surface.value), openness[n, row, span]
                    surfaces[n, row, span] = shown.to(INDEX)
                    limit = background.GAP_OPENNESS + background.GAP_CONTRAST * ((result[n, 1, row, span] + 1) / leaf_level - 1)
                    is_open = (abs(signed) > background.MIN_OPENNESS) & (minimum(abs(signed), background.MAX_OPENNESS) > limit)
                    is_gap = is_open & shown.equals(int(Surface.FOLIAGE))
                    behind = where(signed > 0.0, value(int(Surface.SKY), INT, shown.lanes), int(Surface.HOUSE))
                    surface.value = where(is_gap, behind, surface.value)
                    has_gaps.value = where(is_gap.any(), 1 - round_, 0)


def _curbs(edge_m: Value, across_m: Value, pixel_m: Value) -> tuple[Value, Value]:
    """See `ground.curbs`."""
    face_m, per_m = minimum(abs(across_m), ground.MAX_ASIDE_M) * (ground.CURB_M / CAMERA_HEIGHT_M), 1 / pixel_m
    steps = []
    for number, ((_, before), (start_m, brightness)) in enumerate(itertools.pairwise([(0, 1.0), *ground.CURB])):
        beyond_m = (edge_m - face_m if number > ground.FACE else edge_m) - start_m
        steps.append((0.5 + beyond_m * per_m).clamp(0, 1) * (brightness - before))
    is_stone = (edge_m > ground.CURB[0][0]) & (edge_m < face_m + ground.CURB[-1][0])
    return 1 + total(steps) * (ground.EDGE_FADE * (ground.EDGE_REACH_M - abs(edge_m))).clamp(0, 1), is_stone


def _markings(road: Array, edge_m: Value, along: tuple[Value, Value], across: tuple[Value, Value]) -> Value:
    """See `ground.markings`. The last two arguments are meters, and the meters that a pixel covers."""
    (along_m, step_along_m), (across_m, step_across_m) = along, across
    lanes = (across_m - road[_LINE]) / LANE_M
    nearest = within(lanes.round(), LINES[0], LINES[-1])
    on_line, is_inside = _covered(LANE_M * (lanes - nearest), LINE_M, step_across_m), edge_m < ground.EDGE_LINE_M
    paint = Variable(road[_HAS_LANES] * _covered(edge_m - ground.EDGE_LINE_M, LINE_M, step_across_m))
    with when((on_line > 0.0).any()):
        opacity = road[nearest.to(INT) + (_OPACITIES - LINES[0])]
        dashes = opacity * on_line * _stripes(along_m, ground.DASH_M, ground.DASH_PERIOD_M, step_along_m)
        paint.value = maximum(paint.value, where(is_inside, dashes, 0.0))
    is_crossing = road[_OPACITIES + len(LINES)] * _stripes(along_m, ground.CROSSING_M, ground.CROSSING_PERIOD_M, step_along_m)
    with when((is_crossing > 0.0).any()):
        zebra = _stripes(across_m + road[_ASIDE], ground.ZEBRA_M, 2 * ground.ZEBRA_M, step_across_m)
        paint.value = lerp(paint.value, where(is_inside, zebra, 0.0), is_crossing)
    return paint.value


def _stripes(place_m: Value, stripe_m: float, period_m: float, pixel_m: Value) -> Value:
    sharp = _covered(_remainder(place_m, period_m) - period_m / 2, stripe_m, pixel_m)
    return where(pixel_m < period_m - stripe_m, sharp, stripe_m / period_m)


@Kernel
def _shade(colors: Array, surfaces: Array, maps: Array, lines: Array, result: Array) -> None:
    """`maps` has the softness and the gains at any size."""
    count, num_channels, height, width = result.shape
    require_shape(colors, count, num_channels, height, width)
    require_shape(surfaces, count, height, width)
    for n, row in rows_of(result):
        enlarged = Enlarger(maps.part(n), lines, row, (height, width))
        rows = maximum(row - 1, 0), row, minimum(row + 1, height - 1)
        for span in spans(width):
            surface, read = surfaces[n, row, span].to(INT), enlarged.at(span)
            gain = Variable(read(1))
            for number, own in enumerate(decoder.OWN_GAINS, start=2):
                with when(surface.equals(int(own)).any()):
                    gain.value = where(surface.equals(int(own)), read(number), gain.value)
            light = gain.value.clamp(*decoder.GAINS)

            left, _, right = neighbors(surfaces.part(n, row), span)
            others = left, right, surfaces[n, rows[0], span], surfaces[n, rows[2], span]
            is_outline = total((~other.to(INT).equals(surface)).to(INT) for other in others) > 0
            for channel in loop(num_channels):
                color = Variable(colors[n, channel, row, span])
                with when(is_outline.any()):
                    around = total(one for line in rows for one in neighbors(colors.part(n, channel, line), span))
                    color.value = lerp(color.value, around / 9.0, where(is_outline, read(0), 0.0))
                result[n, channel, row, span] = ((color.value + 1) * light - 1).clamp(-1, 1)


def is_ground(surface: Value) -> Value:
    """Tell which lanes show one of `catalog.GROUND`."""
    return total(surface.equals(int(one)).to(INT) for one in GROUND) > 0


def _remainder(number: Value, period: float) -> Value:
    return number - (number / period).floor() * period


def _covered(distance_m: Value, stripe_m: float, pixel_m: Value) -> Value:
    return minimum(((pixel_m + stripe_m) / 2.0 - abs(distance_m)).clamp(0, stripe_m) / pixel_m, 1)
