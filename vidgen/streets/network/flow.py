"""The flow of the network's background, found by looking for each pixel's texture coordinates in the previous frame.

The network's own flow follows from the camera's motion alone. But it also corrects the course of the road and the depth of walls in
each frame, which moves their textures, and curbs follow the labels. Ground truth has to include that.
"""

from typing import NamedTuple

import torch
from torch import Tensor

from flow.warp import warp
from vidgen.models.vid2vid.generators.street_hd import grids, ground, walls
from vidgen.models.vid2vid.generators.street_hd.background import Scenery, is_one_of
from vidgen.models.vid2vid.generators.street_hd.catalog import GROUND, LANE_M, LINES, MIN_DISPARITY

_NUM_STEPS = 3
_MAX_SLIDE = 0.03
"""Frame widths by which a wall's texture is looked for beside the place that the camera's motion gives."""
_CURB_M = (-0.58, 0.5)
"""The meters beyond the road's edge within which the ground moves with that edge."""
_MAX_STEP_CELLS = 2.0
_LINE_REACH_M = 0.3
"""So near to a lane marking, the ground moves with it."""


class Background(NamedTuple):
    """That of one frame, with its `outlines.road_edge`, along which curbs and edge lines run."""

    scenery: Scenery
    edge_m: Tensor


def texture_flow(last: Background, present: Background, surfaces: Tensor, flow: Tensor) -> Tensor:
    """Correct the flow [1,2,H,W] of a frame on the ground and on the walls among its surfaces [1,H,W]."""
    (_, height, width), before, now = surfaces.shape, last.scenery, present.scenery
    of_curbs = _along_curbs(last.edge_m, present.edge_m, flow)
    x, y = grids.positions(surfaces, height / width)

    def with_places(is_chosen: Tensor, x_before: Tensor, y_before: Tensor) -> Tensor:
        moved = width * torch.stack(torch.broadcast_tensors(x_before - x, y_before - y), dim=1)
        return torch.where(is_chosen[:, None], moved, flow)

    is_ground = is_one_of(surfaces, GROUND) & (y - now.camera.horizon > 2 * MIN_DISPARITY)
    flow = with_places(is_ground, *_on_ground(before, now, x, y))
    edge_m = grids.resized(present.edge_m, (height, width))
    flow = torch.where(is_ground[:, None] & (edge_m > _CURB_M[0]) & (edge_m < _CURB_M[1]), of_curbs, flow)
    x_before, shrinking, is_found = _on_walls(before, now, x)
    for number, layer in enumerate(walls.LAYERS):
        y_before = before.camera.horizon + (y - now.camera.horizon) * shrinking[:, number, None]
        flow = with_places(is_one_of(surfaces, layer) & is_found[:, number, None], x_before[:, number, None], y_before)
    return flow


def _on_ground(before: Scenery, now: Scenery, x: Tensor, y: Tensor) -> tuple[Tensor, Tensor]:
    """Return where the ground of each pixel was."""
    road, last = now.road, before.road
    along_m, across_m, *_ = ground.ground_at(ground.rows_of(y, len(x), road, now.camera), x)
    way_m, aside_m = (
        (one - other + ground.PERIOD_M / 2) % ground.PERIOD_M - ground.PERIOD_M / 2
        for one, other in ((road.along_m, last.along_m), (road.aside_m, last.aside_m))
    )
    is_on_line = torch.zeros_like(across_m, dtype=torch.bool)
    for line, opacity in zip(LINES, road.opacities[0].tolist(), strict=True):
        if opacity:
            is_on_line |= (across_m - road.line_m - LANE_M * line).abs() < _LINE_REACH_M
    across_m = across_m + torch.where(is_on_line, last.line_m - road.line_m, aside_m)
    return ground.positions_of(along_m + way_m, across_m, last, before.camera)


def _along_curbs(last_m: Tensor, edge_m: Tensor, flow: Tensor) -> Tensor:
    """Change a flow as little as it takes to keep the distance to the road's edge, [1,1,h,w] in both frames."""
    cell_px = flow.shape[3] / edge_m.shape[3]
    slopes = torch.cat(torch.gradient(edge_m, dim=(3, 2)), dim=1)
    per_m = slopes / (slopes.square().sum(1, keepdim=True) + 1e-5)
    start = grids.nearest(flow, edge_m.shape[2:]) / cell_px
    change = torch.zeros_like(start)
    for _ in range(2 * _NUM_STEPS):
        change = change + ((edge_m - warp(last_m, start + change)) * per_m).clamp(-_MAX_STEP_CELLS, _MAX_STEP_CELLS)
    return flow + cell_px * grids.resized(change, flow.shape[2:])


def _on_walls(before: Scenery, now: Scenery, x: Tensor) -> tuple[Tensor, Tensor, Tensor]:
    """Return where each column of each layer was, the factor on its height there, and whether it was found; [1,L,W] each."""
    lots, last, width = now.lots, before.lots, len(x)
    guess = x + now.camera.flow(x, now.camera.horizon, lots.disparity)[:, 0]
    found, slope_m = guess, torch.gradient(last.across_m, dim=2)[0]
    slope_m = torch.where((slope_m > 0) & (slope_m < 3 * last.step_m), slope_m, last.step_m)  # not across the edge of a lot
    for _ in range(_NUM_STEPS):  # Newton's method, from the nearest column
        columns = (width * (found + 0.5)).long().clamp(0, width - 1)
        to_go_m = walls.place_m(lots) - walls.place_m(last).gather(2, columns)
        found = x[columns] + to_go_m / (width * slope_m.gather(2, columns))
    return found, last.disparity.gather(2, columns) / lots.disparity, (found - guess).abs() < _MAX_SLIDE
