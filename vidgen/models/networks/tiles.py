"""Large frames computed tile by tile. Each tile reads as far around it as its result depends on, so there are no seams."""

import itertools
import math
from collections.abc import Callable, Mapping
from typing import NamedTuple

from torch import Tensor

from vidgen.types import Size


class Window(NamedTuple):
    """A rectangle of pixels; `bottom` and `right` lie outside."""

    top: int
    left: int
    bottom: int
    right: int

    def of(self, images: Tensor) -> Tensor:
        """Crop [...,H,W] to it."""
        return images[..., self.top : self.bottom, self.left : self.right]

    def grown(self, margin: int, size: Size, multiple: int = 1) -> Window:
        """Add at least a margin, so that all sides lie on a multiple, but stay within (height, width)."""
        top, left = (max(0, side - margin) // multiple * multiple for side in self[:2])
        bottom, right = (math.ceil((side + margin) / multiple) * multiple for side in self[2:])
        return Window(top, left, min(bottom, size[0]), min(right, size[1]))

    def within(self, outer: Window) -> Window:
        """The same pixels, counted from the corner of another window."""
        return Window(self.top - outer.top, self.left - outer.left, self.bottom - outer.top, self.right - outer.left)

    def times(self, factor: float) -> Window:
        """The same part of an image that is so many times as large."""
        return Window(*(round(factor * side) for side in self))


def split(size: Size, most: Size, multiple: int) -> list[Window]:
    """Divide (height, width) into about equal windows of about `most` pixels at most, which begin at multiples."""

    def spans(length: int, longest: int) -> list[tuple[int, int]]:
        step = math.ceil(length / math.ceil(length / longest) / multiple) * multiple
        return [(start, min(start + step, length)) for start in range(0, length, step)]

    rows, columns = map(spans, size, most, strict=True)
    return [Window(top, left, bottom, right) for (top, bottom), (left, right) in itertools.product(rows, columns)]


def joined(compute: Callable[[Window], Mapping[str, Tensor]], windows: list[Window]) -> dict[str, Tensor]:
    """Put together what a function gives for each window of `split`: images [...,h,w] by name, each at a scale of its own."""
    results: dict[str, Tensor] = {}
    for window in windows:
        for name, tile in compute(window).items():
            scale = tile.shape[-1] / (window.right - window.left)
            if name not in results:
                results[name] = tile.new_empty(*tile.shape[:-2], *windows[-1].times(scale)[2:])
            window.times(scale).of(results[name]).copy_(tile)
    return results
