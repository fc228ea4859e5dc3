"""What a result takes over from its source besides the frames: sound, subtitles, further tracks, chapters, timecode and tags."""

import codecs
import io
import logging
import math
import os
import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from fractions import Fraction
from functools import lru_cache
from itertools import pairwise
from pathlib import Path
from typing import Any

import av
from av.stream import Disposition

from vidgen.errors import InputError, OutputError
from vidgen.media import integrity, paths, quicktime
from vidgen.media.containers import mean_frame_rate, open_container, packets_of, video_stream
from vidgen.media.conversion import CROP_KEY, Conversion, tags_of
from vidgen.media.positions import degrees_in, states_position
from vidgen.media.presentation import PLAIN, Presentation

log = logging.getLogger(__name__)

_AAC_RATES = (16000, 22050, 24000, 32000, 44100, 48000)
_TEXT_CODECS = {"mp4": "mov_text", "mov": "mov_text", "matroska": "ass", "webm": "webvtt"}
_TAGS_OF_THE_FILE = {"major_brand", "minor_version", "compatible_brands", "encoder", "duration", "timecode", CROP_KEY.lower()}
_DESCRIPTIVE_TAGS = {
    *("title", "artist", "author", "album", "album_artist", "composer", "performer", "director", "producer", "publisher"),
    *("copyright", "comment", "description", "synopsis", "summary", "genre", "keywords", "date", "language", "reel_name"),
    *("show", "network", "episode_id", "episode_sort", "season_number", "track", "disc", "creation_time"),
}
"""All that an anonymized result keeps. A camera's own tags can hold a position in any encoding."""
_UNWRITABLE = {"SPHERICAL": "360-degree metadata", "A53_CC": "closed captions"}
_OF_THE_OLD_PIXELS = {"DYNAMIC_HDR_PLUS": "HDR10+", "DOVI_RPU_BUFFER": "Dolby Vision"}
"""Statistics of each frame. Without them, players show the HDR10 or HLG picture that they refine."""
_COVERS = Disposition.attached_pic | Disposition.timed_thumbnails
_STYLING = re.compile(rb"\{\\[^}]*\}")
"""Of ASS, which places text by pairs of numbers."""
_MAX_JITTER_SECONDS = Fraction(1, 4)
"""If a packet comes earlier than this before the last one, the clock has restarted."""
_MAX_TELEMETRY_SHARE = 0.5
"""If more of its subtitles state a position, a track is a camera's log, and is left out whole."""
_TIMECODE = re.compile(r"(\d\d):(\d\d):(\d\d)([:;.])(\d{1,3})")


@dataclass(frozen=True)
class Origin:
    """The part of a file that frames belong to.

    Attributes:
        path: the file.
        start, end: seconds into the file at which the frames begin and end; None for its own start and end.
        is_retouched: whether something was taken out of the frames. Their result then takes over no other picture.
        is_anonymized: whether the frames hide someone. Their result then takes over only what can be searched for a position.
    """

    path: Path
    start: Fraction | None = None
    end: Fraction | None = None
    is_retouched: bool = False
    is_anonymized: bool = False

    def passed_on(self, tags: Mapping[str, str]) -> dict[str, str]:
        """Choose the tags for the result. One that states a position is never among them, since results get published."""
        allowed = (key for key in tags if not self.is_anonymized or key.lower().rpartition(".")[2] in _DESCRIPTIVE_TAGS)
        return {key: tags[key] for key in allowed if not states_position(tags[key], key, _positions(self.path).degrees)}


@dataclass(frozen=True)
class _Positions:
    """Where a file tells the place at which it was filmed.

    Attributes:
        degrees: see `degrees_in`.
        logs: the indices of the streams of subtitles that are about little else.
    """

    is_stated: bool
    degrees: frozenset[float]
    logs: frozenset[int]


def _positions(path: Path) -> _Positions:
    return _find_positions(path, integrity.version_of(path))


@lru_cache(maxsize=8)
def _find_positions(path: Path, _: object) -> _Positions:
    """Search all the text of a file, so that one place decides for its tags, chapters, subtitles and attachments."""
    with open_container(path) as source:
        owners = [source.metadata, *(stream.metadata for stream in source.streams), *(one["metadata"] for one in source.chapters())]
        texts: list[tuple[str, str | bytes]] = [tag for tags in owners for tag in tags.items()]
        texts += [("", stream.data) for stream in source.streams.attachments if _is_text(stream.data)]
        cues: dict[Any, list[bytes]] = {stream: [] for stream in source.streams.subtitles if _is_searchable(stream)}
        for packet in packets_of(source, *cues) if cues else ():
            cues[packet.stream] += filter(None, [_words(packet)])
        headers = {stream: stream.cctx.extradata or b"" for stream in cues}
        texts += [("", text) for stream, lines in cues.items() for text in (headers[stream], *lines)]
        logs = {stream.index for stream, header in headers.items() if states_position(header)}
        logs |= {
            stream.index for stream, lines in cues.items() if sum(map(states_position, lines)) > _MAX_TELEMETRY_SHARE * len(lines)
        }
    return _Positions(any(states_position(text, key) for key, text in texts), degrees_in(texts), frozenset(logs))


def _is_searchable(subtitles: Any) -> bool:
    return subtitles.cctx is not None and bool(subtitles.cctx.codec.text_sub)


def _is_text(content: bytes) -> bool:
    return b"\0" not in content or content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))


def _words(subtitle: Any) -> bytes:
    content = bytes(subtitle)
    return content[2:] if subtitle.stream.cctx.name == "mov_text" else _STYLING.sub(b"", content)  # MP4 first states the length


def _kept_attachments(origin: Origin, source: Any) -> list[Any]:
    """Beside a position, only fonts and text without one are kept: any other file may be the log of the flight."""
    found = _positions(origin.path)

    def is_harmless(stream: Any) -> bool:
        if _is_text(stream.data):
            return not states_position(stream.data, known=found.degrees)
        return not found.is_stated or (stream.name or "").lower().endswith((".ttf", ".otf", ".ttc"))

    return [] if origin.is_anonymized else list(filter(is_harmless, source.streams.attachments))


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
        found |= {"attachments": (attachments := _kept_attachments(origin, source))}
        own_tags = {key: text for key, text in tags.items() if key not in _TAGS_OF_THE_FILE and not states_position(text, key)}
        never_kept = {
            "location": _positions(origin.path).is_stated,
            "camera tags": origin.is_anonymized and origin.passed_on(own_tags) != own_tags,
            # QuickTime keeps timecode and chapters in data tracks; cameras keep their telemetry there.
            "data tracks": sum("timecode" not in stream.metadata for stream in streams.data) > bool(source.chapters()),
            "cover picture": len(streams.video) > 1 + len(_streams(source, "video")),
            "attachments": len(attachments) < len(streams.attachments),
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
                if stream.index in _positions(origin.path).logs:
                    continue
                if (way := _way(origin, kind, muxer, stream)) is None:
                    lost.append(what if kind == "video" else f"{codec} {what}")
                elif way in (_AudioConversion, _SubtitleConversion) and _is_damaged(origin, kind, index):
                    lost.append(f"damaged parts of the {what}")
                elif way is _AudioConversion and not stream.cctx.codec.lossy:
                    usual.append("uncompressed sound" if codec.startswith("pcm_") else "lossless sound")
                elif way is _SubtitleConversion and muxer != "matroska" and _has_layout(origin, index):
                    usual.append("layout of the subtitles")
        if muxer != "matroska" and _kept_attachments(origin, source):
            usual.append("attachments")
    return lost, usual


def _way(origin: Origin, kind: str, muxer: str, stream: Any) -> type[TrackCopy] | None:
    """How a track gets into a format: as it is or converted. None if it cannot."""
    ways: tuple[type[TrackCopy], ...]
    if kind == "video":  # it would show what was hidden, and cannot be cut between keyframes
        ways = () if origin.is_retouched or origin.start or origin.end else (_VideoCopy,)
    elif kind == "audio":  # an .mp4 may hold uncompressed sound, which browsers do not play
        is_raw = muxer == "mp4" and stream.cctx is not None and stream.cctx.name.startswith("pcm_")
        ways = (_UnknownSoundCopy,) if stream.cctx is None else (_AudioConversion,) if is_raw else (TrackCopy, _AudioConversion)
    elif _is_searchable(stream) or not (origin.is_anonymized or _positions(origin.path).is_stated):
        ways = (_SubtitleCopy, _SubtitleConversion) if stream.cctx is not None else ()
    else:  # camcorders draw their position into subtitles
        ways = ()
    return next((way for way in ways if _takes(muxer, way.add_stream, stream)), None)


def _is_damaged(origin: Origin, kind: str, index: int) -> bool:
    """Whether a packet cannot be decoded. In sound it must lie between good ones, since recordings begin and end within one."""
    has_begun = has_failed = False
    with open_container(origin.path) as source:
        for packet in packets_of(source, _streams(source, kind)[index]):
            seconds = (packet.pts or 0) * (packet.time_base or 0)
            if not packet.size or seconds < (origin.start or 0) or seconds > (origin.end or seconds):
                continue
            try:
                packet.decode()
            except av.FFmpegError, ValueError:
                if kind != "audio":
                    return True
                has_failed = has_begun
                continue
            if has_failed:
                return True
            has_begun = True
    return False


def _has_layout(origin: Origin, index: int) -> bool:
    """Whether subtitles have styles, or are shown at the same time. MP4 shows plain text, and one at a time."""
    with open_container(origin.path) as source:
        stream = source.streams.subtitles[index]
        spans = [(cue.pts, cue.pts + (cue.duration or 0)) for cue in packets_of(source, stream) if cue.size and cue.pts is not None]
        return stream.cctx.name in ("ass", "ssa") or any(start < end for (_, end), (start, _) in pairwise(spans))


def open_tracks(origin: Origin, kind: str, container: Any, closing: ExitStack) -> list[TrackCopy]:
    """A copier for each track of a kind that the new container supports; `losses` names the others."""
    name, muxer, copies = paths.display(origin.path), container.format.name, []
    with open_container(origin.path) as source:
        num_tracks = len(_streams(source, kind))
    for index in range(num_tracks):
        stream = _streams(closing.enter_context(open_container(origin.path)), kind)[index]
        if stream.index in _positions(origin.path).logs:
            log.info("%s: subtitle track %d tells where it was filmed, and is left out", name, index + 1)
        elif (way := _way(origin, kind, muxer, stream)) is not None:
            if way in (_AudioConversion, _SubtitleConversion):
                what = f"{stream.cctx.name} {'sound' if kind == 'audio' else 'subtitle track'}"
                log.info(
                    "%s: %s is not supported in %s and is converted", name, what, ".mkv" if muxer == "matroska" else f".{muxer}"
                )
            copies.append(way(origin, stream, container))
    return copies


def complete(path: Path, name: str, copies: Sequence[TrackCopy]) -> None:
    """Finish a closed file, and read it back to see that each track has arrived.

    Raises:
        OutputError: one lacks some of what was taken from its source.
    """
    if not copies:
        return
    num_packets, num_bytes = Counter[int](), Counter[int]()
    with av.open(os.path.abspath(path), options={"fflags": "noparse+nofillin", "ignore_editlist": "1"}) as result:
        for packet in result.demux([copy.index for copy in copies]):
            num_packets[packet.stream_index] += packet.size > 0
            num_bytes[packet.stream_index] += packet.size
    for copy in copies:  # a muxer may join packets, or strip their headers
        if num_packets[copy.index] < copy.num_packets and num_bytes[copy.index] < copy.num_bytes:
            found = f"{num_packets[copy.index]} of the {copy.num_packets} packets of track {copy.index + 1}"
            raise OutputError(f"{name}: its format has kept only {found}", hint=f"write the format of {copy.name}")
    if descriptions := {copy.index: copy.description for copy in copies if isinstance(copy, _UnknownSoundCopy)}:
        quicktime.replace_descriptions(path, descriptions)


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
        for stream in _kept_attachments(origin, source) if container.format.name == "matroska" else ():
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


def _tag(source: Any, key: str) -> str | None:
    return next(filter(None, (tags_of(owner).get(key) for owner in (*source.streams, source))), None)


def _within(origin: Origin, start: int, end: int, time_base: Fraction) -> tuple[int, int] | None:
    """A span of the file's time in that of the result; None if it lies outside."""
    shift = round((origin.start or 0) / time_base)
    stop = end if origin.end is None else min(end, round(origin.end / time_base))
    return (max(0, start - shift), stop - shift) if stop > max(start, shift) or start == end == stop >= shift else None


def _takes(muxer: str, add: Callable[[Any, Any], Any], stream: Any) -> bool:
    """Whether a format supports the stream that `add` creates; many muxers check only when a file is started."""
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
        self.packets = self._packets(stream)
        self.waiting: Any = None
        self.index, self.num_packets, self.num_bytes = self.copy.index, 0, 0

    @staticmethod
    def add_stream(container: Any, stream: Any) -> Any:
        """The stream that receives the packets."""
        return container.add_stream_from_template(stream)

    def _read(self, stream: Any) -> Iterator[Any]:
        """If reading breaks off for the images too, their reader has refused the file, or the user has accepted the damage."""
        for packet in packets_of(self.source, stream):
            if packet.size:
                yield packet
            elif packet.is_corrupt and not any(not each.size and each.is_corrupt for each in _images(self.origin.path)):
                raise InputError(f"{self.name}: its {stream.type} track cannot be read to its end")

    def _packets(self, stream: Any) -> Iterator[Any]:
        """All packets from the start of the images, with increasing times, as containers require.

        Times are counted in samples, since several packets can share one of Matroska's milliseconds. Where the clock restarts, as
        in joined recordings, or a packet has no time, it follows the last one.
        """
        start, own_tick = self.origin.start, Fraction(stream.time_base)
        tick = min(own_tick, Fraction(1, stream.cctx.rate or 1)) if stream.cctx is not None else own_tick
        if start is not None and not self.source.format.flags & av.format.Flags.ts_discont.value:
            self.source.seek(int(start / own_tick), stream=stream, backward=True)
        offset = -(start or Fraction(0))
        last: Fraction | None = None
        duration = Fraction(0)
        for packet in self._read(stream):
            following = Fraction(0) if last is None else last + duration
            time = following if packet.dts is None else packet.dts * own_tick + offset
            if last is not None and time < last - _MAX_JITTER_SECONDS:
                offset, time = offset + following - time, following
            last, duration = time if last is None else max(time, last + tick), (packet.duration or 0) * own_tick
            if start is None or last >= 0:
                packet.time_base, packet.duration = tick, round(duration / tick)
                packet.pts = packet.dts = math.floor(last / tick + Fraction(1, 2))
                yield packet

    def copy_until(self, end: Fraction | None) -> bool:
        """Copy the packets that start before `end` seconds, or all remaining ones; return whether any remain."""
        while (packet := self.waiting or next(self.packets, None)) is not None:
            self.waiting = packet
            if end is not None and packet.dts * packet.time_base >= end:
                return True
            self.num_packets, self.num_bytes = self.num_packets + (packet.size > 0), self.num_bytes + packet.size
            packet.stream = self.copy
            self.container.mux(packet)
            self.waiting = None
        return False

    def finish(self, end: Fraction) -> None:
        """Copy the rest if the images reach the last of those in the track's file; otherwise cut the track with them."""
        if not self.copy_until(end) or self.origin.end is not None:
            return
        times = (
            (each.pts or each.dts or 0) * each.time_base for each in _images(self.origin.path) if each.size and not each.is_discard
        )
        if end + (self.origin.start or 0) > max(times, default=math.inf):
            self.copy_until(None)
        else:
            log.info("%s: the %s track is longer than the images and is cut", self.name, self.copy.type)


def _images(path: Path) -> Iterator[Any]:
    """The packets of the frames of a file; none for a file of sound alone."""
    with open_container(path) as source:
        if not all(stream.disposition & _COVERS for stream in source.streams.video):
            yield from packets_of(source, video_stream(paths.display(path), source))


class _UnknownSoundCopy(TrackCopy):
    """Copies sound that FFmpeg cannot decode, such as a phone's spatial sound, unread.

    It is written under the name of another codec, until `complete` puts its own description in that place.
    """

    def __init__(self, origin: Origin, stream: Any, container: Any) -> None:
        super().__init__(origin, stream, container)
        self.description = self._description(stream)

    @staticmethod
    def _description(stream: Any) -> bytes:
        if stream.container.format.name != quicktime.FORMAT:
            return b""
        before = stream.container.streams[: stream.index]
        num_covers = sum(other.disposition & _COVERS == Disposition.attached_pic for other in before)  # these are no tracks
        return quicktime.sample_description(Path(stream.container.name), stream.index - num_covers)

    @staticmethod
    def add_stream(container: Any, stream: Any) -> Any:
        if container.format.name not in quicktime.MUXERS or not _UnknownSoundCopy._description(stream):
            raise ValueError("only QuickTime and MP4 describe a track in a way that can be copied")
        return container.add_mux_stream("alac", rate=round(1 / stream.time_base))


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
        for packet in self._read(stream):
            if packet.dts is None:
                untimed.append(packet)
            else:
                for before, early in enumerate(untimed, -len(untimed)):
                    early.dts = packet.dts + before * (packet.duration or 1)
                yield from (*untimed, packet)
                untimed = []
        for before, early in enumerate(untimed, -len(untimed)):
            early.dts = before * (early.duration or 1)
            yield early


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
    """Copies subtitles; one that is on screen at a cut is shortened, and one that states a position is left out."""

    def _packets(self, stream: Any) -> Iterator[Any]:
        known = _positions(self.origin.path).degrees
        for packet in self._read(stream):
            if packet.pts is None or (_is_searchable(stream) and states_position(_words(packet), known=known)):
                continue
            if span := _within(self.origin, packet.pts, packet.pts + (packet.duration or 0), Fraction(packet.time_base)):
                packet.pts, packet.dts, packet.duration = span[0], span[0], span[1] - span[0]
                yield packet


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
            try:
                text = stream.cctx.decode2(packet)
            except av.FFmpegError, ValueError:  # see `losses`
                continue
            if text:
                converted = self.copy.cctx.encode_subtitle(text)
                converted.pts = converted.dts = last = max(packet.pts, last + 1)  # MP4 takes no two at the same time
                converted.duration, converted.time_base = packet.duration, packet.time_base
                yield converted
