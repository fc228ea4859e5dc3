"""The sizes at which models learn from frames of a given size."""

import math
from collections.abc import Sequence

from vidgen.training.data.settings import MAX_UPSCALE

_FLOW_PIXELS, _FLOW_SIDES = 448 * 256, range(128, 769, 32)


def nearest_size(size: tuple[int, int], pixels: int, lengths: Sequence[int]) -> tuple[int, int]:
    """Return the (width, height) among `lengths` that has the shape of `size` (height, width), and about so many pixels."""
    aspect = size[1] / size[0]

    def misfit(width: int, height: int) -> float:
        return 4 * abs(math.log(width / height / aspect)) + abs(math.log(width * height / pixels))

    return min(((width, height) for width in lengths for height in lengths), key=lambda sides: misfit(*sides))


def upscale_between(small: Sequence[int], large: Sequence[int]) -> int | None:
    """Return how many times as high and wide one size is as another, if that is a whole number that a model can learn."""
    factors = range(1, MAX_UPSCALE + 1)
    return next((factor for factor in factors if (factor * small[0], factor * small[1]) == (large[0], large[1])), None)


def flow_size(size: tuple[int, int]) -> tuple[int, int]:
    """Return the (width, height) at which a model of paired video estimates the flow of frames of `size` (height, width)."""
    return nearest_size(size, min(_FLOW_PIXELS, size[0] * size[1]), _FLOW_SIDES)
