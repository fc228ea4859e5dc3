"""A camera that moves through the layers of a photo, and returns unless it goes one way.

With places measured from the point that it looks at, a pinhole camera that goes `forward` and by `shift` sees the place p of
disparity d at

    p' = zoom * ((p + shift * d) / (1 - forward * d) - turn)

Source: Niklaus et al., "3D Ken Burns Effect from a Single Image", SIGGRAPH Asia 2019, with layers for their point cloud.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import Literal, NamedTuple

import cv2
import numpy as np

from vidgen.imaging.areas import box_of
from vidgen.imaging.masks import Component, grown, union
from vidgen.single_image.cinemagraph.cutouts import lay_over, matted, plate_behind
from vidgen.single_image.cinemagraph.depth import DepthLayers, under
from vidgen.single_image.cinemagraph.grids import coordinates, extent, sampled, sampled_sharply
from vidgen.single_image.images import resize_mask

CameraPath = Literal["push", "pan", "orbit", "dolly-zoom"]

_PUSH_FORWARD, _PUSH_ZOOM = 0.06, 0.045
"""At the nearest point of a push: the share of the way to the subject, and the gain in focal length."""
_PAN_EXTENTS, _PAN_TURN_EXTENTS = 0.018, 0.014
"""To each side: the subject's motion against the distance, and that of the distance."""
_ORBIT_EXTENTS = np.array([0.018, 0.004])
_ORBIT_FORWARD = 0.02
_DOLLY_FORWARD = 0.18
"""A dolly zoom goes this share of the way to the nearest place, and widens its view so that the subject keeps its size."""
_HEAD_START = 0.035
"""An orbit or a pan stays this far forward. Subjects then cover most of the place that they were cut from."""
_MAX_STRENGTH = 3
"""Beyond this, layers come apart."""
_MIN_KEPT_SHARE = 0.5
"""Of the sides of the photo, which the crop of the margins leaves."""
_NUM_STEPS = 4
"""Of the search for the place in the background that a pixel shows."""
_NUM_POSES = 24
"""That are tried to find the margin."""
_CLEAR_PIXELS = 3
"""Around a card, so that its edge can be interpolated."""
_INSET_SHARE = 0.2
"""The camera aims at least this far inside the box of a card, which then grows over the place that it was cut from."""
_SAFETY_SHARE = 0.02
"""This share of the sides is kept around a subject, whose outline may lack its toes."""
_MIN_ROOM_SHARE = 0.01
"""The frame may always lose this share on each side, so that the camera can move at all."""
_CUT_OFF_SHARE = 0.4
"""A subject goes on beyond an edge that it touches along this share of its side."""
_SPARE_SHARES = np.array([[0.04, 0.03], [0.04, 0.3]])
"""The frame may then lose these shares of its sides. It may lose least at the top, where heads are."""
_REDUCTION, _NUM_REDUCTIONS = 0.85, 20
"""A move that would crop the subject is weakened in these steps."""


@dataclass(frozen=True)
class CameraMove:
    """The path of the camera, the depth of the photo, and whether the camera goes only one way instead of returning."""

    path: CameraPath
    layers: DepthLayers
    is_one_way: bool = False

    @property
    def description(self) -> str:
        """Such as "the camera pushes in"."""
        phrases = {"push": "pushes in", "pan": "pans"}
        if self.layers.has_parallax:
            phrases |= {"orbit": "orbits the subject" if self.layers.cards else "orbits", "dolly-zoom": "makes a dolly zoom"}
        else:
            phrases |= {"orbit": "shifts", "dolly-zoom": "zooms out"}
        return f"the camera {phrases[self.path]}"

    def phase(self, time: float) -> float:
        """Return the share of the round trip at a share of the video. One way is half of it, from one extreme to the other."""
        if not self.is_one_way:
            return time
        return time / 2 - (0.25 if self.path in ("pan", "orbit") else 0)


class Pose(NamedTuple):
    """The terms of the equation above; `shift` and `turn` are (x, y) in pixels."""

    shift: np.ndarray
    forward: float
    turn: np.ndarray
    zoom: float

    def source(self, places: np.ndarray, disparity: np.ndarray | float) -> np.ndarray:
        """The equation solved for p."""
        return (places / self.zoom + self.turn) * (1 - self.forward * disparity) - self.shift * disparity


def pose_on(path: CameraPath, time: float, pivot: float, strength: float, pixels_per_extent: float) -> Pose:
    """The pose at a share of the loop. An orbit and a dolly zoom keep things of the disparity `pivot` in their place."""
    sideways = strength * math.sin(math.tau * time) * pixels_per_extent
    inward = strength * (1 - math.cos(math.tau * time)) / 2
    head_start = _HEAD_START * min(1, strength)
    if path == "push":
        return Pose(np.zeros(2), _PUSH_FORWARD * inward, np.zeros(2), 1 + _PUSH_ZOOM * inward)
    if path == "dolly-zoom":
        forward = _DOLLY_FORWARD * inward
        return Pose(np.zeros(2), forward, np.zeros(2), 1 - forward * pivot)
    if path == "pan":
        return Pose(np.array([_PAN_EXTENTS * sideways, 0]), head_start, np.array([-_PAN_TURN_EXTENTS * sideways, 0]), 1)
    shift = _ORBIT_EXTENTS * (sideways, strength * math.cos(math.tau * time) * pixels_per_extent)
    return Pose(shift, head_start + _ORBIT_FORWARD * inward, shift * pivot, 1)


def _room_around(subject: np.ndarray) -> np.ndarray:
    """Return the pixels [[left, top], [right, bottom]] that a frame may lose around a subject."""
    sides = np.array(subject.shape[::-1])
    box = Component.of(subject).box
    room = np.array([box[:2], sides - box[2:]])
    contact = np.array([[subject[:, edge].sum(), subject[edge].sum()] for edge in (0, -1)])
    is_cut_off = contact > _CUT_OFF_SHARE * (box[2:] - box[:2])[::-1]
    return np.where(is_cut_off, _SPARE_SHARES * sides, np.maximum(room - _SAFETY_SHARE * sides, _MIN_ROOM_SHARE * sides))


def _fixed_point(subject: np.ndarray) -> np.ndarray:
    """Return the pixel (x, y) into which a camera can zoom farthest before it crops a subject."""
    before, after = _room_around(subject)
    return before / (before + after) * np.subtract(subject.shape[::-1], 1)


def _pivot_of(layers: DepthLayers) -> float:
    """Return the disparity that stays in its place: that of the subject, or else a middle one."""
    if not layers.has_parallax:
        return 1.0  # all of a flat picture lies behind this, and so it shifts
    if (main := layers.main_card) is not None:
        return float(under(main.mask, main.disparity).mean())
    if layers.subject is not None:
        return float(under(layers.subject, layers.background).mean())
    return float(layers.background.max()) / 2


class Parallax:
    """Shows frames of a photo from a moving camera.

    Args:
        frozen: what the caller lays over each frame afterward, bool [H,W]; it is taken out of the background.
    """

    def __init__(self, photo: np.ndarray, move: CameraMove, strength: float, frozen: np.ndarray | None = None) -> None:
        self._move = move
        self._strength = min(strength, _MAX_STRENGTH)
        self._size = size = photo.shape[0], photo.shape[1]
        layers = move.layers
        self._center = (np.array(size[::-1]) - 1) / 2
        self._pivot = _pivot_of(layers)
        main = layers.main_card
        subject = main.mask if layers.subject is None and main is not None else layers.subject
        if subject is not None:
            self._center = _fixed_point(subject)
        if main is not None:
            first, last = Component.of(main.mask).box.reshape(2, 2)
            self._center = self._center.clip(first + _INSET_SHARE * (last - first), last - _INSET_SHARE * (last - first))
        self._places = coordinates(size)
        self._cells_per_pixel = np.divide(layers.background.shape, size)[::-1]
        self._cells = (coordinates(layers.background.shape) + 0.5) / self._cells_per_pixel - 0.5

        self._fit_margins()
        for _ in range(_NUM_REDUCTIONS):
            if subject is None or self._shows_all_of(subject):
                break
            self._strength *= _REDUCTION
            self._fit_margins()

        hidden = union((card.mask for card in layers.cards), size)
        if frozen is not None:
            hidden |= frozen
        plate = plate_behind(photo, hidden) if hidden.any() else photo
        self._uncovering = cv2.subtract(plate, photo, dtype=cv2.CV_16S)
        self._cards = [_CutOutCard(photo, matted(photo, plate, card.mask), card.disparity) for card in layers.cards]

    def _poses(self) -> list[Pose]:
        return [self._pose(index / _NUM_POSES) for index in range(_NUM_POSES + 1)]

    def _corners(self) -> np.ndarray:
        return np.array([(0, 0), self._size[::-1]]) - 0.5 - self._center

    def _fit_margins(self) -> None:
        """Find how far the frames would look beyond the photo at the present strength, and crop that."""
        layers = self._move.layers
        surfaces = [layers.background, *(under(card.mask, card.disparity) for card in layers.cards)]
        disparities = [float(extreme(surface)) for surface in surfaces for extreme in (np.min, np.max)]
        self._margin_zoom = 1.0
        self._margin_shift = np.zeros(2)
        corners = self._corners()
        offsets = np.array([[pose.source(corners, disparity) - corners for disparity in disparities] for pose in self._poses()])
        self._crop_to_photo(before=-offsets[:, :, 0].min((0, 1)), after=offsets[:, :, 1].max((0, 1)))

    def _shows_all_of(self, subject: np.ndarray) -> bool:
        """Tell whether a subject stays inside each edge of the frame that does not cut it off in the photo."""
        corners = self._corners()
        disparity = self._pivot if self._move.layers.has_parallax else 0
        lost = np.max([(pose.source(corners, disparity) - corners) * [[1], [-1]] for pose in self._poses()], 0)
        return bool((lost <= _room_around(subject)).all())

    def _crop_to_photo(self, before: np.ndarray, after: np.ndarray) -> None:
        """Zoom in by just enough that no frame looks beyond the photo, given by how many pixels (x, y) they would.

        Along the side that has room to spare, more is cut off far from the subject than near it.
        """
        sides = np.array(self._size[::-1])
        before = before.clip(0)
        after = after.clip(0)
        kept = float((1 - (before + after) / sides).min().clip(_MIN_KEPT_SHARE))
        self._margin_zoom = 1 / kept
        spare = sides * (1 - kept) - before - after
        first_shown = before + spare * self._center / sides
        self._margin_shift = first_shown - (self._center + 0.5) * (1 - kept)

    def _pose(self, time: float) -> Pose:
        pose = pose_on(self._move.path, self._move.phase(time), self._pivot, self._strength, extent(self._size))
        return pose._replace(zoom=pose.zoom * self._margin_zoom, turn=pose.turn + self._margin_shift)

    def view(self, frame: np.ndarray, time: float) -> np.ndarray:
        """A frame, uint8 [H,W,3], as the camera sees it at a share of the loop."""
        pose = self._pose(time)
        background = cv2.add(frame, self._uncovering, dtype=cv2.CV_8U)
        result = sampled_sharply(background, self._sources(pose, self._move.layers.background))
        for card in self._cards:
            card.draw(result, frame, self._sources(pose, card.disparity))
        return result

    def _sources(self, pose: Pose, surface: np.ndarray) -> np.ndarray:
        """Return the place (x, y) on a surface that each pixel shows. It depends on its own disparity, so this iterates."""
        places = self._cells
        for _ in range(_NUM_STEPS if surface.any() else 1):
            in_cells = ((places + 0.5) * self._cells_per_pixel - 0.5).astype(np.float32)
            disparity = sampled(surface, in_cells, cv2.BORDER_REPLICATE)[..., None]
            places = pose.source(self._cells - self._center, disparity) + self._center
        return self._places + resize_mask((places - self._cells).astype(np.float32), self._size)


class _CutOutCard:
    """A card with a soft edge. Its colors come from each frame, so that whatever moves or flickers on it goes on doing so."""

    def __init__(self, photo: np.ndarray, rgba: np.ndarray, disparity: np.ndarray) -> None:
        self.disparity = disparity
        self._box = box_of(grown(rgba[..., 3] > 0, _CLEAR_PIXELS)) or np.s_[0:1, 0:1]
        rows, columns = self._box
        self._first, self._last = (columns.start, rows.start), (columns.stop, rows.stop)
        self._alpha = rgba[self._box][..., 3].copy()
        self._unmixing = cv2.subtract(rgba[self._box][..., :3], photo[self._box], dtype=cv2.CV_16S)

    def draw(self, result: np.ndarray, frame: np.ndarray, sources: np.ndarray) -> None:
        """Lay it over a result whose pixels show some places (x, y) of the frame."""
        window = box_of(cv2.inRange(sources, np.subtract(self._first, 0.5), np.subtract(self._last, 0.5)) > 0)
        if window is not None:
            texture = cv2.merge([cv2.add(frame[self._box], self._unmixing, dtype=cv2.CV_8U), self._alpha])
            lay_over(
                result[window], sampled_sharply(texture, sources[window] - np.array(self._first, np.float32), cv2.BORDER_REPLICATE)
            )
