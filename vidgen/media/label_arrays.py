"""Label maps in NumPy's files, as programs save the predictions of a network."""

from __future__ import annotations

import zipfile
from pathlib import Path

import numpy as np

from vidgen.errors import InputError
from vidgen.media import integrity, paths

_MAX_UNPACKED_BYTES = 2 << 30
_MAX_ID, _VOID = 65535, 255
_ARGMAX_HINT = "save the class of each pixel, such as the argmax of the scores"


def is_array(path: Path) -> bool:
    """Tell whether a path has the suffix of a NumPy file."""
    return path.suffix.lower() in (".npy", ".npz")


def open_maps(path: Path) -> np.ndarray:
    """Open the maps of a file as ids [T,H,W] or colors [T,H,W,3]. Those of a .npy stay on the disk until they are used.

    Raises:
        InputError: it is damaged, or holds something else.
    """
    name, stored = paths.display(path), load(path)
    maps = stored.squeeze()
    axes_of_map = 3 if maps.dtype == np.uint8 and maps.shape[-1:] == (3,) else 2
    if maps.ndim == axes_of_map:
        maps = maps[None]
    if maps.ndim != axes_of_map + 1 or maps.dtype.kind not in "buif" or not maps.size:
        raise InputError(f"{name}: is {stored.dtype} {list(stored.shape)}; expected ids [H,W] or [T,H,W]", hint=_ARGMAX_HINT)
    integrity.check_size(name, maps.shape[2], maps.shape[1])
    return maps


def load(path: Path) -> np.ndarray:
    """Open the one array of a file, or raise `InputError`."""
    paths.check_file(path)
    name = paths.display(path)
    try:
        if path.suffix.lower() == ".npy":
            return np.lib.format.open_memmap(path, mode="r")
        with zipfile.ZipFile(path) as archive:
            entries = archive.infolist()
            if len(entries) != 1:
                held = paths.few([Path(entry.filename).stem for entry in entries])
                raise InputError(f"{name}: holds the arrays {held}; expected one", hint="save the maps alone")
            if entries[0].file_size > _MAX_UNPACKED_BYTES:
                raise InputError(f"{name}: unpacks to more than {_MAX_UNPACKED_BYTES >> 30} GiB", hint="save it as .npy")
            with archive.open(entries[0]) as file:
                return np.lib.format.read_array(file, allow_pickle=False)
    except InputError:
        raise
    except Exception as error:  # damaged headers and archives raise many kinds
        raise InputError(f"{name}: not a readable NumPy array of numbers ({error})") from error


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
