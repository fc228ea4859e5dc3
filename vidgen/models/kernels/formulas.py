"""Formulas that are written once: torch calls them with whole tensors, and a `loops.Kernel` with single numbers.

A formula is marked `jitable`. It uses arithmetic, comparisons, `abs`, named tuples, other formulas and the primitives below, which
alone are written for both. Its constants are floats, such as `1.0 - x`, because Numba computes `1 - x` in double precision. It
names them directly, and not as attributes of a module.
"""

from collections.abc import Callable
from typing import Any

import numpy as np
import torch
from torch import Tensor

type Values = Any
"""A tensor, or one number in a kernel."""

FOR_NUMBERS: dict[Callable[..., Any], Callable[..., Any]] = {}
"""What Numba compiles in place of each function that a kernel may call."""

_SQRT_2 = 2**0.5
_EXPONENT_BITS = 0x7F800000


def jitable[Function: Callable[..., Any]](function: Function) -> Function:
    """Let kernels call a function. This is `numba.extending.register_jitable`, put off until Numba is needed."""
    FOR_NUMBERS[function] = function
    return function


def _for_numbers[Function: Callable[..., Any]](twin: Callable[..., Any]) -> Callable[[Function], Function]:
    def register(primitive: Function) -> Function:
        FOR_NUMBERS[primitive] = twin
        return primitive

    return register


@_for_numbers(lambda condition, chosen, other: chosen if condition else other)
def where(condition: Values, chosen: Values, other: Values) -> Values:
    """Choose between two values, both of which are computed."""
    return torch.where(condition, chosen, other)


@_for_numbers(lambda x, limit: x if x < limit else limit)
def minimum(x: Values, limit: Values) -> Values:
    """Return the smaller value. In a kernel, NaN becomes the limit."""
    return torch.minimum(x, limit) if isinstance(limit, Tensor) else x.clamp(max=limit)


@_for_numbers(lambda x, limit: x if x > limit else limit)
def maximum(x: Values, limit: Values) -> Values:
    """Return the larger value. In a kernel, NaN becomes the limit."""
    return torch.maximum(x, limit) if isinstance(limit, Tensor) else x.clamp(min=limit)


@_for_numbers(lambda x, low, high: minimum(maximum(x, low), high))
def clamp(x: Values, low: Values, high: Values) -> Values:
    """Keep a value within a range. In a kernel, NaN becomes the lower end, so the result is safe as an index."""
    return x.clamp(low, high)


@_for_numbers(lambda x: np.floor(x))
def floor(x: Values) -> Values:
    """Round down, to a float."""
    return x.floor()


@_for_numbers(lambda x: np.rint(x))
def rounded(x: Values) -> Values:
    """Round to the nearest whole float."""
    return x.round()


@_for_numbers(lambda x, period: x - floor(x / period) * period)
def remainder(x: Values, period: float) -> Values:
    """Return `x % period`, which Numba would not compute for several numbers at once."""
    return x % period


@_for_numbers(lambda start, end, share: start + share * (end - start))
def lerp(start: Values, end: Values, share: Values) -> Values:
    """Interpolate linearly."""
    return torch.lerp(start, end, share)


@_for_numbers(lambda x: 1.0 / np.int32(np.float32(x * _SQRT_2).view(np.int32) & _EXPONENT_BITS).view(np.float32))
def inverse_power_of_two(x: Values) -> Values:
    """Return the reciprocal of the power of two that is nearest to a positive value, on a logarithmic scale."""
    return 0.5 ** x.log2().round()
