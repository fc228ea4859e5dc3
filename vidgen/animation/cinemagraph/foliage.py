"""Foliage that is too fine to cut out, and is warped in its place.

The sky or water right around it stretches into what it uncovers. The warp is 0 on everything still, and grows with the distance
from it, so trunks and walls hold it.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import coordinates, doubled, extent, grid_size, odd_side, sampled, smoothed, touched_cells
from vidgen.animation.cinemagraph.oscillation import Oscillation, random_amplitudes
from vidgen.animation.cinemagraph.regions import BODIES, RegionKind, resize_regions
from vidgen.animation.cinemagraph.swaying import Swinging
from vidgen.animation.cinemagraph.wind import Wind, agitation
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.masks import distance_to, feathered, grown, nearest_filled

_CELLS = 200
_HELD_EXTENTS = 0.1
"""Branches reach about two thirds of their full swing at this distance from what holds them."""
_LEAF_HELD_EXTENTS = 0.015
_YIELD_EXTENTS = 0.03
"""So far, sky and water go along with foliage."""
_LEAN_EXTENTS = 0.006
"""How far a gust pushes a free branch."""

_CLUMP_EXTENTS = 0.12
_CLUMP_EDGE_EXTENTS = 0.014
"""The size of what swings together, and the blur between two such clumps."""
_CLUMP_PERIOD_FRAMES = 30
_SWING_EXTENTS = 0.0034
_FLUTTER_EXTENTS = 0.0004
_LEAF_EXTENTS = 0.018
_LEAF_PERIODS = (14, 10, 8)
_SWING_AXES = np.array([1, 0.45], np.float32)
"""Branches swing more along the wind than up and down."""

_BLURRED_SHARE = 0.12
"""Of the motion in focus, which a blurred background keeps."""
_FOCUS_EXTENTS = 0.03
"""So far around a sharp edge, things count as sharp: the inside of a leaf is plain."""
_BACKDROP_SHARE = 0.4
_SUBJECT_AREA = 0.06
"""Foliage keeps that share of its motion behind bodies that cover this share of the photo."""
_MAX_DRAG_EXTENTS = 0.045
_DRAG_SIZES = 0.4
_STEM_WIDTH_SIZES = 0.25
"""In a body's sizes: how far it takes leaves along, and how far its stem may be from the straight way to its root."""


class Foliage:
    """Trees, grass and leaves: displacement = freedom * (lean * gust + swing of the clump) + agitation * flutter.

    Args:
        plate, regions: the photo and its regions, without the bodies.
        in_focus: 0..1 on any grid over the plate.
        plants: bodies that grow out of it.
    """

    def __init__(
        self, plate: np.ndarray, regions: np.ndarray, in_focus: np.ndarray, plants: Sequence[Swinging], wind: Wind, strength: float
    ) -> None:
        self._size = regions.shape[0], regions.shape[1]
        grid = grid_size(self._size, _CELLS)
        is_held = np.isin(regions, (RegionKind.STILL, RegionKind.LIGHT, RegionKind.LAMPS, RegionKind.CHEST, *BODIES))
        held_cells = touched_cells(is_held, grid)
        reach = feathered(touched_cells(regions == RegionKind.FOLIAGE, grid), _YIELD_EXTENTS * extent(grid))
        looseness = _freedom(held_cells, _LEAF_HELD_EXTENTS) * reach
        in_focus = resize_mask(in_focus, grid)
        self._stems = _Stems(plants, self._size, in_focus, looseness) if plants else None

        covered = sum(plant.body.area.num_pixels for plant in plants) / regions.size
        calm = float(np.interp(covered, (0, _SUBJECT_AREA), (1, _BACKDROP_SHARE)))
        pixels = strength * calm * extent(self._size) * np.maximum(_spread(in_focus, _FOCUS_EXTENTS), _BLURRED_SHARE)
        branches = _freedom(held_cells, _HELD_EXTENTS) * reach * pixels
        self._lean = wind.direction * _LEAN_EXTENTS * branches
        self._gusts = wind.gusts(np.arange(grid[1]) / extent(grid))
        self._flutter = _flutter(_FLUTTER_EXTENTS * looseness * reach**3 * pixels * in_focus, wind)
        self._clumps = clumps(resize_mask(plate, grid))
        self._swings = _swings(self._clumps, wind)
        self._swing_pixels = wind.direction * _SWING_EXTENTS * branches[..., None] * _SWING_AXES

        moves = (resize_mask(reach, self._size) > 0) & ~is_held
        self._box = box_of(grown(moves, _YIELD_EXTENTS * extent(self._size))) or np.s_[:, :]
        self._moves = moves[self._box].astype(np.uint8)
        self._places = 2 * coordinates(self._moves.shape) + 0.5
        is_alone = (regions[moves] == RegionKind.FOLIAGE).all()  # then no fluid has changed what is warped
        self._doubled = doubled(plate[self._box]) if is_alone else None

    def displacement(self, time: float) -> np.ndarray:
        """Pixels to the right and down at a share of the loop, [h,w,2] on a coarse grid."""
        gust = self._gusts.at(time)
        offsets = smoothed(self._swings.at(time).take(self._clumps, 0), _CLUMP_EDGE_EXTENTS) * self._swing_pixels
        offsets += self._flutter.at(time) * agitation(gust)[:, None]
        offsets[..., 0] += self._lean * gust
        return offsets if self._stems is None else self._stems.dragged(offsets, time)

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Warp the frame."""
        places = self._places - resize_mask(2 * self.displacement(time), self._size)[self._box]
        texture = doubled(frame[self._box]) if self._doubled is None else self._doubled
        cv2.copyTo(cv2.cvtColor(sampled(texture, places), cv2.COLOR_RGBA2RGB), self._moves, frame[self._box])


class _Stems:
    """What is attached to a body goes along with it: the way to its root, and whatever is in focus right beside it."""

    def __init__(self, plants: Sequence[Swinging], size: tuple[int, int], in_focus: np.ndarray, looseness: np.ndarray) -> None:
        self._plants = plants
        grid = in_focus.shape
        cell_pixels = extent(size) / extent(grid)
        self._places = ((coordinates(grid) + 0.5) @ (cell_pixels, 1j * cell_pixels)).astype(np.complex64)
        is_attached = _spread(in_focus, _LEAF_HELD_EXTENTS)
        pulls = []
        for body in (plant.body for plant in plants):
            body_pixels = body.area.num_pixels**0.5
            distance = cell_pixels * distance_to(resize_regions(body.area.in_frame(size).view(np.uint8), grid) > 0)
            drag_pixels = min(_DRAG_SIZES * body_pixels, _MAX_DRAG_EXTENTS * extent(size))
            beside = is_attached * np.exp(-((distance / drag_pixels) ** 2))
            to_root = (self._places - body.middle) / (body.hold - body.middle)
            off_stem = abs(to_root - to_root.real.clip(0, 1)) * abs(body.hold - body.middle)
            stem = np.exp(-((off_stem / (_STEM_WIDTH_SIZES * body_pixels)) ** 2)) * (1 - distance / body.length).clip(0)
            pulls.append(np.maximum(beside, stem))
        self._owners = np.argmax(pulls, 0)
        self._pull = (np.max(pulls, 0) * looseness).astype(np.float32)[..., None]

    def dragged(self, offsets: np.ndarray, time: float) -> np.ndarray:
        """The foliage's own displacement, [h,w,2], blended with that of the bodies."""
        turns, shifts = np.array([plant.pose(time) for plant in self._plants], np.complex64).T
        moves = (turns - 1).take(self._owners) * self._places + shifts.take(self._owners)
        return offsets + self._pull * (smoothed(moves[..., None].view(np.float32), _CLUMP_EDGE_EXTENTS) - offsets)


def clumps(photo: np.ndarray) -> np.ndarray:
    """Number the boughs and tufts of a small photo from 0, [h,w]. Each is a watershed basin around a bright place."""
    light = smoothed(cv2.cvtColor(photo, cv2.COLOR_RGB2GRAY), _CLUMP_EXTENTS / 6)
    _, seeds = cv2.connectedComponents((light == _dilated(light, _CLUMP_EXTENTS / 2)).view(np.uint8))
    soft = smoothed(photo, _LEAF_EXTENTS / 3).astype(np.uint8)
    basins = np.maximum(cv2.watershed(soft, seeds.copy()), seeds)
    return nearest_filled(basins, basins > 0) - 1


def _swings(numbers: np.ndarray, wind: Wind) -> Oscillation:
    """Of each clump, across and down, [N,2]; a larger one is slower."""
    areas = np.bincount(numbers.ravel()).clip(1)
    x_extents = np.bincount(numbers.ravel(), coordinates(numbers.shape)[..., 0].ravel()) / areas / extent(numbers.shape)
    periods = _CLUMP_PERIOD_FRAMES * (np.sqrt(areas / numbers.size) / _CLUMP_EXTENTS) ** 0.5
    return wind.swings(x_extents[:, None], np.column_stack([periods, periods]))


def _flutter(pixels: np.ndarray, wind: Wind) -> Oscillation:
    def noise() -> np.ndarray:
        return random_amplitudes(pixels.shape, _LEAF_EXTENTS * extent(pixels.shape), wind.random) * pixels

    return Oscillation({period: np.dstack([noise(), noise()]) * _SWING_AXES for period in _LEAF_PERIODS}, wind.num_frames)


def _dilated(values: np.ndarray, radius_extents: float) -> np.ndarray:
    side = odd_side(2 * radius_extents * extent(values.shape))
    return cv2.dilate(values, np.ones((side, side), np.uint8))


def _spread(values: np.ndarray, reach_extents: float) -> np.ndarray:
    """A smooth map that is about as high as the highest value near by."""
    return smoothed(_dilated(values, reach_extents), reach_extents)


def _freedom(is_held: np.ndarray, reach_extents: float) -> np.ndarray:
    """1 - exp(-distance / reach) from what is held, [h,w]. Plants that leave the photo at the bottom are rooted just below it."""
    cells_per_extent = extent(is_held.shape)
    above_roots = np.arange(len(is_held), 0, -1, dtype=np.float32)[:, None] + _YIELD_EXTENTS * cells_per_extent
    distance = np.minimum(distance_to(is_held), above_roots) / cells_per_extent
    return smoothed(1 - np.exp(-distance / reach_extents), _LEAF_HELD_EXTENTS / 2) * (distance / _LEAF_HELD_EXTENTS).clip(max=1)
