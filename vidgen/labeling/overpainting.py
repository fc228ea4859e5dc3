"""Paintings that are no label maps yet: paint on the frame itself or on a transparent layer, with any brush, and cut-outs."""

import logging
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media.frames import Frame, FrameSource
from vidgen.media.imaging.areas import connected_to, values_of
from vidgen.media.imaging.masks import depth_inside
from vidgen.media.label_images import MAX_CLASSES, SAME_COLOR_DISTANCE, channels, codes_of, is_dithered
from vidgen.media.labels import Color, LabelTable
from vidgen.media.masks import difference
from vidgen.system import progress

log = logging.getLogger(__name__)

Areas = dict[Color, np.ndarray]
"""Where each color was painted, bool [H,W]."""

BACKGROUND = "background"
_BACKGROUND_COLORS: tuple[Color, ...] = ((128, 128, 128), (0, 0, 0), (255, 255, 255), (64, 64, 96), (192, 192, 160))
_CUT_OUT: Color = (255, 0, 0)
_LEAST_PHOTO, _LEAST_PAINT = 0.01, 2e-5
"""Shares of a painting."""
_SAME_FRAME, _CLEARLY = 0.5, 1.3
"""Correlation of detail from which a painting shows a frame; and how much better it must fit than the frame in its name."""
_DETAIL = 8
"""Levels of 255 at which detail is clipped, so that the edges of paint count no more than those of the frame."""
_STRAY = 0.01
"""Share of the paint that may belong to no color."""
_MAX_SOFT_COLORS = 16
_FIXED_LEVELS, _DITHER_SIGMA_PIXELS = 8, 1.0
"""The levels of a channel in a fixed palette, and the blur that undoes its dithering."""
_MOST_QUANTIZATION_ERROR = 128
"""RGB distance; rare colors of a frame end up this far from their entry in a palette."""
_MIN_BANDS, _BAND_LEVELS = 12, 24
"""A frame that was saved with a palette has at least so many colors, which differ from its own by at most so many levels."""
_STROKE, _GAPS = 4, 0.25
"""A stroke is this many times as long as it is wide. Up to the second share of a frame, unpainted places are just gaps."""
_SQUARE = np.ones((3, 3), np.uint8)


@dataclass(frozen=True)
class Overpainting:
    """Paint on a frame of the clip.

    Attributes:
        index: the frame that shows in it; None for a layer.
        shown: where it does, bool [H,W].
        detail: of the painting; see `_detail`.
    """

    name: str
    areas: Areas
    index: int | None
    shown: np.ndarray
    detail: np.ndarray

    @cached_property
    def is_bare(self) -> np.ndarray:
        """Where nothing was painted, bool [H,W]."""
        return ~np.any(list(self.areas.values()), axis=0)

    def fit(self, pixels: np.ndarray) -> float:
        """How well it shows a frame, uint8 [H,W,3]; higher is better."""
        return 1 / (1.05 - _correlation(self.detail, _detail(pixels), self.shown))

    def placed(self, stated: int | None, source: FrameSource) -> int | None:
        """The frame that it shows: the one that its name or a time states, unless it clearly shows another."""
        if stated is None or self.index is None or stated == self.index:
            return self.index if stated is None else stated
        named, found = (self.fit(source.read(index, index + 1)[0].pixels) for index in (stated, self.index))
        if found < _CLEARLY * named:
            return stated
        log.warning(
            "%s: shows frame %d of %s, not frame %d, and is used for the frame that it shows",
            self.name,
            self.index,
            source.name,
            stated,
        )
        return self.index

    def flattened(self, background: Color | None) -> tuple[Frame, np.ndarray]:
        """It as a label image, and where that says nothing, bool [H,W].

        Args:
            background: the color for what lies around objects; None to leave that open too.
        """
        bare = self.is_bare
        is_sketch = len(self.areas) > 1 and 2 * sum(map(is_stroke, self.areas.values())) > len(self.areas)
        rest = None if is_sketch or bare.mean() < _GAPS else background
        fate = "is labeled from the painted parts" if rest is None else f"is the class {BACKGROUND}"
        log.info("%s: the unpainted %.0f %% of the frame %s", self.name, 100 * bare.mean(), fate)
        pixels = np.full((*bare.shape, 3), rest or next(iter(self.areas)), np.uint8)
        for color, area in self.areas.items():
            pixels[area] = color
        return Frame(pixels, 0, self.name), bare if rest is None else bare & _grown(~bare)  # a brush smooths the rim


def overpaintings(layers: Mapping[int, Frame], source: FrameSource, table: LabelTable | None) -> dict[int, Overpainting]:
    """Those of some images, uint8 [H,W,4], that have transparent parts or show a frame of the clip; they may have no paint.

    Raises:
        InputError: the paint of one has too many colors.
    """
    colors = {key: _undithered(np.ascontiguousarray(item.pixels[..., :3])) for key, item in layers.items()}
    opaque = {key: item.pixels[..., 3] > item.pixels[..., 3].max() // 2 for key, item in layers.items()}
    details = {key: _detail(pixels) for key, pixels in colors.items()}
    shown = {key: opaque[key] & ~_is_flat(pixels) for key, pixels in colors.items()}
    photos = [key for key in layers if (~_grown(~shown[key], 4)).sum() > _LEAST_PHOTO * opaque[key].sum()]  # no smoothed outlines
    best: dict[int, tuple[float, int, np.ndarray]] = {}
    for number, frame in enumerate(progress.follow(source, "finding the painted frames", source.num_frames) if photos else ()):
        detail = _detail(frame.pixels)
        for key in photos:
            if (alike := _correlation(details[key], detail, shown[key])) > best.get(key, (_SAME_FRAME,))[0]:
                best[key] = alike, number, frame.pixels
    for key in layers.keys() - best.keys():
        if opaque[key].all() and (match := _match_by_color(colors[key], source)):
            best[key] = match
    found, known = {}, list(table.colors if table else ())
    for key, item in layers.items():
        if key in best and opaque[key].all():
            real = _color_matched(best[key][2], colors[key], shown[key])
            paint = difference(_dequantized(colors[key], real), real)
            areas = _flat_colors(colors[key], paint, opaque[key]) or _soft_colors(item.name, colors[key], paint, real, known)
            shown[key] &= ~_grown(paint, 2)
        elif key in best:
            areas = {_CUT_OUT: opaque[key]}
        elif not opaque[key].all():
            areas = _flat_colors(colors[key], opaque[key], opaque[key]) or _soft_colors(
                item.name, colors[key], opaque[key], None, known
            )
        else:
            continue
        known += areas
        found[key] = Overpainting(item.name, _filled(areas), best[key][1] if key in best else None, shown[key], details[key])
    return found


def _match_by_color(painting: np.ndarray, source: FrameSource) -> tuple[float, int, np.ndarray] | None:
    """Find the frame in a painting whose palette turned smooth areas into bands, so that no detail is left to compare.

    Returns:
        the share of pixels that have the frame's color, the frame's index, and its pixels.
    """
    codes = codes_of(painting)
    in_band = _is_flat(painting) | is_dithered(painting)  # not the shades of a smoothed outline
    if len(np.unique(codes)) > MAX_CLASSES or len(np.unique(codes[in_band])) < _MIN_BANDS:
        return None
    frames = enumerate(progress.follow(source, "finding the painted frames", source.num_frames))
    index, frame = min(frames, key=lambda item: cv2.absdiff(painting, item[1].pixels).clip(max=SAME_COLOR_DISTANCE).mean())
    is_same = cv2.absdiff(painting, frame.pixels).max(axis=2) <= _BAND_LEVELS
    num_bands = len(np.unique(codes[is_same & in_band]))  # a black background agrees with any dark frame
    return (float(is_same.mean()), index, frame.pixels) if is_same.mean() > 0.5 and num_bands >= _MIN_BANDS else None


def background_color(found: Sequence[Overpainting], table: LabelTable | None) -> Color | None:
    """The color of what lies around painted objects: one that was not painted, or that of the class in a given table."""
    if table is not None:
        return table.colors[table.names.index(BACKGROUND)] if BACKGROUND in table.names else None
    painted = np.array([color for one in found for color in one.areas]).reshape(-1, 3)
    is_free = (np.linalg.norm(painted - np.array(_BACKGROUND_COLORS)[:, None], axis=2) > SAME_COLOR_DISTANCE).all(axis=1)
    return _BACKGROUND_COLORS[is_free.argmax()] if is_free.any() else None


def with_background(table: LabelTable, color: Color | None) -> LabelTable:
    """A table of painted colors in which that of the background has its name."""
    return replace(
        table, names=tuple(BACKGROUND if own == color else name for name, own in zip(table.names, table.colors, strict=True))
    )


def is_stroke(area: np.ndarray) -> bool:
    """Whether an area, bool [H,W], consists of lines."""
    count, _ = cv2.connectedComponents(area.view(np.uint8))
    return bool(area.sum() > (count - 1) * _STROKE * (2 * depth_inside(area).max()) ** 2)


def enclosed(area: np.ndarray) -> np.ndarray:
    """An area, bool [H,W], with the inside of its closed outlines. Their ends may be about a brush width apart."""
    if not is_stroke(area):
        return area
    radius = round(float(depth_inside(area).max()))
    contours, _ = cv2.findContours(_grown(area, radius).view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    outside = cv2.drawContours(np.ones(area.shape, np.uint8), contours, -1, (0,), cv2.FILLED).view(bool)
    filled = ~_grown(outside, radius)
    return filled if filled.sum() > 2 * area.sum() else area


def _filled(areas: Areas) -> Areas:
    """Areas with closed outlines filled in, the largest first, so that it does not cover those inside it."""
    return dict(sorted(((color, enclosed(area)) for color, area in areas.items()), key=lambda pair: -pair[1].sum()))


def _grown(area: np.ndarray, radius: int = 1) -> np.ndarray:
    return cv2.dilate(area.view(np.uint8), _SQUARE, iterations=radius).view(bool)


def _is_flat(pixels: np.ndarray) -> np.ndarray:
    return np.logical_not(cv2.morphologyEx(pixels, cv2.MORPH_GRADIENT, _SQUARE).any(axis=2))


def _detail(pixels: np.ndarray) -> np.ndarray:
    """The fine structure of an image, float32 [H,W], which another gamma or color space leaves alone."""
    gray = cv2.cvtColor(pixels, cv2.COLOR_RGB2GRAY).astype(np.float32)
    return (gray - cv2.blur(gray, (5, 5))).clip(-_DETAIL, _DETAIL)


def _correlation(first: np.ndarray, second: np.ndarray, where: np.ndarray) -> float:
    first, second = first[where], second[where]
    return float(first @ second / (np.linalg.norm(first) * np.linalg.norm(second) + 1e-6))


def _color_matched(frame: np.ndarray, painting: np.ndarray, shown: np.ndarray) -> np.ndarray:
    """A frame in the colors that another program exported it in, by a trimmed least squares fit of a quadratic."""
    levels = frame.astype(np.float32) / 255
    terms = np.dstack([levels, levels**2, np.ones_like(levels[..., 0])])
    some = tuple(np.argwhere(shown)[:: 1 + shown.sum() // 10_000].T)
    given, wanted, weights = terms[some], painting[some] - frame[some].astype(np.float32), np.zeros((7, 3), np.float32)
    for _ in range(4):
        errors = np.abs(given @ weights - wanted).max(axis=1)
        kept = errors <= 3 * np.quantile(errors, 0.25)
        weights = np.linalg.lstsq(given[kept], wanted[kept], rcond=1e-3)[0]
    return np.rint(frame + terms @ weights).clip(0, 255).astype(np.uint8)


def _undithered(pixels: np.ndarray) -> np.ndarray:
    """An image without the pattern of a fixed palette, such as that of the web, which hides the detail of the frame."""
    is_fixed = all(len(values_of(channel)) <= _FIXED_LEVELS for channel in cv2.split(pixels))
    return cv2.GaussianBlur(pixels, (0, 0), _DITHER_SIGMA_PIXELS) if is_fixed and is_dithered(pixels) else pixels


def _dequantized(painting: np.ndarray, frame: np.ndarray) -> np.ndarray:
    """A painting with a palette, in which the frame shows in its true colors.

    An entry that stands for parts of the frame is about their mean, however much each of them differs. Paint is not.
    """
    codes, entries = np.unique(codes_of(painting).ravel(), return_inverse=True)
    if len(codes) > MAX_CLASSES:
        return painting
    sums = np.stack([np.bincount(entries, channel.ravel()) for channel in cv2.split(frame)], axis=1)
    is_mean = np.linalg.norm(sums / np.bincount(entries)[:, None] - channels(codes), axis=1) < SAME_COLOR_DISTANCE
    is_close = np.linalg.norm(cv2.absdiff(painting, frame), axis=2) < _MOST_QUANTIZATION_ERROR
    return np.where((is_mean[entries].reshape(is_close.shape) & is_close)[..., None], frame, painting)


def _flat_colors(pixels: np.ndarray, paint: np.ndarray, opaque: np.ndarray) -> Areas:
    """The paint of a hard, opaque brush, which goes on where the frame has the same color; nothing for another brush."""
    codes, seeds = codes_of(pixels), paint & _is_flat(pixels)
    found, counts = np.unique(codes[seeds], return_counts=True)
    found = found[counts > _LEAST_PAINT * codes.size]
    colors = channels(found).astype(int)
    if not 0 < len(found) < MAX_CLASSES or (np.abs(colors - colors[:, None]).max(axis=2) <= 2).sum() > len(found):
        return {}
    areas = {
        tuple(color): connected_to(paint, opaque & (codes == code)) for code, color in zip(found, colors.tolist(), strict=True)
    }
    return areas if (paint & ~_grown(np.any(list(areas.values()), axis=0), 2)).sum() <= _STRAY * paint.sum() else {}


def _soft_colors(name: str, pixels: np.ndarray, paint: np.ndarray, frame: np.ndarray | None, known: Sequence[Color]) -> Areas:
    """The paint of a soft or translucent brush, or after compression, as far as it has half its opacity.

    A painted pixel lies on the line from the frame's color to the brush's. Brushes are found one by one, each as the commonest
    color deep inside the paint that is left. One that is close to a `known` color is that color.
    """
    mixed, inward, opacity = pixels[paint].astype(np.float32), depth_inside(paint), 1.0
    under = mixed if frame is None else frame[paint].astype(np.float32)
    if frame is not None:  # the share of the frame's detail that shows through
        detail = _detail(frame)
        inner = (inward > inward.max() / 2) & (np.abs(detail) > 1) & (np.abs(detail) < _DETAIL)
        opacity = float(np.clip(1 - np.median(_detail(pixels)[inner] / detail[inner]), 0.2, 1)) if inner.any() else 1
    pure = (under + (mixed - under) / opacity).clip(0, 255)
    cells, left = codes_of(pure.astype(np.uint8) // 32), paint.copy()
    areas: Areas = {}
    for _ in range(_MAX_SOFT_COLORS):
        weights = (depth_inside(left)[paint] - (2 if areas else 0)).clip(min=0)  # thin remains are fringes
        if np.count_nonzero(weights) <= max(_STRAY * len(mixed), _LEAST_PAINT * paint.size):
            return areas
        is_commonest = (cells == np.bincount(cells, weights).argmax()) & (weights > 0)
        brush = np.median(pure[is_commonest], axis=0)
        toward = brush - under
        cover = 1 if frame is None else (((mixed - under) * toward).sum(1) / ((toward**2).sum(1) + 1)).clip(0, 1)[:, None]
        area = np.zeros_like(paint)
        area[paint] = is_commonest | (np.linalg.norm(under + cover * toward - mixed, axis=1) < SAME_COLOR_DISTANCE * opacity)
        area, left = area & left, left & ~area
        area[paint] &= np.ravel(cover) > opacity / 2
        alike = [color for color in (*known, *areas) if np.linalg.norm(brush - color) < SAME_COLOR_DISTANCE / opacity**0.5]
        color = min(alike, key=lambda other: float(np.linalg.norm(brush - other)), default=tuple(brush.astype(int).tolist()))
        if area.any():
            areas[color] = areas.get(color, area) | area
    raise InputError(
        f"{name}: the brush strokes have more than {_MAX_SOFT_COLORS} blended colors", hint="paint each class in one color"
    )
