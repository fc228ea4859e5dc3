"""Decides where a kernel takes the place of torch."""

import os

import torch
from torch import Tensor, nn

from flow.warp import is_plain_inference

LEAST_VALUES = 20_000
"""torch is quick enough for smaller tensors."""


def is_wanted() -> bool:
    """Whether the user allows kernels. VIDGEN_KERNELS=0 leaves everything to torch."""
    return os.environ.get("VIDGEN_KERNELS") != "0"


def can_take(*tensors: Tensor) -> bool:
    """Whether a kernel may work on these tensors: float32 on a CPU, in inference, while torch records no operations."""
    is_plain = is_wanted() and is_plain_inference() and not torch.jit.is_tracing()  # type: ignore[attr-defined]
    return is_plain and all(
        type(each) in (Tensor, nn.Parameter) and each.is_cpu and each.dtype == torch.float32 for each in tensors
    )


def suit(first: Tensor, *others: Tensor) -> bool:
    """Whether a kernel `can_take` these tensors, and the first is large enough to gain from it."""
    return can_take(first, *others) and first.numel() >= LEAST_VALUES
