"""The network that reads a label map: it predicts depth, the horizon, the lanes, what lies behind objects, and the objects' boxes.

It is a U-Net on cells of four working pixels. Every cell of an object votes for the object's whole box, including what is hidden or
lies outside the frame. The network also reads its own last prediction, moved along the flow, so that an object outlasts a few
frames of wrong labels. All results are supervised by the renderer's truth.

Source: the last prediction as an input: Zhou et al., "Tracking Objects as Points", ECCV 2020; votes for boxes: Tian et al., "FCOS",
ICCV 2019; their uncertainty: Kendall and Gal, "What Uncertainties Do We Need in Bayesian Deep Learning?", NeurIPS 2017.
"""

import itertools
from typing import NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import in_frame
from vidgen.models.networks import planes
from vidgen.models.networks.fast_convolution import convolved
from vidgen.models.networks.layers import beside
from vidgen.models.networks.optional import OptionalConv2d
from vidgen.models.vid2vid.generators.street_hd import grids
from vidgen.models.vid2vid.generators.street_hd.camera import NUM_OUTLINE_CHANNELS, Camera
from vidgen.models.vid2vid.generators.street_hd.catalog import (
    CELL_PX,
    KINDS,
    LANE_M,
    LINES,
    NUM_CLASSES,
    RIDER,
    Family,
    Group,
    Surface,
)
from vidgen.models.vid2vid.generators.street_hd.instances import counted

SLOPE = 0.1
_WIDTHS = (32, 64, 96, 128)
_HEAD_WIDTH = 64
_CELL_RESULTS = (1, 1, 1, len(Surface), 1, 2, 2, 4, len(KINDS))
"""The numbers of channels, in the order in which `forward` names them."""
_USUAL_LOG_DISPARITY = -3.2
_USUAL_LOG_SIDE = -3.0
_USUAL_SCORE_LOGIT = -3.0
_USUAL_LOG_ERROR = -2.3
_VANISHING_UNIT = 0.05
_LANE_UNITS = (1.0, 0.2, 0.003)
"""These keep the network's raw results near 1."""
_POSITION_GAIN = 4.0
_LABEL_LOGIT = 5.0
"""A label is believed by this much, so the network only has to learn where it is wrong or hidden."""
NUM_RECALLED = 1 + len(Surface) + 1 + len(Family) + 1 + 4 + 4 + 1
"""The channels of `Geometry.summary`."""
_MAX_RECALLED = 3.0
"""What the network reads of its own results is bounded, so that no error can grow from frame to frame."""


class Labels(NamedTuple):
    """N label maps as the network reads them.

    Attributes:
        shares: see `grids.class_shares`, [N,NUM_CLASSES,2h,2w].
        cells: the same in whole cells, [N,NUM_CLASSES,h,w].
        seams, riders: see `grids.seams_between`, and the share of riders; [N,1,h,w].
        instances: see `instances.counted`, [N,4h,4w].
    """

    shares: Tensor
    cells: Tensor
    seams: Tensor
    riders: Tensor
    instances: Tensor | None

    @classmethod
    def of(cls, classes: Tensor, instances: Tensor | None = None) -> Labels:
        """Reduce maps of the catalog's classes at the working size, int64 [N,H,W], and perhaps maps of instances at any size."""
        is_rider = classes == RIDER
        shares = grids.class_shares(torch.where(is_rider, Group.PERSON, classes), CELL_PX // 2)
        riders = planes.shrink(is_rider[:, None].float(), CELL_PX)
        if instances is not None:
            instances = grids.nearest(instances, classes.shape[1:]).contiguous()
            if not torch.compiler.is_compiling() and not instances.any():  # an exported graph has no branches
                instances = None
        if instances is None:
            seams = torch.zeros_like(riders)
        else:
            seams = grids.seams_between(instances, classes >= len(Surface))
        return cls(shares, F.avg_pool2d(shares, 2), seams, riders, None if instances is None else counted(classes, instances))

    @property
    def objects(self) -> Tensor:
        """The share of each cell that has the label of a known object, [N,1,h,w]."""
        return self.cells[:, len(Surface) : Group.UNKNOWN].sum(1, keepdim=True)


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
        object_logits: [N,1,h,w], whether a cell truly shows an object, whatever its label.
        log_errors: [N,1,h,w], by how much the edges of its box are likely to be wrong, in sides of that box.
        stride_logits: [N,1,h,w], whether a figure moves its legs.
        summary: [N,NUM_RECALLED,h,w], what the network reads of this in the next frame. The first channel is the depth.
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
    object_logits: Tensor
    log_errors: Tensor
    stride_logits: Tensor
    summary: Tensor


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
        self.recall = OptionalConv2d(NUM_RECALLED + 2, _WIDTHS[0])
        self.second_head = OptionalConv2d(_HEAD_WIDTH, 3)

    def forward(self, labels: Labels, change: Tensor, recalled: Tensor, frame_height: float) -> Geometry:
        """Read N label maps.

        Args:
            change: the `camera.outlines` of this frame less those of the previous one, [N,C,h,w].
            recalled: see `recalled`.
            frame_height: in frame widths.
        """
        x, y = grids.positions(change, frame_height)
        ramps = [_POSITION_GAIN * ramp.expand_as(change[:, :1]) for ramp in (x, y)]
        features = 2 * self.stem(labels.shares) + self.hints(beside(change, labels.seams, *ramps))
        features = features + self.recall(beside(recalled, labels.riders))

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
        hidden = convolved(self.hidden, decoded[-1], slope=SLOPE)
        of_cells, more = self.cell_head(hidden).float(), self.second_head(hidden).float()
        horizon = _voted_row(self.horizon_head(decoded[-2]).float(), frame_height)

        # Give the results their units.
        aside, lanes, line_logits = of_frame.split([1, len(_LANE_UNITS), len(LINES)], dim=1)
        nearest, scenery, trust, surfaces, scores, offsets, sides, views, kinds = _split(of_cells, _CELL_RESULTS)
        cells = torch.stack(torch.broadcast_tensors(*grids.onto_cylinder(x, y - horizon.detach()[..., None])), dim=1)
        log_sides = _USUAL_LOG_SIDE + sides.clamp(max=4)
        objects, errors, strides = _split(more, (1, 1, 1))
        surface_logits = surfaces + _LABEL_LOGIT * labels.cells[:, : len(Surface)]
        object_logits = objects + _LABEL_LOGIT * (2 * labels.objects - 1)
        score_logits = _USUAL_SCORE_LOGIT + scores
        with torch.no_grad():
            of_objects = [families_of(kinds.softmax(1), axis=1), score_logits.sigmoid(), offsets, sides, views, strides.sigmoid()]
            summary = beside(nearest, surface_logits.softmax(1), scenery, object_logits.sigmoid() * beside(*of_objects))
        return Geometry(
            vanishing_point=torch.cat([_VANISHING_UNIT * aside, horizon], dim=1),
            lanes=lanes * lanes.new_tensor(_LANE_UNITS) - lanes.new_tensor([LANE_M / 2, 0, 0]),
            line_logits=line_logits,
            log_nearest=_USUAL_LOG_DISPARITY + nearest.clamp(max=3),
            log_scenery=_USUAL_LOG_DISPARITY + scenery.clamp(max=3),
            trust=torch.sigmoid(trust),
            surface_logits=surface_logits,
            score_logits=score_logits,
            boxes=torch.cat([cells + offsets * log_sides.detach().exp(), log_sides], dim=1),
            views=views,
            kind_logits=kinds,
            object_logits=object_logits,
            log_errors=_USUAL_LOG_ERROR + errors.clamp(-3, 3),
            stride_logits=strides,
            summary=summary.clamp(-_MAX_RECALLED, _MAX_RECALLED),
        )


def recalled(summary: Tensor, camera: Camera, is_first: Tensor, frame_height: float) -> Tensor:
    """Move the last `Geometry.summary` as if the camera kept its last speed and its last turn.

    Returns [N,NUM_RECALLED+1,h,w]. The last channel is 1, except where all are 0: in a first frame, and in what comes into view.
    """
    x, y = grids.positions(summary, frame_height)
    disparity = torch.maximum((_USUAL_LOG_DISPARITY + summary[:, 0]).exp(), y - camera.horizon)
    flow = camera._replace(pitch=0 * camera.pitch).flow(x, y, disparity) * summary.shape[3]
    is_known = (in_frame(flow) & ~grids.per_video(is_first, flow)).to(summary.dtype)
    return beside(grids.warped_features(summary, flow) * is_known, is_known)


def families_of(kinds: Tensor, axis: int = -1) -> Tensor:
    """Sum the shares of kinds along some axis to those of their families."""
    return (kinds.movedim(axis, -1) @ _members(kinds.device).to(kinds.dtype)).movedim(-1, axis)


@grids.constant
def _members(device: torch.device) -> Tensor:
    return torch.tensor([[float(kind.family == family) for family in Family] for kind in KINDS], device=device)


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
