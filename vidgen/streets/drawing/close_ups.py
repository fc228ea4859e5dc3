"""Divides a surface into pieces, and foresees the view in which each will leave the frame.

Driving ahead by a enlarges a point of disparity d by 1 / (1 - a d). For the points of a plane, that is the homography
I - a v plane^T, where v is the vanishing point. A piece reaches from its nearest point as far as one such view keeps it sharp.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from vidgen.streets.drawing.cards import CELL_PX, X, Y, zoom_of
from vidgen.streets.planning.depth import MIN_DISPARITY
from vidgen.streets.planning.egomotion import Geometry
from vidgen.streets.roles import PASSED, Role

MAX_ZOOM = 3.0
"""A far surface is textured as it will look up to this many times larger, so that it gains detail as it nears."""
DEPTH_SPAN = 1.6
"""A card's far end is this many times as far as its near end. More gives fewer seams, but blurs what passes the camera."""
_TOP_LEAD = {Role.WALL: 1.6, Role.FOLIAGE: 1.6**0.5}
"""How much a surface may grow after its top has left the frame; the floors of a house repeat better than a crown."""
_MIN_HORIZON = 0.04
"""Frame widths; stands in for a horizon at or above the top of the frame."""
_MIN_PIECE = 0.04
"""Frame widths. Narrower pieces would make stripes near the vanishing point."""
_FRONTAL_OFFSET = 0.04
"""Frame widths. A wall this close to the vanishing point faces the camera."""
_MIN_MIDDLE_SHARE = 0.1
"""Ground with less of its area ahead of the car lies on both sides, like sidewalks."""
_AT_THE_EDGE = 1.05
"""A point that can grow by less than this touches the edge of the frame."""
_MIN_OVERHANG = 0.25
"""Frame widths by which a piece goes on beyond the frame, for turns and for reversing."""
_EVERYWHERE = 9.0
"""Frame widths; far beyond the frame."""


@dataclass(frozen=True)
class Piece:
    """The part of a surface that one card is to cover; see `Card`.

    Attributes:
        is_taken: which of the surface's cells it has, bool [N].
        overhang: how far it goes on beyond the frame along the axis of depth, in frame widths; negative to the left.
    """

    close_up: np.ndarray
    box: np.ndarray
    is_taken: np.ndarray
    overhang: float = 0.0


def depth_axis_of(role: Role) -> int:
    """The axis along which the depth of a surface changes."""
    return Y if role == Role.GROUND else X


def plane_of(label: int, role: Role, frame: Geometry, positions: np.ndarray) -> np.ndarray:
    """The plane (a, b, c) through some positions of a class. Walls may run along the street; foliage faces the camera."""
    if role == Role.GROUND:
        return frame.camera.ground
    if label not in frame.stixels:
        return np.zeros(3)  # infinitely far
    by_column = frame.stixels[label]
    x = positions[:, X]
    disparity = by_column.take((x * len(by_column)).astype(int), mode="clip")
    middle = float(x.mean())
    offset = middle - frame.camera.vanishing_point[X]
    slope = 0.0
    if role == Role.WALL and abs(offset) > _FRONTAL_OFFSET:
        fitted = np.mean((x - middle) * disparity) / (x.var() + 1e-9)
        along_the_street = disparity.mean() / offset
        slope = np.clip(fitted, min(0, along_the_street), max(0, along_the_street))
    return np.array([slope, 0, disparity.mean() - slope * middle])


def remaining_zoom(role: Role, frame: Geometry, cells: np.ndarray) -> np.ndarray:
    """How much each cell [N,2] can grow before its row or column leaves the frame, 1 to `MAX_ZOOM`."""
    if role not in PASSED:
        return np.ones(len(cells))
    height, width = frame.labels.shape
    middle, horizon = frame.camera.vanishing_point
    x, y = cells.T
    if role == Role.GROUND:
        way_out = (y - horizon) / (height / width - horizon)
    else:
        to_the_side = np.maximum((x - middle) / (1 - middle), (middle - x) / middle)
        to_the_top = (horizon - y) / max(horizon, _MIN_HORIZON)
        way_out = np.maximum(to_the_side, to_the_top / _TOP_LEAD[role])
    lines = (cells[:, depth_axis_of(role)] * width / CELL_PX).astype(int)
    farthest_out = np.zeros(lines.max() + 1)
    np.maximum.at(farthest_out, lines, way_out)
    return 1 / farthest_out[lines].clip(1 / MAX_ZOOM, 1)


def next_piece(
    label: int, role: Role, frame: Geometry, cells: np.ndarray, zooms: np.ndarray, is_open: np.ndarray, seam: float
) -> Piece:
    """The piece that begins at the nearest open cell, and reaches as far as one close-up of its plane keeps it sharp.

    Args:
        zooms: the `remaining_zoom` of the cells.
        is_open: which cells have no sharp card yet.
        seam: the width by which pieces overlap, in frame widths.
    """
    if role not in PASSED:
        return Piece(np.eye(3), _unbounded_box(), np.ones(len(cells), bool))
    center = frame.camera.vanishing_point
    start = _Start.among(cells - center, is_open, depth_axis_of(role))

    # The plane of the cells near the start, and the view in which the first of them leaves the frame.
    is_near = start.within_depth_span()
    plane = plane_of(label, role, frame, cells[is_near])
    disparities = cells @ plane[:2] + plane[2]
    zoom = zooms[is_near & is_open].min(initial=zooms[start.cell])
    close_up = close_up_of(plane, center, zoom, disparities[start.cell])

    # The piece ends before the first cell that this view does not suit.
    stays_blurred = zooms > DEPTH_SPAN * zoom_of(close_up, cells, start.axis)
    is_too_far = DEPTH_SPAN * disparities < disparities[start.cell]
    is_taken = start.up_to(stays_blurred | is_too_far | start.beyond_all(is_open))

    box, overhang = _extent(cells[is_taken], start, center, seam, touches_edge=zooms[start.cell] < _AT_THE_EDGE)
    return Piece(close_up, box, is_taken, overhang)


@dataclass(frozen=True)
class _Start:
    """The open cell that is nearest to the camera, and so farthest from the vanishing point along the axis of depth.

    Attributes:
        cell: its number.
        axis: of depth.
        outward: 1 or -1, the direction along the axis in which its surface comes nearer.
        nearness: how far each cell lies from the vanishing point in that direction, [N].
        side: of the vanishing point, 1 for right and -1 for left, if its piece must keep to one; None otherwise.
        is_eligible: which cells lie on that side, and no nearer than this one; bool [N].
    """

    cell: int
    axis: int
    outward: int
    nearness: np.ndarray
    side: int | None
    is_eligible: np.ndarray

    @classmethod
    def among(cls, offsets: np.ndarray, is_open: np.ndarray, axis: int) -> _Start:
        """From the offsets [N,2] of the cells from the vanishing point."""
        distances = offsets[:, Y] if axis == Y else np.abs(offsets[:, X])
        cell = int(np.argmax(np.where(is_open, distances, -np.inf)))
        side = 1 if offsets[cell, X] > 0 else -1
        outward = side if axis == X else 1
        nearness = outward * offsets[:, axis]
        is_eligible = nearness <= nearness[cell]
        if axis == Y and _lies_on_both_sides(offsets):
            return cls(cell, axis, outward, nearness, side, is_eligible & (side * offsets[:, X] >= 0))
        return cls(cell, axis, outward, nearness, None, is_eligible)

    @property
    def own_nearness(self) -> float:
        """That of this cell."""
        return float(self.nearness[self.cell])

    def within_depth_span(self) -> np.ndarray:
        """The eligible cells that are at most `DEPTH_SPAN` times as far as this one."""
        return self.is_eligible & (self.nearness >= self.own_nearness / DEPTH_SPAN)

    def beyond_all(self, others: np.ndarray) -> np.ndarray:
        """Which cells are farther than each of some others, bool [N]."""
        return self.nearness < self.nearness[others].min()

    def up_to(self, is_unfit: np.ndarray) -> np.ndarray:
        """The eligible cells that are nearer than all unfit ones among them, or within `_MIN_PIECE` of this one."""
        far_end = self.nearness[self.is_eligible & is_unfit].max(initial=0)
        return self.is_eligible & (self.nearness > min(far_end, self.own_nearness - _MIN_PIECE))


def _extent(cells: np.ndarray, start: _Start, center: np.ndarray, seam: float, *, touches_edge: bool) -> tuple[np.ndarray, float]:
    """The box and the overhang of a piece with these cells. Across the axis of depth, only the start's side bounds it."""
    box = _unbounded_box()
    if start.side is not None:
        box[_end_toward(-start.side), X] = center[X]
    along = cells[:, start.axis]
    box[:, start.axis] = along.min() - seam / 2, along.max() + seam / 2
    if not touches_edge:
        return box, 0.0
    overhang = start.outward * max(np.ptp(box[:, start.axis]), _MIN_OVERHANG)
    box[_end_toward(start.outward), start.axis] += overhang
    return box, overhang


def _unbounded_box() -> np.ndarray:
    return np.array([[-_EVERYWHERE, -_EVERYWHERE], [_EVERYWHERE, _EVERYWHERE]])


def close_up_of(plane: np.ndarray, vanishing_point: np.ndarray, zoom: float, disparity: float) -> np.ndarray:
    """The homography of a plane after driving so far that its points of some disparity have grown by `zoom`."""
    advance = (1 - 1 / zoom) / max(disparity, MIN_DISPARITY)
    return np.eye(3) - advance * np.outer([*vanishing_point, 1], plane)


def _lies_on_both_sides(offsets: np.ndarray) -> bool:
    is_ahead = np.abs(offsets[:, X]) < offsets[:, Y] / 2
    return bool(is_ahead.mean() < _MIN_MIDDLE_SHARE)


def _end_toward(direction: int) -> int:
    """The row of a box for its end in a direction along an axis."""
    return 1 if direction > 0 else 0
