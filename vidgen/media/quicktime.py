"""Copies the description of a track between QuickTime or MP4 files, which PyAV cannot do for a codec that FFmpeg lacks.

Source: ISO/IEC 14496-12. The box `stsd` is all that says what the samples of a track are.
"""

import io
import struct
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import BinaryIO, NamedTuple

from vidgen.system import durable

MUXERS = ("mov", "mp4")
FORMAT = "mov,mp4,m4a,3gp,3g2,mj2"
_TO_DESCRIPTION = (b"mdia", b"minf", b"stbl", b"stsd")


class _Box(NamedTuple):
    kind: bytes
    start: int
    content: int
    end: int


def sample_description(path: Path, index: int) -> bytes:
    """The description of the track with an index; empty if it has none."""
    with open(path, "rb") as file:
        boxes = _boxes_around(file, index)
        if not boxes:
            return b""
        file.seek(boxes[-1].start)
        return file.read(boxes[-1].end - boxes[-1].start)


def replace_descriptions(path: Path, descriptions: Mapping[int, bytes]) -> None:
    """Give some tracks, by index, other descriptions. The header moves to the end of the file, so that no sample moves."""
    with open(path, "rb") as file:
        old, num_bytes = _boxes_around(file, 0)[0], file.seek(0, io.SEEK_END)
        file.seek(old.start)
        header = bytearray(file.read(old.end - old.start))
    for index, description in descriptions.items():
        *parents, own = _boxes_around(io.BytesIO(header), index)
        header[own.start : own.end] = description
        for box in parents:
            struct.pack_into(">I", header, box.start, box.end - box.start + len(description) - (own.end - own.start))
    durable.overwrite_bytes(path, old.start + 4, b"free".ljust(old.end - old.start - 4, b"\0"))
    durable.overwrite_bytes(path, num_bytes, bytes(header))


def _boxes_around(file: BinaryIO, index: int) -> list[_Box]:
    """The boxes from the header down to the description of a track; none if one is missing."""
    found = [_Box(b"", 0, 0, file.seek(0, io.SEEK_END))]
    for kind, place in ((b"moov", 0), (b"trak", index), *((kind, 0) for kind in _TO_DESCRIPTION)):
        matches = [box for box in _children(file, found[-1]) if box.kind == kind]
        if place >= len(matches):
            return []
        found.append(matches[place])
    return found[1:]


def _children(file: BinaryIO, parent: _Box) -> Iterator[_Box]:
    start = parent.content
    while start + 8 <= parent.end:
        file.seek(start)
        size, kind = struct.unpack(">I4s", file.read(8))
        size = int.from_bytes(file.read(8)) if size == 1 else size or parent.end - start
        if size < 8 or start + size > parent.end:
            return
        yield _Box(kind, start, file.tell(), start + size)
        start += size
