"""Sees through what training loops do to a network: wrappers, and changes that leave the trained network the same."""

import copy
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from torch import Tensor, nn
from torch.nn.modules.dropout import _DropoutNd
from torch.nn.utils.parametrize import type_before_parametrizations
from torch.overrides import TorchFunctionMode

from vidgen.models.networks.layers import BatchNorm

WRAPPERS = {
    "OptimizedModule": "_orig_mod",
    "CheckpointWrapper": "_checkpoint_wrapped_module",
    "DataParallel": "module",
    "DistributedDataParallel": "module",
}
"""PyTorch's classes that compute what their only child does, with the name of that child."""


def unwrapped(module: nn.Module) -> nn.Module:
    """Return the module inside any `WRAPPERS`."""
    kind = type(module)
    if kind.__name__ in WRAPPERS and kind.__module__.startswith("torch."):
        return unwrapped(module.get_submodule(WRAPPERS[kind.__name__]))
    return module


def class_name(module: nn.Module) -> str:
    """Return the name of the class that a module was built from, whatever has wrapped or parametrized it since."""
    return str(type_before_parametrizations(unwrapped(module)).__name__)


@contextmanager
def without_wrappers(root: nn.Module) -> Iterator[None]:
    """Take all `WRAPPERS` out of a module while the block runs. Its weights then have the names of the plain network."""
    taken: list[tuple[nn.Module, str, nn.Module]] = []
    parents = [root]
    try:
        while parents:
            parent = parents.pop()
            for name, child in list(parent._modules.items()):  # named_children skips the second name of a shared child
                if child is not None:
                    taken.append((parent, name, child))
                    parent._modules[name] = unwrapped(child)
                    parents.append(unwrapped(child))
        yield
    finally:
        for parent, name, child in reversed(taken):
            parent._modules[name] = child


@dataclass(frozen=True)
class Layer:
    """One module of a network, without its children.

    Attributes:
        as_written: its class and all its arguments.
        function: the part of that which decides what the trained network draws.
        tensors: the names of its own weights, which `spectral_norm` or pruning change.
    """

    as_written: tuple[type, str]
    function: tuple[Any, ...]
    tensors: frozenset[str]


def layers_of(network: nn.Module) -> dict[str, Layer]:
    """Describe every module of a network, by name."""
    return {
        name: Layer((type(layer), layer.extra_repr()), _function_of(layer), frozenset({*layer._parameters, *layer._buffers}))
        for name, layer in network.named_modules()
    }


def _function_of(layer: nn.Module) -> tuple[Any, ...]:
    if type(layer) in (BatchNorm, nn.BatchNorm2d, nn.SyncBatchNorm):
        return BatchNorm, layer.num_features, layer.eps
    if isinstance(layer, _DropoutNd):
        return (nn.Identity,)
    arguments = [word for word in layer.extra_repr().split(", ") if word and not word.startswith("inplace=")]
    return type(layer), *arguments


def detached_copy[ModuleT: nn.Module](module: ModuleT) -> ModuleT:
    """Copy a module, also if it holds results of a forward pass, as it does with `spectral_norm` or a kept activation."""
    groups = [layer.process_group for layer in module.modules() if isinstance(layer, nn.SyncBatchNorm)]
    with _DetachingCopies():
        return copy.deepcopy(module, {id(group): group for group in groups})  # process groups can only be shared


class _DetachingCopies(TorchFunctionMode):
    """Lets `deepcopy` copy the values of tensors that are part of an autograd graph, which it otherwise refuses."""

    def __torch_function__(self, function: Callable[..., Any], types: Any, args: Any = (), kwargs: Any = None) -> Any:
        if function is Tensor.__deepcopy__ and not args[0].is_leaf:
            return args[0].detach().clone()
        return function(*args, **(kwargs or {}))
