"""Bodies in the wind. A bloom or a lantern turns about its hold and keeps its shape; waves run through cloth."""

import cmath
import math
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.animation.cinemagraph.bodies import Body, away_from_pole
from vidgen.animation.cinemagraph.cutouts import CutOut, add_over
from vidgen.animation.cinemagraph.grids import coordinates, extent, grid_size, sampled
from vidgen.animation.cinemagraph.oscillation import Oscillation, random_amplitudes, random_phase, traveling
from vidgen.animation.cinemagraph.regions import RegionKind
from vidgen.animation.cinemagraph.wind import Wind, agitation
from vidgen.animation.images import resize_mask

_PEAK = 3
"""Of a swing, over its root mean square."""
_NOD = 0.5
"""How far a bloom on a long stem moves along it, over how far it swings: it also bows toward the camera."""
_NOD_PERIODS = 0.6
"""The period of that, over the period of its swing."""

_CELLS = 120
_MAX_LENGTH_EXTENTS = 0.35
"""Longer cloth swings no farther than cloth of this length."""
_HELD_SHARE = 0.05
"""Of its length, next to its pole or line, which does not move."""
_IRREGULARITY = 0.3
"""By which the amplitude of a wave varies over the cloth."""
_WAVE_SLANT = 0.35
"""Folds run down from a top corner."""
_SHORTENING = 0.3
"""Motion along the cloth, over that across it."""


class _Material(NamedTuple):
    """How cloth sways. Amplitudes are those of its tip, in its lengths.

    Attributes:
        lean: the root mean square of its swing as a whole.
        waves: for each period in frames, the amplitude and the number of waves along its length.
        stiffness: the power of the distance from its hold by which the motion grows.
        shading: the change of brightness between the two sides of a fold.
    """

    lean: float
    waves: dict[float, tuple[float, float]]
    stiffness: float
    shading: float

    @property
    def reach(self) -> float:
        """The farthest that its tip gets."""
        return _PEAK * self.lean + 2 * sum(amplitude for amplitude, _ in self.waves.values())


_FLAG = _Material(lean=0.025, waves={24: (0.05, 0.9), 14: (0.028, 1.6), 9: (0.01, 2.6)}, stiffness=1, shading=0.12)
_HANGING = _Material(lean=0.035, waves={36: (0.016, 0.6), 24: (0.008, 1.2)}, stiffness=1.3, shading=0.05)
_UP = np.array([0.0, -1.0])


def is_cloth(body: Body) -> bool:
    """Whether it is `Waving`, rather than `Swinging`."""
    return body.kind in (RegionKind.CLOTH, RegionKind.DRAPE)


def reach_pixels(body: Body, size: tuple[int, ...]) -> float:
    """The farthest that a part of a body moves in a breeze, in a photo of (height, width)."""
    if not is_cloth(body):
        return _PEAK * body.radians * body.length
    material = _FLAG if body.kind == RegionKind.CLOTH else _HANGING
    return material.reach * min(max(body.area.mask.shape), _MAX_LENGTH_EXTENTS * extent(size))


class Swinging:
    """A rigid body. Its place z = x + iy goes to hold + exp(i angle) (z - hold) + nod.

    Attributes:
        way: how far a swing of 1 takes its middle.
        pull: a swing that is added to that of the wind.
    """

    def __init__(self, photo: np.ndarray, body: Body, cut_out: CutOut, wind: Wind, strength: float) -> None:
        self.body = body
        self._window = cut_out.window
        self._doubled = cut_out.doubled()
        outward = cmath.rect(1, cmath.phase(body.middle - body.hold))
        downwind = wind.direction * math.copysign(1, -outward.imag)
        self._radians = downwind * strength * body.radians
        self._nod = outward * _NOD * self._radians * body.length * body.stem_share * (body.kind == RegionKind.PLANT)
        self._swings = wind.swings(body.middle.real / extent(photo.shape), body.period_frames * np.array([1, _NOD_PERIODS]))
        self.way = 1j * self._radians * (body.middle - body.hold)
        self.pull = 0.0

    def pose(self, time: float) -> tuple[complex, complex]:
        """(turn, shift) at a share of the loop, which take the place z to turn * z + shift."""
        swing, nod = self._swings.at(time).tolist()
        turn = cmath.rect(1, self._radians * (swing + self.pull))
        return turn, self.body.hold * (1 - turn) + self._nod * nod

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Put it where it is at a share of the loop."""
        turn, shift = self.pose(time)
        part = frame[self._window]
        corner = complex(self._window[1].start, self._window[0].start)
        # From a pixel of the window back to one of the doubled cut-out.
        factor = 2 / turn
        offset = 2 * ((corner - shift) / turn - corner) + (0.5 + 0.5j)
        matrix = np.array([[factor.real, -factor.imag, offset.real], [factor.imag, factor.real, offset.imag]])
        flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
        add_over(part, cv2.warpAffine(self._doubled, matrix, part.shape[1::-1], flags=flags, borderMode=cv2.BORDER_REFLECT))


class Waving:
    """Cloth that flies from a pole, or else hangs from its top.

    At the share s of the way from there to its tip, it moves sideways by s^stiffness * (lean + waves). It has the
    attributes of `Swinging`.
    """

    def __init__(self, photo: np.ndarray, body: Body, cut_out: CutOut, wind: Wind, strength: float) -> None:
        outward = away_from_pole(photo, body.area.in_frame(photo.shape)) if body.kind == RegionKind.CLOTH else None
        material = _HANGING if outward is None else _FLAG
        outward = -_UP if outward is None else outward
        # A gust lifts a flag, and pushes other things downwind.
        sideways = np.array([outward[1], -outward[0]])
        sideways *= np.sign(sideways @ (_UP if material is _FLAG else (wind.direction, 0)))
        from_hold = (np.argwhere(body.area.mask)[:, ::-1] + body.area.box[:2]) @ outward
        length = float(np.ptp(from_hold)) + 1
        pixels = strength * min(length, _MAX_LENGTH_EXTENTS * extent(photo.shape))

        self._window = rows, columns = cut_out.window
        self._doubled = cut_out.doubled()
        self._places = coordinates(cut_out.rgba.shape)
        grid = grid_size(cut_out.rgba.shape, _CELLS)
        places = resize_mask(self._places, grid) + np.array([columns.start, rows.start])
        share = np.interp((places @ outward - from_hold.min()) / length, (_HELD_SHARE, 1), (0, 1))
        self._at_rest = cut_out.rgba
        self._is_held = (resize_mask(share, self._places.shape[:2]) == 0).view(np.uint8)

        freedom = share**material.stiffness
        folds = share - _WAVE_SLANT * (places @ sideways) / length
        waves = {}
        for period, (amplitude, count) in material.waves.items():
            irregular = 1 + _IRREGULARITY * random_amplitudes(grid, extent(grid) / 2, wind.random)
            wave = traveling(count * folds) * irregular * random_phase(wind.random) * freedom
            offsets = amplitude * pixels * wave[..., None] * (sideways + 1j * _SHORTENING * outward)
            slope = 1j * wave * material.shading * min(1, strength) / math.sqrt(len(material.waves))
            waves[period] = np.dstack([offsets, slope])
        self._waves = Oscillation(waves, wind.num_frames)
        self._lean = (material.lean * pixels * freedom[..., None] * sideways).astype(np.float32)
        x_extents = body.middle.real / extent(photo.shape)
        self._gust = wind.gusts(np.array(x_extents))
        self._swing = wind.swings(x_extents, np.array([body.period_frames]))
        self.body = body
        self.way = complex(*sideways) * material.lean * pixels / 2**material.stiffness
        self.pull = 0.0

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Put it where it is at a share of the loop."""
        state = self._waves.at(time) * agitation(self._gust.at(time))
        state[..., :2] += self._lean * (self._swing.at(time) + self.pull)
        state = resize_mask(state, self._places.shape[:2])
        moved = sampled(self._doubled, 2 * (self._places - state[..., :2]) + 0.5)
        moved[..., :3] = np.rint(moved[..., :3] * (1 + state[..., 2:])).clip(0, 255)
        cv2.copyTo(self._at_rest, self._is_held, moved)  # sampling would soften the pole
        add_over(frame[self._window], moved)
