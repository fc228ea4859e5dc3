"""Encoded frames in a plain file, from which an interrupted output is written again without generating or encoding them twice."""

import struct
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from vidgen.system import durable

_HEADER = struct.Struct("<Qqqq?")


class Packet(NamedTuple):
    """An encoded frame, with the times at which it is shown and decoded. As in FFmpeg, an unknown duration is 0."""

    content: bytes
    pts: int
    dts: int
    duration: int = 0
    is_keyframe: bool = True


Journal = Callable[[Packet], None]


@contextmanager
def write_journal(path: Path) -> Iterator[Journal]:
    """Start a file, and yield the function that adds a packet. All are on the disk when the context ends."""
    durable.operations.remove(path)
    with durable.appending(path) as file:
        yield lambda packet: file.write(_HEADER.pack(len(packet.content), *packet[1:]) + packet.content)
        file.sync()


def read_journal(path: Path) -> Iterator[Packet]:
    """Yield the packets of a complete file."""
    with path.open("rb") as file:
        while header := file.read(_HEADER.size):
            num_bytes, *fields = _HEADER.unpack(header)
            yield Packet(file.read(num_bytes), *fields)
