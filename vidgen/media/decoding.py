"""Video files decoded one frame at a time, upright, with their times and colors.

Whatever FFmpeg decodes is read. Truncated files are refused, and so are damaged label videos, whose ids would change; any other
damage is summarized in one warning.

Files are opened by absolute path with the container formats and protocols spelled out, because FFmpeg otherwise follows
references inside files (playlists, ffconcat) to other files and addresses. Containers are closed in `with` blocks: an open
decoder that survives into a forked process makes that process hang.
"""

from __future__ import annotations

import heapq
import logging
import os
import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from fractions import Fraction
from itertools import pairwise
from pathlib import Path
from typing import Any, Literal

import av
import numpy as np

from vidgen.errors import DamagedVideoError, InputError, LossyLabelsError, VidgenError, is_memory_short
from vidgen.media import integrity, paths
from vidgen.media.color import Color
from vidgen.media.conversion import Conversion, decoder_of
from vidgen.system import cpus, file_types

log = logging.getLogger(__name__)

FrameKind = Literal["pictures", "labels"]

SUFFIXES = frozenset(file_types.VIDEOS)
_FORMATS = ",".join(sorted({kind.reader for kind in file_types.VIDEOS.values()}))
_CLOCK_FORMATS = ("mpegts", "mpeg")
_LOSSLESS_CODECS = frozenset({"ffv1", "png", "apng", "rawvideo", "huffyuv", "ffvhuff", "utvideo"})
_CODECS_WITH_HIDDEN_FRAMES = frozenset({"vp8", "libvpx"})
_INDEXED_FORMATS = ("mov,mp4,m4a,3gp,3g2,mj2", "avi")
_FORMATS_IN_PARTS = ("mov,mp4,m4a,3gp,3g2,mj2", "matroska,webm")
_MAX_REST, _MIN_REST = 0.2, 16 << 10  # share of a file after its last frame: sound, an index, attachments
_MAX_GAP = 100  # bytes that Matroska puts between two frames; a label map that the demuxer skips leaves more
_TICK = Fraction(1, 1000)
_ANY_TAGS: dict[str, Any] = {"metadata_errors": "replace"} if int(av.__version__.split(".")[0]) < 19 else {}
"""Accept tags that are not UTF-8. PyAV 19 always does, and no longer has the argument."""
_MAX_UNTIMED = 16
_LIBRARY_ERRORS = (av.FFmpegError, OSError, ValueError, IndexError, EOFError)


@dataclass(frozen=True)
class VideoInfo:
    """Facts about a video that are known before it is decoded.

    Attributes:
        size: (height, width) of the frames as they are read, upright.
        color: of the first frame.
        time_base: seconds per pts unit.
        frame_rate: frames per second, the mean for variable rates.
        num_frames: the count stated by the container, which may be wrong; None if it states none.
        missing_bytes: how many bytes a truncated file lacks.
        has_audio: whether there is sound.
        pixel_aspect: width of a pixel by its height, upright; 1 where it is square or unknown.
        start: pts at which images and sound begin, in files whose times are those of a running clock; 0 in others.
    """

    size: tuple[int, int]
    color: Color
    time_base: Fraction
    frame_rate: Fraction
    num_frames: int | None
    missing_bytes: int
    has_audio: bool
    pixel_aspect: Fraction = Fraction(1)
    start: int = 0


def is_video(path: Path) -> bool:
    """Whether `path` has the suffix of a video."""
    return path.suffix.lower() in SUFFIXES


def probe(path: Path, *, kind: FrameKind = "pictures") -> VideoInfo:
    """Facts about a video, from its header and its first frame.

    Raises:
        InputError: missing, damaged, too large or not a video, or labels requested from a lossy codec.
    """
    with _opened(path) as (container, stream):
        if kind == "labels":
            _check_lossless(paths.display(path), stream)
        frame = next(_frames(container, stream, _Damage(path, stream, kind)), None)
        if frame is None:
            raise InputError(f"{paths.display(path)}: no frame can be read")
        conversion = Conversion(paths.display(path), stream)
        size, aspect = conversion.geometry(frame)
        return VideoInfo(
            size=size,
            color=conversion.color(frame),
            time_base=Fraction(stream.time_base),  # PyAV 19 has a class of its own
            frame_rate=mean_frame_rate(stream),
            num_frames=_num_frames(container, stream),
            missing_bytes=integrity.missing_bytes(path),
            has_audio=bool(container.streams.audio),
            pixel_aspect=aspect,
            start=_clock_start(container, stream),
        )


def _clock_start(container: Any, stream: Any) -> int:
    if container.format.name not in _CLOCK_FORMATS:
        return 0
    return int(Fraction(container.start_time or 0, av.time_base) / stream.time_base)


def read_times(path: Path) -> tuple[np.ndarray, bool]:
    """Presentation times of all frames, int64 [N] in units of the time base, increasing; and whether the file states them all.

    They are read from the packets; frames are decoded, as by `decode`, only if the packets do not state them. Times that the file
    does not state cannot be used for seeking.

    Raises:
        InputError: as for `probe`.
    """
    with _opened(path) as (container, stream):
        times = _packet_times(container, stream)
    if times is not None:
        return np.array(times, dtype=np.int64), True
    with _opened(path) as (container, stream):
        timed = _timed_frames(container, stream, _Damage(path, stream, "pictures"))
        frames = [(pts, frame.pts == pts) for frame, pts in timed]
        are_stated = not _lacks_times(container, stream) and all(stated for _, stated in frames)
    return np.array([pts for pts, _ in frames], dtype=np.int64), are_stated


def _packet_times(container: Any, stream: Any) -> list[int] | None:
    """Times of the packets, from the first that can be decoded; None if packets and frames do not match one to one."""
    if _lacks_times(container, stream) or stream.codec_context.name in _CODECS_WITH_HIDDEN_FRAMES:
        return None
    times: list[int] = []
    first = None
    for packet in _packets(container, stream):
        if not packet.size:
            continue
        if packet.pts is None:
            return None
        if not packet.is_discard:
            times.append(packet.pts)
        if first is None:
            first = next((frame.pts for frame in _decoded(stream, packet) or ()), None)
    times = sorted(time for time in times if first is None or time >= first)
    return None if any(before == after for before, after in pairwise(times)) else times


def _lacks_times(container: Any, stream: Any) -> bool:
    """Whether the file states only decoding times although frames are displayed in another order."""
    return container.format.name == "avi" and stream.codec_context.has_b_frames


def decode(
    path: Path,
    *,
    kind: FrameKind = "pictures",
    color: Color | None = None,
    first_pts: int | None = None,
    can_seek: bool = True,
    on_damage: Callable[[str], None] | None = None,
) -> Iterator[tuple[np.ndarray, int, int | None]]:
    """Frames of a video with their pts, one at a time, upright; and for the last one, its duration, if stated.

    Images are uint8 [H,W,3] RGB; labels are exact ids, uint8 or uint16 [H,W], or colors uint8 [H,W,3]. A frame that cannot be
    decoded repeats the previous one.

    Args:
        color: give images as native pixels of this color instead.
        first_pts: leave out the frames before this time.
        can_seek: whether the file states the times of its frames, so that decoding may start at the keyframe before `first_pts`.
        on_damage: receives one sentence about damage that did not stop reading; by default it is logged.

    Raises:
        DamagedVideoError: the file lacks its end, or labels are damaged; all good frames before that were given.
        InputError: missing, not a video, frames of several sizes, or labels requested from a lossy codec.
    """
    on_damage = on_damage or log.warning
    if first_pts is not None and can_seek:
        try:
            yield from _images(path, kind, color, first_pts, True, on_damage)
        except _NoPlaceToSeekError:
            pass
        else:
            return
    yield from _images(path, kind, color, first_pts, False, on_damage)


class _NoPlaceToSeekError(Exception):
    """Decoding from the keyframe before a frame does not give that frame."""


def _images(
    path: Path, kind: FrameKind, color: Color | None, first_pts: int | None, seeks: bool, on_damage: Callable[[str], None]
) -> Iterator[tuple[np.ndarray, int, int | None]]:
    """See `decode`.

    Raises:
        _NoPlaceToSeekError: before the first frame.
    """
    # One thread holds back the fewest frames, which matters if the last ones are not returned.
    with _opened(path, threads="NONE" if integrity.missing_bytes(path) else "AUTO") as (container, stream):
        if kind == "labels":
            _check_lossless(paths.display(path), stream)
        conversion = Conversion(paths.display(path), stream)
        convert = conversion.labels if kind == "labels" else conversion.shown
        size = None
        damage = _Damage(path, stream, kind)
        if seeks:
            _seek(container, stream, first_pts)
        held: tuple[np.ndarray, int, int | None] | None = None
        try:
            for index, (frame, pts) in enumerate(_timed_frames(container, stream, damage)):
                if first_pts is not None and pts < first_pts:
                    continue
                if held is not None:
                    yield held
                elif seeks and (pts != first_pts or frame.is_corrupt):
                    raise _NoPlaceToSeekError
                size = size or f"{frame.width}x{frame.height}"
                if (found := f"{frame.width}x{frame.height}") != size:
                    raise InputError(
                        f"{paths.display(path)} frame {index}: {found}, but earlier frames are {size}",
                        hint="split the video where its size changes",
                    )
                pixels = convert(frame) if color is None else conversion.native(frame).converted(color)
                held = pixels, pts, frame.duration or None
        except DamagedVideoError:
            if held is not None:
                yield (*held[:2], None)
            raise
        if held is None and seeks:
            raise _NoPlaceToSeekError
        if held is not None:
            yield (*held[:2], _last_duration(container, stream, *held[1:]))
        if not seeks and (sentence := damage.summary(container)):
            on_damage(sentence)


def _seek(container: Any, stream: Any, pts: int | None) -> None:
    """Seek to the keyframe before a time, like a player that started at the beginning.

    The first packet may hold data that decoders need for all others, such as the encoder's version, whose bugs they reproduce.

    Raises:
        _NoPlaceToSeekError: the file has no index, or a damaged one.
    """
    first = next(_packets(container, stream), None)
    if first is not None:
        _decoded(stream, first)
    try:
        container.seek(pts, stream=stream, backward=True)
    except _LIBRARY_ERRORS as error:
        raise _NoPlaceToSeekError from error


def _last_duration(container: Any, stream: Any, pts: int, stated: int | None) -> int | None:
    """How long the last frame is displayed, in units of the time base: up to the end that the file states, otherwise as stated for
    the frame."""
    end = stated_end(container, stream)
    until_end = None if end is None else round(end / stream.time_base) - pts
    return max((duration for duration in (stated, until_end) if duration is not None and duration > 0), default=None)


def _timed_frames(container: Any, stream: Any, damage: _Damage) -> Iterator[tuple[Any, int]]:
    """Decoded frames with increasing times, even if the file has missing or repeated times.

    Leading frames without a time, which cuts between keyframes leave, are placed before the first frame with one, at the mean
    distance between frames.
    """
    step = max(1, round(1 / (mean_frame_rate(stream) * stream.time_base)))
    ordered = _times_in_order(stream) if _lacks_times(container, stream) else None
    untimed: list[Any] = []
    last: int | None = None
    previous = None
    for frame in _frames(container, stream, damage):
        stated = frame.pts if ordered is None else next(ordered, None)
        if last is None and stated is None and len(untimed) < _MAX_UNTIMED:
            untimed.append(frame)
            continue
        if last is None:
            first = stated if stated is not None else (stream.start_time or 0) + len(untimed) * step
            yield from ((early, first - (len(untimed) - index) * step) for index, early in enumerate(untimed))
            last = first
        else:
            time = stated if stated is not None and stated > last else last + (step if stated is None else 1)
            if ordered is None:
                yield from ((previous, lost) for lost in damage.lost_between(last, time))
            last = time
        yield frame, last
        previous = frame
    if last is None:
        start = stream.start_time or 0
        yield from ((frame, start + index * step) for index, frame in enumerate(untimed))
    elif ordered is None:
        yield from ((previous, lost) for lost in damage.lost_between(last, None))


def _times_in_order(stream: Any) -> Iterator[int]:
    """Decoding times of the packets of a file with an index; there are as many as frames to display."""
    return (entry.timestamp for entry in stream.index_entries if entry.size)


def _frames(container: Any, stream: Any, damage: _Damage) -> Iterator[Any]:
    """Decoded frames.

    In a truncated file, each frame waits for the next, since the last may be incomplete. Frames that the decoder still holds at the
    end are dropped, since frames between them are lost.
    """
    held, decoder = None, decoder_of(stream)
    for packet in _packets(container, stream, damage):
        if damage.missing_bytes and packet.dts is None and packet.pts is None:
            break
        damage.check(packet)
        decoded = _decoded(decoder, packet)
        if decoded is None:
            damage.lose(packet)
        for frame in decoded or ():
            if frame.is_corrupt:
                damage.add("the next frame is broken")
            if damage.missing_bytes:
                frame, held = held, frame
            if frame is not None:
                yield frame
                damage.num_read += 1
    if damage.missing_bytes:
        damage.add(f"{damage.missing_bytes} bytes are missing at the end of the file")


def _packets(container: Any, stream: Any, damage: _Damage | None = None) -> Iterator[Any]:
    """The packets of a stream, then an empty one that flushes the decoder, even if the stream breaks off."""
    try:
        yield from container.demux(stream)
    except _LIBRARY_ERRORS as error:
        if damage is not None:
            damage.add(f"reading fails here: {reason_of(error)}")
        last = av.Packet()
        last.stream = stream
        yield last


def _decoded(decoder: Any, packet: Any) -> list[Any] | None:
    """The frames that a packet completes; None if the decoder refuses it."""
    try:
        frames: list[Any] = decoder.decode(packet)
    except _LIBRARY_ERRORS:
        return None
    return frames


class _Damage:
    """Damage found while a video is read.

    Damage to labels or in a truncated file raises DamagedVideoError; any other damage is counted.

    Attributes:
        missing_bytes: at the end of the file.
        num_read: frames so far.
    """

    def __init__(self, path: Path, stream: Any, kind: FrameKind) -> None:
        self.missing_bytes, self.num_read = integrity.missing_bytes(path), 0
        self._name, self._stream = paths.display(path), stream
        self._is_fatal = bool(self.missing_bytes) or kind == "labels"
        self._checksums = integrity.SliceChecksums() if kind == "labels" and stream.codec_context.name == "ffv1" else None
        self._size, self._last_byte = path.stat().st_size, 0
        self._is_gapless = kind == "labels" and stream.container.format.name == "matroska,webm" and _is_silent(stream.container)
        self._num_places = self._num_packets = 0
        self._end = Fraction(0)
        self._lost: list[int] = []
        self._knows_end = False
        if self._is_gapless and integrity.has_damaged_tracks(path):
            raise InputError(f"{self._name}: damaged (the checksum of its header does not match)")

    def add(self, reason: str) -> None:
        """Count a damaged place."""
        if is_memory_short():  # a decoder that gets no memory refuses good packets
            raise MemoryError(reason)
        self._num_places += 1
        if self._is_fatal:
            of_all = f" of {self._stream.frames}" if self._stream.frames else ""
            raise DamagedVideoError(f"{self._name}: damaged after {self.num_read}{of_all} frames ({reason})")

    def check(self, packet: Any) -> None:
        """Check a packet before it is decoded."""
        if packet.is_corrupt:
            self.add("the next packet is incomplete")
        if packet.size and self._checksums is not None and not self._checksums.accept(bytes(packet)):
            self.add("a checksum does not match")
        if self._is_gapless and self._last_byte and (packet.pos or 0) - self._last_byte > _MAX_GAP:
            self.add("there are stray bytes before the next frame")
        self._num_packets += bool(packet.size)
        self._last_byte = max(self._last_byte, (packet.pos or 0) + packet.size)
        if packet.pts is not None:
            self._end = max(self._end, (packet.pts + (packet.duration or 0)) * packet.time_base)
            self._knows_end = self._is_gapless and bool(packet.duration)

    def lose(self, packet: Any) -> None:
        """Count a packet that the decoder refuses."""
        self.add("the decoder refuses the next packet")
        if packet.pts is not None:
            heapq.heappush(self._lost, packet.pts)

    def lost_between(self, last: int, time: int | None) -> Iterator[int]:
        """Times of refused packets between two frames that were decoded, or after the last."""
        while self._lost and (time is None or self._lost[0] <= time):
            lost = heapq.heappop(self._lost)
            if last < lost != time:
                yield lost

    def summary(self, container: Any) -> str | None:
        """One sentence about the damage in a video that was read to its end, or None.

        Raises:
            DamagedVideoError: labels are missing.
        """
        entries = self._stream.index_entries if container.format.name in _INDEXED_FORMATS else ()
        num_stored = sum(entry.size > 0 for entry in entries)
        if self._num_packets < num_stored:
            self.add(f"{num_stored} are stored")
        stated = stated_end(container, self._stream)
        end = ""
        slack = 1 / mean_frame_rate(self._stream) + (-2 * _TICK if self._knows_end else _TICK)  # the last label map may be lost
        if stated is not None and self._end + max(slack, _TICK) < stated:
            end = f" and ends at {float(self._end):.2f} s of the {float(stated):.2f} s that it states"
            self.add(f"it{end[4:]}")
        rest = self._size - self._last_byte
        if container.format.name in _FORMATS_IN_PARTS and not self._stream.frames and rest > max(self._size * _MAX_REST, _MIN_REST):
            end += f" and holds no frames in its last {rest / self._size:.0%}"
            self.add(f"the last {rest / self._size:.0%} of the file hold none")
        if not self._num_places:
            return None
        places = "1 place" if self._num_places == 1 else f"{self._num_places} places"
        return f"{self._name}: is damaged in {places}{end}; frames that cannot be decoded repeat the previous one"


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


def _check_lossless(name: str, stream: Any) -> None:
    codec = stream.codec_context.name
    if codec not in _LOSSLESS_CODECS:
        raise LossyLabelsError(
            f"{name}: {codec} changes label ids; a label video needs a lossless codec",
            hint="keep labels as FFV1 in .mkv or as PNG files",
        )


def mean_frame_rate(stream: Any) -> Fraction:
    """Frames per second stated by a file, or 25."""
    rate = stream.average_rate or stream.guessed_rate or stream.base_rate
    if rate and stream.container.format.name == "gif" and stream.frames and stream.duration:
        # Where rounded delays alternate, FFmpeg takes one of them for all.
        mean_delay = Fraction(stream.duration, stream.frames) * Fraction(stream.time_base)
        if abs(mean_delay - 1 / Fraction(rate)) < Fraction(stream.time_base):
            return 1 / mean_delay
    return Fraction(rate) if rate else Fraction(25)


def _num_frames(container: Any, stream: Any) -> int | None:
    """Number of frames by the stated count or duration, whichever is smaller: edit lists hide frames that are counted."""
    end = stated_end(container, stream)
    if end is None:
        return stream.frames or None
    by_duration = max(1, round((end - (stream.start_time or 0) * stream.time_base) * mean_frame_rate(stream)))
    return min(by_duration, stream.frames or by_duration)


@contextmanager
def _opened(path: Path, *, threads: Literal["NONE", "AUTO"] = "NONE") -> Iterator[tuple[Any, Any]]:
    """Open a container and its first video stream, checked and ready to decode; closed on exit."""
    with open_container(path) as container:
        stream = video_stream(paths.display(path), container)
        stream.thread_type = threads
        stream.codec_context.thread_count = cpus.codec_threads()
        stream.codec_context.options = {"max_pixels": str(integrity.MAX_PIXELS)}
        yield container, stream


@contextmanager
def open_container(path: Path) -> Iterator[Any]:
    """Open a video file; closed on exit.

    Raises:
        InputError: missing, damaged or not a video.
    """
    paths.check_file(path)
    options = {"format_whitelist": _FORMATS, "protocol_whitelist": "file", "max_pixels": str(integrity.MAX_PIXELS)}
    try:
        with av.open(os.path.abspath(path), options=options, **_ANY_TAGS) as container:
            yield container
    except VidgenError:
        raise
    except (av.FFmpegError, OSError, ValueError, IndexError, EOFError) as error:
        raise _unopenable(path, error) from error


def _unopenable(path: Path, error: Exception) -> InputError:
    name = paths.display(path)
    if missing := integrity.missing_bytes(path):
        hint = "no frame can be read without it; write or copy the file again"
        return DamagedVideoError(f"{name}: truncated: {missing} bytes are missing at the end, including the index", hint=hint)
    return paths.foreign_content(path) or InputError(f"{name}: damaged or not a readable video ({reason_of(error)})")


def decode_planes(content: bytes, count: int, max_pixels: int) -> Iterator[np.ndarray]:
    """The first `count` frames, uint8 [3,H,W], of a result of `encoding.encode_planes`.

    Raises:
        InputError: the content is damaged, or its frames are too few or too large.
    """
    decoder = av.VideoCodecContext.create("h264", "r")
    decoder.thread_count, decoder.options = 1, {"err_detect": "explode", "max_pixels": str(max_pixels)}
    try:
        frames = (frame for packet in [*decoder.parse(content), *decoder.parse(None), None] for frame in decoder.decode(packet))
        for _ in range(count):
            frame = next(frames, None)
            if frame is None or frame.is_corrupt or frame.format.name != "yuv444p":
                raise InputError("a frame is missing or incomplete")
            yield frame.to_ndarray()
    except av.FFmpegError as error:
        raise InputError(reason_of(error)) from error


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
    context = stream.codec_context
    if context is None or not context.name:
        raise InputError(f"{name}: unknown codec")
    if not context.width:
        raise InputError(f"{name}: its frame size is missing or above {integrity.MAX_PIXELS / 1e6:.0f} million pixels")
    most = integrity.MAX_GIF_PIXELS if context.name == "gif" else integrity.MAX_PIXELS
    integrity.check_size(name, context.width, context.height, most)
    return stream
