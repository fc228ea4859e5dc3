"""Other frames as sources for a hole: which of them show it, how much each counts, and their blend.

Completed flow is chained to the nearest frames that show each place, and colors are sampled once, from there (Xu et al., "Deep
Flow-Guided Video Inpainting", CVPR 2019). A view is judged by its mismatch m, the difference from the frame around the hole:

    weight = alpha / ((noise + m)^4 * distance in frames)

If the camera stands, far frames fit as well as near ones, so those are preferred in which the objects are far from the place.
"""

import functools
import itertools
import math
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import blurred, distance_to, feathered, grown
from vidgen.media.imaging.motion import stays_inside, warp
from vidgen.models.scene.camera import FLOW_SPILL_CELLS, stride_at
from vidgen.models.scene.changes import CLEAR_CELLS
from vidgen.models.scene.compositing import exposure_gain, length, over, resized
from vidgen.models.scene.foreground import Foreground
from vidgen.models.scene.store import CACHED_FRAMES, REACH_FRAMES, Scene, spread
from vidgen.system import progress

_NUM_VIEWS = 3
"""Frames on either side that are mixed in each place. The very nearest may still hold a trace of the object."""
_NUM_DISTANT_FRAMES = 5
_DENSE_TRIPOD_FRAMES = 8
"""If the camera stands, dense flow only serves for what passes behind the hole. Further on it would just drift."""
_MAX_MOVING_SHARE = 0.5
"""If more of the background does not follow the homography into a distant frame, the camera has left its place."""
_MAX_FOREGROUND = 0.1
"""Share of a sample that may come from the foreground."""
_NOISE_LEVELS = 4.0
"""By how much well registered frames differ anyway."""
_MAX_MISMATCH_LEVELS = 120.0
"""A frame that differs this much around a hole shows something else there. It begins to fade at half of that."""
_MISMATCH_CONFIDENCE = 0.1
"""Of one cell's difference. It is low, so that the mismatch is smooth."""
_LIGHT_LEVELS = 60.0
"""Smaller differences are taken for light, and are evened out."""
_MOVER_WEIGHT = 0.03
"""Of what moves by itself, such as an unlabeled passer-by: it is used only if nothing else shows the place."""
_MIN_CLEARANCE = 0.25
"""Keeps a weight above 0, for places that no frame shows from further away."""
_FULL_ALPHA = 0.5
"""The sum of alphas from which views cover a cell."""
_NEGLIGIBLE_SHARE = 0.01
"""Of the sum of weights. A view with less is not sampled."""
_TILES_AT_ONCE = 8192
"""Bounds the memory, and keeps within the 32,767 rows that OpenCV samples."""


class Link(NamedTuple):
    """Another frame, and the flow into it on the grid. If the camera stands, that does not get worse with distance."""

    frame: int
    flow: np.ndarray
    stands: bool = False

    @property
    def inside(self) -> np.ndarray:
        """The cells that lie within that frame."""
        return stays_inside(self.flow, 0.5)


@dataclass(frozen=True)
class View:
    """Another frame as a source for a hole. All but its pixels are on the grid.

    Attributes:
        alpha, weight: how far it shows each cell, and how much it counts there among other views.
        gain, offset: its colors are multiplied by the first, [3], and raised by the second, to meet those around the hole.
    """

    pixels: Callable[[], np.ndarray]
    flow: np.ndarray
    alpha: np.ndarray
    weight: np.ndarray
    gain: np.ndarray
    offset: np.ndarray


class Views:
    """Finds the views of holes, bool [h,w], in the frames of a scene."""

    def __init__(self, scene: Scene, foreground: Foreground) -> None:
        self._scene = scene
        self._foreground = foreground
        self._motion = foreground.motion
        self._flows = functools.lru_cache(CACHED_FRAMES)(functools.partial(self._motion.completed_flow, holes=foreground.cells))
        self._movers = functools.lru_cache(2 * REACH_FRAMES)(self._find_movers)

    def prepare(self, index: int) -> None:
        """Estimate the flow around the first frame that is asked for, which takes long enough to show progress."""
        if self._flows.cache_info().currsize:
            return
        near = range(max(0, index - REACH_FRAMES // 2), min(self._scene.num_frames - 1, index + REACH_FRAMES // 2))
        for other in progress.follow(near, "finding the background", len(near)):
            if self._motion.registration(other, other + 1):
                self._flows(other)

    def near(self, index: int, hole: np.ndarray) -> Iterator[View]:
        """From before and after. Homographies are not misled by what moves, and dense flow has parallax: the better one counts."""
        last = self._scene.num_frames - 1
        for direction, chain in itertools.product((-1, 1), (self._homography_chain, self._dense_chain)):
            # Strides count from frame 0, so that consecutive plates take the same frames.
            links = (
                link
                for link in chain(index, direction)
                if link.frame % stride_at(abs(link.frame - index)) == 0 or link.frame == last
            )
            yield from self._first_views(index, hole, links)

    def distant(self, index: int, hole: np.ndarray) -> Iterator[View]:
        """From all over the clip, if the camera stays in place; on a tripod also from frames that show the hole only briefly."""
        others = [other for other in spread(self._scene.num_frames, _NUM_DISTANT_FRAMES) if abs(other - index) > REACH_FRAMES]
        links = [self.link(index, other) for other in others]
        if self._motion.tripod.rests(index):
            barest = Counter(self._foreground.barest_frames[hole].tolist()).most_common(_NUM_DISTANT_FRAMES)
            links += [self._standing_link(index, other) for other, _ in barest if other not in (-1, index)]
        return self._first_views(index, hole, filter(None, links))

    def of_plate(self, index: int, hole: np.ndarray, link: Link, plate: np.ndarray) -> View:
        """From the finished plate of another frame."""
        return self._judged(index, link, lambda: plate, resized(plate, self._scene.grid), link.inside, wanted=hole)

    def link(self, index: int, other: int) -> Link | None:
        """Into another frame: by chained flow within reach, and else directly. None after a cut, or if the camera has left."""
        if other >= self._scene.num_frames:
            return None
        if direct := self._standing_link(index, other):
            return direct
        if abs(other - index) <= REACH_FRAMES:
            chain = self._dense_chain(index, 1 if other > index else -1)
            return next((link for link in chain if link.frame == other), None)
        found = self._motion.registration(index, other)
        if found and found.moving[~self._foreground.objects(index)].mean() < _MAX_MOVING_SHARE:
            return Link(other, self._motion.flow_of(found.around))
        return None

    def _standing_link(self, index: int, other: int) -> Link | None:
        direct = self._motion.tripod.between(index, other)
        return None if direct is None else Link(other, self._motion.flow_of(direct), stands=True)

    def _homography_chain(self, index: int, direction: int) -> Iterator[Link]:
        for neighbor in self._motion.shot(index, direction):
            yield Link(neighbor.frame, self._motion.flow_of(neighbor.around), neighbor.stands)

    def _dense_chain(self, index: int, direction: int) -> Iterator[Link]:
        flow = np.zeros((*self._scene.grid, 2), np.float32)
        for neighbor in self._motion.shot(index, direction):
            if neighbor.stands and abs(neighbor.frame - index) > _DENSE_TRIPOD_FRAMES:
                return
            step = self._flows(neighbor.frame - 1).forward if direction > 0 else self._flows(neighbor.frame).backward
            flow = flow + warp(step, flow)
            yield Link(neighbor.frame, flow, neighbor.stands)

    def _first_views(self, index: int, hole: np.ndarray, links: Iterable[Link]) -> Iterator[View]:
        """Views of the first few frames that show each cell of a hole."""
        wanted = hole * np.float32(_NUM_VIEWS)
        for link in links:
            inside = link.inside
            if not wanted[inside].any():
                return
            covered = warp(self._foreground.cells(link.frame).astype(np.float32), link.flow)
            shown = inside & (covered < _MAX_FOREGROUND)
            if wanted[shown].any():
                pixels = functools.partial(self._scene.neighbor, link.frame)
                view = self._judged(index, link, pixels, self._scene.coarse(link.frame), shown, wanted)
                trust = self._clearance(link) if link.stands else 1
                wanted = wanted - trust * view.alpha
                yield replace(view, weight=trust * view.weight)

    def _clearance(self, link: Link) -> np.ndarray:
        """1 where another frame is clear of the foreground, and next to nothing where faint shade and glare may remain."""
        distance = warp(distance_to(self._foreground.cells(link.frame)), link.flow)
        return (distance / CLEAR_CELLS).clip(_MIN_CLEARANCE, 1) ** 4

    def _judged(
        self, index: int, link: Link, pixels: Callable[[], np.ndarray], coarse: np.ndarray, shown: np.ndarray, wanted: np.ndarray
    ) -> View:
        """Judge another image, given at full size and on the grid, by how it differs around the hole.

        Args:
            shown: the cells whose background it has.
            wanted: the alpha that each cell still needs.
        """
        own = self._scene.coarse(index)
        colors = warp(coarse, link.flow)
        compared = shown & ~self._foreground.cells(index)
        gain = exposure_gain(own, colors, compared)
        difference = own - cv2.transform(colors, np.diag(gain))
        error = length(difference)
        mismatch = interpolated(error, compared * _MISMATCH_CONFIDENCE)
        offset = interpolated(difference, compared / (1 + (error / _LIGHT_LEVELS) ** 2))

        likeness = (2 - 2 * mismatch / _MAX_MISMATCH_LEVELS).clip(0, 1)
        alpha = np.minimum((1 - feathered(~shown, 1)) * likeness, wanted)
        weight = alpha / (_NOISE_LEVELS + mismatch) ** 4 / abs(link.frame - index)
        weight *= np.maximum(1 - warp(self._movers(link.frame), link.flow), _MOVER_WEIGHT)
        return View(pixels, link.flow, alpha, weight, gain, offset)

    def _find_movers(self, index: int) -> np.ndarray:
        """Where something moves that is not known as foreground, float32 [h,w] in 0..1."""
        known = grown(self._foreground.cells(index), FLOW_SPILL_CELLS)
        return blurred(grown(self._motion.moving(index) & ~known, FLOW_SPILL_CELLS), 1)


def coverage(views: Sequence[View], hole: np.ndarray) -> np.ndarray:
    """How far some views together show each cell of a hole, 0..1."""
    total = sum((view.alpha for view in views), np.zeros(hole.shape, np.float32))
    return np.minimum(total / _FULL_ALPHA, 1) * hole


def blended(frame: np.ndarray, views: Sequence[View], hole: np.ndarray) -> np.ndarray:
    """A frame with the weighted mean of some views over its hole, at full size.

    A view mostly shows a thin band along the object's outline. So it is sampled tile by tile, only where it counts.
    """
    result = frame.copy()
    # However many views there are, the one with most weight is not negligible.
    negligible = sum(view.weight for view in views) / max(1 / _NEGLIGIBLE_SHARE, 2 * len(views))
    counted = [_tiles_at(hole & (view.weight > negligible)) for view in views]
    covered = coverage(views, hole)
    shown = np.argwhere(_tiles_at(covered > 0))
    for start in range(0, len(shown), _TILES_AT_ONCE):
        rows, columns = shown[start : start + _TILES_AT_ONCE].T
        pixels = _pixels_of(rows, columns, hole.shape, frame.shape)
        places = cv2.transform(pixels.astype(np.float32), _between_grids(frame.shape, hole.shape))
        own = frame[pixels[..., 1], pixels[..., 0]]
        mean, total = own.copy(), np.zeros(own.shape[:2], np.float32)
        for view, tiles in zip(views, counted, strict=True):
            if len(chosen := np.flatnonzero(tiles[rows, columns])):
                colors, weight = _sampled(view, places[chosen])
                total[chosen] += weight
                mean[chosen] = over(mean[chosen], colors, weight / np.maximum(total[chosen], 1e-30))  # a running mean
        result[pixels[..., 1], pixels[..., 0]] = over(own, mean, _at(covered, places))
    return result


def _tiles_at(cells: np.ndarray) -> np.ndarray:
    """The tiles into which some cells are interpolated, bool [h+1,w+1]. A tile lies between the centers of four cells."""
    padded = np.pad(cells, 1)
    return np.asarray(padded[:-1, :-1] | padded[:-1, 1:] | padded[1:, :-1] | padded[1:, 1:])


def _pixels_of(rows: np.ndarray, columns: np.ndarray, grid: tuple[int, ...], size: tuple[int, ...]) -> np.ndarray:
    """The (x, y) of the pixels in N tiles, int [N,P,2]. Tiles with fewer than P pixels repeat some."""

    def along(tiles: np.ndarray, num_cells: int, length: int) -> np.ndarray:
        side = length / num_cells
        first, stop = (np.ceil((tiles[:, None] + edge) * side - 0.5).astype(int) for edge in (-0.5, 0.5))
        return np.minimum(first + np.arange(math.ceil(side)), stop - 1).clip(0, length - 1)

    x, y = along(columns, grid[1], size[1]), along(rows, grid[0], size[0])
    return np.dstack([np.tile(x, y.shape[1]), y.repeat(x.shape[1], axis=1)])


def _between_grids(size: tuple[int, ...], other: tuple[int, ...]) -> np.ndarray:
    """The affine map [2,3] of (x, y) in an image of one (height, width) to the same place at another."""
    scale = np.divide(other[:2], size[:2])[::-1]
    return np.column_stack([np.diag(scale), (scale - 1) / 2])


def _sampled(view: View, places: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """The colors and the weight of a view at some (x, y) of the grid, float32 [N,P,2]."""
    image = view.pixels()
    sources = cv2.transform(places + _at(view.flow, places), _between_grids(view.weight.shape, image.shape))
    colors = cv2.transform(_at(image, sources, cv2.INTER_CUBIC), np.diag(view.gain))
    return cv2.add(colors, _at(view.offset, places), dtype=cv2.CV_8U), _at(view.weight, places)


def _at(image: np.ndarray, places: np.ndarray, interpolation: int = cv2.INTER_LINEAR) -> np.ndarray:
    return cv2.remap(image, places, None, interpolation, borderMode=cv2.BORDER_REPLICATE)
