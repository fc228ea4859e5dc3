"""Optimizers that leave PyTorch's compiler unloaded."""

import functools
import inspect

import torch
from torch.optim import Optimizer

_WRAPPED = ("step", "zero_grad", "add_param_group", "state_dict", "load_state_dict")
"""Methods whose wrappers import the compiler at the first call, which takes seconds."""


@functools.cache
def uncompiled[Kind: Optimizer](kind: type[Kind]) -> type[Kind]:
    """The same optimizer without these wrappers, which only matter inside `torch.compile`."""
    methods = {name: torch.no_grad()(inspect.unwrap(getattr(kind, name))) for name in _WRAPPED}
    return type(kind.__name__, (kind,), methods)
