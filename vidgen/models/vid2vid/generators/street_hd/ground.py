"""Carries the texture coordinates of the ground from frame to frame, and paints markings and curbs on it.

The ground is a plane, so a few numbers place all of it: how far the car has come, and the course of the road as a parabola. They
move with the camera, and the course is slowly corrected toward the network's prediction. Textures and markings follow that course.
"""

from typing import NamedTuple

import torch
from torch import Tensor

from vidgen.models.kernels.formulas import Values, clamp, jitable, maximum, minimum, remainder, rounded, where
from vidgen.models.vid2vid.generators.street_hd.camera import Camera
from vidgen.models.vid2vid.generators.street_hd.catalog import CAMERA_HEIGHT_M, FOCAL_LENGTH, LANE_M, LINES, MIN_DISPARITY

PERIOD_M = 384.0
"""The textures of the ground and the dashes all repeat within this length."""
_CORRECTION_M = 12.0
"""A wrong course shrinks to 1 / e while the camera travels this far."""
_BEND_M = 50.0
"""Beyond this distance, the road is taken to be straight."""
LINE_M, DASH_M, DASH_PERIOD_M = 0.14, 3.0, 8.0
_LINES = tuple(map(float, LINES))
NUM_MARKINGS = len(LINES)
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

    @property
    def paint(self) -> Paint:
        """What `markings` needs of it."""
        of_lines = self.opacities[:, None]
        return Paint(self.along_m, self.aside_m, self.line_m, of_lines.split(1, dim=2), of_lines.amax(2, keepdim=True))


class Paint(NamedTuple):
    """Where the markings of a `Road` lie, and the opacities of its `LINES` and its edge lines; [N,1,1] each."""

    along_m: Values
    aside_m: Values
    line_m: Values
    of_lines: tuple[Values, ...]
    of_edges: Values


class Rows(NamedTuple):
    """The ground in each row of a frame, [N,H,1] each. Places count from the camera, along the road and across it.

    Attributes:
        along_m, across_m: the place in the middle of the row.
        along_slope, across_slope: their change in meters for each frame width to the right.
        step_along_m, pixel_m: the meters that one pixel covers, along the road and across it.
        growth: the share by which a place lies further out one row higher.
    """

    along_m: Values
    across_m: Values
    along_slope: Values
    across_slope: Values
    step_along_m: Values
    pixel_m: Values
    growth: Values


class Ground(NamedTuple):
    """The meters along the road and across it from the camera that pixels show, and those that each covers; [N,H,W] or less."""

    along_m: Values
    across_m: Values
    step_along_m: Values
    step_across_m: Values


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
    growth = 1 / (disparity * width)
    return Rows(
        along_m=ahead_m * cos,
        across_m=-ahead_m * sin - _bend_m(road, ahead_m),
        along_slope=meters_per_width * sin,
        across_slope=meters_per_width * cos,
        step_along_m=ahead_m * growth,
        pixel_m=meters_per_width / width,
        growth=growth,
    )


def positions_of(along_m: Tensor, across_m: Tensor, road: Road, camera: Camera) -> tuple[Tensor, Tensor]:
    """Undo `rows_of` and `ground_at`: return the x and the y at which places ahead of the camera are seen."""
    cos, sin, ahead_m = torch.cos(road.angle), torch.sin(road.angle), along_m
    for _ in range(3):  # the bend depends on the distance
        straight_m = across_m + _bend_m(road, ahead_m)
        ahead_m = (along_m * cos - straight_m * sin).clamp(min=0.1)
    return FOCAL_LENGTH * (along_m * sin + straight_m * cos) / ahead_m, camera.horizon + FOCAL_LENGTH * CAMERA_HEIGHT_M / ahead_m


def _bend_m(road: Road, ahead_m: Tensor) -> Tensor:
    return road.curvature * ahead_m * ahead_m.clamp(max=_BEND_M)


@jitable
def ground_at(rows: Rows, x: Values) -> Ground:
    """Return the ground at some columns [W]."""
    along_m, across_m = rows.along_m + rows.along_slope * x, rows.across_m + rows.across_slope * x
    return Ground(along_m, across_m, rows.step_along_m, maximum(abs(across_m) * rows.growth, rows.pixel_m))


@jitable
def markings(ground: Ground, paint: Paint, edge_m: Values) -> Values:
    """Return the share of each pixel that dashed lines and edge lines cover, given its meters beyond the road's edge."""
    lanes = (ground.across_m - paint.line_m) / LANE_M
    nearest = clamp(rounded(lanes), _LINES[0], _LINES[-1])
    opacity = paint.of_lines[0]
    for number in range(1, len(_LINES)):
        opacity = where(nearest == _LINES[number], paint.of_lines[number], opacity)
    along_m = ground.along_m + paint.along_m
    on_line = _covered(LANE_M * (lanes - nearest), LINE_M, ground.step_across_m)
    dashes = opacity * on_line * _stripes(along_m, DASH_M, DASH_PERIOD_M, ground.step_along_m)

    edges = paint.of_edges * _covered(edge_m - EDGE_LINE_M, LINE_M, ground.step_across_m)
    return maximum(where(edge_m < EDGE_LINE_M, dashes, 0.0), edges)


@jitable
def curbs(ground: Ground, edge_m: Values) -> tuple[Values, Values]:
    """Return the factor on the light of each pixel, and whether it is near enough to the road's edge to show the road's stone."""
    face_m = minimum(abs(ground.across_m), MAX_ASIDE_M) * (CURB_M / CAMERA_HEIGHT_M)
    pixels_per_m, change, before = 1.0 / ground.step_across_m, 0.0, 1.0
    for number in range(len(CURB)):
        start_m, brightness = CURB[number]
        beyond_m = edge_m - start_m - (face_m if number > FACE else 0.0)
        change, before = change + (brightness - before) * clamp(0.5 + beyond_m * pixels_per_m, 0.0, 1.0), brightness
    is_stone = (edge_m > CURB[0][0]) & (edge_m < face_m + CURB[-1][0])
    return 1.0 + change * clamp(EDGE_FADE * (EDGE_REACH_M - abs(edge_m)), 0.0, 1.0), is_stone


@jitable
def _stripes(place_m: Values, stripe_m: float, period_m: float, pixel_m: Values) -> Values:
    """Return the share of a pixel that stripes cover which repeat in the middle of each period."""
    sharp = _covered(remainder(place_m, period_m) - period_m / 2.0, stripe_m, pixel_m)
    return where(pixel_m < period_m - stripe_m, sharp, stripe_m / period_m)


@jitable
def _covered(distance_m: Values, stripe_m: float, pixel_m: Values) -> Values:
    """Return the share of a pixel that a stripe covers, given the distance between their middles."""
    overlap_m = clamp((stripe_m + pixel_m) / 2.0 - abs(distance_m), 0.0, stripe_m)
    return minimum(overlap_m / pixel_m, 1.0)
