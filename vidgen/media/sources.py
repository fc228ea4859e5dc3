"""Frames that are read one at a time, so that a long video needs no more memory than a short one."""

import copy
import itertools
import logging
import math
import shutil
import sys
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from vidgen.errors import DamagedVideoError, InputError, LossyLabelsError
from vidgen.media import containers, decoding, film, images, integrity, label_arrays, numbering, paths, tracks
from vidgen.media.color import SRGB, Color
from vidgen.media.conversion import log_once
from vidgen.media.decoding import FrameKind
from vidgen.media.imaging.cuts import are_unrelated
from vidgen.media.layers import Layer
from vidgen.media.sampling import spread_over
from vidgen.system import durable

FOLDER_FRAME_RATE = Fraction(25)
"""Default frames per second for folders of images."""
_NUM_SAMPLED_FOR_ALPHA = 32
_NUM_NEIGHBORS = 3
"""So many pairs of neighboring images tell stills from frames."""


@dataclass(frozen=True)
class Frame:
    """One frame.

    Attributes:
        pixels: images uint8 [H,W,3] sRGB; labels uint8 or uint16 [H,W] ids, or uint8 [H,W,3] colors.
        pts: presentation time in units of the source's time base.
        name: for messages, a file name or "clip.mp4 frame 12".
        duration: of a clip's last frame, how long it is displayed, in the same units; None if the next frame or the rate determines
            it.
        palette: of label images, the color of each id; see `images.read_label_image`.
    """

    pixels: np.ndarray
    pts: int
    name: str
    duration: int | None = None
    palette: np.ndarray | None = None


class FrameSource:
    """Frames that can be read repeatedly, one at a time.

    Attributes:
        name: for messages.
        size: (height, width), upright.
        time_base: seconds per pts unit.
        frame_rate: frames per second, the mean for variable rates.
        num_frames: number of frames, or None if unknown. For videos only a hint.
        audio: the sound that belongs to the frames, or None.
        origin: the part of a video file that the frames are, or None.
        pixel_aspect: width of a pixel by its height.
        paths: the files that are read; empty if other code cannot use them.
        single: whether it is a single image.
        frame_names: names for results made from image files, without suffix; None if frames have no names.
        has_clock: whether the file states when its frames are shown; images only have the rate that they were given.
        damage: what is wrong with the file, once it was read with `allow_truncated`; None otherwise.
        is_retouched: whether something was taken out of the frames, which its other tracks and channels still show.
        is_anonymized: whether the frames hide someone; see `vidgen.media.anonymity`.
        layer: of frames that are the stored numbers of maps, which of their files' layers they are.
        first_in_stack: of a part of a NumPy array, the index of its first frame.
        window: of frames that are read with their overscan, where they lie in their files.
        num_before, num_after: of a part of a video, how many frames of the file come before and after it.
    """

    name: str
    size: tuple[int, int]
    time_base: Fraction
    frame_rate: Fraction
    num_frames: int | None
    audio: tracks.Origin | None = None
    origin: tracks.Origin | None = None
    pixel_aspect: Fraction = Fraction(1)
    paths: tuple[Path, ...] = ()
    single: bool = False
    frame_names: tuple[str, ...] | None = None
    has_clock: bool = False
    damage: str | None = None
    is_retouched: bool = False
    is_anonymized: bool = False
    layer: Layer | None = None
    first_in_stack: int = 0
    window: film.Window | None = None
    num_before: int = 0
    num_after: int = 0

    def __iter__(self) -> Iterator[Frame]:
        """All frames in order. A subclass defines this, or `between`, or both.

        Raises:
            InputError: a frame is damaged or has another size.
        """
        return self.between(0, self.count())

    def between(self, start: int, stop: int) -> Iterator[Frame]:
        """Frames start..stop-1 one at a time, as far as there are any."""
        return itertools.islice(self, start, stop)

    def count(self) -> int:
        """The true number of frames; a video is scanned once, without decoding."""
        assert self.num_frames is not None
        return self.num_frames

    def read(self, start: int, stop: int) -> list[Frame]:
        """Frames start..stop-1, identical to those from iteration.

        Raises:
            InputError: there are fewer, or one is damaged.
        """
        if not 0 <= start < stop <= self.count():
            raise InputError(f"{self.name}: has {self.count()} frames; {start}..{stop - 1} were requested")
        frames = list(self.between(start, stop))
        if len(frames) < stop - start:
            raise DamagedVideoError(f"{self.name}: only {len(frames)} of frames {start}..{stop - 1} can be read")
        return frames

    def index_at(self, seconds: Fraction) -> int:
        """Index of the frame displayed at a time, measured from the first frame."""
        return math.floor(seconds * self.frame_rate)

    @property
    def displayed_size(self) -> tuple[int, int]:
        """(height, width) in square pixels."""
        return self.size[0], round(self.size[1] * self.pixel_aspect)

    @property
    def color(self) -> Color:
        """How the first frame is stored."""
        return SRGB

    def native(self) -> FrameSource:
        """The same frames as native pixels of `color`, with their depth and transparency; see `vidgen.media.color`."""
        return self

    def is_transparent(self) -> bool:
        """Whether any frame has transparent parts. Many files have an alpha channel that hides nothing."""
        return self.color.has_alpha and any(frame.pixels.shape[2] == 4 for frame in self.native())

    def with_overscan(self) -> FrameSource:
        """The same frames with what OpenEXR stores outside its display window."""
        return self

    @property
    def base(self) -> FrameSource:
        """The frames before any crop or other change of their pixels."""
        return self

    def with_base(self, base: FrameSource) -> FrameSource:
        """Apply the same changes to other frames of the same size."""
        return base

    def times(self) -> np.ndarray:
        """When each frame is shown, [N] in units of the time base, without decoding any."""
        return np.arange(self.count()) * float(1 / (self.frame_rate * self.time_base))

    def has_variable_rate(self) -> bool:
        """Whether some frames are displayed clearly longer than others."""
        durations = np.diff(self.times())
        return bool(len(durations) and durations.max() > 1.5 * durations.min())

    def check(self) -> None:
        """Find damage now, and not in the middle of some long work.

        Raises:
            InputError: a frame of a video cannot be decoded, or a file has changed since it was opened.
        """
        self.check_version()

    def check_version(self) -> None:
        """Check that no file has changed since it was opened.

        Raises:
            InputError: one has.
        """


class _FileSource(FrameSource):
    """Frames that are decoded from files, and so have a color of their own."""

    _wanted: Color | None = None
    _is_transparent: bool | None = None

    def is_transparent(self) -> bool:
        if self._is_transparent is None:
            self._is_transparent = self._find_transparency()
        return self._is_transparent

    def _find_transparency(self) -> bool:
        return super().is_transparent()

    def native(self) -> FrameSource:
        other = copy.copy(self)
        other._wanted = self.color
        return other


class ImageSource(_FileSource):
    """Image files as the frames of a clip, in the given order."""

    _color: Color | None = None

    def __init__(
        self, name: str, files: Sequence[Path], kind: FrameKind, cut: paths.Cut, frame_rate: Fraction, layer: Layer | None = None
    ) -> None:
        times = _frame_times(name, files, may_be_stills=kind != "labels")
        first, last = cut_range(name, times, 1 / frame_rate, cut)
        self.name, self.files, self.kind = name, list(files[first:last]), kind
        self._times, self._versions = times[first:last] - times[first], list(map(integrity.version_of, self.files))
        self.layer = layer
        if images.is_read_as_film(self.files[0], layer):
            header = film.read_header(self.files[0], layer)
            self.size, self.pixel_aspect = header.size, header.pixel_aspect
        else:
            self.size, self.pixel_aspect = images.read_size(self.files[0]), images.read_pixel_aspect(self.files[0])
        self.time_base, self.frame_rate, self.num_frames = 1 / frame_rate, frame_rate, len(self.files)
        self.single = len(files) == 1 and name == paths.display(files[0])
        self.paths, self.frame_names = tuple(self.files), _result_names(self.files)

    @property
    def color(self) -> Color:
        if self._color is None:
            first = (film.read_header if images.is_dpx_or_exr(self.files[0]) else images.read_native)(self.files[0]).color
            # Optimizers save the opaque frames of a sequence without an alpha channel.
            others = filter(images.is_image, spread_over(self.files[1:], _NUM_SAMPLED_FOR_ALPHA))
            self._color = replace(first, has_alpha=first.has_alpha or any(map(images.has_alpha, others)))
        return self._color

    def _find_transparency(self) -> bool:
        return any(images.read_native(file, deep=False).alpha is not None for file in filter(images.has_alpha, self.files))

    def with_overscan(self) -> FrameSource:
        if self.files[0].suffix.lower() != film.EXR:
            return self
        other = copy.copy(self)
        other.window = film.whole_window(self.files)
        other.size = other.window.size
        integrity.check_size(self.name, *other.size[::-1])
        return other

    def between(self, start: int, stop: int) -> Iterator[Frame]:
        return map(self._frame, range(len(self.files))[start:stop])

    def index_at(self, seconds: Fraction) -> int:
        beyond = math.floor(seconds * self.frame_rate) - int(self._times[-1])
        return len(self._times) - 1 + beyond if beyond > 0 else _index_at(self._times, self.time_base, seconds)

    def times(self) -> np.ndarray:
        return self._times

    def check_version(self) -> None:
        for file, version in zip(self.files, self._versions, strict=True):
            integrity.check_version(file, version)

    def _frame(self, index: int) -> Frame:
        path = self.files[index]
        integrity.check_version(path, self._versions[index])
        palette = None
        if self.layer is not None:
            pixels, palette = images.read_values(path, self.layer)
        elif self.kind == "labels":
            pixels, palette = images.read_label_image(path)
        elif self.window is not None:
            image = film.read(path, self.window)
            pixels = image.shown() if self._wanted is None else image.converted(self._wanted)
        else:
            pixels = images.read_image(path) if self._wanted is None else images.read_native(path).converted(self._wanted)
        if pixels.shape[:2] != self.size:
            height, width = pixels.shape[:2]
            raise InputError(
                f"{paths.display(path)}: {width}x{height},"
                f" but {paths.display(self.files[0].name)} is {self.size[1]}x{self.size[0]};"
                " all frames of a clip have one size",
                hint="if they are unrelated images, name each file as an input, give a folder as the output of 'vidgen translate', "
                "or train with data.pairs=stills",
            )
        return Frame(pixels, int(self._times[index]), paths.display(path), palette=palette)


def _frame_times(name: str, files: Sequence[Path], *, may_be_stills: bool) -> np.ndarray:
    """When each file is shown, in frames from the first. The frame before missing numbers stays until the next one is due."""
    if (gap := paths.numbering_gap(files)) and not (may_be_stills and _are_stills(files)):
        times = numbering.frame_times(files)
        effect = "" if times is None else "; the frames keep their times"
        log_once(logging.WARNING, f"{name}: the file numbering has a gap: {gap}{effect}")
        if times is not None:
            return np.array(times, np.int64)
    return np.arange(len(files), dtype=np.int64)


def _are_stills(files: Sequence[Path]) -> bool:
    """Whether most neighbors among a few images show different things. Their numbers then count no frames."""

    def at_full_contrast(file: Path) -> np.ndarray:  # dark photos differ by few levels
        pixels = images.read_image(file)
        return cv2.normalize(pixels, pixels.copy(), 0, 255, cv2.NORM_MINMAX)

    starts = range(0, len(files) - 1, math.ceil(len(files) / _NUM_NEIGHBORS))
    try:
        neighbors = (map(at_full_contrast, files[start : start + 2]) for start in starts)
        differ = [first.shape != second.shape or are_unrelated(first, second) for first, second in neighbors]
    except InputError:
        return False
    return 2 * sum(differ) > len(differ)


class ArraySource(FrameSource):
    """A clip of arrays: images uint8 [H,W,3], or label maps uint8 or uint16 [H,W].

    Args:
        frames: arrays, or frames that carry their own times; an array [T,H,W] or [T,H,W,3] holds T of them.
        name: for messages.
        layer: if they are maps with any numbers.

    Raises:
        InputError: there are no frames, or they differ in size or type.
    """

    def __init__(
        self,
        frames: np.ndarray | Sequence[np.ndarray | Frame],
        *,
        name: str = "arrays",
        frame_rate: Fraction = FOLDER_FRAME_RATE,
        time_base: Fraction | None = None,
        layer: Layer | None = None,
    ) -> None:
        self.layer = layer
        self.name, self.frame_rate, self.time_base = name, frame_rate, time_base or 1 / frame_rate
        self._frames = [
            item if isinstance(item, Frame) else Frame(np.ascontiguousarray(item), index, f"{name} frame {index}")
            for index, item in enumerate(frames)
        ]
        if not self._frames:
            raise InputError(f"{name}: there are no frames")
        first = self._frames[0].pixels
        for frame in self._frames:
            pixels = frame.pixels
            has_type = pixels.dtype.kind in "buif" and pixels.size if layer else pixels.dtype in (np.uint8, np.uint16)
            if pixels.ndim < 2 or pixels.shape[2:] not in ((), (3,), (4,) if layer else ()) or not has_type:
                expected = f"a {layer.kind} map with a number for each pixel" if layer else "uint8 [H,W,3], or labels [H,W]"
                raise InputError(f"{frame.name}: is {pixels.dtype} {list(pixels.shape)}; expected {expected}")
            if pixels.shape != first.shape:
                raise InputError(f"{frame.name}: is {list(pixels.shape)}, but the first one is {list(first.shape)}")
        self.size, self.num_frames = (first.shape[0], first.shape[1]), len(self._frames)

    def between(self, start: int, stop: int) -> Iterator[Frame]:
        return iter(self._frames[start:stop])


class NumpySource(FrameSource):
    """Maps in NumPy files: one for each frame, or one for the whole clip. Without a layer, they are ids of 8 or 16 bits."""

    def __init__(self, name: str, files: Sequence[Path], cut: paths.Cut, frame_rate: Fraction, layer: Layer | None = None) -> None:
        self.layer, self._wanted = layer, layer or Layer("labels", cut.layer)
        self._files, self._first_maps = files, label_arrays.Stack.at(files[0], self._wanted)
        total = len(files) if len(files) > 1 else self._first_maps.count
        times = _frame_times(name, files, may_be_stills=False) if len(files) > 1 else np.arange(total)
        self._indices = range(*cut_range(name, times, 1 / frame_rate, cut))
        self._times = times - times[self._indices.start]
        self.first_in_stack = self._indices.start if len(files) == 1 else 0
        height, width = self._first_maps.shape_of_map[:2]
        self.name, self.paths, self.size = name, tuple(files), (height, width)
        self.time_base, self.frame_rate, self.num_frames = 1 / frame_rate, frame_rate, len(self._indices)
        self.single = total == 1 and name == paths.display(files[0])
        if total == len(files):
            self.paths = tuple(files[index] for index in self._indices)
            self.frame_names = _result_names(self.paths)

    def between(self, start: int, stop: int) -> Iterator[Frame]:
        indices = self._indices[start:stop]
        if len(self._files) > 1:
            return (self._frame(self._only_map(self._files[index]), index, paths.display(self._files[index])) for index in indices)
        maps = zip(indices, self._first_maps.between(indices.start, indices.stop), strict=True)
        return (self._frame(values, index, f"{self.name} frame {index}") for index, values in maps)

    def _frame(self, values: np.ndarray, index: int, name: str) -> Frame:
        return Frame(values if self.layer else label_arrays.to_ids(values, name), int(self._times[index]), name)

    def _only_map(self, file: Path) -> np.ndarray:
        maps = label_arrays.Stack.at(file, self._wanted)
        if (maps.count, *maps.shape_of_map[:2]) != (1, *self.size):
            found = f"is {list(maps.stored.shape)}; expected one map of {self.size[1]}x{self.size[0]}"
            raise InputError(f"{paths.display(file)}: {found}", hint="if the files are separate clips, name each as an input")
        (values,) = maps.between(0, 1)
        return values


class MappedSource(FrameSource):
    """Another source with changed pixels; everything else is passed through.

    Args:
        size: (height, width) of the new pixels; None if unchanged.
    """

    def __init__(self, whole: FrameSource, size: tuple[int, int] | None = None) -> None:
        self._whole = whole
        for name in FrameSource.__annotations__:
            setattr(self, name, getattr(whole, name))
        self.size = size or whole.size

    def change(self, pixels: np.ndarray) -> np.ndarray:
        """The new pixels of a frame. A subclass that needs more of it than its pixels defines `_changed` instead."""
        return pixels

    @property
    def base(self) -> FrameSource:
        return self._whole.base

    def with_base(self, base: FrameSource) -> FrameSource:
        other = copy.copy(self)
        other._whole = self._whole.with_base(base)
        return other

    def __iter__(self) -> Iterator[Frame]:
        return map(self._changed, self._whole)

    def count(self) -> int:
        return self._whole.count()

    def read(self, start: int, stop: int) -> list[Frame]:
        return [self._changed(frame) for frame in self._whole.read(start, stop)]

    def between(self, start: int, stop: int) -> Iterator[Frame]:
        return map(self._changed, self._whole.between(start, stop))

    def index_at(self, seconds: Fraction) -> int:
        return self._whole.index_at(seconds)

    def times(self) -> np.ndarray:
        return self._whole.times()

    def check(self) -> None:
        self._whole.check()

    def check_version(self) -> None:
        self._whole.check_version()

    def _changed(self, frame: Frame) -> Frame:
        return replace(frame, pixels=self.change(frame.pixels))


class NegativeSource(MappedSource):
    """Inverted images."""

    def change(self, pixels: np.ndarray) -> np.ndarray:
        return 255 - pixels


class AnimationSource(_FileSource):
    """The images of an animated .apng, .png or .webp file, or of a GIF without delays, always decoded from the start."""

    has_clock = True

    def __init__(self, path: Path, kind: FrameKind, cut: paths.Cut) -> None:
        self.path, self.kind, self.name, self.paths = path, kind, paths.display(path), (path,)
        if kind == "labels":
            raise LossyLabelsError(
                f"{self.name}: animated images cannot be read as label maps, since they may change label ids",
                hint="keep labels as FFV1 in .mkv or as PNG files",
            )
        self._version, self.size = integrity.version_of(path), images.read_size(path)
        self._durations = images.read_durations(path)
        times = np.concatenate([[0], np.cumsum(self._durations)]).astype(np.int64)
        self._first, self._last = cut_range(self.name, times[:-1], Fraction(1, 1000), cut)
        self._times, self.time_base = times, Fraction(1, 1000)
        self.num_frames = self._last - self._first
        self.frame_rate = Fraction(1000 * self.num_frames, max(1, int(times[self._last] - times[self._first])))

    @property
    def color(self) -> Color:
        return replace(SRGB, has_alpha=images.has_alpha(self.path))

    def index_at(self, seconds: Fraction) -> int:
        return _index_at(self._times[self._first : -1], self.time_base, seconds)

    def times(self) -> np.ndarray:
        return self._times[self._first : self._last]

    def check_version(self) -> None:
        integrity.check_version(self.path, self._version)

    def between(self, start: int, stop: int) -> Iterator[Frame]:
        self.check_version()
        origin, indices = int(self._times[self._first]), range(self._first, self._last)[start:stop]
        for index, image in itertools.islice(enumerate(images.read_animation(self.path)), indices.start, indices.stop):
            if self._wanted is None and image.alpha is not None:
                log_once(logging.INFO, f"{self.name}: transparent parts are shown on white")
            pixels = image.shown() if self._wanted is None else image.converted(self._wanted)
            duration = int(self._durations[index]) if index == self._last - 1 else None
            yield Frame(pixels, int(self._times[index]) - origin, f"{self.name} frame {index}", duration)


class VideoSource(_FileSource):
    """The frames of a video file; the file is open only while they are read."""

    has_clock = True

    def __init__(self, path: Path, kind: FrameKind, cut: paths.Cut, allow_truncated: bool) -> None:
        self.path, self.kind, self.allow_truncated = path, kind, allow_truncated
        self.paths = (path,)
        self.name = paths.display(path)
        self._version = integrity.version_of(path)
        info = decoding.probe(path, kind=kind)
        self._is_truncated = info.is_truncated
        self._checked: set[str] = set()
        if info.is_truncated:
            self._accept(DamagedVideoError(f"{self.name}: truncated: its end is missing"))
        self.size, self.time_base, self.frame_rate = info.size, info.time_base, info.frame_rate
        self.is_lossless = info.is_lossless
        self.pixel_aspect, self._color = info.pixel_aspect, info.color
        self.num_frames = info.num_frames
        self._first_pts = info.start
        self.origin = tracks.Origin(path, self._first_pts * self.time_base or None)
        self._times: np.ndarray | None = None
        self._range: tuple[int, int] | None = None
        if cut:
            times = self._all_times()
            first, last = self._range = cut_range(self.name, times, self.time_base, cut)
            self.num_frames, self.num_before, self.num_after = last - first, first, len(times) - last
            self._first_pts = int(times[first])
            end = int(times[last]) * self.time_base if self.num_after else None
            self.origin = tracks.Origin(path, self._first_pts * self.time_base, end)
        self.audio = self.origin if info.has_audio else None

    @property
    def color(self) -> Color:
        return self._color

    def accept_copy(self) -> None:
        """Go on reading a file that was replaced by an identical copy."""
        self._version = integrity.version_of(self.path)

    def with_matrix(self, matrix: int) -> VideoSource:
        """The same frames, read with another color matrix if the file states none."""
        other = copy.copy(self)
        other._color = replace(self._color, matrix=matrix) if self._color.is_matrix_guessed else self._color
        return other

    def times(self) -> np.ndarray:
        return self._all_times()[slice(*self._range or (None,))]

    def __iter__(self) -> Iterator[Frame]:
        self._check_before_reading()
        if self._range is not None or self.damage is not None:
            yield from self._between(*self._range or (0, self.count()))
            return
        for index, (pixels, pts, duration) in enumerate(self._decoded()):
            yield Frame(pixels, pts - self._first_pts, f"{self.name} frame {index}", duration)

    def check_version(self) -> None:
        integrity.check_version(self.path, self._version)

    def check(self) -> None:
        self._check_packets()
        if "frames" in self._checked or self.damage is not None:
            return
        first = last = None
        if self._range is not None:
            first, last = (int(self._all_times()[index]) for index in (self._range[0], self._range[1] - 1))
        try:
            decoding.check_frames(self.path, self.kind, first, last, can_seek=first is not None and self._can_seek)
        except DamagedVideoError as error:
            self._accept(error)
        else:
            self._checked.add("frames")

    def between(self, start: int, stop: int) -> Iterator[Frame]:
        if start == 0:
            return itertools.islice(self, stop)
        indices = range(*self._range or (self.count(),))[start:stop]
        return self._between(indices.start, indices.stop) if indices else iter(())

    def index_at(self, seconds: Fraction) -> int:
        first = self._range[0] if self._range else 0
        return _index_at(self._all_times()[first:], self.time_base, seconds)

    def _between(self, first: int, last: int) -> Iterator[Frame]:
        """Frames by their number in the file. One that cannot be decoded repeats the previous one; damaged labels end there."""
        self._check_before_reading()
        times, index = self._all_times(), first
        held: np.ndarray | None = None

        def frame(pixels: np.ndarray, duration: int | None) -> Frame:
            if index + 1 < last:
                duration = None
            elif last < len(times):
                duration = int(times[last] - times[index])
            return Frame(pixels, int(times[index]) - self._first_pts, f"{self.name} frame {index}", duration)

        if first >= len(times):
            raise DamagedVideoError(f"{self.name}: has no complete frame")
        try:
            for pixels, pts, duration in self._decoded(first_pts=int(times[first]), can_seek=self._can_seek):
                while index < last and times[index] <= pts:
                    yield frame(pixels if times[index] == pts or held is None else held, duration)
                    index += 1
                if index == last:
                    return
                held = pixels
        except DamagedVideoError:
            if self.damage is None or held is None:
                raise
            return
        if self.damage is None or held is None:
            raise DamagedVideoError(f"{self.name}: ends after frame {index - 1}, but states {len(times)} frames")
        while index < last:
            yield frame(held, None)
            index += 1

    def _decoded(self, **start: Any) -> Iterator[tuple[np.ndarray, int, int | None]]:
        accepts_damage = self.damage is not None and self.kind != "labels"
        try:
            yield from decoding.decode(
                self.path,
                kind=self.kind,
                color=self._wanted,
                accepts_damage=accepts_damage,
                untagged_matrix=self._color.matrix,
                **start,
            )
        except InputError:
            self.check_version()  # a file that is being written looks damaged
            raise
        self.check_version()

    def count(self) -> int:
        return len(self._all_times()) if self._range is None else self._range[1] - self._range[0]

    def _all_times(self) -> np.ndarray:
        if self._times is None:
            self._check_packets()
            self._times, self._can_seek = decoding.read_times(self.path, is_truncated=self._is_truncated)
        return self._times

    def _check_before_reading(self) -> None:
        """Damage that is accepted must be known from the start, so that every pass gives the same frames."""
        if self.allow_truncated:
            self.check()
        else:
            self._check_packets()

    def _check_packets(self) -> None:
        self.check_version()
        if "packets" in self._checked or self.damage is not None:
            return
        if reason := containers.missing_frames(self.path, are_labels=self.kind == "labels"):
            self._accept(DamagedVideoError(f"{self.name}: damaged: {reason}"))
        if self.damage is None:  # copies share the set, and each must learn of damage
            self._checked.add("packets")

    def _accept(self, error: DamagedVideoError) -> None:
        if not self.allow_truncated:
            raise error
        self.damage = str(error)
        log_once(logging.WARNING, f"{error}; the frames that can be decoded are used")


class StandardInput(VideoSource):
    """A video from standard input, kept in a temporary file for the lifetime of this object."""

    def __init__(self, kind: FrameKind, cut: paths.Cut, allow_truncated: bool) -> None:
        self._folder = tempfile.TemporaryDirectory(prefix="vidgen-")
        path = Path(self._folder.name) / "standard-input"
        try:
            with open(path, "wb") as file:
                shutil.copyfileobj(sys.stdin.buffer, file)
        except OSError as error:
            self._folder.cleanup()
            raise durable.describe_write_failure(error, path) from error
        super().__init__(path, kind, cut, allow_truncated)
        self.name, self.paths = "standard input", ()

    def as_labels(self) -> StandardInput:
        """The same frames as exact label maps, since standard input cannot be opened again.

        Raises:
            LossyLabelsError: the codec is lossy.
        """
        decoding.probe(self.path, kind="labels")
        other = copy.copy(self)
        other.kind = "labels"
        return other


def _result_names(files: Sequence[Path]) -> tuple[str, ...]:
    """Distinct names: without the suffix, with it if two files differ only there, and numbers for files of several folders."""
    numbers = [f"{index:05d}" for index in range(len(files))]
    for names in ([file.stem for file in files], [file.name for file in files], numbers):
        if len({name.casefold() for name in names}) == len(names):
            break
    return tuple(names)


def _index_at(times: np.ndarray, time_base: Fraction, seconds: Fraction) -> int:
    """The last frame that begins at most `seconds` after the first."""
    return int(np.searchsorted(times - times[0], float(seconds / time_base) + 1e-3, side="right")) - 1


def cut_range(name: str, times: np.ndarray, time_base: Fraction, cut: paths.Cut) -> tuple[int, int]:
    """Range of the frames within `cut`: start and stop."""

    def position(bound: paths.Position | None, default: int) -> int:
        if bound is None:
            return default
        if bound.unit == "frames":
            return min(int(bound.value), len(times))
        return int(np.searchsorted(times - times[0], math.ceil(bound.value / time_base)))

    if len(times) == 0:
        raise InputError(f"{name}: holds no frames")
    first, last = position(cut.start, 0), position(cut.end, len(times))
    if first >= last:
        seconds = float((int(times[-1]) - int(times[0])) * time_base)
        raise InputError(f"{name}: the cut leaves no frame; the clip has {len(times)} frames, the last at {seconds:.2f} s")
    return first, last
