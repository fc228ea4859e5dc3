"""Floating things roll about their waterline and ride up and down, and their reflections follow.

No outline holds every rope of a boat, so it is not cut out. The frame is warped instead: rigidly on the boat, and less and less
around it. Sky and water take up that stretch over a long way, where nobody sees it. The shore does so close to the boat.

Source: Chuang et al., "Animating Pictures with Stochastic Motion Textures", SIGGRAPH 2005.
"""

import math

import cv2
import numpy as np

from vidgen.animation.cinemagraph.bodies import Body, waterline
from vidgen.animation.cinemagraph.grids import convex_hull, coordinates, extent, sampled_sharply, smoothstep, window_around
from vidgen.animation.cinemagraph.oscillation import Oscillation, random_phase
from vidgen.animation.cinemagraph.regions import OPEN_WATER, SKIES, RegionKind
from vidgen.animation.cinemagraph.wind import Wind
from vidgen.media.imaging.masks import distance_to, grown

_HEAVE = 0.3
"""A thing rises and drifts by this share of the way that rolling takes its far end."""
_SMALL_EXTENTS = 0.2
"""A shorter thing follows the short waves, and a longer one the swell."""
_SHORT_WAVES, _SWELL = {72.0: 0.5, 36.0: 0.9}, {72.0: 1.0, 36.0: 0.25}
"""These are amplitudes by their periods in frames."""
_YIELD_LENGTHS = 0.4
"""Sky and water go along with a thing up to this distance from it."""
_SHORE_WAYS = 6
"""The shore stands still from this multiple of the local motion on. With less, its roofs would be kinked."""
_CALM_BY_SHORE = ((0.1, 0.35), (1.0, 0.5))
"""The more of the surroundings of a thing are shore, the less it rocks, since the shore would show the warp."""
_ROPE_EXTENTS = 0.01
"""A still line of up to this half width is rigging, and not the shore."""
_MAX_STRENGTH = 3
_PULL_SHARE = 0.5


def _openness(body: Body, regions: np.ndarray) -> float:
    """Return the factor on the motion of a body, which is 1 if only sky and water are around it."""
    reach_pixels = 2 * _ROPE_EXTENTS * extent(regions.shape) + 1
    window = window_around(body.area.box, reach_pixels, regions.shape)
    own = body.area.in_frame(regions.shape)[window]
    around = regions[window][grown(own, reach_pixels) & ~own]
    num_shore = np.isin(around, (RegionKind.STILL, RegionKind.FOLIAGE)).sum()
    return float(np.interp(num_shore / max(1, around.size), *_CALM_BY_SHORE))


class Rocking:
    """One floating body. It has the attributes of `Swinging`, and places are x + iy in pixels."""

    def __init__(self, body: Body, regions: np.ndarray, wind: Wind, strength: float) -> None:
        self.body = body
        self.pull = 0.0
        radians = min(strength, _MAX_STRENGTH) * body.radians * _openness(body, regions)
        heave_pixels = _HEAVE * radians * body.length
        self.way = complex(radians * body.length)
        waves = _SHORT_WAVES if body.length < _SMALL_EXTENTS * extent(regions.shape) else _SWELL
        # A wave tilts a thing most a quarter period before it has lifted it highest.
        amplitudes = {period: size * random_phase(wind.random) * np.array([1, 1j]) for period, size in waves.items()}
        self._waves = Oscillation(amplitudes, wind.num_frames)

        height = len(body.area.mask)
        with_reflection = np.add(body.area.box, (0, 0, 0, height))
        self._window = rows, columns = window_around(with_reflection, _YIELD_LENGTHS * body.length, regions.shape)
        self._places = coordinates(regions[self._window].shape)
        places = self._places @ (1, 1j) + complex(columns.start, rows.start)
        surface = np.interp(places[0].real, np.arange(*body.area.box[::2]), waterline(body.area))
        depth = (places.imag - surface).clip(0)

        # A place under water moves as its mirror image does, upside down. Right at the hull, the water rides along.
        roll = 1j * radians * (places - 2j * depth - body.hold) + heave_pixels
        upright = 1 - 2 * smoothstep(depth / height)
        weight = self._weight(regions, depth, way_pixels=abs(roll) + heave_pixels)
        self._roll = np.dstack([weight * roll.real, weight * upright * roll.imag]).astype(np.float32)
        self._heave = np.dstack([np.zeros_like(weight), weight * upright * heave_pixels]).astype(np.float32)
        self._moves = (weight * strength > 0).view(np.uint8)

    def _weight(self, regions: np.ndarray, depth: np.ndarray, way_pixels: np.ndarray) -> np.ndarray:
        """Return how much each pixel of the window follows the body, from 0 to 1."""
        own = self.body.area.in_frame(regions.shape)[self._window]
        kinds = regions[self._window]
        rope_pixels = _ROPE_EXTENTS * extent(regions.shape)
        is_water, is_sky = np.isin(kinds, OPEN_WATER), np.isin(kinds, (*SKIES, RegionKind.SMOKE))
        is_shore = grown(grown(~(own | is_water | is_sky), -rope_pixels), rope_pixels)
        is_horizon = grown(is_water, rope_pixels) & is_sky
        from_body = (distance_to(own) - way_pixels).clip(0)
        to_held = distance_to((is_shore | is_horizon) & (from_body > (_SHORE_WAYS - 1) * way_pixels))

        is_reflection = own.any(0) & (depth > 0) & (depth < len(self.body.area.mask))
        beyond = (distance_to(convex_hull(own) | is_reflection) - way_pixels).clip(0)
        yield_pixels = _YIELD_LENGTHS * self.body.length
        freedom = (to_held + 1e-6 * (from_body == 0)) / (to_held + np.minimum(from_body, yield_pixels) + 1e-6)
        return smoothstep(freedom) * smoothstep(1 - beyond / (yield_pixels - way_pixels).clip(1))

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Warp the frame to a share of the loop."""
        roll, heave = self._waves.at(time).tolist()
        roll = roll * math.exp(-abs(self.pull)) + _PULL_SHARE * self.pull
        part = frame[self._window]
        places = self._places - cv2.addWeighted(self._roll, roll, self._heave, heave, 0)
        cv2.copyTo(sampled_sharply(part, places), self._moves, part)
