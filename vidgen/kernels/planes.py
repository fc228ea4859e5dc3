"""Operations on a few planes [N,C,H,W], for which torch needs many passes."""

from __future__ import annotations

from torch import Tensor
from torch.nn import functional as F

from vidgen.kernels.compiler import Kernel, dense
from vidgen.kernels.language import LANES, Array, Span, Value, loop, require_shape, rows_of, spans, total, zeros


def pooled(x: Tensor, side: int) -> Tensor:
    """`F.avg_pool2d(x, side)`, for results that are at least `LANES` wide."""
    _pool(dense(x), result := x.new_empty(*x.shape[:2], x.shape[2] // side, x.shape[3] // side), side=side)
    return result


@Kernel
def _pool(x: Array, result: Array, *, side: int) -> None:
    for n, y in rows_of(result):
        for channel in loop(result.shape[1]):
            for span in spans(result.shape[3]):
                columns = total(x[n, channel, side * y + down, Span(side * span.start, side * LANES)] for down in range(side))
                tiles = total(columns.pick(*range(right, columns.lanes, side)) for right in range(side))
                result[n, channel, y, span] = tiles / side**2


def normal_equations(moved: Tensor, now: Tensor, robustness: float) -> Tensor:
    """See `vidgen.networks.alignment._normal_equations`."""
    result = now.new_empty(len(now), 5, *now.shape[2:])
    _normal_equations(dense(F.pad(moved, (1, 1, 1, 1), mode="replicate")), dense(now), robustness, result)
    return result


@Kernel
def _normal_equations(padded: Array, now: Array, robustness: Value, result: Array) -> None:
    count, num_channels, height, width = now.shape
    require_shape(padded, count, num_channels, height + 2, width + 2)
    for n, y in rows_of(result):
        for span in spans(width):
            squares, *sums = (zeros() for _ in range(6))
            for channel in loop(num_channels):
                above, row, below = (padded.part(n, channel, y + down) for down in range(3))
                middle = span.shifted(1)
                dx, dy = (row[span.shifted(2)] - row[span]) / 2, (below[middle] - above[middle]) / 2
                difference = row[middle] - now[n, channel, y, span]
                squares.value += difference * difference
                for so_far, term in zip(sums, (dx * dx, dx * dy, dy * dy, dx * difference, dy * difference), strict=True):
                    so_far.value += term
            weight = 1 / (squares.value.sqrt() + robustness)
            for index, so_far in enumerate(sums):
                result[n, index, y, span] = so_far.value * weight
