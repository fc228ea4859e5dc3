"""A convolution with up to three outputs. They would leave most of a vector empty, so its lanes run along the window instead."""

from __future__ import annotations

from torch import Tensor

from vidgen.kernels.compiler import Kernel, dense, scratch
from vidgen.kernels.language import LANES, Array, Span, Value, loop, minimum, require, require_shape, shared, spans, when, zeros

_BAND, _MOST_PIXELS, _REGISTERS = 24, 8, 12


class Head:
    """The convolution of pictures of one size, with a multiple of `LANES` channels.

    Args:
        rows, columns: for each place along a padded side, the place that it repeats.
    """

    def __init__(self, weight: Tensor, bias: Tensor | None, rows: Tensor, columns: Tensor) -> None:
        self._weight = weight.permute(2, 0, 3, 1).flatten(2).contiguous()
        self._bias = weight.new_zeros(len(weight)) if bias is None else bias
        self._rows, self._columns = rows, columns

    def __call__(self, pixels: Tensor) -> Tensor:
        """[H,W,in_channels] -> [H,W,out_channels]."""
        side, outputs, _ = self._weight.shape
        result, ring = pixels.new_empty(*pixels.shape[:2], outputs), scratch(side, len(self._columns) * pixels.shape[2])
        _convolve(dense(pixels), self._rows, self._columns, self._weight, self._bias, result, ring, outputs=outputs)
        return result


@Kernel
def _convolve(
    pixels: Array, rows: Array, columns: Array, weight: Array, bias: Array, result: Array, ring: Array, *, outputs: int
) -> None:
    """`ring` holds the last padded rows, in which each row of a window is one run of numbers."""
    (height, width, inputs), (side, _, length) = pixels.shape, weight.shape
    require_shape(pixels, rows.shape[0] - side + 1, columns.shape[0] - side + 1, length // side)
    require((inputs % LANES).equals(0))
    count = min(_MOST_PIXELS, _REGISTERS // outputs)

    def draw(y: Value) -> None:
        for left in loop(width, step=count):
            places = [minimum(left + step, width - 1) for step in range(count)]
            sums = [[zeros() for _ in range(outputs)] for _ in places]
            for down in loop(side):
                row = ring.part((y + down) % side)
                for start in loop(length, step=LANES):
                    weights = [weight[down, output, Span(start)] for output in range(outputs)]
                    for x, of_pixel in zip(places, sums, strict=True):
                        seen = row[Span(x * inputs + start)]
                        for so_far, amount in zip(of_pixel, weights, strict=True):
                            so_far.value += seen * amount
            for x, of_pixel in zip(places, sums, strict=True):
                for output, so_far in enumerate(of_pixel):
                    result[y, x, output] = so_far.value.sum() + bias[output]

    for band in shared((height + _BAND - 1) // _BAND):
        top = band * _BAND
        for y in loop(minimum(top + _BAND, height) + side - 1, start=top):
            source, target = pixels.part(rows[y]), ring.part(y % side)
            for x in loop(columns.shape[0]):
                pixel = source.part(columns[x])
                for channels in spans(inputs):
                    target[channels.shifted(x * inputs)] = pixel[channels]
            with when(y - side + 1 >= top):
                draw(y - side + 1)
