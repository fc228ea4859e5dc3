"""The meaning of label images, however they are stored. One rule for training, use, evaluation and painted frames:

1. An image with one channel stores ids; one with three channels stores colors, a color for each class.
2. The ids of an indexed image are its indices, as long as all images give an index the same color. Editors and optimizers
   reorder palettes for each file; then equal colors are one class, whatever their index.
3. A mask in black and white has two classes, whether it stores them as 0 and 1, as 0 and 255, or as colors.
4. Levels and colors that occur only in smoothed outlines are not classes: each counts as the nearest class.
"""

from collections.abc import Iterator
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media.frames import Frame
from vidgen.media.images import GRAY_LEVELS
from vidgen.media.imaging.label_maps import MIN_FLAT_SHARE
from vidgen.media.panoptic import split_panoptic

MAX_CLASSES = 256
SAME_COLOR_DISTANCE = 48
"""Largest RGB distance between shades of one color, if colors are not exact."""

_MAX_SHADES = 1 << 16
_HIGHEST_COUNTED = 128
"""Highest id that numbers a class; if blends have higher ones, values are gray levels."""
_LEAST_OUTLINE_PIXELS, _MOST_RAMPS = 200, 0.09
"""Share of the outline that lies between its neighbors' ids: below 0.05 in real maps, above 0.11 after bilinear resizing."""
_SAMPLED_ROWS = 128
_BLENDED = 0.75
_MOST_BLENDED = 0.25
_LEAST_SHARE = 0.005
_STRIP_PIXELS = 1 << 20
_GRAY = 0x010101
_SQUARE = np.ones((3, 3), np.uint8)


def strips(pixels: np.ndarray) -> Iterator[slice]:
    """The rows of a map in parts of about a million pixels: computations on them then need little extra memory."""
    step = max(1, _STRIP_PIXELS // max(1, pixels.shape[1]))
    return (slice(top, top + step) for top in range(0, pixels.shape[0], step))


def packed(pixels: np.ndarray) -> np.ndarray:
    """A label map as int64 [H,W]: ids as they are, or colors [H,W,3] as 0xRRGGBB."""
    return pixels.astype(np.int64) if pixels.ndim == 2 else codes_of(pixels)


def codes_of(colors: np.ndarray) -> np.ndarray:
    """Colors [...,3] as 0xRRGGBB, int64 [...]."""
    wide = colors.astype(np.int64)
    return (wide[..., 0] << 16) + (wide[..., 1] << 8) + wide[..., 2]


def narrow_codes_of(colors: np.ndarray) -> np.ndarray:
    """The same for a map [H,W,3], as 32 bits if it has 8 for each channel, which takes a fifth of the time."""
    if colors.dtype != np.uint8 or not colors.size:
        return codes_of(colors)
    return cv2.cvtColor(colors, cv2.COLOR_RGB2BGRA).view("<u4")[..., 0] & 0xFFFFFF


def channels(codes: np.ndarray) -> np.ndarray:
    """0xRRGGBB int64 [N] -> [N,3]."""
    return np.stack([codes >> 16, codes >> 8 & 255, codes & 255], axis=-1)


def colors_of(frame: Frame) -> np.ndarray:
    """A label map with colors or with a palette as a viewer shows it, uint8 [H,W,3]."""
    return frame.pixels if frame.palette is None else frame.palette[frame.pixels]


def ids_in_channels(pixels: np.ndarray) -> np.ndarray | None:
    """The ids [H,W] of an RGB image that stores ids; None if it holds colors.

    Ids are in all three channels, or in red, as CARLA writes them. Of a panoptic map, they are its classes.
    """
    red = pixels[:, :, 0]
    sampled = pixels[:: max(1, len(pixels) // _SAMPLED_ROWS)]  # a few rows mostly tell that it has colors
    if all(_is_red_or_gray(part) for part in (sampled, pixels)):
        return red
    panoptic = split_panoptic(pixels)
    return None if panoptic is None else panoptic.classes


def _is_red_or_gray(pixels: np.ndarray) -> bool:
    return bool(not pixels[:, :, 1:].any() or (pixels == pixels[:, :, :1]).all())


def is_dithered(pixels: np.ndarray) -> bool:
    """Whether an image [H,W,3] has no more colors than a palette, but no flat regions."""
    codes = codes_of(pixels[::4])
    num_changes = np.count_nonzero(codes[:, 1:] != codes[:, :-1])
    return bool(num_changes > (1 - MIN_FLAT_SHARE) * codes.size and len(np.unique(codes)) <= MAX_CLASSES)


def are_ids_blended(ids: np.ndarray) -> bool:
    """Whether the outlines of a map [H,W] are ramps from one id to the other, instead of steps."""
    left, middle, right = (ids[:, start : ids.shape[1] - 2 + start].astype(np.int32) for start in range(3))
    num_outline, num_ramp = np.count_nonzero(left != right), np.count_nonzero((middle - left) * (right - middle) > 0)
    return bool(_LEAST_OUTLINE_PIXELS <= num_outline <= (1 - MIN_FLAT_SHARE) * middle.size and num_ramp > _MOST_RAMPS * num_outline)


@dataclass(frozen=True)
class FoundClasses:
    """The classes of some label images.

    Attributes:
        codes: the id, or the color as 0xRRGGBB, of each, in increasing order.
        are_colors: which of the two.
        shown: the color of each id in the files; None if there is none, or if several share one.
        blended: fraction of the pixels, 0..1, that have none of them and count as the nearest.
        palettes_differ: the first difference between palettes, in words; None if they agree.
    """

    codes: tuple[int, ...]
    are_colors: bool
    shown: tuple[int, ...] | None = None
    blended: float = 0.0
    palettes_differ: str | None = None

    @property
    def notes(self) -> list[str]:
        """Notes for people about anything unusual."""
        kind = "colors" if self.are_colors else "levels"
        found = []
        if self.palettes_differ is not None:
            found.append(f"{self.palettes_differ}; since palettes differ, equal colors are one class, whatever their index")
        if self.blended:
            found.append(
                f"{100 * self.blended:.2f} % of the pixels of label images have blended {kind} (smoothed outlines);"
                f" each counts as the nearest of the {len(self.codes)} classes"
            )
        return found


class _Tally:
    """How many pixels have each value, how many of them fill squares of 3x3 pixels, and how many lie between other values.

    Attributes:
        codes: the values that occurred, in increasing order, int64 [N].
        counts: of each, int64 [3,N]: all pixels, those in the middle of a square of that value, and those between others.
    """

    def __init__(self) -> None:
        self.codes, self.counts = np.zeros(0, np.int64), np.zeros((3, 0), np.int64)

    def add(self, image: np.ndarray) -> None:
        for rows in strips(image):
            first = max(0, rows.start - 1)
            around, part = image[first : rows.stop + 1], image[rows]
            inner = slice(rows.start - first, rows.start - first + len(part))
            low, high = cv2.erode(around, _SQUARE)[inner], cv2.dilate(around, _SQUARE)[inner]
            is_flat, is_between = low == high, (low < part) & (part < high)
            if image.ndim == 3:
                is_between = (is_flat | is_between).all(2)
                is_flat = is_flat.all(2)
                is_between &= ~is_flat
            if image.ndim == 2:
                length = int(part.max()) + 1
                counts = np.array([np.bincount(some, minlength=length) for some in (part.ravel(), part[is_flat], part[is_between])])
                codes = np.flatnonzero(counts[0])
                self._include(codes, counts[:, codes])
                continue
            places = self._places(packed(part).ravel())
            kinds = (places, places[is_flat.ravel()], places[is_between.ravel()])
            self.counts += [np.bincount(kind, minlength=len(self.codes)) for kind in kinds]

    def _places(self, codes: np.ndarray) -> np.ndarray:
        """Index of each value among those that occurred; new ones are added."""
        if len(self.codes):
            places = np.searchsorted(self.codes, codes).clip(max=len(self.codes) - 1)
            codes_there = self.codes[places]
            if np.array_equal(codes_there, codes):
                return places
            self._include(np.unique(codes[codes_there != codes]))
        else:
            self._include(np.unique(codes))
        return np.searchsorted(self.codes, codes)

    def _include(self, codes: np.ndarray, counts: np.ndarray | int = 0) -> None:
        merged = np.union1d(self.codes, codes)
        grown = np.zeros((3, len(merged)), np.int64)
        grown[:, np.searchsorted(merged, self.codes)] = self.counts
        grown[:, np.searchsorted(merged, codes)] += counts
        self.codes, self.counts = merged, grown

    def include_levels(self, levels: _Tally) -> None:
        """Add gray levels as the colors that they are."""
        self._include(levels.codes * _GRAY, levels.counts)

    def classes(self, *, are_colors: bool) -> tuple[tuple[int, ...], float]:
        """The values that are classes, and the fraction of pixels with other values."""
        count, flat, between = self.counts
        is_solid = flat > 0
        is_blend = ~is_solid & (between >= _BLENDED * count)
        is_smoothed = is_solid.sum() > 1 and is_blend.sum() > is_solid.sum()
        if not is_smoothed or not (are_colors or self.codes[is_blend].max() > _HIGHEST_COUNTED):
            return tuple(self.codes.tolist()), 0.0
        is_line = ~(is_solid | is_blend) & (count >= _LEAST_SHARE * count.sum())
        kept: list[int] = []
        for place in sorted(np.flatnonzero(is_solid | is_line).tolist(), key=lambda place: -count[place]):
            code = int(self.codes[place])
            if all(_distance(code, other, are_colors=are_colors) > SAME_COLOR_DISTANCE for other in kept):
                kept.append(code)
        return tuple(sorted(kept)), 1 - float(count[np.isin(self.codes, kept)].sum() / count.sum())


def _distance(one: int, other: int, *, are_colors: bool) -> float:
    if not are_colors:
        return abs(one - other) * 3**0.5
    return float(np.linalg.norm(np.subtract(*channels(np.array([one, other])))))


class Palettes:
    """Compares the palettes of files.

    Attributes:
        difference: the first that was found, in words; None while palettes agree.
        share_colors: whether a file gives one color to several indices, so colors do not identify classes.
    """

    def __init__(self) -> None:
        self.difference: str | None = None
        self.share_colors = False
        self.color_of: dict[int, int] = {}
        self.index_of: dict[int, int] = {}

    def add(self, frame: Frame) -> None:
        """Compare a frame with earlier ones; gray levels are ids, except for the white of a mask."""
        palette = frame.palette
        if palette is None:
            return
        used = np.unique(frame.pixels)
        if palette is GRAY_LEVELS and used.tolist() != [0, 255]:
            return
        colors = codes_of(palette[used])
        if len(np.unique(colors)) < len(colors):
            self.share_colors = True
            return
        for index, color in zip(used.tolist(), colors.tolist(), strict=True):
            before, place = self.color_of.setdefault(index, color), self.index_of.setdefault(color, index)
            if self.difference is None and (before != color or place != index):
                self.difference = (
                    f"{frame.name}: index {index} of its palette is {in_words(color)}, but {in_words(before)} in earlier files"
                    if before != color
                    else f"{frame.name}: {in_words(color)} is index {index} of its palette, but {place} in earlier files"
                )


class Census:
    """Counts the values in the label images of a data set, frame by frame, and derives the classes."""

    def __init__(self) -> None:
        self._ids, self._colors, self._levels = _Tally(), _Tally(), _Tally()
        self._first: dict[str, str] = {}
        self._palettes = Palettes()

    def add(self, frame: Frame) -> None:
        """Count the values of a frame.

        Raises:
            InputError: it has too many colors for a label image.
        """
        pixels, palette = frame.pixels, frame.palette
        if pixels.ndim == 3:
            self._first.setdefault("colors", frame.name)
            self._colors.add(pixels)
        else:
            is_indexed = palette is not None and palette is not GRAY_LEVELS
            self._first.setdefault("indexed" if is_indexed else "ids" if palette is None else "levels", frame.name)
            self._ids.add(pixels)
            if palette is not None:
                self._palettes.add(frame)
                (self._colors if is_indexed else self._levels).add(palette[pixels] if is_indexed else pixels)
        if len(self._colors.codes) > _MAX_SHADES:
            raise too_many(frame.name, "colors")

    def result(self) -> FoundClasses:
        """The classes of the images.

        Raises:
            InputError: there are no images, ids and colors are mixed, or there are too many values for classes.
        """
        if not self._first:
            raise InputError("no label frames to learn the classes from")
        are_colors = "colors" in self._first or self._palettes.difference is not None
        if not are_colors and "indexed" in self._first:
            are_colors = self._colors.classes(are_colors=True)[1] > 0  # indices do not blend, colors do
        if are_colors:
            self._check_mixture()
            self._colors.include_levels(self._levels)
        tally = self._colors if are_colors else self._ids
        codes, blended = tally.classes(are_colors=are_colors)
        name = next(iter(self._first.values()))
        if len(codes) > MAX_CLASSES:
            raise too_many(name, "colors" if are_colors else "ids")
        if blended > _MOST_BLENDED:
            raise InputError(
                f"{name}: {100 * blended:.0f} % of the pixels are blends of other {'colors' if are_colors else 'levels'}, as in"
                " photographs and blurred images; a label map has few values",
                hint="paint each class in one flat color with hard edges",
            )
        colors = tuple(self._palettes.color_of.get(code, -1) for code in codes)
        is_shown = not (are_colors or self._palettes.share_colors or -1 in colors)
        return FoundClasses(codes, are_colors, colors if is_shown else None, blended, self._palettes.difference)

    def _check_mixture(self) -> None:
        """Refuse ids beside colors; gray levels are colors if other files have them too, as after resizing."""
        levels, known = set((self._levels.codes * _GRAY).tolist()), set(self._colors.codes.tolist())
        if "ids" not in self._first and levels <= known | {0}:
            return
        kinds = list(self._first)
        later = next((kind for kind in kinds if (kind in ("ids", "levels")) != (kinds[0] in ("ids", "levels"))), kinds[-1])
        found = "ids" if later in ("ids", "levels") else "colors"
        raise InputError(f"{self._first[later]}: holds {found}, unlike earlier label files")


def in_words(color: int) -> str:
    """A color 0xRRGGBB for messages."""
    return f"({color >> 16}, {color >> 8 & 255}, {color & 255})"


def too_many(name: str, kind: str) -> InputError:
    """The error for an image with too many values for a label map."""
    return InputError(
        f"{name}: more than {MAX_CLASSES} different {kind}, too many for a label map",
        hint="give a label table, and make sure that the files were not blurred or lossily compressed",
    )
