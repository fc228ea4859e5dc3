"""Gives single vehicles the paints that a user has chosen.

A *brush* [N,P,7] has a row for each stroke: the x and the y of a point in shares of the frame, the paint, 1, and the identity of
the track that is meant. If that is -1, the vehicle at the point is meant.
"""

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.vid2vid.generators.street_hd import grids, layers
from vidgen.models.vid2vid.generators.street_hd.catalog import Family
from vidgen.models.vid2vid.generators.street_hd.geometry import families_of
from vidgen.models.vid2vid.generators.street_hd.track_management import ConfirmedTracks

_SLACK_CELLS = 4
"""A point may miss a vehicle by so many cells of its crop, as one between its wheels does."""


def meant(brush: Tensor, confirmed: ConfirmedTracks, sprites: layers.Sprites, frame_height: float) -> Tensor:
    """Return the identity that each stroke means, [N,P]; -1 if it meets no vehicle.

    A point belongs to the nearest vehicle that is drawn there, or else to the one whose edge is closest.
    """
    x, y = (brush[:, None, :, axis] - 0.5 for axis in (0, 1))
    inside_px = layers.distances_at(sprites, *grids.onto_cylinder(x, frame_height * y - sprites.horizon))
    count, num_rows, _ = inside_px.shape
    is_vehicle = (families_of(confirmed.kind)[..., Family.VEHICLE, None] * confirmed.is_drawn)[:, :num_rows] > 0
    is_near = is_vehicle & (inside_px > -_SLACK_CELLS * sprites.cell_px.view(count, -1, 1))
    nearness = torch.arange(num_rows, 0, -1, device=brush.device)[:, None]
    rows = torch.where(is_near, torch.where(inside_px > 0, nearness, inside_px), -torch.inf).argmax(1)
    at_point = torch.where(is_near.any(1), confirmed.identity[..., 0].gather(1, rows), -1)
    return torch.where(brush[..., 6] >= 0, brush[..., 6], at_point)


def painted(confirmed: ConfirmedTracks, brush: Tensor, identities: Tensor) -> ConfirmedTracks:
    """Apply strokes to the tracks that are `meant`. Of two strokes on one track, the later one stays."""
    is_hit = confirmed.identity == identities[:, None]
    is_last = is_hit & (F.pad(is_hit[..., 1:], (0, 1)).flip(2).cumsum(2).flip(2) == 0)
    strokes = is_last.to(brush.dtype) @ brush[..., 2:6]
    return confirmed._replace(paint=torch.where(strokes[..., 3:] > 0, strokes, confirmed.paint))
