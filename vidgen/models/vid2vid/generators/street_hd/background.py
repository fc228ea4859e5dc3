"""The background branch: it gives each pixel a surface and texture coordinates, and samples that texture."""

import functools
import math
from typing import NamedTuple

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.kernels.formulas import Values, jitable, minimum, remainder, where
from vidgen.models.vid2vid.generators.street_hd import grids, ground, outlines, walls
from vidgen.models.vid2vid.generators.street_hd.camera import Camera
from vidgen.models.vid2vid.generators.street_hd.catalog import (
    CAMERA_HEIGHT_M,
    FLOOR_M,
    FOCAL_LENGTH,
    GROUND,
    HOUSE_M,
    NUM_CLASSES,
    NUM_HOUSES,
    ROOF_M,
    TEXTURE_SAMPLES,
    Surface,
)
from vidgen.models.vid2vid.generators.street_hd.ground import Ground, Paint, Road, Rows, curbs, ground_at, markings
from vidgen.models.vid2vid.generators.street_hd.textures import TextureCoordinates, Textures
from vidgen.models.vid2vid.generators.street_hd.walls import Lots

_TEXTURES = tuple(NUM_HOUSES + max(0, surface - 1) for surface in Surface)
"""The number of each surface's texture. Each house has its own."""
SIZES_M = tuple(
    TEXTURE_SAMPLES[0 if surface == Surface.HOUSE else texture].size_m for surface, texture in zip(Surface, _TEXTURES, strict=True)
)
_LAYERS = tuple(next((number for number, layer in enumerate(walls.LAYERS) if surface in layer), 0) for surface in Surface)
_MIN_CONFIRMED = 0.25
"""A label is kept if the network finds at least this share of it in its cell."""
FLOOR, ROOF = FLOOR_M / HOUSE_M, ROOF_M / HOUSE_M
REPEATED_FLOOR = 1 - ROOF - FLOOR
"""The heights of a floor and of the roof, and where the floor that repeats begins, in heights of a house's texture."""
_FLOOR_CHANGE = 0.2
"""A house whose height changes gains a floor within this share of a floor's height."""
PAINT_BRIGHTNESS = 0.9
GAP_OPENNESS, GAP_CONTRAST = 0.3, 0.3
"""Leaves of average brightness give way where so much around them is open. Those twice as bright last for so much longer."""
MIN_OPENNESS, MAX_OPENNESS = 0.02, 0.4
"""Deep in a crown there are no gaps, and leaves that are labeled one by one do not all give way."""
_FRINGE, _FRINGE_WAVES = 0.045, (0.083, 0.031, 0.0127, 0.0053)
"""The edge of a tree is a sum of waves of these lengths in frame widths, like boughs, twigs and leaves."""


class Columns(NamedTuple):
    """What each surface would show in each column of pixels if it were upright, [N,len(Surface),W] each.

    Attributes:
        texture, across, step_across: see `TextureCoordinates`.
        at_horizon, scale: the height at the horizon, and that of a frame width, in heights of the texture.
    """

    texture: Values
    across: Values
    step_across: Values
    at_horizon: Values
    scale: Values


class Layout(NamedTuple):
    """A background, reduced to what each column and each row of a frame need.

    Attributes:
        eaves: [N,1,W], where the roof of each column's house begins, in heights of its texture.
        above_horizon: [N,H,1], in frame widths.
        fringe_px: [N,H,1], whole pixels by which a tree reaches over its neighbor in each row.
        edge_m, openness: [N,H,W], see `outlines.road_edge` and `outlines.openness`.
    """

    columns: Columns
    eaves: Tensor
    above_horizon: Tensor
    fringe_px: Tensor
    rows: Rows
    road: Road
    edge_m: Tensor
    openness: Tensor


class Scenery(NamedTuple):
    """The carried state of a background, ready to be drawn.

    Attributes:
        heading: [N,1,1], the radians by which the camera has turned to the right.
        town: [NUM_LOTS] in 0..1, the random numbers that choose the house of each lot.
    """

    camera: Camera
    heading: Tensor
    lots: Lots
    road: Road
    town: Tensor


def corrections(shares: Tensor, probabilities: Tensor) -> tuple[Tensor, Tensor]:
    """Tell which labels the network confirms, and which surface it sees in their place otherwise.

    Args:
        shares: see `grids.class_shares`, [N,C,h,w].
        probabilities: of the surfaces, [N,len(Surface),h,w].

    Returns:
        1 or 0 for each class in each cell, [N,h,w,NUM_CLASSES], and the likeliest broad surface, int64 [N,2h,2w].
    """
    is_confirmed = probabilities > _MIN_CONFIRMED * shares[:, : len(Surface)]
    broad = probabilities[:, : Surface.POLE].contiguous(memory_format=torch.channels_last)
    likeliest = F.interpolate(broad, scale_factor=2, mode="bilinear").permute(0, 2, 3, 1).argmax(3)
    return F.pad(is_confirmed.permute(0, 2, 3, 1).float(), (0, NUM_CLASSES - len(Surface))), likeliest


def surfaces_of(classes: Tensor, is_confirmed: Tensor, likeliest: Tensor) -> Tensor:
    """Choose the `Surface` of each pixel of some classes, int64 [N,H,W], given their `corrections`.

    Pixels keep their labels, and so their exact outlines. Those of objects, and those whose label the network rejects, take the
    surface that it predicts.
    """
    (count, rows, columns, _), size = is_confirmed.shape, (classes.shape[1], classes.shape[2])
    cells = grids.nearest(torch.arange(rows * columns, device=classes.device).view(rows, columns), size)
    classes = classes.clamp(max=NUM_CLASSES - 1)
    is_kept = is_confirmed.flatten(1).gather(1, (NUM_CLASSES * cells + classes).view(count, -1)) > 0
    return torch.where(is_kept.view_as(classes), classes, grids.nearest(likeliest, size))


def columns_of(scenery: Scenery) -> Columns:
    """Return the plane of each surface in each column of a scenery."""
    lots = Lots(*(values[:, list(_LAYERS)] for values in scenery.lots))
    x = grids.middles(lots.number.shape[2], lots.number.device)
    surfaces = torch.arange(len(Surface), device=x.device)[:, None]
    is_house, is_sky = surfaces == Surface.HOUSE, surfaces == Surface.SKY
    width_m, height_m = x.new_tensor(SIZES_M).T[..., None]
    latent = scenery.town[lots.number % walls.NUM_LOTS]

    # The sky is a wall at a distance of one meter that only turns with the camera.
    across_m = torch.where(is_sky, scenery.heading + torch.atan(x / FOCAL_LENGTH), lots.across_m)
    return Columns(
        texture=torch.where(is_house, (NUM_HOUSES * latent).floor(), x.new_tensor(_TEXTURES)[:, None]),
        across=across_m / width_m + latent * (surfaces == Surface.FOLIAGE),
        step_across=torch.where(is_sky, 0, lots.step_m / width_m),
        at_horizon=(~is_sky * CAMERA_HEIGHT_M / height_m).expand_as(latent),
        scale=torch.where(is_sky, 1 / FOCAL_LENGTH, CAMERA_HEIGHT_M / lots.disparity) / height_m,
    )


def on_houses(scenery: Scenery, y: Tensor) -> TextureCoordinates:
    """Return the coordinates [H,W] that the rows y [H,1] of the first frame would have if all their pixels showed houses."""
    column = Columns(*(values[0, Surface.HOUSE] for values in columns_of(scenery)))
    is_house, above_horizon = y.new_ones((), dtype=torch.bool), scenery.camera.horizon[0] - y
    coordinates = coordinates_on_wall(column, 0.0, is_house, above_horizon, _eaves(scenery)[0], len(column.across))
    return TextureCoordinates(*torch.broadcast_tensors(column.texture.long(), *coordinates))


def layout_of(scenery: Scenery, shares: Tensor, height: int) -> Layout:
    """Prepare a background for frames of so many rows, given the shares of its surfaces at half the working size."""
    columns, eaves, width = columns_of(scenery), _eaves(scenery), scenery.lots.number.shape[2]
    y = grids.middles(height, shares.device)[:, None] * (height / width)
    above_horizon = scenery.camera.horizon - y
    fringe_px = sum(_FRINGE * wave**0.7 * width * torch.sin(math.tau * above_horizon / wave) for wave in _FRINGE_WAVES)
    rows = ground.rows_of(y, width, scenery.road, scenery.camera)
    smooth = torch.cat([outlines.road_edge(shares, scenery.camera.horizon, height / width), outlines.openness(shares)], dim=1)
    edge_m, openness = grids.resized(smooth, (height, width)).unbind(1)
    return Layout(columns, eaves, above_horizon, torch.as_tensor(fringe_px).round(), rows, scenery.road, edge_m, openness)


def draw(textures: Textures, surfaces: Tensor, layout: Layout) -> tuple[Tensor, Tensor]:
    """Return the colors [N,3,H,W] of some surfaces [N,H,W], and those surfaces with their curbs and the gaps between leaves."""

    def colors_of(surfaces: Tensor) -> Tensor:
        coordinates = TextureCoordinates(*(maps.flatten(0, 1) for maps in coordinates_of(surfaces, layout)))
        return textures(coordinates).unflatten(1, surfaces.shape[:2]).transpose(0, 1)

    with torch.no_grad():
        surfaces = with_gaps(surfaces, colors_of(surfaces)[:, 1], leaf_level(textures), layout.openness)
    on_ground, is_ground = ground_at(layout.rows, grids.middles(surfaces.shape[2], surfaces.device)), is_one_of(surfaces, GROUND)
    paved, gain = with_curbs(surfaces, on_ground, layout.road.paint, layout.edge_m)
    surfaces, gain = torch.where(is_ground, paved, surfaces), torch.where(is_ground, gain, 1)
    return lit(colors_of(surfaces), gain[:, None]), surfaces


@jitable
def with_gaps(surface: Values, green: Values, mean_green: Values, openness: Values) -> Values:
    """Return what shows in a pixel whose surface has this green, given the `leaf_level`.

    At the rim of a crown, the shadows between the leaves become gaps. So the outline travels with the texture.
    """
    least_openness = GAP_OPENNESS + GAP_CONTRAST * ((green + 1.0) / mean_green - 1.0)
    is_open = (abs(openness) > MIN_OPENNESS) & (minimum(abs(openness), MAX_OPENNESS) > least_openness)
    behind = where(openness > 0.0, Surface.SKY.value, Surface.HOUSE.value)
    return where(is_open & (surface == Surface.FOLIAGE), behind, surface)


@jitable
def with_curbs(surface: Values, on_ground: Ground, paint: Paint, edge_m: Values) -> tuple[Values, Values]:
    """Return what shows in a pixel of the ground, and the factor on its light.

    Curbs and markings only change the light, so that the grain of the road shows through.
    """
    of_curbs, is_stone = curbs(on_ground, edge_m)
    surface = where(is_stone, Surface.ROAD.value, surface)
    return surface, of_curbs + PAINT_BRIGHTNESS * where(surface == Surface.ROAD, markings(on_ground, paint, edge_m), 0.0)


@jitable
def lit(color: Values, gain: Values) -> Values:
    """Multiply the light of a color in -1..1."""
    return (color + 1.0) * gain - 1.0


def leaf_level(textures: Textures) -> Tensor:
    """Return the mean green of the foliage, from 0 to 2."""
    return 1 + mean_color(textures, Surface.FOLIAGE)[1]


def mean_color(textures: Textures, surface: Surface) -> Tensor:
    """Return that of a surface's texture, [3] in -1..1."""
    return textures.mean_colors()[:, _TEXTURES[surface]]


def coordinates_of(surfaces: Tensor, layout: Layout) -> TextureCoordinates:
    """Return the texture coordinates of each pixel of some surfaces [N,H,W]."""
    width = surfaces.shape[2]

    # Leaves take the plane of a column a little aside, so that two trees do not meet in a straight line.
    own = torch.arange(width, device=surfaces.device)
    chosen = (own + layout.fringe_px.long() * (surfaces == Surface.FOLIAGE)).clamp(0, width - 1)
    entries = (width * surfaces + chosen).flatten(1)
    column = Columns(*(values.flatten(1).gather(1, entries).view(surfaces.shape) for values in layout.columns))
    aside_px, is_house = (own - chosen).to(column.across.dtype), surfaces == Surface.HOUSE
    upright = coordinates_on_wall(column, aside_px, is_house, layout.above_horizon, layout.eaves, width)

    length_m, width_m = (column.across.new_tensor(sides_m)[surfaces] for sides_m in zip(*SIZES_M, strict=True))
    on_ground = ground_at(layout.rows, grids.middles(width, surfaces.device))
    flat = coordinates_on_ground(on_ground, layout.road.paint, length_m, width_m)
    is_ground = is_one_of(surfaces, GROUND)
    return TextureCoordinates(column.texture.long(), *(torch.where(is_ground, *both) for both in zip(flat, upright, strict=True)))


@jitable
def coordinates_on_wall(
    column: Columns, aside_px: Values, is_house: Values, above_horizon: Values, eaves: Values, width: Values
) -> tuple[Values, Values, Values, Values]:
    """Return the `TextureCoordinates`, without the texture, of a pixel `aside_px` to the right of the column whose plane it takes.

    A house repeats its second floor up to its eaves. Other walls are mirrored above their top.
    """
    up = column.at_horizon + column.scale * above_horizon
    on_facade = abs(minimum(up, REPEATED_FLOOR + remainder(up - REPEATED_FLOOR, FLOOR)))
    on_house = where(up > eaves, 1.0 - ROOF + remainder(up - eaves, ROOF), on_facade)
    down = where(is_house, 1.0 - on_house, abs(remainder(up, 2.0) - 1.0))
    return column.across + column.step_across * aside_px, down, column.step_across, column.scale / width


@jitable
def coordinates_on_ground(
    on_ground: Ground, paint: Paint, length_m: Values, width_m: Values
) -> tuple[Values, Values, Values, Values]:
    """Return the same for a pixel of the ground, whose texture covers so many meters along the road and across it."""
    along_m, across_m = on_ground.along_m + paint.along_m, on_ground.across_m + paint.aside_m
    return along_m / length_m, across_m / width_m, on_ground.step_along_m / length_m, on_ground.step_across_m / width_m


def disparity_of(surfaces: Tensor, scenery: Scenery, of_poles: Tensor, frame_height: float) -> Tensor:
    """Return the disparity with which surfaces [N,h,w] are drawn, given that of the poles [N,h,w]."""
    _, y = grids.positions(surfaces, frame_height)
    columns = grids.nearest(scenery.lots.disparity[:, list(_LAYERS)], (len(Surface), surfaces.shape[2]))
    numbers = torch.arange(len(Surface), device=surfaces.device)[:, None]
    of_walls = (columns * (numbers != Surface.SKY)).gather(1, surfaces.long())
    disparity = torch.where(is_one_of(surfaces, GROUND), F.relu(y - scenery.camera.horizon), of_walls)
    return torch.where(surfaces == Surface.POLE, of_poles, disparity)


def is_one_of(surfaces: Tensor, wanted: tuple[Surface, ...]) -> Tensor:
    """Return the mask of some surfaces in a map."""
    return functools.reduce(torch.logical_or, [surfaces == surface for surface in wanted])


def _eaves(scenery: Scenery) -> Tensor:
    """Return where the roof of a house begins: above a whole number of floors, except while that number changes."""
    top = scenery.lots.top_m[:, _LAYERS[Surface.HOUSE], None] / HOUSE_M
    floors = ((top - ROOF - REPEATED_FLOOR) / FLOOR).clamp(min=0) + 0.5
    whole = floors.floor()
    return REPEATED_FLOOR + FLOOR * (whole + ((floors - whole - 1) / _FLOOR_CHANGE + 1).clamp(min=0))
