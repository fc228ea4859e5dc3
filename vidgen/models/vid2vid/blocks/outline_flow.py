"""Flow from the outlines in two label maps of any subject, in two layers.

Only outlines show motion, and they jitter. So a network does not predict the flow itself, but what least squares need to find it:

1. It predicts how near each place is, how far its outlines can be trusted, and whether it is foreground, which moves by itself.
2. The background follows the camera, whose five parameters are fitted to the background's outlines in the whole frame.
3. The foreground adds a motion of its own, which is fitted to its outlines in ever smaller windows.

The network never sees which class a pixel has, only the `roles` of that class. Its weights therefore suit any label table, and a
clip only has to teach a few numbers for each class. It works on a grid of one size, so they suit any frame size too.

Source: Lucas and Kanade, IJCAI 1981; learned weights and damping: Tang and Tan, "BA-Net", ICLR 2019.
"""

import math
from pathlib import Path
from typing import NamedTuple, cast

import safetensors.torch
import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import in_frame
from vidgen.models.networks.compact_layers import averaged, coordinates, enlarged
from vidgen.models.networks.layers import beside, without_autocast
from vidgen.models.networks.warps import warp_bilinear
from vidgen.models.vid2vid.blocks.alignment import normal_equations
from vidgen.models.vid2vid.blocks.ego_flow import SmallUNet, solve

ROLES = ("ground", "nearness", "trust", "foreground")
"""What is learned about each class, as logits that are added to those of the network."""

_GRID = (64, 96)
_SAMPLES = 3
"""Along each side of a cell."""
_CODE_CHANNELS = 6
_WIDTHS = (24, 32, 48)
_CAMERA_LEVELS = (2, 2, 1, 1, 0)
"""How often the grid is halved for each Gauss-Newton step. Coarse outlines find each other from farther away."""
_OBJECT_STEPS = ((2, 24.0), (2, 12.0), (1, 8.0), (1, 4.0))
"""The same for the foreground, with the deviation of the windows in cells."""
_CAMERA_DAMPING, _OBJECT_DAMPING = 1e-6, 1e-3
_UPRIGHT_DISPARITY = 0.3
"""The unit of the inverse depth of walls and trees. That of the ground is its distance below the horizon, in half heights."""
_VANISHING_GAIN = 0.1
_STILL_PIXELS, _FLOW_TOLERANCE = 0.5, 0.25
_LEAST_SQUARE = 1e-4
_LARGEST_STEP = 2.0
"""In cells of a level. Unrelated maps, as on both sides of a cut, would give any motion."""


class Motion(NamedTuple):
    """The flow [N,2,H,W] in pixels, the logit [N,1,H,W] of the foreground, and the flow of the camera alone."""

    flow: Tensor
    foreground: Tensor
    camera: Tensor


class OutlineFlow(nn.Module):
    """Predicts the `Motion` between two label maps; see the module.

    Attributes:
        roles: [1+num_labels,len(ROLES)]; the first row is that of pixels without a class.
        codes: as many rows of fixed random vectors, by which outlines are matched.
    """

    codes: Tensor

    def __init__(self, num_labels: int) -> None:
        super().__init__()
        self.roles = nn.Embedding(1 + num_labels, len(ROLES))
        nn.init.zeros_(self.roles.weight)
        self.scene = SmallUNet(len(ROLES) + 4, _WIDTHS, len(ROLES) + 2)
        self.scene.damping = nn.Parameter(torch.zeros(len(_OBJECT_STEPS)))
        codes = torch.randn(1 + num_labels, _CODE_CHANNELS, generator=torch.Generator().manual_seed(0))
        self.register_buffer("codes", F.normalize(codes) / math.sqrt(2))

    def forward(self, labels: Tensor, place: Tensor | None = None) -> Motion:
        """Find the motion between the ids [N,2,H,W] of the previous and the present frame. `place` is that of a `Condition`."""
        ids = _resampled(labels + 1)
        before, now = (_pyramid(_in_cells(self.codes, each)) for each in ids.unbind(1))
        roles = F.avg_pool2d(_in_cells(self.roles.weight, ids[:, 1]), 2)
        positions = coordinates(roles, place)
        outlines, changes = (_length(now[0] - other) for other in (averaged(now[0]), before[0]))
        seen = beside(torch.tanh(roles / 2), F.avg_pool2d(4 * torch.cat([outlines, changes], dim=1), 2), positions)
        logits, votes = self.scene(seen)[0].split([len(ROLES), 2], dim=1)
        is_ground, nearness, trust, foreground = (logits + roles).split(1, dim=1)

        with without_autocast(labels):
            # An outline moves with the nearer of its two sides.
            is_moving = F.max_pool2d(torch.sigmoid(foreground), 3, 1, 1)
            offsets = positions - _VANISHING_GAIN * votes.mean((2, 3), keepdim=True)
            disparity = torch.lerp(_UPRIGHT_DISPARITY * F.softplus(nearness), F.relu(offsets[:, 1:]), torch.sigmoid(is_ground))
            cell = (positions[..., 1:2, 1:2] - positions[..., :1, :1]) / 2
            camera = _fit_camera(offsets / cell, disparity, torch.sigmoid(trust) * (1 - is_moving), before, now)
            own = _fit_objects(camera.detach(), is_moving, _OBJECT_DAMPING * cast("Tensor", self.scene.damping).exp(), before, now)

            # The classes give the layers sharp outlines.
            size = labels.shape[-2:]
            pixels_per_cell = torch.stack([positions.new_ones(()) * side / cells for side, cells in zip(size, _GRID, strict=True)])
            scale = pixels_per_cell.flip(0).view(1, 2, 1, 1)
            coarse = torch.cat([camera * scale, own * scale, logits[:, -1:]], dim=1)
            camera, own, foreground = F.interpolate(coarse, size, mode="bilinear", align_corners=False).split([2, 2, 1], dim=1)
            foreground = foreground + _looked_up(self.roles.weight[:, -1:], labels[:, 1] + 1)
            return Motion(camera + torch.sigmoid(foreground) * own, foreground, camera)


def included_weights() -> dict[str, Tensor]:
    """Return the weights that `tools/building/clip_motion.py` has learned from exact motion, under "flow." and "mask."."""
    return safetensors.torch.load(Path(__file__).with_name("motion.safetensors").read_bytes())


def flow_error(flow: Tensor, truth: Tensor) -> Tensor:
    """Return the logarithm of 1 + the endpoint error, [N,1,H,W], in which a few mistaken places do not outweigh the rest."""
    return torch.log1p(((flow - truth).square().sum(1, keepdim=True) + _LEAST_SQUARE).sqrt())


def moves_by_itself(flow: Tensor, camera: Tensor) -> Tensor:
    """Return how surely an estimated flow [N,2,H,W] is not the camera's, [N,1,H,W]. Faster motion is estimated less exactly."""
    excess = (_length(flow - camera) / (_STILL_PIXELS + _FLOW_TOLERANCE * _length(flow))) ** 4
    return excess / (1 + excess)


def _resampled(ids: Tensor) -> Tensor:
    """Return the nearest ids [N,T,H,W] for the samples of all cells."""
    rows, columns = (
        (2 * torch.arange(_SAMPLES * cells, device=ids.device) + 1) * side // (2 * _SAMPLES * cells)
        for cells, side in zip(_GRID, ids.shape[-2:], strict=True)
    )
    return ids.index_select(2, rows).index_select(3, columns)


def _looked_up(table: Tensor, ids: Tensor) -> Tensor:
    return table.t().index_select(1, ids.flatten()).unflatten(1, ids.shape).transpose(0, 1)


def _in_cells(table: Tensor, ids: Tensor) -> Tensor:
    return F.avg_pool2d(_looked_up(table, ids), _SAMPLES)


def _length(vectors: Tensor) -> Tensor:
    return vectors.square().sum(1, keepdim=True).sqrt()


def _pyramid(codes: Tensor) -> list[Tensor]:
    """Return a map on the grid, and blurred at a half and a quarter of it."""
    half = F.avg_pool2d(codes, 2)
    return [codes, averaged(half), averaged(F.avg_pool2d(half, 2))]


def _at_level(values: Tensor, level: int) -> Tensor:
    """Bring values from the halved grid to another level."""
    return enlarged(values) if level == 0 else values if level == 1 else F.avg_pool2d(values, 2)


@torch.no_grad()
def _equations(flow: Tensor, before: Tensor, now: Tensor) -> Tensor:
    """Return the five `normal_equations` for a change of a flow, as channels."""
    return torch.cat(normal_equations(warp_bilinear(before, flow), now, in_frame(flow).float()), dim=1)


def _fit_camera(offsets: Tensor, disparity: Tensor, weights: Tensor, before: list[Tensor], now: list[Tensor]) -> Tensor:
    """Return the flow in cells, on the halved grid, of the camera's motion that best aligns two pyramids.

    Its parameters are a shift, the two shears of a roll, and the way ahead. Each step solves for the whole motion, so only the last
    one needs gradients.

    Args:
        offsets: [N,2,h,w], cells from the vanishing point.
    """
    offsets = offsets / _GRID[1]
    across, down = offsets.detach().split(1, dim=1)
    one, zero = torch.ones_like(across), torch.zeros_like(across)
    basis = torch.cat([one, zero, zero, one, down, zero, zero, across, disparity * offsets], dim=1)
    weights = weights / (1 + weights.sum((2, 3), keepdim=True))
    damping = _CAMERA_DAMPING * torch.eye(basis.shape[1] // 2, device=basis.device)
    flow = torch.zeros_like(offsets)
    for level in _CAMERA_LEVELS:
        so_far = _at_level(flow.detach(), level) / 2**level
        xx, xy, yy, x, y = _equations(so_far, before[level], now[level]).split(1, dim=1)
        columns = torch.cat([xx, xy], dim=1), torch.cat([xy, yy], dim=1)
        wanted = 2**level * (columns[0] * so_far[:, :1] + columns[1] * so_far[:, 1:] - torch.cat([x, y], dim=1))
        flows = _at_level(basis, level).unflatten(1, (-1, 2))
        responses = columns[0][:, None] * flows[:, :, :1] + columns[1][:, None] * flows[:, :, 1:]
        weighted = (_at_level(weights, level)[:, None] * flows).flatten(2)
        motion = solve(weighted @ responses.flatten(2).transpose(1, 2) + damping, weighted @ wanted.flatten(1)[..., None])
        flow = (motion[:, :, None, None, None] * basis.unflatten(1, (-1, 2))).sum(1).clamp(-_GRID[0], _GRID[0])
    return flow


def _fit_objects(camera: Tensor, weights: Tensor, damping: Tensor, before: list[Tensor], now: list[Tensor]) -> Tensor:
    """Return what the foreground adds to the camera's flow, in cells on the halved grid."""
    own = torch.zeros_like(camera)
    for step, (level, deviation) in enumerate(_OBJECT_STEPS):
        equations = _equations(_at_level(camera + own.detach(), level) / 2**level, before[level], now[level])
        down, across = (_windows(cells, cells // 2**level, deviation, own) for cells in _GRID)
        xx, xy, yy, x, y = (down @ (equations * _at_level(weights, level)) @ across.t()).split(1, dim=1)
        xx, yy = xx + damping[step], yy + damping[step]
        change = torch.cat([xy * y - yy * x, xy * x - xx * y], dim=1) / (xx * yy - xy * xy)
        own = own + 2**level * change.clamp(-_LARGEST_STEP, _LARGEST_STEP)
    return own


def _windows(num_cells: int, length: int, deviation: float, like: Tensor) -> Tensor:
    """Return Gaussian weights [num_cells/2,length] of averages along one side of the grid."""
    centers, places = ((torch.arange(count, device=like.device) + 0.5) * (num_cells / count) for count in (num_cells // 2, length))
    return torch.softmax(-0.5 * ((places - centers[:, None]) / deviation).square(), dim=1)
