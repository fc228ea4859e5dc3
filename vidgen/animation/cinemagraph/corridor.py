"""A street photo as a corridor: level ground between two rows of upright things, which come nearer toward the sides.

Its disparity is the greater of that of the ground, which depends only on the row, and that of the walls, which depends only on the
column. So poles and house corners stay straight, and a camera that goes forward uncovers nothing. Positions and disparities are
in frame widths, as in the street planner.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import ClassVar

import cv2
import numpy as np

from vidgen.animation.cinemagraph.cutouts import plate_behind
from vidgen.animation.cinemagraph.grids import grid_size, odd_side, sampled_sharply
from vidgen.animation.cinemagraph.oscillation import dissolve_at
from vidgen.labeling.street import TABLE, StreetLabels, shows_street
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.masks import blurred, without_small
from vidgen.media.label_roles import OBJECTS, UPRIGHT, Role, is_kind_of, roles_of, where_class, where_role
from vidgen.models.geometry.depth import MIN_DISPARITY, disparity_of, stixels_of, vanishing_point
from vidgen.models.geometry.pinhole import Pinhole
from vidgen.streets.planning.road import Road

_CELLS = 360
_MIN_OBJECT_AREA = 0.002
"""From this share of the photo on, it would show if the ground sheared the wheels of a vehicle or the legs of a person."""
_SMOOTHING_WIDTHS = 0.04
_DRIVE_M = 4.0
"""The camera goes this far in one loop."""
_PURSUIT_M = 20.0
"""It steers along the arc that meets the road this far ahead."""
_MAX_APPROACH = 0.5
"""It covers at most this share of the way to what stands straight ahead."""


@dataclass(frozen=True, eq=False)
class Corridor:
    """The depth of a street.

    Attributes:
        vanishing_point: the position (x, y) to which the road leads.
        walls: the disparity of the upright things in evenly spaced columns. It never falls with the distance from that point.
        hood: the part of the camera's own vehicle that is in view, bool [H,W].
    """

    vanishing_point: tuple[float, float]
    walls: np.ndarray
    hood: np.ndarray

    @classmethod
    def of(cls, classes: np.ndarray) -> Corridor:
        """Fit a corridor to the street planner's depth of a label map, uint8 [H,W]."""
        roles_by_label = roles_of(TABLE.names)
        labels = resize_labels(classes, grid_size(classes.shape, _CELLS))
        roles = roles_by_label[labels]
        width = labels.shape[1]
        horizon = float(vanishing_point(roles)[1])
        road = Road(interval_s=1)
        road.step(labels == TABLE.names.index("road"), where_role(roles, *OBJECTS), horizon)
        middle = int(np.clip(road.vanishing_x * width, 1, width - 1))

        disparity = disparity_of(labels, roles, stixels_of(labels, roles_by_label, horizon), horizon)
        weights = where_role(roles, *UPRIGHT)
        columns = ((weights * disparity).sum(0) + MIN_DISPARITY) / (weights.sum(0) + 1)
        is_traffic = without_small(where_role(roles, Role.TRAFFIC), _MIN_OBJECT_AREA * roles.size)
        feet = (disparity * is_traffic).max(0, keepdims=True)
        feet = cv2.dilate(feet, np.ones((1, odd_side(2 * _SMOOTHING_WIDTHS * width)), np.uint8))[0]
        walls = np.maximum(_outward(_rising, columns, middle), _outward(np.maximum.accumulate, feet, middle))
        walls = _outward(_rising, blurred(walls[None], _SMOOTHING_WIDTHS * width)[0], middle)
        is_low = np.zeros(classes.shape, bool)
        is_low[-1] = True
        return cls((middle / width, horizon), walls, connected_to(is_low, roles_by_label[classes] == Role.HOOD))

    def disparity(self, size: tuple[int, ...], forward: float = 0) -> np.ndarray:
        """Return the disparity, float32 at (height, width), after a camera has gone `forward` by so many of its own heights."""
        x, y = self.offsets(size, forward)
        remaining = 1 - forward * self.walls
        is_ahead = remaining > 0
        wall_x = (np.arange(len(self.walls)) + 0.5) / len(self.walls) - self.vanishing_point[0]
        walls = np.interp(x, wall_x[is_ahead] / remaining[is_ahead], self.walls[is_ahead] / remaining[is_ahead])
        return np.maximum(y, walls.astype(np.float32))

    def way(self, strength: float) -> float:
        """Return how far `forward` a drive goes. It stays clear of what stands ahead."""
        return min(strength * _DRIVE_M / (Pinhole.focal_length * Pinhole.height_m), _MAX_APPROACH / float(self.walls.min()))

    def offsets(self, size: tuple[int, ...], forward: float) -> tuple[np.ndarray, np.ndarray]:
        """Return how far the columns [W] and the rows [H,1] of a frame are from the vanishing point."""
        y, x = ((np.arange(side, dtype=np.float32) + 0.5) / size[1] for side in size[:2])
        return x - self.vanishing_point[0] + self._turn(forward), y[:, None] - self.vanishing_point[1]

    def _turn(self, forward: float) -> float:
        """Return how far the camera has turned right to follow the road. It never turns beyond the edge of the photo."""
        x = self.vanishing_point[0]
        wanted = (x - 0.5) * min(1, 2 * forward * Pinhole.height_m / _PURSUIT_M)
        growths = 1 / (1 - forward * self.walls[[0, -1]]).clip(1e-3) - 1
        return float(np.clip(wanted, *(growths * (-x, 1 - x))))


def street_likelihood(labels: StreetLabels) -> float:
    """Return how sure the labeler is of a road and of the scene around it, from 0 to 1. It takes many a floor for a road."""
    if not shows_street(labels):
        return 0.0
    is_road = where_class(labels.classes, is_kind_of(TABLE.names, "road"))
    return float(min(labels.confidence[is_road].mean(), labels.confidence.mean()))


def _outward(function: Callable[[np.ndarray], np.ndarray], values: np.ndarray, middle: int) -> np.ndarray:
    """Apply a function to the values from one index toward each end."""
    return np.concatenate([function(values[:middle][::-1])[::-1], function(values[middle:])])


def _rising(values: np.ndarray) -> np.ndarray:
    """Return the closest values that never fall: an isotonic regression by pooling adjacent violators."""
    pools: list[tuple[float, int]] = []
    for value in values.tolist():
        total, count = value, 1
        while pools and pools[-1][0] / pools[-1][1] > total / count:
            earlier_total, earlier_count = pools.pop()
            total, count = total + earlier_total, count + earlier_count
        pools.append((total, count))
    return np.concatenate([np.full(count, total / count) for total, count in pools])


@dataclass(frozen=True)
class DriveMove:
    """The move of a camera down a corridor, and whether it goes only one way instead of dissolving into its start."""

    path: ClassVar = "drive"
    description: ClassVar = "the camera drives down the street"

    corridor: Corridor
    is_one_way: bool = False


class Drive:
    """Shows frames from a camera that drives down a corridor, and dissolves into its start at the end unless it goes one way.

    Args:
        frozen: what the caller lays over each frame afterward, bool [H,W].
    """

    def __init__(
        self, photo: np.ndarray, corridor: Corridor, strength: float, frozen: np.ndarray | None = None, *, is_one_way: bool = False
    ) -> None:
        self._corridor = corridor
        self._is_one_way = is_one_way
        self._forward = corridor.way(strength)
        self._hood = blurred(corridor.hood, 1)
        self._uncovering = None if frozen is None else cv2.subtract(plate_behind(photo, frozen), photo, dtype=cv2.CV_16S)

    def view(self, frame: np.ndarray, time: float) -> np.ndarray:
        """Return a frame, uint8 [H,W,3], as the camera sees it at a share of the loop."""
        forward = self._forward * time
        width = frame.shape[1]
        pixels = width / (1 + forward * self._corridor.disparity(frame.shape, forward))
        axes = zip(self._corridor.offsets(frame.shape, forward), self._corridor.vanishing_point, strict=True)
        places = cv2.merge([(offsets * pixels + (width * origin - 0.5)).astype(np.float32) for offsets, origin in axes])
        street = frame if self._uncovering is None else cv2.add(frame, self._uncovering, dtype=cv2.CV_8U)
        kept = self._hood if self._is_one_way else self._hood.clip(dissolve_at(time))
        return cv2.blendLinear(sampled_sharply(street, places), frame, 1 - kept, kept)
