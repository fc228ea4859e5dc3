"""Maps in NumPy's files, as programs save the predictions of a network."""

import io
import math
import zipfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any

import numpy as np

from vidgen.errors import InputError
from vidgen.media import integrity, paths
from vidgen.media.layers import Layer
from vidgen.system import durable

SUFFIXES = (".npy", ".npz")
_MAX_UNPACKED_BYTES = 2 << 30
"""Of what is read at once."""
_SKIPPED_BYTES = 1 << 20
"""How much is unpacked at a time on the way to a map."""
_MAX_CHANNELS = 4
_MAX_ID, _VOID = 65535, 255
_ARGMAX_HINT = "save the class of each pixel, such as the argmax of the scores"


def is_array(path: Path) -> bool:
    """Tell whether a path has the suffix of a NumPy file."""
    return path.suffix.lower() in SUFFIXES


@dataclass(frozen=True)
class Stored:
    """An .npy, or the array in the `entry` of an .npz, whose numbers begin at `offset` bytes."""

    path: Path
    entry: str | None
    shape: tuple[int, ...]
    is_transposed: bool
    dtype: np.dtype[Any]
    offset: int

    @staticmethod
    def at(path: Path, layer: Layer) -> Stored:
        """Read the header of the array that holds some maps, or raise `InputError`."""
        paths.check_file(path)
        if path.suffix.lower() == ".npy":
            return Stored._of(path, None)
        entries = {entry.removesuffix(".npy"): entry for entry in _entries(path)}
        fitting = list(entries)
        if len(fitting) > 1 and layer.name is None:
            fitting = [name for name, entry in entries.items() if _may_be_maps(path, entry)]
        return Stored._of(path, entries[layer.choose(path, list(entries), layer.likeliest(fitting) or fitting)])

    @staticmethod
    def _of(path: Path, entry: str | None, kinds: str = "buif") -> Stored:
        with _opened(path, entry) as file:
            is_first_version = np.lib.format.read_magic(file) == (1, 0)
            header = (np.lib.format.read_array_header_1_0 if is_first_version else np.lib.format.read_array_header_2_0)(file)
            if header[2].kind not in kinds or min(header[0], default=0) < 0:
                raise ValueError(f"it holds {header[2]} {list(header[0])}")
            return Stored(path, entry, *header, file.tell())

    @property
    def squeezed(self) -> tuple[int, ...]:
        """The shape without axes of one entry."""
        return tuple(side for side in self.shape if side != 1)

    @property
    def others(self) -> list[str]:
        """The further entries of its .npz."""
        return [] if self.entry is None else [entry for entry in _entries(self.path) if entry != self.entry]

    def with_sides(self, sides: Sequence[int]) -> tuple[int, ...]:
        """Give another shape its axes of one entry, as in [T,1,H,W], if that has as many other axes."""
        rest = iter(sides)
        return tuple(1 if side == 1 else next(rest) for side in self.shape) if len(sides) == len(self.squeezed) else tuple(sides)

    def parts(self, shape: tuple[int, ...], indices: range) -> Iterator[np.ndarray]:
        """Divide the array into parts of a shape, and read some consecutive ones, or raise `InputError`."""
        with _opened(self.path, self.entry) as file:
            if self.is_transposed:  # each part is spread over the whole file
                file.seek(self.offset)
                yield from self._next(file, self.shape[::-1]).T.reshape(-1, *shape)[indices.start : indices.stop]
                return
            file.seek(self.offset + indices.start * math.prod(shape) * self.dtype.itemsize)
            for _ in indices:
                yield self._next(file, shape)

    def _next(self, file: IO[bytes], shape: tuple[int, ...]) -> np.ndarray:
        if (num_bytes := math.prod(shape) * self.dtype.itemsize) > _MAX_UNPACKED_BYTES:
            raise InputError(
                f"{paths.display(self.path)}: more than {_MAX_UNPACKED_BYTES >> 30} GiB would have to be read at once",
                hint="save a contiguous array [T,H,W]",
            )
        if len(content := file.read(num_bytes)) < num_bytes:
            raise EOFError("it is cut short")
        return np.frombuffer(content, self.dtype).reshape(shape).astype(self.dtype.newbyteorder("="))


def _entries(path: Path) -> list[str]:
    with _errors(path), zipfile.ZipFile(path) as archive:
        return archive.namelist()


def _may_be_maps(path: Path, entry: str) -> bool:
    """Cameras, rates and names lie beside the maps."""
    try:
        return sum(side > _MAX_CHANNELS for side in Stored._of(path, entry).shape) >= 2
    except InputError:
        return False


@contextmanager
def _errors(path: Path) -> Iterator[None]:
    try:
        yield
    except InputError:
        raise
    except Exception as error:  # damaged headers and archives raise many kinds
        raise InputError(f"{paths.display(path)}: not a readable NumPy array of numbers ({error})") from error


@contextmanager
def _opened(path: Path, entry: str | None) -> Iterator[IO[bytes]]:
    with _errors(path), path.open("rb") as file:
        if entry is None:
            yield file
            return
        with zipfile.ZipFile(file) as archive, archive.open(entry) as unpacked:
            unpacked.MAX_SEEK_READ = _SKIPPED_BYTES  # type: ignore[attr-defined]
            yield unpacked


@dataclass(frozen=True)
class Stack:
    """The maps of a file, one or more, which are read one at a time."""

    stored: Stored
    shape_of_map: tuple[int, ...]
    count: int

    @staticmethod
    def at(path: Path, layer: Layer) -> Stack:
        """Open [H,W] or [T,H,W], with colors or alpha on a last axis, and with any further axes of one entry.

        Raises:
            InputError: the file is damaged or too large, or holds something else.
        """
        stored, are_labels = Stored.at(path, layer), layer.kind == "labels"
        shape = stored.squeezed
        has_channels = (stored.dtype == np.uint8 and shape[-1:] == (3,)) if are_labels else shape[-1:] in ((3,), (4,))
        num_axes = 2 + (has_channels and len(shape) > 2)
        if len(shape) - num_axes not in (0, 1) or not all(shape):
            expected = f"expected {'ids' if are_labels else 'numbers'} [H,W] or [T,H,W]"
            found = f"{paths.display(path)}: is {stored.dtype} {list(stored.shape)}"
            raise InputError(f"{found}; {expected}", hint=_ARGMAX_HINT if are_labels else None)
        stack = Stack(stored, shape[-num_axes:], math.prod(shape[:-num_axes]))
        integrity.check_size(paths.display(path), stack.shape_of_map[1], stack.shape_of_map[0])
        if stored.entry is None and path.stat().st_size < stored.offset + math.prod(shape) * stored.dtype.itemsize:
            raise InputError(f"{paths.display(path)}: not a readable NumPy array of numbers (it is cut short)")
        return stack

    def between(self, start: int, stop: int) -> Iterator[np.ndarray]:
        """Yield some consecutive maps, or raise `InputError`."""
        return self.stored.parts(self.shape_of_map, range(start, stop))


@contextmanager
def writing(path: Path, suffix: str, indices: range, layer: Layer, original: Path | None) -> Iterator[Callable[[np.ndarray], None]]:
    """Give a function that adds a map to a new .npy or .npz, for each of some frames of its `original`.

    The result has that one's axes, and an .npz its other arrays. Those with an entry for each frame are cut as the maps are.
    """
    like = Stack.at(original, layer) if original is not None and is_array(original) else None
    with ExitStack() as opened:
        stream: Any = _Stream(opened.enter_context(durable.appending(path)))
        if suffix == ".npz":
            archive = opened.enter_context(zipfile.ZipFile(stream, "w", zipfile.ZIP_DEFLATED, compresslevel=1))
            if like is not None:
                _copy_other_arrays(like, indices, archive)
            stream = opened.enter_context(archive.open((like and like.stored.entry) or f"{layer.kind}.npy", "w", force_zip64=True))
        has_header = False

        def add(pixels: np.ndarray) -> None:
            nonlocal has_header
            if not has_header:
                shape = (len(indices),) * (len(indices) > 1) + pixels.shape
                _write_header(stream, pixels.dtype, like.stored.with_sides(shape) if like else shape)
                has_header = True
            stream.write(np.ascontiguousarray(pixels).data.cast("B"))

        yield add


def _write_header(file: IO[bytes], dtype: np.dtype[Any], shape: tuple[int, ...]) -> None:
    np.lib.format.write_array_header_1_0(
        file, {"descr": np.lib.format.dtype_to_descr(dtype), "fortran_order": False, "shape": shape}
    )


def _copy_other_arrays(maps: Stack, indices: range, archive: zipfile.ZipFile) -> None:
    for entry in maps.stored.others:
        with archive.open(entry, "w", force_zip64=True) as copy:
            if len(indices) < maps.count and (other := _along_time(maps, entry)):
                length, *sides = other.squeezed
                kept = indices[: len(indices) - (maps.count - length)]
                _write_header(copy, other.dtype.newbyteorder("="), other.with_sides((len(kept), *sides)))
                copy.writelines(part.tobytes() for part in other.parts(tuple(sides), kept))
            else:
                copy.writelines(_content(maps.stored.path, entry))


def _along_time(maps: Stack, entry: str) -> Stored | None:
    """Open an array if it counts the frames, or if it counts their pairs, as flow does. One camera matrix or one mask does not."""
    with suppress(InputError):  # objects can only be copied
        other = Stored._of(maps.stored.path, entry, "buifcmMSUV")
        sides = other.squeezed
        is_single = sides in ((3, 3), (3, 4), (4, 4), maps.shape_of_map)
        if not is_single and (sides[:1] == (maps.count,) or (sides[:1] == (maps.count - 1,) and len(sides) > 2)):
            return other
    return None


def _content(path: Path, entry: str) -> Iterator[bytes]:
    with _opened(path, entry) as file:
        yield from iter(lambda: file.read(_SKIPPED_BYTES), b"")


class _Stream(io.RawIOBase):
    """A file that grows, as NumPy and zipfile expect it."""

    def __init__(self, file: durable.Appender) -> None:
        self._file = file

    def write(self, data: Any) -> int:
        self._file.write(data)
        return len(data)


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
