"""The matrix product that kernels share: a few rows times a panel of columns, with all sums in registers."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from torch import Tensor
from torch.nn import functional as F

from vidgen.kernels.compiler import Kernel, dense
from vidgen.kernels.language import (
    LANES,
    Array,
    Number,
    Span,
    Value,
    Variable,
    loop,
    maximum,
    minimum,
    require,
    require_shape,
    shared,
    value,
    zeros,
)

ROWS, PANEL = 6, 16
"""Their sums take 12 of the 16 registers of AVX2."""
WHOLE_PANEL = Span(0, PANEL)
_PIECE, _STRETCH = 8 * LANES, 128 * LANES


def rounded_up(count: int, multiple: int) -> int:
    """The next multiple."""
    return -(-count // multiple) * multiple


def panels(matrix: Tensor) -> Tensor:
    """[...,outputs,inputs] -> [...,panels,inputs,PANEL], filled up with zeros."""
    if missing := -matrix.shape[-2] % PANEL:
        matrix = F.pad(matrix, (0, 0, 0, missing))
    return matrix.unflatten(-2, (-1, PANEL)).transpose(-1, -2).contiguous()


def product(rows: Sequence[Array], panel: Array, start: Number = 0.0, ahead: tuple[Value, Value] | None = None) -> list[Value]:
    """`start + row @ panel` for each row [inputs or more], with a panel [inputs,PANEL].

    Args:
        ahead: where to start prefetching, counted from the panel, and how far to advance for each input.
    """
    sums = [Variable(value(start, lanes=PANEL)) for _ in rows]
    for place in loop(panel.shape[0]):
        if ahead:
            panel.prefetch(ahead[0] + place * ahead[1])
        weights = panel[place, WHOLE_PANEL]
        for row, so_far in zip(rows, sums, strict=True):
            so_far.value += weights * row[place]
    return [so_far.value for so_far in sums]


def groups(count: Value) -> Iterator[list[Value]]:
    """A loop over indices, `ROWS` at a time. The last one is repeated to fill its group."""
    for first in loop(count, step=ROWS):
        yield [minimum(first + row, count - 1) for row in range(ROWS)]


def multiplied(sources: Array, count: Value, matrix: Array) -> Iterator[tuple[Value, Span, Value]]:
    """A loop over the pieces of `sources[:count] @ matrix`, for a matrix in `panels`: row, columns and values."""
    pace = (PANEL - 1) // maximum(1, (count + ROWS - 1) // ROWS) + 1  # the next panel arrives evenly while this one is used
    for panel in loop(matrix.shape[0]):
        for rows in groups(count):
            ahead = matrix.shape[1] * (PANEL + rows[0] // ROWS * pace), pace
            for row, sums in zip(rows, product([sources.part(row) for row in rows], matrix.part(panel), ahead=ahead), strict=True):
                yield row, Span(panel * PANEL, PANEL), sums


def multiply(sources: Array, count: Value, matrix: Array, targets: Array) -> None:
    """Store that product."""
    for row, columns, sums in multiplied(sources, count, matrix):
        targets[row, columns] = sums


def mixed(amounts: Tensor, rows: Tensor) -> Tensor:
    """`amounts @ rows` for a few long rows, for which torch takes several times as long."""
    _mix(dense(amounts), dense(rows), result := rows.new_empty(len(amounts), rows.shape[1]))
    return result


@Kernel
def _mix(amounts: Array, rows: Array, result: Array) -> None:
    length = result.shape[1]
    require_shape(rows, amounts.shape[1], length)
    require(length >= _PIECE)
    for stretch in shared((length + _STRETCH - 1) // _STRETCH):
        for target in loop(result.shape[0]):
            for start in loop(minimum(length, (stretch + 1) * _STRETCH), start=stretch * _STRETCH, step=_PIECE):
                piece, sums = Span(minimum(start, length - _PIECE), _PIECE), zeros(_PIECE)
                for source in loop(rows.shape[0]):
                    sums.value += rows[source, piece] * amounts[target, source]
                result[target, piece] = sums.value


def leaky(x: Value, slope: Number) -> Value:
    """Leaky ReLU, for slopes of 0..1."""
    return maximum(x * slope, x)
