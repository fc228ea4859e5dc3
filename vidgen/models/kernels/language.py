"""The language of kernels: numbers, arrays and loops that write LLVM's intermediate code instead of computing.

A kernel's Python code runs once. The body of `for x in loop(n)` is recorded as a loop, while Python's own loops and conditions are
unrolled. What changes from one round of a recorded loop to the next must be kept in a `Variable` or an array.

Reference: https://llvm.org/docs/LangRef.html
"""

from __future__ import annotations

import functools
import itertools
import operator
import struct
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import NamedTuple, TypeAlias

LANES = 8
FLOAT, INDEX, INT, BOOL = "float", "i64", "i32", "i1"
Number: TypeAlias = "Value | float"
_INTERLEAVED = (0, 8, 1, 9, 4, 12, 5, 13), (2, 10, 3, 11, 6, 14, 7, 15)
_PAIRED = (0, 2, 8, 10, 4, 6, 12, 14), (1, 3, 9, 11, 5, 7, 13, 15)


@dataclass
class Program:
    """The code of the kernel that is being recorded.

    Attributes:
        checks_bounds: check every index, which is slow.
    """

    checks_bounds: bool
    declarations: set[str] = field(default_factory=set)
    variables: list[str] = field(default_factory=list)
    lines: list[str] = field(default_factory=list)
    _numbers: Iterator[int] = field(default_factory=itertools.count)

    def name(self) -> str:
        """A new name for a value or a block."""
        return f"v{next(self._numbers)}"


recording: ContextVar[Program] = ContextVar("recording")


def _write(*lines: str) -> None:
    recording.get().lines.extend(lines)


def emit(instruction: str, kind: str, lanes: int = 1) -> Value:
    """Record an instruction, and return its result."""
    result = Value(f"%{recording.get().name()}", kind, lanes)
    _write(f"{result.name} = {instruction}")
    return result


def _type(kind: str, lanes: int) -> str:
    return kind if lanes == 1 else f"<{lanes} x {kind}>"


def _operator(of_floats: str | None, of_integers: str | None, *, swapped: bool = False) -> Callable[[Value, Number], Value]:
    def apply(self: Value, other: Number) -> Value:
        a, b = _alike(other, self) if swapped else _alike(self, other)
        code = of_floats if a.kind == FLOAT else of_integers
        if code is None:
            raise TypeError(f"{a.kind} does not have this operator")
        return emit(f"{code} {a}, {b.name}", BOOL if "cmp" in code else a.kind, a.lanes)

    return apply


@dataclass(frozen=True, eq=False)
class Value:
    """A number, or a vector with several lanes. `//` and `%` are for integers that are not negative."""

    name: str
    kind: str
    lanes: int = 1

    __add__ = __radd__ = _operator("fadd contract", "add nsw")
    __mul__ = __rmul__ = _operator("fmul contract", "mul nsw")
    __sub__ = _operator("fsub contract", "sub nsw")
    __rsub__ = _operator("fsub contract", "sub nsw", swapped=True)
    __truediv__ = _operator("fdiv", None)
    __rtruediv__ = _operator("fdiv", None, swapped=True)
    __floordiv__ = _operator(None, "udiv")
    __rfloordiv__ = _operator(None, "udiv", swapped=True)
    __mod__ = _operator(None, "urem")
    __and__ = _operator(None, "and")
    __or__ = _operator(None, "or")
    __lt__ = _operator("fcmp olt", "icmp slt")
    __le__ = _operator("fcmp ole", "icmp sle")
    __gt__ = _operator("fcmp ogt", "icmp sgt")
    __ge__ = _operator("fcmp oge", "icmp sge")
    equals = _operator("fcmp oeq", "icmp eq")

    def __str__(self) -> str:
        return f"{self.type} {self.name}"

    def __bool__(self) -> bool:
        raise TypeError("a value is not known until the kernel runs: use when() or where()")

    def __invert__(self) -> Value:
        return self.equals(0)

    @property
    def type(self) -> str:
        """Its type in LLVM."""
        return _type(self.kind, self.lanes)

    def to(self, kind: str) -> Value:
        """The same in another kind of number. A float loses its fraction, and must fit."""
        if kind == self.kind:
            return self
        if self.kind == BOOL:
            code = "uitofp" if kind == FLOAT else "zext"
        else:
            code = "sitofp" if kind == FLOAT else "fptosi" if self.kind == FLOAT else "sext" if kind == INDEX else "trunc"
        return emit(f"{code} {self} to {_type(kind, self.lanes)}", kind, self.lanes)

    def __abs__(self) -> Value:
        return self._intrinsic("fabs")

    def floor(self) -> Value:
        return self._intrinsic("floor")

    def round(self) -> Value:
        return self._intrinsic("roundeven")

    def sqrt(self) -> Value:
        return self._intrinsic("sqrt")

    def clamp(self, low: Number, high: Number) -> Value:
        """Like torch's, this keeps NaN."""
        return minimum(high, maximum(low, self))

    def pick(self, *lanes: int) -> Value:
        """These lanes of a vector."""
        if len(lanes) == 1:
            return emit(f"extractelement {self}, i32 {lanes[0]}", self.kind)
        return emit(f"shufflevector {self}, {self.type} poison, {_integers(lanes)}", self.kind, len(lanes))

    def permuted(self, lanes: Value) -> Value:
        """The lanes of a vector of floats that a vector of integers names. Only their lowest three bits count."""
        function = f"{self.type} @llvm.x86.avx2.permps"
        recording.get().declarations.add(f"declare {function}({self.type}, {lanes.type})")
        return emit(f"call {function}({self}, {lanes})", FLOAT, self.lanes)

    def halves(self) -> tuple[Value, Value]:
        """The first lanes and the last ones."""
        return self.pick(*range(self.lanes // 2)), self.pick(*range(self.lanes // 2, self.lanes))

    def sum(self) -> Value:
        """The sum of the lanes."""
        return self if self.lanes == 1 else total(self.halves()).sum()

    def all(self) -> Value:
        """Whether a condition holds in every lane."""
        return emit(f"bitcast {self} to i{self.lanes}", f"i{self.lanes}").equals(-1)

    def any(self) -> Value:
        """Whether a condition holds in at least one lane."""
        return ~(~self).all()

    def _intrinsic(self, name: str) -> Value:
        function = f"{self.type} @llvm.{name}.{f'v{self.lanes}' * (self.lanes > 1)}f32"
        recording.get().declarations.add(f"declare {function}({self.type})")
        return emit(f"call {function}({self})", FLOAT, self.lanes)


def _integers(numbers: Iterable[int]) -> Value:
    parts = [f"i32 {number}" for number in numbers]
    return Value(f"<{', '.join(parts)}>", INT, len(parts))


def value(number: Number, kind: str = FLOAT, lanes: int = 1) -> Value:
    """A number of this kind, repeated in every lane."""
    if not isinstance(number, Value):
        single = struct.unpack("f", struct.pack("f", number))[0]
        number = Value(f"0x{struct.pack('>d', single).hex()}" if kind == FLOAT else f"{number:d}", kind)
    number = number.to(kind)
    if number.lanes == lanes:
        return number
    return emit(f"insertelement {_type(kind, lanes)} poison, {number}, i32 0", kind, lanes).pick(*[0] * lanes)


def _alike(*numbers: Number, lanes: int = 1) -> list[Value]:
    """The numbers in a common type. Floats win over integers, and vectors of integers keep their kind."""
    values = sorted((each for each in numbers if isinstance(each, Value)), key=lambda each: -each.lanes)
    is_float = any(isinstance(each, float) for each in numbers) or any(each.kind == FLOAT for each in values)
    kind = FLOAT if is_float else values[0].kind if values else INDEX
    return [value(each, kind, max([lanes, *(each.lanes for each in values)])) for each in numbers]


def where(condition: Value, one: Number, other: Number) -> Value:
    """`one` where the condition holds, otherwise `other`."""
    a, b = _alike(one, other, lanes=condition.lanes)
    return emit(f"select {condition}, {a}, {b}", a.kind, a.lanes)


def minimum(one: Number, other: Number) -> Value:
    """The smaller number; `other` if either is NaN."""
    a, b = _alike(one, other)
    return where(a < b, a, b)


def maximum(one: Number, other: Number) -> Value:
    """The larger number; `other` if either is NaN."""
    a, b = _alike(one, other)
    return where(a > b, a, b)


def total(terms: Iterable[Value]) -> Value:
    """The sum of at least one term, from left to right."""
    return functools.reduce(operator.add, terms)


def joined(a: Value, b: Value) -> Value:
    """The lanes of two equally long vectors."""
    return emit(f"shufflevector {a}, {b}, {_integers(range(2 * a.lanes))}", a.kind, 2 * a.lanes)


def transposed(rows: Sequence[Value]) -> list[Value]:
    """Eight vectors of four -> four of eight, in steps that are one instruction each."""
    vectors = [joined(*rows[x::4]) for x in range(4)]
    for _ in range(2):
        vectors = [joined(*vectors[x::2]).pick(*lanes) for x in range(2) for lanes in _INTERLEAVED]
    return vectors


def sums_of(a: Value, b: Value, c: Value, d: Value) -> Value:
    """The sum of each of four vectors of eight, as one vector of four."""

    def pairs(one: Value, other: Value) -> Value:
        return total(joined(one, other).pick(*lanes) for lanes in _PAIRED)

    return total(pairs(pairs(a, b), pairs(c, d)).halves())


def lerp(start: Value, end: Value, share: Number) -> Value:
    """As in torch."""
    return start + (end - start) * share


class Variable:
    """A value that recorded loops and conditions can change."""

    def __init__(self, first: Value) -> None:
        program = recording.get()
        self._first, self._place = first, program.name()
        program.variables.append(f"%{self._place} = alloca {first.type}")
        self.value = first

    @property
    def value(self) -> Value:
        return emit(f"load {self._first.type}, ptr %{self._place}", self._first.kind, self._first.lanes)

    @value.setter
    def value(self, new: Value) -> None:
        _write(f"store {self._first.type} {new.name}, ptr %{self._place}")


def zeros(lanes: int = LANES) -> Variable:
    """A vector to sum up in."""
    return Variable(value(0.0, FLOAT, lanes))


class Span(NamedTuple):
    """Neighboring places along the last axis of an array, which are read or written as one vector."""

    start: Number
    lanes: int = LANES

    def places(self) -> Value:
        """The index of each lane."""
        return _integers(range(self.lanes)) + self.start

    def shifted(self, distance: Number) -> Span:
        return Span(self.start + distance, self.lanes)


@dataclass(frozen=True)
class Array:
    """A tensor. Brackets take an index for every axis; the last one may be a `Span`. Vectors of indices can only read."""

    pointer: Value
    kind: str
    shape: tuple[Value, ...]
    strides: tuple[Value, ...]

    def part(self, *indices: Number) -> Array:
        """What is left after indexing the first axes."""
        count = len(indices)
        return Array(self._address(indices), self.kind, self.shape[count:], self.strides[count:])

    def or_else(self, condition: Value, other: Array) -> Array:
        """This row if the condition holds, otherwise another one of the same length."""
        return Array(where(condition, self.pointer, other.pointer), self.kind, self.shape, self.strides)

    def prefetch(self, distance: Value) -> None:
        """Ask for the memory this many numbers past its start, which need not exist."""
        ahead = emit(f"getelementptr {self.kind}, {self.pointer}, {distance}", "ptr")
        recording.get().declarations.add("declare void @llvm.prefetch.p0(ptr, i32, i32, i32)")
        _write(f"call void @llvm.prefetch.p0({ahead}, i32 0, i32 2, i32 1)")

    def __getitem__(self, key: Number | Span | tuple[Number | Span, ...]) -> Value:
        indices = self._complete(key)
        count = max(index.lanes if isinstance(index, Value) else 1 for index in indices)
        if count == 1:
            lanes = _lanes(indices[-1])
            return emit(f"load {_type(self.kind, lanes)}, {self._address(indices)}, align 1", self.kind, lanes)
        # Single loads, since the gather instruction is slower on many CPUs.
        result = Value("poison", self.kind, count)
        for lane in range(count):
            found = self[tuple(each.pick(lane) if isinstance(each, Value) and each.lanes > 1 else each for each in indices)]
            result = emit(f"insertelement {result}, {found}, i32 {lane}", self.kind, count)
        return result

    def __setitem__(self, key: Number | Span | tuple[Number | Span, ...], number: Number) -> None:
        indices = self._complete(key)
        _write(f"store {value(number, self.kind, _lanes(indices[-1]))}, {self._address(indices)}, align 1")

    def _complete(self, key: Number | Span | tuple[Number | Span, ...]) -> tuple[Number | Span, ...]:
        indices = key if isinstance(key, tuple) and not isinstance(key, Span) else (key,)
        if len(indices) != len(self.shape):
            raise TypeError(f"expected {len(self.shape)} indices, got {len(indices)}")
        return indices

    def _address(self, indices: tuple[Number | Span, ...]) -> Value:
        pointer = self.pointer
        for index, length, stride in zip(indices, self.shape, self.strides, strict=False):
            start = value(index.start if isinstance(index, Span) else index, INDEX)
            if recording.get().checks_bounds:
                require((start >= 0) & (start + _lanes(index) <= length))
            pointer = emit(f"getelementptr {self.kind}, {pointer}, {start * stride}", "ptr")
        return pointer


def _lanes(index: Number | Span) -> int:
    return index.lanes if isinstance(index, Span) else 1


def require(condition: Value) -> None:
    """End the kernel with an `IndexError` unless the condition holds."""
    after = recording.get().name()
    _write(f"br {condition}, label %{after}, label %failed", f"{after}:")


def require_shape(array: Array, *lengths: Number) -> None:
    """The same for the shape of an array. Indices are only checked in tests, so kernels check the shapes that callers choose."""
    require(functools.reduce(operator.and_, (found.equals(wanted) for found, wanted in zip(array.shape, lengths, strict=True))))


@contextmanager
def when(condition: Value) -> Iterator[None]:
    """Run the block only if the condition holds."""
    then, after = recording.get().name(), recording.get().name()
    _write(f"br {condition}, label %{then}, label %{after}", f"{then}:")
    yield
    _write(f"br label %{after}", f"{after}:")


def _repeat(first: Value, following: Callable[[Value], Value], stop: Number) -> Iterator[Value]:
    counter, body, after = Variable(first), recording.get().name(), recording.get().name()
    _write(f"br {first < stop}, label %{body}, label %{after}", f"{body}:")
    yield counter.value
    counter.value = following(counter.value)
    _write(f"br {counter.value < stop}, label %{body}, label %{after}", f"{after}:")


def loop(stop: Number, *, start: Number = 0, step: Number = 1) -> Iterator[Value]:
    """A recorded `range`."""
    return _repeat(value(start, INDEX), lambda index: index + step, stop)


def lanes_where(condition: Value) -> Iterator[Value]:
    """A loop over the lanes in which a condition holds."""
    recording.get().declarations.add("declare i64 @llvm.cttz.i64(i64, i1)")
    packed = emit(f"bitcast {condition} to i{condition.lanes}", f"i{condition.lanes}")
    bits = Variable(emit(f"zext {packed} to i64", INDEX))

    def take(_: object = None) -> Value:
        left = bits.value
        bits.value = left & (left - 1)
        return emit(f"call i64 @llvm.cttz.i64({left}, i1 false)", INDEX)

    return _repeat(take(), take, condition.lanes)


def spans(length: Value) -> Iterator[Span]:
    """A loop over an axis of at least `LANES` places. The last two spans overlap, so a body must not read what it writes."""
    require(length >= LANES)
    for start in loop(length, step=LANES):
        yield Span(minimum(start, length - LANES))


def unrolled(length: int) -> list[Span]:
    """The `spans` of a length that is known. LLVM would take a single `Variable` of, say, 48 lanes apart into numbers."""
    lanes = min(length, LANES)
    return [Span(min(start, length - lanes), lanes) for start in range(0, length, lanes)]


def shared(stop: Number) -> Iterator[Value]:
    """The outermost loop, of which a kernel has one. A free thread takes the next round, so a busy core delays no other."""

    def take(_: object = None) -> Value:
        return emit("atomicrmw add ptr %rounds, i64 1 monotonic", INDEX)

    return _repeat(take(), take, stop)


def rows_of(images: Array, axis: int = 2) -> Iterator[tuple[Value, Value]]:
    """A `shared` loop over the samples and rows of [N,C,H,W], or of an array with its rows along another axis."""
    count, height = images.shape[0], images.shape[axis]
    for index in shared(count * height):
        yield index // height, index % height
