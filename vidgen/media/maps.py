"""Videos that are no pictures: label maps, depth and mattes, with the numbers that their files stand for.

| kind | `Maps.values` |
|---|---|
| labels | int32: ids, or colors as 0xRRGGBB |
| depth | float32, in the unit of the files; a color map has the levels 0 to 255 |
| matte | float32, alpha from 0 to 1 |
"""

import math
import os
from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from dataclasses import replace
from fractions import Fraction
from functools import cached_property
from pathlib import Path
from typing import Any, Literal

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media import depth, film, images, label_arrays, labels, paths
from vidgen.media.arrays import RECOGNIZED
from vidgen.media.frames import FOLDER_FRAME_RATE, Frame, FrameSource, MappedSource, VideoSource, list_sources, open_source
from vidgen.media.imaging.areas import flat_share
from vidgen.media.imaging.label_maps import is_label_map
from vidgen.media.label_images import are_ids_blended, channels, colors_of, ids_in_channels, in_words, narrow_codes_of
from vidgen.media.label_recognition import recognize, sample_frames, table_beside
from vidgen.media.labels import IGNORED, LabelTable
from vidgen.media.partners import check_numbers, describe_size
from vidgen.media.sampling import spread_over

MapKind = Literal["labels", "depth", "matte"]
NOUNS: dict[MapKind, str] = {"labels": "label maps", "depth": "depth maps", "matte": "mattes"}

_VOID = 255
_NUM_SAMPLED_CLIPS = 8
_MAX_CLASSES_IN_VIEW = 64
_MIN_FLAT_SHARE = 0.7
"""Of the pixels of a label map, which equal their neighbors in a row, and in a column."""
_MIN_RECURRING_SHARE = 0.5
"""Of the pixels of a label map, whose values other frames have too. A flat picture that flickers has new ones in each frame."""
_MAX_MEAN_TINT = 0.02
"""Of the range of a matte, by which compression makes its channels differ."""


class Maps(ABC):
    """The maps of a clip.

    Attributes:
        source: its frames, as they are stored.
    """

    kind: MapKind

    def __init__(self, source: FrameSource) -> None:
        self.source = source

    def __iter__(self) -> Iterator[np.ndarray]:
        """Yield the `values` of each frame."""
        return map(self.values, self.frames())

    def frames(self) -> Iterator[Frame]:
        """Yield the stored frames.

        Raises:
            InputError: one is damaged, or differs from the first in size.
        """
        for frame in self.source:
            if frame.pixels.shape[:2] != self.source.size:
                sizes = f"is {describe_size(frame.pixels.shape)}, but the first map is {describe_size(self.source.size)}"
                raise InputError(f"{frame.name}: {sizes}; all maps of a clip have one size")
            yield frame

    @abstractmethod
    def values(self, frame: Frame) -> np.ndarray:
        """Return the numbers of a frame, [H,W]."""

    @abstractmethod
    def with_values(self, frame: Frame, values: np.ndarray) -> Frame:
        """Return a frame that stores other numbers in the same way."""

    @abstractmethod
    def picture(self, frame: Frame) -> np.ndarray:
        """Show a frame to people, as uint8 [H,W,3]."""

    def pictures(self) -> FrameSource:
        """Show all frames to people."""
        return _Pictures(self)

    @cached_property
    def _sample(self) -> list[Frame]:
        return sample_frames(self.source)


class LabelMaps(Maps):
    """Ids, with or without a palette, or colors.

    Args:
        table: what their values mean. Without one, each value is a class, and 255 is none, except in a mask of 0 and 255.
    """

    kind = "labels"

    def __init__(self, source: FrameSource, table: LabelTable | None = None) -> None:
        super().__init__(source)
        self.table = table

    def values(self, frame: Frame) -> np.ndarray:
        pixels = colors_of(frame) if self._palettes_differ else frame.pixels
        return (pixels if pixels.ndim == 2 else narrow_codes_of(pixels)).astype(np.int32)

    def with_values(self, frame: Frame, values: np.ndarray) -> Frame:
        if frame.pixels.ndim == 3 or self._palettes_differ:
            return replace(frame, pixels=channels(values).astype(np.uint8), palette=None)
        return replace(frame, pixels=values.astype(frame.pixels.dtype if values.max() <= _VOID else np.uint16))

    def picture(self, frame: Frame) -> np.ndarray:
        if self.holds_colors or (frame.palette is not None and frame.palette is not images.GRAY_LEVELS):
            return colors_of(frame)
        present, places = np.unique(self.classes(frame), return_inverse=True)
        colors = [(0, 0, 0) if each == IGNORED else self._describe(each)[1] for each in present.tolist()]
        return np.array(colors, np.uint8)[places].reshape(*self.source.size, 3)

    def classes(self, frame: Frame) -> np.ndarray:
        """Return the class of each pixel, int32 [H,W], or `IGNORED`."""
        if self.table is not None:
            return (self.table.by_color if self.holds_colors else self.table).read(frame).astype(np.int32)
        if self.holds_colors:
            return self.values(frame)
        ids = self._ids(frame).astype(np.int32)
        ids[ids == _VOID] = 1 if self._is_mask else IGNORED
        return ids

    def name_of(self, class_: int) -> str:
        """Name one of the `classes`."""
        return self._describe(class_)[0]

    @cached_property
    def holds_colors(self) -> bool:
        """Whether classes are told by colors, and not by ids."""
        return self._palettes_differ or any(
            frame.pixels.ndim == 3 and ids_in_channels(frame.pixels) is None for frame in self._sample
        )

    def _ids(self, frame: Frame) -> np.ndarray:
        ids = frame.pixels if frame.pixels.ndim == 2 else ids_in_channels(frame.pixels)
        if ids is None:
            raise InputError(f"{frame.name}: holds colors, but other frames hold ids")
        return ids

    @cached_property
    def _is_mask(self) -> bool:
        return all(np.isin(self._ids(frame), (0, _VOID)).all() for frame in self.source)

    @cached_property
    def _palettes_differ(self) -> bool:
        """Whether each file numbers its colors anew, as optimizers do."""
        colors: dict[int, bytes] = {}
        indexed = ((frame.palette, np.unique(frame.pixels).tolist()) for frame in self._sample if frame.palette is not None)
        entries = [(index, palette[index].tobytes()) for palette, used in indexed for index in used]
        return any(colors.setdefault(index, color) != color for index, color in entries)

    @cached_property
    def _likely_table(self) -> LabelTable | None:
        if beside := table_beside(self.source):
            return beside[1]
        name = recognize(self._sample)
        return None if name is None else labels.named(name)

    def _describe(self, class_: int) -> tuple[str, labels.Color]:
        table, index = self.table, class_
        if table is None and (table := self._likely_table) is not None:
            codes = np.array([class_])
            can_look_up = self.holds_colors or (table.values is not None and not self._is_mask)
            index = int((table.by_color if self.holds_colors else table).classes_of(codes)[0]) if can_look_up else IGNORED
        if table is not None and index >= 0:
            return table.names[index], table.colors[index]
        name = f"color {in_words(class_)}" if self.holds_colors else f"class {class_}"
        return name, labels.distinct_colors(class_ % 256 + 1)[-1]


class DepthMaps(Maps):
    """Depth or disparity, as numbers or in colors.

    Raises:
        InputError: their colors stand for no depth.
    """

    kind = "depth"

    def __init__(self, source: FrameSource) -> None:
        super().__init__(source)
        first = self._sample[0]
        self.coloring = depth.find_coloring(self._colors(first), first.name)

    def values(self, frame: Frame) -> np.ndarray:
        return depth.to_numbers(frame.pixels if self.coloring == depth.GRAY else self._colors(frame), self.coloring)

    def with_values(self, frame: Frame, values: np.ndarray) -> Frame:
        if self.coloring == depth.GRAY:
            return _in_gray(frame, values)
        colors = depth.from_numbers(values, self.coloring).astype(frame.pixels.dtype)
        return replace(frame, pixels=np.dstack([colors, frame.pixels[..., 3:]]))

    def picture(self, frame: Frame) -> np.ndarray:
        low, high = self._range
        return depth.from_numbers(
            (np.nan_to_num(self.values(frame), nan=low).clip(low, high) - low) * (255 / (high - low)), "inferno"
        )

    @property
    def holds_integers(self) -> bool:
        """Whether the files hold whole numbers, which count steps of a unit that they do not state."""
        return self._sample[0].pixels.dtype.kind != "f"

    @property
    def ceiling(self) -> float:
        """The highest number that the files can hold; infinite for floats."""
        dtype = self._sample[0].pixels.dtype
        if self.coloring in (depth.CARLA, depth.CARLA_BGR):
            return 2**24 - 1
        return np.iinfo(dtype).max if dtype.kind in "iu" else 255 if self.source.has_clock else math.inf

    def _colors(self, frame: Frame) -> np.ndarray:
        """Leave out alpha. A deep video in a color map is rounded to that map's 8 bits."""
        if frame.pixels.ndim == 2:
            return frame.pixels
        colors = frame.pixels[..., :3]
        is_rounded = self.source.has_clock and colors.dtype.kind == "f"
        return np.rint(colors).clip(0, 255).astype(np.uint8) if is_rounded else colors

    @cached_property
    def _range(self) -> tuple[float, float]:
        values = np.stack([self.values(frame) for frame in self._sample])
        low, high = np.percentile(np.nan_to_num(values, posinf=0, neginf=0), (1, 99)).tolist()
        return low, high if high > low else low + 1


class Mattes(Maps):
    """An alpha channel, or else shades of gray.

    Raises:
        InputError: they are pictures in color without transparency.
    """

    kind = "matte"

    def __init__(self, source: FrameSource) -> None:
        super().__init__(source)
        sample = [np.atleast_3d(frame.pixels) for frame in self._sample]
        self._in_alpha = any(pixels.shape[2] == 4 and np.ptp(pixels[..., 3]) > 0 for pixels in sample)
        highest = max(float(np.nan_to_num(self._levels(frame)).max()) for frame in self._sample)
        if sample[0].dtype.kind == "f":  # the output of a network may exceed 1 a little
            self._opaque = 255 if source.has_clock or highest > 2 else 1
        else:
            self._opaque = 1 if highest == 1 else 65535 if sample[0].dtype == np.uint16 or highest > 255 else 255
        tint = max(np.ptp(pixels[..., :3].astype(np.float32), axis=2).mean() for pixels in sample)
        if not self._in_alpha and tint > _MAX_MEAN_TINT * self._opaque:
            raise InputError(f"{source.name}: has colors and no transparency; expected a matte in gray, or in an alpha channel")

    def values(self, frame: Frame) -> np.ndarray:
        return np.nan_to_num(self._levels(frame).astype(np.float32) / self._opaque)

    def with_values(self, frame: Frame, values: np.ndarray) -> Frame:
        levels = values * self._opaque
        if not self._in_alpha:
            return _in_gray(frame, levels)
        return replace(frame, pixels=np.dstack([frame.pixels[..., :3], _cast(levels, frame.pixels.dtype)]))

    def picture(self, frame: Frame) -> np.ndarray:
        return cv2.cvtColor(_cast(255 * self.values(frame), np.dtype(np.uint8)), cv2.COLOR_GRAY2RGB)

    def _levels(self, frame: Frame) -> np.ndarray:
        pixels = np.atleast_3d(frame.pixels)
        if not self._in_alpha:
            return pixels[..., 0]
        # Optimizers save opaque frames without an alpha channel.
        return pixels[..., 3] if pixels.shape[2] == 4 else np.full(pixels.shape[:2], 65535 if pixels.dtype == np.uint16 else 255)


def _cast(numbers: np.ndarray, dtype: np.dtype[Any]) -> np.ndarray:
    if dtype.kind == "f":
        return numbers.astype(dtype)
    lowest, highest = (0, 1) if dtype.kind == "b" else (np.iinfo(dtype).min, np.iinfo(dtype).max)
    return np.rint(numbers).clip(lowest, highest).astype(dtype)


def _in_gray(frame: Frame, numbers: np.ndarray) -> Frame:
    gray = _cast(numbers, frame.pixels.dtype)
    return replace(frame, pixels=gray if frame.pixels.ndim == 2 else np.dstack([gray, gray, gray, frame.pixels[..., 3:]]))


class _Pictures(MappedSource):
    """Maps as people see them."""

    def __init__(self, maps: Maps) -> None:
        super().__init__(maps.source)
        self._maps = maps

    def change(self, pixels: np.ndarray) -> np.ndarray:
        return self._maps.picture(Frame(pixels, 0, self.name))

    def _changed(self, frame: Frame) -> Frame:
        return replace(frame, pixels=self._maps.picture(frame), palette=None)


# --- opening --------------------------------------------------------------------------------------------------------------


def open_maps(
    where: Any,
    kind: MapKind,
    *,
    start: str | None = None,
    end: str | None = None,
    frame_rate: Fraction = FOLDER_FRAME_RATE,
    table: LabelTable | None = None,
) -> Maps:
    """Open the maps at a path as `open_source` does, or those in a tensor, an array or a list.

    Raises:
        InputError: they cannot be read as this kind.
    """
    is_path = isinstance(where, str | Path)
    if kind == "labels":
        if not is_path:
            return LabelMaps(RECOGNIZED.open(where, "the label maps", are_labels=True, frame_rate=frame_rate), table)
        return LabelMaps(open_source(where, kind="labels", start=start, end=end, frame_rate=frame_rate), table)
    stored = where if is_path else RECOGNIZED.depth_maps(where, f"the {NOUNS[kind]}")
    source = depth.open_depth(stored, start=start, end=end, frame_rate=frame_rate, read=_READERS[kind])
    if source.has_clock and source.paths:
        source = _at_full_depth(source, open_source(where, start=start, end=end))
    elif not is_path:
        source.name = f"the {NOUNS[kind]}"
    return DepthMaps(source) if kind == "depth" else Mattes(source)


def _read_matte(source: Path | np.ndarray) -> np.ndarray:
    """Read a matte. Of OpenEXR, that is its alpha channel if it has one."""
    if isinstance(source, Path) and source.suffix.lower() == film.EXR and (alpha := film.read_alpha(source)) is not None:
        return alpha
    return depth.read_channels(source)


_READERS: dict[MapKind, depth.MapReader] = {"depth": depth.read_channels, "matte": _read_matte}


def is_exact_video(source: FrameSource) -> bool:
    """Tell whether a source is a lossless video, which is read without any conversion of color."""
    return isinstance(source, VideoSource) and source.kind == "labels"


def _at_full_depth(source: FrameSource, video: FrameSource) -> FrameSource:
    """Choose the reading of a video that loses neither bits nor alpha. Exact gray has both."""
    is_exact_gray = is_exact_video(source) and next(iter(source)).pixels.ndim == 2
    return video.native() if not is_exact_gray and (video.color.has_alpha or video.color.bits > 8) else source


def list_maps(where: str | Path) -> list[Path]:
    """List the clips at a place as `list_sources` does. Here, arrays and floats are frames too, and a stack is a clip."""
    location = paths.split_cut(paths.expanded(where))[0]
    cut = paths.expanded(where).removeprefix(location)
    floats = list(filter(depth.is_float_file, depth.list_files(location)))
    if len(floats) > 1 and label_arrays.open_stack(floats[0]):
        return [Path(f"{file}{cut}") for file in floats]
    if floats:
        return [Path(where)]
    entries = paths.list_folder(Path(location)) if os.path.isdir(location) else paths.matching_glob(location)
    folders = [entry for entry in entries if entry.is_dir() and any(map(depth.is_float_file, paths.list_folder(entry)))]
    is_clip = os.path.isdir(location) and len(depth.list_files(location)) > 1
    return [Path(f"{folder}{cut}") for folder in folders] if folders and not is_clip else list_sources(where)


def are_label_maps(where: str | Path) -> bool:
    """Tell whether the clips at a place are label maps: lossless, with flat regions, hard edges and lasting values."""
    try:  # standard input can be read only once
        return os.fspath(where) != "-" and all(map(_is_label_clip, spread_over(list_maps(where), _NUM_SAMPLED_CLIPS)))
    except InputError:
        return False


def _is_label_clip(where: Path) -> bool:
    source = open_source(where, kind="labels")
    codes = _codes(next(iter(source)))
    is_flat = min(source.size) > 1 and min(map(flat_share, (codes, codes.T))) >= _MIN_FLAT_SHARE
    if label_arrays.is_array(source.paths[0]):
        return is_flat
    if not source.has_clock and open_source(where).paths != source.paths:  # footage, with its masks in the same folder
        return False
    if table_beside(source):
        return True
    if not is_flat:  # spares footage the search for more frames
        return False
    sample = sample_frames(source)
    return all(map(_looks_like_labels, sample)) and _values_recur([_codes(frame) for frame in sample])


def _codes(frame: Frame) -> np.ndarray:
    return frame.pixels if frame.pixels.ndim == 2 else narrow_codes_of(frame.pixels)


def _looks_like_labels(frame: Frame) -> bool:
    ids = frame.pixels if frame.pixels.ndim == 2 else ids_in_channels(frame.pixels)
    if ids is None:
        return is_label_map(frame.pixels) and not are_ids_blended(frame.pixels[..., 1])
    return 1 < len(np.unique(ids)) <= _MAX_CLASSES_IN_VIEW and is_label_map(ids, any_count=True) and not are_ids_blended(ids)


def _values_recur(maps: Sequence[np.ndarray]) -> bool:
    values = [np.unique(one) for one in maps]
    shares = [
        np.isin(one, np.concatenate(values[:index] + values[index + 1 :])).mean() for index, one in enumerate(maps) if maps[1:]
    ]
    return not shares or bool(np.mean(shares) > _MIN_RECURRING_SHARE)


def check_companion(maps: FrameSource, other: FrameSource, role: str) -> None:
    """Check that maps belong to their footage or truth, which may have another size.

    Raises:
        InputError: the two differ in length, in the numbers of their files, or in orientation.
    """
    counts = maps.count(), other.count()
    if counts[0] != counts[1] == maps.size[1] and any(map(label_arrays.is_array, maps.paths)):
        raise InputError(f"{maps.name}: seems to be [H,W,T]; expected [T,H,W]", hint="save it with the frames as its first axis")
    if counts[0] != counts[1]:
        lacking = f"{abs(counts[0] - counts[1])} {'maps' if counts[0] < counts[1] else f'frames of the {role}'} are missing"
        raise InputError(
            f"{maps.name}: has {counts[0]} maps, but the {role} {other.name} has {counts[1]} frames; {lacking}",
            hint=f"cut both to the frames that they share, as in NAME[:{min(counts)}]",
        )
    if len(maps.paths) == len(other.paths) > 1:
        check_numbers([maps, other])
    if (maps.size[0] - maps.size[1]) * (other.size[0] - other.size[1]) < 0:
        sizes = f"is {describe_size(maps.size)}, but the {role} {other.name} is {describe_size(other.size)}"
        raise InputError(f"{maps.name}: {sizes}; one of them is turned", hint="save the maps upright")


def resized(values: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Bring numbers [H,W] to another (height, width): ids and masks by the nearest pixel, floats bilinearly."""
    if values.shape == tuple(size):
        return values
    if values.dtype.kind == "f":
        return cv2.resize(values, (size[1], size[0]))
    rows, columns = (((np.arange(new) + 0.5) * old / new).astype(int) for new, old in zip(size, values.shape, strict=True))
    return values[rows[:, None], columns]
