"""Reads the depth of an OpenEXR file. FFmpeg decodes only its colors."""

from __future__ import annotations

from pathlib import Path

import numpy as np

from vidgen.errors import InputError
from vidgen.media import integrity, paths

_DEPTH_LAYERS = ("depth", "distance")


def read_depth(path: Path) -> np.ndarray:
    """Return the numbers of the channel that holds depth, [H,W]: Z, that of a layer for depth, or the only one that varies.

    Raises:
        InputError: the file is damaged, or has no such channel.
    """
    channels = {name: pixels for name, pixels in _read_channels(path).items() if name.rpartition(".")[2] != "A"}
    if "Z" in channels:
        return channels["Z"]
    of_depth = [name for name in channels if any(word in name.lower() for word in _DEPTH_LAYERS)]
    lone_z = [name for name in channels if name.endswith(".Z") and f"{name[:-1]}X" not in channels]  # normals have X, Y and Z
    maps = [channels[name] for name in of_depth or lone_z or channels]
    varied = [pixels for pixels in maps if (pixels != pixels.flat[0]).any()] or maps[:1]
    if not varied or not all(np.array_equal(varied[0], other, equal_nan=True) for other in varied[1:]):
        raise InputError(f"{paths.display(path)}: has the channels {paths.few(list(channels))}; expected depth in Z, or in gray")
    return varied[0]


def _read_channels(path: Path) -> dict[str, np.ndarray]:
    import OpenEXR

    paths.check_file(path)
    try:
        for part in OpenEXR.File(str(path), header_only=True).parts:
            (left, top), (right, bottom) = (corner.tolist() for corner in part.header["dataWindow"])
            integrity.check_size(paths.display(path), right - left + 1, bottom - top + 1)
        parts = OpenEXR.File(str(path), separate_channels=True).parts
        channels = {name: channel.pixels for part in parts for name, channel in part.channels.items()}
    except (RuntimeError, ValueError, TypeError):
        channels = {}
    if not channels or any(pixels.dtype.hasobject for pixels in channels.values()):
        raise InputError(f"{paths.display(path)}: damaged, or not a flat OpenEXR image (deep images are not supported)")
    return channels
