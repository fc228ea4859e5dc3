"""Compiles kernels for this processor, and runs them on torch's threads. Nothing is written to disk."""

from __future__ import annotations

import array
import functools
import itertools
import logging
import os
import struct
import sys
import threading
from collections.abc import Callable, Hashable, Sequence
from typing import Any, NamedTuple

import torch
from torch import Tensor, nn

from flow.warp import is_plain_inference
from vidgen.kernels import openmp
from vidgen.kernels.language import FLOAT, INDEX, LANES, Array, Program, Value, emit, recording, value

log = logging.getLogger(__name__)

CHECKS_BOUNDS = False
"""Tests turn this on."""
LEAST_VALUES = 20_000
"""Smaller tensors are not worth the time to compile a kernel."""

_KINDS = {torch.float32: FLOAT, torch.int64: INDEX}
_ROUNDS, _THREADS, _FAILED = _HEADER = range(3)
"""The first words that a kernel gets: how many rounds and threads have begun, and whether a requirement failed."""
_compiling = threading.Lock()


def is_supported() -> bool:
    """Whether kernels are meant for this machine: Linux or Windows with AVX2, unless VIDGEN_KERNELS is 0."""
    return os.environ.get("VIDGEN_KERNELS") != "0" and sys.platform in ("linux", "win32") and _has_avx2()


def is_available() -> bool:
    """Whether they also work here. The first call loads LLVM."""
    return is_supported() and _launcher() is not None


def suit(first: Tensor, *others: Tensor) -> bool:
    """Whether to use a kernel without a gradient: in inference, on tensors that `fit`."""
    return is_plain_inference() and fit(first, *others)


def fit(first: Tensor, *others: Tensor) -> bool:
    """Whether kernels can take these tensors: float32 on a processor. The first must be large, and not thin."""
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


class _Parameter(NamedTuple):
    kind: str
    num_axes: int = 0
    is_per_thread: bool = False


class Kernel:
    """Decorates a function in the language of kernels.

    Positional arguments arrive as arrays and values, so one compilation serves all sizes. Keyword arguments arrive as they are, and
    each combination is compiled separately.
    """

    def __init__(self, body: Callable[..., None]) -> None:
        self._body = body
        self._engines: dict[Hashable, tuple[Any, int]] = {}

    def __call__(self, *arguments: Tensor | PerThread | float, **constants: Hashable) -> None:
        launch = _launcher()
        assert launch is not None
        words = array.array("q", [0] * len(_HEADER))
        parameters = tuple(_pack(argument, words) for argument in arguments)
        key = (parameters, CHECKS_BOUNDS, *constants.items())
        if key not in self._engines:
            with _compiling:
                if key not in self._engines:
                    self._engines[key] = _compile(_source(functools.partial(self._body, **constants), parameters))
        num_threads = min([torch.get_num_threads(), *(len(each.entries) for each in arguments if isinstance(each, PerThread))])
        launch(self._engines[key][1], words.buffer_info()[0], num_threads, 0)
        if words[_FAILED]:
            shapes = [tuple(each.shape) for each in arguments if isinstance(each, Tensor)]
            raise IndexError(f"{self._body.__name__}: tensors of shapes {shapes} do not fit together")


def _pack(argument: Tensor | PerThread | float, words: array.array[int]) -> _Parameter:
    """Append an argument to the words."""
    if isinstance(argument, PerThread):
        return _pack(argument.entries, words)._replace(is_per_thread=True)
    if isinstance(argument, int):
        words.append(argument)
        return _Parameter(INDEX)
    if isinstance(argument, float):
        words.frombytes(struct.pack("f4x", argument))
        return _Parameter(FLOAT)
    shape, (*strides, last) = argument.shape, argument.stride()
    if not argument.is_cpu or argument.dtype not in _KINDS or (last != 1 and shape[-1] > 1):
        raise TypeError(
            f"kernels take dense float32 or int64 on a processor, got {argument.type()} with strides {argument.stride()}"
        )
    words.extend((argument.data_ptr(), *shape, *strides))
    return _Parameter(_KINDS[argument.dtype], len(shape))


def _source(body: Callable[..., None], parameters: Sequence[_Parameter]) -> str:
    """The code of a function that unpacks the words and runs the body."""
    places = itertools.count(len(_HEADER))

    def word(kind: str) -> Value:
        return emit(f"load {kind}, {emit(f'getelementptr i64, ptr %words, i64 {next(places)}', 'ptr')}", kind)

    def unpack(kind: str, num_axes: int, is_per_thread: bool) -> Array | Value:
        if not num_axes:
            return word(kind)
        pointer, numbers = word("ptr"), [word(INDEX) for _ in range(2 * num_axes - 1)]
        whole = Array(pointer, kind, tuple(numbers[:num_axes]), (*numbers[num_axes:], value(1, INDEX)))
        return whole.part(Value("%thread", INDEX)) if is_per_thread else whole

    token = recording.set(program := Program(CHECKS_BOUNDS))
    try:
        body(*itertools.starmap(unpack, parameters))
    finally:
        recording.reset(token)
    return "\n".join(
        [
            *sorted(program.declarations),
            "define void @kernel(ptr %words) nounwind {",
            *program.variables,
            f"%rounds = getelementptr i64, ptr %words, i64 {_ROUNDS}",
            f"%threads = getelementptr i64, ptr %words, i64 {_THREADS}",
            f"%failure = getelementptr i64, ptr %words, i64 {_FAILED}",
            "%thread = atomicrmw add ptr %threads, i64 1 monotonic",
            *program.lines,
            "ret void",
            "failed:",
            "store i64 1, ptr %failure",
            "ret void",
            "}",
        ]
    )


def _compile(source: str) -> tuple[Any, int]:
    """The owner of the machine code, and its address."""
    from llvmlite import binding as llvm

    target = llvm.Target.from_triple(llvm.get_process_triple())
    machine = target.create_target_machine(llvm.get_host_cpu_name(), llvm.get_host_cpu_features().flatten(), opt=1, jit=True)
    module = llvm.parse_assembly(source)
    module.triple, module.data_layout = machine.triple, str(machine.target_data)
    module.verify()
    passes = llvm.create_new_module_pass_manager()  # kernels are already unrolled and vectorized, so a few passes do
    passes.add_sroa_pass()
    passes.add_instruction_combine_pass()
    passes.run(module, llvm.create_pass_builder(machine, llvm.create_pipeline_tuning_options()))
    engine = llvm.create_mcjit_compiler(module, machine)
    engine.finalize_object()
    return engine, engine.get_function_address("kernel")


@functools.cache
def _has_avx2() -> bool:
    return torch.backends.cpu.get_cpu_capability() in ("AVX2", "AVX512")


@functools.cache
def _launcher() -> openmp.Launcher | None:
    """None if LLVM or OpenMP cannot be used."""
    try:
        from llvmlite import binding as llvm

        llvm.check_jit_execution()
        llvm.initialize_native_target()
        llvm.initialize_native_asmprinter()
        return openmp.launcher(_compile)
    except (ImportError, OSError, AttributeError) as error:
        log.warning("compiled kernels are not available, so this will be slower: %s", error)
        return None
