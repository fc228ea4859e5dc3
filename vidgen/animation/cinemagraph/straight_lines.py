"""The lines of a photo that a viewer expects to stay straight: poles, rails, door frames, table edges and the horizon."""

from typing import NamedTuple

import numpy as np

from vidgen.animation.cinemagraph.grids import extent
from vidgen.animation.cinemagraph.rigid import straight_edges

_MIN_PIECE_EXTENTS, _MIN_LINE_EXTENTS = 0.03, 0.11
"""An edge is broken wherever something crosses it. These are the least lengths of one piece, and of all pieces of a line."""
_WIDTH_EXTENTS, _ANGLE_ERROR = 0.003, 0.01
"""Another piece lies on the line of a piece within this distance, which grows by this share of the way between them."""
_MIN_VISIBLE_SHARE = 0.4
"""Of the span of a line. Pieces that are farther apart line up by chance."""
_OVERSHOOT_EXTENTS = 0.02
"""An edge fades before its end, so a line goes on by this much. The least length includes that."""
_SPACING_EXTENTS = 0.015
_MAX_LEAN = 0.2
"""The tangent of the angle by which perspective may tilt a line that is upright."""


class Line(NamedTuple):
    """Points (x, y) on the visible parts of a line, [N,2] from one end to the other, and whether all of it is equally far away."""

    points: np.ndarray
    is_upright: bool = False


def find_lines(photo: np.ndarray, ground: np.ndarray) -> list[Line]:
    """Return the long lines of a photo, uint8 [H,W,3]. One that lies on the ground, bool [H,W], recedes and is never upright."""
    extent_pixels = extent(photo.shape)
    pieces = straight_edges(photo, _MIN_PIECE_EXTENTS * extent_pixels).astype(np.float64)
    pieces = pieces[np.argsort(-np.linalg.norm(pieces[:, 1] - pieces[:, 0], axis=1))]
    lines = []
    while len(pieces):
        members, points = _along_first(pieces, extent_pixels)
        pieces = np.delete(pieces, members, axis=0)
        points = points[((points >= 0) & (points < photo.shape[1::-1])).all(1)]
        if len(points) * _SPACING_EXTENTS >= _MIN_LINE_EXTENTS:
            across, down = np.abs(points[-1] - points[0])
            is_on_ground = values_at(ground, points).mean() > 0.5
            lines.append(Line(points, bool(across < _MAX_LEAN * down and not is_on_ground)))
    return lines


def values_at(values: np.ndarray, points: np.ndarray) -> np.ndarray:
    """Return the values [N] of the pixels of a map that are nearest to some points (x, y)."""
    columns, rows = np.rint(points).clip(0, np.subtract(values.shape[::-1], 1)).astype(int).T
    return values[rows, columns]


def _along_first(pieces: np.ndarray, extent_pixels: float) -> tuple[np.ndarray, np.ndarray]:
    """Return the indices of the pieces [N,2,2] that continue the first one, and evenly spaced points on them."""
    middle = pieces[0].mean(0)
    direction = (pieces[0, 1] - pieces[0, 0]) / np.linalg.norm(pieces[0, 1] - pieces[0, 0])
    along = np.sort((pieces - middle) @ direction, axis=1)
    beside = np.abs((pieces - middle) @ (direction[1], -direction[0])).max(1)
    distance = np.abs(along.mean(1))
    candidates = np.flatnonzero(beside < _WIDTH_EXTENTS * extent_pixels + _ANGLE_ERROR * distance)

    members = [0]
    for candidate in candidates[np.argsort(distance[candidates])]:
        spans = along[[*members, candidate]]
        if candidate and np.diff(spans).sum() >= _MIN_VISIBLE_SHARE * np.ptp(spans):
            members.append(candidate)

    starts, ends = (along[members] + _OVERSHOOT_EXTENTS * extent_pixels * np.array([-1, 1])).T
    steps = np.arange(starts.min(), ends.max(), _SPACING_EXTENTS * extent_pixels)[:, None]
    is_visible = ((starts <= steps) & (steps <= ends)).any(1)
    return np.array(members), middle + steps[is_visible] * direction
