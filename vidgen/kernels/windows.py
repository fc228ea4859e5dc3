"""Statistics of the window around each pixel of frames [N,C,H,W], for metrics."""

from __future__ import annotations

from torch import Tensor

from vidgen.kernels.compiler import Kernel, dense, scratch
from vidgen.kernels.language import Array, Value, loop, maximum, minimum, require_shape, rows_of, spans, total, zeros


def similarity(first: Tensor, second: Tensor, window: Tensor, constants: tuple[float, float]) -> tuple[Tensor, Tensor]:
    """See `vidgen.metrics.quality.ssim_terms`; `window` [K] is applied down and across."""
    luminance, contrast = first.new_empty(2, *first.shape[:2], *(side - len(window) + 1 for side in first.shape[2:]))
    _similarity(dense(first), dense(second), window, *constants, luminance, contrast, scratch(4, first.shape[3]))
    return luminance, contrast


@Kernel
def _similarity(
    first: Array,
    second: Array,
    window: Array,
    of_means: Value,
    of_variances: Value,
    luminance: Array,
    contrast: Array,
    columns: Array,
) -> None:
    """It works on the difference of the frames, so that equal frames give exactly 1, however products are rounded."""
    require_shape(second, *first.shape)
    for n, y in rows_of(luminance):
        for channel in loop(first.shape[1]):
            for span in spans(first.shape[3]):
                sums = [zeros() for _ in range(4)]
                for tap in loop(window.shape[0]):
                    a, b = first[n, channel, y + tap, span], second[n, channel, y + tap, span]
                    for so_far, term in zip(sums, (a, b, a * a + b * b, (a - b) * (a - b)), strict=True):
                        so_far.value += term * window[tap]
                for index, so_far in enumerate(sums):
                    columns[index, span] = so_far.value
            for span in spans(luminance.shape[3]):
                sums = [zeros() for _ in range(4)]
                for tap in loop(window.shape[0]):
                    for index, so_far in enumerate(sums):
                        so_far.value += columns[index, span.shifted(tap)] * window[tap]
                a, b, energy, error = (so_far.value for so_far in sums)
                squares, apart = a * a + b * b, (a - b) * (a - b)
                luminance[n, channel, y, span] = 1 - apart / (squares + of_means)
                contrast[n, channel, y, span] = 1 - (error - apart) / (energy - squares + of_variances)


def variance(frames: Tensor, window: int) -> Tensor:
    """See `vidgen.metrics.quality.local_variance`."""
    result, columns = frames.new_empty(len(frames), 1, *frames.shape[2:]), scratch(frames.shape[1], 2, frames.shape[3] + window)
    columns.entries.zero_()
    _variance(dense(frames), frames.mean(dim=(2, 3)), result, columns, reach=window // 2)
    return result


@Kernel
def _variance(frames: Array, centers: Array, result: Array, columns: Array, *, reach: int) -> None:
    _, num_channels, height, width = frames.shape
    for n, y in rows_of(result):
        top, bottom = maximum(y - reach, 0), minimum(y + reach + 1, height)
        for channel in loop(num_channels):
            for span in spans(width):
                sums, squares = zeros(), zeros()
                for row in loop(bottom, start=top):
                    centered = frames[n, channel, row, span] - centers[n, channel]
                    sums.value += centered
                    squares.value += centered * centered
                columns[channel, 0, span.shifted(reach)], columns[channel, 1, span.shifted(reach)] = sums.value, squares.value
        for span in spans(width):
            count = (minimum(span.places() + reach + 1, width) - maximum(span.places() - reach, 0)) * (bottom - top)
            variances = zeros()
            for channel in loop(num_channels):
                mean, square = (
                    total(columns[channel, power, span.shifted(x)] for x in range(2 * reach + 1)) / count for power in (0, 1)
                )
                variances.value += square - mean * mean
            result[n, 0, y, span] = maximum(0, variances.value / num_channels)
