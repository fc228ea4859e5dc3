"""Video files opened with FFmpeg, and what their headers and packets tell without decoding.

Files are opened by absolute path, and without the formats that follow references to other files and addresses (playlists,
ffconcat). Containers are closed in `with` blocks: an open decoder that survives into a forked process makes that process hang.
"""

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from fractions import Fraction
from functools import cache
from pathlib import Path
from typing import Any

import av

from vidgen.errors import DamagedVideoError, InputError, VidgenError
from vidgen.media import images, integrity, matroska, paths

LIBRARY_ERRORS = (av.FFmpegError, OSError, ValueError, IndexError, EOFError)
_MOV = "mov,mp4,m4a,3gp,3g2,mj2"
_REFERRING_FORMATS = {"concat", "dash", "hls", "image2", "imf", "lavfi", "mlv", "rtp", "rtsp", "sap", "sdp", "vobsub"}
_TEXT_FORMATS = {"adf", "bin", "idf", "tty", "xbin"}
"""FFmpeg would draw any text as a video."""
_GIF_END = b"\0;"
_STREAMED_AVI_FRAMES = 1 << 30
"""The length that FFmpeg states when it writes to a pipe."""
_MAX_GAP = 100  # bytes that Matroska puts between two packets; a frame that the demuxer skips leaves more
_MAX_REORDERED = 4
"""Packets by which the decoding times of Matroska lag behind."""
_MAX_REST, _MIN_REST = 0.2, 16 << 10  # share of a file after its last packet: an index, tags, what a camera appends
_TICK = Fraction(1, 1000)


@contextmanager
def open_container(path: Path) -> Iterator[Any]:
    """Open a video file; closed on exit.

    Raises:
        InputError: missing, damaged or not a video.
    """
    paths.check_file(path)
    options = {"format_whitelist": _formats(), "protocol_whitelist": "file", "max_pixels": str(integrity.MAX_PIXELS)}
    try:
        with av.open(os.path.abspath(path), options=options) as container:
            yield container
    except VidgenError:
        raise
    except LIBRARY_ERRORS as error:
        raise _unopenable(path, error) from error


@cache
def _formats() -> str:
    """All but stills, which end with `_pipe`. A stream of JPEG images is a video."""
    names = av.formats_available - _REFERRING_FORMATS - _TEXT_FORMATS
    return ",".join(name for name in names if name == "jpeg_pipe" or not name.endswith("_pipe"))


def _unopenable(path: Path, error: Exception) -> InputError:
    if foreign := paths.foreign_content(path):
        return foreign
    name = paths.display(path)
    with open(path, "rb") as file:
        if file.read(8).endswith(b"ftyp"):
            hint = "no frame can be read without it; write or copy the file again"
            return DamagedVideoError(f"{name}: truncated or damaged: its index is missing", hint=hint)
    return InputError(f"{name}: not a readable video ({reason_of(error)})")


def reason_of(error: Exception) -> str:
    """The reason stated by FFmpeg."""
    return str(getattr(error, "strerror", None) or error)


def video_stream(name: str, container: Any) -> Any:
    """The images of a file: the default stream, or the first that is not cover art.

    Raises:
        InputError: there is none, or its frames are too large.
    """
    streams = [stream for stream in container.streams.video if not stream.disposition & stream.disposition.attached_pic]
    if not streams:
        raise InputError(f"{name}: has no video stream")
    stream = next((stream for stream in streams if stream.disposition & stream.disposition.default), streams[0])
    context = stream.cctx
    if context is None or not context.name:
        raise InputError(f"{name}: unknown codec")
    if not context.width:
        raise InputError(f"{name}: its frame size is missing or above {integrity.MAX_PIXELS / 1e6:.0f} million pixels")
    most = integrity.MAX_GIF_PIXELS if context.name == "gif" else integrity.MAX_PIXELS
    integrity.check_size(name, context.width, context.height, most)
    return stream


def mean_frame_rate(stream: Any) -> Fraction:
    """Frames per second stated by a file, or 25."""
    rate = stream.average_rate or stream.guessed_rate or stream.base_rate
    if stream.container.format.flags & av.format.Flags.no_timestamps.value:  # FFmpeg's average for raw streams is always 25
        rate = stream.cctx.framerate or rate
    if stream.container.format.name == "dv":  # its time base, 1/60000, would count as the average
        rate = stream.guessed_rate
    if rate and stream.container.format.name == "gif" and stream.frames and stream.duration:
        # Where rounded delays alternate, FFmpeg takes one of them for all.
        mean_delay = Fraction(stream.duration, stream.frames) * Fraction(stream.time_base)
        if abs(mean_delay - 1 / Fraction(rate)) < Fraction(stream.time_base):
            return 1 / mean_delay
    return Fraction(rate) if rate else Fraction(25)


def stated_end(container: Any, stream: Any) -> Fraction | None:
    """End of the images as stated by the file, in seconds; None if it is stated only for all streams together."""
    start = (stream.start_time or 0) * stream.time_base
    if stream.duration:
        return start + stream.duration * stream.time_base
    tag = re.match(r"(\d+):(\d+):(\d+\.\d+)", stream.metadata.get("DURATION", ""))
    if tag is not None:
        return int(tag[1]) * 3600 + int(tag[2]) * 60 + Fraction(tag[3])
    if container.duration and _is_silent(container) and container.format.name != "flv":  # FLV counts from time 0
        return Fraction(container.start_time or 0, av.time_base) + Fraction(container.duration, av.time_base)
    return None


def _is_silent(container: Any) -> bool:
    """Whether a file holds only images."""
    return all(stream.type == "video" for stream in container.streams)


def is_truncated(path: Path, container: Any, stream: Any) -> bool:
    """Whether a file is shorter than its header or its index says."""
    size, kind = container.size, container.format.name
    if kind == matroska.FORMAT:
        return bool(matroska.stated_bytes(path) > size)
    if kind == "avi":  # FFmpeg shortens the duration by the share of the file that is missing
        return bool((stream.duration or 0) < stream.frames < _STREAMED_AVI_FRAMES)
    if kind == "gif":
        with open(path, "rb") as file:
            file.seek(-2, os.SEEK_END)
            return file.read() != _GIF_END and not images.is_whole_animation(path)
    last = (track.index_entries[-1] for track in container.streams if len(track.index_entries))
    return kind == _MOV and any(entry.pos + entry.size > size for entry in last)


def missing_frames(path: Path, *, are_labels: bool) -> str | None:
    """Say how the packets of a file show that frames are missing; None if they do not. Demuxers skip damage in silence."""
    with open_container(path) as container:
        stream, kind = video_stream(paths.display(path), container), container.format.name
        if kind == "gif":
            return None if images.is_whole_animation(path) else "one of its images is broken"
        if kind not in (_MOV, matroska.FORMAT, "avi") or (kind == _MOV and stream.frames and len(stream.index_entries)):
            return None  # the file states nothing to compare with, or its index leads to each packet
        if are_labels and kind == matroska.FORMAT and matroska.has_damaged_tracks(path):
            return "the checksum of its header does not match"
        found = _read_packets(container, stream, are_labels=are_labels)
        if found.gap is not None and kind == matroska.FORMAT:
            return f"frames are missing after {float(found.gap):.2f} s"
        num_stored = 0 if kind == matroska.FORMAT else sum(entry.size > 0 for entry in stream.index_entries)
        if found.count < num_stored:
            return f"only {found.count} of its {num_stored} frames can be found"
        stated, rest = stated_end(container, stream), container.size - found.last_byte
        slack = 1 / mean_frame_rate(stream) + (-2 * _TICK if are_labels and found.knows_end else _TICK)
        if stated is not None and found.end + max(slack, _TICK) < stated:
            # Durations are often a little wrong, so the bytes of the missing frames must be there too.
            unread = rest + found.num_skipped_bytes * (kind == "avi")  # AVI counts its frames, so it closes up a gap
            has_their_bytes = (kind == "avi" or not found.is_uneven) and unread > container.size * (1 - found.end / stated) / 2
            if are_labels or has_their_bytes:
                return f"it ends at {float(found.end):.2f} s of the {float(stated):.2f} s that it states"
        if kind != "avi" and not container.streams.attachments and rest > max(container.size * _MAX_REST, _MIN_REST):
            return f"its last {rest / container.size:.0%} hold no frames"
        return None


@dataclass
class _Packets:
    """What the packets of a video stream show.

    Attributes:
        end: seconds at which the last frame ends, and `knows_end`, whether its packet states a duration.
        is_uneven: whether the rate varies. The last frame may then be shown for any time.
        gap: seconds after which both bytes and frames were first skipped.
        last_byte, num_skipped_bytes: of the packets of all streams, and between them.
    """

    count: int = 0
    end: Fraction = Fraction(0)
    knows_end: bool = False
    is_uneven: bool = False
    gap: Fraction | None = None
    last_byte: int = 0
    num_skipped_bytes: int = 0


def _read_packets(container: Any, stream: Any, *, are_labels: bool) -> _Packets:
    found, step = _Packets(), 1 / (mean_frame_rate(stream) * stream.time_base)
    last_dts, skipped_at, num_side_bytes = None, None, 0
    for packet in packets_of(container):
        if not packet.size:
            continue
        if found.last_byte and (packet.pos or 0) - found.last_byte > _MAX_GAP + num_side_bytes:
            skipped_at = found.count
            found.num_skipped_bytes += packet.pos - found.last_byte
        found.last_byte = max(found.last_byte, (packet.pos or 0) + packet.size)
        num_side_bytes = sum(part.data_size for part in packet.iter_sidedata())  # such as the alpha of WebM
        if packet.stream_index != stream.index:
            continue
        jumps = None not in (packet.dts, last_dts) and packet.dts - last_dts > 1.5 * step
        if found.gap is None and skipped_at is not None and (are_labels or (jumps and found.count - skipped_at <= _MAX_REORDERED)):
            found.gap = found.end
        found.count, found.is_uneven, last_dts = found.count + 1, found.is_uneven or jumps, packet.dts
        if packet.pts is not None:
            found.end = max(found.end, (packet.pts + (packet.duration or 0)) * packet.time_base)
            found.knows_end = bool(packet.duration)
    return found


def packets_of(container: Any, *streams: Any) -> Iterator[Any]:
    """The packets of some streams or of all, and empty ones that flush their decoders. If reading breaks off, those are corrupt."""
    try:
        yield from container.demux(*streams)
    except LIBRARY_ERRORS:
        for stream in streams:
            last = av.Packet()
            last.stream, last.is_corrupt = stream, True
            yield last
