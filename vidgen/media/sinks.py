"""Write sequences of frames: videos, animations, folders, numbered files. An output appears only when it is complete."""

from __future__ import annotations

import itertools
import logging
import os
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np

from vidgen import durable, file_types
from vidgen.errors import InputError
from vidgen.media import images, paths, tracks, video
from vidgen.media.color import RGB, SRGB, Color, NativeImage
from vidgen.media.conversion import log_once
from vidgen.media.delays import GIF_TICK, MAX_FRAME_RATE, MILLISECOND, Delays
from vidgen.media.journal import Journal, Packet
from vidgen.media.sources import Frame, FrameSource
from vidgen.media.video import FrameKind, Quality
from vidgen.system.threads import BackgroundWriter

log = logging.getLogger(__name__)

OUTPUT_SUFFIXES = file_types.WRITTEN
"""Suffixes of single files; any other name is a folder or refused."""

_FOLDER_PATTERN = "%05d.png"
_BYTES_PER_PIXEL = {".gif": 0.7, images.ANIMATION_SUFFIX: 1.7, ".webp": 0.25}
"""Of detailed footage in the formats of animations, roughly."""
_ANIMATION_SUFFIXES = tuple(_BYTES_PER_PIXEL)
_HUGE_MEGABYTES = 50
_WITHOUT_ALPHA = (".mp4", ".gif")
_WITH_TRACKS = (".mp4", ".mov", ".mkv", ".webm")
_ABOVE_WHITE = 265
"""Level, of 255, that noise and ringing around white do not reach."""
_ALPHA_HINT = "write .mov (ProRes 4444), .webm, .mkv or a folder of PNG files"


class FrameSink(ABC):
    """Takes frames one at a time, all of one size and kind, in increasing order of time."""

    def __init__(self, name: str, kind: FrameKind, color: Color = SRGB) -> None:
        self.name, self.kind, self.color = name, kind, color
        self.num_frames = 0
        self._layout: str | None = None
        self._last_pts: int | None = None
        self._journal: Journal | None = None

    def write(self, pixels: np.ndarray, pts: int, duration: int | None = None) -> None:
        """Add a frame: native pixels of the color, by default uint8 [H,W,3] or [H,W,4]; labels also uint8 or uint16 [H,W].

        Args:
            pts: its time, in units of the time base.
            duration: of the last frame, how long it is displayed; see `Frame`.

        Raises:
            InputError: it differs from earlier frames in size or kind.
            OutputError: the disk or the encoder refuses it.
        """
        layout = f"{pixels.dtype} {'x'.join(map(str, pixels.shape))}"
        channels = (3,) if self.kind == "labels" else (3, 4)
        colored = (
            pixels.ndim == 3 and pixels.shape[2] in channels and pixels.dtype == (np.float32 if self.color.bits > 8 else np.uint8)
        )
        if not colored and not (self.kind == "labels" and pixels.ndim == 2 and pixels.dtype in (np.uint8, np.uint16)):
            raise ValueError(f"{self.name}: cannot write {layout} as {self.kind}")
        if self._layout not in (None, layout):
            raise InputError(f"{self.name}: frame {self.num_frames} is {layout}, but earlier frames are {self._layout}")
        if self._last_pts is not None and pts <= self._last_pts:
            raise ValueError(f"{self.name}: frame {self.num_frames} has pts {pts} after {self._last_pts}; timestamps must increase")
        self._layout, self._last_pts = layout, pts
        self._write(pixels, pts, duration)
        if self._journal is not None:
            self._journal(Packet(self._as_png(pixels), pts, pts, duration or 0))
        self.num_frames += 1

    @contextmanager
    def recording(self, journal: Journal) -> Iterator[None]:
        """Also pass the frames within the context, uint8 [H,W,3], to a journal."""
        self._journal = journal
        yield
        self._journal = None

    def replay(self, packets: Iterable[Packet], size: tuple[int, int]) -> None:
        """Begin with the frames of this (height, width) that a sink with the same settings has recorded."""
        for packet in packets:
            self.write(images.decode(packet.content, self.name), packet.pts, packet.duration or None)

    def _as_png(self, pixels: np.ndarray) -> bytes:
        """Encode the frame that was just written."""
        return images.encode_png(pixels, fast=True)

    @abstractmethod
    def _write(self, pixels: np.ndarray, pts: int, duration: int | None) -> None: ...


class _VideoSink(FrameSink):
    """A video, whose journal holds the encoder's own packets."""

    def __init__(self, name: str, kind: FrameKind, writer: video.VideoWriter) -> None:
        super().__init__(name, kind, writer.color)
        self._writer = writer

    def _write(self, pixels: np.ndarray, pts: int, duration: int | None) -> None:
        if pixels.shape[2:] == (4,) and not self.num_frames:
            check_alpha(self.name)
        self._writer.write(pixels, pts, duration)

    @contextmanager
    def recording(self, journal: Journal) -> Iterator[None]:
        with self._writer.recording(journal):
            yield

    def replay(self, packets: Iterable[Packet], size: tuple[int, int]) -> None:
        for packet in packets:
            self._writer.replay(packet, size)
            self.num_frames += 1


class _ImageSink(FrameSink):
    """PNG files in a folder, named by the given names and then by numbers."""

    def __init__(self, name: str, kind: FrameKind, color: Color, folder: Path, pattern: str, names: Sequence[str]) -> None:
        super().__init__(name, kind, color)
        self._folder, self._pattern, self._names = folder, pattern, names

    def _write(self, pixels: np.ndarray, pts: int, duration: int | None) -> None:
        index = self.num_frames
        file = self._names[index] if index < len(self._names) else paths.pattern_name(self._pattern, index)
        self._content = images.encode_png(pixels, fast=True, color=self.color)
        durable.operations.write(self._folder / file, self._content)

    def _as_png(self, pixels: np.ndarray) -> bytes:
        return self._content


class _SingleImageSink(FrameSink):
    def __init__(self, name: str, kind: FrameKind, color: Color, path: Path) -> None:
        super().__init__(name, kind, color)
        self._path = path

    def _write(self, pixels: np.ndarray, pts: int, duration: int | None) -> None:
        if self.num_frames:
            raise InputError(f"{self.name}: can hold only one image", hint="choose a folder or a video")
        durable.operations.write(self._path, images.encode_png(pixels, color=self.color))


class _AnimationSink(FrameSink):
    """A GIF, an animated WebP or an animated PNG."""

    def __init__(self, name: str, delays: Delays, time_base: Fraction, frame_rate: Fraction, num_expected: int | None) -> None:
        super().__init__(name, "pictures")
        self._delays, self._time_base, self._frame_rate = delays, time_base, frame_rate
        self._num_expected = num_expected

    def _write(self, pixels: np.ndarray, pts: int, duration: int | None) -> None:
        if not self.num_frames:
            if pixels.shape[2] == 4:
                check_alpha(self.name)
            self._warn_if_huge(*pixels.shape[:2])
        self._delays.add(pixels, pts * self._time_base, 1 / self._frame_rate if duration is None else duration * self._time_base)

    def _warn_if_huge(self, height: int, width: int) -> None:
        num_shown = round((self._num_expected or 0) * min(1.0, float(MAX_FRAME_RATE / self._frame_rate)))
        megabytes = num_shown * height * width * _BYTES_PER_PIXEL[_suffix(self.name)] / 1e6
        if megabytes >= _HUGE_MEGABYTES:
            frames = f"{num_shown} frames of {width}x{height}"
            log.warning("%s: %s may take %.0f MB; an .mp4 is many times smaller", self.name, frames, megabytes)


@contextmanager
def _animation(path: Path, name: str, frame_rate: Fraction, quality: Quality, pixel_aspect: Fraction) -> Iterator[Delays]:
    """Write a GIF frame by frame. The encoders of the other formats need all frames at once."""
    suffix = path.suffix.lower()
    if suffix == ".gif":
        with video.VideoWriter(
            path, name=name, suffix=suffix, time_base=GIF_TICK, frame_rate=frame_rate, quality=quality, pixel_aspect=pixel_aspect
        ) as writer:
            yield Delays(name, GIF_TICK, writer.write)
        return
    shown: list[tuple[np.ndarray, float]] = []
    yield Delays(name, MILLISECOND, lambda pixels, _, delay: shown.append((pixels, float(delay * MILLISECOND))))
    if shown:
        frames, seconds = zip(*shown, strict=True)
        durable.operations.write(path, images.encode_animation(frames, seconds, suffix, quality))


def output_place(path: str | Path, *, kind: FrameKind = "pictures", single: bool = False) -> durable.Output:
    """The output place for a name, to claim it; see `open_sink` for the names.

    Args:
        single: whether there is one image, whose name is taken literally even if it looks like a pattern.

    Raises:
        InputError: it has no name, or its suffix is unsupported or does not keep labels exact.
    """
    target, pattern = _target(path, single=single)
    name = paths.display(path)
    if pattern is not None:
        if paths.is_pattern(os.fspath(path)):
            return durable.Output(target, "numbered", paths.pattern_expression(pattern), name)
        return durable.Output(target, "folder", name=name)
    suffix = target.suffix.lower()
    if suffix not in OUTPUT_SUFFIXES:
        raise InputError(
            f"{name}: cannot write {suffix}; supported are {' '.join(OUTPUT_SUFFIXES)} and folders",
            hint="end the name with / to fill a folder with images",
        )
    if kind == "labels" and suffix not in (".mkv", ".png"):
        raise InputError(
            f"{name}: {suffix} changes label ids, so it cannot store label maps",
            hint="write labels to .mkv or to a folder of PNG files",
        )
    return durable.Output(target, name=name)


def sidecar_path(path: str | Path) -> Path:
    """The JSON file that records how an output was made: `clip.mp4.json` beside `clip.mp4`, `frames.json` beside `frames/`."""
    place = Path(paths.expanded(path))
    place = _named(place) if place.name in ("", "..") else place
    if not place.name:
        raise InputError(f"{paths.display(path)}: is the root folder; name a file or a folder in it")
    return place.with_name(f"{place.name}.json")


def sidecar_place(path: str | Path) -> durable.Output:
    """The output place of `sidecar_path`, to claim it."""
    return durable.Output(sidecar_path(path), "sidecar")


def check_output(path: str | Path, *, kind: FrameKind = "pictures", overwrite: bool = False, single: bool = False) -> None:
    """Refuse an output that cannot be written; `durable.claim` also does this, and reserves it.

    Raises:
        InputError: see `output_place`.
        OutputError: see `durable.claim`.
    """
    durable.check_place(output_place(path, kind=kind, single=single), overwrite=overwrite)


def sink_like(source: FrameSource, out: str | Path, **options: Any) -> AbstractContextManager[FrameSink]:
    """`open_sink` with the timing, pixel shape and frame names of a clip."""
    return open_sink(
        out,
        time_base=source.time_base,
        frame_rate=source.frame_rate,
        pixel_aspect=source.pixel_aspect,
        names=source.frame_names,
        num_frames=source.num_frames,
        **options,
    )


def check_alpha(out: str | Path) -> None:
    """Refuse an output that has no alpha channel.

    Raises:
        InputError: it is an .mp4 or a .gif.
    """
    if (suffix := _suffix(out)) in _WITHOUT_ALPHA:
        raise InputError(f"{paths.display(out)}: {suffix} has no alpha channel", hint=_ALPHA_HINT)


def _suffix(out: str | Path) -> str:
    """The suffix of the files that are written."""
    target, pattern = _target(out, single=False)
    return target.suffix.lower() if pattern is None else ".png"


def write_like(source: FrameSource, frames: Iterable[Frame], out: str | Path, **options: Any) -> None:
    """Write frames with the timing, tracks, tags and names of the clip that they were made from; `options` go to `open_sink`."""
    if source.origin is not None:
        lost = tracks.left_out(source.origin, has_tracks=_suffix(out) in _WITH_TRACKS)
    else:
        lost = [name for path in source.paths[:1] if images.is_image(path) for name in images.left_out(path)]
    if lost:
        log.warning("%s: left out of %s: %s", source.name, paths.display(out), ", ".join(lost))
    with (
        sink_like(
            source, out, audio=source.audio, origin=source.origin, numbers=paths.frame_numbers(source.paths), **options
        ) as sink,
        BackgroundWriter(lambda frame: sink.write(frame.pixels, frame.pts, frame.duration)) as writer,
    ):
        for frame in frames:
            writer.put(frame)


def storable_color(own: Color, out: str | Path) -> Color:
    """Return the nearest color that an output can state, with a warning if it holds less."""
    name, suffix = paths.display(out), _suffix(out)
    color = SRGB if suffix in _ANIMATION_SUFFIXES else own.as_srgb() if own.profile and suffix != ".png" else own
    if color.is_srgb != own.is_srgb or color.bits != own.bits:
        log.warning(
            "%s: colors are converted to %ssRGB; write a folder of frames to avoid this", name, "8-bit " * (color.bits != own.bits)
        )
    return color


def write_native(source: FrameSource, frames: Iterable[Frame], out: str | Path, *, has_alpha: bool = False, **options: Any) -> None:
    """`write_like` for frames in the color and depth of the clip, as those of `source.native()`.

    What the format cannot hold is converted, with a warning.

    Args:
        has_alpha: whether any of the frames is transparent.
    """
    name, suffix, own = paths.display(out), _suffix(out), source.color
    color = storable_color(own, out)
    if has_alpha and suffix in _WITHOUT_ALPHA:
        log.warning("%s: transparent parts are shown on white; to keep them, %s", name, _ALPHA_HINT)
        has_alpha = False
    clips_highlights = own.bits > 8 and (own.matrix == RGB or suffix == ".png")

    def stored(frame: Frame) -> Frame:
        image = NativeImage(NativeImage(frame.pixels, own).converted(color), color)
        if clips_highlights and np.mean(image.pixels[::4, ::4, 1] > _ABOVE_WHITE) > 0.01:
            log_once(logging.WARNING, f"{name}: highlights above white are clipped")
        if has_alpha == (image.alpha is not None):
            return replace(frame, pixels=image.pixels)
        if has_alpha:
            return replace(frame, pixels=np.insert(image.pixels, 3, 255, axis=2))
        return replace(frame, pixels=image.on_white())

    write_like(source, map(stored, frames), out, color=color, **options)


def write_edited(source: FrameSource, pictures: Iterable[np.ndarray], out: str | Path, **options: Any) -> None:
    """`write_native` for edited copies of the frames of a clip, uint8 [H,W,3], or [H,W,4] with alpha.

    The clip is read again, so that unchanged pixels keep their original values.

    Raises:
        InputError: the format has no alpha channel for them.
    """
    rest, color = iter(pictures), source.color
    first = list(itertools.islice(rest, 1))
    if has_alpha := any(image.shape[2] == 4 for image in first):
        check_alpha(out)
    frames = (
        replace(frame, pixels=NativeImage(frame.pixels, color).edited(shown.pixels, image))
        for image, shown, frame in zip(itertools.chain(first, rest), source, source.native(), strict=False)
    )
    write_native(source, frames, out, has_alpha=has_alpha, **options)


@contextmanager
def open_sink(
    path: str | Path,
    *,
    time_base: Fraction,
    frame_rate: Fraction,
    kind: FrameKind = "pictures",
    color: Color = SRGB,
    audio: tracks.Origin | Path | None = None,
    origin: tracks.Origin | None = None,
    pixel_aspect: Fraction = Fraction(1),
    quality: Quality = "good",
    overwrite: bool = False,
    names: Sequence[str] | None = None,
    numbers: Sequence[int] | None = None,
    single: bool = False,
    claim: durable.Claim | None = None,
    num_frames: int | None = None,
) -> Iterator[FrameSink]:
    """Write frames to `path`; the output appears, complete, when the `with` block ends, and not at all if it fails.

    The suffix decides: .mp4 .mov .mkv .webm .gif .apng .webp, .png for a single image; a name without suffix or ending with `/`
    is a folder of PNG files, `dir/%05d.png` one with file names of your choice, which may hold other files. Labels go to .mkv
    (FFV1) or PNG, exactly. Odd sizes are padded by a row or column inside H.264, which our reader removes.

    Args:
        color: of the frames, which the format must be able to state; see `write_native`.
        audio: sound to copy, with all its tracks.
        origin: the clip whose subtitles, chapters, timecode and tags to copy.
        pixel_aspect: width of a pixel by its height, which videos carry.
        names: of the files in a folder, without suffix; see `FrameSource.frame_names`.
        numbers: of the files of a pattern, one for each frame; from 0 by default.
        single: see `output_place`.
        claim: the caller's claim; without it, the output is claimed here.
        num_frames: how many are expected, to announce a huge animation.

    Raises:
        InputError: no frame was written, or the suffix is unknown or does not keep labels exact.
        OutputError: the disk is full or read-only, or the place is taken.
    """
    place = output_place(path, kind=kind, single=single)
    name = place.label
    with ExitStack() as stack:
        if claim is None or not claim.covers(place):
            stack.enter_context(durable.claim([place], overwrite=overwrite))
        temporary = stack.enter_context(durable.replacing_output(place))
        suffix = place.path.suffix.lower()
        if not place.is_file:
            durable.operations.make_folder(temporary)
            pattern = _target(path, single=single)[1] or _FOLDER_PATTERN
            if place.kind == "folder":
                files = [f"{each}.png" for each in names or ()]
            else:
                files = [paths.pattern_name(pattern, number) for number in numbers or ()]
            sink: FrameSink = _ImageSink(name, kind, color, temporary, pattern, files)
            yield sink
        elif suffix == ".png":
            sink = _SingleImageSink(name, kind, color, temporary)
            yield sink
        elif suffix in _ANIMATION_SUFFIXES:
            with _animation(temporary, name, frame_rate, quality, pixel_aspect) as delays:
                sink = _AnimationSink(name, delays, time_base, frame_rate, num_frames)
                yield sink
                delays.finish()
        else:
            with video.VideoWriter(
                temporary,
                name=name,
                suffix=suffix,
                time_base=time_base,
                frame_rate=frame_rate,
                kind=kind,
                quality=quality,
                color=color,
                origin=origin,
                audio=tracks.Origin(audio) if isinstance(audio, Path) else audio,
                pixel_aspect=pixel_aspect,
            ) as writer:
                sink = _VideoSink(name, kind, writer)
                yield sink
        if sink.num_frames == 0:
            raise InputError(f"{name}: there were no frames to write")


def _target(path: str | Path, *, single: bool) -> tuple[Path, str | None]:
    """The path to create, and the pattern of the file names if it is a folder.

    Raises:
        InputError: it is empty or standard output, which is not supported.
    """
    name = paths.expanded(path)
    if not name.strip():
        raise InputError("the output has no name")
    if name == "-":
        raise InputError("-: cannot write to standard output", hint="name a file")
    if not single and paths.is_pattern(name) and Path(name).suffix.lower() == ".png":
        return _named(Path(name).parent), Path(name).name
    if name.endswith(("/", os.sep)) or not Path(name).suffix:
        return _named(Path(name)), _FOLDER_PATTERN
    return Path(name), None


def _named(folder: Path) -> Path:
    """The folder by a path that ends with its name, unlike `.` and `..`."""
    return folder if folder.name not in ("", "..") else Path(os.path.abspath(folder))
