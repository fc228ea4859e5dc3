"""A solid thing travels along an arrow with its shadow, before a filled background. At the end it dissolves into its start."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.imaging.interpolation import interpolated
from vidgen.imaging.masks import Component, blurred, feathered, grown, union
from vidgen.scene.inpainting import inpainted
from vidgen.single_image.cinemagraph.cutouts import CutOut, add_over, matted
from vidgen.single_image.cinemagraph.grids import extent, smoothstep, window_around
from vidgen.single_image.cinemagraph.oscillation import dissolve_at

_RIM_EXTENTS = 0.008
"""So far outside an outline, colors may still belong to the thing."""
_MIN_STRIP_SHARE = 0.02
"""A strip that is narrower than this share of a hole would repeat too often in it."""
_GRAIN_EXTENTS = 0.0015
"""Finer detail belongs to the ground, and not to a shadow on it."""


@dataclass(frozen=True, eq=False)
class Journey:
    """A thing and its way.

    Attributes:
        mask, shadow: the thing, and its shadow or reflection; bool [H,W].
        velocity: the pixels (x, y) per frame with which its foot starts.
        horizon: the row at which things on its ground vanish, or None if it flies.
        floats: whether it is on water.
        neighbors: other things and lettering, which must not be copied into the water that it uncovers; bool [H,W].
    """

    mask: np.ndarray
    shadow: np.ndarray
    velocity: tuple[float, float]
    horizon: float | None = None
    floats: bool = False
    neighbors: np.ndarray | None = None

    @property
    def hole(self) -> np.ndarray:
        """The mask of what must be filled behind it."""
        return grown(self.mask | self.shadow, max(2, _RIM_EXTENTS * extent(self.mask.shape)))


def plate_without(photo: np.ndarray, journeys: Sequence[Journey]) -> np.ndarray:
    """Return the photo without the things that travel."""
    holes = union((journey.hole for journey in journeys), photo.shape)
    for journey in journeys:
        hole = journey.hole
        if journey.floats:
            hidden = holes if journey.neighbors is None else holes | journey.neighbors
            empty = inpainted(photo, hidden, ~hidden, textured=False)
            photo = np.where(hole[..., None], _filled_along_rows(empty, hole), photo)
        else:
            photo = inpainted(photo, hole, ~holes)
    return photo


def _filled_along_rows(photo: np.ndarray, hole: np.ndarray) -> np.ndarray:
    """Fill a hole with the strips to the left and right of it. Sky, shore and water lie in level bands, which this continues."""
    left, _, right, _ = Component.of(hole).box.tolist()
    width = hole.shape[1]
    min_pixels = _MIN_STRIP_SHARE * (right - left)
    sides = [(photo[:, :left], (0, width - left)), (photo[:, right:], (right, 0))]
    copies = [np.pad(strip, ((0, 0), pad, (0, 0)), "symmetric") for strip, pad in sides if strip.shape[1] > min_pixels]
    if not copies:
        return photo
    share = smoothstep(3 * (np.arange(width) - left) / (right - left) - 1)[:, None]
    bands = (1 - share) * copies[0] + share * copies[-1]
    matched = bands + interpolated(photo - bands, ~hole)
    return np.where(hole[..., None], np.rint(matched).clip(0, 255).astype(np.uint8), photo)


class Traveler:
    """Draws one journey."""

    def __init__(self, photo: np.ndarray, plate: np.ndarray, journey: Journey, num_frames: int) -> None:
        left, _, right, bottom = Component.of(journey.mask).box
        self._foot = np.array([(left + right) / 2, bottom])
        self._way = num_frames * np.array(journey.velocity)
        self._growth = 0 if journey.horizon is None else self._way[1] / (bottom - journey.horizon)

        window = rows, columns = window_around(Component.of(journey.hole).box, 1, photo.shape)
        self._corner = np.array([columns.start, rows.start])
        rgba = matted(photo, plate, journey.mask)[window].astype(np.float32)
        rgba[..., :3] *= rgba[..., 3:] / 255
        difference = interpolated(photo[window].astype(np.float32) - plate[window], ~grown(journey.mask[window], 1))
        difference = blurred(difference, _GRAIN_EXTENTS * extent(photo.shape))
        self._shading = difference * feathered(journey.shadow[window], _RIM_EXTENTS * extent(photo.shape))[..., None]
        self._doubled = CutOut(np.rint(rgba).astype(np.uint8), window).doubled()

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
        x, y = corner - (columns.start, rows.start)
        shading = cv2.warpAffine(self._shading, np.array([[scale, 0, x], [0, scale, y]]), part.shape[1::-1])
        part[:] = cv2.add(part, shading, dtype=cv2.CV_8U)
        matrix = np.array([[scale / 2, 0, x - scale / 4], [0, scale / 2, y - scale / 4]])
        add_over(part, cv2.warpAffine(self._doubled, matrix, part.shape[1::-1]))
