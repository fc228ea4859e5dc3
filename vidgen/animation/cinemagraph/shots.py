"""Fit a camera move to a photo: how far it goes, what limits it, and which part of the photo its frames show.

A moving camera looks beyond the edges of the photo. The frame is cropped to hide that, as far as the subject and the skyline leave
room. What still comes into view there is made up. Margins are [[left, top], [right, bottom]] in pixels, and count inward.
"""

from dataclasses import replace

import numpy as np

from vidgen.animation.cinemagraph.camera_paths import CameraMove, Pose
from vidgen.animation.cinemagraph.depth import under
from vidgen.animation.cinemagraph.grids import coordinates, extent, gradient
from vidgen.animation.images import Size
from vidgen.media.imaging.masks import Component

_PARALLAX_WIDTHS, _MOVING_SHARE = 0.03, 0.1
"""By default, this share of what can be seen moves by so much of the width against the rest. Half of it just shows on a phone."""
_MAX_TRAVEL = 4.0
"""A photo that needs more has little depth, and the errors of the estimate would be most of what moves."""
_USUAL_STRETCH, _MAX_STRETCH = 0.2, 0.65
"""Of the background, where its depth changes fastest: by default, and at any strength. At 1, it would fold over."""
_STRETCH_PERCENTILE = 99
_MAX_APPROACH = 0.6
"""Of the way to the nearest place."""
_MAX_CROPPED_SHARE = 0.5
_ROOM_SHARE = 0.12
"""The frame may lose this share on each side for each unit of the factor, wherever the subject is. More undoes the composition."""
_MADE_UP_SHARE = 0.03
"""Of the width and the height, which may be made up beyond each edge for each unit of the factor."""
_NUM_POSES = 24
"""That are tried to find the margins."""
_NUM_HALVINGS = 8
"""Of the search for the greatest strength."""
_INSET_SHARE = 0.2
"""The camera aims at least this far inside the box of a card, which then grows over the place that it was cut from."""
_SAFETY_SHARE = 0.02
"""This share of the sides is kept around a subject, whose outline may lack its toes."""
_MIN_ROOM_SHARE = 0.01
"""The frame may always lose this share on each side for each unit of the factor, so that the camera can move at all."""
_CUT_OFF_SHARE = 0.4
"""A subject goes on beyond an edge that it touches along this share of its side."""
_SPARE_SHARES = np.array([[0.04, 0.03], [0.04, 0.3]])
"""The frame may then lose these shares of its sides. It may lose least at the top, where heads are."""
_INWARD = np.array([[1], [-1]])


class Shot:
    """The poses of a move through a photo of (height, width), as far as the photo allows it.

    Args:
        factor: on the usual strength, which is 1 unless the photo limits that too.

    Attributes:
        center: the pixel (x, y) from which poses measure places.
        strength: the one that is used.
        factor: the one that is reached.
        limit: why that is less than was asked for, such as "the subject would be cropped"; or None.
    """

    def __init__(self, move: CameraMove, size: Size, factor: float) -> None:
        self._move = move
        self._size = size
        self._sides = np.array(size[::-1])
        subject = move.layers.main_subject
        self._is_touched = np.zeros((2, 2), bool) if subject is None else _contact_with_edges(subject) > 0
        self.center = self._aim()
        self._room = self._room_within(_ROOM_SHARE * max(1, factor))
        self._min_room = _MIN_ROOM_SHARE * max(1, factor) * self._sides
        self._made_up = _MADE_UP_SHARE * max(1, factor) * self._sides
        self._corners = np.array([(0, 0), self._sides]) - 0.5 - self.center
        grid = move.layers.background.shape
        self._cells = (coordinates(grid) + 0.5) * self._sides / grid[::-1] - 0.5 - self.center

        usual = 1.0 if factor == 1 else Shot(move, size, 1).strength
        self.limit = self._obstacle(usual * factor)
        self.strength: float = usual * factor if self.limit is None else self._greatest_strength(usual * factor)
        self.factor = self.strength / usual if usual else 0.0
        self._zoom, self._turn = self._crop()

    def pose(self, time: float) -> Pose:
        """Return the pose at a share of the video."""
        pose = self._move.pose(self._move.phase(time), self.strength, extent(self._size))
        return pose._replace(zoom=pose.zoom * self._zoom, turn=pose.turn + self._turn / pose.zoom)

    def overhang(self) -> np.ndarray:
        """Return the margins by which the frames look beyond the photo, as whole pixels."""
        poses = [self.pose(index / _NUM_POSES) for index in range(_NUM_POSES + 1)]
        return np.ceil(self._overhang(poses).clip(0).round(2)).astype(int)

    def parallax(self, visibility: np.ndarray) -> float:
        """Return the share of the width by which things move against each other, without what a shift and a zoom would do too.

        Args:
            visibility: how well the motion of each cell of the background shows, [h,w].
        """
        disparity = self._move.layers.in_one_map()[..., None]
        first, second = (self._move.pose(phase, self.strength, extent(self._size)) for phase in self._move.extremes)
        moves = (first.source(self._cells, disparity) - second.source(self._cells, disparity)).reshape(-1, 2)
        weights = visibility.ravel() / visibility.sum()
        places = self._cells.reshape(-1, 2) - weights @ self._cells.reshape(-1, 2)
        moves -= weights @ moves
        moves -= places * (weights @ (moves * places).sum(1)) / (weights @ np.square(places).sum(1))
        pixels = np.quantile(np.hypot(*moves.T), 1 - _MOVING_SHARE, weights=weights, method="inverted_cdf")
        return float(pixels / self._sides[0])

    def stretch(self, strength: float) -> float:
        """Return the share by which the background is stretched or sheared where its depth changes fastest."""
        background = self._move.layers.background
        slopes = np.linalg.norm(gradient(background) * background.shape[::-1] / self._sides, axis=2)
        extremes = (self._move.pose(phase, strength, extent(self._size)) for phase in self._move.extremes)
        levers = [np.linalg.norm(pose.source(self._cells, 1) - pose.source(self._cells, 0), axis=2) for pose in extremes]
        return float(np.percentile(slopes * np.max(levers, 0), _STRETCH_PERCENTILE))

    def _room_within(self, share: float) -> np.ndarray:
        """Return the margins that the frames may lose, of at most a share of the sides."""
        layers = self._move.layers
        room = np.tile(share * self._sides, (2, 1))
        room[0, 1] = min(room[0, 1], layers.headroom * self._size[0])
        return room if layers.main_subject is None else np.minimum(room, _room_around(layers.main_subject))

    def _aim(self) -> np.ndarray:
        """Return the pixel (x, y) into which the camera can zoom farthest before it crops the subject or the skyline."""
        room = self._room_within(_ROOM_SHARE if self._move.layers.main_subject is None else 1)
        before, after = np.maximum(room, _MIN_ROOM_SHARE * self._sides)
        center = before / (before + after) * (self._sides - 1)
        if (main := self._move.layers.main_card) is None:
            return center
        first, last = Component.of(main.mask).box.reshape(2, 2)
        return center.clip(first + _INSET_SHARE * (last - first), last - _INSET_SHARE * (last - first))

    def _poses(self, strength: float) -> list[Pose]:
        phases = (self._move.phase(index / _NUM_POSES) for index in range(_NUM_POSES + 1))
        return [self._move.pose(phase, strength, extent(self._size)) for phase in phases]

    def _obstacle(self, strength: float) -> str | None:
        """Return why a strength is too great, if it is."""
        layers = self._move.layers
        poses = self._poses(strength)
        if max(pose.forward for pose in poses) * max(1, layers.in_one_map().max()) > _MAX_APPROACH:
            return "it would run into what is nearest"
        if self.stretch(strength) > _MAX_STRETCH:
            return "the background would stretch too far"
        if (self._overhang(poses).sum(0) > _MAX_CROPPED_SHARE * self._sides).any():
            return "too little of the photo would stay in view"
        least, most = self._margins(poses)
        least_share = max(0, *(least.sum(0) / self._sides))  # no frame is wider than the photo, with made-up edges all around
        if (least > most).any() or least_share > (most.sum(0) / self._sides).min():
            return "too little of the photo would stay in view" if layers.main_subject is None else "the subject would be cropped"
        return None

    def _greatest_strength(self, too_great: float) -> float:
        """Search for the greatest strength that works, and note what limits it."""
        works = 0.0
        for _ in range(_NUM_HALVINGS):
            middle = (works + too_great) / 2
            if obstacle := self._obstacle(middle):
                too_great, self.limit = middle, obstacle
            else:
                works = middle
        return works

    def _edges_seen(self, poses: list[Pose], disparities: list[np.ndarray] | list[float]) -> np.ndarray:
        """Return the margins [N,2,2] at which the edges of the frames meet things of some disparities, one or [2,2] each."""
        return np.array([pose.source(self._corners, one) - self._corners for pose in poses for one in disparities]) * _INWARD

    def _overhang(self, poses: list[Pose]) -> np.ndarray:
        """Return the margins by which frames look beyond the background."""
        surface = self._move.layers.background
        rims = [[surface[:, edge], surface[edge]] for edge in (0, -1)]
        extremes = [np.array([[extreme(rim) for rim in pair] for pair in rims]) for extreme in (np.min, np.max)]
        return -self._edges_seen(poses, extremes).min(0)

    def _margins(self, poses: list[Pose]) -> tuple[np.ndarray, np.ndarray]:
        """Return the least margins that must be cropped, and the most that may be. A negative one is made up."""
        layers = self._move.layers
        of_subject = self._edges_seen(poses, [self._move.pivot if layers.has_parallax else 0])
        least = self._overhang(poses) - self._made_up
        least = np.where(self._is_touched, np.maximum(least, -of_subject.min(0)), least)  # no part of a subject is made up
        for card in layers.cards:
            own = under(card.mask, card.disparity)
            beyond_card = -self._edges_seen(poses, [own.min(), own.max()]).min(0)
            least = np.where(_contact_with_edges(card.mask) > 0, np.maximum(least, beyond_card), least)
        return least, np.maximum(self._room, self._min_room) - of_subject.max(0)

    def _crop(self) -> tuple[float, np.ndarray]:
        """Return the zoom and the turn with which as little as possible is made up.

        Along the side that has room to spare, more is cut off far from the subject than near it.
        """
        poses = self._poses(self.strength)
        least, most = self._margins(poses)
        wanted = np.maximum(self._overhang(poses), 0).clip(least, most)
        cropped_share = min((wanted.sum(0) / self._sides).max(), (most.sum(0) / self._sides).min())
        cropped = cropped_share * self._sides
        first_shown = wanted[0] + (cropped - wanted.sum(0)) * self.center / self._sides
        first_shown = first_shown.clip(np.maximum(least[0], cropped - most[1]), np.minimum(most[0], cropped - least[1]))
        return 1 / (1 - cropped_share), first_shown - (self.center + 0.5) * cropped_share


def with_visible_travel(move: CameraMove, size: Size, visibility: np.ndarray) -> CameraMove:
    """Return a move with the length at which its `Shot.parallax` is plain to see, unless the background would stretch visibly."""
    if not move.layers.has_parallax:
        return move
    shot = Shot(move, size, 1)
    visible = _PARALLAX_WIDTHS * shot.strength / max(shot.parallax(visibility), 1e-9)
    unstretched = _USUAL_STRETCH / max(shot.stretch(1), 1e-9)
    return replace(move, travel=min(max(1, visible), unstretched, _MAX_TRAVEL))


def _contact_with_edges(mask: np.ndarray) -> np.ndarray:
    """Return the number of pixels that a mask has on each edge of the photo, in the order of margins."""
    return np.array([[mask[:, edge].sum(), mask[edge].sum()] for edge in (0, -1)])


def _room_around(subject: np.ndarray) -> np.ndarray:
    """Return the margins that a frame may lose around a subject."""
    sides = np.array(subject.shape[::-1])
    box = Component.of(subject).box
    room = np.array([box[:2], sides - box[2:]])
    is_cut_off = _contact_with_edges(subject) > _CUT_OFF_SHARE * (box[2:] - box[:2])[::-1]
    return np.where(is_cut_off, _SPARE_SHARES * sides, room - _SAFETY_SHARE * sides)
