"""Reads pix2pixHD's `.npy` files of clusters, which are pickled dictionaries, without executing code in them."""

import io
import re
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.errors import CheckpointError
from vidgen.models.weights import pickles

_MAX_BYTES = 64 << 20
_NUMBERS = re.compile(r"[fiu][1248]$")


class _Made:
    """The result of a call in the file; recorded, not executed."""

    def __init__(self, by: str, *arguments: Any) -> None:
        self.by, self.arguments = by, arguments
        self.state: Any = None


def read_array_dictionary(path: Path) -> dict[int, np.ndarray]:
    """Read a dictionary of integers and numeric arrays from a `.npy` file.

    Raises:
        CheckpointError: the file is missing, damaged, or contains anything but such a dictionary.
    """
    try:
        if path.stat().st_size > _MAX_BYTES:
            raise CheckpointError(f"{path}: too large for a pix2pixHD feature cluster file")
        data = path.read_bytes()
    except OSError as error:
        raise CheckpointError(f"{path}: cannot be read ({error.strerror})") from error
    try:
        whole = pickles.read(_body(data), _NAMES, _set_state)
        if not (isinstance(whole, _Made) and whole.by == "_reconstruct" and isinstance(whole.state[4], list)):
            raise ValueError("it is not a dictionary in an array")
        (content,) = whole.state[4]
        if not isinstance(content, Mapping):
            raise ValueError(f"it holds a {type(content).__name__}, not a dictionary")
        return {int(_number(key)): _array(value) for key, value in content.items()}
    except Exception as error:  # damaged files raise many kinds of errors, even tokenize.TokenError
        raise CheckpointError(
            f"{path}: not a pix2pixHD feature cluster file, or contains non-numeric data; refused ({error})",
            hint="expected a file from pix2pixHD's encode_features.py, such as features_clustered_010.npy",
        ) from error


def _body(data: bytes) -> io.BytesIO:
    """The content after the header, which must declare one Python object."""
    stream = io.BytesIO(data)
    version = np.lib.format.read_magic(stream)
    read_header = np.lib.format.read_array_header_1_0 if version == (1, 0) else np.lib.format.read_array_header_2_0
    shape, _, kind = read_header(stream)
    if kind != np.dtype(object) or shape != ():
        raise ValueError(f"it is an array of {kind} and shape {shape}")
    return stream


def _array(value: Any) -> np.ndarray:
    """The numbers of a recorded array."""
    if not isinstance(value, _Made) or value.by != "_reconstruct":
        raise ValueError("a value is not an array")
    _, shape, kind, column_major, content = value.state
    numbers = np.frombuffer(_as_bytes(content), _dtype(kind)).reshape(shape, order="F" if column_major else "C")
    if not np.isfinite(numbers).all():
        raise ValueError("a number is not finite")
    return numbers


def _number(value: Any) -> Any:
    if isinstance(value, _Made) and value.by == "scalar":
        kind, content = value.arguments
        return np.frombuffer(_as_bytes(content), _dtype(kind))[0].item()
    if not isinstance(value, int | float) or value != int(value):
        raise ValueError(f"key {value!r} is not a whole number")
    return value


def _dtype(value: Any) -> np.dtype:
    if not isinstance(value, _Made) or value.by != "dtype" or not _NUMBERS.match(value.arguments[0]):
        raise ValueError("an array does not hold plain numbers")
    order = value.state[1] if value.state else "<"
    if order not in ("<", ">", "|", "="):
        raise ValueError(f"byte order {order!r}")
    return np.dtype(order + value.arguments[0])


def _as_bytes(content: Any) -> bytes:
    return content.encode("latin1") if isinstance(content, str) else bytes(content)


def _encode(text: str, encoding: str) -> bytes:
    """Python 3's form of bytes for Python 2."""
    if encoding != "latin1":
        raise ValueError(f"encoding {encoding!r}")
    return text.encode("latin1")


def _set_state(target: object, state: object) -> None:
    if not isinstance(target, _Made):
        raise ValueError(f"it gives a state to a {type(target).__name__}")
    target.state = state


_NAMES: dict[str, object] = {
    "_codecs.encode": _encode,
    **{f"numpy.{name}": partial(_Made, name) for name in ("ndarray", "dtype")},
    **{
        f"numpy.{core}.multiarray.{name}": partial(_Made, name) for core in ("core", "_core") for name in ("_reconstruct", "scalar")
    },
}
