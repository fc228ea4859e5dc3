"""Finds and removes slow changes of color, such as a hillside that a colorizer turns red for two seconds.

Points are followed along the motion, and each remembers the color that it had first. A point that gets lighter or darker is
dropped, since it shows something else, or the light has changed. For each part of a frame, an affine map of colors is fitted that
gives the points their colors back, above all the old ones. It also corrects what comes into view, and so the colors of new points.

Source: He and Sun, "Fast Guided Filter", 2015, for the local maps; here they are fitted to scattered points.
"""

import itertools
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.editing.deflickering.flows import Flows, Sizes, shrunk
from vidgen.media.color import to_uint8
from vidgen.media.imaging.masks import blurred
from vidgen.media.imaging.motion import FlowField

_SPACING_PIXELS = 3
"""All pixels here are those of the size for light."""
_GRAIN_PIXELS = 1.0
"""The blur before colors are read."""
_MIN_CONFIDENCE = 0.5
_SAME_LIGHTNESS = 8.0
"""In CIELAB, of 100."""
_CELL_PIXELS, _REACH_CELLS = 8, 3.0
"""Each cell has a map, fitted to the points within a blur of so many cells."""
_RIDGE = 3e-4
"""A map changes only the mean color where colors in 0..1 have less variance than this."""
_LEAST_WEIGHT = 1e-3
"""Of the points in a cell. With less, its map fades to no change."""
_NOISE = 6 / 255
"""New points inherit little of a smaller correction. Otherwise the errors of the flow would add up during a pan."""
_OTHER_COLOR = 15.0
"""The distance in CIELAB from which a surface has changed its color, and not just its shade."""
_LEAST_SHARE, _LEAST_FRAMES = 0.15, 5
"""A drift changes this share of so many frames. Steady footage reaches a third of that share."""


@dataclass(frozen=True)
class Drift:
    """A slow change of color within one scene.

    Attributes:
        frames: from the first to the last that shows it.
        returns: whether it is over before the scene ends, unlike a sunset.
    """

    scene: int
    frames: range
    returns: bool


@dataclass(frozen=True)
class _Points:
    """Surfaces that are followed, the oldest first.

    Attributes:
        places: x and y, [N,2].
        colors: that they had first, in CIELAB, [N,3].
        ages: in frames, [N].
    """

    places: np.ndarray
    colors: np.ndarray
    ages: np.ndarray

    def __getitem__(self, chosen: np.ndarray) -> _Points:
        return _Points(*(each.take(chosen, axis=0) for each in vars(self).values()))

    def __add__(self, other: _Points) -> _Points:
        return _Points(*map(np.concatenate, zip(vars(self).values(), vars(other).values(), strict=True)))

    def read(self, image: np.ndarray) -> np.ndarray:
        """Return the pixels of an image at the points."""
        x, y = np.rint(self.places).astype(int).T
        height, width, *channels = image.shape
        return image.reshape(-1, *channels).take(y.clip(0, height - 1) * width + x.clip(0, width - 1), axis=0)


class _ColorMemory:
    """Remembers the colors of the surfaces of one scene."""

    def __init__(self) -> None:
        self._points = _Points(np.zeros((0, 2), np.float32), np.zeros((0, 3), np.float32), np.zeros(0))

    def step(self, pixels: np.ndarray, motion: FlowField | None) -> tuple[np.ndarray, float]:
        """Take the next frame, native pixels, and the motion into it unless it is the first.

        Returns:
            the maps that correct it (see `_fitted_maps`), and the share of it that has another color than at first.
        """
        small = _small(pixels)
        if motion is not None:
            self._follow(small, motion)
        maps = _fitted_maps(self._points, small)
        grid = np.ascontiguousarray(small[::_SPACING_PIXELS, ::_SPACING_PIXELS])
        change = _change_by(maps, grid)
        squared = np.square(change).sum(axis=2, keepdims=True)
        self._refill(small.shape[:2], (grid + change * squared / (squared + _NOISE**2)).clip(0, 1))
        in_lab = _to_lab((grid + change).clip(0, 1)) - _to_lab(grid)
        return maps, float(np.mean(np.hypot(in_lab[..., 1], in_lab[..., 2]) > _OTHER_COLOR))

    def _follow(self, small: np.ndarray, motion: FlowField) -> None:
        """Move the points into a frame, and drop those that are lost."""
        is_followed = self._points.read(motion.confidence) > _MIN_CONFIDENCE
        points = replace(self._points, places=self._points.places + self._points.read(motion.flow), ages=self._points.ages + 1)
        lightness = _to_lab(points.read(small)[None])[0, :, 0]
        self._points = points[np.flatnonzero(is_followed & (np.abs(lightness - points.colors[:, 0]) < _SAME_LIGHTNESS))]

    def _refill(self, size: tuple[int, ...], colors: np.ndarray) -> None:
        """Add points with the colors of a grid wherever there are none. Where points crowd, the oldest stays."""
        grid = np.mgrid[: size[0] : _SPACING_PIXELS, : size[1] : _SPACING_PIXELS][::-1].reshape(2, -1).T.astype(np.float32)
        points = self._points + _Points(grid, _to_lab(colors).reshape(-1, 3), np.zeros(len(grid)))
        _, oldest = np.unique(_cells_of(points, size, _SPACING_PIXELS)[0], return_index=True)
        self._points = points[np.sort(oldest)]


class DriftFinder:
    """Finds the scenes in which surfaces change their color, but not their lightness.

    Args:
        scenes: the number of each frame's scene.
    """

    def __init__(self, scenes: Sequence[int], flows: Flows) -> None:
        self._scenes, self._flows = scenes, flows
        self._memory = _ColorMemory()
        self._changed: list[int] = []

    def add(self, index: int, pixels: np.ndarray) -> np.ndarray:
        """Take the next frame of a scene, native pixels with a steady exposure. Return the maps that give it its first colors."""
        is_first = not index or self._scenes[index - 1] != self._scenes[index]
        if is_first:
            self._memory = _ColorMemory()
        maps, share = self._memory.step(pixels, None if is_first else self._flows[index].forward)
        if share > _LEAST_SHARE:
            self._changed.append(index)
        return maps

    def drifts(self) -> list[Drift]:
        """List what has been found."""
        by_scene = ((scene, list(members)) for scene, members in itertools.groupby(self._changed, self._scenes.__getitem__))
        return [
            Drift(scene, range(changed[0], changed[-1] + 1), returns=scene in self._scenes[changed[-1] + 1 : changed[-1] + 2])
            for scene, changed in by_scene
            if len(changed) >= _LEAST_FRAMES
        ]


def find_drifts(frames: Iterable[np.ndarray], scenes: Sequence[int], flows: Flows) -> list[Drift]:
    """Give all frames of a clip to a `DriftFinder`."""
    finder = DriftFinder(scenes, flows)
    for index, pixels in zip(range(len(scenes)), frames, strict=False):
        finder.add(index, pixels)
    return finder.drifts()


def held_colors(pixels: np.ndarray, maps: np.ndarray, strength: float = 1.0) -> np.ndarray:
    """Apply the maps of a `DriftFinder` to their frame, native pixels."""
    result = pixels.astype(np.float32)
    result[..., :3] += 255 * strength * _change_by(maps, (result[..., :3] / 255).clip(0, 1))
    return to_uint8(result) if pixels.dtype == np.uint8 else result


def _fitted_maps(points: _Points, small: np.ndarray) -> np.ndarray:
    """Return for each cell the map from (red, green, blue, 1) to the change of a color, [h,w,4,3], by least squares."""
    cells, shape = _cells_of(points, small.shape[:2], _CELL_PIXELS)
    if not len(cells):
        return np.zeros((*shape, 4, 3), np.float32)
    colors = points.read(small)
    wanted = np.column_stack([_to_lab(colors[None])[0, :, 0], points.colors[:, 1:]])
    change = cv2.cvtColor(wanted[None], cv2.COLOR_Lab2RGB)[0] - colors
    terms = np.column_stack([colors, np.ones(len(colors))])
    weights = np.square(points.ages / points.ages.mean())

    # The normal equations of each cell: 4 columns for the terms, and 3 for the change.
    factors = np.vstack([terms.T, change.T])
    sums = [np.bincount(cells, term * factor, shape[0] * shape[1]) for term in weights * factors[:4] for factor in factors]
    equations = blurred(np.stack(sums, axis=1).reshape(*shape, -1), _REACH_CELLS).reshape(*shape, 4, -1)
    total_weight = equations[..., 3:, 3:4]
    ridge = _RIDGE * total_weight * np.diag([1, 1, 1, 0]) + _LEAST_WEIGHT * np.eye(4)
    return np.linalg.solve(equations[..., :4] + ridge, equations[..., 4:]).astype(np.float32)


def _change_by(maps: np.ndarray, colors: np.ndarray) -> np.ndarray:
    """Return what the maps add to an image of any size, [H,W,3] in 0..1."""
    of_red, of_green, of_blue, offset = (cv2.resize(maps[:, :, term], colors.shape[1::-1]) for term in range(4))
    change: np.ndarray = of_red * colors[..., :1] + of_green * colors[..., 1:2] + of_blue * colors[..., 2:] + offset
    return change


def _cells_of(points: _Points, size: Sequence[int], cell_pixels: int) -> tuple[np.ndarray, tuple[int, int]]:
    """Divide an image into cells of about this side. Return the number of each point's cell, and their rows and columns."""
    rows, columns = (-(-side // cell_pixels) for side in size)
    x, y = ((points.places + 0.5) * (columns / size[1], rows / size[0])).astype(int).T
    return y.clip(0, rows - 1) * columns + x.clip(0, columns - 1), (rows, columns)


def _small(pixels: np.ndarray) -> np.ndarray:
    """Reduce native pixels to the colors that points read, float32 [h,w,3] in 0..1."""
    return blurred(shrunk(pixels, Sizes.of(pixels).light)[..., :3].astype(np.float32) / 255, _GRAIN_PIXELS).clip(0, 1)


def _to_lab(small: np.ndarray) -> np.ndarray:
    return cv2.cvtColor(small, cv2.COLOR_RGB2Lab)
