"""Flags, hanging cloth and single plants: cut-outs that are held along one side, and sway before a filled background."""

from __future__ import annotations

import math
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.imaging.areas import box_of
from vidgen.imaging.masks import grown
from vidgen.single_image.cinemagraph.cutouts import lay_over, matted, plate_behind
from vidgen.single_image.cinemagraph.grids import coordinates, extent, grid_size, sampled_sharply
from vidgen.single_image.cinemagraph.oscillation import Oscillation, random_amplitudes, random_phase, traveling
from vidgen.single_image.cinemagraph.rigid import straight_edges
from vidgen.single_image.cinemagraph.wind import Wind, agitation
from vidgen.single_image.images import resize_mask

_CELLS = 120
_MAX_LENGTH_EXTENTS = 0.35
"""Longer things swing no farther than one of this length."""
_POLE_SHARE = 0.5
"""Of a cloth's size: the least length of a straight edge that holds it."""
_MAX_GAP_SHARE = 2
"""Of its size: how far from the cloth that edge may end."""
_TOUCH_SHARE = 0.15
"""Of its size: how far the line of that edge may miss its side."""
_POLE_SLANT = 0.7
"""A pole is at most 45 degrees from upright; this is the sine."""
_HELD_SHARE = 0.075
"""Of its length, next to its hold, in which the photo stays as it is: the fill would erase the pole there."""
_IRREGULARITY = 0.3
"""By which the amplitude of a wave varies over the cloth."""
_WAVE_SLANT = 0.35
"""The folds of a flag run down from its top corner."""
_SHORTENING = 0.3
"""Motion along the cloth, over that across it."""


class _Material(NamedTuple):
    """How something sways. Amplitudes are those of its tip, in its lengths.

    Attributes:
        lean: in a gust.
        waves: for each period in frames, the amplitude and the number of waves along its length.
        stiffness: the power of the distance from its hold by which the motion grows; 2 is about a clamped beam.
        shading: the change of brightness between the two sides of a fold.
    """

    lean: float
    waves: dict[float, tuple[float, float]]
    stiffness: float
    shading: float


_FLAG = _Material(lean=0.04, waves={24: (0.05, 0.9), 14: (0.028, 1.6), 9: (0.01, 2.6)}, stiffness=1, shading=0.12)
_HANGING = _Material(lean=0.04, waves={36: (0.02, 0.6), 24: (0.01, 1.2)}, stiffness=1.5, shading=0.05)
_STEM = _Material(lean=0.035, waves={36: (0.015, 0.1), 18: (0.004, 0.3)}, stiffness=2, shading=0)
UP, DOWN = np.array([0.0, -1.0]), np.array([0.0, 1.0])


def away_from_pole(photo: np.ndarray, cloth: np.ndarray) -> np.ndarray | None:
    """The unit vector (x, y) from a pole into a cloth, bool [H,W]; None without a pole.

    A pole is the longest upright straight edge that leads to the cloth from outside it, and has all of it on one side.
    """
    points = np.argwhere(cloth)[:, ::-1]
    size = math.sqrt(len(points))
    best_length = _POLE_SHARE * size
    best = None
    for start, end in straight_edges(photo, best_length):
        length = float(np.linalg.norm(end - start))
        along = (end - start) / length
        normal = np.array([along[1], -along[0]])
        normal *= np.sign((points.mean(0) - start) @ normal)
        touches = abs(((points - start) @ normal).min()) < _TOUCH_SHARE * size
        ends_along = (points - start) @ along
        gap = max(ends_along.min() - length, -ends_along.max())
        outside = max(ends_along.min(), 0) + max(length - ends_along.max(), 0)
        if touches and abs(along[0]) < _POLE_SLANT and gap < _MAX_GAP_SHARE * size and min(outside, length) > best_length:
            best_length = min(outside, length)
            best = normal
    return best


class Swaying:
    """One cut-out. At the share s of the way from its hold to its tip, it moves sideways by s^stiffness * (lean + waves).

    Args:
        is_plant: whether it is rooted at its bottom; cloth flies from a pole, or else hangs from its top.
    """

    def __init__(self, photo: np.ndarray, mask: np.ndarray, wind: Wind, random: np.random.Generator, *, is_plant: bool) -> None:
        outward = UP if is_plant else away_from_pole(photo, mask)
        material = _STEM if is_plant else _HANGING if outward is None else _FLAG
        outward = DOWN if outward is None else outward
        # A gust lifts a flag, and pushes other things downwind.
        sideways = np.array([outward[1], -outward[0]])
        sideways *= np.sign(sideways @ (UP if material is _FLAG else (wind.direction, 0)))
        from_hold = np.argwhere(mask)[:, ::-1] @ outward
        length = float(np.ptp(from_hold)) + 1
        pixels = wind.strength * min(length, _MAX_LENGTH_EXTENTS * extent(mask.shape))
        reach = 1 + 2 * pixels * (material.lean + sum(amplitude for amplitude, _ in material.waves.values()))

        self._box = box = box_of(grown(mask, reach)) or np.s_[:, :]
        plate = plate_behind(photo, mask)
        self._cut_out = matted(photo, plate, mask)[box].copy()
        self._places = coordinates(self._cut_out.shape)
        grid = grid_size(self._cut_out.shape, _CELLS)
        places = resize_mask(coordinates(mask.shape)[box], grid)
        share = ((places @ outward - from_hold.min()) / length).clip(0, 1)
        is_free = resize_mask(share.astype(np.float32), self._cut_out.shape[:2]) > _HELD_SHARE
        self._uncovering = cv2.subtract(plate[box], photo[box], dtype=cv2.CV_16S) * is_free[..., None]
        self._cut_out[..., 3] *= is_free

        freedom = share**material.stiffness
        folds = share - _WAVE_SLANT * (places @ sideways) / length * (material is _FLAG)
        waves = {}
        for period, (amplitude, count) in material.waves.items():
            irregular = 1 + _IRREGULARITY * random_amplitudes(grid, extent(grid) / 2, random)
            wave = traveling(count * folds) * irregular * random_phase(random) * freedom
            offsets = amplitude * pixels * wave[..., None] * (sideways + 1j * _SHORTENING * outward)
            slope = 1j * wave * material.shading * min(1, wind.strength) / math.sqrt(len(material.waves))
            waves[period] = np.dstack([offsets, slope])
        self._waves = Oscillation(waves, wind.num_frames)
        self._lean = (material.lean * pixels * freedom[..., None] * sideways).astype(np.float32)
        self._gust = wind.gusts(places[..., 0].mean() / extent(mask.shape))

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Take it out of the frame, and put it back where it is at a share of the loop."""
        gust = self._gust.at(time)
        state = self._waves.at(time) * agitation(gust)
        state[..., :2] += self._lean * gust
        state = resize_mask(state, self._places.shape[:2])
        moved = sampled_sharply(self._cut_out, self._places - state[..., :2], cv2.BORDER_REPLICATE)
        moved[..., :3] = (moved[..., :3] * (1 + state[..., 2:])).clip(0, 255)
        frame[self._box] = cv2.add(frame[self._box], self._uncovering, dtype=cv2.CV_8U)
        lay_over(frame[self._box], moved)
