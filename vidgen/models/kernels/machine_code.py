"""Compiles kernels for this CPU. Nothing is written to disk, and torch is not needed."""

from __future__ import annotations

import functools
import itertools
import os
import sys
import threading
from collections.abc import Callable, Hashable, Mapping, Sequence
from typing import Any, NamedTuple

from vidgen.models.kernels.language import INDEX, Array, Program, Value, emit, recording, value

CHECKS_BOUNDS = False
"""Tests turn this on."""

_ROUNDS, _THREADS, FAILED = HEADER = range(3)
"""The first words that a kernel gets: how many rounds and threads have begun, and whether a requirement failed."""
_compiling = threading.Lock()
_engines: dict[Hashable, tuple[Any, int]] = {}


def is_wanted() -> bool:
    """Whether kernels are meant for this system: Linux or Windows, unless VIDGEN_KERNELS is 0."""
    return os.environ.get("VIDGEN_KERNELS") != "0" and sys.platform in ("linux", "win32")


def start_llvm() -> None:
    """Load LLVM; raises ImportError, OSError or AttributeError if code cannot be compiled and run here."""
    from llvmlite import binding as llvm

    llvm.check_jit_execution()
    llvm.initialize_native_target()
    llvm.initialize_native_asmprinter()


class Parameter(NamedTuple):
    """What the code of a kernel must know about an argument."""

    kind: str
    num_axes: int = 0
    is_per_thread: bool = False


def code_for(body: Callable[..., None], parameters: Sequence[Parameter], constants: Mapping[str, Hashable]) -> int:
    """The address of a kernel's code for such arguments, compiled on first use."""
    key = (body, *parameters, CHECKS_BOUNDS, *constants.items())
    if key not in _engines:
        with _compiling:
            if key not in _engines:
                _engines[key] = compiled(_source_of(functools.partial(body, **constants), parameters))
    return _engines[key][1]


def _source_of(body: Callable[..., None], parameters: Sequence[Parameter]) -> str:
    """The code of a function that unpacks the words and runs the body."""
    places = itertools.count(len(HEADER))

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
            f"%failure = getelementptr i64, ptr %words, i64 {FAILED}",
            "%thread = atomicrmw add ptr %threads, i64 1 monotonic",
            *program.lines,
            "ret void",
            "failed:",
            "store i64 1, ptr %failure",
            "ret void",
            "}",
        ]
    )


def compiled(source: str) -> tuple[Any, int]:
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
