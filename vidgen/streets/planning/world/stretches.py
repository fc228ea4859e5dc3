"""The ground is paved in stretches, each in the direction that the road has there, so that paving and wheel tracks run along it."""

from dataclasses import dataclass

import numpy as np

from vidgen.streets.planning.world.view import View, direction_of, heading_of, right_of

_AHEAD_M = 40
"""A stretch begins so far away that its texture cannot be made out yet."""
_LENGTHS_M = (15.0, 150.0)
MAX_SKEW = 0.2
"""Radians between the road and its paving."""


@dataclass(frozen=True)
class Stretch:
    """The ground beyond a line across the road. A later stretch lies on top, and the first reaches everywhere."""

    number: int
    origin_m: np.ndarray
    direction: np.ndarray

    def along_m(self, place_m: np.ndarray) -> float:
        """Return how far a place lies beyond its beginning."""
        return float((place_m - self.origin_m) @ self.direction)

    def from_frame(self, view: View) -> np.ndarray:
        """Return the matrix from a position to (meters across it, meters along it, 1) over the depth."""
        into_world = np.eye(3)
        into_world[:2] = np.column_stack([right_of(self.direction), self.direction, self.origin_m])
        return np.linalg.inv(view.from_ground @ into_world)


def pave(stretches: tuple[Stretch, ...], course_m: np.ndarray) -> tuple[Stretch, ...]:
    """Drop the stretches that the camera has left, and begin one where the last no longer suits the course."""
    if not stretches:
        return (Stretch(0, course_m[0], direction_of(heading_of(course_m[_AHEAD_M // 2] - course_m[0]))),)
    reached = max((index for index, one in enumerate(stretches) if one.along_m(course_m[0]) > 0), default=0)
    stretches, last = stretches[reached:], stretches[-1]
    origin_m = course_m[_AHEAD_M]
    direction = direction_of(heading_of(course_m[_AHEAD_M + 1] - course_m[_AHEAD_M // 2]))
    is_skewed = direction @ last.direction < np.cos(MAX_SKEW)
    if np.linalg.norm(origin_m - last.origin_m) < _LENGTHS_M[0 if is_skewed else 1]:
        return stretches
    return (stretches[0], *stretches[1:][-2:], Stretch(last.number + 1, origin_m, direction))
