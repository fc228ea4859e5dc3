"""Carries the places on the ground from frame to frame, and paints markings and curbs on it.

The ground is a plane, so a few numbers place all of it: how far the car has come, and the course of the road as a parabola. They
move with the camera, and the course is slowly corrected toward the network's prediction. Textures and markings follow that course.
"""

from __future__ import annotations

import itertools
from typing import NamedTuple

import torch
from torch import Tensor

from vidgen.models.vid2vid.generators.street_hd.camera import Camera
from vidgen.models.vid2vid.generators.street_hd.catalog import CAMERA_HEIGHT_M, FOCAL_LENGTH, LANE_M, LINES, MIN_DISPARITY

PERIOD_M = 384.0
"""The textures of the ground and the dashes all repeat within this length."""
_CORRECTION_M = 12.0
"""A wrong course shrinks to 1 / e while the camera travels this far."""
_BEND_M = 50.0
"""Beyond this distance, the road is taken to be straight."""
LINE_M, DASH_M, DASH_PERIOD_M = 0.14, 3.0, 8.0
NUM_MARKINGS = len(LINES) + 1
"""The lane markings, and the crossings."""
CROSSING_M, CROSSING_PERIOD_M, ZEBRA_M = 4.0, 128.0, 0.5
EDGE_LINE_M = -0.42
"""Where a solid line runs along the edge of a road that has lanes."""
CURB_M = 0.11
CURB = ((-0.28, 0.93), (-0.05, 0.62), (0.0, 0.88), (0.0, 1.45), (0.16, 0.75), (0.19, 1.0))
"""The cross section of a curb: meters from the road's edge, and the brightness from there on. These are the gutter, its dirt, the
face, the top and its joint. A face of the height `CURB_M` shifts all that follow it."""
FACE = 2
MAX_ASIDE_M = 3.0
"""The face looks no wider than it does this far to the side, so that the whole curb stays within `EDGE_REACH_M`."""
EDGE_REACH_M, EDGE_FADE = 0.7, 10.0
"""The distance to the road's edge is known up to so many meters. The curb fades out within the reciprocal of the second number."""
_LOYALTY = 0.4
"""A marking counts as this much evidence for itself, so that it does not fade in and out."""
_FADE = 0.15
"""A marking fades in over this range of its probability."""


class Road(NamedTuple):
    """The state of the ground. Each number has the shape [N,1,1].

    Attributes:
        along_m, aside_m: the camera's place in the ground's textures.
        line_m: how far to the right the line on the left of the camera lies.
        angle, curvature: the road's direction in radians to the right, and its meters aside for each square meter ahead.
        lines: [N,NUM_MARKINGS,1,1], the probability of each marking.
    """

    along_m: Tensor
    aside_m: Tensor
    line_m: Tensor
    angle: Tensor
    curvature: Tensor
    lines: Tensor

    @property
    def opacities(self) -> Tensor:
        """Those of the markings, [N,NUM_MARKINGS]."""
        return ((self.lines.flatten(1) - 0.5) / _FADE + 0.5).clamp(0, 1)


class Rows(NamedTuple):
    """The ground in each row of a frame, [N,H,1] each. Places count from the camera, along the road and across it.

    Attributes:
        along_m, across_m: the place in the middle of the row.
        along_slope, across_slope: their change in meters for each frame width to the right.
        step_along_m, pixel_m: the meters that one pixel covers, along the road and across it.
        growth: the share by which a place lies further out one row higher.
    """

    along_m: Tensor
    across_m: Tensor
    along_slope: Tensor
    across_slope: Tensor
    step_along_m: Tensor
    pixel_m: Tensor
    growth: Tensor

    def at(self, x: Tensor) -> Ground:
        """Return the ground at some columns [W]."""
        along_m, across_m = torch.addcmul(self.along_m, self.along_slope, x), torch.addcmul(self.across_m, self.across_slope, x)
        return Ground(along_m, across_m, self.step_along_m, torch.maximum(self.pixel_m, across_m.abs() * self.growth))


class Ground(NamedTuple):
    """The meters along the road and across it from the camera that pixels show, and those that each covers; [N,H,W] or less."""

    along_m: Tensor
    across_m: Tensor
    step_along_m: Tensor
    step_across_m: Tensor


def observe(lanes: Tensor, line_logits: Tensor, start_m: Tensor) -> Road:
    """Return the road that the geometry network sees, with the camera at the place `start_m` [2]."""
    line_m, slope, curvature = lanes[..., None, None].unbind(1)
    along_m, aside_m = (torch.zeros_like(line_m) + meters for meters in start_m)
    return Road(along_m, aside_m, line_m, torch.atan(slope), curvature, torch.sigmoid(line_logits)[..., None, None])


def carry(before: Road, seen: Road, camera: Camera) -> Road:
    """Move the road of the previous frame with the camera, and correct it toward the one that is seen now."""
    way_m, rate = camera.way_m, (camera.way_m.abs() / _CORRECTION_M).clamp(max=1)
    angle = before.angle - camera.yaw / FOCAL_LENGTH + 2 * before.curvature * way_m
    drift = camera.aside / FOCAL_LENGTH - angle
    ahead_m, aside_m = way_m * torch.cos(drift), way_m * torch.sin(drift)
    return Road(
        along_m=(before.along_m + ahead_m) % PERIOD_M,
        aside_m=(before.aside_m + aside_m) % PERIOD_M,
        line_m=torch.lerp(before.line_m - aside_m, seen.line_m, rate),
        angle=torch.lerp(angle, seen.angle, rate),
        curvature=torch.lerp(before.curvature, seen.curvature, rate),
        lines=torch.lerp(before.lines, torch.lerp(seen.lines, before.lines.round(), _LOYALTY), rate[:, None]),
    )


def rows_of(y: Tensor, width: int, road: Road, camera: Camera) -> Rows:
    """Find what the rows y [H,1] of a frame of `width` pixels would show if they were ground."""
    disparity = (y - camera.horizon).clamp(min=MIN_DISPARITY)
    ahead_m, meters_per_width = FOCAL_LENGTH * CAMERA_HEIGHT_M / disparity, CAMERA_HEIGHT_M / disparity
    cos, sin = torch.cos(road.angle), torch.sin(road.angle)
    bend_m = road.curvature * ahead_m * ahead_m.clamp(max=_BEND_M)
    growth = 1 / (disparity * width)
    return Rows(
        along_m=ahead_m * cos,
        across_m=-ahead_m * sin - bend_m,
        along_slope=meters_per_width * sin,
        across_slope=meters_per_width * cos,
        step_along_m=ahead_m * growth,
        pixel_m=meters_per_width / width,
        growth=growth,
    )


def markings(ground: Ground, road: Road, edge_m: Tensor) -> Tensor:
    """Return the share of each pixel that dashed lines, edge lines and crossings cover, given its meters beyond the road's edge."""
    lanes = (ground.across_m - road.line_m) / LANE_M
    nearest = lanes.round().clamp(LINES[0], LINES[-1])
    of_lines, of_crossings = road.opacities[:, None].split([len(LINES), 1], dim=2)
    opacity = of_lines.expand(-1, lanes.shape[1], -1).gather(2, nearest.long() - LINES[0])
    along_m = ground.along_m + road.along_m
    on_line = _covered(LANE_M * (lanes - nearest), LINE_M, ground.step_across_m)
    dashes = opacity * on_line * _stripes(along_m, DASH_M, DASH_PERIOD_M, ground.step_along_m)

    edges = of_lines.amax(2, keepdim=True) * _covered(edge_m - EDGE_LINE_M, LINE_M, ground.step_across_m)
    is_crossing = of_crossings * _stripes(along_m, CROSSING_M, CROSSING_PERIOD_M, ground.step_along_m)
    zebra = _stripes(ground.across_m + road.aside_m, ZEBRA_M, 2 * ZEBRA_M, ground.step_across_m)
    return torch.lerp(torch.maximum(dashes * (edge_m < EDGE_LINE_M), edges), zebra * (edge_m < EDGE_LINE_M), is_crossing)


def curbs(ground: Ground, edge_m: Tensor) -> tuple[Tensor, Tensor]:
    """Return the factor on the light of each pixel, and whether it is near enough to the road's edge to show the road's stone."""
    face_m = ground.across_m.abs().clamp(max=MAX_ASIDE_M) * (CURB_M / CAMERA_HEIGHT_M)
    gain = torch.ones_like(edge_m)
    for number, ((_, before), (start_m, brightness)) in enumerate(itertools.pairwise([(0, 1.0), *CURB])):
        beyond_m = edge_m - start_m - (face_m if number > FACE else 0)
        gain = gain + (brightness - before) * (0.5 + beyond_m / ground.step_across_m).clamp(0, 1)
    is_stone = (edge_m > CURB[0][0]) & (edge_m < face_m + CURB[-1][0])
    return torch.lerp(torch.ones_like(gain), gain, (EDGE_FADE * (EDGE_REACH_M - edge_m.abs())).clamp(0, 1)), is_stone


def _stripes(place_m: Tensor, stripe_m: float, period_m: float, pixel_m: Tensor) -> Tensor:
    """Return the share of a pixel that stripes cover which repeat in the middle of each period."""
    sharp = _covered(place_m % period_m - period_m / 2, stripe_m, pixel_m)
    return torch.where(pixel_m < period_m - stripe_m, sharp, stripe_m / period_m)


def _covered(distance_m: Tensor, stripe_m: float, pixel_m: Tensor) -> Tensor:
    """Return the share of a pixel that a stripe covers, given the distance between their middles."""
    overlap_m = ((stripe_m + pixel_m) / 2 - distance_m.abs()).clamp(0.0, stripe_m)
    return (overlap_m / pixel_m).clamp(max=1)
