"""What a result takes over from its source besides the frames: sound, subtitles, further tracks, chapters, timecode and tags."""

import io
import logging
import math
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from fractions import Fraction
from functools import lru_cache
from pathlib import Path
from typing import Any

import av
from av.stream import Disposition

from vidgen.errors import is_memory_short
from vidgen.media import integrity, paths
from vidgen.media.containers import mean_frame_rate, open_container, packets_of, reason_of, stated_end, video_stream
from vidgen.media.conversion import CROP_KEY, Conversion, tags_of
from vidgen.media.positions import states_position
from vidgen.media.presentation import PLAIN, Presentation

log = logging.getLogger(__name__)

_AAC_RATES = (16000, 22050, 24000, 32000, 44100, 48000)
_TEXT_CODECS = {"mp4": "mov_text", "mov": "mov_text", "matroska": "ass", "webm": "webvtt"}
_TAGS_OF_THE_FILE = {"major_brand", "minor_version", "compatible_brands", "encoder", "duration", "timecode", CROP_KEY.lower()}
_DESCRIPTIVE_TAGS = {"title", "artist", "author", "album", "copyright", "comment", "description", "date", "language", "reel_name"}
"""All that an anonymized result keeps. A camera's own tags can hold a position in any encoding."""
_UNWRITABLE = {"SPHERICAL": "360-degree metadata", "A53_CC": "closed captions"}
_OF_THE_OLD_PIXELS = {"DYNAMIC_HDR_PLUS": "HDR10+", "DOVI_RPU_BUFFER": "Dolby Vision"}
"""Statistics of each frame. Without them, players show the HDR10 or HLG picture that they refine."""
_COVERS = Disposition.attached_pic | Disposition.timed_thumbnails
_TIMECODE = re.compile(r"(\d\d):(\d\d):(\d\d)([:;.])(\d{1,3})")


@dataclass(frozen=True)
class Origin:
    """The part of a file that frames belong to.

    Attributes:
        path: the file.
        start, end: seconds into the file at which the frames begin and end; None for its own start and end.
        is_anonymized: whether the frames hide someone. Their result then takes over only what can be read and states no position.
    """

    path: Path
    start: Fraction | None = None
    end: Fraction | None = None
    is_anonymized: bool = False

    def passed_on(self, tags: Mapping[str, str]) -> dict[str, str]:
        """Choose the tags for the result. One that is meant for a position is never among them, since results get published."""
        allowed = (key for key in tags if not self.is_anonymized or key.lower() in _DESCRIPTIVE_TAGS)
        return {key: tags[key] for key in allowed if not states_position(tags[key] if self.is_anonymized else "", key)}


@dataclass(frozen=True)
class Contents:
    """What a video file holds besides its frames, in words.

    Attributes:
        timecode: of the first frame of the part.
        tracks: what another video can take over.
        unwritable: what none can, since PyAV cannot write it.
        never_kept: what may tell where it was filmed, or describes the frames as they were.
    """

    presentation: Presentation
    timecode: str | None
    tracks: list[str]
    unwritable: list[str]
    never_kept: list[str]


def read_contents(origin: Origin) -> Contents:
    """Look at the header and the first frame of a file."""
    return _read_contents(origin, integrity.version_of(origin.path))


@lru_cache(maxsize=8)
def _read_contents(origin: Origin, _: object) -> Contents:
    name = paths.display(origin.path)
    with open_container(origin.path) as source:
        streams, tags, images = source.streams, tags_of(source), video_stream(name, source)
        presentation, timecode, side_data = PLAIN, _tag(source, "timecode"), []
        with suppress(av.FFmpegError, StopIteration):  # reading tells of damage
            frame, conversion = next(source.decode(images)), Conversion(name, images)
            presentation = Presentation.of(frame, conversion)
            timecode = timecode or conversion.timecode(frame)
            side_data = [kind for kind in (*_UNWRITABLE, *_OF_THE_OLD_PIXELS) if conversion.side_data(frame, kind)]
        rate, first = mean_frame_rate(images), (images.start_time or 0) * Fraction(images.time_base)
        timecode = timecode and later_timecode(timecode, max(0, round(((origin.start or 0) - first) * rate)), rate)
        found = {"sound": streams.audio, "subtitles": streams.subtitles, "further video tracks": _streams(source, "video")}
        found |= {"chapters": source.chapters(), "timecode": timecode, "creation time": "creation_time" in tags}
        found |= {"attachments": streams.attachments}
        never_kept = {
            "location": any(states_position("", key) for key in tags),
            # QuickTime keeps timecode and chapters in data tracks; cameras keep their telemetry there.
            "data tracks": sum("timecode" not in stream.metadata for stream in streams.data) > bool(source.chapters()),
            "cover picture": len(streams.video) > 1 + len(_streams(source, "video")),
            "attachments": origin.is_anonymized and streams.attachments,
            **{text: kind in side_data for kind, text in _OF_THE_OLD_PIXELS.items()},
        }
        unwritable = [text for kind, text in _UNWRITABLE.items() if kind in side_data]
        return Contents(presentation, timecode, _present(found), unwritable, _present(never_kept))


def _present(found: Mapping[str, object]) -> list[str]:
    return [name for name, is_there in found.items() if is_there]


def _streams(source: Any, kind: str) -> list[Any]:
    """The tracks of a kind: "audio", "subtitles", or "video" for those besides the frames, without covers and thumbnails."""
    if kind != "video":
        return list(getattr(source.streams, kind))
    images = video_stream(source.name, source)
    return [stream for stream in source.streams.video if stream is not images and not stream.disposition & _COVERS]


def losses(origin: Origin, muxer: str) -> tuple[list[str], list[str]]:
    """Name the tracks that a format would lose, and what it is known to lack."""
    return _losses(origin, muxer, integrity.version_of(origin.path))


@lru_cache(maxsize=8)
def _losses(origin: Origin, muxer: str, _: object) -> tuple[list[str], list[str]]:
    lost, usual = [], []
    with open_container(origin.path) as source:
        for kind, what in (("audio", "sound"), ("subtitles", "subtitles"), ("video", "further video track")):
            for index, stream in enumerate(_streams(source, kind)):
                codec = stream.cctx.name if stream.cctx is not None else "unknown"
                if kind == "subtitles" and _is_withheld(origin, index):
                    continue
                if (way := _way(origin, kind, muxer, stream)) is None:
                    lost.append(what if kind == "video" else f"{codec} {what}")
                elif way is _AudioConversion and _has_damaged_sound(origin, index):
                    lost.append("damaged parts of the sound")
                elif way is _AudioConversion and codec.startswith("pcm_"):
                    usual.append("uncompressed sound")
        if source.streams.attachments and muxer != "matroska" and not origin.is_anonymized:
            usual.append("attachments")
    return lost, usual


def _is_withheld(origin: Origin, subtitle_index: int) -> bool:
    return origin.is_anonymized and _may_state_position(origin.path, subtitle_index)


def _way(origin: Origin, kind: str, muxer: str, stream: Any) -> type[TrackCopy] | None:
    """How a track gets into a format: as it is or converted. None if it cannot."""
    ways: tuple[type[TrackCopy], ...] = (_SubtitleCopy, _SubtitleConversion)
    if kind == "video":  # it would show what was blurred, and cannot be cut between keyframes
        ways = () if origin.is_anonymized or origin.start or origin.end else (_VideoCopy,)
    elif kind == "audio":  # an .mp4 may hold uncompressed sound, which browsers do not play
        is_raw = muxer == "mp4" and stream.cctx is not None and stream.cctx.name.startswith("pcm_")
        ways = (_AudioConversion,) if is_raw else (TrackCopy, _AudioConversion)
    return next((way for way in ways if _takes(muxer, way.add_stream, stream)), None)


def _has_damaged_sound(origin: Origin, index: int) -> bool:
    """Whether a packet between two good ones cannot be decoded. Recordings often begin and end within one."""
    has_begun = has_failed = False
    with open_container(origin.path) as source:
        for packet in packets_of(source, source.streams.audio[index]):
            seconds = (packet.pts or 0) * (packet.time_base or 0)
            if not packet.size or seconds < (origin.start or 0) or seconds > (origin.end or seconds):
                continue
            try:
                packet.decode()
            except av.FFmpegError, ValueError:
                has_failed = has_begun
                continue
            if has_failed:
                return True
            has_begun = True
    return False


def open_tracks(origin: Origin, kind: str, container: Any, closing: ExitStack) -> list[TrackCopy]:
    """A copier for each track of a kind that the new container supports; `losses` names the others."""
    name, muxer, copies = paths.display(origin.path), container.format.name, []
    with open_container(origin.path) as source:
        num_tracks = len(_streams(source, kind))
    for index in range(num_tracks):
        if kind == "subtitles" and _is_withheld(origin, index):
            log.info("%s: subtitle track %d may tell where it was filmed, and is left out", name, index + 1)
            continue
        stream = _streams(closing.enter_context(open_container(origin.path)), kind)[index]
        if (way := _way(origin, kind, muxer, stream)) is None:
            continue
        if way in (_AudioConversion, _SubtitleConversion):
            what = f"{stream.cctx.name} {'sound' if kind == 'audio' else 'subtitle track'}"
            log.info("%s: %s is not supported in %s and is converted", name, what, ".mkv" if muxer == "matroska" else f".{muxer}")
        copies.append(way(origin, stream, container))
    return copies


def copy_metadata(origin: Origin, container: Any) -> None:
    """Give a new container the tags, the timecode, the chapters and the attachments of the part of a file."""
    with open_container(origin.path) as source:
        container.metadata.update(
            origin.passed_on({key: text for key, text in tags_of(source).items() if key not in _TAGS_OF_THE_FILE})
        )
        if created := _tag(source, "creation_time"):
            container.metadata["creation_time"] = created.partition(";")[0]  # FFmpeg joins repeated tags
        if (reel := _tag(source, "reel_name")) and origin.passed_on({"reel_name": reel}):
            container.metadata["reel_name"] = container.streams.video[0].metadata["reel_name"] = reel
        if timecode := read_contents(origin).timecode:
            container.metadata["timecode"] = timecode
        chapters: list[dict[str, Any]] = []
        for chapter in source.chapters():
            if span := _within(origin, chapter["start"], chapter["end"], Fraction(chapter["time_base"])):
                tags = origin.passed_on(chapter["metadata"])
                chapters.append({**chapter, "id": len(chapters) + 1, "start": span[0], "end": span[1], "metadata": tags})
        container.set_chapters(chapters)
        for stream in source.streams.attachments if container.format.name == "matroska" and not origin.is_anonymized else ():
            container.add_attachment(stream.name or "attachment", stream.mimetype or "application/octet-stream", stream.data)


def later_timecode(timecode: str, num_frames: int, rate: Fraction) -> str:
    """The timecode so many frames later. With `;`, it skips two of 30 numbers in each minute but every tenth (SMPTE ST 12-1)."""
    parts = _TIMECODE.fullmatch(timecode)
    if parts is None or not num_frames:
        return timecode
    fps = max(1, round(rate))
    skipped = 0 if parts[4] == ":" else fps // 30 * 2
    minutes = 60 * int(parts[1]) + int(parts[2])
    count = (60 * minutes + int(parts[3])) * fps + int(parts[5]) - skipped * (minutes - minutes // 10) + num_frames
    tens, rest = divmod(count, 600 * fps - 9 * skipped)
    seconds, frames = divmod(count + skipped * (9 * tens + max(0, rest - skipped) // (60 * fps - skipped)), fps)
    return f"{seconds // 3600 % 24:02d}:{seconds // 60 % 60:02d}:{seconds % 60:02d}{parts[4]}{frames:02d}"


def _may_state_position(path: Path, index: int) -> bool:
    """Whether a subtitle track has coordinates, as a drone's has, or cannot be searched for them."""
    with open_container(path) as source:
        stream = source.streams.subtitles[index]
        if stream.cctx is None or not stream.cctx.codec.text_sub:
            return True
        try:
            contents = [stream.cctx.extradata or b"", *map(bytes, source.demux(stream))]
        except av.FFmpegError:
            return True
    return any(states_position(content.replace(b"\0", b"").decode(errors="ignore")) for content in contents)


def _tag(source: Any, key: str) -> str | None:
    return next(filter(None, (tags_of(owner).get(key) for owner in (*source.streams, source))), None)


def _within(origin: Origin, start: int, end: int, time_base: Fraction) -> tuple[int, int] | None:
    """A span of the file's time in that of the result; None if it lies outside."""
    shift = round((origin.start or 0) / time_base)
    stop = end if origin.end is None else min(end, round(origin.end / time_base))
    return (max(0, start - shift), stop - shift) if stop > max(start, shift) or start == end == stop >= shift else None


def _takes(muxer: str, add: Callable[[Any, Any], Any], stream: Any) -> bool:
    """Whether a format supports the stream that `add` creates; many muxers check only when a file is started."""
    if stream.cctx is None:
        return False
    try:
        with av.open(io.BytesIO(), "w", format=muxer) as trial:
            add(trial, stream)
            trial.start_encoding()
    except av.FFmpegError, ValueError:
        return False
    return True


class TrackCopy:
    """Copies the packets of a sound track to another container, in step with the images."""

    def __init__(self, origin: Origin, stream: Any, container: Any) -> None:
        self.name, self.origin, self.source, self.container = paths.display(origin.path), origin, stream.container, container
        self.copy = self.add_stream(container, stream)
        self.copy.disposition = stream.disposition
        self.copy.metadata.update(
            origin.passed_on({key: text for key, text in stream.metadata.items() if key in ("language", "title")})
        )
        self.packets = self._until_damage(stream)
        self.waiting: Any = None

    @staticmethod
    def add_stream(container: Any, stream: Any) -> Any:
        """The stream that receives the packets."""
        return container.add_stream_from_template(stream)

    def _until_damage(self, stream: Any) -> Iterator[Any]:
        try:
            yield from self._packets(stream)
        except (av.FFmpegError, OSError, ValueError) as error:
            if is_memory_short():
                raise
            log.warning("%s: its %s track is damaged and ends early (%s)", self.name, stream.type, reason_of(error))

    def _packets(self, stream: Any) -> Iterator[Any]:
        """The packets from the start of the images, in order of time, as containers require."""
        last, start = None, self.origin.start
        if start is not None:
            self.source.seek(int(start / stream.time_base), stream=stream, backward=True)
        for packet in self.source.demux(stream):
            if packet.dts is None or (last is not None and packet.dts <= last):
                continue
            last = packet.dts
            if start is not None:
                # Rounded up, so that nothing comes before time 0.
                shift = math.ceil(start / packet.time_base)
                if packet.dts < shift:
                    continue
                packet.dts -= shift
                packet.pts = None if packet.pts is None else packet.pts - shift
            yield packet

    def copy_until(self, end: Fraction | None) -> bool:
        """Copy the packets that start before `end` seconds, or all remaining ones; return whether any remain."""
        while (packet := self.waiting or next(self.packets, None)) is not None:
            self.waiting = packet
            if end is not None and packet.dts * packet.time_base >= end:
                return True
            packet.stream = self.copy
            self.container.mux(packet)
            self.waiting = None
        return False

    def finish(self, end: Fraction) -> None:
        """Copy the rest if the images reach the end of those in the sound's file; otherwise cut the sound with them."""
        images = video_stream(self.name, self.source) if self.source.streams.video else None
        stated = None if images is None else stated_end(self.source, images)
        same_length = stated is not None and abs(stated - (self.origin.start or 0) - end) <= 2 / mean_frame_rate(images)
        if self.copy_until(None if same_length else end):
            log.info("%s: the sound is longer than the images and is cut", self.name)


class _VideoCopy(TrackCopy):
    """Copies a further video track, such as another angle. Players go on to choose the first."""

    def __init__(self, origin: Origin, stream: Any, container: Any) -> None:
        super().__init__(origin, stream, container)
        self.copy.disposition = stream.disposition & ~Disposition.default
        container.streams.video[0].disposition = Disposition.default

    @staticmethod
    def add_stream(container: Any, stream: Any) -> Any:
        return container.add_stream_from_template(stream, opaque=True)

    def _packets(self, stream: Any) -> Iterator[Any]:
        """Matroska states no decoding times for the first packets, so they are put before the first that has one."""
        untimed = []
        for packet in self.source.demux(stream):
            if packet.size and packet.dts is None:
                untimed.append(packet)
            elif packet.size:
                for before, early in enumerate(untimed, -len(untimed)):
                    early.dts = packet.dts + before * (packet.duration or 1)
                yield from (*untimed, packet)
                untimed = []


class _AudioConversion(TrackCopy):
    """Re-encodes a sound track in the standard codec of the container."""

    @staticmethod
    def add_stream(container: Any, stream: Any) -> Any:
        codec = "libopus" if container.format.name == "webm" else "aac"
        rate = stream.cctx.rate if codec == "aac" and stream.cctx.rate in _AAC_RATES else 48000
        # Mono and stereo files often do not state their channel layout.
        layout = {1: "mono", 2: "stereo"}.get(stream.cctx.layout.nb_channels, stream.cctx.layout.name)
        return container.add_stream(codec, rate=rate, layout=layout)

    def _packets(self, stream: Any) -> Iterator[Any]:
        for packet in super()._packets(stream):
            try:
                frames = packet.decode()
            except av.FFmpegError, ValueError:
                continue
            for frame in frames:
                yield from self.copy.encode(frame)
        yield from self.copy.encode(None)


class _SubtitleCopy(TrackCopy):
    """Copies subtitles; one that is on screen at a cut is shortened."""

    def _packets(self, stream: Any) -> Iterator[Any]:
        for packet in self.source.demux(stream):
            if packet.pts is None:
                continue
            if span := _within(self.origin, packet.pts, packet.pts + (packet.duration or 0), Fraction(packet.time_base)):
                packet.pts, packet.dts, packet.duration = span[0], span[0], span[1] - span[0]
                yield packet

    def finish(self, end: Fraction) -> None:
        self.copy_until(end)


class _SubtitleConversion(_SubtitleCopy):
    """Re-encodes text subtitles in the standard codec of the container."""

    @staticmethod
    def add_stream(container: Any, stream: Any) -> Any:
        if not stream.cctx.codec.text_sub:
            raise ValueError("subtitles are images")
        stream.cctx.open(strict=False)
        copy = container.add_stream(_TEXT_CODECS[container.format.name])
        copy.cctx.subtitle_header = stream.cctx.subtitle_header
        copy.time_base = copy.cctx.time_base = stream.time_base
        return copy

    def _packets(self, stream: Any) -> Iterator[Any]:
        last = -1
        for packet in super()._packets(stream):
            if text := stream.cctx.decode2(packet):
                converted = self.copy.cctx.encode_subtitle(text)
                converted.pts = converted.dts = last = max(packet.pts, last + 1)  # MP4 takes no two at the same time
                converted.duration, converted.time_base = packet.duration, packet.time_base
                yield converted
