"""Restores the colors of a label table in maps that were compressed, resized, dithered or converted wrongly.

The inside of a region keeps one color, even if that is not quite the table's. These solid colors tell the table, and the mistake by
which all of them were shifted. Pixels on outlines then get the nearest color among the regions around them.
"""

import itertools
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

import cv2
import numpy as np

from vidgen.errors import InputError, LossyLabelsError
from vidgen.media import labels
from vidgen.media.color import BT601, BT709, VIDEO_BLACK, VIDEO_GRAY, VIDEO_RANGES, ycbcr_matrix
from vidgen.media.frames import Frame
from vidgen.media.imaging.label_maps import FLAT_LEVELS, is_shaded
from vidgen.media.label_images import SAME_COLOR_DISTANCE, channels, codes_of, colors_of, in_words, is_dithered
from vidgen.media.label_names import family
from vidgen.media.labels import LabelTable

EXPORT_IDS_AGAIN = "export the ids again at their own size, as PNG files or as FFV1 in .mkv; converting these cannot help"

_TOLERANCE = 10
"""RGB distance up to which a pixel has the color of a class; the closest colors of Cityscapes are 20 apart."""
_LEAST_SOLID, _LEAST_UNKNOWN = 0.0002, 0.005
"""Shares of a frame: that a solid color covers; and from which an unknown one is a class, and no artifact of compression."""
_LEAST_INTACT = 0.6
"""Share of the pixels that label maps have in their solid colors; footage has fewer."""
_NUM_MAIN_COLORS, _LEAST_MAIN = 12, 0.8
"""Without a table to go by, frames are label maps if so many colors cover this share of them."""
_MAX_SOLID_COLORS, _MAX_SHADES = 48, 4096
_LEAST_MATCHES = 3
"""Solid colors that must fit to prove a table that was not expected, or a mistake. Fewer fit by chance."""
_MISTAKE_COST, _ORDER_COST = 4.0, 0.5
"""In squared levels: what a mistake must gain, and what a table must gain over an earlier one."""
_FEW_COLORS = 64
"""Maps with no more colors were not compressed, so each solid color in them is meant."""
_DITHER_SIGMA_PIXELS = 1.3
"""The blur that undoes dithering."""
_CHROMA_WEIGHT = 0.4
"""Relative to luma, on outlines: codecs store chroma at half the resolution."""
_SEED, _REACH = np.ones((3, 3), np.uint8), np.ones((9, 9), np.uint8)
"""A class is present where it fills the first, since blends are thinner, and may then claim blends within the second."""
_FAR_LEVELS = 48
"""How much closer to a pixel the color of a class must be that is not within that reach."""
_TIE_LEVELS = 2
"""A wrong range clips, which can make two colors of a table equal. Within this distance, a class of streets is preferred."""
_CELL_LEVELS = 4
"""Side of a cell in the lookup table of colors."""
_SAMPLED_PIXELS = 1 << 16
_SHARE_STEP = 8
"""Every so many of those pixels are enough to measure a share."""
_NUM_LISTED = 4
"""Colors that an error names."""
_ROAD_COLOR, _OPACITIES, _LEAST_TINTED = (128, 64, 128), (0.3, 0.4, 0.5, 0.6, 0.7, 0.8), 0.16
"""In an overlay, at least the last share of the lower half has that color at one of these opacities."""


class UnknownColorError(InputError):
    """Label maps have flat colors, but not those of a known table."""


class FootageError(InputError):
    """What was given as label maps shows footage, perhaps with classes painted over it."""


@dataclass(frozen=True)
class Mistake:
    """How a program shifted all colors.

    Attributes:
        is_swapped: whether red and blue changed places, as OpenCV has them.
        matrices: the one that the video was written with, and the one that it was read with.
        full_ranges: whether it was written, and read, with all levels instead of 16 to 235.
    """

    is_swapped: bool = False
    matrices: tuple[int, int] = (BT709, BT709)
    full_ranges: tuple[bool, bool] = (False, False)

    def applied(self, colors: np.ndarray) -> np.ndarray:
        """What becomes of colors [N,3]."""
        return ((colors[:, ::-1] if self.is_swapped else colors) @ self._shift[:, :3].T + self._shift[:, 3]).clip(0, 255)

    @cached_property
    def _shift(self) -> np.ndarray:
        """The affine map of RGB, [3,4]."""
        written, read = (_to_levels(*way) for way in zip(self.matrices, self.full_ranges, strict=True))
        return np.linalg.solve(read, written)[:3]

    @property
    def parts(self) -> list[str]:
        """What went wrong, in words."""
        found = ["red and blue are swapped"] if self.is_swapped else []
        if self.matrices[0] != self.matrices[1]:
            found.append(f"the color matrix is {'BT.601' if self.matrices[0] == BT601 else 'BT.709'}")
        if self.full_ranges[0] != self.full_ranges[1]:
            found.append(f"the range is {'full' if self.full_ranges[0] else 'limited'}")
        return found


_MISTAKES = [
    Mistake(*parts)
    for parts in itertools.product(
        (False, True), ((BT709, BT709), (BT601, BT709), (BT709, BT601)), ((False, False), (True, False), (False, True))
    )
]


def _to_levels(matrix: int, is_full_range: bool) -> np.ndarray:
    """The homogeneous matrix from RGB to the 8-bit levels of a video."""
    result = np.eye(4)
    result[:3, :3] = ycbcr_matrix(matrix) * (1 if is_full_range else VIDEO_RANGES[:, None] / 255)
    result[:3, 3] = 0 if is_full_range else VIDEO_BLACK, VIDEO_GRAY, VIDEO_GRAY
    return result


@dataclass(frozen=True, eq=False)
class Restorer:
    """Gives the frames of one video the exact colors of a table.

    Attributes:
        name: of the table, for messages.
        table: of colors.
        mistake: by which the frames were shifted.
        is_dithered: whether regions are patterns of other colors, as in a GIF with a fixed palette.
        seen: the solid colors of some frames, [N,3]. In a crowded palette, a pixel is more likely one of these.
    """

    name: str
    table: LabelTable
    mistake: Mistake
    is_dithered: bool
    seen: np.ndarray

    @property
    def description(self) -> str:
        """What it does, for a warning."""
        causes = [*self.mistake.parts, *(["they are dithered"] if self.is_dithered else [])]
        why = f" ({'; '.join(causes)})" if causes else ""
        return f"its colors are not exactly those of {self.name}{why}; they are restored, but thin objects may be lost"

    def restore(self, frame: Frame) -> Frame:
        """A frame with the table's colors alone.

        Raises:
            UnknownColorError: a region has another color.
        """
        pixels = colors_of(frame)
        smooth = _undithered(pixels) if self.is_dithered else pixels
        found = self._lookup[*cv2.split(smooth // _CELL_LEVELS)]
        counts = np.bincount(found.ravel() + 1)
        present = np.flatnonzero(counts[1:])
        if counts[0] > _LEAST_UNKNOWN * found.size and cv2.erode((found < 0).view(np.uint8), _REACH).any():
            self.check(_SolidColors.of([frame], is_dithered=self.is_dithered))
        seeds = {index: cv2.erode((found == index).view(np.uint8), _SEED) for index in present.tolist()}
        seeds = {index: seed for index, seed in seeds.items() if seed.any()}
        if not seeds:
            raise UnknownColorError(f"{frame.name}: has none of the colors of {self.name}")
        unsure = ~np.any(list(seeds.values()), axis=0)
        found[unsure] = self._nearest_around(pixels, unsure, seeds)
        return replace(frame, pixels=self.table.palette.take(found, axis=0), palette=None)

    def check(self, solid: _SolidColors) -> None:
        """Check that the table has the solid colors of some frames.

        Raises:
            UnknownColorError: it lacks one.
        """
        distances = _distances(solid.colors, self._shifted).min(1)
        if solid.are_meant:
            is_unknown = distances > _TOLERANCE
        else:
            is_unknown = (distances > 2 * _TOLERANCE) & (solid.shares > _LEAST_UNKNOWN)
        if is_unknown.any():
            raise UnknownColorError(
                f"{solid.place_of(int(is_unknown.argmax()))} is not in {self.name}, although most of the map's other colors are",
                hint="give a table file with all colors and their classes as `label_encoding`",
            )

    def _nearest_around(self, pixels: np.ndarray, unsure: np.ndarray, seeds: Mapping[int, np.ndarray]) -> np.ndarray:
        """For unsure pixels, the index of the nearest color. Regions nearby come first, lest blends become a third class."""
        metric = (ycbcr_matrix(BT601) * 3**0.5 * np.array([[1], [_CHROMA_WEIGHT], [_CHROMA_WEIGHT]])).T
        present = np.array(list(seeds))
        distances = _distances(pixels[unsure] @ metric, self._shifted[present] @ metric)
        is_far = np.stack([cv2.dilate(seed, _REACH)[unsure] == 0 for seed in seeds.values()], axis=1)
        return present[(distances + is_far * _FAR_LEVELS).argmin(1)]

    @cached_property
    def _shifted(self) -> np.ndarray:
        return self.mistake.applied(self.table.palette)

    @cached_property
    def _lookup(self) -> np.ndarray:
        """For each cell of the RGB cube, the index of its color in the table, or -1."""
        side = 256 // _CELL_LEVELS
        centers = (np.arange(side, dtype=np.float32) + 0.5) * _CELL_LEVELS - 0.5
        nearest, least = np.full((side,) * 3, -1, np.int32), np.full((side,) * 3, np.inf)
        classes = self.table.classes_of(codes_of(self.table.palette))
        is_foreign = np.array([index >= 0 and family(self.table.names[index]) is None for index in classes])
        seen = (_distances(self.seen, self._shifted) + _TIE_LEVELS * is_foreign).argmin(1)
        for index, color in enumerate(self._shifted):
            near = np.ix_(*(np.abs(centers - level) <= _TOLERANCE for level in color))
            squares = sum((centers[cells] - level) ** 2 for cells, level in zip(near, color, strict=True))
            costs = np.where(squares <= _TOLERANCE**2, squares + (0 if index in seen else _TOLERANCE**2), np.inf)
            nearest[near] = np.where(costs < least[near], index, nearest[near])
            least[near] = np.minimum(least[near], costs)
        return nearest


def find_restorer(frames: Sequence[Frame], expected: Mapping[str, LabelTable], *, or_included: bool = True) -> Restorer:
    """The restorer for the table and the mistake that explain the solid colors of some frames best.

    Args:
        expected: tables by their names for messages; the first of those that fit equally is taken.
        or_included: whether the maps may also have the colors of an included table.

    Raises:
        UnknownColorError: they are label maps, but no table has all their colors.
        LossyLabelsError: they hold ids that are no longer exact.
        FootageError: they are no label maps.
    """
    tables = {name: table.by_color for name, table in expected.items()}
    tables |= {name: labels.named(name) for name in labels.PALETTES if or_included}
    are_dithered = any(is_dithered(colors_of(frame)) for frame in frames)
    solid = _SolidColors.of(frames, is_dithered=are_dithered)
    if solid.may_be_ids:
        tables = {name: table for name, table in tables.items() if solid.has_contrast and _has_distant_grays(table)}
    weights = np.sqrt(solid.shares) / np.sqrt(solid.shares).sum()  # small classes tell as much about a palette as large ones
    best, least_cost = None, np.inf
    for name, table in tables.items():
        for mistake in _MISTAKES:
            distances = _distances(solid.colors, mistake.applied(table.palette))
            cost = weights @ distances.min(1).clip(max=2 * _TOLERANCE) ** 2 + _MISTAKE_COST * len(mistake.parts)
            needed = 1 if name in expected and not mistake.parts else _LEAST_MATCHES
            if cost < least_cost - _ORDER_COST and solid.are_explained(distances, needed):
                best, least_cost = Restorer(name, table, mistake, are_dithered, solid.colors), cost
    if best is None:
        raise _refusal(frames[0], solid, " or ".join([*expected, *(["any included table"] if or_included else [])]))
    best.check(solid)
    return best


@dataclass(frozen=True)
class _SolidColors:
    """The colors inside the regions of some frames, the most common first.

    Attributes:
        colors: [N,3].
        shares: of the frames that lies inside regions of each, [N].
        sample: of all pixels, [M,3].
        are_meant: whether the frames have so few colors that none is an artifact of compression.
    """

    colors: np.ndarray
    shares: np.ndarray
    sample: np.ndarray
    are_meant: bool
    frames: Sequence[Frame]

    @staticmethod
    def of(frames: Sequence[Frame], *, is_dithered: bool) -> _SolidColors:
        samples, insides = [], []
        for frame in frames:
            pixels = _undithered(colors_of(frame)) if is_dithered else colors_of(frame)
            step = max(1, round((len(frames) * pixels[..., 0].size / _SAMPLED_PIXELS) ** 0.5))
            samples.append(pixels[::step, ::step].reshape(-1, 3))
            insides.append(_is_inside(pixels, FLAT_LEVELS * (2 if is_dithered else 1), step).ravel())
        sample = np.concatenate(samples)
        colors, counts = _clusters(sample[np.concatenate(insides)], _LEAST_SOLID * len(sample))
        return _SolidColors(colors, counts / len(sample), sample, len(np.unique(codes_of(sample))) <= _FEW_COLORS, frames)

    @property
    def may_be_ids(self) -> bool:
        """Whether all are gray or dark, as ids in all channels or in red look."""
        return bool(((np.ptp(self.colors, axis=1) <= _TOLERANCE) | (self.colors.max(1) < SAME_COLOR_DISTANCE)).all())

    @property
    def has_contrast(self) -> bool:
        return len(self.colors) > 1 and bool(np.ptp(self.colors) > SAME_COLOR_DISTANCE)

    def are_explained(self, distances: np.ndarray, num_needed: int) -> bool:
        """Whether a palette, at `distances` [N,colors], has enough of these colors. Gray footage fits the grays of any."""
        fits = distances.min(1) <= _TOLERANCE
        is_vivid = np.ptp(self.colors, axis=1) > 2 * _TOLERANCE
        has_enough = len(set(distances.argmin(1)[fits])) >= num_needed
        has_most = self.shares[fits].sum() >= _LEAST_INTACT * self.shares.sum()
        has_most_vivid = self.shares[fits & is_vivid].sum() >= self.shares[is_vivid].sum() / 2
        is_more_than_gray = num_needed == 1 or (fits & is_vivid).any()
        if not (has_enough and has_most and has_most_vivid and is_more_than_gray):
            return False
        return self.share_near(self.colors[fits], _TOLERANCE) >= _LEAST_INTACT

    def share_near(self, colors: np.ndarray, distance: float) -> float:
        """The share of all pixels that have one of some colors, [N,3]."""
        return float((_distances(self.sample[::_SHARE_STEP], colors).min(1, initial=np.inf) <= distance).mean())

    def place_of(self, index: int) -> str:
        """A color with the place where it occurs, for messages."""
        masks = (np.linalg.norm(colors_of(frame) - self.colors[index], axis=2) <= _TOLERANCE for frame in self.frames)
        frame, mask = max(zip(self.frames, masks, strict=True), key=lambda pair: pair[1].sum())
        row, column = np.unravel_index(cv2.blur(mask.astype(np.float32), _SEED.shape).argmax(), mask.shape)
        color = in_words(int(codes_of(np.rint(self.colors[index]))))
        return f"{frame.name}: the color {color} at row {row}, column {column} ({mask.sum()} pixels)"


def _has_distant_grays(table: LabelTable) -> bool:
    """Grays survive compression only if they are far apart, as those of a black and white mask are."""
    levels = np.sort(table.palette[:, 0]).astype(int)
    return not np.ptp(table.palette, axis=1).any() and np.diff(levels).min(initial=255) > SAME_COLOR_DISTANCE


def _is_inside(pixels: np.ndarray, flat_levels: int, step: int) -> np.ndarray:
    """Whether every `step`th pixel has neighbors of nearly its color."""
    return cv2.morphologyEx(pixels, cv2.MORPH_GRADIENT, _SEED)[::step, ::step].max(2) <= flat_levels


def _clusters(pixels: np.ndarray, least_count: float) -> tuple[np.ndarray, np.ndarray]:
    """The means [N,3] and sizes [N] of groups of pixels [M,3]; each gathers around the most common shade that is left."""
    codes, counts = np.unique(codes_of(pixels), return_counts=True)
    common = np.argsort(-counts, kind="stable")[:_MAX_SHADES]
    shades, counts = channels(codes[common]), counts[common]
    means, sizes = [], []
    for _ in range(_MAX_SOLID_COLORS):
        if not len(shades):
            break
        is_near = np.linalg.norm(shades - shades[0], axis=1) <= _TOLERANCE
        if counts[is_near].sum() >= least_count:
            means.append(np.average(shades[is_near], axis=0, weights=counts[is_near]))
            sizes.append(counts[is_near].sum())
        shades, counts = shades[~is_near], counts[~is_near]
    return np.reshape(means, (-1, 3)), np.array(sizes, float)


def _distances(colors: np.ndarray, others: np.ndarray) -> np.ndarray:
    """[N,3] and [M,3] -> [N,M]."""
    first, second = colors.astype(float), others.astype(float)
    squares = np.square(first).sum(1)[:, None] - 2 * first @ second.T + np.square(second).sum(1)
    return np.sqrt(squares.clip(0))


def _undithered(pixels: np.ndarray) -> np.ndarray:
    return cv2.GaussianBlur(pixels, (0, 0), _DITHER_SIGMA_PIXELS)


def _refusal(frame: Frame, solid: _SolidColors, tables: str) -> InputError:
    """Why frames fit none of some tables."""
    main_share = solid.share_near(solid.colors[:_NUM_MAIN_COLORS], _TOLERANCE if solid.may_be_ids else FLAT_LEVELS)
    if main_share >= _LEAST_MAIN and (solid.are_meant or not is_shaded(colors_of(frame))):
        if solid.may_be_ids:
            return LossyLabelsError(f"{frame.name}: holds ids that compression has changed", hint=EXPORT_IDS_AGAIN)
        listed = ", ".join(in_words(code) for code in codes_of(np.rint(solid.colors[:_NUM_LISTED])).tolist())
        more = " and more" if len(solid.colors) > _NUM_LISTED else ""
        return UnknownColorError(
            f"{frame.name}: has the colors {listed}{more}, which are not those of {tables}",
            hint="give a table file with these colors and their classes as `label_encoding`",
        )
    lower_half = colors_of(frame)[len(frame.pixels) // 2 :]  # a sky can be purple against the sun
    if _is_overlay(lower_half[::_SHARE_STEP, ::_SHARE_STEP].reshape(-1, 3)):
        return FootageError(
            f"{frame.name}: looks like an overlay of classes on footage; a label map has one flat color for each class",
            hint="export the classes alone, at full opacity",
        )
    return FootageError(
        f"{frame.name}: looks like a photo or ordinary footage; a label map has one id or flat color for each class"
    )


def _is_overlay(pixels: np.ndarray) -> bool:
    """Whether many pixels [N,3] have the purple tint that all palettes of streets give to the road, and no real road has."""
    to_chroma = ycbcr_matrix(BT601)[1:].T
    tints = np.outer(_OPACITIES, np.array(_ROAD_COLOR) @ to_chroma)
    return bool((_distances(pixels @ to_chroma, tints).min(1) <= _TOLERANCE / 2).mean() >= _LEAST_TINTED)
