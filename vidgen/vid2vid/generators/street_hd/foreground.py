"""The foreground branch: it finds the places on each tracked object, and looks them up.

Objects cover little of a frame, so they are drawn in blocks of pixels, and only in the blocks that they touch. A block shows its
nearest few objects.
"""

from __future__ import annotations

from typing import NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.vid2vid.generators.street_hd import grids
from vidgen.vid2vid.generators.street_hd.background import GROUND, is_one_of
from vidgen.vid2vid.generators.street_hd.catalog import (
    CROP,
    CROP_SIZE,
    FIRST_STYLES,
    FOCAL_LENGTH,
    KINDS,
    PAINTS,
    USUAL_PAINTS,
    Group,
    Surface,
)
from vidgen.vid2vid.generators.street_hd.places import Crops, Objects, PlaceNetwork, object_textures, shaded, shares_of_box, turn_of
from vidgen.vid2vid.generators.street_hd.textures import Places
from vidgen.vid2vid.generators.street_hd.tracks import Tracks
from vidgen.vid2vid.recurrence import Layer

BLOCK_PX = 8
_NUM_LAYERS = 3
_MAX_ANGLE = 1.2
"""Radians from the middle of the frame; no frame reaches further."""
_FAINT_SHADOW = 0.05
_SHADOW_FADE = 14.0
"""A shadow fades out within the reciprocal of this share of its crop."""
_BOTTOM = 0.999
"""Textures repeat, so a place below this would show the roof."""
_GATE_CELLS = 6.0
"""How steeply an object ends where no object is labeled nearby."""


class _Sheet(NamedTuple):
    """All that is needed to draw the M = N * K objects of a batch.

    Attributes:
        maps: [1,C,M*h,w], one crop below the other: the fields of `Crops`, and the texture that a pixel covers across and down.
        cell_px: [M], about how many pixels a cell of the crop spans.
    """

    objects: Objects
    opacity: Tensor
    maps: Tensor
    cell_px: Tensor


class Foreground(nn.Module):
    """See the module."""

    def __init__(self) -> None:
        super().__init__()
        self.places = PlaceNetwork()
        self.textures = object_textures()

    def forward(
        self, tracks: Tracks, chances: Tensor, shares: Tensor, surfaces: Tensor, horizon: Tensor, *, shows_places: bool = False
    ) -> Layer:
        """Draw the objects of N frames. Their shadows are black, and partly opaque.

        Args:
            tracks: from near to far.
            chances: [NUM_IDENTITIES,2] in 0..1, the random numbers that choose the style and the paint of each identity.
            shares: see `grids.class_shares`.
            surfaces: int64 [N,H,W], of the background. Its poles hide objects, and only its ground takes shadows.
            horizon: [N,1,1].
            shows_places: draw the places as a checkerboard instead of the textures.
        """
        count, height, width = surfaces.shape
        tracks = _in_use(tracks)
        sheet = self._sheet(objects_of(tracks, chances), tracks.opacity.flatten(), shares, horizon, (height, width))

        # Find the objects of each block. Each layer then has at most one.
        angles, drops = (_in_blocks(one.expand(count, height, width)) for one in _on_cylinder(surfaces, horizon))
        touches = _touched_blocks(sheet, _on_cylinder(surfaces[:, ::BLOCK_PX, ::BLOCK_PX], horizon))
        depths = touches.cumsum(1) * touches
        first_objects = touches.shape[1] * torch.arange(count, device=surfaces.device)[:, None]

        # Lay the layers over one another, from far to near, with colors that are multiplied by their opacity.
        behind = _in_blocks(surfaces)
        canvas = angles.new_zeros(4, *angles.shape)
        for depth in range(_NUM_LAYERS, 0, -1):
            is_used, owners = (depths == depth).float().max(1)
            blocks = _chosen(is_used.flatten())
            owners = (first_objects + owners).flatten()[blocks]
            pixels = self._pixels(sheet, owners, angles[blocks], drops[blocks], behind[blocks], shows_places)
            pixels = pixels * is_used.flatten()[blocks, None]
            canvas = canvas.index_copy(1, blocks, torch.addcmul(pixels, canvas[:, blocks], 1 - pixels[3:]))

        colors, opacity = _out_of_blocks(canvas, (count, height, width)).split([3, 1], dim=1)
        return Layer(colors / opacity.clamp(min=1e-4) - 1, opacity)

    def _sheet(self, objects: Objects, opacity: Tensor, shares: Tensor, horizon: Tensor, size: tuple[int, int]) -> _Sheet:
        outline, is_labeled = _labels_in_crops(objects.box, shares, horizon, size[0] / size[1])
        crops: Crops = self.places(objects, outline[:, None])
        cover = (crops.distance > 0).to(is_labeled.dtype)
        labeled_share = (cover * is_labeled).mean((1, 2), keepdim=True) / cover.mean((1, 2), keepdim=True).clamp(min=1e-3)
        crops = crops._replace(
            shadow=crops.shadow * labeled_share,
            across=crops.across + turn_of(objects)[:, None, None],
            distance=torch.minimum(crops.distance, _GATE_CELLS * (is_labeled - 0.5)),
        )
        left, top, right, bottom = CROP
        cells_px = (
            objects.box[:, 2:]
            * FOCAL_LENGTH
            * size[1]
            * opacity.new_tensor([(right - left) / CROP_SIZE[1], (bottom - top) / CROP_SIZE[0]])
        )
        step_across = F.pad(crops.across.diff(dim=2), (1, 0)).abs() / cells_px[:, 0, None, None]
        step_down = F.pad(crops.down.diff(dim=1), (0, 0, 1, 0)).abs() / cells_px[:, 1, None, None]
        maps = torch.stack([*crops, step_across, step_down]).flatten(1, 2)[None]
        return _Sheet(objects, opacity, maps, (cells_px[:, 0] * cells_px[:, 1]).sqrt())

    def _pixels(self, sheet: _Sheet, owners: Tensor, angles: Tensor, drops: Tensor, behind: Tensor, shows_places: bool) -> Tensor:
        """Draw one object in each of B blocks; returns the colors from 0 to 2 times the opacity, and that opacity; [4,B,P]."""
        across, down = _in_crop(sheet.objects.box[owners][:, None], angles, drops)
        *fields, step_across, step_down = _sampled(sheet.maps, owners[:, None], across, down)
        crop = Crops(*fields)
        places = Places(
            sheet.objects.style[owners, None].expand_as(across), crop.across, crop.down.clamp(0.0, _BOTTOM), step_across, step_down
        )
        colors = (
            places.as_colors()
            if shows_places
            else shaded(self.textures(places), sheet.objects.paint[owners].T[..., None], crop.gain, crop.sheen)
        )

        # The shadow fades out toward the edge of the crop, and nothing lies beyond it.
        inside = (_SHADOW_FADE * (0.5 - torch.maximum((across - 0.5).abs(), (down - 0.5).abs()))).clamp(0, 1)
        cover = (0.5 + crop.distance * sheet.cell_px[owners, None]).clamp(0, 1) * ((inside > 0) & (behind != Surface.POLE))
        shadow = crop.shadow * inside * is_one_of(behind, GROUND)
        return sheet.opacity[owners, None] * torch.cat(
            [cover * (colors + 1).clamp(0, 2), torch.lerp(shadow, torch.ones_like(shadow), cover)[None]]
        )


def objects_of(tracks: Tracks, chances: Tensor) -> Objects:
    """Give each track of a batch its style and its paint; the arguments are those of `Foreground.forward`."""
    tracks = Tracks(*(field.flatten(0, 1) for field in tracks))
    of_style, of_paint = chances[tracks.identity[:, 0].long()].unbind(1)
    first, count = (tracks.kind @ of_style.new_tensor([FIRST_STYLES, [kind.num_styles for kind in KINDS]]).T).unbind(1)
    usual = of_paint.new_tensor([PAINTS[name] for name in USUAL_PAINTS])[(len(USUAL_PAINTS) * of_paint).long()]
    return Objects(
        style=(first + count * of_style).long(),
        view=torch.atan2(tracks.view[:, 1], tracks.view[:, 0]),
        box=torch.cat([tracks.box[:, :2], tracks.box[:, 2:].exp()], dim=1),
        paint=torch.lerp(usual, tracks.paint[:, :3], tracks.paint[:, 3:]),
    )


def _in_use(tracks: Tracks) -> Tracks:
    """Leave out the rows at the end that are not drawn. An exported graph has fixed shapes, and keeps them all."""
    if torch.compiler.is_compiling():
        return tracks
    count = max(1, int((tracks.opacity > 0).sum(1).max()))
    return Tracks(*(field[:, :count] for field in tracks))


def _chosen(is_used: Tensor) -> Tensor:
    """Return the numbers of the blocks in use; for an exported graph, those of all blocks."""
    if torch.compiler.is_compiling():
        return torch.arange(len(is_used), device=is_used.device)
    if not is_used.any():
        return torch.arange(1, device=is_used.device)
    return is_used.nonzero()[:, 0]


def _on_cylinder(like: Tensor, horizon: Tensor) -> tuple[Tensor, Tensor]:
    """Return the angles [w] and the drops below the horizon [N,h,w] of the middles of a map's square cells."""
    x, y = grids.positions(like, like.shape[-2] / like.shape[-1])
    return grids.onto_cylinder(x, y - horizon)


def _in_crop(box: Tensor, angles: Tensor, drops: Tensor) -> tuple[Tensor, Tensor]:
    """Convert places on the cylinder to shares of the crop of a box [...,4], from 0 to 1."""
    left, top, right, bottom = CROP
    middle_angle, middle_drop, width, height = box.unbind(-1)
    return ((angles - middle_angle) / width - left) / (right - left), ((drops - middle_drop) / height - top) / (bottom - top)


def _sampled(maps: Tensor, owners: Tensor, across: Tensor, down: Tensor) -> Tensor:
    """Read the maps of a `_Sheet` at shares [A,B] of some objects' crops; [C,A,B]."""
    rows = CROP_SIZE[0] * owners + (CROP_SIZE[0] * down).clamp(0.5, CROP_SIZE[0] - 0.5)
    grid = torch.stack([across.expand_as(rows), rows / maps.shape[2]], dim=-1)
    return F.grid_sample(maps, 2 * grid[None] - 1, padding_mode="border", align_corners=False)[0]


def _touched_blocks(sheet: _Sheet, middles: tuple[Tensor, Tensor]) -> Tensor:
    """Tell which blocks each object or its shadow may touch, bool [N,K,B], given `_on_cylinder` of the blocks."""
    angles, drops = middles
    count, rows, columns = drops.shape
    box = sheet.objects.box.view(count, -1, 1, 1, 4)
    across, down = _in_crop(box, angles, drops[:, None])
    left, top, right, bottom = CROP
    half_block = 0.5 / (FOCAL_LENGTH * columns)
    is_in_crop = ((across - 0.5).abs() < 0.5 + half_block / (box[..., 2] * (right - left))) & (
        (down - 0.5).abs() < 0.5 + half_block / (box[..., 3] * (bottom - top))
    )

    crops = Crops(*sheet.maps[0, : len(Crops._fields)].unflatten(1, (-1, CROP_SIZE[0])))
    reach_px = torch.where(crops.shadow > _FAINT_SHADOW, 0, crops.distance * sheet.cell_px[:, None, None])
    owners = torch.arange(len(reach_px), device=drops.device)[:, None]
    across, down = (shares.expand_as(down).reshape(len(owners), -1) for shares in (across, down))
    is_near = _sampled(reach_px.flatten(0, 1)[None, None], owners, across, down)[0] > -1.5 * BLOCK_PX
    return (is_near & (sheet.opacity[:, None] > 0)).view(count, -1, rows * columns) & is_in_crop.flatten(2)


def _labels_in_crops(box: Tensor, shares: Tensor, horizon: Tensor, frame_height: float) -> tuple[Tensor, Tensor]:
    """Return the labels of figures in each crop, and whether any object or pole is labeled nearby; [M,*CROP_SIZE] each."""
    figures = shares[:, Group.PERSON] + shares[:, Group.CYCLE]
    anything = (shares[:, len(Surface) :].sum(1) + shares[:, Surface.POLE] > 0).to(shares.dtype)
    maps = torch.stack([figures, F.max_pool2d(anything[:, None], 3, stride=1, padding=1)[:, 0]], dim=1)

    across, down = shares_of_box(CROP_SIZE, box.device)
    angle, drop, width, height = box.view(len(shares), -1, 1, 1, 4).unbind(-1)
    x, below_horizon = grids.off_cylinder((angle + width * across).clamp(-_MAX_ANGLE, _MAX_ANGLE), drop + height * down)
    grid = torch.stack([x.expand_as(below_horizon), (below_horizon + horizon[:, None]) / frame_height], dim=-1)
    sampled = F.grid_sample(maps, 2 * grid.flatten(1, 2), padding_mode="border", align_corners=False)
    outline, is_labeled = sampled.transpose(0, 1).reshape(2, -1, *CROP_SIZE)
    return outline, is_labeled


def _in_blocks(maps: Tensor) -> Tensor:
    """[N,H,W] -> [B,BLOCK_PX**2]."""
    count, height, width = maps.shape
    return maps.reshape(count, height // BLOCK_PX, BLOCK_PX, width // BLOCK_PX, BLOCK_PX).transpose(2, 3).reshape(-1, BLOCK_PX**2)


def _out_of_blocks(blocks: Tensor, shape: tuple[int, int, int]) -> Tensor:
    """[C,B,BLOCK_PX**2] -> [N,C,H,W]."""
    count, height, width = shape
    tiled = blocks.view(-1, count, height // BLOCK_PX, width // BLOCK_PX, BLOCK_PX, BLOCK_PX)
    return tiled.permute(1, 0, 2, 4, 3, 5).reshape(count, -1, height, width)
