"""How kernels read the neighbors of some pixels, and maps that are smaller than the frame, without a padded or enlarged copy."""

from __future__ import annotations

from collections.abc import Callable

from vidgen.models.kernels.language import (
    INDEX,
    INT,
    LANES,
    Array,
    Span,
    Value,
    lerp,
    loop,
    maximum,
    minimum,
    require,
    spans,
    value,
    where,
)


def neighbors(line: Array, span: Span) -> tuple[Value, Value, Value]:
    """Return the pixels on the left of a span, its own, and those on its right. The ends of the line are repeated."""
    own, start, last = line[span], value(span.start, INDEX), line.shape[0] - LANES
    left, right = line[Span(maximum(start - 1, 0))], line[Span(minimum(start + 1, last))]
    at_start, at_end = own.pick(0, *range(LANES - 1)), own.pick(*range(1, LANES), LANES - 1)
    return where(start > 0, left, at_start), own, where(start < last, right, at_end)


class Enlarger:
    """Reads maps [C,h,w] bilinearly along one row of a frame that is at least as wide.

    Args:
        lines: room for [C,w+LANES] numbers.
        size: the (height, width) of the frame.
    """

    def __init__(self, maps: Array, lines: Array, row: Value, size: tuple[Value, Value]) -> None:
        num_channels, height, self._width = maps.shape
        require((lines.shape[0] >= num_channels) & (lines.shape[1] >= self._width + LANES) & (size[1] >= self._width))
        self._lines, self._scale = lines, (self._width + 0.0) / size[1]
        y = maximum((row + 0.5) * height / size[0] - 0.5, 0)
        top = y.to(INT)
        bottom = minimum(top + 1, height - 1)
        for channel in loop(num_channels):
            for span in spans(self._width):
                lines[channel, span] = lerp(maps[channel, top, span], maps[channel, bottom, span], y - top)
            lines[channel, Span(self._width)] = lines[channel, self._width - 1]

    def at(self, span: Span) -> Callable[[int], Value]:
        """Return a function that reads one channel in some pixels."""
        x = maximum((span.places() + 0.5) * self._scale - 0.5, 0)
        left = x.to(INT)
        first = left.pick(0)

        def read(channel: int) -> Value:
            cells, following = (self._lines[channel, Span(first + step)].permuted(left - first) for step in (0, 1))
            return lerp(cells, following, x - left)

        return read
