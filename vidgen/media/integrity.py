"""Checks that decoders omit: sizes that would fill the memory, truncated files, label frames with wrong checksums."""

from __future__ import annotations

import os
import zlib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO, Literal

from vidgen.errors import InputError

MAX_PIXELS = 64_000_000
"""Largest height x width that is decoded; without a limit, a small file could fill the memory."""
MAX_GIF_PIXELS = 16_000_000
"""The limit for GIF, whose decoders hold several frames at four bytes a pixel."""

_FIRST_BOXES = (b"ftyp", b"styp", b"moov", b"mdat", b"moof", b"wide", b"free", b"skip", b"pnot")
_BOXES = (*_FIRST_BOXES, b"sidx", b"mfra", b"udta", b"uuid", b"meta")
"""Boxes of MP4 and MOV; data that cameras add between or after them may appear to have any length."""
_EBML, _SEGMENT = b"\x1a\x45\xdf\xa3", b"\x18\x53\x80\x67"
_TRACKS, _CLUSTER, _CHECKSUM = b"\x16\x54\xae\x6b", b"\x1f\x43\xb6\x75", b"\xbf\x84"
_PARTS = (_TRACKS, _CLUSTER, *map(bytes.fromhex, ("114d9b74", "1549a966", "1254c367", "1c53bb6b", "1941a469", "1043a770", "ec")))
"""Elements of a Matroska segment by their first bytes; a cluster holds frames."""
_TRACK, _VIDEO, _PIXEL_CROP = b"\xae", b"\xe0", (b"\x54\xbb", b"\x54\xaa", b"\x54\xcc", b"\x54\xdd")
_LONGEST_TRACKS = 1 << 20
_SLICE_FOOTER_BYTES = 8
_MIRRORED_BITS = bytes(int(f"{value:08b}"[::-1], 2) for value in range(256))


def check_size(name: str, width: int, height: int, most: int = MAX_PIXELS) -> None:
    """Refuse frames too large to decode, from the size that the header states.

    Raises:
        InputError: there are more than `most` pixels.
    """
    if width * height > most:
        raise InputError(
            f"{name}: {width}x{height} is {width * height / 1e6:.0f} million pixels; at most {most / 1e6:.0f} are read"
        )


def missing_bytes(path: Path) -> int:
    """Number of bytes that a truncated video file lacks, by the lengths stated in its container; 0 if none are stated.

    Source: ISO 14496-12 section 4.2 (boxes), RFC 8794 section 6 (EBML), the RIFF header of AVI, the trailer of GIF.
    """
    size = path.stat().st_size
    with open(path, "rb") as file:
        head = file.read(64)
        if head.startswith(_EBML):
            end = _matroska_end(file, head, size)
        elif head.startswith(b"RIFF"):
            stated = int.from_bytes(head[4:8], "little")
            end = 8 + stated if stated != size else size  # some cameras count the header too
        elif head.startswith(b"GIF8"):
            file.seek(0)
            end = size + (not any(block.kind == "trailer" for block in gif_blocks(file)))
        else:
            end = _boxes_end(file, size) if head[4:8] in _FIRST_BOXES else 0
    return max(0, end - size)


def _boxes_end(file: BinaryIO, size: int) -> int:
    """End of the last top-level box of an MP4 or MOV file."""
    position = 0
    while position < size:
        file.seek(position)
        header = file.read(16).ljust(16, b"\0")
        length = int.from_bytes(header[:4], "big")
        if length == 1:
            length = int.from_bytes(header[8:], "big")
        if length < 8 or (position + length > size and header[4:8] not in _BOXES):
            return size
        position += length
        if header[4:8] == b"moof" and position + 8 > size:  # the frames of a fragment follow in a box of their own
            return position + 8
    return position


def _matroska_end(file: BinaryIO, head: bytes, size: int) -> int:
    """End of the segment of a Matroska file; in a live recording, which does not state it, end of its last element."""
    if (segment := _segment(head)) is None:
        return 0
    position, length = segment
    if length is not None:
        return position + length
    while position < size:
        if (part := _part_at(file, position)) is None:
            return size
        position = part[2]
    return position


def has_damaged_tracks(path: Path) -> bool:
    """Whether the tracks of a Matroska file have a wrong checksum. FFV1 takes the size of its frames from there, unchecked.

    Source: RFC 8794 section 11.3.1.
    """
    with open(path, "rb") as file:
        content = _tracks(file)
    return content.startswith(_CHECKSUM) and zlib.crc32(content[6:]) != int.from_bytes(content[2:6], "little")


def matroska_crop(file: BinaryIO) -> tuple[int, ...]:
    """The hidden margins of the only track in a header that FFmpeg wrote: top, bottom, left, right. Source: RFC 9559."""
    video = _children(_children(_children(_tracks(file)).get(_TRACK, b"")).get(_VIDEO, b""))
    return tuple(int.from_bytes(video.get(side, b""), "big") for side in _PIXEL_CROP)


def _tracks(file: BinaryIO) -> bytes:
    """The content of the element that describes the tracks of a Matroska file; empty if there is none."""
    file.seek(0)
    segment = _segment(file.read(64))
    part = None if segment is None else _part_at(file, segment[0])
    while part is not None and part[0] not in (_TRACKS, _CLUSTER):
        part = _part_at(file, part[2])
    if part is None or part[0] != _TRACKS or part[2] - part[1] > _LONGEST_TRACKS:
        return b""
    file.seek(part[1])
    return file.read(part[2] - part[1])


def _children(content: bytes) -> dict[bytes, bytes]:
    """The elements inside a well-formed element, by their id."""
    found, position = {}, 0
    while position < len(content):
        name = content[position : position + 9 - content[position].bit_length()]
        start, length = _element_size(content, position + len(name))
        position = start + (length or 0)
        found[name] = content[start:position]
    return found


def _segment(head: bytes) -> tuple[int, int | None] | None:
    """`_element_size` of the segment in the first bytes of a Matroska file; None if it is not there."""
    if len(head) <= 4:
        return None
    after, header_size = _element_size(head, 4)
    segment = after + (header_size or 0)
    return _element_size(head, segment + 4) if head[segment : segment + 4] == _SEGMENT and segment + 12 <= len(head) else None


def _part_at(file: BinaryIO, position: int) -> tuple[bytes, int, int] | None:
    """The id of one of `_PARTS`, and where its content starts and ends; None for anything else, or an unknown length."""
    part = b""
    if position < file.seek(0, os.SEEK_END):
        file.seek(position)
        part = file.read(12)
    part = part.ljust(12, b"\0")
    id_length = 9 - part[0].bit_length()
    if part[:id_length] not in _PARTS or not part[id_length]:
        return None
    after, length = _element_size(part, id_length)
    return None if length is None else (part[:id_length], position + after, position + after + length)


def _element_size(head: bytes, start: int) -> tuple[int, int | None]:
    """Start of the content of an EBML element, and its length, or None if unknown."""
    length = 9 - head[start].bit_length()
    bits = (1 << 7 * length) - 1
    value = int.from_bytes(head[start : start + length], "big") & bits
    return start + length, None if value == bits else value


class SliceChecksums:
    """Verifies the checksum of every slice of an FFV1 video; files without checksums pass.

    Source: RFC 9043 section 4.9: a slice ends with its length (24 bits), a status byte and the CRC-32 that makes its remainder 0.
    """

    def __init__(self) -> None:
        self._any_right = self._any_wrong = False

    def accept(self, packet: bytes) -> bool:
        """Whether this packet and all earlier ones are intact; one correct checksum shows that the file has them."""
        if _slices_are_right(packet):
            self._any_right = True
        else:
            self._any_wrong = True
        return not (self._any_right and self._any_wrong)


def _slices_are_right(packet: bytes) -> bool:
    # zlib computes the CRC of mirrored bits, inverted at both ends; mirroring the bytes and inverting the ends gives FFV1's.
    mirrored = packet.translate(_MIRRORED_BITS)
    end = len(packet)
    while end > 0:
        footer = end - _SLICE_FOOTER_BYTES
        start = footer - int.from_bytes(packet[max(footer, 0) : footer + 3], "big")
        if start < 0 or zlib.crc32(mirrored[start:end], 0xFFFFFFFF) != 0xFFFFFFFF:
            return False
        end = start
    return True


@dataclass(frozen=True)
class GifBlock:
    """A block of a GIF file and its position: a delay, an image, the trailer that ends the file, or anything else."""

    kind: Literal["delay", "picture", "other", "trailer"]
    start: int


def gif_blocks(file: BinaryIO) -> Iterator[GifBlock]:
    """The blocks of a GIF up to its trailer, or up to invalid or truncated data.

    Source: GIF89a, sections 17 to 27.
    """
    header = file.read(13)
    if len(header) < 13:
        return
    position = 13 + _gif_colors(header[10])
    while True:
        file.seek(position)
        lead = file.read(10)
        if lead[:1] == b";":
            yield GifBlock("trailer", position)
            return
        if lead[:1] == b"!" and len(lead) >= 2:
            kind: Literal["delay", "other"] = "delay" if lead[1] == 0xF9 else "other"
            data = position + 2
        elif lead[:1] == b"," and len(lead) == 10:
            kind, data = "picture", position + 11 + _gif_colors(lead[9])  # type: ignore[assignment]
        else:
            return
        end = _end_of_gif_data(file, data)
        if end is None:
            return
        yield GifBlock(kind, position)
        position = end


def lacks_gif_delays(path: Path) -> bool:
    """Whether a file is a complete, animated GIF that states no delay for some of its images."""
    num_pictures = num_delays = 0
    with open(path, "rb") as file:
        if file.read(4) != b"GIF8":
            return False
        file.seek(0)
        for block in gif_blocks(file):
            if block.kind == "trailer":
                return num_pictures > max(1, num_delays)
            if block.kind == "delay":
                file.seek(block.start + 4)
                num_delays += any(file.read(2))
            num_pictures += block.kind == "picture"
    return False


def _gif_colors(flags: int) -> int:
    """Size in bytes of the color table, from the flags."""
    return 3 * 2 ** ((flags & 7) + 1) if flags & 0x80 else 0


def _end_of_gif_data(file: BinaryIO, position: int) -> int | None:
    """End of a chain of sub-blocks, or None if the file ends first."""
    file.seek(position)
    while True:
        size = file.read(1)
        if not size:
            return None
        position += 1
        if size == b"\0":
            return position
        position += size[0]
        if len(file.read(size[0])) < size[0]:
            return None
