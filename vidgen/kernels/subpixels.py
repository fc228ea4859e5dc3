"""The first layer of a lean tail, which reads four pixels per place. Neither embedded labels nor doubled features are stored."""

from __future__ import annotations

import itertools

import torch
from torch import Tensor

from vidgen.kernels.compiler import Kernel, dense
from vidgen.kernels.language import Array, Span, Value, Variable, loop, require_shape, rows_of, total, unrolled
from vidgen.kernels.lookups import row_of
from vidgen.kernels.products import leaky

_CORNERS = tuple(itertools.product(range(2), repeat=2))


def read(features: Tensor, labels: Tensor, table: Tensor, planes: Tensor, weight: Tensor, bias: Tensor, slope: float) -> Tensor:
    """`leaky_relu(features + layer(cat([table[labels], planes])))` for a 2x2 layer with a stride of 2.

    Args:
        features: [N,outputs,h,w]; or half as large, to be doubled bilinearly.
        labels, table: [N,2h,2w] and [classes+1,E]; see `vidgen.kernels.lookups`.
        planes: [N,P,2h,2w].
    """
    (count, height, width), outputs = labels.shape, len(weight)
    of_labels, of_planes = weight.permute(2, 3, 1, 0).split([table.shape[1], planes.shape[1]], dim=2)
    tables = torch.add(table @ of_labels, bias, alpha=1 / len(_CORNERS))
    result = features.new_empty(count, height // 2, width // 2, outputs)
    given = map(dense, (features.permute(0, 2, 3, 1), labels, tables, planes, of_planes))
    _read(*given, slope, result, outputs=outputs, scale=1 if features.shape[2] == height // 2 else 2)
    return result.permute(0, 3, 1, 2)


def _doubled(features: Array, y: Value, x: Value, channels: list[Span]) -> list[Value]:
    def neighbors(place: Value, length: Value) -> tuple[Value, Value]:
        return place // 2, (place // 2 + place % 2 * 2 - 1).clamp(0, length - 1)

    a, b, c, d = itertools.starmap(features.part, itertools.product(*map(neighbors, (y, x), features.shape)))
    return [a[span] * (9 / 16) + (b[span] + c[span]) * (3 / 16) + d[span] * (1 / 16) for span in channels]


@Kernel
def _read(
    features: Array,
    labels: Array,
    tables: Array,
    planes: Array,
    weight: Array,
    slope: Value,
    result: Array,
    *,
    outputs: int,
    scale: int,
) -> None:
    (count, height, width, _), num_planes, channels = result.shape, planes.shape[1], unrolled(outputs)
    require_shape(result, features.shape[0], scale * features.shape[1], scale * features.shape[2], features.shape[3])
    require_shape(planes, count, num_planes, 2 * height, 2 * width)
    for n, y in rows_of(result, axis=1):
        for x in loop(width):
            start = [features[n, y, x, span] for span in channels] if scale == 1 else _doubled(features.part(n), y, x, channels)
            rows = [row_of(tables.part(a, b), labels[n, 2 * y + a, 2 * x + b]) for a, b in _CORNERS]
            sums = [(span, Variable(first + total(row[span] for row in rows))) for span, first in zip(channels, start, strict=True)]
            for plane in loop(num_planes):
                for a, b in _CORNERS:
                    amounts, seen = weight.part(a, b, plane), planes[n, plane, 2 * y + a, 2 * x + b]
                    for span, so_far in sums:
                        so_far.value += amounts[span] * seen
            target = result.part(n, y, x)
            for span, so_far in sums:
                target[span] = leaky(so_far.value, slope)
