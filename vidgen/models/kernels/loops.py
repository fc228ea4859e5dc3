"""Loops over pixels, which Numba compiles on their first call and keeps on disk. No other module imports Numba."""

import enum
import hashlib
import logging
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any, cast

import numpy as np
import torch
from torch import Tensor

from vidgen.models.kernels.formulas import FOR_NUMBERS
from vidgen.system import durable

log = logging.getLogger(__name__)

_OPTIONS: dict[str, Any] = {"error_model": "numpy", "fastmath": {"contract"}}
"""A loop is only vectorized if a division by zero raises nothing. NaN keeps its meaning, since indices are clamped against it."""
_compiling = threading.Lock()
_known_to_numba: set[Callable[..., Any]] = set()


class Kernel:
    """Decorates a function `(rows, *arguments)` that fills some rows of its results. It does not check its indices.

    It gets tensors as contiguous arrays and floats as float32, also within tuples. So the tensors that it writes into must be
    contiguous. `rows` is (first, step): as many threads as torch has take the rows in turns. They run without the GIL, and end with
    the call. Numba's own thread pool is never started, since it would compete with torch's, and not survive a fork.
    """

    def __init__(self, function: Callable[..., None]) -> None:
        self._function = function
        self._compiled: Callable[..., None] | None = None

    def __call__(self, *arguments: Any) -> None:
        arguments, num_threads = _for_numba(arguments), torch.get_num_threads()
        with _compiling:
            if self._compiled is None:
                self._compiled = _compiled(self._function, ((0, 1), *arguments))
        with ThreadPoolExecutor(num_threads, thread_name_prefix="vidgen-kernel") as pool:
            others = [pool.submit(self._compiled, (first, num_threads), *arguments) for first in range(1, num_threads)]
            self._compiled((0, num_threads), *arguments)
        for other in others:
            other.result()


def require_shape(tensor: Tensor, *shape: int) -> None:
    """Refuse a tensor in which a kernel would read or write out of bounds."""
    if tensor.shape != shape:
        raise ValueError(f"expected a tensor of the shape {shape}, got {tuple(tensor.shape)}")


def _for_numba(value: Any) -> Any:
    if isinstance(value, Tensor):
        return value.detach().contiguous().numpy()
    if isinstance(value, tuple):
        return getattr(value, "_make", tuple)(map(_for_numba, value))
    return np.float32(value) if isinstance(value, float) else value


def _compiled(function: Callable[..., None], arguments: tuple[Any, ...]) -> Callable[..., None]:
    """Compile a kernel for arguments of these types, or load it from Numba's cache."""
    import numba

    for called in FOR_NUMBERS.keys() - _known_to_numba:
        _register(called)
    narrow, signature = _in_float32(function), tuple(map(numba.typeof, arguments))

    # Numba only notices changes in a kernel's own file. The name of its cache therefore covers all that the kernel uses.
    facts = repr([_OPTIONS, signature, *_layouts(arguments), *_ingredients(function)])
    name = hashlib.sha256(facts.encode()).hexdigest()[:16]
    narrow.__qualname__ += f"_{name}"
    try:
        compiled = numba.njit(nogil=True, cache=True, **_OPTIONS)(narrow)
        with _checked_cache(Path(compiled.stats.cache_path), name):
            compiled.compile(signature)
        compiled.disable_compile()
    except Exception as error:  # a cache without a folder, or on a full disk; other errors come again
        compiled = numba.njit([signature], nogil=True, **_OPTIONS)(narrow)
        log.warning("compiled code cannot be kept, so each start is slow (%s); set NUMBA_CACHE_DIR to an empty folder", error)
    return cast("Callable[..., None]", compiled)


@contextmanager
def _checked_cache(folder: Path, name: str) -> Iterator[None]:
    """Delete the cached files of a kernel unless they are as they were written. Numba would run damaged machine code."""

    def checksum() -> bytes:
        return hashlib.sha256(b"".join(file.read_bytes() for file in sorted(folder.glob(pattern)))).digest()

    pattern, record = f"*_{name}-*.nb[ic]", folder / f"{name}.sha256"
    recorded = record.read_bytes() if record.is_file() else None
    if checksum() != recorded:
        for file in folder.glob(pattern):
            file.unlink(missing_ok=True)
    yield
    if checksum() != recorded:
        durable.write_bytes(record, checksum())


def _register(function: Callable[..., Any]) -> None:
    from numba.extending import overload

    narrow = _in_float32(FOR_NUMBERS[function])
    options: Any = _OPTIONS | {"forceinline": True}
    overload(function, jit_options=options, strict=False)(lambda *_, **__: narrow)
    _known_to_numba.add(function)


def _in_float32(function: Callable[..., Any]) -> FunctionType:
    """Copy a function with float32 for its constants. Numba would otherwise widen all that they touch to float64."""
    code, scope = function.__code__, function.__globals__
    used = {name: _for_numba(scope[name]) for name in code.co_names if name in scope}
    return FunctionType(code.replace(co_consts=_for_numba(code.co_consts)), scope | used)


def _layouts(value: Any) -> Iterator[Any]:
    """Yield the fields of the named tuples in an argument, which its type in Numba does not show."""
    if isinstance(value, tuple):
        yield type(value).__module__, getattr(value, "_fields", ())
        for part in value:
            yield from _layouts(part)


def _ingredients(kernel: Callable[..., Any]) -> Iterator[Any]:
    """Yield the code of a kernel and of all that it calls, and the constants and classes that they name."""
    functions = [kernel]
    for function in functions:
        code, scope = function.__code__, function.__globals__
        yield code.co_code, code.co_consts, code.co_names, code.co_varnames
        for value in map(scope.get, code.co_names):
            if isinstance(value, FunctionType):
                functions += {FOR_NUMBERS.get(value, kernel)}.difference(functions)
            elif isinstance(value, enum.EnumMeta):
                yield list(value)
            elif not isinstance(value, ModuleType):
                yield value, getattr(value, "_fields", ())
