"""The camera's motion between two label maps, and how it moves the picture.

A step forward moves a position p of disparity d away from the vanishing point v, and a turn then shifts the whole picture:

    previous p = p - speed * d / (1 + speed * d) * (p - v) + turn(p)

A road has one label, so nothing on it shows how it moves. `fit_motion` therefore finds the speed, the yaw and the pitch that align
the outlines of both maps, by Gauss-Newton steps from coarse to fine. The geometry network says how far each outline can be trusted,
and learns that through the last step.

Source: learned weights in a least-squares layer: Tang and Tan, "BA-Net: Dense Bundle Adjustment Networks", ICLR 2019.
"""

from collections.abc import Callable
from typing import NamedTuple

import torch
from torch import Tensor
from torch.nn import functional as F

from flow.warp import in_frame, is_plain_inference
from vidgen.models.kernels.formulas import Values, jitable, maximum
from vidgen.models.networks import planes
from vidgen.models.networks.warps import warp_bilinear
from vidgen.models.vid2vid.generators.street_hd import grids
from vidgen.models.vid2vid.generators.street_hd.catalog import CAMERA_HEIGHT_M, FOCAL_LENGTH, NUM_CLASSES, Group, Surface

_OUTLINES = (
    (Surface.SKY,),
    (Surface.FOLIAGE,),
    (Surface.FENCE, Surface.WALL, Surface.TERRAIN),
    (Surface.ROAD, Surface.HOOD),
    (Surface.PAVEMENT,),
    (Surface.POLE, Surface.PAINT, Group.SIGN, Group.LIGHT),
    (Group.CAR, Group.TRUCK, Group.BUS),
    (Group.PERSON, Group.CYCLE),
)
"""The classes in each channel of `outlines`. Houses are what is left."""
NUM_OUTLINE_CHANNELS = len(_OUTLINES)
_STRIDES = (4, 4, 2, 2, 1, 1)
"""The cells that each Gauss-Newton step joins. Coarse outlines find each other from farther away."""
_DAMPING = (2e-3, 1.0, 10.0)
"""The precision with which speed, yaw and pitch are held where the maps have no outlines."""
_SQUARED_FOCAL_LENGTH = FOCAL_LENGTH**2
_MAX_SPEED = 3.0
MIN_GROWTH = 0.5
"""These two keep the flow finite for unrelated maps, such as those on both sides of a cut."""


class Camera(NamedTuple):
    """The cameras of N videos in one frame. Each number has the shape [N,1,1].

    Attributes:
        aside, horizon: the vanishing point.
        speed: the way since the previous frame, over the focal length and the camera's height.
        yaw, pitch: the shifts toward the previous frame that its turn causes in the middle of the picture.
    """

    aside: Tensor
    horizon: Tensor
    speed: Tensor
    yaw: Tensor
    pitch: Tensor

    @classmethod
    def of(cls, vanishing_point: Tensor, motion: Tensor) -> Camera:
        """Join a vanishing point [N,2] with a speed, a yaw and a pitch [N,3]."""
        return cls(*torch.cat([vanishing_point, motion], dim=1)[..., None, None].unbind(1))

    @property
    def way_m(self) -> Tensor:
        """The meters since the previous frame; negative in reverse."""
        return self.speed * FOCAL_LENGTH * CAMERA_HEIGHT_M

    def flow(self, x: Tensor, y: Tensor, disparity: Tensor) -> Tensor:
        """Return the way [N,2,h,w] from some positions to where they were, given their disparities [N,h,w]."""
        by_speed, by_yaw, by_pitch = self.basis(x, y, disparity).unbind(1)
        return self.speed[:, None] * by_speed + self.yaw[:, None] * by_yaw + self.pitch[:, None] * by_pitch

    def basis(self, x: Tensor, y: Tensor, disparity: Tensor) -> Tensor:
        """Return the flows of a unit of speed, of yaw and of pitch near the present speed; [N,3,2,h,w]."""
        units = flows_of_units(self._replace(speed=self.speed.detach()), x, y, disparity)
        return torch.stack(units, dim=1).unflatten(1, (3, 2))


@jitable
def flows_of_units(camera: Camera, x: Values, y: Values, disparity: Values) -> tuple[Values, ...]:
    """Return the six maps of `Camera.basis`."""
    nearing = disparity / maximum(1.0 + camera.speed * disparity, MIN_GROWTH)
    zero, tangent = 0.0 * nearing, x / FOCAL_LENGTH
    by_yaw = zero + 1.0 + tangent * tangent, zero + x * (y - camera.horizon) / _SQUARED_FOCAL_LENGTH
    return nearing * (camera.aside - x), nearing * (camera.horizon - y), by_yaw[0], by_yaw[1], zero, zero + 1.0


class Fit(NamedTuple):
    """The result of `fit_motion`.

    Attributes:
        motion: [N,3], the speed, the yaw and the pitch.
        precision: [N], how firmly these maps and the earlier ones have fixed the speed.
        mismatch: [N], the share of the frame in which the aligned maps still differ.
    """

    motion: Tensor
    precision: Tensor
    mismatch: Tensor


def outlines(shares: Tensor) -> Tensor:
    """Reduce `grids.class_shares` of cells to the few channels by which maps are aligned; [N,NUM_OUTLINE_CHANNELS,h,w]."""
    return (shares.permute(0, 2, 3, 1) @ _members(shares.device)).permute(0, 3, 1, 2).contiguous()


@grids.constant
def _members(device: torch.device) -> Tensor:
    return torch.tensor([[float(label in channel) for channel in _OUTLINES] for label in range(NUM_CLASSES)], device=device)


def fit_motion(
    before: Tensor,
    now: Tensor,
    disparity: Tensor,
    trust: Tensor,
    expected: Camera,
    precision: Tensor,
    frame_height: float,
    linearize: Callable[[Tensor, Camera, float], tuple[Tensor, Tensor, Tensor]] | None = None,
) -> Fit:
    """Find the motion that aligns the `outlines` of two frames.

    Args:
        disparity, trust: of the second frame, [N,1,h,w].
        expected: its vanishing point, and the motion to start from. The result stays near that speed with some `precision` [N].
        linearize: takes the place of `normal_equations`.
    """
    camera, start = expected, torch.cat(expected[2:], dim=1)
    prior = torch.diag_embed(now.new_tensor(_DAMPING) + precision[:, None] * now.new_tensor([1.0, 0.0, 0.0]))
    maps = torch.cat([before, now, disparity, trust], dim=1).contiguous()
    levels = {stride: planes.shrink(maps, stride) if stride > 1 else maps for stride in set(_STRIDES)}
    for number, stride in enumerate(_STRIDES, start=1):
        level = levels[stride] if number == len(_STRIDES) else levels[stride].detach()
        matrix, right_side, mismatch = (linearize or normal_equations)(level, camera, frame_height)
        present = torch.cat(camera[2:], dim=1).detach()
        motion = _solve(stride**2 * matrix + prior, stride**2 * (matrix @ present + right_side) + prior @ start)
        motion = motion.clamp(-_MAX_SPEED, _MAX_SPEED)
        camera = Camera(expected.aside, expected.horizon, *motion[..., None, None].unbind(1))

    # What a turn could explain as well does not fix the speed.
    matrix = (matrix + prior).detach()
    return Fit(motion, matrix[:, 0, 0] - matrix[:, 0, 1] ** 2 / matrix[:, 1, 1] - _DAMPING[0], mismatch)


def normal_equations(level: Tensor, camera: Camera, frame_height: float) -> tuple[Tensor, Tensor, Tensor]:
    """Linearize the difference of two maps around a camera; returns the matrix [N,3,3], its right side [N,3,1] and the mismatch."""
    before, now, disparity, trust = level.split([NUM_OUTLINE_CHANNELS, NUM_OUTLINE_CHANNELS, 1, 1], dim=1)
    height, width = now.shape[-2:]
    cells_per_width = now.new_tensor([width, height / frame_height]).view(2, 1, 1)
    basis = camera.basis(*grids.positions(now, frame_height), disparity[:, 0]) * cells_per_width
    flow = (basis.detach() * torch.cat(camera[2:], dim=1).detach()[..., None, None]).sum(1)
    moved, is_inside = warp_bilinear(before.detach(), flow), in_frame(flow)

    padded = F.pad((moved + now.detach()) / 4, (1, 1, 1, 1), mode="replicate")
    across, down = padded[..., 1:-1, 2:] - padded[..., 1:-1, :-2], padded[..., 2:, 1:-1] - padded[..., :-2, 1:-1]
    difference = (now.detach() - moved) * is_inside
    pairs = (across, across), (across, down), (down, down), (across, difference), (down, difference)
    xx, xy, yy, x, y = ((first * second).sum(1, keepdim=True) for first, second in pairs)

    along_x, along_y = basis.unbind(2)
    responses = torch.stack([xx * along_x + xy * along_y, xy * along_x + yy * along_y], dim=2)
    weighted = ((trust * is_inside)[:, None] * basis).flatten(2)
    matrix = weighted @ responses.flatten(2).transpose(1, 2)
    return matrix, weighted @ torch.cat([x, y], dim=1).flatten(1)[..., None], difference.abs().amax(1).mean((1, 2))


def _solve(matrix: Tensor, right_side: Tensor) -> Tensor:
    """Solve three damped normal equations by Gauss-Jordan elimination, since ONNX has no solver; [N,3]."""
    if is_plain_inference() and matrix.is_cpu:
        return torch.linalg.solve_ex(matrix, right_side).result[..., 0]
    rows = list(torch.cat([matrix, right_side], dim=2).unbind(1))
    for index in range(len(rows)):
        pivot = rows[index] / rows[index][:, index, None].clamp(min=min(_DAMPING))
        rows = [row - row[:, index, None] * pivot for row in rows]
        rows[index] = pivot
    return torch.stack(rows, dim=1)[..., -1]
