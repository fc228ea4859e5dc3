"""The network that reads a label map: it predicts depth, the horizon, the lanes, what lies behind objects, and the objects' boxes.

It is a U-Net on cells of four working pixels. Every cell of an object votes for the object's whole box, including what is hidden or
lies outside the frame. All results are supervised by the renderer's truth.

Source: votes for boxes: Tian et al., "FCOS", ICCV 2019; peaks as objects: Zhou et al., "Objects as Points", 2019.
"""

from __future__ import annotations

import itertools
from typing import NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.networks.fast_convolution import convolved
from vidgen.networks.layers import beside
from vidgen.vid2vid.generators.street_hd import grids
from vidgen.vid2vid.generators.street_hd.camera import NUM_OUTLINE_CHANNELS
from vidgen.vid2vid.generators.street_hd.catalog import KINDS, LANE_M, LINES, NUM_CLASSES, Surface

SLOPE = 0.1
_WIDTHS = (32, 64, 96, 128)
_HEAD_WIDTH = 64
_CELL_RESULTS = (1, 1, 1, len(Surface), 1, 2, 2, 4, len(KINDS))
"""The numbers of channels, in the order in which `forward` names them."""
_USUAL_LOG_DISPARITY = -3.2
_USUAL_LOG_SIDE = -3.0
_USUAL_SCORE_LOGIT = -3.0
_VANISHING_UNIT = 0.05
_LANE_UNITS = (1.0, 0.2, 0.003)
"""These keep the network's raw results near 1."""
_POSITION_GAIN = 4.0
_LABEL_LOGIT = 5.0
"""A label is believed by this much, so the network only has to learn where it is wrong or hidden."""


class Geometry(NamedTuple):
    """What the network sees in N frames. The maps have one value for each cell.

    Attributes:
        vanishing_point: [N,2], the position that the car drives toward. Its y is the horizon.
        lanes: [N,3], the meters aside, the slope and the curvature of the line on the left of the camera.
        line_logits: [N,len(LINES)], whether each lane marking is to be painted.
        log_nearest, log_scenery: [N,1,h,w], the log disparity of the nearest upright thing, and of the scenery behind objects.
        trust: [N,1,h,w] in 0..1, how well the outlines in a cell show the camera's motion.
        surface_logits: [N,len(Surface),h,w], what the background shows, also behind objects and under wrong labels.
        score_logits: [N,1,h,w], high in the middle of the visible part of each object.
        boxes: [N,4,h,w], the middle and the log sides of the object's whole box on the cylinder.
        views: [N,4,h,w], the cosine and the sine of its view angle, and those of twice that angle.
        kind_logits: [N,len(KINDS),h,w].
    """

    vanishing_point: Tensor
    lanes: Tensor
    line_logits: Tensor
    log_nearest: Tensor
    log_scenery: Tensor
    trust: Tensor
    surface_logits: Tensor
    score_logits: Tensor
    boxes: Tensor
    views: Tensor
    kind_logits: Tensor


class GeometryNetwork(nn.Module):
    """See the module."""

    def __init__(self) -> None:
        super().__init__()
        self.stem = nn.Conv2d(NUM_CLASSES, _WIDTHS[0], 2, stride=2)
        self.hints = nn.Conv2d(NUM_OUTLINE_CHANNELS + 3, _WIDTHS[0], 1)
        self.downs = nn.ModuleList(nn.Conv2d(fine, coarse, 3, 2, 1) for fine, coarse in itertools.pairwise(_WIDTHS))
        self.encoders = nn.ModuleList(_convolution(width) for width in _WIDTHS)
        self.columns = nn.Conv2d(_WIDTHS[1], _WIDTHS[1], (1, 3), padding=(0, 1))
        self.context = nn.Conv2d(_WIDTHS[-1], _WIDTHS[-1], 1)
        self.wide = _convolution(_WIDTHS[-1])
        self.ups = nn.ModuleList(nn.Conv2d(coarse, fine, 1) for coarse, fine in itertools.pairwise(_WIDTHS[::-1]))
        self.decoders = nn.ModuleList(_convolution(width) for width in _WIDTHS[-2::-1])
        self.hidden = nn.Conv2d(_WIDTHS[0], _HEAD_WIDTH, 1)
        self.cell_head = nn.Conv2d(_HEAD_WIDTH, sum(_CELL_RESULTS), 1)
        self.horizon_head = nn.Conv2d(_WIDTHS[1], 2, 1)
        self.frame_head = nn.Conv2d(_WIDTHS[-1], 1 + len(_LANE_UNITS) + len(LINES), 1)

    def forward(self, shares: Tensor, seams: Tensor, change: Tensor, frame_height: float) -> Geometry:
        """Read N label maps.

        Args:
            shares: see `grids.class_shares`, [N,C,2h,2w].
            seams: see `grids.seams_between`, [N,1,h,w].
            change: the `camera.outlines` of this frame less those of the previous one, [N,C,h,w].
            frame_height: in frame widths.
        """
        x, y = grids.positions(change, frame_height)
        ramps = [_POSITION_GAIN * ramp.expand_as(change[:, :1]) for ramp in (x, y)]
        features = 2 * self.stem(shares) + self.hints(beside(change, seams, *ramps))

        # Encode. A wall's depth shows at its foot, so each column also sees its own mean.
        levels = [_residual(self.encoders[0], F.leaky_relu(features, SLOPE))]
        for level, down in enumerate(self.downs, start=1):
            features = convolved(down, levels[-1], slope=SLOPE)
            if level == 1:
                features = features + self.columns(features.mean(2, keepdim=True))
            levels.append(_residual(self.encoders[level], features))
        features = levels.pop()
        features = _residual(self.wide, features + self.context(features.mean((2, 3), keepdim=True)))
        of_frame = self.frame_head(features.mean((2, 3), keepdim=True)).flatten(1).float()

        # Decode.
        decoded = [features]
        for up, decoder in zip(self.ups, self.decoders, strict=True):
            decoded.append(_residual(decoder, levels.pop() + F.interpolate(up(decoded[-1]), scale_factor=2, mode="bilinear")))
        of_cells = self.cell_head(convolved(self.hidden, decoded[-1], slope=SLOPE)).float()
        horizon = _voted_row(self.horizon_head(decoded[-2]).float(), frame_height)

        # Give the results their units.
        aside, lanes, line_logits = of_frame.split([1, len(_LANE_UNITS), len(LINES)], dim=1)
        nearest, scenery, trust, surfaces, scores, offsets, sides, views, kinds = _split(of_cells, _CELL_RESULTS)
        cells = torch.stack(torch.broadcast_tensors(*grids.onto_cylinder(x, y - horizon.detach()[..., None])), dim=1)
        log_sides = _USUAL_LOG_SIDE + sides.clamp(max=4)
        return Geometry(
            vanishing_point=torch.cat([_VANISHING_UNIT * aside, horizon], dim=1),
            lanes=lanes * lanes.new_tensor(_LANE_UNITS) - lanes.new_tensor([LANE_M / 2, 0, 0]),
            line_logits=line_logits,
            log_nearest=_USUAL_LOG_DISPARITY + nearest.clamp(max=3),
            log_scenery=_USUAL_LOG_DISPARITY + scenery.clamp(max=3),
            trust=torch.sigmoid(trust),
            surface_logits=surfaces + _LABEL_LOGIT * F.avg_pool2d(shares, 2)[:, : len(Surface)],
            score_logits=_USUAL_SCORE_LOGIT + scores,
            boxes=torch.cat([cells + offsets * log_sides.detach().exp(), log_sides], dim=1),
            views=views,
            kind_logits=kinds,
        )


def _convolution(width: int) -> nn.Conv2d:
    return nn.Conv2d(width, width, 3, padding=1)


def _residual(layer: nn.Module, features: Tensor) -> Tensor:
    return convolved(layer, features, plus=features, slope=SLOPE)


def _split(maps: Tensor, sizes: tuple[int, ...]) -> list[Tensor]:
    """Split channels so that their gradient keeps the layout of convolutions, which saves a tenth of training."""
    return [part.permute(0, 3, 1, 2) for part in maps.permute(0, 2, 3, 1).split(list(sizes), dim=3)]


def _voted_row(votes: Tensor, frame_height: float) -> Tensor:
    """Return the weighted mean [N,1] of the rows that cells vote for, given their logits and offsets [N,2,h,w]."""
    logits, offsets = votes.unbind(1)
    _, y = grids.positions(logits, frame_height)
    return (logits.flatten(1).softmax(1) * (y + _VANISHING_UNIT * offsets).flatten(1)).sum(1, keepdim=True)
