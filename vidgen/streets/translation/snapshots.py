"""Saves the state of vidgen's own objects as data, and restores it.

A snapshot is a line of JSON with the structure, followed by the bytes of its arrays. Unlike pickle, it names no function and
imports nothing: objects are made without their constructors, and only of classes that vidgen has loaded. What was one object stays
one. It is no lasting format: only the code that wrote a snapshot can use it.
"""

import itertools
import json
import sys
from collections import Counter, defaultdict, deque
from collections.abc import Iterator, Sequence
from enum import Enum
from io import BufferedIOBase
from typing import Any

import numpy as np

_BUILTINS: dict[str, Any] = {
    kind.__name__: kind for kind in (int, float, tuple, set, frozenset, list, deque, dict, Counter, defaultdict, slice, range)
}


def dump(state: Any, constants: Sequence[Any] = ()) -> Iterator[bytes]:
    """Return a snapshot in pieces. It only refers to `constants`, which `load` must be given again.

    Raises:
        TypeError: the state holds something that is no data, such as a function.
    """
    encoder = _Encoder(constants)
    structure = json.dumps(encoder.encode(state)).encode() + b"\n"
    return itertools.chain([structure], (array.tobytes() for array in encoder.arrays))


def load(file: BufferedIOBase, constants: Sequence[Any] = ()) -> Any:
    """Read a snapshot.

    Raises:
        ValueError: it is truncated, or holds something that `dump` does not write.
    """
    try:
        return _Decoder(file, constants).decode(json.loads(file.readline()))
    except (LookupError, TypeError, AttributeError, RuntimeError) as error:
        raise ValueError(f"not a snapshot: {error!r}") from error


class _Encoder:
    """Turns a value into [number, form, *content], or into [number] when it occurs again."""

    def __init__(self, constants: Sequence[Any]) -> None:
        self.arrays: list[np.ndarray] = []
        self._seen = list(constants)  # they must stay alive, or their ids would be used again
        self._numbers = {id(value): number for number, value in enumerate(constants)}

    def encode(self, value: Any) -> Any:
        if value is None or type(value) in (bool, int, float, str):
            return value
        if id(value) in self._numbers:
            return [self._numbers[id(value)]]
        number = self._numbers[id(value)] = len(self._seen)
        self._seen.append(value)
        return [number, *self._describe(value)]

    def _describe(self, value: Any) -> list[Any]:
        kind = type(value)
        match value:
            case np.ndarray() if not value.dtype.hasobject:
                # The order in memory is kept, since it decides the order of sums, and so their last bits.
                axes = sorted(range(value.ndim), key=lambda axis: -abs(value.strides[axis]))
                self.arrays.append(value.transpose(axes))
                return ["array", value.dtype.str, self.arrays[-1].shape, axes]
            case np.generic():
                return ["scalar", value.dtype.str, value.item()]
            case _ if kind.__module__ == "torch":
                is_bf16 = str(value.dtype) == "torch.bfloat16"  # which NumPy lacks
                return ["tensor", self.encode((value.float() if is_bf16 else value).cpu().numpy()), str(value.device), is_bf16]
            case np.random.Generator():
                return ["random", value.bit_generator.state]
            case itertools.count():
                return ["count", json.loads(f"[{repr(value).removeprefix('count(').removesuffix(')')}]")]
            case Enum():
                return ["enum", _name_of(kind), value.name]
            case slice() | range():
                return ["span", _name_of(kind), *map(self.encode, (value.start, value.stop, value.step))]
            case tuple() | set() | frozenset():
                return ["items", _name_of(kind), *map(self.encode, value)]
            case list() | deque():
                return ["sequence", _name_of(kind), getattr(value, "maxlen", None), *map(self.encode, value)]
            case dict():
                factory = getattr(value, "default_factory", None)
                return ["mapping", _name_of(kind), factory and _name_of(factory), *map(self.encode, value.items())]
        return ["object", _name_of(kind), {name: self.encode(attribute) for name, attribute in vars(value).items()}]


class _Decoder:
    """Undoes `_Encoder`. What can be part of a cycle is entered under its number before its content is decoded."""

    def __init__(self, file: BufferedIOBase, constants: Sequence[Any]) -> None:
        self._file = file
        self._values = dict(enumerate(constants))

    def decode(self, node: Any) -> Any:
        if not isinstance(node, list):
            return node
        number, *description = node
        if description:
            self._values[number] = self._build(number, description)
        return self._values[number]

    def _build(self, number: int, description: list[Any]) -> Any:
        match description:
            case ["array", dtype, shape, axes]:
                content = self._file.read(np.dtype(dtype).itemsize * int(np.prod(shape)))
                return np.frombuffer(content, dtype).reshape(shape).copy().transpose(np.argsort(axes))
            case ["scalar", dtype, item]:
                return np.dtype(dtype).type(item)
            case ["tensor", array, device, is_bf16]:
                import torch

                return torch.from_numpy(self.decode(array)).to(device, torch.bfloat16 if is_bf16 else None)
            case ["random", state]:
                random = np.random.default_rng()
                random.bit_generator.state = state
                return random
            case ["count", arguments]:
                return itertools.count(*arguments)
            case ["enum", name, member]:
                return _find_class(name).__members__[member]
            case ["span", name, *bounds]:
                return _BUILTINS[name](*map(self.decode, bounds))
            case ["items", name, *items]:
                return (_BUILTINS.get(name) or _find_class(name)._make)(map(self.decode, items))
            case ["sequence", name, maxlen, *items]:
                value = self._values[number] = _BUILTINS[name]() if maxlen is None else deque(maxlen=maxlen)
                value.extend(map(self.decode, items))
            case ["mapping", name, factory, *items]:
                value = self._values[number] = _BUILTINS[name]() if factory is None else defaultdict(_BUILTINS[factory])
                value.update(dict(map(self.decode, items)))
            case ["object", name, attributes]:
                value = self._values[number] = object.__new__(_find_class(name))
                vars(value).update({name: self.decode(node) for name, node in attributes.items()})
            case _:
                raise ValueError(f"not a snapshot: unknown form {description[0]!r}")
        return value


def _name_of(kind: Any) -> str:
    if kind in _BUILTINS.values():
        return str(kind.__name__)
    if not _is_own_class(kind):
        raise TypeError(f"a snapshot cannot hold {kind}")
    return f"{kind.__module__}:{kind.__qualname__}"


def _find_class(name: str) -> Any:
    module, _, attribute = name.partition(":")
    kind = vars(sys.modules[module])[attribute]
    if not _is_own_class(kind):
        raise TypeError(f"{name} is not a vidgen class")
    return kind


def _is_own_class(kind: Any) -> bool:
    return isinstance(kind, type) and kind.__module__.startswith("vidgen.")
