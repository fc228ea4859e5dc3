"""Write sequences of frames: videos, animations, folders, numbered files. An output appears only when it is complete."""

from __future__ import annotations

import logging
import os
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.errors import InputError
from vidgen.media import exr, images, paths, tracks, video
from vidgen.media.color import SRGB, Color
from vidgen.media.delays import GIF_TICK, MAX_FRAME_RATE, MILLISECOND, Delays
from vidgen.media.journal import Journal, Packet
from vidgen.media.sources import FrameSource
from vidgen.media.video import FrameKind, Quality
from vidgen.system import durable, file_types

log = logging.getLogger(__name__)

OUTPUT_SUFFIXES = file_types.WRITTEN
"""Suffixes of single files; any other name is a folder or refused."""

_FOLDER_PATTERN = "%05d.png"
_IMAGE_SUFFIXES = (".png", exr.SUFFIX)
_BYTES_PER_PIXEL = {".gif": 0.7, images.ANIMATION_SUFFIX: 1.7, ".webp": 0.25}
"""Of detailed footage in the formats of animations, roughly."""
ANIMATION_SUFFIXES = tuple(_BYTES_PER_PIXEL)
_HUGE_MEGABYTES = 50
WITHOUT_ALPHA = (".mp4", ".gif")
ALPHA_HINT = "write .mov (ProRes 4444), .webm, .mkv or a folder of PNG files"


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
            self._journal(Packet(self._recorded(pixels), pts, pts, duration or 0))
        self.num_frames += 1

    @contextmanager
    def recording(self, journal: Journal) -> Iterator[None]:
        """Also pass the frames within the context to a journal."""
        self._journal = journal
        yield
        self._journal = None

    def replay(self, packets: Iterable[Packet], size: tuple[int, int]) -> None:
        """Begin with the frames of this (height, width) that a sink with the same settings has recorded."""
        for packet in packets:
            self.write(images.decode(packet.content, self.name), packet.pts, packet.duration or None)

    def _recorded(self, pixels: np.ndarray) -> bytes:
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
    """Image files in a folder, named by the given names and then by numbers. Its journal holds their content."""

    def __init__(
        self, name: str, kind: FrameKind, color: Color, folder: Path, pattern: str, names: Sequence[str], files: Sequence[Path]
    ) -> None:
        super().__init__(name, kind, color)
        self._folder, self._pattern, self._names, self._files = folder, pattern, names, files

    def _write(self, pixels: np.ndarray, pts: int, duration: int | None) -> None:
        original = self._files[self.num_frames] if self.num_frames < len(self._files) else None
        self._content = _image_content(pixels, Path(self._pattern).suffix, self.color, original, fast=True)
        self._store(self._content)

    def replay(self, packets: Iterable[Packet], size: tuple[int, int]) -> None:
        for packet in packets:
            self._store(packet.content)
            self.num_frames += 1

    def _store(self, content: bytes) -> None:
        index = self.num_frames
        file = self._names[index] if index < len(self._names) else paths.pattern_name(self._pattern, index)
        durable.operations.write(self._folder / file, content)

    def _recorded(self, pixels: np.ndarray) -> bytes:
        return self._content


class _SingleImageSink(FrameSink):
    def __init__(self, name: str, kind: FrameKind, color: Color, path: Path, suffix: str, original: Path | None) -> None:
        super().__init__(name, kind, color)
        self._path, self._suffix, self._original = path, suffix, original

    def _write(self, pixels: np.ndarray, pts: int, duration: int | None) -> None:
        if self.num_frames:
            raise InputError(f"{self.name}: can hold only one image", hint="choose a folder or a video")
        durable.operations.write(self._path, _image_content(pixels, self._suffix, self.color, self._original))


def _image_content(pixels: np.ndarray, suffix: str, color: Color, original: Path | None, *, fast: bool = False) -> bytes:
    """Encode a frame as PNG, or as OpenEXR with the header of the file that it was made from."""
    if suffix.lower() == exr.SUFFIX:
        return exr.encode(pixels, color, original)
    return images.encode_png(pixels, fast=fast, color=color)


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
        megabytes = num_shown * height * width * _BYTES_PER_PIXEL[suffix_of(self.name)] / 1e6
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
    suffix = Path(pattern or target).suffix.lower()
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
    if pattern is None:
        return durable.Output(target, name=name)
    if paths.is_pattern(os.fspath(path)):
        return durable.Output(target, "numbered", paths.pattern_expression(pattern), name)
    return durable.Output(target, "folder", name=name)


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
    if (suffix := suffix_of(out)) in WITHOUT_ALPHA:
        raise InputError(f"{paths.display(out)}: {suffix} has no alpha channel", hint=ALPHA_HINT)


def suffix_of(out: str | Path) -> str:
    """The suffix of the files that are written."""
    target, pattern = _target(out, single=False)
    return Path(pattern or target).suffix.lower()


@contextmanager
def open_sink(
    path: str | Path,
    *,
    time_base: Fraction,
    frame_rate: Fraction,
    kind: FrameKind = "pictures",
    color: Color = SRGB,
    has_alpha: bool = False,
    audio: tracks.Origin | Path | None = None,
    origin: tracks.Origin | None = None,
    pixel_aspect: Fraction = Fraction(1),
    quality: Quality = "good",
    overwrite: bool = False,
    names: Sequence[str] | None = None,
    files: Sequence[Path] = (),
    single: bool = False,
    claim: durable.Claim | None = None,
    num_frames: int | None = None,
) -> Iterator[FrameSink]:
    """Write frames to `path`; the output appears, complete, when the `with` block ends, and not at all if it fails.

    The suffix decides: .mp4 .mov .mkv .webm .gif .apng .webp, and .png or .exr for a single image. A name without suffix or ending
    with `/` is a folder of PNG files. `dir/%05d.png` and `dir/%05d.exr` choose the file names; that folder may hold other files.
    Labels go to .mkv (FFV1) or PNG, exactly. Odd sizes are padded inside H.264, which our reader undoes.

    Args:
        color: of the frames, which the format must be able to state; see `vidgen.media.results`.
        has_alpha: whether they have alpha, which `FrameSink.replay` cannot see.
        audio: sound to copy, with all its tracks.
        origin: the clip whose subtitles, chapters, timecode and tags to copy.
        pixel_aspect: width of a pixel by its height, which videos carry.
        names: of the files in a folder, without suffix; see `FrameSource.frame_names`.
        files: that the frames were made from. A pattern takes their numbers, and OpenEXR their headers.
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
                file_names = [f"{each}.png" for each in names or ()]
            else:
                file_names = [paths.pattern_name(pattern, number) for number in paths.frame_numbers(files) or ()]
            sink: FrameSink = _ImageSink(name, kind, color, temporary, pattern, file_names, files)
            yield sink
        elif suffix in _IMAGE_SUFFIXES:
            sink = _SingleImageSink(name, kind, color, temporary, suffix, files[0] if files else None)
            yield sink
        elif suffix in ANIMATION_SUFFIXES:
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
                has_alpha=has_alpha,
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
    if not single and paths.is_pattern(name) and Path(name).suffix.lower() in _IMAGE_SUFFIXES:
        return _named(Path(name).parent), Path(name).name
    if name.endswith(("/", os.sep)) or not Path(name).suffix:
        return _named(Path(name)), _FOLDER_PATTERN
    return Path(name), None


def _named(folder: Path) -> Path:
    """The folder by a path that ends with its name, unlike `.` and `..`."""
    return folder if folder.name not in ("", "..") else Path(os.path.abspath(folder))
