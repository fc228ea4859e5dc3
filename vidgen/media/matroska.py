"""The three facts of a Matroska header that FFmpeg reads, but PyAV does not pass on. Source: RFC 8794 and RFC 9559."""

import zlib
from collections.abc import Iterator
from pathlib import Path

FORMAT = "matroska,webm"
_SEGMENT, _TRACKS, _TRACK, _VIDEO = b"\x18\x53\x80\x67", b"\x16\x54\xae\x6b", b"\xae", b"\xe0"
_CHECKSUM = b"\xbf\x84"
_PIXEL_CROP = (b"\x54\xbb", b"\x54\xaa", b"\x54\xcc", b"\x54\xdd")
_HEADER_BYTES = 1 << 16


def stated_bytes(path: Path) -> int:
    """The length that the file should have; 0 for a live recording, which does not state it."""
    return next((end or 0 for name, _, end in _elements(_header(path)) if name == _SEGMENT), 0)


def has_damaged_tracks(path: Path) -> bool:
    """Whether the tracks have a wrong checksum. FFV1 takes the size of its frames from there, unchecked."""
    content = _content(_header(path), _SEGMENT, _TRACKS)
    return content.startswith(_CHECKSUM) and zlib.crc32(content[6:]) != int.from_bytes(content[2:6], "little")


def crop(header: bytes) -> tuple[int, ...]:
    """The hidden margins of the first track: top, bottom, left, right."""
    video = _content(header, _SEGMENT, _TRACKS, _TRACK, _VIDEO)
    return tuple(int.from_bytes(_content(video, side), "big") for side in _PIXEL_CROP)


def _header(path: Path) -> bytes:
    with open(path, "rb") as file:
        return file.read(_HEADER_BYTES)


def _content(content: bytes, *names: bytes) -> bytes:
    """The content of nested elements; empty if one is missing."""
    for wanted in names:
        content = next((content[start:end] for name, start, end in _elements(content) if name == wanted), b"")
    return content


def _elements(content: bytes) -> Iterator[tuple[bytes, int, int | None]]:
    """Yield the id of each element, and where its content starts and ends. The end of the last may be unknown."""
    position: int | None = 0
    while position is not None and position < len(content):
        field = position + 9 - content[position].bit_length()
        start = field + 9 - int.from_bytes(content[field : field + 1], "big").bit_length()
        unknown = (1 << 7 * (start - field)) - 1
        length = int.from_bytes(content[field:start], "big") & unknown
        end = None if length == unknown else start + length
        yield content[position:field], start, end
        position = end
