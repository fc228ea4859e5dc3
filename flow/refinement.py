"""Makes a flow exact to a fraction of a pixel, in operations that an exported graph can hold.

Source: Lucas and Kanade, "An Iterative Image Registration Technique with an Application to Stereo Vision", IJCAI 1981.
"""

import torch
from torch import Tensor
from torch.nn import functional as F

from flow.warp import warp

CELL_PIXELS = 4
"""Corrections are found for cells of this side, each from the 3x3 cells around it."""
_NUM_ITERATIONS = 2
_DAMPING = 1e-3
"""Added to the squared gradients, so that flat areas keep their flow."""


def refine(first: Tensor, second: Tensor, flow: Tensor) -> Tensor:
    """Correct a flow by up to a pixel in each iteration, so that the warped second image matches the first.

    Args:
        first, second: gray images [N,1,H,W] with a deviation of about 0.5. The sides are multiples of `CELL_PIXELS`.
        flow: [N,2,H,W], pixels, from the first image into the second.
    """
    padded = F.pad(first, (1, 1, 1, 1), mode="replicate")
    across = (padded[..., 1:-1, 2:] - padded[..., 1:-1, :-2]) / 2
    down = (padded[..., 2:, 1:-1] - padded[..., :-2, 1:-1]) / 2
    xx, xy, yy = _window_mean(across * across) + _DAMPING, _window_mean(across * down), _window_mean(down * down) + _DAMPING
    determinant = xx * yy - xy * xy
    for _ in range(_NUM_ITERATIONS):
        error = first - warp(second, flow)
        x, y = _window_mean(across * error), _window_mean(down * error)
        correction = torch.cat([yy * x - xy * y, xx * y - xy * x], dim=1) / determinant
        flow = flow + F.interpolate(correction.clamp(-1, 1), scale_factor=float(CELL_PIXELS), mode="bilinear")
    return flow


def _window_mean(values: Tensor) -> Tensor:
    return F.avg_pool2d(F.avg_pool2d(values, CELL_PIXELS), 3, stride=1, padding=1)
