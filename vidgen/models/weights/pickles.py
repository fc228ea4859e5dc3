"""Reads pickled data without unpickling.

Unpickling can execute arbitrary code. Here the instructions are only listed (`pickletools.genops` executes nothing), and only those
that build plain values are interpreted. Nothing is imported: the caller says what each name stands for, and any other is refused.
"""

import pickletools
from collections.abc import Callable, Mapping
from typing import IO, Any

_CONSTANTS = {"NONE": None, "NEWTRUE": True, "NEWFALSE": False}
_VALUES = {
    *("INT", "BININT", "BININT1", "BININT2", "LONG", "LONG1", "LONG4", "FLOAT", "BINFLOAT"),
    *("STRING", "BINSTRING", "SHORT_BINSTRING", "UNICODE", "BINUNICODE", "SHORT_BINUNICODE", "BINUNICODE8"),
    *("BINBYTES", "SHORT_BINBYTES", "BINBYTES8"),
}
_EMPTY = {"EMPTY_DICT": dict, "EMPTY_LIST": list, "EMPTY_TUPLE": tuple}
_IGNORED = {"PROTO", "FRAME", "STOP"}
_MARK = object()


class ForeignNameError(ValueError):
    """The data ask for a class or a function that the caller has not listed."""


def _refuse(*_: object) -> None:
    raise ValueError("it holds more than plain values")


def read(
    stream: IO[bytes],
    names: Mapping[str, object],
    set_state: Callable[[Any, Any], None] = _refuse,
    load_reference: Callable[[Any], object] = _refuse,
) -> Any:
    """Read the next pickled value, and leave `stream` at its end.

    Args:
        names: the stand-ins for classes and functions, by their dotted names. These are all that the data can call.
        set_state: takes the place of `__setstate__`, with the object and its state.
        load_reference: gives the object for a persistent id.

    Raises:
        ForeignNameError: a name is not in `names`.
        Exception: of many kinds, if the data are damaged.
    """
    stack: list[Any] = []
    memo: dict[int, Any] = {}
    argument: Any
    for instruction, argument, _ in pickletools.genops(stream):
        match name := instruction.name:
            case _ if name in _VALUES:
                stack.append(argument)
            case _ if name in _CONSTANTS:
                stack.append(_CONSTANTS[name])
            case _ if name in _EMPTY:
                stack.append(_EMPTY[name]())
            case "MARK":
                stack.append(_MARK)
            case "TUPLE" | "TUPLE1" | "TUPLE2" | "TUPLE3":
                stack.append(tuple(_to_mark(stack) if name == "TUPLE" else _last(stack, int(name[-1]))))
            case "LIST" | "DICT":
                items = _to_mark(stack)
                stack.append(items if name == "LIST" else _pairs(items))
            case "APPEND" | "APPENDS":
                items = _last(stack, 1) if name == "APPEND" else _to_mark(stack)
                stack[-1].extend(items)
            case "SETITEM" | "SETITEMS":
                items = _last(stack, 2) if name == "SETITEM" else _to_mark(stack)
                stack[-1].update(_pairs(items))
            case "PUT" | "BINPUT" | "LONG_BINPUT" | "MEMOIZE":
                memo[len(memo) if name == "MEMOIZE" else argument] = stack[-1]
            case "GET" | "BINGET" | "LONG_BINGET":
                stack.append(memo[argument])
            case "GLOBAL" | "STACK_GLOBAL":
                dotted = argument.replace(" ", ".") if name == "GLOBAL" else ".".join(_last(stack, 2))
                if dotted not in names:
                    raise ForeignNameError(f"it requests {dotted}")
                stack.append(names[dotted])
            case "REDUCE" | "NEWOBJ":
                called, arguments = _last(stack, 2)
                stack.append(called(*arguments))
            case "BUILD":
                (state,) = _last(stack, 1)
                set_state(stack[-1], state)
            case "BINPERSID":
                stack.append(load_reference(*_last(stack, 1)))
            case _ if name not in _IGNORED:
                raise ValueError(f"instruction {name}")
    (result,) = stack
    return result


def _last(stack: list[Any], count: int) -> list[Any]:
    items = stack[-count:]
    if len(items) < count or any(item is _MARK for item in items):
        raise ValueError("its pickle data are malformed")
    del stack[-count:]
    return items


def _to_mark(stack: list[Any]) -> list[Any]:
    items = []
    while (item := stack.pop()) is not _MARK:
        items.append(item)
    return items[::-1]


def _pairs(items: list[Any]) -> dict[Any, Any]:
    """A dictionary from alternating keys and values."""
    return dict(zip(items[::2], items[1::2], strict=True))
