"""The foreground branch: it gives each confirmed track a style and a paint, and predicts its object coordinates for `layers`."""

import math
from typing import NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.layers import without_autocast
from vidgen.models.vid2vid.generators.street_hd import fast, grids, silhouettes
from vidgen.models.vid2vid.generators.street_hd.camera import Camera
from vidgen.models.vid2vid.generators.street_hd.catalog import (
    CROP,
    CROP_SIZE,
    FIRST_STYLES,
    FOCAL_LENGTH,
    FRAME_ANGLE,
    KINDS,
    PAINTS,
    USUAL_PAINTS,
)
from vidgen.models.vid2vid.generators.street_hd.geometry import families_of
from vidgen.models.vid2vid.generators.street_hd.layers import Sprites
from vidgen.models.vid2vid.generators.street_hd.object_coordinates import (
    ObjectCoordinateNetwork,
    Objects,
    object_textures,
    of_kinds,
    shares_of_box,
    turn_of,
)
from vidgen.models.vid2vid.generators.street_hd.perception import SceneEstimate
from vidgen.models.vid2vid.generators.street_hd.silhouettes import Fit
from vidgen.models.vid2vid.generators.street_hd.track_management import NUM_FIELDS, ConfirmedTracks
from vidgen.models.vid2vid.generators.street_hd.tracks import NUM_TRACKS

_MAX_ANGLE = 1.2
"""Radians from the middle of the frame; no frame reaches further."""
_GATE_CELLS = 6.0
"""How steeply an object ends behind the scenery."""
_THICKENING_CELLS = 0.35
"""No cell lies wholly inside the tire of a bicycle, which would vanish without this."""
_STRIDING = (0.25, 0.6)
"""A figure stands below the first of these probabilities that it strides, and swings fully above the second."""


class TrackState(NamedTuple):
    """The objects of N frames, as the next frames need them.

    Attributes:
        fits: [N,K,silhouettes.NUM_FIELDS], for at least those of the first rows that are drawn.
    """

    confirmed: ConfirmedTracks
    fits: Tensor

    @classmethod
    def empty(cls, device: torch.device | None = None) -> TrackState:
        """Return that before the first frame of one video."""
        table = torch.zeros(1, NUM_TRACKS, NUM_FIELDS, device=device)
        return cls(ConfirmedTracks.of_table(table), table.new_zeros(1, NUM_TRACKS, silhouettes.NUM_FIELDS))


class Foreground(nn.Module):
    """See the module.

    Args:
        follows_outlines: whether figures read their labels.
    """

    def __init__(self, *, follows_outlines: bool = True) -> None:
        super().__init__()
        self.follows_outlines = follows_outlines
        self.places = ObjectCoordinateNetwork()  # model files store its weights under this name
        self.textures = object_textures()

    def forward(
        self, confirmed: ConfirmedTracks, before: TrackState, estimate: SceneEstimate, maps: silhouettes.Maps, latent: Tensor
    ) -> tuple[Sprites, TrackState]:
        """Predict the coordinates of the objects of N frames, and fit them to their labels.

        Args:
            latent: [NUM_IDENTITIES,2] in 0..1, the random numbers that choose the style and the paint of each identity.
        """
        everyone, confirmed, horizon, size = confirmed, _in_use(confirmed), estimate.camera.horizon, maps.labels.shape[1:]
        with without_autocast(horizon):
            last_fit, is_known = _fits_of(confirmed, before, estimate.is_new)
        expected = confirmed._replace(box=last_fit.moved(confirmed.box))
        objects = objects_of(expected, latent)
        grid = _grid_of_crops(objects.box, horizon, size[0] / size[1])
        outline = _in_crops(estimate.figures, grid)[0] if self.follows_outlines else grid.new_zeros(len(objects.box), *CROP_SIZE)
        crops = fast.crops_of(self.places, objects, outline[:, None])
        is_thin = of_kinds(objects.style, [kind.is_thin for kind in KINDS])[:, None, None]
        turn = turn_of(objects)[:, None, None]
        crops = crops._replace(across=crops.across + turn, distance=crops.distance + _THICKENING_CELLS * is_thin)

        # Where the network sees scenery that is nearer, that hides the object, and does not move its box.
        is_scenery, log_disparity = _in_crops(estimate.occluders, grid)
        is_nearer = log_disparity - confirmed.disparity.clamp(min=1e-6).log().view(-1, 1, 1)
        is_hidden = torch.minimum(is_scenery - 0.5, is_nearer * _GATE_CELLS)
        with without_autocast(grid):
            evidence = silhouettes.evidence_of(maps, expected, grid)
            fit = silhouettes.refitted(last_fit, is_known, crops.distance, torch.where(is_hidden > 0, evidence.relu(), evidence))
            crops = silhouettes.outlined(crops, fit, families_of(confirmed.kind).flatten(0, 1))
        crops = crops._replace(distance=torch.minimum(crops.distance, -_GATE_CELLS * is_hidden))
        box = fit.moved(confirmed.box)
        box_before = torch.where(is_known.view(len(box), -1, 1), last_fit.moved(confirmed.box_before), box)
        confirmed = confirmed._replace(box=box, box_before=box_before)
        objects = objects._replace(box=torch.cat([box[..., :2], box[..., 2:].exp()], dim=2).flatten(0, 1))

        # How fast the coordinates change from pixel to pixel chooses the mipmaps.
        left, top, right, bottom = CROP
        sides_per_cell = horizon.new_tensor([(right - left) / CROP_SIZE[1], (bottom - top) / CROP_SIZE[0]])
        cells_px = objects.box[:, 2:] * FOCAL_LENGTH * size[1] * sides_per_cell
        step_across = F.pad(crops.across.diff(dim=2), (1, 0)).abs() / cells_px[:, 0, None, None]
        step_down = F.pad(crops.down.diff(dim=1), (0, 0, 1, 0)).abs() / cells_px[:, 1, None, None]
        fields = torch.stack([*crops, step_across, step_down]).flatten(1, 2)[None]
        cell_px = (cells_px[:, 0] * cells_px[:, 1]).sqrt()
        motions = _motions(confirmed, estimate.camera).flatten(0, 1)
        sprites = Sprites(objects, confirmed.is_drawn.flatten(), fields, cell_px, horizon, motions)
        return sprites, TrackState(everyone, fit.table.unflatten(0, (len(horizon), -1)))


def objects_of(confirmed: ConfirmedTracks, latent: Tensor) -> Objects:
    """Give each object of a batch its style and its paint; the arguments are those of `Foreground.forward`."""
    confirmed = ConfirmedTracks(*(field.flatten(0, 1) for field in confirmed))
    of_style, of_paint = latent[confirmed.identity[:, 0].long()].unbind(1)
    first, count = (confirmed.kind @ of_style.new_tensor([FIRST_STYLES, [kind.num_styles for kind in KINDS]]).T).unbind(1)
    usual = of_paint.new_tensor([PAINTS[name] for name in USUAL_PAINTS])[(len(USUAL_PAINTS) * of_paint).long()]
    swing = ((confirmed.stride - _STRIDING[0]) / (_STRIDING[1] - _STRIDING[0])).clamp(0, 1)
    phase = math.tau * (confirmed.phase + of_paint[:, None])
    is_tinted = confirmed.paint[:, 3:] * confirmed.kind @ of_style.new_tensor([[kind.has_panels] for kind in KINDS])
    return Objects(
        style=(first + count * of_style).long(),
        view=torch.atan2(confirmed.view[:, 1], confirmed.view[:, 0]),
        box=torch.cat([confirmed.box[:, :2], confirmed.box[:, 2:].exp()], dim=1),
        paint=torch.lerp(usual, confirmed.paint[:, :3], confirmed.paint[:, 3:]),
        gait=swing * torch.cat([phase.cos(), phase.sin()], dim=1),
        tint=1 + is_tinted * (confirmed.paint[:, :3] / max(PAINTS["white"]) - 1),
    )


def _in_use(confirmed: ConfirmedTracks) -> ConfirmedTracks:
    """Leave out the rows at the end that are not drawn. An exported graph has fixed shapes, and keeps them all."""
    if torch.compiler.is_compiling():
        return confirmed
    count = max(1, int(confirmed.is_drawn.sum(1).max()))
    return ConfirmedTracks(*(field[:, :count] for field in confirmed))


def _fits_of(confirmed: ConfirmedTracks, before: TrackState, is_new: Tensor) -> tuple[Fit, Tensor]:
    """Return the fit that each object of a batch had in the previous frame, and whether it had one."""
    identity, was_drawn = (
        field[:, : before.fits.shape[1]].transpose(1, 2) for field in (before.confirmed.identity, before.confirmed.is_drawn)
    )
    is_same = (confirmed.identity == identity) & (was_drawn > 0) & ~is_new[:, None, None]
    fits = is_same.to(before.fits.dtype) @ before.fits
    return Fit.of_table(fits.flatten(0, 1)), is_same.any(2).flatten()


def _motions(confirmed: ConfirmedTracks, camera: Camera) -> Tensor:
    """Return `Sprites.motions`, [N,K,4]: the flow that takes the part of each box within the frame to where it was."""
    angle, drop, log_sides = confirmed.box.split([1, 1, 2], dim=2)
    angle_before, drop_before, log_sides_before = confirmed.box_before.split([1, 1, 2], dim=2)
    width, height = log_sides.exp().split(1, dim=2)
    shrinking_across, shrinking_down = (log_sides_before - log_sides).exp().split(1, dim=2)

    # Follow two opposite corners.
    ends = angle.new_tensor([-0.5, 0.5])
    angles = angle.clamp(-FRAME_ANGLE, FRAME_ANGLE) + ends * width.clamp(max=FRAME_ANGLE / 2)
    angles_before = (angle_before + (angles - angle) * shrinking_across).clamp(-_MAX_ANGLE, _MAX_ANGLE)
    x, x_before = (FOCAL_LENGTH * torch.tan(both) for both in (angles, angles_before))
    _, y = grids.off_cylinder(angles.mean(2, keepdim=True), drop + ends * height)
    _, y_before = grids.off_cylinder(angles_before.mean(2, keepdim=True), drop_before + ends * height * shrinking_down)

    def line_through(now: Tensor, before: Tensor) -> list[Tensor]:
        slope = (before - now).diff(dim=2) / now.diff(dim=2).clamp(min=1e-6)
        return [(before - now - slope * now)[..., :1], slope]

    down = line_through(y + camera.horizon, y_before + camera.horizon + camera.pitch)
    return torch.cat([*line_through(x, x_before), *down], dim=2)


def _grid_of_crops(box: Tensor, horizon: Tensor, frame_height: float) -> Tensor:
    """Return where the cells of the K crops of each frame lie in it, from -1 to 1; [N,K*h,w,2]."""
    across, down = shares_of_box(CROP_SIZE, box.device)
    angle, drop, width, height = box.view(len(horizon), -1, 1, 1, 4).unbind(-1)
    x, below_horizon = grids.off_cylinder((angle + width * across).clamp(-_MAX_ANGLE, _MAX_ANGLE), drop + height * down)
    return 2 * torch.stack([x.expand_as(below_horizon), (below_horizon + horizon[:, None]) / frame_height], dim=-1).flatten(1, 2)


def _in_crops(maps: Tensor, grid: Tensor) -> Tensor:
    """Read maps [N,C,h,w] of whole frames in all crops; [C,M,*CROP_SIZE]."""
    sampled = F.grid_sample(maps.contiguous(), grid, padding_mode="border", align_corners=False)
    return sampled.transpose(0, 1).reshape(maps.shape[1], -1, *CROP_SIZE)
