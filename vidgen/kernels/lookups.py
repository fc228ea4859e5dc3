"""Rows of a table, chosen by the ids of label maps. The last row is for negative ids, which have no class."""

from __future__ import annotations

from torch import Tensor

from vidgen.kernels.compiler import Kernel, dense
from vidgen.kernels.language import Array, Span, Value, loop, require, rows_of, total, where, zeros


def row_of(table: Array, label: Value) -> Array:
    """The row for an id, which is always checked."""
    require(label < table.shape[0])
    return table.part(where(label < 0, table.shape[0] - 1, label))


def pooled(labels: Tensor, table: Tensor, side: int) -> Tensor:
    """Ids [N,T,H,W] and a table [classes+1,E] -> the mean row of each tile, [N,T*E,H/side,W/side]."""
    count, num_frames, height, width = labels.shape
    result = table.new_empty(count, height // side, width // side, num_frames, table.shape[1])
    _pool(dense(labels), dense(table), result, side=side, num_channels=table.shape[1])
    return result.flatten(3).permute(0, 3, 1, 2)


@Kernel
def _pool(labels: Array, table: Array, result: Array, *, side: int, num_channels: int) -> None:
    (width, num_frames), channels = result.shape[2:4], Span(0, num_channels)
    for n, y in rows_of(result, axis=1):
        for frame in loop(num_frames):
            for x in loop(width):
                sums = zeros(num_channels)
                for down in loop(side):
                    ids = labels.part(n, frame, side * y + down)
                    sums.value += total(row_of(table, ids[side * x + right])[channels] for right in range(side))
                result[n, y, x, frame, channels] = sums.value / side**2
