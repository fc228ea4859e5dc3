"""A flow branch that learns the motion of a drive from two label maps.

A road has one label, so nothing on it shows how it moves. Convolutions would have to carry the speed there from distant outlines,
which they learn slowly, and only for the speeds that they have seen. This branch splits the problem:

1. A network predicts the vanishing point v, the inverse depth d of each place p, and how far each outline can be trusted.
2. A least-squares layer finds the speed and the turn of the camera that align the trusted outlines:

       flow = turn - speed * d / (1 + speed * d) * (p - v)

3. A second network sees what is still misaligned, and predicts the flow of moving objects and the visibility of each pixel.

All three steps are differentiable, and learn from reference flow alone. The branch never sees a generated frame, so texture that
sticks to the screen cannot persuade it that the camera stands still.

Source: learned weights in a least-squares layer: Tang and Tan, "BA-Net: Dense Bundle Adjustment Networks", ICLR 2019.
"""

import itertools
from collections.abc import Sequence
from typing import NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import in_frame
from vidgen.models.networks.compact_embedding import Embedding, LabelWindow
from vidgen.models.networks.compact_layers import SLOPE, averaged, coordinates, enlarged
from vidgen.models.networks.fast_convolution import convolved
from vidgen.models.networks.layers import beside, planar, without_autocast
from vidgen.models.networks.warps import warp_bilinear
from vidgen.models.vid2vid.blocks.alignment import normal_equations

_CELL_PX = 4
"""The branch works on cells of this side, and measures flow in cells."""
_EMBEDDING_CHANNELS = 8
_CLASS_DISTANCE = (2 * _EMBEDDING_CHANNELS) ** 0.5
"""The expected distance between the embeddings of two classes."""
_SCENE_WIDTHS = (24, 40, 64)
_OBJECT_WIDTHS = (24, 32, 48)
_BLURS = (2, 2, 1, 1, 0, 0)
"""How often the maps are blurred for each Gauss-Newton step. Blurred outlines find each other from farther away."""
_DAMPING = 1e-6
"""It keeps the camera still if the maps have no outlines."""
_MAX_SPEED = 4.0
_MIN_GROWTH = 0.5
"""These two keep the flow finite for unrelated maps, such as those on both sides of a cut."""
_UPRIGHT_DISPARITY = 0.2
"""The unit of the inverse depth of walls and trees. That of the ground is its distance below the horizon, in half heights."""
_VANISHING_GAIN = 0.1
_HEAD_DEVIATION = 0.005


class _Scene(NamedTuple):
    """What the first network sees in a label map.

    Attributes:
        offsets: [N,2,h,w], cells from the vanishing point.
        disparity: [N,1,h,w], the inverse depth in any unit.
        trust: [N,1,h,w] in 0..1, the weight of each cell in the fit of the camera.
    """

    offsets: Tensor
    disparity: Tensor
    trust: Tensor

    def basis(self, speed: Tensor) -> Tensor:
        """Return the flows of a unit of speed, of yaw and of pitch near a given speed [N]; [N,3,2,h,w]."""
        growth = (1 + speed.view(-1, 1, 1, 1) * self.disparity).clamp(min=_MIN_GROWTH)
        forward = -self.offsets * self.disparity / growth
        one, zero = torch.ones_like(growth), torch.zeros_like(growth)
        return torch.stack([forward, torch.cat([one, zero], dim=1), torch.cat([zero, one], dim=1)], dim=1)


class SmallUNet(nn.Module):
    """A small U-Net whose coarsest level sees far, and also sees the mean of the whole frame."""

    def __init__(self, in_channels: int, widths: Sequence[int], out_channels: int) -> None:
        super().__init__()
        self.stem = nn.Conv2d(in_channels, widths[0], 3, padding=1)
        self.downs = nn.ModuleList(nn.Conv2d(fine, coarse, 3, 2, 1) for fine, coarse in itertools.pairwise(widths))
        self.wide = nn.Conv2d(widths[-1], widths[-1], 3, padding=2, dilation=2)
        self.context = nn.Conv2d(widths[-1], widths[-1], 1)
        self.ups = nn.ModuleList(nn.Conv2d(coarse, fine, 3, padding=1) for coarse, fine in itertools.pairwise(widths[::-1]))
        self.mix = nn.Conv2d(widths[0], widths[0], 3, padding=1)
        self.head = nn.Conv2d(widths[0], out_channels, 1)
        for layer in self.modules():
            if isinstance(layer, nn.Conv2d):
                nn.init.kaiming_normal_(layer.weight, a=SLOPE)
        nn.init.normal_(self.head.weight, 0.0, _HEAD_DEVIATION)

    def forward(self, x: Tensor) -> tuple[Tensor, Tensor]:
        """Return the result in float32, and the features that it was made of."""
        levels = [convolved(self.stem, x, slope=SLOPE)]
        for layer in self.downs:
            levels.append(convolved(layer, levels[-1], slope=SLOPE))
        x = levels.pop()
        x = x + F.leaky_relu(self.wide(x), SLOPE)
        x = x + self.context(x.mean((2, 3), keepdim=True))
        for layer in self.ups:
            x = F.leaky_relu(levels.pop() + enlarged(layer(x)), SLOPE)
        x = convolved(self.mix, x, slope=SLOPE)
        return planar(self.head(x).float()), x


class EgoFlowBranch(nn.Module):
    """Predicts flow and visibility from the last two conditions of a window; see the module."""

    def __init__(self, num_labels: int, num_extras: int, num_frames: int) -> None:
        super().__init__()
        self.embedding = Embedding(num_labels, num_extras, _EMBEDDING_CHANNELS, num_frames)
        nn.init.normal_(self.embedding.weight[:, :num_labels])
        self.scene = SmallUNet(2 * _EMBEDDING_CHANNELS + 2, _SCENE_WIDTHS, 5)
        self.objects = SmallUNet(_SCENE_WIDTHS[0] + _EMBEDDING_CHANNELS + 5 + 2, _OBJECT_WIDTHS, 5)

    def forward(self, condition: Tensor | LabelWindow, place: Tensor | None = None) -> tuple[Tensor, Tensor]:
        """Predict the motion since the previous frame. `place` is that of a `Condition`.

        Returns:
            the flow [N,2,H,W] in pixels, and two logits [N,2,H,W] for whether a pixel was visible in the previous frame. The first
            applies where the labels disagree along the flow, and the second where they agree.
        """
        window = self.embedding.frames(self.embedding.pooled(condition, _CELL_PX)).float()
        before, now = window[:, -2], window[:, -1]
        positions = coordinates(now, place)
        predicted, features = self.scene(beside(now, now - before, positions))

        with without_autocast(now):
            before, now = (planar(maps.detach()) / _CLASS_DISTANCE for maps in (before, now))
            camera_flow = _fit_camera(_scene_of(predicted, positions), before, now)
            moved = warp_bilinear(before, camera_flow.detach())
            misalignment = _CLASS_DISTANCE * torch.cat([moved - now, *normal_equations(moved, now)], dim=1)

        predicted, _ = self.objects(beside(features, misalignment, torch.tanh(camera_flow.detach())))
        own_flow, is_moving, logits = predicted.split([2, 1, 2], dim=1)
        flow = camera_flow + torch.sigmoid(is_moving) * own_flow
        return _CELL_PX * enlarged(flow, _CELL_PX), enlarged(logits, _CELL_PX)


def _scene_of(predicted: Tensor, positions: Tensor) -> _Scene:
    """Interpret the first network's result [N,5,h,w] at the `coordinates` of its cells."""
    votes, is_ground, nearness, trust = predicted.split([2, 1, 1, 1], dim=1)
    offsets = positions - _VANISHING_GAIN * votes.mean((2, 3), keepdim=True)
    below_horizon = F.relu(offsets[:, 1:])
    disparity = torch.lerp(_UPRIGHT_DISPARITY * F.softplus(nearness), below_horizon, torch.sigmoid(is_ground))
    cell = positions[..., 1:2, 1:2] - positions[..., :1, :1]
    return _Scene(offsets / cell, disparity, torch.sigmoid(trust))


def _fit_camera(scene: _Scene, before: Tensor, now: Tensor) -> Tensor:
    """Return the flow [N,2,h,w] of the camera's motion that best aligns two embedded maps.

    Each step solves for the whole motion, so only the last one needs gradients.
    """
    pairs = [torch.cat([before, now], dim=1)]
    for _ in range(max(_BLURS)):
        pairs.append(averaged(pairs[-1]))
    flow = torch.zeros_like(scene.offsets)
    speed = flow[:, 0, 0, 0]
    for num_blurs in _BLURS:
        basis = scene.basis(speed.detach())
        motion = _gauss_newton_step(basis, scene.trust, flow.detach(), pairs[num_blurs])
        speed = motion[:, 0].clamp(-_MAX_SPEED, _MAX_SPEED)
        flow = speed.view(-1, 1, 1, 1) * basis[:, 0] + motion[:, 1:, None, None]
    return flow


def _gauss_newton_step(basis: Tensor, trust: Tensor, flow: Tensor, pair: Tensor) -> Tensor:
    """Return the coefficients [N,3] of the basis that align a pair of maps, which is linearized around `flow`."""
    before, now = pair.chunk(2, dim=1)
    xx, xy, yy, x, y = normal_equations(warp_bilinear(before, flow), now, in_frame(flow).float())
    first_column, second_column = torch.cat([xx, xy], dim=1), torch.cat([xy, yy], dim=1)
    wanted = first_column * flow[:, :1] + second_column * flow[:, 1:] - torch.cat([x, y], dim=1)
    responses = first_column[:, None] * basis[:, :, :1] + second_column[:, None] * basis[:, :, 1:]

    weights = trust / (1 + trust.sum((2, 3), keepdim=True))
    weighted = (weights[:, None] * basis).flatten(2)
    matrix = weighted @ responses.flatten(2).transpose(1, 2) + _DAMPING * torch.eye(3, device=flow.device)
    return solve(matrix, weighted @ wanted.flatten(1)[..., None])


def solve(matrix: Tensor, right_side: Tensor) -> Tensor:
    """Solve damped normal equations, [N,K,K] and [N,K,1], by Gauss-Jordan elimination, since ONNX has no solver; [N,K]."""
    rows = list(torch.cat([matrix, right_side], dim=2).unbind(1))
    for index in range(len(rows)):
        pivot = rows[index] / rows[index][:, index, None].clamp(min=_DAMPING)
        rows = [row - row[:, index, None] * pivot for row in rows]
        rows[index] = pivot
    return torch.stack(rows, dim=1)[..., -1]
