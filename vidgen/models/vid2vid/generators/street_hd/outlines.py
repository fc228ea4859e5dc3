"""Turns the outlines between surfaces into smooth maps, from which curbs, leafy edges and round poles are drawn.

The share of a surface within a window grows evenly while the window crosses a straight outline. So it tells the distance to that
outline to a fraction of a cell, and ragged labels average out. All maps here have half the working size.
"""

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.vid2vid.generators.street_hd import grids
from vidgen.models.vid2vid.generators.street_hd.catalog import CAMERA_HEIGHT_M, Surface
from vidgen.models.vid2vid.generators.street_hd.ground import CURB_M, EDGE_REACH_M

_MARGIN_CELLS = 48
"""How far the road is continued beyond the sides of the frame."""
_RIM_CELLS = 3
"""How far gaps between leaves reach into a crown."""
_TRUNK_EXCESS = 0.3
"""A column whose share of foliage exceeds that on both its sides by this much has no gaps at all."""
_POLE_CELLS = 4
"""Half the width of the widest pole that is round all across."""
_POLE_CONTRAST = 0.55
"""By this share, the left side of a pole is brighter than its middle, and the right side darker."""


def road_edge(shares: Tensor, horizon: Tensor, frame_height: float) -> Tensor:
    """Return the meters [N,1,h,w] beyond the edge of the road, up to `EDGE_REACH_M` either way, given the surfaces' shares."""
    road = shares[:, Surface.ROAD] + shares[:, Surface.PAINT]
    raised = shares[:, Surface.PAVEMENT] + shares[:, Surface.TERRAIN]
    _, y = grids.positions(road, frame_height)
    cells_per_m = (y - horizon).clamp(min=0)[:, None] * (road.shape[2] / CAMERA_HEIGHT_M)
    both = _down_the_rows(torch.stack([road, raised], dim=1), (CURB_M * cells_per_m).clamp(min=1))
    reach = (EDGE_REACH_M * cells_per_m).clamp(1, _MARGIN_CELLS)
    road, raised = _along_the_rows(_continued(both, horizon, frame_height), reach).split(1, dim=1)
    return EDGE_REACH_M * (raised - road) / (raised + road + 1e-4)


def openness(shares: Tensor) -> Tensor:
    """Return the share [N,1,h,w] of sky and houses nearby. It is negative where houses prevail, and 0 on a trunk."""
    side = 2 * _RIM_CELLS + 1
    chosen = torch.stack([shares[:, surface] for surface in (Surface.SKY, Surface.HOUSE, Surface.FOLIAGE)], dim=1)
    in_columns = _summed(chosen.transpose(2, 3), _RIM_CELLS).transpose(2, 3) / side
    sky, house, foliage = (_summed(in_columns, _RIM_CELLS) / side).split(1, dim=1)

    # A trunk's column has more foliage than those on its left, and than those on its right.
    foliage = F.pad(foliage, (side, side, 0, 0), mode="replicate")
    excess = in_columns[:, 2:] - torch.maximum(foliage[..., : -2 * side], foliage[..., 2 * side :])
    is_crown = (1 - excess / _TRUNK_EXCESS).clamp(0, 1)
    return is_crown * (sky + house) * torch.where(sky >= house, 1, -1)


def pole_light(shares: Tensor) -> Tensor:
    """Return the factor [N,1,h,w] on the light of poles. It is only of use within them, and after it has been enlarged."""
    poles = shares[:, Surface.POLE, None].contiguous()
    on_the_left, left_moment = _run_to_the_right(poles.flip(3)).flip(4)
    on_the_right, right_moment = _run_to_the_right(poles)
    width = on_the_left + poles + on_the_right
    to_the_middle = (right_moment - left_moment) / (width + 1e-2)
    return 1 + _POLE_CONTRAST * to_the_middle / (width / 2).clamp(min=0.5)


def _run_to_the_right(poles: Tensor) -> Tensor:
    """Return the number of cells of pole on the right of each cell, and the sum of their distances; [2,N,1,h,w].

    A gap ends the run, so that each bollard of a row has its own light.
    """
    padded, width = F.pad(poles, (0, _POLE_CELLS)), poles.shape[3]
    length = moment = unbroken = padded[..., 1 : 1 + width]
    for distance in range(2, _POLE_CELLS + 1):
        unbroken = unbroken * padded[..., distance : distance + width]
        length, moment = length + unbroken, moment.add(unbroken, alpha=distance)
    return torch.stack([length, moment])


def _summed(maps: Tensor, reach: int) -> Tensor:
    """Sum maps [N,C,h,w] over so many columns to either side."""
    totals = F.pad(maps, (reach + 1, reach)).cumsum(3)
    return totals[..., 2 * reach + 1 :] - totals[..., : -2 * reach - 1]


def _down_the_rows(maps: Tensor, reach: Tensor) -> Tensor:
    """Sum maps [N,C,h,w] over the rows within the reach [N,1,h,1] of each."""
    rows = torch.arange(maps.shape[2], dtype=maps.dtype, device=maps.device)
    return (reach + 0.5 - (rows - rows[:, None]).abs()).clamp(0, 1) @ maps


def _continued(maps: Tensor, horizon: Tensor, frame_height: float) -> Tensor:
    """Add margins to both sides of maps [N,C,h,w] of the ground, in which its lines run straight on."""
    _, y = grids.positions(maps, frame_height)
    aside = 0.5 + (torch.arange(_MARGIN_CELLS, device=maps.device) + 0.5) / maps.shape[3]
    rows = 2 * (horizon + (y - horizon) * 0.5 / aside) / frame_height
    sides = torch.cat([maps[..., :1], maps[..., -1:]], dim=1)
    grid = torch.stack([torch.zeros_like(rows), rows], dim=3)
    left, right = F.grid_sample(sides, grid, padding_mode="border", align_corners=False).chunk(2, dim=1)
    return torch.cat([left.flip(3), maps, right], dim=3)


def _along_the_rows(maps: Tensor, reach: Tensor) -> Tensor:
    """Sum maps [N,C,h,w] with margins over the columns within the reach [N,1,h,1] of each row. The result has no margins."""
    width = maps.shape[3]
    totals, middles = F.pad(maps, (1, 0)).cumsum(3), torch.arange(_MARGIN_CELLS, width - _MARGIN_CELLS, device=maps.device) + 0.5

    def total_up_to(columns: Tensor) -> Tensor:
        whole = columns.floor().clamp(0, width - 1)
        index = whole.long().expand(-1, maps.shape[1], -1, -1)
        return torch.addcmul(totals.gather(3, index), maps.gather(3, index), columns - whole)

    return (total_up_to(middles + reach) - total_up_to(middles - reach)).clamp(min=0)
