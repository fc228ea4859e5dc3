"""Video files encoded one frame at a time, with their timing, colors and sound."""

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import Any, Literal

import av
import numpy as np
from av.filter import Graph
from av.video.reformatter import VideoReformatter

from vidgen.errors import InputError, OutputError
from vidgen.media import conversion, tracks
from vidgen.media.color import BT709, RGB, SRGB, Color
from vidgen.media.containers import reason_of
from vidgen.media.decoding import FrameKind
from vidgen.media.journal import Journal, Packet
from vidgen.media.presentation import FRAME_PACKINGS, PLAIN, SEPARATE_VIEWS, Presentation, with_fields
from vidgen.system import cpus, file_types

Quality = Literal["draft", "good", "lossless"]

_MP4_OPTIONS = {"movflags": "+faststart"}
_MP4_TAGS = {"creation_time", "timecode", "title", "comment", "artist", "copyright"}
"""Tags that have a place of their own. Others need a list of all tags, in which FFmpeg repeats the creation time."""
# Sound often starts slightly before time 0; the muxer would delay the images to match.
_MATROSKA_OPTIONS = {"avoid_negative_ts": "disabled"}
_MUXER_OPTIONS = {"mp4": _MP4_OPTIONS, "mov": _MP4_OPTIONS, "matroska": _MATROSKA_OPTIONS, "webm": _MATROSKA_OPTIONS}
_FIELD_ORDERS = {"tff": 4, "bff": 5}
"""AV_FIELD_TB and AV_FIELD_BT, which FFmpeg's own program states for interleaved fields."""
_MOST_HELD_PIXELS, _NUM_REFERENCES, _LEAST_USUAL_LOOK_AHEAD = 64_000_000, 3, 10
_LEAST_HEVC_SIDE = 64
"""Pixels of one coding tree unit; x265 refuses some smaller frames."""


@dataclass(frozen=True)
class Encoding:
    """An encoder, its pixel format and its options; `even` if sides must be even. It states its `presentation`."""

    codec: str
    pixel_format: str
    options: dict[str, str]
    even: bool = False
    presentation: Presentation = PLAIN

    @property
    def chroma(self) -> str:
        """Its subsampling."""
        return next((layout for layout in ("420", "422") if layout in self.pixel_format), "444")

    def with_parameters(self, values: Mapping[str, object]) -> Encoding:
        """Add parameters of x264 or x265, except those that are None."""
        key = "x265-params" if self.codec == "libx265" else "x264-params"
        stated = [self.options.get(key), *(f"{name}={value}" for name, value in values.items() if value is not None)]
        return replace(self, options={**self.options, key: ":".join(filter(None, stated))}) if any(stated) else self

    def color_for(self, color: Color) -> Color:
        """A color with the matrix and the depth of the pixel format."""
        bits = av.VideoFormat(self.pixel_format).components[0].bits
        if not self.pixel_format.startswith("yuv"):
            return Color(color.primaries, color.transfer, bits=bits)
        is_full_range = color.is_full_range and self.codec != "prores_ks"  # ProRes has no such tag
        return replace(color, matrix=BT709 if color.matrix == RGB else color.matrix, is_full_range=is_full_range, bits=bits)


# The scaler puts chroma samples in the middle of their four pixels; H.264 assumes the left edge unless told otherwise (chromaloc).
_X264_PARAMETERS = "chromaloc=1:cpu-independent=1"
"""Without the second, x264 writes other bytes from run to run on a CPU with AVX-512."""
_X264 = {
    "draft": {"crf": "28", "preset": "veryfast", "x264-params": _X264_PARAMETERS},
    "good": {"crf": "15", "preset": "veryfast", "x264-params": _X264_PARAMETERS},
}
_X265 = {"draft": {"crf": "28", "preset": "ultrafast"}, "good": {"crf": "16", "preset": "fast"}}
_VP9 = {"draft": {"crf": "40", "cpu-used": "6"}, "good": {"crf": "24", "cpu-used": "3"}}
_FFV1 = {"level": "3", "slices": "4", "slicecrc": "1", "g": "1"}


def _exact_encoding(pixels: np.ndarray, color: Color) -> Encoding:
    """The encoding of ids, colors or stored numbers, for .mkv."""
    gray = "gray" if pixels.dtype == np.uint8 else f"gray{color.bits if color.bits in (10, 12) else 16}le"
    return Encoding("ffv1", gray if pixels.ndim == 2 else "bgr0", _FFV1)


def encoding_of(
    suffix: str,
    quality: Quality,
    size: Sequence[int],
    color: Color,
    has_alpha: bool,
    presentation: Presentation = PLAIN,
    pixel_aspect: Fraction = Fraction(1),
) -> Encoding:
    """The best encoding of pictures with this (height, width); docs/footage.md has the table.

    PyAV cannot put HDR10 into any container, 3D into any but Matroska, or a pixel aspect into Matroska. So these need a codec that
    states them itself.

    Raises:
        InputError: the format lacks the quality.
    """
    if suffix == ".gif":
        if quality == "lossless":
            raise InputError(".gif: limited to 256 colors, so never lossless", hint="write .mkv, or choose another quality")
        return Encoding("gif", "pal8", {})
    is_matroska = suffix in (".mkv", ".webm")
    needs_x264 = bool(presentation.stereo and not is_matroska)
    is_anamorphic = suffix == ".mkv" and pixel_aspect != 1
    needs_mpeg = (presentation.is_hdr10 or needs_x264 or is_anamorphic) and suffix != ".webm" and not has_alpha
    if quality == "lossless" or (suffix == ".mkv" and (has_alpha or (color.bits > 10 and not presentation.is_hdr10))):
        if needs_mpeg and color.bits <= 10:
            encoding = _lossless_encoding(".mp4", color, has_alpha)
        else:
            encoding = _png_encoding(color, has_alpha) if is_anamorphic else _lossless_encoding(suffix, color, has_alpha)
    elif suffix == ".webm":
        encoding = Encoding("libvpx-vp9", "yuva420p" if has_alpha else "yuv420p", {"row-mt": "1", **_VP9[quality]})
    elif suffix == ".mov" and not needs_mpeg and (has_alpha or (color.bits > 8 and color.chroma == "444")):
        encoding = Encoding("prores_ks", "yuva444p10le" if has_alpha else "yuv444p10le", {"profile": "4444"})
    elif suffix == ".mov" and not needs_mpeg and color.chroma == "422":
        encoding = Encoding("prores_ks", "yuv422p10le", {"profile": "hq" if quality == "good" else "proxy"}, even=True)
    else:
        chroma = color.chroma if suffix != ".mp4" and color.needs_its_chroma else "420"
        if presentation.field_order and size[0] % 4 in (1, 2) and chroma == "420":  # each field needs an even number of rows
            chroma = "422"
        layout = f"yuv{chroma}p{'10le' if color.bits > 8 else ''}"
        # Few players decode H.264 with 10 bits, but x265 has neither fields nor 3D.
        if color.bits > 8 and min(size) >= _LEAST_HEVC_SIDE and not (needs_x264 or presentation.field_order):
            # With B-frames, x265 gives clips of one or two frames arbitrary decoding times.
            parameters = f"bframes=0:chromaloc=1:log-level=none:pools={cpus.codec_threads() or '*'}"
            encoding = Encoding("libx265", layout, {**_X265[quality], "x265-params": parameters}, even=True)
        else:
            encoding = Encoding("libx264", layout, _X264[quality], even=True)
    return _presenting(_within_memory(encoding, size), presentation, is_matroska)


def _within_memory(encoding: Encoding, size: Sequence[int]) -> Encoding:
    """Let x264 and x265 look less far ahead in large frames, of which each takes them about 3 bytes a pixel."""
    num_ahead = max(0, _MOST_HELD_PIXELS // (size[0] * size[1]) - _NUM_REFERENCES)
    if num_ahead >= _LEAST_USUAL_LOOK_AHEAD or not encoding.codec.startswith("libx26"):
        return encoding
    if encoding.codec == "libx265":
        return encoding.with_parameters({"rc-lookahead": max(1, num_ahead), "ref": None if num_ahead else 1})
    return encoding.with_parameters({"rc-lookahead": num_ahead} | ({} if num_ahead else {"bframes": 0, "ref": 1}))


def _presenting(encoding: Encoding, wanted: Presentation, is_matroska: bool) -> Encoding:
    """Add the options with which an encoder states as much of a presentation as it can."""
    is_x264, is_x265 = encoding.codec.startswith("libx264"), encoding.codec == "libx265"
    has_fields = is_x264 or encoding.codec in ("prores_ks", "ffv1")
    has_stereo = wanted.stereo != SEPARATE_VIEWS if is_matroska else is_x264 and wanted.stereo in FRAME_PACKINGS
    kept = replace(wanted, field_order=wanted.field_order if has_fields else None, stereo=wanted.stereo if has_stereo else None)
    options = dict(encoding.options)
    if kept.field_order and encoding.codec != "ffv1":
        options["flags"] = "+ildct"
    if not (is_x264 or is_x265):
        return replace(encoding, options=options, presentation=replace(kept, mastering_display=None, light_levels=None))
    stated = {
        "mastering-display" if is_x264 else "master-display": kept.mastering_display,
        "cll" if is_x264 else "max-cll": kept.light_levels,
        "frame-packing": None if is_matroska else FRAME_PACKINGS.get(kept.stereo or ""),
    }
    is_even = encoding.even or bool(is_x264 and kept.field_order)
    return replace(encoding, options=options, even=is_even, presentation=kept).with_parameters(stated)


def _png_encoding(color: Color, has_alpha: bool) -> Encoding:
    return Encoding("png", "rgba" if color.bits == 8 else "rgba64be" if has_alpha else "rgb48be", {})


def _lossless_encoding(suffix: str, color: Color, has_alpha: bool) -> Encoding:
    if suffix == ".webm":
        if has_alpha:
            raise InputError(
                ".webm: cannot be lossless with an alpha channel", hint="write .mkv or .mov, or choose another quality"
            )
        return Encoding("libvpx-vp9", "gbrp", {"lossless": "1", "row-mt": "1"})
    if suffix == ".mkv":
        deep = conversion.planar_format(replace(color, bits=min(color.bits, 16)), has_alpha)
        return Encoding("ffv1", deep if color.bits > 8 else "bgra" if has_alpha else "bgr0", _FFV1)
    if suffix == ".mov" and (has_alpha or color.bits > (8 if color.matrix == RGB else 10)):
        return _png_encoding(color, has_alpha)
    return Encoding("libx264", "yuv444p10le", {"qp": "0"}) if color.bits > 8 else Encoding("libx264rgb", "rgb24", {"qp": "0"})


def encode_planes(frames: Iterable[np.ndarray], options: dict[str, str]) -> bytes:
    """Frames of one size, uint8 [3,H,W], as raw H.264 in 4:4:4, which allows odd sides. Uses one thread, so that bytes repeat."""
    encoder = av.VideoCodecContext.create("libx264", "w")
    encoder.pix_fmt, encoder.thread_count, encoder.options = "yuv444p", 1, dict(options)
    packets = []
    for time, planes in enumerate(frames):
        if not time:
            encoder.height, encoder.width = planes.shape[1:]
        frame = av.VideoFrame.from_ndarray(planes, "yuv444p")
        frame.pts = time
        packets += encoder.encode(frame)
    return b"".join(map(bytes, packets + encoder.encode(None)))


class VideoWriter:
    """Encodes frames into a new file; the file is created with the first frame, so no frames means no file.

    A context manager: leaving it normally flushes and closes the file, leaving it by an exception only closes it.

    Args:
        path: the file to create.
        name: for messages.
        suffix: decides the container: .mp4 .mov .mkv .webm .gif.
        time_base: seconds per pts unit of the frames to come.
        frame_rate: mean frames per second, a hint for the encoder.
        audio: sound to include, with all its tracks; copied packet by packet, or converted if the container requires it.
        origin: the clip whose subtitles, chapters, timecode and tags to include.
        color: of the frames to come.
        has_alpha: whether the frames that `replay` gets had alpha.
        pixel_aspect: width of a pixel by its height.
        presentation: stated as far as the format can; see `encoding_of`.
        tags: for the container, besides those of `origin`.
    """

    def __init__(
        self,
        path: Path,
        *,
        name: str,
        suffix: str,
        time_base: Fraction,
        frame_rate: Fraction,
        kind: FrameKind = "pictures",
        quality: Quality = "good",
        audio: tracks.Origin | None = None,
        origin: tracks.Origin | None = None,
        color: Color = SRGB,
        has_alpha: bool = False,
        pixel_aspect: Fraction = Fraction(1),
        presentation: Presentation = PLAIN,
        tags: Mapping[str, str] | None = None,
    ) -> None:
        self.presentation, self.tags = presentation, tags or {}
        self.pixel_aspect, self.origin, self.color, self.has_alpha = pixel_aspect, origin, color, has_alpha
        self._durations: dict[int, int] = {}
        self._stream: Any = None
        self._encoder: Any = None
        self._journal: Journal | None = None
        self._last_dts: int | None = None
        self._held: Any = None
        self.path, self.name, self.suffix = path, name, suffix
        self.time_base, self.frame_rate = time_base, frame_rate
        self.kind, self.quality, self.audio = kind, quality, audio
        self._closing = ExitStack()
        self._container: Any = None

    def __enter__(self) -> VideoWriter:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        with self._closing:
            if kind is None and self._container is not None:
                with _encoder_errors(self.name):
                    self._finish()

    def write(self, pixels: np.ndarray, pts: int, duration: int | None = None) -> None:
        """Encode one frame: native pixels, or labels uint8 or uint16 [H,W].

        Args:
            pts: its time, in units of the time base.
            duration: of the last frame, how long it is displayed; None for the mean duration of a frame.

        Raises:
            OSError: the disk refuses it.
            OutputError: the encoder refuses it.
        """
        with _encoder_errors(self.name):
            if self._container is None:
                self._start(pixels, pts)
                if self._journal is not None:  # the stream's own encoder would hold its frames in memory to the end
                    self._restart_encoder()
            pts += self._delay
            self._end = (pts + duration) * self.time_base if duration is not None else pts * self.time_base + 1 / self.frame_rate
            self._last_duration = duration
            if duration is not None:
                self._durations[pts] = duration
            for frame in self._prepared(pixels, pts):
                self._mux(self._encoder.encode(frame))
            for copy in self._copies:
                copy.copy_until(self._end)

    @contextmanager
    def recording(self, journal: Journal) -> Iterator[None]:
        """Pass the packets of the frames within the context to a journal. Later frames do not depend on them."""
        self._journal = journal
        yield
        if self._container is not None:
            with _encoder_errors(self.name):
                self._mux(self._encoder.encode(None))
                self._restart_encoder()
        self._journal = None

    def replay(self, recorded: Packet, size: tuple[int, int]) -> None:
        """Write a packet that a writer with the same settings has recorded of frames of this (height, width)."""
        with _encoder_errors(self.name):
            if self._container is None:
                self._start(np.empty((*size, 3 + self.has_alpha), np.uint8), recorded.pts)
                self._restart_encoder()
            packet = av.Packet(len(recorded.content))
            packet.update(recorded.content)
            _, packet.pts, packet.dts, packet.duration, packet.is_keyframe = recorded
            packet.time_base = self.time_base
            self._mux([packet])
            for copy in self._copies:
                copy.copy_until(recorded.dts * self.time_base)

    def _restart_encoder(self) -> None:
        """Go on with a new encoder, since one that was flushed takes no more frames."""
        self._container.start_encoding()
        self._encoder = av.CodecContext.create(self._encoding.codec, "w")
        for name in ("width", "height", "framerate", "flags"):
            setattr(self._encoder, name, getattr(self._stream.cctx, name))
        self._configure_encoder()

    def _configure_encoder(self) -> None:
        encoder = self._encoder
        encoder.options = dict(self._encoding.options)
        encoder.pix_fmt = self._encoding.pixel_format
        encoder.thread_count = cpus.codec_threads()
        encoder.time_base = self.time_base
        if self.pixel_aspect != 1:
            encoder.sample_aspect_ratio = self.pixel_aspect
        if order := self._encoding.presentation.field_order:
            encoder.field_order = _FIELD_ORDERS[order]
        conversion.tag(encoder, self._stored)

    def _mux(self, packets: list[Any]) -> None:
        """Write packets with a delay of one, since the duration of the last is known only at the end."""
        for packet in packets:
            duration = self._durations.pop(round(packet.pts * packet.time_base / self.time_base), None)
            if duration is not None:
                packet.duration = round(duration * self.time_base / packet.time_base)
            if self._last_dts is not None:  # at a variable rate, a new encoder may start before the last one has ended
                packet.dts = max(packet.dts, self._last_dts + 1)
            self._last_dts, packet.stream = packet.dts, self._stream
            if self._journal is not None:
                self._journal(Packet(bytes(packet), packet.pts, packet.dts, packet.duration or 0, packet.is_keyframe))
            if self._held is not None:
                self._container.mux(self._held)
            else:
                self._first_dts = packet.dts
            self._held = packet

    def _mux_last(self) -> None:
        if self._held is None:
            return
        if self._last_duration is not None and self.suffix in (".mp4", ".mov"):
            # The times between packets add up to the length of the track, and the last stored packet may not be the last displayed.
            packet = self._held
            before = packet.dts - self._first_dts
            packet.duration = max(1, round((self._end - self._start_time) / packet.time_base) - before)
        self._container.mux(self._held)
        self._held = None

    def _start(self, pixels: np.ndarray, pts: int) -> None:
        self._delay = max(0, -pts)  # times below 0 would make an edit list that hides the frame
        self._start_time = max(0, pts) * self.time_base
        if self.kind == "labels":
            encoding, self._stored = _exact_encoding(pixels, self.color), SRGB
        else:
            has_alpha = pixels.shape[2] == 4
            encoding = encoding_of(
                self.suffix, self.quality, pixels.shape[:2], self.color, has_alpha, self.presentation, self.pixel_aspect
            )
            self._stored = encoding.color_for(self.color)
        self._encoding = encoding
        height, width = pixels.shape[:2]
        self._margin = (height % 2, width % 2) if encoding.even else (0, 0)
        muxer = file_types.VIDEOS[self.suffix].writer
        self._container = av.open(os.path.abspath(self.path), "w", format=muxer, options=dict(_MUXER_OPTIONS.get(muxer, {})))
        self._closing.callback(self._release)
        if any(self._margin):
            self._container.metadata[conversion.CROP_KEY] = f"{width}x{height}"
        self._stream = stream = self._container.add_stream(encoding.codec, rate=self.frame_rate)
        stream.cctx.height, stream.cctx.width = height + self._margin[0], width + self._margin[1]
        self._encoder = stream.cctx
        self._configure_encoder()
        if encoding.codec == "libx265" and muxer != "matroska":
            self._encoder.codec_tag = "hvc1"  # the only one that Apple's players open
        if encoding.presentation.stereo and muxer in ("matroska", "webm"):
            stream.metadata["stereo_mode"] = encoding.presentation.stereo
        self._container.metadata.update(self.tags)
        self._reformatter = VideoReformatter()
        self._palette = _Palette(stream.cctx.width, stream.cctx.height, self.time_base) if encoding.pixel_format == "pal8" else None
        self._copies: list[tracks.TrackCopy] = []
        if self.audio is not None and muxer != "gif":
            self._copies += tracks.open_tracks(self.audio, "audio", self._container, self._closing)
        if self.origin is not None and muxer != "gif":
            self._copies += tracks.open_tracks(self.origin, "subtitles", self._container, self._closing)
            self._copies += tracks.open_tracks(self.origin, "video", self._container, self._closing)
            tracks.copy_metadata(self.origin, self._container)
        if muxer in ("mp4", "mov") and set(self._container.metadata) - _MP4_TAGS:
            self._container.options["movflags"] += "+use_metadata_tags"

    def _prepared(self, pixels: np.ndarray, pts: int) -> list[Any]:
        """The frame in the encoder's format."""
        margins = [(0, margin) for margin in self._margin] + [(0, 0)] * (pixels.ndim - 2)
        padded = np.pad(pixels, margins, mode="edge") if any(self._margin) else pixels
        layout = self._encoding.pixel_format if self._palette is None else "rgb24"
        frame = conversion.to_frame(padded, layout, self._stored, self._reformatter)
        frame.pts, frame.time_base = pts, self.time_base
        if order := self._encoding.presentation.field_order:
            frame = with_fields(frame, order)
        return [frame] if self._palette is None else self._palette.apply(frame)

    def _finish(self) -> None:
        if self._palette is not None:
            for frame in self._palette.rest():
                self._mux(self._encoder.encode(frame))
        self._mux(self._encoder.encode(None))
        self._mux_last()
        for copy in self._copies:
            copy.finish(self._end)
        self._container.close()
        tracks.complete(self.path, self.name, self._copies)

    def _release(self) -> None:
        """Close the file, and end the encoder's threads, which live as long as its stream or any of its packets."""
        with suppress(av.FFmpegError, OSError, ValueError):
            self._container.close()
        self._stream = self._encoder = self._held = None


class _Palette:
    """Reduces every frame to its best 256 colors, for GIF."""

    def __init__(self, width: int, height: int, time_base: Fraction) -> None:
        graph = self.graph = Graph()
        graph.threads = 1  # only the garbage collector frees a graph; in a forked process it would wait for the threads forever
        source = graph.add_buffer(width=width, height=height, format=av.VideoFormat("rgb24", width, height), time_base=time_base)
        split, choose, use = (
            graph.add("split"),
            graph.add("palettegen", "stats_mode=single"),
            graph.add("paletteuse", "new=1:dither=bayer"),
        )
        source.link_to(split)
        split.link_to(choose, 0, 0)
        split.link_to(use, 1, 0)
        choose.link_to(use, 0, 1)
        use.link_to(graph.add("buffersink"))
        graph.configure()

    def apply(self, frame: Any) -> list[Any]:
        self.graph.push(frame)
        return self._ready()

    def rest(self) -> list[Any]:
        self.graph.push(None)
        return self._ready()

    def _ready(self) -> list[Any]:
        frames = []
        while True:
            try:
                frames.append(self.graph.pull())
            except av.BlockingIOError, av.EOFError:
                return frames


@contextmanager
def _encoder_errors(name: str) -> Iterator[None]:
    try:
        yield
    except OSError:
        raise
    except (av.FFmpegError, ValueError) as error:
        raise OutputError(f"{name}: the encoder refused a frame ({reason_of(error)})") from error
