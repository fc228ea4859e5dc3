"""Matrix products with fixed weights, by the library that is faster on this processor.

On Intel's processors, that is MKL. On others MKL takes slow paths, and a 1x1 convolution of oneDNN does the same work sooner.
"""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import NamedTuple

import torch
from torch import Tensor

from vidgen import processors
from vidgen.networks import onednn


@functools.cache
def prefers_mkl() -> bool:
    """Whether MKL multiplies matrices faster than oneDNN."""
    return processors.facts().get("vendor_id") == "GenuineIntel"


class Grouped(NamedTuple):
    """Products of rows that each have a part for every matrix.

    Attributes:
        multiply: [rows * groups,in_channels], row by row -> [rows * groups,out_channels].
        steps: in the result, the distance from one row to the next, and from one group to the next.
    """

    multiply: Callable[[Tensor], Tensor]
    steps: tuple[int, int]


def grouped(matrices: Tensor, offsets: Tensor | None, num_rows: int) -> Grouped:
    """Products with `matrices` [groups,out_channels,in_channels], plus `offsets` [groups,out_channels]."""
    num_groups, outputs, inputs = matrices.shape
    if prefers_mkl():
        weights = matrices.transpose(1, 2).contiguous()
        product = torch.bmm if offsets is None else functools.partial(torch.baddbmm, offsets[:, None])
        shape = (num_rows, num_groups, inputs)
        return Grouped(lambda parts: product(parts.view(shape).transpose(0, 1), weights).flatten(0, 1), (1, num_rows))
    bias = None if offsets is None else offsets.flatten()
    convolve = onednn.packed(matrices.view(-1, inputs, 1, 1), bias, (1, num_rows), groups=num_groups)
    return Grouped(lambda parts: convolve(parts.view(1, num_rows, -1)).reshape(-1, outputs), (num_groups, 1))
