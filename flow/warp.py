"""Operations on flow fields: backward warping, occlusion, resizing, padding and composition.

Everywhere: flow is float [N,2,H,W], pixels at its own resolution, (dx, dy), from the grid of a first image into a second.
"""

import math

import torch
from torch import Tensor
from torch.nn import functional as F

from flow.consistency import Tolerance

FORWARD_BACKWARD_RELATIVE = Tolerance().relative
FORWARD_BACKWARD_ABSOLUTE = Tolerance().squared_pixels
MOTION_BOUNDARY_RELATIVE = 0.01
MOTION_BOUNDARY_ABSOLUTE = 0.002
MOST_BANDS = 8


def warp(image: Tensor, flow: Tensor) -> Tensor:
    """Sample `image` along `flow`: result(p) = image(p + flow(p)), bilinear, clamped to the border. Differentiable in both.

    Args:
        image: float [N,C,H,W].
        flow: [N,2,H,W], pixels, (dx, dy). Coordinates are computed in float32 (float64 for a float64 image) even under autocast: in
            bfloat16 they would be off by half a pixel at x = 200.

    Returns:
        [N,C,H,W] in the dtype of `image`; NaN where the flow is NaN or infinite.
    """
    precision = torch.float64 if image.dtype == torch.float64 else torch.float32
    flow = flow.to(precision)
    # grid_sample hides NaN in the forward pass and reads out of bounds in the backward pass, so NaN is handled separately.
    warped = sample(image.to(precision), _grid(flow), "bilinear")
    across, down = (flow - flow).detach().split(1, dim=1)
    return (warped + (across + down)).to(image.dtype)


def sample(image: Tensor, grid: Tensor, mode: str) -> Tensor:
    """`grid_sample` at a `sampling_grid`, clamped to the border.

    On a CPU, torch gives each image of a batch to one thread. So in inference, bands of a single image form a batch.
    """
    num_bands = 1
    if is_plain_inference() and image.is_cpu and len(image) == 1:
        num_bands = math.gcd(grid.shape[1], MOST_BANDS) if torch.get_num_threads() > 1 else 1
    if num_bands == 1:
        return F.grid_sample(image, grid, mode, "border", align_corners=True)
    bands = sample(image.expand(num_bands, -1, -1, -1), grid[0].unflatten(0, (num_bands, -1)), mode)
    return bands.transpose(0, 1).flatten(1, 2)[None].contiguous()


def is_plain_inference() -> bool:
    """Whether a faster operation may round differently: not in training, which resumes bit for bit, and not for a compiler."""
    return not torch.compiler.is_compiling() and torch.is_inference_mode_enabled()


def bounded(grid: Tensor) -> Tensor:
    """A grid that is safe to sample at: within -2..2, with 0 for NaN."""
    if torch.compiler.is_exporting():  # nan_to_num becomes ten operations in a graph
        return torch.where(grid.isnan(), 0.0, grid).clamp(-2, 2)
    return grid.nan_to_num().clamp(-2, 2)


def sampling_grid(flow: Tensor) -> Tensor:
    """Sampling positions, float32 [N,H,W,2] in the units of `grid_sample` with aligned corners; finite, and at most one frame size
    outside."""
    return _grid(flow.float())


def in_frame(flow: Tensor) -> Tensor:
    """Mask of the pixels with p + flow(p) inside the second image (up to half a pixel beyond its outer pixels); bool [N,1,H,W]."""
    height, width = flow.shape[-2:]
    x, y = _targets(flow)
    inside = (x.clamp(-0.5, width - 0.5) == x) & (y.clamp(-0.5, height - 0.5) == y)
    return inside[:, None]


def motion_boundaries(flow: Tensor) -> Tensor:
    """Mask of motion boundaries, where flow is unreliable; bool [N,1,H,W].

    Source: Ruder et al., "Artistic Style Transfer for Videos", 2016: |grad u|^2 + |grad v|^2 > 0.01 |w|^2 + 0.002,
    forward differences.
    """
    right = F.pad(flow[..., 1:] - flow[..., :-1], (0, 1))
    down = F.pad(flow[..., 1:, :] - flow[..., :-1, :], (0, 0, 0, 1))
    variation = _squared_length(right) + _squared_length(down)
    return variation > MOTION_BOUNDARY_RELATIVE * _squared_length(flow) + MOTION_BOUNDARY_ABSOLUTE


def inconsistency(forward: Tensor, backward: Tensor, tolerance: Tolerance) -> Tensor:
    """`Tolerance.inconsistency` of flows in both directions; [N,1,H,W], on the grid of `forward`."""
    return tolerance.inconsistency(forward.split(1, dim=1), warp(backward, forward).split(1, dim=1))


def forward_backward_occlusion(
    forward: Tensor,
    backward: Tensor,
    *,
    reference_height: int | None = None,
    with_motion_boundaries: bool = False,
    with_out_of_frame: bool = True,
) -> Tensor:
    """Mask of the pixels of the first image that are occluded in the second; bool [N,1,H,W], on the grid of `forward`.

    Source: Sundaram, Brox, Keutzer, "Dense Point Trajectories by GPU-accelerated Large Displacement Optical Flow", ECCV 2010:
    occluded where |f + b'|^2 > 0.01 (|f|^2 + |b'|^2) + 0.5, with b' the backward flow sampled along f.

    Args:
        forward: flow of the first image into the second, [N,2,H,W].
        backward: flow of the second image into the first, [N,2,H,W].
        reference_height: the height for which 0.5 square pixels is valid (436 in the paper's data). The constant is scaled to the
            height of `forward`, so that the mask does not depend on the size of the video. None keeps 0.5.
        with_motion_boundaries: also reject `motion_boundaries(forward)`, as in the evaluation by Lai et al. (ECCV 2018).
        with_out_of_frame: also reject pixels that leave the frame; the border clamp of `warp` would otherwise accept them.
    """
    absolute = FORWARD_BACKWARD_ABSOLUTE
    if reference_height is not None:
        absolute *= (forward.shape[-2] / reference_height) ** 2
    occluded = inconsistency(forward, backward, Tolerance(absolute, FORWARD_BACKWARD_RELATIVE)) > 1
    if with_motion_boundaries:
        occluded = occluded | motion_boundaries(forward)
    if with_out_of_frame:
        occluded = occluded | ~in_frame(forward)
    return occluded


def resize_flow(flow: Tensor, size: tuple[int, int]) -> Tensor:
    """The same motion on a grid of `size` = (height, width): resampled, dx scaled by the width ratio and dy by the height ratio.

    Averages areas when shrinking (antialias) and interpolates bilinearly when enlarging. Differentiable.
    """
    height, width = flow.shape[-2:]
    if (height, width) == tuple(size):
        return flow
    resized = F.interpolate(flow, size=size, mode="bilinear", align_corners=False, antialias=size[0] < height or size[1] < width)
    scale = torch.tensor([size[1] / width, size[0] / height], device=flow.device, dtype=flow.dtype)
    return resized * scale[:, None, None]


def compose(first: Tensor, second: Tensor) -> Tensor:
    """Flow of image 0 into image 2, from `first` (0 into 1) and `second` (1 into 2): p -> first(p) + second(p + first(p))."""
    return first + warp(second, first)


def pad_images(images: Tensor, multiple: int, min_size: int) -> Tensor:
    """Repeat the right and lower border until height and width are multiples of `multiple` and at least `min_size`."""
    height, width = (max(-(-size // multiple) * multiple, min_size) for size in images.shape[-2:])
    return F.pad(images, (0, width - images.shape[-1], 0, height - images.shape[-2]), mode="replicate")


def _targets(flow: Tensor) -> tuple[Tensor, Tensor]:
    """x and y of p + flow(p), each [N,H,W]."""
    height, width = flow.shape[-2:]
    x = torch.arange(width, device=flow.device, dtype=flow.dtype) + flow[:, 0]
    y = torch.arange(height, device=flow.device, dtype=flow.dtype)[:, None] + flow[:, 1]
    return x, y


def _grid(flow: Tensor) -> Tensor:
    """See `sampling_grid`. It is stored as planes, which are faster to write than pairs."""
    height, width = flow.shape[-2:]
    if not is_plain_inference():
        x, y = _targets(flow)
        return bounded(torch.stack([2 * x / max(width - 1, 1) - 1, 2 * y / max(height - 1, 1) - 1], dim=1)).permute(0, 2, 3, 1)
    grid = flow.new_empty(flow.shape)  # the same bits without temporaries
    for axis, (length, shape) in enumerate(((width, (-1,)), (height, (-1, 1)))):
        places = torch.arange(length, device=flow.device, dtype=flow.dtype).view(shape)
        torch.add(places, flow[:, axis], out=grid[:, axis]).div_(max(length - 1, 1) / 2)
    return grid.sub_(1).nan_to_num_().clamp_(-2, 2).permute(0, 2, 3, 1)


def _squared_length(flow: Tensor) -> Tensor:
    return flow.square().sum(dim=1, keepdim=True)
