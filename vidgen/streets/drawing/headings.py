"""Which way a vehicle faces, and how its picture changes as it turns.

A *heading* is the angle in degrees from the line of sight to where an object faces: 0 shows its rear, 180 its front, and at +90 it
points right. Label maps tell three things about it. The width of the box tells how much of the side shows. Growth that the camera
does not explain tells oncoming traffic from that which drives ahead. And a car points toward where it goes of its own accord.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from vidgen.streets.camera import FOCAL_LENGTH

_LENGTH_PER_WIDTH = 2.4
"""Of a car."""
_MAX_STRETCH = 1.6
"""Of the end or the side of a view that stands in for another heading."""
_CLEAR_GROWTH = 0.15
"""Logarithm of a change of size that is no trembling of an outline."""
_DEPTH_ERROR = 0.6
"""Share of the motion that the camera explains by which a standing car may seem to move."""
_CLEAR_SHIFT = 0.4
"""Heights of the object."""
_MAX_SPEED = 1.5
"""Of a car, in its own heights a frame. A far box that grows faster than that allows has only been fitted anew."""
_MIN_HEIGHT = 1e-3
"""Frame widths."""
_MEMORY = 0.95
"""Share of the motion so far that still counts a frame later, so that a car may turn."""


@dataclass
class Travel:
    """The recent motion of a box, divided into its own and what the camera causes.

    Attributes:
        own, from_camera: each the shift to the right in heights of the box, and the logarithm of its growth.
    """

    own: np.ndarray
    from_camera: np.ndarray

    @classmethod
    def none(cls) -> Travel:
        """That of a new object."""
        return cls(np.zeros(2), np.zeros(2))

    def add(self, before: np.ndarray, if_standing: np.ndarray, now: np.ndarray) -> None:
        """Count a step, given the box in positions before it, where it would be if the object stood still, and where it is."""
        shift, growth = _change(if_standing, now)
        max_growth = _MAX_SPEED * abs(now[3] - now[1]) / FOCAL_LENGTH
        self.own = _MEMORY * self.own + [shift, np.clip(growth, -max_growth, max_growth)]
        self.from_camera = _MEMORY * self.from_camera + _change(before, if_standing)

    @property
    def is_oncoming(self) -> bool | None:
        """None while it may as well be parked."""
        return self._is_positive(1, _CLEAR_GROWTH)

    @property
    def goes_right(self) -> bool | None:
        """None while it may as well be parked."""
        return self._is_positive(0, _CLEAR_SHIFT)

    def _is_positive(self, axis: int, least: float) -> bool | None:
        is_clear = abs(self.own[axis]) > least + _DEPTH_ERROR * abs(self.from_camera[axis])
        return bool(self.own[axis] > 0) if is_clear else None


def _change(first: np.ndarray, second: np.ndarray) -> np.ndarray:
    heights = [max(box[3] - box[1], _MIN_HEIGHT) for box in (first, second)]
    shift = (second[::2].mean() - first[::2].mean()) / heights[1]
    return np.array([shift, np.log(heights[1] / heights[0])])


def points_right_along_the_road(offset: float, is_oncoming: bool) -> bool:
    """A car that faces away points at the vanishing point, from which it has this horizontal offset."""
    return (offset < 0) != is_oncoming


def bearing_of(offset: float) -> float:
    """The obliquity of a car that follows the road, at a horizontal offset from the vanishing point."""
    return float(np.degrees(np.arctan(abs(offset) / FOCAL_LENGTH)))


def heading_of(obliquity: float, is_oncoming: bool, points_right: bool) -> float:
    """The heading of a car whose axis has an angle of 0 to 90 degrees to the line of sight."""
    angle = 180 - obliquity if is_oncoming else obliquity
    return angle if points_right else -angle


def obliquity_of(headings: np.ndarray) -> np.ndarray:
    """The angle between the axis and the line of sight, 0 to 90 degrees."""
    return 90 - np.abs(np.abs(headings) - 90)


def obliquity_for(aspect: float, view_headings: np.ndarray, view_aspects: np.ndarray) -> float:
    """The obliquity at which an object has a width over height, between those of its views."""
    order = np.argsort(obliquity_of(view_headings), kind="stable")
    rising_aspects = np.maximum.accumulate(view_aspects[order])
    return float(np.interp(aspect, rising_aspects, obliquity_of(view_headings)[order]))


def angle_between(headings: np.ndarray, heading: float) -> np.ndarray:
    """Degrees, 0 to 180."""
    return np.abs((headings - heading + 180) % 360 - 180)


def corner_of(heading: float) -> float:
    """Where the end of a car meets its side, as a share of its picture's width from the left."""
    end = abs(np.cos(np.radians(heading)))
    side = _LENGTH_PER_WIDTH * abs(np.sin(np.radians(heading)))
    end_is_left = (heading >= 0) == (abs(heading) < 90)
    return float((end if end_is_left else side) / (end + side))


def turned_columns(shares: np.ndarray, view_heading: float, heading: float) -> np.ndarray:
    """Where a view has what the picture of another heading shows at some shares of its width: end and side stretch apart.

    Source: Seitz and Dyer, "View Morphing", SIGGRAPH 1996, for the two faces of a box.
    """
    if not abs(heading - view_heading) < 90 or (abs(heading) < 90) != (abs(view_heading) < 90):
        return shares  # they show other faces, or the view's heading is unknown
    source = corner_of(view_heading)
    target = np.clip(corner_of(heading), 1 - _MAX_STRETCH * (1 - source), _MAX_STRETCH * source)
    return np.interp(shares, [-1, 0, np.clip(target, 0, 1), 1, 2], [-1, 0, source, 1, 2])
