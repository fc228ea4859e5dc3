"""The matrix product that kernels share: a few rows times a panel of columns, with all sums in registers."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from torch import Tensor
from torch.nn import functional as F

from vidgen.kernels.language import Array, Number, Span, Value, Variable, loop, maximum, minimum, value

ROWS, PANEL = 6, 16
"""Their sums take 12 of the 16 registers of AVX2."""
WHOLE_PANEL = Span(0, PANEL)
_AHEAD = 64 * PANEL


def rounded_up(count: int, multiple: int) -> int:
    """The next multiple."""
    return -(-count // multiple) * multiple


def panels(matrix: Tensor) -> Tensor:
    """[...,outputs,inputs] -> [...,panels,inputs,PANEL], filled up with zeros."""
    if missing := -matrix.shape[-2] % PANEL:
        matrix = F.pad(matrix, (0, 0, 0, missing))
    return matrix.unflatten(-2, (-1, PANEL)).transpose(-1, -2).contiguous()


def product(rows: Sequence[Array], panel: Array, start: Number = 0.0) -> list[Value]:
    """`start + row @ panel` for each row [inputs or more], with a panel [inputs,PANEL]."""
    sums = [Variable(value(start, lanes=PANEL)) for _ in rows]
    for place in loop(panel.shape[0]):
        panel.part(place).prefetch(_AHEAD)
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
    for panel in loop(matrix.shape[0]):
        for rows in groups(count):
            for row, sums in zip(rows, product([sources.part(row) for row in rows], matrix.part(panel)), strict=True):
                yield row, Span(panel * PANEL, PANEL), sums


def multiply(sources: Array, count: Value, matrix: Array, targets: Array) -> None:
    """Store that product."""
    for row, columns, sums in multiplied(sources, count, matrix):
        targets[row, columns] = sums


def leaky(x: Value, slope: Number) -> Value:
    """Leaky ReLU, for slopes of 0..1."""
    return maximum(x * slope, x)
