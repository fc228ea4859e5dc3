"""One wind for the whole photo, and the foliage that sways in it.

Foliage is too fine to cut out. It is warped in its place, together with the sky, water or blur right around it, which stretches
into what it uncovers. The warp is 0 on everything still, and grows with the distance from it, so trunks and walls hold it.
"""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.areas import box_of
from vidgen.imaging.masks import distance_to, feathered, grown
from vidgen.single_image.cinemagraph.grids import coordinates, extent, grid_size, sampled_sharply, smoothed, touched_cells
from vidgen.single_image.cinemagraph.oscillation import Oscillation, random_amplitudes, random_phase, traveling
from vidgen.single_image.cinemagraph.regions import RegionKind
from vidgen.single_image.images import resize_mask

_GUSTS = {72: 0.75, 36: 0.4, 24: 0.15}
"""Amplitude by period in frames. It falls with frequency, as in the spectrum of turbulence."""
_GUST_EXTENTS_PER_FRAME = 0.035
"""How fast a gust crosses the photo."""
_LULL = 0.4
"""Of the mean agitation, which remains between gusts."""

_CELLS = 240
_HELD_EXTENTS = 0.12
"""Branches reach about two thirds of their full swing at this distance from what holds them."""
_LEAF_HELD_EXTENTS = 0.015
_YIELD_EXTENTS = 0.04
"""So far, sky and water go along with foliage."""
_LEAN_EXTENTS = 0.009
"""How far a gust pushes a free branch."""
_SWING_EXTENTS, _BRANCH_EXTENTS, _BRANCH_PERIODS = 0.003, 0.13, (36, 24)
"""A branch's own swing: its amplitude, the size of what swings together, and its periods in frames."""
_FLUTTER_EXTENTS, _LEAF_EXTENTS, _LEAF_PERIODS = 0.0005, 0.018, (14, 10, 8)
"""The same for leaves."""
_SWING_AXES = np.array([1, 0.45])
"""Branches swing more along the wind than up and down."""


class Wind:
    """Gusts that cross the photo.

    Attributes:
        direction: 1 to the right, -1 to the left.
        strength: 1 for a breeze.
    """

    def __init__(self, direction: int, strength: float, num_frames: int, random: np.random.Generator) -> None:
        self.direction = direction
        self.strength = strength
        self.num_frames = num_frames
        self._gusts = {period: amplitude * random_phase(random) for period, amplitude in _GUSTS.items()}

    def gusts(self, x_extents: np.ndarray) -> Oscillation:
        """The wind's deviation from its mean at these distances from the left edge, about -1..1."""
        delay_frames = self.direction * x_extents / _GUST_EXTENTS_PER_FRAME
        return Oscillation(
            {period: gust * traveling(delay_frames / period) for period, gust in self._gusts.items()}, self.num_frames
        )


def agitation(gust: np.ndarray) -> np.ndarray:
    """How strongly things shake in a gust; 1 in the mean."""
    return 1 + (1 - _LULL) * np.tanh(gust)


class Foliage:
    """Trees, grass and flowers: displacement = freedom * (lean * gust + agitation * swing) + agitation * flutter."""

    def __init__(self, regions: np.ndarray, wind: Wind, random: np.random.Generator) -> None:
        pixels_per_extent = extent(regions.shape)
        grid = grid_size(regions.shape, _CELLS)
        cells_per_extent = extent(grid)
        is_foliage = regions == RegionKind.FOLIAGE
        is_held = np.isin(regions, (RegionKind.STILL, RegionKind.CLOTH, RegionKind.PLANT, RegionKind.LIGHT))
        reach = feathered(touched_cells(is_foliage, grid), _YIELD_EXTENTS * cells_per_extent)
        held_cells = touched_cells(is_held, grid)
        branches = _freedom(held_cells, _HELD_EXTENTS) * reach * wind.strength * pixels_per_extent
        leaves = _freedom(held_cells, _LEAF_HELD_EXTENTS) * reach**4 * wind.strength * pixels_per_extent

        def modes(periods: tuple[int, ...], size_extents: float, pixels: np.ndarray) -> dict[float, np.ndarray]:
            def noise() -> np.ndarray:
                return random_amplitudes(grid, size_extents * cells_per_extent, random) * pixels

            return {period: np.dstack([noise(), noise()]) * _SWING_AXES for period in periods}

        swing = modes(_BRANCH_PERIODS, _BRANCH_EXTENTS, _SWING_EXTENTS * branches)
        flutter = modes(_LEAF_PERIODS, _LEAF_EXTENTS, _FLUTTER_EXTENTS * leaves)
        self._shaking = Oscillation(swing | flutter, wind.num_frames)
        self._lean = wind.direction * _LEAN_EXTENTS * branches
        self._gusts = wind.gusts(np.arange(grid[1]) / cells_per_extent)
        self._size = regions.shape[0], regions.shape[1]
        moves = (resize_mask(reach, self._size) > 0) & ~is_held
        self._box = box_of(grown(moves, _YIELD_EXTENTS * pixels_per_extent)) or np.s_[:, :]
        self._moves = moves[self._box].astype(np.uint8)
        self._places = coordinates(self._moves.shape)

    def displacement(self, time: float) -> np.ndarray:
        """Pixels to the right and down at a share of the loop, [h,w,2] on a coarse grid."""
        gust = self._gusts.at(time)
        offsets = self._shaking.at(time) * agitation(gust)[:, None]
        offsets[..., 0] += self._lean * gust
        return offsets

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Warp the frame."""
        places = self._places - resize_mask(self.displacement(time), self._size)[self._box]
        cv2.copyTo(sampled_sharply(frame[self._box], places), self._moves, frame[self._box])


def _freedom(is_held: np.ndarray, reach_extents: float) -> np.ndarray:
    """1 - exp(-distance / reach) from what is held, [h,w]. Plants that leave the photo at the bottom are rooted just below it."""
    cells_per_extent = extent(is_held.shape)
    above_roots = np.arange(len(is_held), 0, -1, dtype=np.float32)[:, None] + _YIELD_EXTENTS * cells_per_extent
    distance = np.minimum(distance_to(is_held), above_roots) / cells_per_extent
    return smoothed(1 - np.exp(-distance / reach_extents), _LEAF_HELD_EXTENTS / 2) * (distance / _LEAF_HELD_EXTENTS).clip(max=1)
