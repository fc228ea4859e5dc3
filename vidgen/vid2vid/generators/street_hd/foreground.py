"""The foreground branch: it gives each tracked object a style and a paint, and finds the places on it. `layers` draws them."""

from __future__ import annotations

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.vid2vid.generators.street_hd import fast, grids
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
from vidgen.vid2vid.generators.street_hd.layers import Sheet
from vidgen.vid2vid.generators.street_hd.places import Objects, PlaceNetwork, object_textures, shares_of_box, turn_of
from vidgen.vid2vid.generators.street_hd.tracks import Tracks

_MAX_ANGLE = 1.2
"""Radians from the middle of the frame; no frame reaches further."""
_GATE_CELLS = 6.0
"""How steeply an object ends where no object is labeled nearby."""


class Foreground(nn.Module):
    """See the module."""

    def __init__(self) -> None:
        super().__init__()
        self.places = PlaceNetwork()
        self.textures = object_textures()

    def forward(self, tracks: Tracks, chances: Tensor, shares: Tensor, horizon: Tensor, size: tuple[int, int]) -> Sheet:
        """Find the places on the objects of N frames of this (height, width).

        Args:
            tracks: from near to far.
            chances: [NUM_IDENTITIES,2] in 0..1, the random numbers that choose the style and the paint of each identity.
            shares: see `grids.class_shares`.
            horizon: [N,1,1].
        """
        tracks = _in_use(tracks)
        objects = objects_of(tracks, chances)
        outline, is_labeled = _labels_in_crops(objects.box, shares, horizon, size[0] / size[1])
        crops = fast.crops_of(self.places, objects, outline[:, None])

        # An object ends where nothing is labeled, and its shadow fades with it.
        cover = (crops.distance > 0).to(is_labeled.dtype)
        labeled_share = (cover * is_labeled).mean((1, 2), keepdim=True) / cover.mean((1, 2), keepdim=True).clamp(min=1e-3)
        crops = crops._replace(
            shadow=crops.shadow * labeled_share,
            across=crops.across + turn_of(objects)[:, None, None],
            distance=torch.minimum(crops.distance, _GATE_CELLS * (is_labeled - 0.5)),
        )

        # How fast the places change from pixel to pixel chooses the mipmaps.
        left, top, right, bottom = CROP
        sides_per_cell = horizon.new_tensor([(right - left) / CROP_SIZE[1], (bottom - top) / CROP_SIZE[0]])
        cells_px = objects.box[:, 2:] * FOCAL_LENGTH * size[1] * sides_per_cell
        step_across = F.pad(crops.across.diff(dim=2), (1, 0)).abs() / cells_px[:, 0, None, None]
        step_down = F.pad(crops.down.diff(dim=1), (0, 0, 1, 0)).abs() / cells_px[:, 1, None, None]
        maps = torch.stack([*crops, step_across, step_down]).flatten(1, 2)[None]
        return Sheet(objects, tracks.opacity.flatten(), maps, (cells_px[:, 0] * cells_px[:, 1]).sqrt(), horizon)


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


def _labels_in_crops(box: Tensor, shares: Tensor, horizon: Tensor, frame_height: float) -> tuple[Tensor, Tensor]:
    """Return the labels of figures in each crop, and whether any object or pole is labeled nearby; [M,*CROP_SIZE] each."""
    figures = shares[:, Group.PERSON] + shares[:, Group.CYCLE]
    anything = F.pad(shares[:, len(Surface) :].sum(1) + shares[:, Surface.POLE], (1, 1, 1, 1))
    rows = anything[:, :-2] + anything[:, 1:-1] + anything[:, 2:]
    is_near = rows[..., :-2] + rows[..., 1:-1] + rows[..., 2:] > 0
    maps = torch.stack([figures, is_near.to(figures.dtype)], dim=1)

    across, down = shares_of_box(CROP_SIZE, box.device)
    angle, drop, width, height = box.view(len(shares), -1, 1, 1, 4).unbind(-1)
    x, below_horizon = grids.off_cylinder((angle + width * across).clamp(-_MAX_ANGLE, _MAX_ANGLE), drop + height * down)
    grid = torch.stack([x.expand_as(below_horizon), (below_horizon + horizon[:, None]) / frame_height], dim=-1)
    sampled = F.grid_sample(maps, 2 * grid.flatten(1, 2), padding_mode="border", align_corners=False)
    outline, is_labeled = sampled.transpose(0, 1).reshape(2, -1, *CROP_SIZE)
    return outline, is_labeled
