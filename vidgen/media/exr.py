"""Writes OpenEXR files, and reads their headers and depth. FFmpeg decodes only their colors."""

from __future__ import annotations

import io
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.errors import InputError
from vidgen.media import integrity, paths
from vidgen.media.color import Color, to_light

SUFFIX = ".exr"
_COLOR_CHANNELS = {"R", "G", "B", "A", "Y"}
_STRUCTURE = {
    *("channels", "chunkCount", "compression", "dataWindow", "displayWindow", "dwaCompressionLevel", "lineOrder", "name"),
    *("screenWindowCenter", "screenWindowWidth", "tiles", "type", "version"),
}
"""Attributes that describe how one file is stored, and so do not apply to its result."""
_KEPT_ATTRIBUTES = {"chromaticities", "framesPerSecond", "keyCode", "timeCode"}
"""Besides all texts and numbers."""
_HALF_BITS = 11
"""The precision of a half float."""
_DEPTH_LAYERS = ("depth", "distance")


def encode(pixels: np.ndarray, color: Color, original: Path | None = None) -> bytes:
    """Return the content of a file for native pixels in sRGB: linear light, premultiplied by alpha.

    Args:
        original: the file that they were made from. If it is OpenEXR too, its timecode and other attributes are copied.
    """
    import OpenEXR

    values = pixels / np.float32(255)
    light, alpha = to_light(values[..., :3], color.transfer), values[..., 3:]
    if alpha.size:
        light *= np.where(alpha > 0, alpha, 1)  # as when reading, so that a glow without alpha stays
    dtype = np.float16 if color.bits <= (16 if color.is_float else _HALF_BITS) else np.float32
    most = float(np.finfo(dtype).max)
    channels = {"RGBA" if alpha.size else "RGB": np.ascontiguousarray(np.dstack([light, alpha]).clip(-most, most), dtype)}
    header = _kept(_headers(original)[0]) if original is not None and original.suffix.lower() == SUFFIX else {}
    content = io.BytesIO()
    OpenEXR.File({**header, "type": OpenEXR.scanlineimage, "compression": OpenEXR.ZIP_COMPRESSION}, channels).write(content)
    return content.getvalue()


def left_out(path: Path, *, keeps_header: bool) -> list[str]:
    """List what a file holds that its result does not."""
    headers = _headers(path)
    channels = [channel.name for header in headers for channel in header.get("channels", ())]
    further = [name for name in channels if name not in _COLOR_CHANNELS]
    attributes = headers[0].keys() - _STRUCTURE - (_kept(headers[0]).keys() if keeps_header else {"pixelAspectRatio"})
    lost = {"the channels": further, "the attributes": sorted(attributes)}
    return [f"{what} {paths.few(names)}" for what, names in lost.items() if names]


def _headers(path: Path) -> list[dict[str, Any]]:
    """Read the attributes of each part. A file that only FFmpeg understands has none."""
    import OpenEXR

    try:
        return [dict(part.header) for part in OpenEXR.File(str(path), header_only=True).parts] or [{}]
    except (RuntimeError, ValueError, TypeError):
        return [{}]


def _kept(header: dict[str, Any]) -> dict[str, Any]:
    return {
        name: value
        for name, value in header.items()
        if name in _KEPT_ATTRIBUTES or (name not in _STRUCTURE and isinstance(value, str | int | float))
    }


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
