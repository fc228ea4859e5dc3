"""Maps in NumPy's files, as programs save the predictions of a network."""

import math
import zipfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import IO, Any, overload

import numpy as np

from vidgen.errors import InputError
from vidgen.media import integrity, paths

_MAX_UNPACKED_BYTES = 2 << 30
"""Of what is read at once."""
_SKIPPED_BYTES = 1 << 20
"""How much is unpacked at a time on the way to a map."""
_MAX_ID, _VOID = 65535, 255
_ARGMAX_HINT = "save the class of each pixel, such as the argmax of the scores"


def is_array(path: Path) -> bool:
    """Tell whether a path has the suffix of a NumPy file."""
    return path.suffix.lower() in (".npy", ".npz")


@dataclass(frozen=True)
class Stored:
    """The one array of a file, whose numbers begin at `offset` bytes."""

    path: Path
    shape: tuple[int, ...]
    is_transposed: bool
    dtype: np.dtype[Any]
    offset: int

    @staticmethod
    def at(path: Path) -> Stored:
        """Read the header of a file, or raise `InputError`."""
        paths.check_file(path)
        with _opened(path) as file:
            is_first_version = np.lib.format.read_magic(file) == (1, 0)
            header = (np.lib.format.read_array_header_1_0 if is_first_version else np.lib.format.read_array_header_2_0)(file)
            if header[2].kind not in "buif" or min(header[0], default=0) < 0:
                raise ValueError(f"it holds {header[2]} {list(header[0])}")
            return Stored(path, *header, file.tell())

    @property
    def squeezed(self) -> tuple[int, ...]:
        """The shape without axes of one entry."""
        return tuple(side for side in self.shape if side != 1)

    def parts(self, shape: tuple[int, ...], indices: range) -> Iterator[np.ndarray]:
        """Divide the array into parts of a shape, and read some consecutive ones, or raise `InputError`."""
        if self.is_transposed:  # each part is spread over the whole file
            yield from self.read().reshape(-1, *shape)[indices.start : indices.stop]
            return
        with _opened(self.path) as file:
            file.seek(self.offset + indices.start * math.prod(shape) * self.dtype.itemsize)
            for _ in indices:
                yield self._next(file, shape)

    def read(self) -> np.ndarray:
        """Read all of it, or raise `InputError`."""
        with _opened(self.path) as file:
            file.seek(self.offset)
            return self._next(file, self.shape[::-1]).T if self.is_transposed else self._next(file, self.shape)

    def _next(self, file: IO[bytes], shape: tuple[int, ...]) -> np.ndarray:
        if (num_bytes := math.prod(shape) * self.dtype.itemsize) > _MAX_UNPACKED_BYTES:
            raise InputError(
                f"{paths.display(self.path)}: more than {_MAX_UNPACKED_BYTES >> 30} GiB would have to be read at once",
                hint="save a contiguous array [T,H,W]",
            )
        if len(content := file.read(num_bytes)) < num_bytes:
            raise EOFError("it is cut short")
        return np.frombuffer(content, self.dtype).reshape(shape).astype(self.dtype.newbyteorder("="))


@contextmanager
def _opened(path: Path) -> Iterator[IO[bytes]]:
    """Open an .npy, or the only one in an .npz."""
    name = paths.display(path)
    try:
        if path.suffix.lower() == ".npy":
            with path.open("rb") as file:
                yield file
            return
        with zipfile.ZipFile(path) as archive:
            entries = archive.infolist()
            if len(entries) != 1:
                held = paths.few([Path(entry.filename).stem for entry in entries])
                raise InputError(f"{name}: holds the arrays {held}; expected one", hint="save the maps alone")
            with archive.open(entries[0]) as entry:
                entry.MAX_SEEK_READ = _SKIPPED_BYTES  # type: ignore[attr-defined]
                yield entry
    except InputError:
        raise
    except Exception as error:  # damaged headers and archives raise many kinds
        raise InputError(f"{name}: not a readable NumPy array of numbers ({error})") from error


@dataclass(frozen=True)
class Stack(Sequence[np.ndarray]):
    """Consecutive maps of a file, which are read one at a time. Iterate over it: an index unpacks all that lies before."""

    stored: Stored
    shape_of_map: tuple[int, ...]
    indices: range

    @staticmethod
    def of(stored: Stored, num_axes_of_map: int) -> Stack:
        """Take the last axes of an array as a map, and the one before, if there is one, as time."""
        shape = stored.squeezed[-num_axes_of_map:]
        integrity.check_size(paths.display(stored.path), shape[1], shape[0])
        stack = Stack(stored, shape, range(math.prod(stored.squeezed[:-num_axes_of_map])))
        if stored.path.suffix.lower() == ".npy":  # so a file that is cut short fails before any work
            stack[-1]
        return stack

    @property
    def shape(self) -> tuple[int, ...]:
        """That of all maps together."""
        return len(self), *self.shape_of_map

    def __len__(self) -> int:
        return len(self.indices)

    def __iter__(self) -> Iterator[np.ndarray]:
        return self.stored.parts(self.shape_of_map, self.indices)

    @overload
    def __getitem__(self, index: int) -> np.ndarray: ...
    @overload
    def __getitem__(self, index: slice) -> Stack: ...
    def __getitem__(self, index: int | slice) -> np.ndarray | Stack:
        if isinstance(index, slice):
            return replace(self, indices=self.indices[index])
        (one,) = self.stored.parts(self.shape_of_map, range(self.indices[index], self.indices[index] + 1))
        return one


def open_maps(path: Path) -> Stack:
    """Open the label maps of a file as ids [T,H,W] or colors [T,H,W,3].

    Raises:
        InputError: it is damaged, or holds something else.
    """
    stored = Stored.at(path)
    shape = stored.squeezed
    num_axes = 3 if stored.dtype == np.uint8 and shape[-1:] == (3,) else 2
    if len(shape) - num_axes not in (0, 1) or not all(shape):
        found = f"{stored.dtype} {list(stored.shape)}"
        raise InputError(f"{paths.display(path)}: is {found}; expected ids [H,W] or [T,H,W]", hint=_ARGMAX_HINT)
    return Stack.of(stored, num_axes)


def open_stack(path: Path) -> Stack | None:
    """Open the depth maps or mattes of a file, [T,H,W] or with three or four channels; None if it has no such stack.

    Raises:
        InputError: it is damaged.
    """
    if not is_array(path):
        return None
    stored = Stored.at(path)
    shape = stored.squeezed
    num_axes = 3 if shape[-1:] in ((3,), (4,)) else 2
    return Stack.of(stored, num_axes) if len(shape) == num_axes + 1 and all(shape) else None


def load(path: Path) -> np.ndarray:
    """Read the one array of a file, or raise `InputError`."""
    return Stored.at(path).read()


def to_ids(values: np.ndarray, name: str) -> np.ndarray:
    """Convert one map to uint8 or uint16. Negative ids, with which programs mark ignored pixels, become 255.

    Raises:
        InputError: its values are no ids.
    """
    if values.dtype.kind == "f" and not np.array_equal(values, np.rint(values)):
        raise InputError(f"{name}: contains non-integer values; expected class ids", hint=_ARGMAX_HINT)
    if (highest := float(values.max())) > _MAX_ID:
        raise InputError(f"{name}: holds the id {highest:.0f}; the largest supported id is {_MAX_ID}")
    ids = np.where(values < 0, np.uint8(_VOID), values)
    return np.ascontiguousarray(ids, np.uint8 if highest <= _VOID else np.uint16)
