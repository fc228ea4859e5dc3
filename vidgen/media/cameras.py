"""Live frames: cameras, a stream on standard input, and files played at their recorded speed."""

import errno
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, BinaryIO, Literal

import av
import numpy as np

from vidgen.errors import InputError
from vidgen.media.conversion import Conversion, decode_image, decoder_of
from vidgen.media.frames import open_source
from vidgen.media.paths import is_standard_input

CAMERA = "camera"
STANDARD_INPUT = "-"
_RETRY_SECONDS, _MAX_SILENT_SECONDS = 0.005, 10
"""How soon a camera without a new frame is asked again, and for how long."""


@dataclass(frozen=True)
class LiveFrame:
    """A frame and its time of arrival.

    Attributes:
        pixels: uint8 [H,W,3] RGB; [H,W] ids for gray streams of label maps.
        captured: when it arrived, by `time.monotonic`.
        name: for messages.
        palette: of indexed label maps, the color of each id.
    """

    pixels: np.ndarray
    captured: float
    name: str
    palette: np.ndarray | None = None


def _is_camera(where: str) -> bool:
    return where == CAMERA or where.startswith(f"{CAMERA}:")


def is_stored(where: str) -> bool:
    """Whether a source is a file or a folder, which can be read ahead, rather than a camera or standard input."""
    return not _is_camera(where) and not is_standard_input(where)


def live_frames(where: str, *, kind: Literal["pictures", "labels"], stop: threading.Event) -> Iterator[LiveFrame]:
    """Frames of `camera`, `camera:N`, `camera:NAME`, `-` or a file, until it ends or `stop` is set.

    Raises:
        InputError: it does not exist, is in use, cannot be read, or breaks off.
    """
    if _is_camera(where):
        yield from _camera(where, stop)
    elif where == STANDARD_INPUT:
        yield from _standard_input(kind, stop)
    else:
        yield from _paced(where, kind, stop)


def _paced(where: str, kind: Literal["pictures", "labels"], stop: threading.Event) -> Iterator[LiveFrame]:
    source = open_source(where, kind=kind)
    started, first = time.monotonic(), None
    for frame in source:
        first = frame.pts if first is None else first
        due = started + float((frame.pts - first) * source.time_base)
        if stop.wait(max(0.0, due - time.monotonic())):
            return
        yield LiveFrame(frame.pixels, time.monotonic(), frame.name, frame.palette)


def camera_arguments(where: str, platform: str = sys.platform) -> dict[str, Any]:
    """The arguments of `av.open` for `camera`, `camera:N` or `camera:NAME`.

    Raises:
        InputError: there is no such camera.
    """
    chosen = where.partition(":")[2] or "0"
    if platform == "darwin":  # AVFoundation would ask for 29.97 frames a second, which built-in cameras refuse
        return {"file": chosen, "format": "avfoundation", "options": {"framerate": "30"}}
    if platform == "win32":  # DirectShow knows names, not numbers
        if not chosen.isdecimal():
            return {"file": f"video={chosen.removeprefix('video=')}", "format": "dshow"}
        cameras = [device for device in av.enumerate_input_devices("dshow") if device.media_types != ["audio"]]
        if int(chosen) < len(cameras):
            return {"file": f"video={cameras[int(chosen)].name}", "format": "dshow"}
        have = [device.description for device in cameras]
    else:
        chosen = f"/dev/video{chosen}" if chosen.isdecimal() else chosen
        if Path(chosen).exists():
            return {"file": chosen, "format": "v4l2"}
        have = sorted(str(path) for path in Path("/dev").glob("video*"))
    raise InputError(f"{where}: there is no camera {chosen} here (cameras: {', '.join(have) or 'none'})")


def _camera(where: str, stop: threading.Event) -> Iterator[LiveFrame]:
    with _explained(where) as count, av.open(**camera_arguments(where)) as container:
        yield from _decoded(container, where, "pictures", stop, count)
        if not stop.is_set():
            raise InputError(f"{where}: stopped sending after {count[0]} frames; was it unplugged?")


def _standard_input(kind: Literal["pictures", "labels"], stop: threading.Event) -> Iterator[LiveFrame]:
    stream: Any = sys.stdin.buffer if sys.stdin.buffer.seekable() else _Arriving(sys.stdin.buffer)
    options = {"protocol_whitelist": "pipe"}  # playlists and file lists cannot open anything else
    with _explained("standard input") as count, av.open(stream, options=options) as container:
        yield from _decoded(container, "standard input", kind, stop, count)


class _Arriving:
    """A pipe that returns the data that has arrived; a buffered file would wait for the full number of bytes."""

    def __init__(self, pipe: BinaryIO) -> None:
        self._pipe: Any = pipe

    def read(self, size: int) -> bytes:
        """At least one byte; no bytes at the end."""
        content: bytes = self._pipe.read1(size)
        return content


def _decoded(
    container: Any, name: str, kind: Literal["pictures", "labels"], stop: threading.Event, count: list[int]
) -> Iterator[LiveFrame]:
    if not container.streams.video:
        raise InputError(f"{name}: holds no video")
    stream = container.streams.video[0]
    if stream.cctx is None:
        raise InputError(f"{name}: unknown codec")
    conversion, decoder = Conversion(name, stream), decoder_of(stream)
    for packet in _packets(container, stream, stop):
        for frame in decoder.decode(packet):
            if stop.is_set():
                return
            pixels = conversion.labels(frame, exact=False) if kind == "labels" else conversion.shown(frame)
            count[0] += 1
            yield LiveFrame(pixels, time.monotonic(), f"{name} frame {count[0] - 1}")


def _packets(container: Any, stream: Any, stop: threading.Event) -> Iterator[Any]:
    """The packets of a stream. Between two frames, AVFoundation answers "try again"."""
    waited = 0.0
    while waited < _MAX_SILENT_SECONDS:
        with suppress(BlockingIOError):
            for packet in container.demux(stream):
                waited = 0.0
                yield packet
            return
        if stop.wait(_RETRY_SECONDS):
            return
        waited += _RETRY_SECONDS


@contextmanager
def _explained(name: str) -> Iterator[list[int]]:
    """Turn errors of the library into messages that name the cause; the list holds the number of frames so far."""
    count = [0]
    try:
        yield count
    except (av.error.FFmpegError, OSError) as error:
        reason = {errno.EBUSY: "is in use by another program", errno.EACCES: "may not be opened by this user"}.get(error.errno or 0)
        if count[0]:
            reason = f"broke off after {count[0]} frames ({error.strerror or error}); was it unplugged?"
        raise InputError(f"{name}: {reason or f'cannot be opened ({error.strerror or error})'}") from error


def decode_picture(content: bytes, name: str) -> np.ndarray:
    """Decode a JPEG sent by a page to uint8 [H,W,3] RGB.

    Raises:
        InputError: the content is damaged or not a JPEG.
    """
    if (image := decode_image(content, "mjpeg", name)) is None:
        raise InputError(f"{name}: not a JPEG image")
    return image.shown()
