"""Runs kernels on tensors, on torch's threads."""

from __future__ import annotations

import array
import functools
import logging
import struct
from collections.abc import Callable, Hashable
from typing import NamedTuple

import torch
from torch import Tensor, nn

from flow.warp import is_plain_inference
from vidgen.models.kernels import machine_code, openmp
from vidgen.models.kernels.language import FLOAT, INDEX, INT, LANES

log = logging.getLogger(__name__)

LEAST_VALUES = 20_000
"""Smaller tensors are not worth the time to compile a kernel."""

_KINDS = {torch.float32: FLOAT, torch.int64: INDEX, torch.int32: INT}


def is_supported() -> bool:
    """Whether kernels are meant for this machine: Linux or Windows with AVX2, unless VIDGEN_KERNELS is 0."""
    return machine_code.is_wanted() and _has_avx2()


def is_available() -> bool:
    """Whether they also work here. The first call loads LLVM."""
    return is_supported() and _launcher() is not None


def suit(first: Tensor, *others: Tensor) -> bool:
    """Whether to use a kernel without a gradient: in inference, on tensors that `fit`."""
    return is_plain_inference() and fit(first, *others)


def fit(first: Tensor, *others: Tensor) -> bool:
    """Whether kernels can take these tensors: float32 on a CPU. The first must be large, and not thin."""
    return (
        not is_traced()
        and first.numel() >= LEAST_VALUES
        and min(first.shape[-2:]) >= LANES
        and all(type(each) in (Tensor, nn.Parameter) and each.is_cpu and each.dtype == torch.float32 for each in (first, *others))
        and is_available()
    )


def is_traced() -> bool:
    """Whether torch is recording operations, and would not see what a kernel does."""
    return bool(torch.compiler.is_compiling() or torch.jit.is_tracing())  # type: ignore[attr-defined]


def dense(x: Tensor) -> Tensor:
    """`x` as kernels need it, with neighbors in memory along the last axis."""
    return x if x.stride(-1) == 1 else x.contiguous()


class PerThread(NamedTuple):
    """An argument with one entry for each thread, which only sees its own."""

    entries: Tensor


def scratch(*shape: int) -> PerThread:
    """Uninitialized memory for each thread."""
    return PerThread(torch.empty(torch.get_num_threads(), *shape, dtype=torch.float32, device="cpu"))


class Kernel:
    """Decorates a function in the language of kernels.

    Positional arguments arrive as arrays and values, so one compilation serves all sizes. Keyword arguments arrive as they are, and
    each combination is compiled separately.
    """

    def __init__(self, body: Callable[..., None]) -> None:
        self._body = body

    def __call__(self, *arguments: Tensor | PerThread | float, **constants: Hashable) -> None:
        launch, words = _launcher(), array.array("q", [0] * len(machine_code.HEADER))
        assert launch is not None
        code = machine_code.code_for(self._body, [_pack(argument, words) for argument in arguments], constants)
        num_threads = min([torch.get_num_threads(), *(len(each.entries) for each in arguments if isinstance(each, PerThread))])
        launch(code, words.buffer_info()[0], num_threads, 0)
        if words[machine_code.FAILED]:
            shapes = [tuple(each.shape) for each in arguments if isinstance(each, Tensor)]
            raise IndexError(f"{self._body.__name__}: tensors of shapes {shapes} do not fit together")


def _pack(argument: Tensor | PerThread | float, words: array.array[int]) -> machine_code.Parameter:
    """Append an argument to the words that a kernel reads."""
    if isinstance(argument, int | float):
        words.frombytes(struct.pack("q" if isinstance(argument, int) else "f4x", argument))
        return machine_code.Parameter(INDEX if isinstance(argument, int) else FLOAT)
    tensor = argument.entries if isinstance(argument, PerThread) else argument
    shape, (*strides, last) = tensor.shape, tensor.stride()
    if not tensor.is_cpu or tensor.dtype not in _KINDS or (last != 1 and shape[-1] > 1):
        raise TypeError(f"kernels take dense float32, int32 or int64 on a CPU, got {tensor.type()} with strides {tensor.stride()}")
    words.extend((tensor.data_ptr(), *shape, *strides))
    return machine_code.Parameter(_KINDS[tensor.dtype], len(shape), is_per_thread=tensor is not argument)


@functools.cache
def _has_avx2() -> bool:
    return torch.backends.cpu.get_cpu_capability() in ("AVX2", "AVX512")


@functools.cache
def _launcher() -> openmp.Launcher | None:
    """None if LLVM or OpenMP cannot be used."""
    try:
        machine_code.start_llvm()
        return openmp.launcher(machine_code.compiled)
    except (ImportError, OSError, AttributeError) as error:
        log.warning("compiled kernels are not available, so this will be slower: %s", error)
        return None
