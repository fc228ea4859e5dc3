"""The things in a map of regions that swing as a whole: where each is held, how far it swings, and how fast.

All of it follows from the photo and the map, so a saved or painted mask moves like one that was found. Places are x + iy in pixels.
"""

import math
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import convex_hull, extent
from vidgen.animation.cinemagraph.regions import BODIES, RegionKind, seam_pixels
from vidgen.animation.cinemagraph.rigid import straight_edges
from vidgen.media.imaging.masks import Component, components, grown

_RIGHT, _DOWN, _LEFT, _UP = 1, 1j, -1, -1j

_MIN_SIZE_EXTENTS = 0.01
"""Smaller pieces are specks of an outline."""
_MAX_BODIES = 200
"""Of a mask with more, the smallest stay still."""
_STEM_SIZES = 2
"""The greatest length of a stem that is not part of its bloom's outline."""
_GREEN_WAY_SHARE = 0.7
"""Of the way from a plant to an edge of the photo, if it grows from there."""
_CORD_EXTENTS = 0.03
"""The length of a small lantern's cord. A thing that is several times as large hangs right from its hook."""
_END_SHARE = 0.1
"""Of a body's height: the part at which it is held."""
_RADIANS = {RegionKind.PLANT: 0.035, RegionKind.FLOATING: 0.035}
_HANGING_RADIANS = 0.08
_MAX_SWING_EXTENTS = 0.011
"""Root mean squares in a breeze: of a small body's angle, and of the way of a large one's far end."""
_PERIOD_FRAMES = 64
"""Of a body that is one extent long. As for a pendulum, it grows with the root of the length."""
_MIN_PERIOD_FRAMES = 20
_POLE_SHARE = 0.5
"""Of a cloth's size: the least length of a straight edge that holds it."""
_MAX_GAP_SHARE = 2
"""Of its size: how far from the cloth that edge may end."""
_TOUCH_SHARE = 0.15
"""Of its size: how far the line of that edge may miss its side."""
_POLE_SLANT = 0.7
"""A pole is at most 45 degrees from upright; this is the sine."""


@dataclass(frozen=True, eq=False)
class Body:
    """A thing that swings about its hold.

    Attributes:
        length: pixels from the hold to its far end.
        stem_share: of that length, which lies outside its outline.
        radians: the root mean square of its angle in a breeze.
    """

    kind: RegionKind
    area: Component
    middle: complex
    hold: complex
    length: float
    stem_share: float
    radians: float
    period_frames: float


def find_bodies(regions: np.ndarray) -> list[Body]:
    """The bodies from back to front. One whose outline has a bite taken out of it is behind its neighbor."""
    min_pixels = round((_MIN_SIZE_EXTENTS * extent(regions.shape)) ** 2)
    pieces = [(kind, area) for kind in BODIES for area in components(regions == kind, min_pixels)]
    if not pieces:
        return []
    pieces = sorted(pieces, key=lambda piece: -piece[1].num_pixels)[:_MAX_BODIES]
    is_green = grown(np.isin(regions, (RegionKind.FOLIAGE, RegionKind.PLANT)), seam_pixels(regions.shape))
    bodies = []
    for kind, area in sorted(pieces, key=lambda piece: _solidity(piece[1])):
        places = (np.argwhere(area.mask)[:, ::-1] + area.box[:2]) @ (1, 1j)
        if kind == RegionKind.PLANT:
            hold = _root(places, area, is_green)
        elif kind == RegionKind.FLOATING:
            hold = complex(places.real.mean(), np.median(waterline(area)))
        else:
            hold = _hook(places, extent(regions.shape))
        bodies.append(_body(kind, area, places, hold, extent(regions.shape)))
    return bodies


def _body(kind: RegionKind, area: Component, places: np.ndarray, hold: complex, pixels_per_extent: float) -> Body:
    distances = abs(places - hold)
    length = float(distances.max()) + 1
    length_extents = length / pixels_per_extent
    radians = _RADIANS.get(kind, _HANGING_RADIANS)
    return Body(
        kind,
        area,
        middle=complex(places.mean()),
        hold=hold,
        length=length,
        stem_share=float(distances.min()) / length,
        radians=1 / math.hypot(1 / radians, length_extents / _MAX_SWING_EXTENTS),
        period_frames=math.hypot(_MIN_PERIOD_FRAMES, _PERIOD_FRAMES * math.sqrt(length_extents)),
    )


def waterline(area: Component) -> np.ndarray:
    """Return the first row of the photo below the convex hull of a thing, for each of its columns."""
    return area.box[3] - convex_hull(area.mask)[::-1].argmax(0)


def _solidity(area: Component) -> float:
    return area.num_pixels / (1 + cv2.contourArea(cv2.convexHull(cv2.findNonZero(area.mask.view(np.uint8)))))


def _hook(places: np.ndarray, pixels_per_extent: float) -> complex:
    """At rest, a thing hangs with its center of mass below its hook."""
    cord_pixels = max(0, _CORD_EXTENTS * pixels_per_extent - np.ptp(places.imag) / 4)
    return complex(places.real.mean(), places.imag.min() - cord_pixels)


def _root(places: np.ndarray, area: Component, is_green: np.ndarray) -> complex:
    """A plant grows from below, unless its greenery only leads to another edge of the photo, as a branch from above does."""
    left, top, right, bottom = area.box
    ways = {
        _DOWN: is_green[bottom - 1 :, left:right].any(1),
        _UP: is_green[top::-1, left:right].any(1),
        _LEFT: is_green[top:bottom, left::-1].any(0),
        _RIGHT: is_green[top:bottom, right - 1 :].any(0),
    }
    toward = next((direction for direction, way in ways.items() if way.mean() > _GREEN_WAY_SHARE), _DOWN)
    along = (places / toward).real
    is_end = along >= along.max() - _END_SHARE * np.ptp(along)
    end = complex(along.max(), (places[is_end] / toward).imag.mean()) * toward
    stem_pixels = _STEM_SIZES * math.sqrt(len(places))
    if not ways[toward].all():
        stem_pixels = min(stem_pixels, int(ways[toward].argmin()))
    return complex(end + toward * stem_pixels)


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
