"""The device of the pretrained networks that are loaded within `on_device`; elsewhere it is the CPU.

Wherever such a network computes, it takes and returns tensors on the CPU, so its callers need not know. torch is imported late,
since many edits need no network.
"""

from __future__ import annotations

import functools
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING

from vidgen.errors import VidgenError

if TYPE_CHECKING:
    import torch


_name = ContextVar("pretrained_device", default="cpu")


@contextmanager
def on_device(name: str) -> Iterator[None]:
    """Load pretrained networks onto a device. `auto` is CUDA or the CPU: they have not been tried on a real Apple GPU.

    Raises:
        ConfigError: the device is not available, or does not work.
    """
    if name not in ("auto", "cpu"):
        _resolve(name)
    token = _name.set(name)
    try:
        yield
    finally:
        _name.reset(token)


@contextmanager
def measuring_on(name: str) -> Iterator[None]:
    """Like `on_device`, for results that must be those of the CPU. By default, CUDA rounds a convolution's inputs to 10 bits.

    Raises:
        VidgenError: the GPU is full.
    """
    import torch

    try:
        with on_device(name), torch.backends.flags(fp32_precision="ieee"):
            yield
    except torch.OutOfMemoryError as error:
        raise VidgenError("out of memory on the GPU", hint="use `device` cpu, which gives the same result") from error


def current_device() -> torch.device:
    """Return the device for a network that is loaded now."""
    return _resolve(_name.get())


def offload[Module: torch.nn.Module](network: Module) -> Module:
    """Move a network to the current device. Calls then copy their positional tensors there, and the results back."""
    import torch

    device = current_device()
    if device.type == "cpu":
        return network

    def to_cpu(result: torch.Tensor | list[torch.Tensor]) -> torch.Tensor | list[torch.Tensor]:
        return [tensor.cpu() for tensor in result] if isinstance(result, list) else result.cpu()

    def to_device(value: object) -> object:
        return value.to(device) if isinstance(value, torch.Tensor) else value

    for part in network.to(device).modules():  # frozen layers keep some tensors as plain attributes
        vars(part).update({name: to_device(value) for name, value in vars(part).items()})
    network.register_forward_pre_hook(lambda _, inputs: tuple(map(to_device, inputs)))
    network.register_forward_hook(lambda _, __, result: to_cpu(result))
    return network


@functools.cache
def _resolve(name: str) -> torch.device:
    import torch

    from vidgen.models.runtime import choose_device

    return choose_device("cpu" if name == "auto" and not torch.cuda.is_available() else name)
