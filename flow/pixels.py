"""Conversion between uint8 0..255 and float -1..1."""

import torch
from torch import Tensor

_HALF_RANGE = 127.5


def normalize(pixels: Tensor) -> Tensor:
    """uint8 0..255 of any shape to float32 -1..1."""
    return pixels.float() / _HALF_RANGE - 1


def is_finite(values: Tensor) -> bool:
    """Whether a tensor has neither NaN nor infinity. Its extremes tell, which is faster than a test of every value."""
    return not values.numel() or bool(torch.stack(torch.aminmax(values)).isfinite().all())


def quantize(images: Tensor) -> Tensor:
    """Float -1..1 of any shape to the nearest uint8 0..255; values outside the range are clipped."""
    return ((images + 1) * _HALF_RANGE).round_().clamp_(0, 255).to(torch.uint8)
