"""The blend with the past, as one kernel."""

from __future__ import annotations

import functools

import torch
from torch import Tensor

from vidgen.kernels import compiler
from vidgen.kernels.compiler import Kernel, dense, scratch
from vidgen.kernels.language import LANES, Array, lerp, loop, maximum, minimum, require_shape, rows_of, spans
from vidgen.networks import planes
from vidgen.networks.warps import warp_bicubic
from vidgen.vid2vid.generators.street_hd import decoder, grids
from vidgen.vid2vid.generators.street_hd.fast.pixels import Enlarger, neighbors


def blended(image: Tensor, previous: Tensor, flow: Tensor, mask: Tensor, trust: Tensor) -> Tensor:
    """Blend an image with its `decoder.past_of`, by a mask of any size."""
    if not compiler.suit(image, previous, mask) or mask.shape[3] > image.shape[3]:
        return planes.blend(image, decoder.past_of(image, previous, flow, trust), grids.resized(mask, image.shape[2:]))
    maps, result = torch.cat([mask, trust], dim=1).contiguous(), warp_bicubic(previous, flow)
    _blend(dense(image), maps, scratch(2, maps.shape[3] + LANES), result)
    return result


@Kernel
def _blend(image: Array, maps: Array, lines: Array, warped: Array) -> None:
    """`maps` has the mask and the trust. The result replaces the warped frame."""
    count, num_channels, height, width = warped.shape
    require_shape(image, count, num_channels, height, width)
    for n, row in rows_of(warped):
        enlarged = Enlarger(maps.part(n), lines, row, (height, width))
        rows = maximum(row - 1, 0), row, minimum(row + 1, height - 1)
        for span in spans(width):
            mask, trust = map(enlarged.at(span), (0, 1))
            for channel in loop(num_channels):
                around = [one for line in rows for one in neighbors(image.part(n, channel, line), span)]
                past = warped[n, channel, row, span]
                clamped = past.clamp(functools.reduce(minimum, around), functools.reduce(maximum, around))
                warped[n, channel, row, span] = lerp(lerp(clamped, past, trust), around[4], mask)
