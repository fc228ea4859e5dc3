"""Video files decoded one frame at a time, upright, with their times and colors.

Whatever FFmpeg decodes is read. A frame that it cannot decode is an error, unless the caller accepts damage.
"""

from collections.abc import Generator, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from fractions import Fraction
from itertools import pairwise
from pathlib import Path
from typing import Any, Literal

import av
import numpy as np

from vidgen.errors import DamagedVideoError, InputError, LossyLabelsError, is_memory_short
from vidgen.media import integrity, paths
from vidgen.media.color import Color
from vidgen.media.containers import (
    LIBRARY_ERRORS,
    is_truncated,
    mean_frame_rate,
    open_container,
    packets_of,
    reason_of,
    stated_end,
    video_stream,
)
from vidgen.media.conversion import Conversion, decoder_of
from vidgen.system import cpus, file_types

FrameKind = Literal["pictures", "labels"]

SUFFIXES = frozenset(file_types.VIDEOS)
_CLOCK_FORMATS = ("mpegts", "mpeg")
_LOSSLESS_CODECS = frozenset({"ffv1", "png", "apng", "rawvideo", "huffyuv", "ffvhuff", "utvideo"})
_CODECS_WITH_HIDDEN_FRAMES = frozenset({"vp8", "libvpx"})
_MAX_STEPS_BACK = 8
"""If a frame comes earlier than this before the last one, the clock has restarted, as in joined recordings."""
_MAX_UNTIMED = 16


@dataclass(frozen=True)
class VideoInfo:
    """Facts about a video that are known before it is decoded.

    Attributes:
        size: (height, width) of the frames as they are read, upright.
        color: of the first frame.
        time_base: seconds per pts unit.
        frame_rate: frames per second, the mean for variable rates.
        num_frames: the count stated by the container, which may be wrong; None if it states none.
        is_truncated: whether the file is shorter than it states.
        has_audio: whether there is sound.
        pixel_aspect: width of a pixel by its height, upright; 1 where it is square or unknown.
        start: pts at which images and sound begin, in files whose times are those of a running clock; 0 in others.
        is_lossless: whether its codec is, or has the only profile of H.264 that can be.
    """

    size: tuple[int, int]
    color: Color
    time_base: Fraction
    frame_rate: Fraction
    num_frames: int | None
    is_truncated: bool
    has_audio: bool
    pixel_aspect: Fraction = Fraction(1)
    start: int = 0
    is_lossless: bool = False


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
        frame = next(_frames(container, stream), None)
        if frame is None:
            raise InputError(f"{paths.display(path)}: no frame can be read")
        conversion = Conversion(paths.display(path), stream)
        size, aspect = conversion.geometry(frame)
        return VideoInfo(
            size=size,
            color=conversion.color(frame),
            time_base=Fraction(stream.time_base),  # PyAV has a class of its own
            frame_rate=mean_frame_rate(stream),
            num_frames=_num_frames(container, stream),
            is_truncated=is_truncated(path, container, stream),
            has_audio=bool(container.streams.audio),
            pixel_aspect=aspect,
            start=_clock_start(container, stream),
            is_lossless=not stream.cctx.codec.lossy or (stream.cctx.name == "h264" and "4:4:4" in (stream.cctx.profile or "")),
        )


def _clock_start(container: Any, stream: Any) -> int:
    if container.format.name not in _CLOCK_FORMATS:
        return 0
    return int(Fraction(container.start_time or 0, av.time_base) / stream.time_base)


def read_times(path: Path, *, is_truncated: bool = False) -> tuple[np.ndarray, bool]:
    """Presentation times of all frames, int64 [N] in units of the time base, increasing; and whether the file states them all.

    They are read from the packets; frames are decoded, as by `decode`, only if the packets do not state them. Times that the file
    does not state cannot be used for seeking.

    Args:
        is_truncated: leave out the last frames, which may be incomplete or come after frames that are lost.

    Raises:
        InputError: as for `probe`.
    """
    with _opened(path) as (container, stream):
        times = _packet_times(container, stream, is_truncated)
    if times is not None:
        return np.array(times, dtype=np.int64), True
    with _opened(path) as (container, stream):
        frames = [(pts, frame.pts == pts) for frame, pts in _timed_frames(container, stream)]
        frames = frames[: -1 - stream.cctx.reorder_depth] if is_truncated else frames
        are_stated = not _lacks_times(container, stream) and all(stated for _, stated in frames)
    return np.array([pts for pts, _ in frames], dtype=np.int64), are_stated


def _packet_times(container: Any, stream: Any, is_truncated: bool) -> list[int] | None:
    """Times of the packets, from the first that can be decoded; None if packets and frames do not match one to one."""
    if _lacks_times(container, stream) or stream.cctx.name in _CODECS_WITH_HIDDEN_FRAMES:
        return None
    times: list[int] = []
    first = last_dts = None
    for packet in packets_of(container, stream):
        if not packet.size:
            continue
        if packet.pts is None:
            return None
        if not packet.is_discard:
            times.append(packet.pts)
        if last_dts is not None and packet.dts is not None and packet.dts < last_dts:
            return None
        last_dts = packet.dts
        if first is None:
            first = next((frame.pts for frame in _decoded(stream, packet) or ()), None)
    times = sorted(time for time in times if first is None or time >= first)
    if is_truncated:
        times = [time for time in times if last_dts is not None and time < last_dts]
    return None if any(before == after for before, after in pairwise(times)) else times


def _lacks_times(container: Any, stream: Any) -> bool:
    """Whether the file states only decoding times although frames are displayed in another order."""
    return container.format.name == "avi" and stream.cctx.has_b_frames


def decode(
    path: Path,
    *,
    kind: FrameKind = "pictures",
    color: Color | None = None,
    first_pts: int | None = None,
    can_seek: bool = True,
    accepts_damage: bool = False,
    untagged_matrix: int | None = None,
) -> Iterator[tuple[np.ndarray, int, int | None]]:
    """Frames of a video with their pts, one at a time, upright; and for the last one, its duration, if stated.

    Images are uint8 [H,W,3] RGB; labels are exact ids, uint8 or uint16 [H,W], or colors uint8 [H,W,3].

    Args:
        color: give images as native pixels of this color instead.
        first_pts: leave out the frames before this time.
        can_seek: whether the file states the times of its frames, so that decoding may start at the keyframe before `first_pts`.
        accepts_damage: leave out the frames that cannot be decoded, and take broken ones as they are.
        untagged_matrix: see `Conversion`.

    Raises:
        DamagedVideoError: a frame cannot be decoded; all good frames before it were given.
        InputError: missing, not a video, frames of several sizes, or labels requested from a lossy codec.
    """
    name = paths.display(path)
    conversion, size = None, None
    held: tuple[np.ndarray, int, int | None] | None = None
    try:
        for index, (stream, frame, pts) in enumerate(_frames_from(path, kind, first_pts, can_seek, accepts_damage)):
            if held is not None:
                yield held
            if conversion is None:
                conversion, size = Conversion(name, stream, untagged_matrix), (frame.width, frame.height)
                end = stated_end(stream.container, stream)
                end_pts = None if end is None else round(end / stream.time_base)
            if (frame.width, frame.height) != size:
                found = f"{frame.width}x{frame.height}, but earlier frames are {'x'.join(map(str, size or ()))}"
                raise InputError(f"{name} frame {index}: {found}", hint="split the video where its size changes")
            if color is not None:
                pixels = conversion.native(frame).converted(color)
            else:
                pixels = conversion.labels(frame) if kind == "labels" else conversion.shown(frame)
            held = pixels, pts, frame.duration or None
    except DamagedVideoError:
        if held is not None:
            yield (*held[:2], None)
        raise
    if held is not None:  # the last frame is displayed up to the end that the file states
        pixels, pts, duration = held
        yield pixels, pts, max(duration or 0, 0 if end_pts is None else end_pts - pts) or None


def check_frames(path: Path, kind: FrameKind, first_pts: int | None, last_pts: int | None, *, can_seek: bool) -> None:
    """Decode the frames between two times, or all, without converting them.

    Raises:
        DamagedVideoError: one cannot be decoded.
    """
    for _, _, pts in _frames_from(path, kind, first_pts, can_seek, accepts_damage=False):
        if last_pts is not None and pts >= last_pts:
            return


def _frames_from(
    path: Path, kind: FrameKind, first_pts: int | None, can_seek: bool, accepts_damage: bool
) -> Generator[tuple[Any, Any, int]]:
    """Yield the stream, each decoded frame and its time. If seeking does not lead to the first frame, start at the beginning."""
    for seeks in (True, False) if first_pts is not None and can_seek else (False,):
        with _opened(path, threads="AUTO") as (container, stream):
            if kind == "labels":
                _check_lossless(paths.display(path), stream)
            if seeks and not _seek(container, stream, first_pts):
                continue
            damage = None if accepts_damage else _Damage(paths.display(path), stream, kind, first_pts)
            has_begun = not seeks
            for frame, pts in _timed_frames(container, stream, damage):
                if first_pts is not None and pts < first_pts:
                    continue
                if not has_begun and (pts != first_pts or frame.is_corrupt):
                    break
                has_begun = True
                if damage is not None:
                    damage.give(pts)
                yield stream, frame, pts
            if has_begun:
                return


def _seek(container: Any, stream: Any, pts: int | None) -> bool:
    """Seek to the keyframe before a time, like a player that started at the beginning.

    The first packet may hold data that decoders need for all others, such as the encoder's version, whose bugs they reproduce.

    Returns:
        False if the file has no index, or a damaged one.
    """
    first = next(packets_of(container, stream), None)
    if first is not None:
        _decoded(stream, first)
    try:
        container.seek(pts, stream=stream, backward=True)
    except LIBRARY_ERRORS:
        return False
    return True


def _timed_frames(container: Any, stream: Any, damage: _Damage | None = None) -> Iterator[tuple[Any, int]]:
    """Decoded frames with increasing times, even if the file has missing or repeated times.

    Leading frames without a time, which cuts between keyframes leave, are placed before the first frame with one, at the mean
    distance between frames.
    """
    step = max(1, round(1 / (mean_frame_rate(stream) * stream.time_base)))
    ordered = _times_in_order(stream) if _lacks_times(container, stream) else None
    untimed: list[Any] = []
    last: int | None = None
    offset = 0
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
            if stated is not None and stated + offset < last - _MAX_STEPS_BACK * step:
                offset = last + step - stated
            last = last + step if stated is None else max(stated + offset, last + 1)
        yield frame, last
    if last is None:
        start = stream.start_time or 0
        yield from ((frame, start + index * step) for index, frame in enumerate(untimed))


def _times_in_order(stream: Any) -> Iterator[int]:
    """Decoding times of the packets of a file with an index; there are as many as frames to display."""
    return (entry.timestamp for entry in stream.index_entries if entry.size)


def _frames(container: Any, stream: Any, damage: _Damage | None = None) -> Iterator[Any]:
    """Decoded frames; `damage` is told of those that are lost or broken."""
    decoder = decoder_of(stream)
    for packet in packets_of(container, stream):
        if damage is not None:
            damage.check(packet)
        decoded = _decoded(decoder, packet)
        if damage is not None and decoded is None:
            damage.add("the decoder refuses the next packet")
        for frame in decoded or ():
            if damage is not None and frame.is_corrupt:
                damage.add("the next frame is broken")
            yield frame


def _decoded(decoder: Any, packet: Any) -> list[Any] | None:
    """The frames that a packet completes; None if the decoder refuses it."""
    try:
        frames: list[Any] = decoder.decode(packet)
    except LIBRARY_ERRORS:
        return None
    return frames


class _Damage:
    """Raises DamagedVideoError for damage that reaches the frames from `first_pts` on.

    A recording may begin between two keyframes, and damage before a keyframe ends there. Neither counts.
    """

    def __init__(self, name: str, stream: Any, kind: FrameKind, first_pts: int | None) -> None:
        self._name, self._stream, self._first_pts = name, stream, first_pts
        self._checksums = integrity.SliceChecksums() if kind == "labels" and stream.cctx.name == "ffv1" else None
        self._is_recording = stream.container.format.name in _CLOCK_FORMATS or stream.start_time is None
        self._reason: str | None = None
        self._last_pts: int | None = None

    def check(self, packet: Any) -> None:
        """Check a packet before it is decoded."""
        if packet.is_keyframe and None not in (packet.pts, self._first_pts) and packet.pts <= self._first_pts:
            self._reason = None
        if packet.is_corrupt:
            self.add("the next packet is incomplete")
        if packet.size and self._checksums is not None and not self._checksums.accept(bytes(packet)):
            self.add("a checksum does not match")

    def add(self, reason: str) -> None:
        """Take note of a damaged place."""
        if is_memory_short():  # a decoder that gets no memory refuses good packets
            raise MemoryError(reason)
        if self._last_pts is None and self._is_recording:
            return
        self._reason = reason
        if self._last_pts is not None or self._first_pts is None:
            self._refuse()

    def give(self, pts: int) -> None:
        """Check that the frame at this time may be used."""
        if self._reason is not None:
            self._refuse()
        self._last_pts = pts

    def _refuse(self) -> None:
        start = self._stream.start_time or 0
        pts = next(time for time in (self._last_pts, self._first_pts, start) if time is not None)
        seconds = float((pts - start) * self._stream.time_base)
        raise DamagedVideoError(f"{self._name}: damaged after {seconds:.2f} s ({self._reason})")


def _check_lossless(name: str, stream: Any) -> None:
    codec = stream.cctx.name
    if codec not in _LOSSLESS_CODECS:
        raise LossyLabelsError(
            f"{name}: {codec} changes label ids; a label video needs a lossless codec",
            hint="keep labels as FFV1 in .mkv or as PNG files",
        )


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
        stream.cctx.thread_type = threads
        stream.cctx.thread_count = cpus.codec_threads()
        stream.cctx.options = {"max_pixels": str(integrity.MAX_PIXELS)}
        yield container, stream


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
