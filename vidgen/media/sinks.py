"""Write sequences of frames: videos, animations, folders, numbered files. An output appears only when it is complete."""

import logging
import os
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Any, Literal

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media import encoding, film, images, label_arrays, paths, tracks
from vidgen.media.animations import encode_animation
from vidgen.media.color import SRGB, Color
from vidgen.media.delays import GIF_TICK, MAX_FRAME_RATE, MILLISECOND, Delays
from vidgen.media.encoding import Quality
from vidgen.media.journal import Journal, Packet
from vidgen.media.presentation import PLAIN, Presentation
from vidgen.media.sources import FrameSource
from vidgen.system import durable, file_types

log = logging.getLogger(__name__)

OUTPUT_SUFFIXES = file_types.WRITTEN
"""Suffixes of single files; any other name is a folder or refused."""

_FOLDER_PATTERN = "%05d.png"
STILL_SUFFIXES = (".png", *film.SUFFIXES)
NUMBER_SUFFIXES = (".png", film.EXR, film.DPX, *film.TIFF, film.PFM, *label_arrays.SUFFIXES)
"""Of the files that hold one map each with its stored numbers."""
VIDEO_SUFFIXES = (".mp4", ".mov", ".mkv", ".webm")
_BYTES_PER_PIXEL = {".gif": 0.7, images.ANIMATION_SUFFIX: 1.7, ".webp": 0.25}
"""Of detailed footage in the formats of animations, roughly."""
ANIMATION_SUFFIXES = tuple(_BYTES_PER_PIXEL)
_HUGE_MEGABYTES = 50
WITH_PIXEL_ASPECT = (".mp4", ".mov", ".mkv", film.EXR, film.DPX)
WITHOUT_ALPHA = (".mp4", ".gif", ".ppm")
SinkKind = Literal["pictures", "labels", "numbers"]
"""Numbers are maps of any type, in a format that was found to hold them; see `vidgen.media.map_writing`."""
ALPHA_HINT = "write .mov (ProRes 4444), .webm, .mkv or a folder of PNG files"


class FrameSink(ABC):
    """Takes frames one at a time, all of one size and kind, in increasing order of time.

    Attributes:
        stretch: the pixel aspect that it resamples away, since its files cannot state it.
    """

    stretch = Fraction(1)

    def __init__(self, name: str, kind: SinkKind, color: Color = SRGB) -> None:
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
        are_ids = self.kind == "labels" and pixels.ndim == 2 and pixels.dtype in (np.uint8, np.uint16)
        if not (colored or are_ids or self.kind == "numbers"):
            raise ValueError(f"{self.name}: cannot write {layout} as {self.kind}")
        if self._layout not in (None, layout) and not (self.kind == "numbers" and isinstance(self, _ImageSink)):
            raise InputError(f"{self.name}: frame {self.num_frames} is {layout}, but earlier frames are {self._layout}")
        if self._last_pts is not None and pts <= self._last_pts:
            raise ValueError(f"{self.name}: frame {self.num_frames} has pts {pts} after {self._last_pts}; timestamps must increase")
        self._layout, self._last_pts = layout, pts
        height, width = self._stored_size((pixels.shape[0], pixels.shape[1]))
        self._write(
            pixels if self.stretch == 1 else cv2.resize(pixels, (width, height), interpolation=cv2.INTER_CUBIC), pts, duration
        )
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

    def _stored_size(self, size: tuple[int, int]) -> tuple[int, int]:
        """One side grows, so that no detail is lost."""
        return (size[0], round(size[1] * self.stretch)) if self.stretch > 1 else (round(size[0] / self.stretch), size[1])

    def _recorded(self, pixels: np.ndarray) -> bytes:
        """Encode the frame that was just written."""
        return images.encode_png(pixels, fast=True)

    @abstractmethod
    def _write(self, pixels: np.ndarray, pts: int, duration: int | None) -> None: ...


class _VideoSink(FrameSink):
    """A video, whose journal holds the encoder's own packets."""

    def __init__(self, name: str, kind: SinkKind, writer: encoding.VideoWriter) -> None:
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
            self._writer.replay(packet, self._stored_size(size))
            self.num_frames += 1


@dataclass(frozen=True)
class _Stills:
    """Writes frames as image files, each with the metadata of the file that it was made from."""

    suffix: str
    color: Color
    pixel_aspect: Fraction
    files: Sequence[Path]
    inheritance: film.Inheritance
    first_timecode: str | None
    frame_rate: Fraction

    def _timecode(self, original: Path | None, index: int) -> str | None:
        if self.first_timecode is None:
            return None
        if original is not None and images.is_dpx_or_exr(original):
            return film.read_header(original).timecode
        return tracks.later_timecode(self.first_timecode, index, self.frame_rate)

    def write(self, path: Path, pixels: np.ndarray, index: int, *, fast: bool) -> None:
        original = self.files[index] if index < len(self.files) else None
        is_anonymized, layer = self.inheritance.is_anonymized, self.inheritance.layer
        if layer and self.suffix in label_arrays.SUFFIXES:
            with label_arrays.writing(path, self.suffix, range(1), layer, original) as add:
                add(pixels)
            return
        if layer and original and (content := images.encode_in_mode_of(original, pixels, self.suffix)):
            durable.operations.write(path, content)
            return
        if self.suffix == film.PFM:
            durable.operations.write(path, cv2.imencode(film.PFM, np.atleast_3d(pixels)[..., ::-1].astype(np.float32))[1].tobytes())
            return
        if self.suffix == ".png":
            exif = None if original is None else images.kept_exif(original, is_anonymized=is_anonymized)
            comment = images.read_comment(original) if layer and original else None
            content = images.encode_png(pixels, fast=fast, color=self.color, exif=exif, aspect=self.pixel_aspect, comment=comment)
            durable.operations.write(path, content)
            return
        film.write(
            path,
            self.suffix,
            pixels,
            self.color,
            pixel_aspect=self.pixel_aspect,
            original=original if original and film.is_same_type(original, self.suffix) else None,
            inheritance=self.inheritance,
            credits_=None if original is None else images.read_credits(original, is_anonymized=is_anonymized),
            timecode=self._timecode(original, index),
        )


class _ImageSink(FrameSink):
    """Image files in a folder, named by the given names and then by numbers. Its journal holds their content."""

    def __init__(self, name: str, kind: SinkKind, stills: _Stills, folder: Path, pattern: str, names: Sequence[str]) -> None:
        super().__init__(name, kind, stills.color)
        self._stills, self._folder, self._pattern, self._names = stills, folder, pattern, names

    @property
    def _file(self) -> Path:
        index = self.num_frames
        return self._folder / (self._names[index] if index < len(self._names) else paths.pattern_name(self._pattern, index))

    def _write(self, pixels: np.ndarray, pts: int, duration: int | None) -> None:
        self._stills.write(self._file, pixels, self.num_frames, fast=True)

    def replay(self, packets: Iterable[Packet], size: tuple[int, int]) -> None:
        for packet in packets:
            durable.operations.write(self._file, packet.content)
            self.num_frames += 1

    def _recorded(self, pixels: np.ndarray) -> bytes:
        return self._file.read_bytes()


class _SingleImageSink(FrameSink):
    def __init__(self, name: str, kind: SinkKind, stills: _Stills, path: Path) -> None:
        super().__init__(name, kind, stills.color)
        self._stills, self._path = stills, path

    def _write(self, pixels: np.ndarray, pts: int, duration: int | None) -> None:
        if self.num_frames:
            raise InputError(f"{self.name}: can hold only one image", hint="choose a folder or a video")
        self._stills.write(self._path, pixels, 0, fast=False)


class _StackSink(FrameSink):
    """Maps in one array."""

    def __init__(self, name: str, add: Callable[[np.ndarray], None]) -> None:
        super().__init__(name, "numbers")
        self._add = add

    def _write(self, pixels: np.ndarray, pts: int, duration: int | None) -> None:
        self._add(pixels)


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
def _animation(path: Path, name: str, frame_rate: Fraction, quality: Quality) -> Iterator[Delays]:
    """Write a GIF frame by frame. The encoders of the other formats need all frames at once."""
    suffix = path.suffix.lower()
    if suffix == ".gif":
        with encoding.VideoWriter(
            path, name=name, suffix=suffix, time_base=GIF_TICK, frame_rate=frame_rate, quality=quality
        ) as writer:
            yield Delays(name, GIF_TICK, writer.write)
        return
    shown: list[tuple[np.ndarray, float]] = []
    yield Delays(name, MILLISECOND, lambda pixels, _, delay: shown.append((pixels, float(delay * MILLISECOND))))
    if shown:
        frames, seconds = zip(*shown, strict=True)
        durable.operations.write(path, encode_animation(frames, seconds, suffix, quality))


def output_place(path: str | Path, *, kind: SinkKind = "pictures", single: bool = False) -> durable.Output:
    """The output place for a name, to claim it; see `open_sink` for the names.

    Args:
        single: whether there is one image, whose name is taken literally even if it looks like a pattern.

    Raises:
        InputError: it has no name, or its suffix is unsupported or does not keep labels exact.
    """
    target, pattern = _target(path, single=single)
    name = paths.display(path)
    suffix = Path(pattern or target).suffix.lower()
    if suffix not in OUTPUT_SUFFIXES and not (kind == "numbers" and suffix in NUMBER_SUFFIXES):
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


def sink_like(source: FrameSource, out: str | Path, **options: Any) -> AbstractContextManager[FrameSink]:
    """`open_sink` with the timing, pixel shape and frame names of a clip."""
    return open_sink(
        out,
        time_base=source.time_base,
        frame_rate=source.frame_rate,
        pixel_aspect=source.pixel_aspect,
        names=source.frame_names,
        num_frames=source.count() if options.get("kind") == "numbers" else source.num_frames,
        **options,
    )


def check_alpha(out: str | Path) -> None:
    """Refuse an output that has no alpha channel.

    Raises:
        InputError: it is an .mp4, a .gif or a .ppm.
    """
    if (suffix := suffix_of(out)) in WITHOUT_ALPHA:
        raise InputError(f"{paths.display(out)}: {suffix} has no alpha channel", hint=ALPHA_HINT)


def is_folder(out: str | Path) -> bool:
    """Whether a name leaves the type of its frames open."""
    return _target(out, single=False)[1] is not None and not paths.is_pattern(paths.expanded(out))


def suffix_of(out: str | Path) -> str:
    """The suffix of the files that are written; for a folder, the usual one."""
    target, pattern = _target(out, single=False)
    return Path(pattern or target).suffix.lower()


@contextmanager
def open_sink(
    path: str | Path,
    *,
    time_base: Fraction,
    frame_rate: Fraction,
    kind: SinkKind = "pictures",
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
    frame_suffix: str = ".png",
    presentation: Presentation = PLAIN,
    inheritance: film.Inheritance | None = None,
    tags: Mapping[str, str] | None = None,
    resamples_stills: bool = False,
) -> Iterator[FrameSink]:
    """Write frames to `path`; the output appears, complete, when the `with` block ends, and not at all if it fails.

    The suffix decides: .mp4 .mov .mkv .webm .gif .apng .webp, or one of `STILL_SUFFIXES` for a single image. A name without suffix
    or ending with `/` is a folder. A pattern such as `dir/%05d.exr` chooses the file names; that folder may hold other files.
    Labels go to .mkv (FFV1) or PNG, exactly. Odd sizes are padded inside H.264, which our reader undoes.

    Args:
        color: of the frames, which the format must be able to state; see `vidgen.media.planning`.
        has_alpha: whether they have alpha, which `FrameSink.replay` cannot see.
        audio: sound to copy, with all its tracks.
        origin: the clip whose subtitles, chapters, timecode and tags to copy.
        pixel_aspect: width of a pixel by its height, which files state. WebM and animations are resampled instead.
        names: of the files in a folder, without suffix; see `FrameSource.frame_names`.
        files: that the frames were made from. A pattern takes their numbers, and stills their metadata.
        single: see `output_place`.
        claim: the caller's claim; without it, the output is claimed here.
        num_frames: how many are expected, to announce a huge animation; of numbers, exactly.
        frame_suffix: of the files in a folder.
        presentation, inheritance, tags: see `vidgen.media.planning.Plan`.
        resamples_stills: whether those whose pixel aspect viewers ignore are resampled too, although they then match no mask.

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
        pattern = Path(_FOLDER_PATTERN).stem + frame_suffix if place.kind == "folder" else _target(path, single=single)[1]
        suffix = Path(pattern or place.path).suffix.lower()
        is_resampled = kind == "pictures" and suffix not in WITH_PIXEL_ASPECT and (resamples_stills or suffix not in STILL_SUFFIXES)
        stretch, pixel_aspect = (pixel_aspect, Fraction(1)) if is_resampled else (Fraction(1), pixel_aspect)
        stills = _Stills(
            suffix, color, pixel_aspect, files, inheritance or film.Inheritance(), (tags or {}).get("timecode"), frame_rate
        )
        sink: FrameSink
        with ExitStack() as writing:
            if pattern is not None:
                durable.operations.make_folder(temporary)
                if place.kind == "folder":
                    file_names = [f"{each}{suffix}" for each in names or ()]
                else:
                    file_names = [paths.pattern_name(pattern, number) for number in paths.frame_numbers(files) or ()]
                sink = _ImageSink(name, kind, stills, temporary, pattern, file_names)
            elif suffix in label_arrays.SUFFIXES and (layer := stills.inheritance.layer) and num_frames:
                indices = range(first := stills.inheritance.first_in_stack, first + num_frames)
                stack_of_maps = label_arrays.writing(temporary, suffix, indices, layer, files[0] if len(files) == 1 else None)
                sink = _StackSink(name, writing.enter_context(stack_of_maps))
            elif suffix in (*STILL_SUFFIXES, film.PFM):
                sink = _SingleImageSink(name, kind, stills, temporary)
            elif suffix in ANIMATION_SUFFIXES:
                delays = writing.enter_context(_animation(temporary, name, frame_rate, quality))
                sink = _AnimationSink(name, delays, time_base, frame_rate, num_frames)
            else:
                writer = encoding.VideoWriter(
                    temporary,
                    name=name,
                    suffix=suffix,
                    time_base=time_base,
                    frame_rate=frame_rate,
                    kind="pictures" if kind == "pictures" else "labels",
                    quality=quality,
                    color=color,
                    has_alpha=has_alpha,
                    origin=origin,
                    audio=tracks.Origin(audio) if isinstance(audio, Path) else audio,
                    pixel_aspect=pixel_aspect,
                    presentation=presentation,
                    tags=tags,
                )
                sink = _VideoSink(name, kind, writing.enter_context(writer))
            sink.stretch = stretch
            yield sink
            if suffix in ANIMATION_SUFFIXES:
                delays.finish()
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
    if not single and paths.is_pattern(name) and Path(name).suffix.lower() in (*STILL_SUFFIXES, *NUMBER_SUFFIXES):
        return _named(Path(name).parent), Path(name).name
    if name.endswith(("/", os.sep)) or not Path(name).suffix:
        return _named(Path(name)), _FOLDER_PATTERN
    return Path(name), None


def _named(folder: Path) -> Path:
    """The folder by a path that ends with its name, unlike `.` and `..`."""
    return folder if folder.name not in ("", "..") else Path(os.path.abspath(folder))
