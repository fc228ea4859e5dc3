"""Draws objects from their object coordinates, and lays them over one another.

Objects cover little of a frame, so they are drawn in blocks of pixels, and only in the blocks that they touch. A block shows its
nearest few objects.
"""

from typing import NamedTuple

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.kernels.formulas import Values, clamp, jitable, maximum, where
from vidgen.models.vid2vid.generators.street_hd import grids
from vidgen.models.vid2vid.generators.street_hd.background import is_one_of
from vidgen.models.vid2vid.generators.street_hd.catalog import CROP, CROP_SIZE, FOCAL_LENGTH, GROUND, Surface
from vidgen.models.vid2vid.generators.street_hd.object_coordinates import Crops, Objects, is_solid, shaded
from vidgen.models.vid2vid.generators.street_hd.textures import TextureCoordinates, Textures

BLOCK_PX = 8
NUM_LAYERS = 3
REACH_PX = 1.5 * BLOCK_PX
"""An object may touch a block whose middle lies this near to it."""
_FAINT_SHADOW = 0.05
SHADOW_FADE = 14.0
"""A shadow fades out within the reciprocal of this share of its crop."""
BOTTOM = 0.999
"""Textures repeat, so a place below this would show the roof."""


class Covered(NamedTuple):
    """N frames with their objects.

    Attributes:
        image, flow: [N,3,H,W] and [N,2,H,W].
        opacity, cover: [N,1,H,W], of the objects with their shadows, and without.
        owners: uint8 [N,1,H,W], 1 more than the row of the object that shows most in each pixel; 0 where none has any cover.
    """

    image: Tensor
    flow: Tensor
    opacity: Tensor
    cover: Tensor
    owners: Tensor


class Sprites(NamedTuple):
    """All that is needed to draw the M = N * K objects of N frames. Those of each frame are ordered from near to far.

    Attributes:
        maps: [1,C,M*h,w], one crop below the other: the fields of `Crops`, and the texture that a pixel covers across and down.
        cell_px: [M], about how many pixels a cell of the crop spans.
        horizon: [N,1,1].
        motions: [M,4]. An object's flow at a position is (a + b * x, c + d * y), in frame widths.
    """

    objects: Objects
    opacity: Tensor
    maps: Tensor
    cell_px: Tensor
    horizon: Tensor
    motions: Tensor

    @property
    def inside_px(self) -> Tensor:
        """The pixels by which each cell lies inside its object, [M,h,w]. From the top of its shadow downward, this is 0."""
        crops = Crops(*self.maps[0, : len(Crops._fields)].unflatten(1, (-1, CROP_SIZE[0])))
        may_be_shaded = (crops.shadow.amax(2, keepdim=True) > _FAINT_SHADOW).cumsum(1) > 0
        return torch.where(may_be_shaded, 0, crops.distance * self.cell_px[:, None, None])

    def on_cylinder(self, like: Tensor) -> tuple[Tensor, Tensor]:
        """Return the angles [w] and the drops below the horizon [N,h,w] of the middles of a map's square cells."""
        x, y = grids.positions(like, like.shape[-2] / like.shape[-1])
        return grids.onto_cylinder(x, y - self.horizon)


def draw(textures: Textures | None, sprites: Sprites, surfaces: Tensor, image: Tensor, flow: Tensor) -> Covered:
    """Draw the objects of N frames over a background with its flow. Their shadows are black, and partly opaque.

    Args:
        textures: None draws the coordinates as a checkerboard.
        surfaces: int64 [N,H,W], of the background. Its poles hide all objects but plates, and only its ground takes shadows.
    """
    count, height, width = surfaces.shape

    # Find the objects of each block. Each layer then has at most one.
    angles, drops = (_in_blocks(one.expand(count, height, width)) for one in sprites.on_cylinder(surfaces))
    touches = _touched_blocks(sprites, *sprites.on_cylinder(surfaces[:, ::BLOCK_PX, ::BLOCK_PX]))
    depths = touches.cumsum(1) * touches
    first_objects = touches.shape[1] * torch.arange(count, device=surfaces.device)[:, None]

    # Lay the layers over one another, from far to near, with colors that are multiplied by their opacity.
    behind = _in_blocks(surfaces)
    x, y = (_in_blocks(one.expand(count, height, width)) for one in grids.positions(surfaces, height / width))
    canvas = angles.new_zeros(8, *angles.shape)
    for depth in range(NUM_LAYERS, 0, -1):
        is_used, rows = (depths == depth).float().max(1)
        blocks = _chosen(is_used.flatten())
        owners = (first_objects + rows).flatten()[blocks]
        pixels = _pixels(textures, sprites, owners, angles[blocks], drops[blocks], behind[blocks])
        colors, opacity, cover = (pixels * is_used.flatten()[blocks, None]).split([3, 1, 1])
        motion = cover * torch.stack(flow_at((width * sprites.motions[owners, None]).unbind(-1), x[blocks], y[blocks]))
        light, moving, last_owners = canvas[:, blocks].split([4, 3, 1])
        both = over(torch.cat([colors, opacity]), light, opacity), over(torch.cat([motion, cover]), moving, cover)
        shown = torch.where(prevails(cover, moving[2:]), 1 + rows.flatten()[blocks, None], last_owners)
        canvas = canvas.index_copy(1, blocks, torch.cat([*both, shown]))

    colors, opacity, motion, cover, shown = _out_of_blocks(canvas, (count, height, width)).split([3, 1, 2, 1, 1], dim=1)
    return Covered(over(colors, image + 1, opacity) - 1, over(motion, flow, cover), opacity, cover, shown.to(torch.uint8))


def distances_at(sprites: Sprites, angles: Tensor, drops: Tensor) -> Tensor:
    """Return the pixels by which P places [N,1,P] on the cylinder lie inside each object, [N,K,P]; -inf outside of its crop."""
    across, down = in_crop(sprites.objects.box.view(len(angles), -1, 1, 4).unbind(-1), angles, drops)
    owners = torch.arange(len(sprites.opacity), device=drops.device)[:, None]
    crop = Crops(*_sampled(sprites.maps, owners, across.flatten(0, 1), down.flatten(0, 1))[: len(Crops._fields)])
    is_in_crop = torch.maximum((across - 0.5).abs(), (down - 0.5).abs()) < 0.5
    return torch.where(is_in_crop, (crop.distance * sprites.cell_px[:, None]).view_as(across), -torch.inf)


def _pixels(textures: Textures | None, sprites: Sprites, owners: Tensor, angles: Tensor, drops: Tensor, behind: Tensor) -> Tensor:
    """Draw one object in each of B blocks; [5,B,P].

    Returns the colors from 0 to 2 times the opacity, that opacity, and the opacity without the shadow.
    """
    across, down = in_crop(sprites.objects.box[owners][:, None].unbind(-1), angles, drops)
    *fields, step_across, step_down = _sampled(sprites.maps, owners[:, None], across, down)
    crop = Crops(*fields)
    styles = sprites.objects.style[owners, None].expand_as(across)
    coordinates = TextureCoordinates(styles, crop.across, crop.down.clamp(0.0, BOTTOM), step_across, step_down)
    paint, tint = (colors[owners].T[..., None] for colors in (sprites.objects.paint, sprites.objects.tint))
    colors = coordinates.as_colors() if textures is None else shaded(textures(coordinates), paint, tint, crop.gain, crop.sheen)

    is_hidden = (behind == Surface.POLE) & is_solid(styles)
    cover, opacity = coverage(
        across, down, crop.distance * sprites.cell_px[owners, None], crop.shadow, is_hidden, is_one_of(behind, GROUND)
    )
    return sprites.opacity[owners, None] * torch.cat([premultiplied(colors, cover), opacity[None], cover[None]])


@jitable
def coverage(
    across: Values, down: Values, inside_px: Values, shadow: Values, is_hidden: Values, is_on_ground: Values
) -> tuple[Values, Values]:
    """Return the share of a pixel that an object covers at some shares of its crop, without its shadow and with it.

    The shadow fades out toward the edge of the crop, and nothing lies beyond it.
    """
    in_reach = clamp(SHADOW_FADE * (0.5 - maximum(abs(across - 0.5), abs(down - 0.5))), 0.0, 1.0)
    cover = where((in_reach > 0.0) & ~is_hidden, clamp(0.5 + inside_px, 0.0, 1.0), 0.0)
    return cover, over(cover, where(is_on_ground, shadow * in_reach, 0.0), cover)


@jitable
def premultiplied(color: Values, cover: Values) -> Values:
    """Convert a color in -1..1 to one from 0 to 2, times the share of the pixel that has it."""
    return cover * clamp(color + 1.0, 0.0, 2.0)


@jitable
def over(front: Values, back: Values, opacity: Values) -> Values:
    """Lay a value that is multiplied by its opacity over another one.

    Source: Porter and Duff, "Compositing Digital Images", SIGGRAPH 1984.
    """
    return front + back * (1.0 - opacity)


@jitable
def prevails(cover: Values, cover_behind: Values) -> Values:
    """Tell whether more of an object shows in a pixel than of the objects behind it."""
    return cover > cover_behind * (1.0 - cover)


@jitable
def flow_at(motion: tuple[Values, ...], x: Values, y: Values) -> tuple[Values, Values]:
    """Return an object's flow at a position, given its `Sprites.motions`."""
    return motion[0] + motion[1] * x, motion[2] + motion[3] * y


def _chosen(is_used: Tensor) -> Tensor:
    """Return the numbers of the blocks in use; for an exported graph, those of all blocks."""
    if torch.compiler.is_compiling():
        return torch.arange(len(is_used), device=is_used.device)
    if not is_used.any():
        return torch.arange(1, device=is_used.device)
    return is_used.nonzero()[:, 0]


@jitable
def in_crop(box: tuple[Values, ...], angle: Values, drop: Values) -> tuple[Values, Values]:
    """Convert a place on the cylinder to shares of the crop of a box, from 0 to 1."""
    left, top, right, bottom = CROP
    middle_angle, middle_drop, width, height = box
    return ((angle - middle_angle) / width - left) / (right - left), ((drop - middle_drop) / height - top) / (bottom - top)


@jitable
def overlaps_crop(box: tuple[Values, ...], across: Values, down: Values, blocks_per_row: Values) -> Values:
    """Tell whether a block whose middle lies at these shares of the crop of a box reaches into that crop."""
    left, top, right, bottom = CROP
    half_block = 0.5 / (FOCAL_LENGTH * blocks_per_row)
    is_beside = abs(across - 0.5) < 0.5 + half_block / (box[2] * (right - left))
    return is_beside & (abs(down - 0.5) < 0.5 + half_block / (box[3] * (bottom - top)))


def _sampled(maps: Tensor, owners: Tensor, across: Tensor, down: Tensor) -> Tensor:
    """Read the maps of `Sprites` at shares [A,B] of some objects' crops; [C,A,B]."""
    rows = CROP_SIZE[0] * owners + (CROP_SIZE[0] * down).clamp(0.5, CROP_SIZE[0] - 0.5)
    grid = torch.stack([across.expand_as(rows), rows / maps.shape[2]], dim=-1)
    return F.grid_sample(maps, 2 * grid[None] - 1, padding_mode="border", align_corners=False)[0]


def _touched_blocks(sprites: Sprites, angles: Tensor, drops: Tensor) -> Tensor:
    """Tell which blocks each object or its shadow may touch, bool [N,K,B], given `Sprites.on_cylinder` of the blocks."""
    count, rows, columns = drops.shape
    box = sprites.objects.box.view(count, -1, 1, 1, 4).unbind(-1)
    across, down = in_crop(box, angles, drops[:, None])
    is_in_crop = overlaps_crop(box, across, down, columns)

    owners = torch.arange(len(sprites.opacity), device=drops.device)[:, None]
    across, down = (shares.expand_as(down).reshape(len(owners), -1) for shares in (across, down))
    is_near = _sampled(sprites.inside_px.flatten(0, 1)[None, None], owners, across, down)[0] > -REACH_PX
    return (is_near & (sprites.opacity[:, None] > 0)).view(count, -1, rows * columns) & is_in_crop.flatten(2)


def _in_blocks(maps: Tensor) -> Tensor:
    """[N,H,W] -> [B,BLOCK_PX**2]."""
    count, height, width = maps.shape
    return maps.reshape(count, height // BLOCK_PX, BLOCK_PX, width // BLOCK_PX, BLOCK_PX).transpose(2, 3).reshape(-1, BLOCK_PX**2)


def _out_of_blocks(blocks: Tensor, shape: tuple[int, int, int]) -> Tensor:
    """[C,B,BLOCK_PX**2] -> [N,C,H,W]."""
    count, height, width = shape
    tiled = blocks.view(-1, count, height // BLOCK_PX, width // BLOCK_PX, BLOCK_PX, BLOCK_PX)
    return tiled.permute(1, 0, 2, 4, 3, 5).reshape(count, -1, height, width)
