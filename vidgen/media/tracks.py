"""What a result takes over from its source besides the frames: sound, subtitles, chapters, timecode and tags."""

from __future__ import annotations

import io
import logging
import math
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Any

import av

from vidgen.errors import is_memory_short
from vidgen.media import paths
from vidgen.media.containers import mean_frame_rate, open_container, reason_of, stated_end, video_stream
from vidgen.media.conversion import CROP_KEY, Conversion, tags_of
from vidgen.media.positions import states_position

log = logging.getLogger(__name__)

_AAC_RATES = (16000, 22050, 24000, 32000, 44100, 48000)
_TEXT_CODECS = {"mp4": "mov_text", "mov": "mov_text", "matroska": "ass", "webm": "webvtt"}
_TAGS_OF_THE_FILE = {"major_brand", "minor_version", "compatible_brands", "encoder", "duration", "timecode", CROP_KEY.lower()}
_DESCRIPTIVE_TAGS = {"title", "artist", "author", "album", "copyright", "comment", "description", "date", "language", "reel_name"}
"""All that an anonymized result keeps. A camera's own tags can hold a position in any encoding."""
_SIDE_DATA = {
    "MASTERING_DISPLAY_METADATA": "HDR mastering metadata",
    "DYNAMIC_HDR_PLUS": "HDR10+",
    "DOVI_RPU_BUFFER": "Dolby Vision",
    "SPHERICAL": "360-degree metadata",
    "STEREO3D": "3D metadata",
    "A53_CC": "closed captions",
}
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


def open_tracks(origin: Origin, kind: str, container: Any, closing: ExitStack) -> list[TrackCopy]:
    """A copier for each track of a kind, "audio" or "subtitles", that the new container supports; the others are named."""
    name, muxer, copies = paths.display(origin.path), container.format.name, []
    ways = (TrackCopy, _AudioConversion) if kind == "audio" else (_SubtitleCopy, _SubtitleConversion)
    with open_container(origin.path) as source:
        num_tracks = len(getattr(source.streams, kind))
    for index in range(num_tracks):
        if kind == "subtitles" and origin.is_anonymized and _may_state_position(origin.path, index):
            log.info("%s: subtitle track %d may tell where it was filmed, and is left out", name, index + 1)
            continue
        stream = getattr(closing.enter_context(open_container(origin.path)).streams, kind)[index]
        codec = stream.codec_context.name if stream.codec_context is not None else "unknown"
        what = f"{codec} {'sound' if kind == 'audio' else 'subtitle track'}"
        # An .mp4 may hold uncompressed sound, which browsers do not play.
        usable = ways[1:] if muxer == "mp4" and codec.startswith("pcm_") else ways
        way = next((way for way in usable if _takes(muxer, way.add_stream, stream)), None)
        suffix = ".mkv" if muxer == "matroska" else f".{muxer}"
        if way is None:
            advice = "; .mkv keeps it" if _takes("matroska", TrackCopy.add_stream, stream) else ""
            log.warning("%s: %s is not supported in %s and is left out%s", name, what, suffix, advice)
            continue
        if way is ways[1]:
            log.info("%s: %s is not supported in %s and is converted", name, what, suffix)
        copies.append(way(origin, stream, container))
    return copies


def copy_metadata(origin: Origin, container: Any) -> None:
    """Give a new container the tags, the timecode and the chapters of the part of a file."""
    with open_container(origin.path) as source:
        container.metadata.update(
            origin.passed_on({key: text for key, text in tags_of(source).items() if key not in _TAGS_OF_THE_FILE})
        )
        if created := _tag(source, "creation_time"):
            container.metadata["creation_time"] = created.partition(";")[0]  # FFmpeg joins repeated tags
        if (reel := _tag(source, "reel_name")) and origin.passed_on({"reel_name": reel}):
            container.metadata["reel_name"] = container.streams.video[0].metadata["reel_name"] = reel
        start = origin.start or Fraction(0)
        if timecode := _tag(source, "timecode"):
            images = video_stream(paths.display(origin.path), source)
            rate, first = mean_frame_rate(images), (images.start_time or 0) * Fraction(images.time_base)
            container.metadata["timecode"] = later_timecode(timecode, max(0, round((start - first) * rate)), rate)
        chapters: list[dict[str, Any]] = []
        for chapter in source.chapters():
            if span := _within(origin, chapter["start"], chapter["end"], Fraction(chapter["time_base"])):
                tags = origin.passed_on(chapter["metadata"])
                chapters.append({**chapter, "id": len(chapters) + 1, "start": span[0], "end": span[1], "metadata": tags})
        container.set_chapters(chapters)


def left_out(origin: Origin, *, has_tracks: bool) -> list[str]:
    """What a file holds that its result does not; `has_tracks` is False for images and animations."""
    with open_container(origin.path) as source:
        streams, tags = source.streams, tags_of(source)
        images = video_stream(paths.display(origin.path), source)
        # QuickTime keeps timecode and chapters in data tracks.
        num_data = sum("timecode" not in stream.metadata for stream in streams.data) - bool(source.chapters())
        found: dict[str, object] = {
            "further video tracks": len(streams.video) > 1,
            "data tracks": num_data > 0,
            "attachments": streams.attachments,
            "location": any(states_position("", key) for key in tags),
        }
        with suppress(av.FFmpegError, StopIteration):  # reading tells of damage
            frame, conversion = next(source.decode(images)), Conversion(paths.display(origin.path), images)
            found |= {name: conversion.side_data(frame, kind) for kind, name in _SIDE_DATA.items()}
            found["field order"] = frame.interlaced_frame
        if not has_tracks:
            found |= {"sound": streams.audio, "subtitles": streams.subtitles, "chapters": source.chapters()}
            found |= {"timecode": _tag(source, "timecode"), "creation time": "creation_time" in tags}
        return [name for name, is_there in found.items() if is_there]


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
        if stream.codec_context is None or not stream.codec_context.codec.text_sub:
            return True
        try:
            contents = [stream.codec_context.extradata or b"", *map(bytes, source.demux(stream))]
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
    if stream.codec_context is None:
        return False
    try:
        with av.open(io.BytesIO(), "w", format=muxer) as trial:
            add(trial, stream)
            trial.start_encoding()
    except (av.FFmpegError, ValueError):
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
            what = "sound" if stream.type == "audio" else "subtitle track"
            log.warning("%s: its %s is damaged and ends early (%s)", self.name, what, reason_of(error))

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


class _AudioConversion(TrackCopy):
    """Re-encodes a sound track in the standard codec of the container."""

    @staticmethod
    def add_stream(container: Any, stream: Any) -> Any:
        codec = "libopus" if container.format.name == "webm" else "aac"
        rate = stream.rate if codec == "aac" and stream.rate in _AAC_RATES else 48000
        # Mono and stereo files often do not state their channel layout.
        layout = {1: "mono", 2: "stereo"}.get(stream.layout.nb_channels, stream.layout.name)
        return container.add_stream(codec, rate=rate, layout=layout)

    def _packets(self, stream: Any) -> Iterator[Any]:
        for packet in super()._packets(stream):
            try:
                frames = packet.decode()
            except (av.FFmpegError, ValueError):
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
        if not stream.codec_context.codec.text_sub:
            raise ValueError("subtitles are images")
        stream.codec_context.open(strict=False)
        copy = container.add_stream(_TEXT_CODECS[container.format.name])
        copy.codec_context.subtitle_header = stream.codec_context.subtitle_header
        copy.time_base = copy.codec_context.time_base = stream.time_base
        return copy

    def _packets(self, stream: Any) -> Iterator[Any]:
        last = -1
        for packet in super()._packets(stream):
            if text := stream.codec_context.decode2(packet):
                converted = self.copy.codec_context.encode_subtitle(text)
                converted.pts = converted.dts = last = max(packet.pts, last + 1)  # MP4 takes no two at the same time
                converted.duration, converted.time_base = packet.duration, packet.time_base
                yield converted
