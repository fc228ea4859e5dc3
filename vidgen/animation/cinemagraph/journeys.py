"""A solid thing travels along an arrow with its shadow, before a filled background. At the end it dissolves into its start."""

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.animation.cinemagraph.cutouts import CutOut, add_over
from vidgen.animation.cinemagraph.grids import convex_hull, extent, smoothstep, window_around
from vidgen.animation.cinemagraph.oscillation import dissolve_at
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import Component, blurred, feathered, grown, union
from vidgen.models.scene.compositing import over

_RIM_EXTENTS, _GLOW_EXTENTS = 0.008, 0.025
"""So far outside an outline, colors may still belong to the thing. On plain sky and water, they show from farther away."""
_BLEND_EXTENTS = 0.1
"""The fills from the left and from the right are blended over at most this width."""
_THIN_EXTENTS, _OPAQUE_LEVELS = 0.015, 40
"""The outline of rigging of up to this half width includes sky. So it is opaque only where it differs this much from the fill."""
_GRAIN_EXTENTS = 0.0015
"""Finer detail belongs to the ground, and not to a shadow on it. Outlines are this soft too."""


@dataclass(frozen=True, eq=False)
class Journey:
    """A thing and its way.

    Attributes:
        mask, shadow: the thing, and its shadow or reflection; bool [H,W].
        velocity: the pixels (x, y) per frame with which its foot starts.
        horizon: the row at which things on its ground vanish, or None if it flies.
        floats: whether it is on water.
        foreground: the things that it passes behind, bool [H,W].
        neighbors: other things, which must not be copied into what it uncovers; bool [H,W].
    """

    mask: np.ndarray
    shadow: np.ndarray
    velocity: tuple[float, float]
    horizon: float | None = None
    floats: bool = False
    foreground: np.ndarray | None = None
    neighbors: np.ndarray | None = None

    @property
    def hole(self) -> np.ndarray:
        """The mask of what must be filled behind it."""
        rim_pixels = max(2, _RIM_EXTENTS * extent(self.mask.shape))
        hole = grown(self.mask | self.shadow, rim_pixels)
        if self.floats:
            hole |= grown(self.mask, _GLOW_EXTENTS * extent(self.mask.shape))
        return hole if self.foreground is None else hole & ~self.foreground


def plate_without(photo: np.ndarray, journeys: Sequence[Journey]) -> np.ndarray:
    """Return the photo without the things that travel."""
    if not journeys:
        return photo
    holes = union((journey.hole for journey in journeys), photo.shape)
    others = (mask for journey in journeys for mask in (journey.foreground, journey.neighbors) if mask is not None)
    unusable = holes | grown(union(others, photo.shape), _RIM_EXTENTS * extent(photo.shape))
    return np.where(holes[..., None], _mirrored_along_rows(photo, unusable), photo)


def _mirrored_along_rows(photo: np.ndarray, hole: np.ndarray) -> np.ndarray:
    """Fill each gap in a row with the mirror images of the strips beside it. That continues the bands of sky, shore and ground."""
    filled = interpolated(photo, ~hole)
    for row in np.flatnonzero(hole.any(1)):
        changes = np.flatnonzero(np.diff(hole[row], prepend=False, append=False))
        runs = np.split(filled[row], changes)  # strips and gaps take turns
        for left, gap, right in zip(runs[:-1:2], runs[1::2], runs[2::2], strict=True):
            _mirror_into(gap, left, right, _BLEND_EXTENTS * extent(hole.shape))
    return np.rint(filled).astype(np.uint8)


def _mirror_into(gap: np.ndarray, left: np.ndarray, right: np.ndarray, blend_pixels: float) -> None:
    """Overwrite the pixels [N,3] of a gap with those on its sides. A short strip fills less of it, since it would repeat."""
    length = len(gap)
    images = []
    if len(left):
        images.append(np.pad(left, ((0, length), (0, 0)), "symmetric")[-length:])
    if len(right):
        images.append(np.pad(right, ((length, 0), (0, 0)), "symmetric")[:length])
    if images:
        num_left, num_right = min(len(left), length), min(len(right), length)
        blend_pixels = min(blend_pixels, length)
        blend_start = (length - blend_pixels) * num_left / (num_left + num_right)
        share = smoothstep((np.arange(length) - blend_start) / blend_pixels)[:, None]
        gap[:] = (1 - share) * images[0] + share * images[-1]


def _cut_out(photo: np.ndarray, plate: np.ndarray, journey: Journey, window: tuple[slice, slice]) -> CutOut:
    """Return a thing with a soft edge. What the foreground hides of it is filled with its own colors."""
    seen = whole = journey.mask[window]
    if journey.foreground is not None:
        covered = grown(journey.foreground[window], _RIM_EXTENTS * extent(photo.shape)) & convex_hull(seen)
        seen, whole = seen & ~covered, seen | covered
    opacity = whole.astype(np.float32)
    if journey.floats:
        thin_pixels = _THIN_EXTENTS * extent(photo.shape)
        is_thick = grown(grown(whole, -thin_pixels), 2 * thin_pixels)
        differs = smoothstep(cv2.absdiff(photo[window], plate[window]).max(2) / _OPAQUE_LEVELS)
        opacity *= np.maximum(is_thick, differs)
    alpha = blurred(opacity, _GRAIN_EXTENTS * extent(photo.shape))[..., None]
    rgba = np.dstack([interpolated(photo[window], seen) * alpha, 255 * alpha])
    return CutOut(np.rint(rgba).astype(np.uint8), window)


def _shading(photo: np.ndarray, plate: np.ndarray, journey: Journey, window: tuple[slice, slice]) -> np.ndarray:
    """Return the levels that the shadow or reflection of a thing adds to the ground, float32 [h,w,3]."""
    difference = interpolated(photo[window].astype(np.float32) - plate[window], ~grown(journey.mask[window], 1))
    difference = blurred(difference, _GRAIN_EXTENTS * extent(photo.shape))
    if not journey.floats:
        difference = difference.clip(max=0)  # a shadow only darkens
    return difference * feathered(journey.shadow[window], _RIM_EXTENTS * extent(photo.shape))[..., None]


class Traveler:
    """Draws one journey."""

    def __init__(self, photo: np.ndarray, plate: np.ndarray, journey: Journey, num_frames: int) -> None:
        left, _, right, bottom = Component.of(journey.mask).box
        self._foot = np.array([(left + right) / 2, bottom])
        self._way = num_frames * np.array(journey.velocity)
        self._growth = 0 if journey.horizon is None else self._way[1] / (bottom - journey.horizon)

        window = rows, columns = window_around(Component.of(journey.hole).box, 1, photo.shape)
        self._corner = np.array([columns.start, rows.start])
        self._shading = _shading(photo, plate, journey, window)
        self._doubled = _cut_out(photo, plate, journey, window).doubled()
        self._cover = None if journey.foreground is None else blurred(journey.foreground, _GRAIN_EXTENTS * extent(photo.shape))

    def pose(self, time: float) -> tuple[np.ndarray, float]:
        """Return the place (x, y) of its foot and its scale. Its size is proportional to its distance below the horizon.

        A thing that recedes seems to slow down, and never reaches the horizon. One that approaches keeps the arrow's speed.
        """
        progress = time / (1 - min(0, self._growth) * time)
        return self._foot + progress * self._way, 1 + progress * self._growth

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Put it where it is at a share of the loop."""
        if share := dissolve_at(time):
            at_start = frame.copy()
            self._place(at_start, 0)
        self._place(frame, time)
        if share:
            cv2.addWeighted(frame, 1 - share, at_start, share, 0, dst=frame)

    def _place(self, frame: np.ndarray, time: float) -> None:
        foot, scale = self.pose(time)
        corner = foot + scale * (self._corner - self._foot)
        box = np.concatenate([corner, corner + scale * np.array(self._shading.shape[1::-1])])
        rows, columns = window_around(box, 1, frame.shape)
        if not (part := frame[rows, columns]).size:
            return
        before = part.copy()
        x, y = corner - (columns.start, rows.start)
        shading = cv2.warpAffine(self._shading, np.array([[scale, 0, x], [0, scale, y]]), part.shape[1::-1])
        part[:] = cv2.add(part, shading, dtype=cv2.CV_8U)
        matrix = np.array([[scale / 2, 0, x - scale / 4], [0, scale / 2, y - scale / 4]])
        add_over(part, cv2.warpAffine(self._doubled, matrix, part.shape[1::-1]))
        if self._cover is not None:
            part[:] = over(part, before, self._cover[rows, columns])
