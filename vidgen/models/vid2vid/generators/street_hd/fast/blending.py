"""The blend with the past, as one kernel."""

from __future__ import annotations

import functools

from torch import Tensor

from vidgen.models.kernels import compiler
from vidgen.models.kernels.compiler import Kernel, dense, scratch
from vidgen.models.kernels.language import LANES, Array, lerp, loop, maximum, minimum, require_shape, rows_of, spans
from vidgen.models.networks import planes
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.vid2vid.generators.street_hd import decoder, grids
from vidgen.models.vid2vid.generators.street_hd.fast.pixels import Enlarger, neighbors


def blended(image: Tensor, previous: Tensor, flow: Tensor, mask: Tensor) -> Tensor:
    """Blend an image with its `decoder.past_of`, by a mask of any size."""
    if not compiler.suit(image, previous, mask) or mask.shape[3] > image.shape[3]:
        return planes.blend(image, decoder.past_of(image, previous, flow), grids.resized(mask, image.shape[2:]))
    result = warp_bicubic(previous, flow)
    _blend(dense(image), dense(mask), scratch(1, mask.shape[3] + LANES), result)
    return result


@Kernel
def _blend(image: Array, masks: Array, lines: Array, warped: Array) -> None:
    """The result replaces the warped frame."""
    count, num_channels, height, width = warped.shape
    require_shape(image, count, num_channels, height, width)
    for n, row in rows_of(warped):
        enlarged = Enlarger(masks.part(n), lines, row, (height, width))
        rows = maximum(row - 1, 0), row, minimum(row + 1, height - 1)
        for span in spans(width):
            mask = enlarged.at(span)(0)
            for channel in loop(num_channels):
                around = [one for line in rows for one in neighbors(image.part(n, channel, line), span)]
                past = warped[n, channel, row, span]
                clamped = past.clamp(functools.reduce(minimum, around), functools.reduce(maximum, around))
                warped[n, channel, row, span] = lerp(clamped, around[4], mask)
