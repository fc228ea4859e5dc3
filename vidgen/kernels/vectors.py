"""Lengths of the feature vectors of [N,C,H,W], best stored as channels_last. C is a multiple of `LANES`."""

from __future__ import annotations

from torch import Tensor

from vidgen.kernels import compiler
from vidgen.kernels.compiler import Kernel, dense
from vidgen.kernels.language import LANES, Array, Span, Value, loop, require, require_shape, shared, spans, zeros


def suit(*features: Tensor) -> bool:
    """Whether to use a kernel that takes the channels of these in whole vectors."""
    return compiler.suit(*features) and all(x.shape[1] % LANES == 0 for x in features)


def unit(features: Tensor, eps: float) -> Tensor:
    """Each vector divided by the root of its squared length plus `eps`."""
    rows = _rows(features)
    _unit(rows, eps, result := rows.new_empty(rows.shape))
    return result.unflatten(0, (len(features), -1)).permute(0, 3, 1, 2)


def squared_distances(first: Tensor, second: Tensor) -> Tensor:
    """Between the vectors at each position, [N*H,W]."""
    rows = _rows(first)
    _squared_distances(rows, _rows(second), result := rows.new_empty(rows.shape[:2]))
    return result


def _rows(features: Tensor) -> Tensor:
    return dense(features.permute(0, 2, 3, 1).flatten(0, 1))


def _squared_length(vector: Array, minus: Array | None = None) -> Value:
    require((vector.shape[0] % LANES).equals(0))
    squares = zeros()
    for start in loop(vector.shape[0], step=LANES):
        part = vector[Span(start)] if minus is None else vector[Span(start)] - minus[Span(start)]
        squares.value += part * part
    return squares.value.sum()


@Kernel
def _unit(rows: Array, eps: Value, result: Array) -> None:
    for y in shared(rows.shape[0]):
        for x in loop(rows.shape[1]):
            length = (_squared_length(rows.part(y, x)) + eps).sqrt()
            for channels in spans(rows.shape[2]):
                result[y, x, channels] = rows[y, x, channels] / length


@Kernel
def _squared_distances(first: Array, second: Array, result: Array) -> None:
    require_shape(second, *first.shape)
    for y in shared(first.shape[0]):
        for x in loop(first.shape[1]):
            result[y, x] = _squared_length(first.part(y, x), second.part(y, x))
