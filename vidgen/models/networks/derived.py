"""Values that follow from a module's weights alone, such as mipmaps, and are kept until those weights change."""

from collections.abc import Callable, Iterable
from typing import Any
from weakref import WeakKeyDictionary

import torch
from torch import Tensor, nn

_kept: WeakKeyDictionary[nn.Module, dict[Callable[..., Any], tuple[tuple[int, ...], Any]]] = WeakKeyDictionary()


def version_of(tensors: Iterable[Tensor]) -> tuple[int, ...]:
    """Return numbers that differ once any of the tensors has been changed or moved."""
    return tuple(part for tensor in tensors for part in (tensor.data_ptr(), tensor._version))


def derived[Module: nn.Module, Result](module: Module, compute: Callable[[Module], Result]) -> Result:
    """Return `compute(module)`, without gradients. It is computed again once a parameter has been changed or moved."""
    parameters = list(module.parameters())
    if any(tensor.is_inference() for tensor in parameters):  # such tensors do not count their changes
        return compute(module)
    version = version_of(parameters)
    results = _kept.setdefault(module, {})
    found = results.get(compute)  # another thread may replace it
    if found is None or found[0] != version:
        with torch.inference_mode(False), torch.no_grad():
            found = results[compute] = version, compute(module)
    result: Result = found[1]
    return result
