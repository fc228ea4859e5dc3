"""Label tables: the class of each value or color in a file, and the color that displays each class."""

import colorsys
import csv
import difflib
import json
import logging
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, lru_cache
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media import label_files, paths
from vidgen.media.conversion import log_once
from vidgen.media.frames import Frame
from vidgen.media.images import GRAY_LEVELS
from vidgen.media.imaging.areas import flat_share
from vidgen.media.imaging.masks import nearest_filled
from vidgen.media.imaging.run_lengths import RunLengths
from vidgen.media.label_images import (
    MAX_CLASSES,
    SAME_COLOR_DISTANCE,
    Census,
    FoundClasses,
    channels,
    codes_of,
    ids_in_channels,
    in_words,
    narrow_codes_of,
    packed,
    strips,
)
from vidgen.media.panoptic import split_panoptic
from vidgen.system import file_types

log = logging.getLogger(__name__)

Color = label_files.Color

IGNORED = -1
UNKNOWN = -2
"""In place of a class, for a value that a table lacks."""
_MOST_BLENDED, _LEAST_SHADES = 0.001, 3
"""Unknown colors are blends if they cover at most this share of a map, in at least so many shades, and fill no area."""
_MAX_SHADES = 4096
_MAX_CODES = 65536
_MAX_TABLE_BYTES = 16 << 20
_MAX_COUNTED = 1 << 20
_STRIP_PIXELS = 1 << 20
_LEAST_SHARE = 0.005
_MIN_FLAT_SHARE = 0.5
"""Of an instance map: the pixels that equal their neighbor."""
_GOLDEN_RATIO = 0.618033988749895
_FOLDER = Path(__file__).with_name("label_tables")
_PALETTE = "palette:"
_WITHOUT_COLORS = ("coco_stuff", "synthia", "bdd100k_panoptic")
_BORROWED = ("palette:synthia_video", "palette:carla_8", "palette:cityscapes_lanes")
"""Palettes that took most of their colors from better-known ones, which are suggested first."""

NAMES = (
    "cityscapes",
    "cityscapes_train_ids",
    "camvid_32",
    "camvid",
    "camvid_11",
    "carla_13",
    "carla",
    "carla_23",
    "ade20k",
    "coco_stuff",
    "voc",
    "street",
    "mapillary",
    "carla_8",
    "ade20k_train_ids",
    "synthia",
    "synthia_video",
    "cityscapes_lanes",
    "bdd100k_panoptic",
)
"""The tables that come with vidgen, for files of ids. Sources: Cordts et al., Cityscapes, 2016; Brostow et al., CamVid, 2009, in
the order of its label_colors.txt (32 classes) or as grouped by Badrinarayanan et al., SegNet, 2017 (12, or 11 and one ignored);
Zhou et al., ADE20K, 2017 (SceneParse150: 1..150, and 0 ignored; networks count from 0); Caesar et al., COCO-Stuff, 2018 (pixel maps
of the 171 classes in use); Ros et al., SYNTHIA, 2016 (RAND-CITYSCAPES, and the video sequences);
Everingham et al., Pascal VOC, 2012; Neuhold et al., Mapillary Vistas, 2017 (version 1.2); Dosovitskiy et al.,
CARLA, 2017 (13 tags up to 0.9.9, where the sky has tag 0; 23 up to 0.9.13; the colors of the Python client of 0.8);
the procedural street; Cityscapes with lane markings, as the labeler of drives writes it; Yu et al., BDD100K, 2020."""

PALETTES = tuple(_PALETTE + name for name in NAMES if name not in _WITHOUT_COLORS)
"""The tables for files that hold the colors of those classes."""


IDS_ALL_THE_SAME = "the label table knows ids, so classes may be mixed up; with the table discover, equal colors are one class"
"""Added to the message if palettes differ and a table of ids is given."""

KNOWN = f"{', '.join(NAMES)}; for files of their colors palette:NAME, such as palette:camvid"
"""For messages."""


@dataclass(frozen=True)
class LabelTable:
    """The meaning of the values in label files.

    Attributes:
        names: of class 0, 1, ...
        colors: RGB 0..255 of each class; used to display labels, and stored in color-coded files.
        values: the id that files store for each class; None when files are color-coded.
        ignore: ids (0xRRGGBB for color-coded files) of pixels that belong to no class.
        nearest: whether an unknown id or color counts as the nearest known one, for antialiased label images.
        shares_colors: whether several classes of color-coded files may have one color, which then means the first of them.
    """

    names: tuple[str, ...]
    colors: tuple[Color, ...]
    values: tuple[int, ...] | None
    ignore: tuple[int, ...] = ()
    nearest: bool = False
    shares_colors: bool = False

    def __post_init__(self) -> None:
        if (
            not self.names
            or len(self.names) != len(self.colors)
            or (self.values is not None and len(self.values) != len(self.names))
        ):
            num_values = "no" if self.values is None else len(self.values)
            raise InputError(
                f"label table: {len(self.names)} names, {len(self.colors)} colors and {num_values} values; need one each per class"
            )
        if any(len(color) != 3 or not all(0 <= channel <= 255 for channel in color) for color in self.colors):
            raise InputError("label table: a color must be three numbers 0..255")
        codes = [*self._codes, *self.ignore]
        if len(codes) > _MAX_CODES:
            raise InputError(f"label table: {len(codes)} values; at most {_MAX_CODES} are supported")
        if self.values is not None and any(not 0 <= code <= 65535 for code in codes):
            raise InputError("label table: values and ignore must be in 0..65535")
        if self.values is None and any(not 0 <= code <= 0xFFFFFF for code in codes):
            raise InputError("label table: colors to ignore must be in 0..0xFFFFFF")
        counts = Counter([*dict.fromkeys(self._codes), *self.ignore] if self.shares_colors else codes)
        if max(counts.values()) > 1:
            repeated = next(code for code in codes if counts[code] > 1)
            raise InputError(f"label table: {self._describe(repeated)} stands for two classes")

    @property
    def num_classes(self) -> int:
        return len(self.names)

    @property
    def _codes(self) -> tuple[int, ...]:
        """The stored value of each class: an id, or a color as 0xRRGGBB."""
        if self.values is not None:
            return self.values
        return tuple((red << 16) + (green << 8) + blue for red, green, blue in self.colors)

    @cached_property
    def _lookup(self) -> tuple[np.ndarray, np.ndarray]:
        """All codes, sorted, and the class of each."""
        codes = np.array([*self._codes, *self.ignore], dtype=np.int64)
        classes = np.array([*range(self.num_classes), *[IGNORED] * len(self.ignore)], dtype=np.int64)
        order = np.argsort(codes, kind="stable")  # stable, so that a search finds the first of equal codes
        return codes[order], classes[order]

    @cached_property
    def _class_of_id(self) -> np.ndarray:
        """The class of every possible id."""
        codes, classes = self._lookup
        if self.nearest:
            middles = (codes[1:] + codes[:-1]) // 2
            return classes[np.searchsorted(middles, np.arange(65536), side="left")]
        known = np.full(65536, UNKNOWN, dtype=np.int64)
        known[codes] = classes
        return known

    @cached_property
    def by_color(self) -> LabelTable:
        """The same classes, for files that hold their colors."""
        if self.values is None:
            return self
        black = (0,) if self.ignore and (0, 0, 0) not in self.colors else ()
        return LabelTable(self.names, self.colors, None, black, shares_colors=True)

    @cached_property
    def palette(self) -> np.ndarray:
        """The different colors that color-coded files may hold, uint8 [N,3]."""
        return channels(np.unique(self.by_color._lookup[0])).astype(np.uint8)

    def classes_of(self, codes: np.ndarray) -> np.ndarray:
        """The class of each id, or of each color as 0xRRGGBB if files hold colors; `IGNORED` or `UNKNOWN` where it has none."""
        return self._classes_of_colors(codes) if self.values is None else self._class_of_id[codes]

    def has_colors(self, codes: np.ndarray) -> bool:
        """Whether it knows all of these colors, 0xRRGGBB."""
        return bool(np.isin(codes, self.by_color._lookup[0]).all())

    def read(self, frame: Frame) -> np.ndarray:
        """Class of each pixel of a label frame, int64 [H,W], -1 where it is ignored.

        Raises:
            InputError: as for `decode`.
        """
        return self.decode(self.stored(frame), frame.name)

    def stored(self, frame: Frame) -> np.ndarray:
        """The ids or the colors of a label frame, whichever this table uses; see `vidgen.media.label_images`."""
        pixels, palette = frame.pixels, frame.palette
        if pixels.ndim == 3:
            ids = None if self.values is None else ids_in_channels(pixels)
            if ids is None:
                return pixels
            is_red_mask = not pixels[:, :, 1:].any() and not (ids % 255).any()  # pure red is a color, although 255 is an ignored id
            return ids if self._class_of_id[ids].min() >= (0 if is_red_mask else IGNORED) else pixels
        if (panoptic := split_panoptic(pixels)) and self.values is not None and max(self.values) < MAX_CLASSES:
            return panoptic.classes
        if palette is None or (palette is GRAY_LEVELS and self.values is not None):
            return pixels
        used = np.unique(pixels)
        if self.values is None:
            are_colors = palette is not GRAY_LEVELS or self.has_colors(codes_of(palette[used]))
            return palette[pixels] if are_colors else pixels
        ids = self._ids_of_palette(palette, used)
        return pixels if ids is None else ids[pixels]

    def _ids_of_palette(self, palette: np.ndarray, used: np.ndarray) -> np.ndarray | None:
        """The id of each index of a file that has this table's colors in another order; None if indices are ids."""
        assert self.values is not None
        found, own = codes_of(palette), self._class_of_id[used]
        codes = codes_of(np.array(self.colors, np.uint8))
        if (own >= 0).all() and np.array_equal(codes[own], found[used]):
            return None
        length = max(int(used.max()), int(np.flatnonzero(found).max(initial=0))) + 1  # missing entries are black
        stated = set(found[:length].tolist())
        if len(stated) < max(2, len(used)) or not stated <= set(codes.tolist()):
            return None
        values = dict(zip(reversed(codes.tolist()), reversed(self.values), strict=True))
        return np.array([values.get(code, 0) for code in found.tolist()], np.uint16)

    def decode(self, pixels: np.ndarray, where: str) -> np.ndarray:
        """Class of each pixel, int64 [H,W], -1 where it is ignored.

        Args:
            pixels: as files store them: ids uint8 or uint16 [H,W], or colors uint8 [H,W,3].
            where: the file or frame, for messages.

        Raises:
            InputError: a value or color is not in the table, or the file holds ids and the table expects colors, or the reverse.
        """
        if (pixels.ndim == 3) != (self.values is None):
            self._check_no_photo(pixels, where)
            found, wanted = ("colors", "ids") if pixels.ndim == 3 else ("ids", "colors")
            fitting = matching_palettes(pixels) if pixels.ndim == 3 else []
            hint = f"its colors are those of the label table {fitting[0]}" if fitting else f"give a label table of {found}"
            raise InputError(f"{where}: holds {found}, but the label table expects {wanted}", hint=hint)
        if self.values is not None:
            classes = self._class_of_id.take(pixels)
        else:
            classes = np.empty(pixels.shape[:2], dtype=np.int64)
            for rows in strips(pixels):
                runs = RunLengths(narrow_codes_of(pixels[rows]))
                classes[rows] = runs.decode(self._classes_of_colors(runs.values.astype(np.int64)))
            classes = _without_blends(classes, pixels)
        if classes.min(initial=0) == UNKNOWN:
            self._check_no_photo(pixels, where)
            fitting = matching_palettes(pixels) if pixels.ndim == 3 else []
            raise self._unknown(packed(pixels), classes, where, fitting)
        return classes

    @staticmethod
    def _check_no_photo(pixels: np.ndarray, where: str) -> None:
        if pixels.ndim == 3 and len(found := np.unique(packed(pixels))) > MAX_CLASSES:
            raise InputError(
                f"{where}: holds {len(found)} different colors, like a photo; expected a label map",
                hint="label maps have one id or color per class; smoothed or compressed ones have many",
            )

    def _classes_of_colors(self, stored: np.ndarray) -> np.ndarray:
        codes, classes = self._lookup
        if self.nearest:
            found, places = np.unique(stored, return_inverse=True)
            part = max(1, _STRIP_PIXELS // len(codes))
            nearest = [
                np.square(channels(found[start : start + part])[:, None] - channels(codes)[None]).sum(-1).argmin(1)
                for start in range(0, len(found), part)
            ]
            mapped: np.ndarray = classes[np.concatenate(nearest)][places].reshape(stored.shape)
            return mapped
        positions = np.searchsorted(codes, stored).clip(max=len(codes) - 1)
        return np.where(codes[positions] == stored, classes[positions], UNKNOWN)

    def colorize(self, classes: np.ndarray) -> np.ndarray:
        """An image of classes: int [H,W] to uint8 [H,W,3]; ignored pixels are black."""
        palette = np.array([*self.colors, (0, 0, 0)], dtype=np.uint8)
        return palette[classes]

    def without(self, *names: str) -> LabelTable:
        """The same table where the classes `names` are ignored; the others move up.

        Raises:
            InputError: there is no such class.
        """
        for name in names:
            if name not in self.names:
                raise InputError(f"label table: no class {name!r}; known are {', '.join(self.names)}")
        kept = [index for index, name in enumerate(self.names) if name not in names]
        dropped = tuple(code for code, name in zip(self._codes, self.names, strict=True) if name in names)
        return LabelTable(
            names=tuple(self.names[index] for index in kept),
            colors=tuple(self.colors[index] for index in kept),
            values=None if self.values is None else tuple(self.values[index] for index in kept),
            ignore=(*self.ignore, *dropped),
            nearest=self.nearest,
            shares_colors=self.shares_colors,
        )

    def to_dict(self) -> dict[str, Any]:
        """Plain lists and numbers, for JSON."""
        return {
            "names": list(self.names),
            "colors": [list(color) for color in self.colors],
            "values": None if self.values is None else list(self.values),
            "ignore": list(self.ignore),
            "nearest": self.nearest,
            **({"shares_colors": True} if self.shares_colors else {}),
        }

    @staticmethod
    def from_dict(value: Mapping[str, Any]) -> LabelTable:
        """The table from the result of `to_dict`.

        Raises:
            InputError: a key is missing, unknown or of the wrong kind.
        """
        unknown = set(value) - {"names", "colors", "values", "ignore", "nearest", "shares_colors"}
        if unknown or "names" not in value or "colors" not in value:
            raise InputError(f"label table: keys {sorted(value)}; expected names, colors, values, ignore")
        try:
            colors = tuple((_whole(red), _whole(green), _whole(blue)) for red, green, blue in value["colors"])
            stored = value.get("values")
            values = None if stored is None else tuple(map(_whole, stored))
            return LabelTable(
                tuple(label_files.clean_name(str(name)) for name in value["names"]),
                colors,
                values,
                tuple(map(_whole, value.get("ignore", ()))),
                value.get("nearest") is True,
                value.get("shares_colors") is True,
            )
        except (TypeError, ValueError) as error:
            raise InputError(f"label table: {error}") from error

    @staticmethod
    def from_file(path: Path) -> LabelTable:
        """A table from .json (as `to_dict` gives), from a table in .csv or .tsv with the columns name, id, r, g, b, or from a .txt.

        See `vidgen.media.label_files` for the formats.

        Raises:
            InputError: missing or not such a file; for a wrong cell, the message names its line.
        """
        paths.check_file(path)
        name, suffix = paths.display(path), path.suffix.lower()
        kind = file_types.other_kind(path, "a JSON file", "a table")
        if kind is not None:
            raise InputError(f"{name}: is {kind}; a label table (.json or .csv) was expected")
        text = paths.read_text(path, _MAX_TABLE_BYTES)
        try:
            if suffix in (".csv", ".tsv"):
                return _of_list(label_files.from_csv(text))
            if suffix == ".txt":
                return _of_list(label_files.from_lines(text))
            if describes_label_maps(path):
                hint = f"their label table is {paths.display(path.with_suffix('.table.json').name)}"
                raise InputError("describes label maps, but is not a label table", hint=hint)
            content = json.loads(text)
            return _of_list(label_files.from_mapillary(content)) if "labels" in content else LabelTable.from_dict(content)
        except (ValueError, AttributeError, TypeError, RecursionError, csv.Error) as error:
            raise InputError(f"{name}: not a label table in JSON or CSV ({error})") from error
        except InputError as error:
            raise InputError(f"{name}: {error}", hint=error.hint) from error

    def _describe(self, code: int) -> str:
        return f"id {code}" if self.values is not None else f"color {in_words(code)}"

    def _unknown(self, stored: np.ndarray, classes: np.ndarray, where: str, fitting: Sequence[str]) -> InputError:
        unknown = classes == UNKNOWN
        row, column = np.argwhere(unknown)[0]
        code = int(stored[row, column])
        count = int((stored == code).sum())
        others = len(np.unique(stored[unknown])) - 1
        kind = "colors" if self.values is None else "ids"
        more = f" and {others} more unknown {kind}" if others else ""
        return InputError(
            f"{where}: label {self._describe(code)} at row {row}, column {column} ({count} pixels){more}:"
            f" not in the label table, which has {self._known()}",
            hint=f"its colors are those of the label table {fitting[0]}"
            if fitting
            else "is this the right label table for this file?",
        )

    def _known(self) -> str:
        codes = sorted([*self._codes, *self.ignore])
        if self.values is not None and len(codes) == codes[-1] - codes[0] + 1:
            return f"{codes[0]}..{codes[-1]}"
        listed = ", ".join(self._describe(code).split(" ", 1)[1] for code in codes[:12])
        return listed + (f" and {len(codes) - 12} more" if len(codes) > 12 else "")


def _without_blends(classes: np.ndarray, colors: np.ndarray) -> np.ndarray:
    """Classes in which a few blended pixels, such as a smooth brush leaves, have the class next to them."""
    if classes.min(initial=0) != UNKNOWN:
        return classes
    unknown = classes == UNKNOWN
    if unknown.mean() > _MOST_BLENDED or len(np.unique(codes_of(colors[unknown]))) < _LEAST_SHADES:
        return classes
    if not cv2.morphologyEx(colors, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8))[unknown].any(1).all():
        return classes
    log_once(logging.INFO, "a few pixels of the label maps have blended colors; they get the class next to them")
    return nearest_filled(classes, ~unknown)


def instance_ids(pixels: np.ndarray, where: str) -> np.ndarray:
    """Read the objects of an instance map, int64 [H,W]: its ids, those of a panoptic map, or one for each color.

    Raises:
        InputError: it is a photo.
    """
    if pixels.ndim == 2:
        return pixels.astype(np.int64)
    if panoptic := split_panoptic(pixels):
        return panoptic.instances
    if flat_share(pixels) < _MIN_FLAT_SHARE:
        raise InputError(f"{where}: looks like a photo; an instance map has one id or one flat color for each object")
    ids = ids_in_channels(pixels)
    return packed(pixels if ids is None else ids)


def _whole(value: Any) -> int:
    """The value as an integer.

    Raises:
        ValueError: the value, from a file, is not a whole number.
    """
    try:
        number = int(value)
    except TypeError, ValueError, OverflowError:
        number = None
    if number is None or isinstance(value, bool) or (isinstance(value, float) and number != value):
        raise ValueError(f"{value!r} is not a whole number")
    return number


def plain(num_classes: int, ignore: Sequence[int] = ()) -> LabelTable:
    """A table for files that store the class number itself, with colors that differ as much as possible."""
    names = tuple(f"class {index}" for index in range(num_classes))
    return LabelTable(names, distinct_colors(num_classes), tuple(range(num_classes)), tuple(ignore))


def distinct_colors(count: int) -> tuple[Color, ...]:
    """`count` different colors, each far from those just before it."""

    def color(index: int) -> Color:
        hue, brightness = index * _GOLDEN_RATIO % 1, (1.0, 0.7, 0.45)[index % 3]
        red, green, blue = colorsys.hsv_to_rgb(hue, 0.75, brightness)
        return round(red * 255), round(green * 255), round(blue * 255)

    return tuple(color(index) for index in range(count))


def discover(sources: Iterable[Iterable[Frame]]) -> LabelTable:
    """A table made of the ids, or of the colors, that occur in label frames, in increasing order.

    `vidgen.media.label_images` defines what counts as a class.

    Raises:
        InputError: there are more than 256 of them, ids and colors are mixed, or there is no frame.
    """
    census = Census()
    for frame in (frame for source in sources for frame in source):
        census.add(frame)
    counted = census.result()
    for note in counted.notes:
        log.warning("%s", note)
    return table_of(counted)


def table_of(counted: FoundClasses) -> LabelTable:
    """The table of the classes that label images have."""
    if counted.are_colors:
        table = _painted([_color(code) for code in counted.codes])
    else:
        names = tuple(f"id {code}" for code in counted.codes)
        colors = distinct_colors(len(names)) if counted.shown is None else tuple(map(_color, counted.shown))
        table = LabelTable(names, colors, counted.codes)
    return replace(table, nearest=counted.blended > 0)


def _color(code: int) -> Color:
    return code >> 16, code >> 8 & 255, code & 255


def main_colors(sources: Iterable[Iterable[Frame]]) -> LabelTable:
    """A table of the colors that cover label images, the most frequent first; every other color counts as the nearest of them.

    For label images with smoothed or compressed outlines: colors close to a more frequent one count as that one, and colors that
    cover less than half a percent are ignored.

    Raises:
        InputError: the files hold ids, no color covers that much, or there is no frame.
    """
    pixels: Counter[int] = Counter()
    num_pixels = 0
    for frame in (frame for source in sources for frame in source):
        image, palette = frame.pixels, frame.palette
        if image.ndim != 3:
            if palette is None or palette is GRAY_LEVELS:
                raise InputError(f"{frame.name}: holds ids, not colors", hint="for ids, use the table discover, or num_classes")
            image = palette[image]
        for rows in strips(image):
            shades, counts = np.unique(packed(image[rows]), return_counts=True)
            pixels.update(dict(zip(shades.tolist(), counts.tolist(), strict=True)))
        num_pixels += frame.pixels.shape[0] * frame.pixels.shape[1]
        if len(pixels) > _MAX_COUNTED:
            pixels = Counter(dict(pixels.most_common(_MAX_COUNTED // 2)))
    if not pixels:
        raise InputError("no label frames to learn the classes from")
    shares: dict[int, int] = {}
    for code, count in pixels.most_common(_MAX_SHADES):
        kept = np.array(list(shares), dtype=np.int64)
        distances = np.square(channels(kept) - channels(np.array([code]))).sum(-1)
        near = int(kept[distances.argmin()]) if len(kept) and distances.min() <= SAME_COLOR_DISTANCE**2 else code
        shares[near] = shares.get(near, 0) + count
    least = _LEAST_SHARE * num_pixels
    found = [code for code, count in sorted(shares.items(), key=lambda item: -item[1]) if count >= least]
    if not found:
        raise InputError(
            "no classes found: no color covers half a percent of the label images",
            hint="give images painted in one flat color per class, not photographs",
        )
    return replace(_painted([_color(code) for code in found]), nearest=True)


def _painted(colors: Sequence[Color]) -> LabelTable:
    """A table for color-coded files."""
    return LabelTable(tuple(f"color {red},{green},{blue}" for red, green, blue in colors), tuple(colors), None)


def describes_label_maps(path: Path) -> bool:
    """Whether a file is the JSON that `vidgen label` writes beside label maps, whose table is a separate file."""
    try:
        content = json.loads(paths.read_text(path, _MAX_TABLE_BYTES))
    except InputError, ValueError, RecursionError:
        return False
    return isinstance(content, dict) and "names" not in content and {"table", "head"} <= content.keys()


def is_named(name: str) -> bool:
    """Whether `named` has a table of this name."""
    return name in NAMES or name in PALETTES


def named(name: str) -> LabelTable:
    """A table that comes with vidgen, for files of ids ("camvid") or for files of its colors ("palette:camvid").

    If classes share a color, it stands for the first of them.

    Raises:
        InputError: no such table.
    """
    plain_name = name.removeprefix(_PALETTE)
    if name == _PALETTE + plain_name and plain_name in _WITHOUT_COLORS:
        raise InputError(f"label table {name!r}: {plain_name} has no color-coded form; its files hold ids")
    if plain_name not in NAMES:
        near = difflib.get_close_matches(plain_name, NAMES, n=1)
        hint = f"did you mean {name.removesuffix(plain_name)}{near[0]}?" if near else None
        raise InputError(f"label table {name!r}: unknown; known tables are {KNOWN}", hint=hint)
    return _shipped(plain_name, name != plain_name)


def find(text: str) -> LabelTable:
    """The table for a user's text: one that comes with vidgen (see `named`) or a file.

    Raises:
        InputError: it is neither, or the file is not a label table.
    """
    if is_named(text) or text.startswith(_PALETTE):
        return named(text)
    path = Path(paths.expanded(text))
    if not path.exists() and not path.suffix:
        return named(text)
    return LabelTable.from_file(path)


def matching_palettes(pixels: np.ndarray) -> list[str]:
    """The tables that include all colors of a color-coded label map uint8 [H,W,3], the smallest first."""
    codes = np.unique(packed(pixels))
    if len(codes) > MAX_CLASSES:
        return []
    tables = [(name, named(name)) for name in PALETTES]
    fitting = [(name in _BORROWED, table.num_classes, name) for name, table in tables if table.has_colors(codes)]
    return [name for *_, name in sorted(fitting)]


def _of_list(found: label_files.ClassList, *, shares_colors: bool = False) -> LabelTable:
    colors = distinct_colors(len(found.names)) if found.colors is None else found.colors
    return LabelTable(found.names, colors, found.values, found.ignore, shares_colors=shares_colors)


@lru_cache
def _shipped(name: str, colored: bool) -> LabelTable:
    found = label_files.from_csv((_FOLDER / f"{name}.csv").read_text(encoding="utf-8"), colored=colored)
    return _of_list(found, shares_colors=colored)


CITYSCAPES = named("cityscapes")
"""The 35 ids of Cityscapes; license plate is -1 there and 34 in maps of 35 classes."""

CAMVID = named("camvid")
"""CamVid in 12 ids, as Badrinarayanan et al. (SegNet, 2017) group its 32 classes."""

STREET = named("street")
"""The classes of the procedural street."""
