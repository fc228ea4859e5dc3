"""Videos that are no pictures: label maps, depth and mattes, with the numbers that their files stand for.

| kind | `Maps.values` |
|---|---|
| labels | int32: ids, or colors as 0xRRGGBB |
| depth | float32, in the unit of the files; a color map has the levels 0 to 255 |
| matte | float32, alpha from 0 to 1 |

What the numbers mean is decided once for a clip, from as many of its frames as it takes.
"""

import itertools
import math
import os
from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from fractions import Fraction
from functools import cached_property
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media import decoding, depth, film, images, label_arrays, labels, paths
from vidgen.media.arrays import RECOGNIZED
from vidgen.media.color import BT601, BT709, to_light, to_uint8
from vidgen.media.frames import (
    FOLDER_FRAME_RATE,
    Frame,
    FrameSource,
    ImageSource,
    MappedSource,
    VideoSource,
    float_files,
    list_sources,
    open_source,
)
from vidgen.media.imaging.areas import flat_share
from vidgen.media.imaging.label_maps import is_label_map
from vidgen.media.imaging.masks import nearest_filled
from vidgen.media.label_images import (
    SAME_COLOR_DISTANCE,
    are_ids_blended,
    channels,
    colors_of,
    ids_in_channels,
    in_words,
    narrow_codes_of,
)
from vidgen.media.label_recognition import recognize, sample_frames, table_beside
from vidgen.media.labels import IGNORED, LabelTable
from vidgen.media.layers import NOUNS, Layer, MapKind, UnclearLayerError
from vidgen.media.sampling import spread_over
from vidgen.media.sky import Sky, find_sky

_VOID, _DEEP_VOID = 255, 65535
_NUM_SAMPLED_CLIPS = 8
_MAX_CLASSES_IN_VIEW = 64
_MIN_FLAT_SHARE = 0.7
"""Of the pixels of a label map, which equal their neighbors in a row, and in a column."""
_MIN_RECURRING_SHARE = 0.5
"""Of the pixels of a label map, whose values other frames have too. A flat picture that flickers has new ones in each frame."""
_NUM_FOLLOWED_FRAMES = 64
_NUM_POOLED_COLUMNS = 1024
_MAX_MEAN_TINT = 0.02
"""Of the range of a matte, by which compression makes its channels differ."""
_OVERSHOOT = 0.25
"""Of the range of a matte, by which a network or a sharp filter may leave it."""
_MAX_HIDDEN_SHARE, _SAME_PICTURE = 0.01, 0.05
"""Of the transparent pixels of a cutout, which may glow; and of white, by which it may differ from its footage."""
_MIN_HOLE_SHARE, _MAX_ROUGHNESS = 0.001, 1e-4
"""Of a depth map: the outlines of its holes; and of its range, the median bend from pixel to pixel, which noise exceeds."""


class Maps(ABC):
    """The maps of a clip.

    Attributes:
        source: its frames, as they are stored.
        ceiling: the highest number that the files can hold; infinite for floats.
        is_code: whether a slight change of a stored value would give another meaning.
        is_cutout: whether they are the alpha of a picture.
    """

    kind: MapKind
    is_code = is_cutout = False
    _loses_bits = False
    """Whether `values` do not lead back to exactly what was stored."""

    def __init__(self, source: FrameSource) -> None:
        self.source, self.layer = source, source.layer or Layer(self.kind)
        self._first = next(iter(source)).pixels
        dtype, bits = self._first.dtype, source.color.bits if source.has_clock else 64
        self.ceiling = min(np.iinfo(dtype).max, 2**bits - 1) if dtype.kind in "iu" else math.inf if source.layer else 255

    def __iter__(self) -> Iterator[np.ndarray]:
        """Yield the `values` of each frame."""
        return map(self.values, self.frames())

    def frames(self) -> Iterator[Frame]:
        """Yield the stored frames."""
        return iter(self.source)

    @abstractmethod
    def values(self, frame: Frame) -> np.ndarray:
        """Return the numbers of a frame, [H,W]."""

    def with_values(self, frame: Frame, values: np.ndarray, footage: Frame | None = None) -> Frame:
        """Return a frame that stores other numbers in the same way. Pixels whose number stays keep their bits."""
        pixels = self._encoded(frame, values, footage)
        if self._loses_bits and pixels.shape == frame.pixels.shape:
            stays = values == self.values(frame)
            np.copyto(pixels, frame.pixels, where=stays if pixels.ndim == 2 else stays[..., None])
        return replace(frame, pixels=pixels)

    @abstractmethod
    def _encoded(self, frame: Frame, values: np.ndarray, footage: Frame | None) -> np.ndarray: ...

    @abstractmethod
    def picture(self, frame: Frame) -> np.ndarray:
        """Show a frame to people, as uint8 [H,W,3]."""

    def pictures(self) -> FrameSource:
        """Show all frames to people."""
        return _Pictures(self)

    @cached_property
    def sample(self) -> list[Frame]:
        """A few frames from all over the clip."""
        return sample_frames(self.source)


class LabelMaps(Maps):
    """Ids, with or without a palette, or colors.

    Args:
        table: what their values mean. Without one, each value is a class, and negative ids and 65535 are none. So is 255,
            except in a mask of 0 and 255, and among such ids or greater ones.
    """

    kind, is_code = "labels", True

    def __init__(self, source: FrameSource, table: LabelTable | None = None) -> None:
        super().__init__(source)
        self.table = table

    @cached_property
    def sample(self) -> list[Frame]:
        return list(map(self._plain, sample_frames(self.source)))

    def values(self, frame: Frame) -> np.ndarray:
        plain = self._plain(frame)
        pixels = colors_of(plain) if self._palettes_differ else (frame if frame.pixels.ndim == 2 else plain).pixels
        return (pixels if pixels.ndim == 2 else narrow_codes_of(pixels)).astype(np.int32)

    def _encoded(self, frame: Frame, values: np.ndarray, footage: Frame | None) -> np.ndarray:
        if self._plain(frame).pixels.ndim == 3 or self._palettes_differ:
            return channels(values).astype(np.uint8)
        if frame.pixels.dtype == np.uint8 and values.max() > _VOID:  # some programs save each map in the smallest type
            return values.astype(np.uint16)
        return _in_gray(frame, values)

    @staticmethod
    def _plain(frame: Frame) -> Frame:
        """Return a frame as label tables read it: ids of 8 or 16 bits, or colors of 8."""
        pixels = frame.pixels
        if pixels.dtype == np.uint8 and pixels.shape[2:] != (4,):
            return frame
        if pixels.ndim == 3 and (pixels[..., :3] != pixels[..., :1]).any():
            raise InputError(f"{frame.name}: has colors in {pixels.dtype}; a label map has colors of 8 bits, or ids in gray")
        return replace(frame, pixels=label_arrays.to_ids(np.atleast_3d(pixels)[..., 0], frame.name))

    def picture(self, frame: Frame) -> np.ndarray:
        if self.holds_colors or (frame.palette is not None and frame.palette is not images.GRAY_LEVELS):
            return colors_of(self._plain(frame))
        present, places = np.unique(self.classes(frame), return_inverse=True)
        colors = [(0, 0, 0) if each == IGNORED else self._describe(each)[1] for each in present.tolist()]
        return np.array(colors, np.uint8)[places].reshape(*self.source.size, 3)

    def classes(self, frame: Frame) -> np.ndarray:
        """Return the class of each pixel, int32 [H,W], or `IGNORED`."""
        if self.table is not None:
            return (self.table.by_color if self.holds_colors else self.table).read(self._plain(frame)).astype(np.int32)
        if self.holds_colors:
            return self.values(frame)
        ids = self._ids(frame).astype(np.int32)
        ids[(ids < 0) | (ids == _DEEP_VOID)] = IGNORED
        if (is_255 := ids == _VOID).any():
            ids[is_255] = self._meaning_of_255
        return ids

    def name_of(self, class_: int) -> str:
        """Name one of the `classes`."""
        return self._describe(class_)[0]

    @cached_property
    def holds_colors(self) -> bool:
        """Whether classes are told by colors, and not by ids."""
        return self._palettes_differ or any(
            frame.pixels.ndim == 3 and ids_in_channels(frame.pixels) is None for frame in self.sample
        )

    def _ids(self, frame: Frame) -> np.ndarray:
        plain = self._plain(frame).pixels
        ids = frame.pixels if frame.pixels.ndim == 2 else plain if plain.ndim == 2 else ids_in_channels(plain)
        if ids is None:
            raise InputError(f"{frame.name}: holds colors, but other frames hold ids")
        return ids

    @cached_property
    def _meaning_of_255(self) -> int:
        is_deep = self._first.dtype != np.uint8
        has_other_void = is_deep and any(ids.min() < 0 or ids.max() > _VOID for ids in map(self._ids, self.source))
        return _VOID if has_other_void else 1 if self._is_mask else IGNORED

    @cached_property
    def _is_mask(self) -> bool:
        return all(np.isin(self._ids(frame), (0, _VOID)).all() for frame in self.source)

    @cached_property
    def _palettes_differ(self) -> bool:
        """Whether each file numbers its colors anew, as optimizers do."""
        colors: dict[int, bytes] = {}
        indexed = ((frame.palette, np.unique(frame.pixels).tolist()) for frame in self.sample if frame.palette is not None)
        entries = [(index, palette[index].tobytes()) for palette, used in indexed for index in used]
        return any(colors.setdefault(index, color) != color for index, color in entries)

    @cached_property
    def likely_table(self) -> LabelTable | None:
        """The table beside them, or else the included one that they are recognized by."""
        if beside := table_beside(self.source):
            return beside[1]
        name = recognize(self.sample)
        return None if name is None else labels.named(name)

    def _describe(self, class_: int) -> tuple[str, labels.Color]:
        table, index = self.table, class_
        if table is None and (table := self.likely_table) is not None:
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
        self.coloring = depth.GRAY
        if self._first.ndim == 3 and not (depth.is_gray(self._first) and np.ptp(self._first[..., :3]) > 0):
            readings = [source]
            if isinstance(source, VideoSource) and source.color.is_matrix_guessed:  # imageio writes BT.601 at any size
                readings = [source.with_matrix(matrix).native() for matrix in (BT601, BT709)]
            pooled = {reading: _pooled_colors(reading) for reading in readings}
            self.source = min(readings, key=lambda reading: depth.nearest_color_map(pooled[reading])) if readings[1:] else source
            self.coloring = depth.find_coloring(pooled[self.source], source.name)
        if self.coloring in (depth.CARLA, depth.CARLA_BGR):
            self.is_code, self.ceiling = True, 2**24 - 1
        self._loses_bits = (
            self._first.itemsize > 4 or self._first.dtype in (np.int32, np.uint32) or (self._first.ndim == 3 and bool(source.layer))
        )

    def values(self, frame: Frame) -> np.ndarray:
        return depth.to_numbers(frame.pixels if self.coloring == depth.GRAY else to_uint8(frame.pixels[..., :3]), self.coloring)

    def _encoded(self, frame: Frame, values: np.ndarray, footage: Frame | None) -> np.ndarray:
        if self.coloring == depth.GRAY:
            return _in_gray(frame, values)
        return np.dstack([depth.from_numbers(values, self.coloring).astype(frame.pixels.dtype), frame.pixels[..., 3:]])

    @cached_property
    def sky(self) -> Sky:
        """How they mark their sky."""
        return find_sky(self, self.source.count(), self.ceiling)

    def picture(self, frame: Frame) -> np.ndarray:
        low, high = self._range
        return depth.from_numbers(
            (np.nan_to_num(self.values(frame), nan=low).clip(low, high) - low) * (255 / (high - low)), "inferno"
        )

    @property
    def holds_integers(self) -> bool:
        """Whether the files hold whole numbers, which count steps of a unit that they do not state."""
        return self._first.dtype.kind != "f"

    @property
    def has_unit(self) -> bool:
        """Whether the numbers may count meters or millimeters, unlike levels that were stretched to fill the files."""
        is_stretched = self.sky.far > self.ceiling and all(self.values(frame).max() >= self.ceiling for frame in self.sample)
        return self.ceiling > 255 and not is_stretched

    @cached_property
    def _range(self) -> tuple[float, float]:
        values = np.stack([self.values(frame) for frame in self.sample])
        known = values[self.sky.is_distance(values)]
        low, high = np.percentile(known, (1, 99)).tolist() if known.size else (0, 0)
        return low, high if high > low else low + 1


def _pooled_colors(source: FrameSource) -> np.ndarray:
    """Return columns from all over a clip side by side. Those of a deep video are rounded to the 8 bits of a color map."""
    count, width = source.count(), source.size[1]
    step = max(1, count * width // _NUM_POOLED_COLUMNS) | 1
    columns = np.hstack(
        [_three_channels(frame.pixels[:, -index * width % step :: step]).copy() for index, frame in enumerate(source)]
    )
    return columns if source.layer else to_uint8(columns)


class Mattes(Maps):
    """An alpha channel, or else shades of gray, or a network's logits.

    Raises:
        InputError: they are pictures in color without transparency, or their range is none that mattes have.
    """

    kind = "matte"

    def __init__(self, source: FrameSource) -> None:
        super().__init__(source)
        full = self.ceiling if self.ceiling in (255, 1023, 4095, 65535) else None
        may_have_alpha = self._first.ndim == 3 and (not full or self._first.shape[2] == 4 or source.color.has_alpha)
        lowest, highest, tint = self._survey(full, may_have_alpha)
        self._opaque = full if full and (source.layer is None or highest not in (1, 255)) else _full_scale(highest)
        self._are_logits = lowest < -_OVERSHOOT * self._opaque or (lowest < -2 and -lowest > highest / 4)
        self._loses_bits = full is None
        if self._are_logits and max(highest, -lowest) <= 1 + _OVERSHOOT:
            found = f"has the range {lowest:.3g} to {highest:.3g}, which may be logits, or alpha from -1 to 1"
            raise InputError(f"{source.name}: {found}", hint="save alpha from 0 to 1")
        if not self.is_cutout and tint > _MAX_MEAN_TINT * self._opaque:
            raise InputError(f"{source.name}: has colors and no transparency; expected a matte in gray, or in an alpha channel")

    def _survey(self, full: float | None, may_have_alpha: bool) -> tuple[float, float, float]:
        """Find out whether alpha is the matte. Return the least and the greatest of its levels, and the strongest tint."""
        gray, alpha, tint = (math.inf, -math.inf), (math.inf, -math.inf), 0.0
        for frame in self.source:
            pixels = np.atleast_3d(frame.pixels if full else np.nan_to_num(frame.pixels, posinf=0, neginf=0))
            tint = max(tint, float(np.ptp(pixels[::4, ::4, :3].astype(np.float32), axis=2).mean()))
            gray = _widened(gray, pixels[..., 0])
            alpha = _widened(alpha, pixels[..., 3] if pixels.shape[2] == 4 else np.array(full or 1))
            self.is_cutout = alpha[1] - alpha[0] > alpha[1] / 500  # a video may state opaque a little lower
            lowest, highest = alpha if self.is_cutout else gray
            if full and highest > full / 256 + 1 and (self.is_cutout or not may_have_alpha):
                break  # later frames cannot change the meaning of whole numbers
        return lowest, highest, tint

    def values(self, frame: Frame) -> np.ndarray:
        pixels = np.atleast_3d(frame.pixels)
        if self.is_cutout and pixels.shape[2] < 4:  # optimizers save opaque frames without an alpha channel
            return np.ones(pixels.shape[:2], np.float32)
        levels = pixels[..., 3 * self.is_cutout].astype(np.float32, copy=False)
        alpha = (1 + np.tanh(levels / 2)) / 2 if self._are_logits else levels / self._opaque
        return alpha if pixels.dtype.kind != "f" or np.isfinite(alpha).all() else np.nan_to_num(alpha, posinf=1, neginf=0)

    def _encoded(self, frame: Frame, values: np.ndarray, footage: Frame | None) -> np.ndarray:
        levels = 2 * np.arctanh((2 * values - 1).clip(-0.9999999, 0.9999999)) if self._are_logits else values * self._opaque
        if not self.is_cutout:
            return _in_gray(frame, levels)
        pixels = frame.pixels.copy() if frame.pixels.shape[2:] == (4,) else np.insert(_three_channels(frame.pixels), 3, 0, axis=2)
        pixels[..., 3] = _cast(levels, pixels.dtype)
        if (colors := self._colors_under(frame, values, footage)) is not None:
            pixels[..., :3] = _cast(colors, pixels.dtype)
        return pixels

    def _colors_under(self, frame: Frame, alpha: np.ndarray, footage: Frame | None) -> np.ndarray | None:
        """Return the colors of a cutout for a new alpha; None if they stay, as a whole plate beside the alpha does."""
        old, colors = self.values(frame), _three_channels(frame.pixels)
        hidden = colors[::3, ::3][old[::3, ::3] == 0]
        if np.array_equal(old, alpha) or (hidden != hidden[:1]).any(axis=1).sum() > _MAX_HIDDEN_SHARE * len(hidden):
            return None
        straight = colors / np.where(old > 0, old, 1)[..., None] if self._is_premultiplied else colors.copy()
        if (is_new := (old == 0) & (alpha > 0)).any() and (is_solid := old > old.max() / 2).any():
            guess = nearest_filled(straight, is_solid, is_new)
            if footage is not None:
                seen = cv2.resize(footage.pixels, old.shape[::-1], interpolation=cv2.INTER_AREA) / np.float32(255)
                seen = self._opaque * (to_light(seen, BT709) if colors.dtype.kind == "f" and self._is_premultiplied else seen)
                guess = seen if np.abs(seen - straight)[is_solid].mean() < _SAME_PICTURE * self._opaque else guess
            straight[is_new] = _cast(guess[is_new], straight.dtype)
        followed: np.ndarray = straight * alpha[..., None] if self._is_premultiplied else straight
        return followed

    @cached_property
    def _is_premultiplied(self) -> bool:
        is_film = isinstance(self.source, ImageSource) and images.is_read_as_film(self.source.paths[0], self.layer)
        return is_film and film.read_header(self.source.paths[0], self.layer).is_premultiplied

    def picture(self, frame: Frame) -> np.ndarray:
        return cv2.cvtColor(_cast(255 * self.values(frame), np.dtype(np.uint8)), cv2.COLOR_GRAY2RGB)


def _widened(extremes: tuple[float, float], levels: np.ndarray) -> tuple[float, float]:
    return min(extremes[0], float(levels.min())), max(extremes[1], float(levels.max()))


def _three_channels(pixels: np.ndarray) -> np.ndarray:
    return np.dstack([pixels] * 3) if pixels.ndim == 2 else pixels[..., :3]


def _full_scale(highest: float) -> int:
    return 1 if highest <= 2 else 255 if highest <= 255 * (1 + _OVERSHOOT) else 65535


def _cast(numbers: np.ndarray, dtype: np.dtype[Any]) -> np.ndarray:
    if dtype.kind == "f" or numbers.dtype.kind != "f":
        return numbers.astype(dtype, copy=False)
    lowest, highest = (0, 1) if dtype.kind == "b" else (np.iinfo(dtype).min, np.iinfo(dtype).max)
    rounded = np.rint(numbers)
    return rounded.clip(lowest, highest, out=rounded).astype(dtype)


def _in_gray(frame: Frame, numbers: np.ndarray) -> np.ndarray:
    gray = _cast(numbers, frame.pixels.dtype)
    return gray if frame.pixels.ndim == 2 else np.dstack([gray, gray, gray, frame.pixels[..., 3:]])


class _Pictures(MappedSource):
    """Maps as people see them."""

    def __init__(self, maps: Maps) -> None:
        super().__init__(maps.source)
        self._maps = maps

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
    allow_truncated: bool = False,
) -> Maps:
    """Open the maps at a path as `open_source` does, or those in a tensor, an array or a list.

    Raises:
        InputError: they cannot be read as this kind.
    """
    name = f"the {NOUNS[kind]}"
    options: dict[str, Any] = {"start": start, "end": end, "frame_rate": frame_rate, "allow_truncated": allow_truncated}
    if isinstance(where, str | Path):
        try:
            source = open_source(where, maps=kind, **options)
        except UnclearLayerError as error:
            if kind != "matte" or paths.split_cut(os.fspath(where))[1].layer or not error.names:
                raise
            return _only_matte(os.fspath(where), error, options)
        if allow_truncated and (num_whole := sum(1 for _ in source)) < source.count():  # exact frames end at damage
            damage, options["end"] = source.damage, f"{source.num_before + num_whole}f"
            source = open_source(where, maps=kind, **options)
            source.damage = damage
    elif kind == "labels":
        source = RECOGNIZED.open(where, name, are_labels=True, frame_rate=frame_rate)
    else:
        source = depth.in_memory(RECOGNIZED.depth_maps(where, name), name, kind, frame_rate)
    return LabelMaps(source, table) if kind == "labels" else DepthMaps(source) if kind == "depth" else Mattes(source)


def _only_matte(where: str, doubt: UnclearLayerError, options: dict[str, Any]) -> Maps:
    """Open the one of some layers that is a matte. An opaque plate in color is none."""
    location, found = paths.split_cut(where)[0], []
    for name in doubt.names:
        with suppress(InputError):
            found.append(open_maps(f"{location}[{name}]{where.removeprefix(location)}", "matte", **options))
    if len(found) != 1:
        raise doubt
    return found[0]


def list_maps(where: str | Path) -> list[Path]:
    """List the clips at a place as `list_sources` does. Here, arrays and floats are frames too, and a stack is a clip."""
    location, cut = paths.split_cut(paths.expanded(where))
    ending = paths.expanded(where).removeprefix(location)
    if floats := float_files(location):
        return [Path(f"{file}{ending}") for file in floats] if floats[1:] and _is_stack(floats[0], cut.layer) else [Path(where)]
    entries = paths.entries_at(location)
    folders = [entry for entry in entries if entry.is_dir()]
    if sum(map(images.is_image, entries)) > 1 or not any(float_files(os.fspath(folder)) for folder in folders):
        return list_sources(where)
    return [clip for entry in entries if entry in folders or decoding.is_video(entry) for clip in list_maps(f"{entry}{ending}")]


def _is_stack(file: Path, name: str | None) -> bool:
    for kind in NOUNS if label_arrays.is_array(file) else ():
        with suppress(InputError):
            return label_arrays.Stack.at(file, Layer(kind, name)).count > 1
    return False


def seem_to_be_depth(where: str | Path) -> bool:
    """Tell whether a clip is gray of more than 8 bits, and has holes or lacks all grain, as no photograph does."""
    try:
        if paths.is_standard_input(where):  # it can be read only once
            return False
        source = open_source(list_maps(where)[0], maps="depth")
        pixels = next(iter(source)).pixels if source.layer else np.zeros(0)
    except InputError:
        return False
    is_render = source.paths[0].suffix.lower() == film.EXR and film.read_header(source.paths[0], source.layer).further
    if pixels.ndim != 2 or pixels.itemsize == 1 or is_render or min(pixels.shape) < 3:
        return False
    values = np.nan_to_num(pixels.astype(np.float64), posinf=0, neginf=0)
    outlines = (values[1:] == 0) & (values[:-1] > np.median(values) / 2)
    bend = np.median(np.abs(np.diff(values, 2, axis=1)))
    return bool(outlines.mean() > _MIN_HOLE_SHARE or bend < _MAX_ROUGHNESS * np.ptp(values))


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
    return all(map(_looks_like_labels, sample)) and _values_recur([_codes(frame) for frame in sample]) and not _is_relit(source)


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


def _is_relit(source: FrameSource) -> bool:
    """Tell whether most colors of some frame are new, but near those before, as in a flat picture that flickers."""
    frames = itertools.takewhile(lambda frame: frame.pixels.ndim == 3, itertools.islice(source, _NUM_FOLLOWED_FRAMES))
    for before, after in itertools.pairwise(np.ascontiguousarray(frame.pixels[::4, ::4]) for frame in frames):
        is_new = ~np.isin(narrow_codes_of(after), narrow_codes_of(before))
        is_near = cv2.absdiff(before, after).max(axis=2) <= SAME_COLOR_DISTANCE
        if (is_new & is_near).mean() > _MIN_RECURRING_SHARE and ids_in_channels(after) is None:
            return True
    return False


def resized(values: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Bring numbers [H,W] to another (height, width): ids and masks by the nearest pixel, floats bilinearly."""
    if values.shape == tuple(size):
        return values
    if values.dtype.kind == "f":
        return cv2.resize(values, (size[1], size[0]))
    rows, columns = (((np.arange(new) + 0.5) * old / new).astype(int) for new, old in zip(size, values.shape, strict=True))
    return values[rows[:, None], columns]
