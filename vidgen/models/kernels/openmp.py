"""Runs machine code on the threads of torch's own OpenMP, since two pools would compete for the cores."""

from __future__ import annotations

import ctypes
import sys
from collections.abc import Callable
from typing import Any

import torch
from threadpoolctl import ThreadpoolController

Launcher = Callable[[int, int, int, int], None]
"""Like GOMP_parallel, it takes the address of a function, its argument, the number of threads, and flags."""
Compile = Callable[[str], tuple[Any, int]]
"""For LLVM source with a function `kernel`, it returns the owner of the machine code and the address of that function."""

_SIGNATURE = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_uint, ctypes.c_uint)
_ADAPTER = """
@text = constant [23 x i8] c";unknown;unknown;0;0;;\\00"
@place = global {{ i32, i32, i32, i32, ptr }} {{ i32 0, i32 2, i32 0, i32 22, ptr @text }}

define void @task(ptr %global_number, ptr %number, ptr %function, ptr %argument) nounwind {{
    call void %function(ptr %argument)
    ret void
}}

define void @kernel(ptr %function, ptr %argument, i32 %count, i32 %flags) nounwind {{
    %caller = call i32 inttoptr (i64 {global_thread_num} to ptr)(ptr @place)
    call void inttoptr (i64 {push_num_threads} to ptr)(ptr @place, i32 %caller, i32 %count)
    call void (ptr, i32, ptr, ...) inttoptr (i64 {fork_call} to ptr)(ptr @place, i32 2, ptr @task, ptr %function, ptr %argument)
    ret void
}}
"""


def launcher(compile_: Compile) -> Launcher:
    """The launcher for this system: torch comes with GNU's OpenMP on Linux, and with Intel's on Windows.

    Raises:
        OSError, AttributeError: torch has another one, or none.
    """
    if sys.platform == "linux":
        return _SIGNATURE(("GOMP_parallel", ctypes.CDLL(torch._C.__file__)))
    loaded = ThreadpoolController().select(prefix=["libiomp", "libomp"]).lib_controllers
    if not loaded:
        raise OSError("PyTorch does not use Intel's OpenMP")
    return adapted(loaded[0].dynlib, compile_)


def adapted(library: ctypes.CDLL, compile_: Compile) -> Launcher:
    """A launcher for Intel's or LLVM's OpenMP, which lack GOMP_parallel on Windows."""
    names = ("global_thread_num", "push_num_threads", "fork_call")
    addresses = {name: ctypes.cast(library[f"__kmpc_{name}"], ctypes.c_void_p).value for name in names}
    owner, address = compile_(_ADAPTER.format_map(addresses))
    launch = _SIGNATURE(address)
    launch.owner = owner  # type: ignore[attr-defined]
    return launch
