"""Checks that decoders omit: sizes that would fill the memory, replaced files, label frames with wrong checksums."""

import zlib
from pathlib import Path

from vidgen.errors import InputError
from vidgen.media import paths

MAX_PIXELS = 64_000_000
"""Largest height x width that is decoded; without a limit, a small file could fill the memory."""
MAX_GIF_PIXELS = 16_000_000
"""The limit for GIF, whose decoders hold several frames at four bytes a pixel."""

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


def version_of(path: Path) -> tuple[int, int] | None:
    """What changes when a file is written again: its size and time. None if it is missing."""
    try:
        status = path.stat()
    except OSError:
        return None
    return status.st_size, status.st_mtime_ns


def check_version(path: Path, version: tuple[int, int] | None) -> None:
    """Refuse a file that is no longer the one that was opened, since a result would mix both.

    Raises:
        InputError: it was replaced, changed or removed.
    """
    if version_of(path) != version:
        paths.check_file(path)
        raise InputError(f"{paths.display(path)}: has changed while it was read", hint="start again when it is complete")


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
