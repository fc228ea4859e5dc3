"""A town's road markings, for label maps that have none.

They are laid ahead of the camera, a section of its course at a time, and then stay. A section gets lines between its lanes and
along its edges. The last one before a junction gets arrows, a stop line and a crossing, and the junction itself nothing.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.models.geometry.coordinates import sample
from vidgen.streets.planning.world.course import LENGTH_M
from vidgen.streets.planning.world.view import View, above, normals_of
from vidgen.streets.planning.world.walls import FADE_S

_SECTION_M = 9
_DASH_M = 3.0
_LINE_M = 0.13
_BAR_M = 0.5
"""The width of a stop line, and of a crossing's stripes."""
_LANE_M = 3.3
_ARROW_M = np.array([(-0.08, 0), (-0.08, 2.4), (-0.28, 2.4), (0, 4), (0.28, 2.4), (0.08, 2.4), (0.08, 0)])
_PROBES_M = np.arange(0, 14, 0.25)
"""How far to each side the road is looked for."""
_OVERVIEW_M = 14
"""From nearer, a frame does not show the whole width of a road."""
_CORNER = 0.4
"""Radians by which a section turns if it goes around a corner."""

Roads = Sequence[tuple[View, np.ndarray]]
"""The mask of the road, uint8, in the present frame and in some later ones."""


@dataclass(frozen=True)
class Marking:
    """A polygon of paint, [N,2] places."""

    outline_m: np.ndarray
    opacity: float


@dataclass
class _Section:
    """The paint of a part of the course.

    Attributes:
        room_m: how far the road reaches to the left and the right, side streets aside.
    """

    end_m: np.ndarray
    room_m: np.ndarray
    outlines_m: list[np.ndarray]
    laid_s: float
    removed_s: float = np.inf


class Markings:
    """Those of one shot."""

    def __init__(self) -> None:
        self._sections: list[_Section] = []
        self._fading: list[_Section] = []

    def at(self, time_s: float) -> list[Marking]:
        """Return the paint at some time. That of the first frame does not fade in."""
        self._fading = [section for section in self._fading if time_s < section.removed_s + FADE_S]
        markings = []
        for section in self._fading + self._sections:
            age_s = time_s - section.laid_s if section.laid_s else FADE_S
            opacity = min(age_s, section.removed_s + FADE_S - time_s, FADE_S) / FADE_S
            markings += [Marking(outline_m, opacity) for outline_m in section.outlines_m]
        return markings

    def follow(self, course_m: np.ndarray, roads: Roads, time_s: float, *, keeps_left: bool) -> None:
        """Remove the sections that have left the course, and lay new ones."""
        self._sections = [one for one in self._sections if np.linalg.norm(one.end_m - course_m[0]) < LENGTH_M]
        for number, section in enumerate(self._sections):
            station, offset_m = _locate(section.end_m, course_m)
            if station and np.linalg.norm(offset_m) > _LANE_M * (1 / 3 + station / LENGTH_M):
                self.remove(time_s, number)
                break
        station, offset_m = _locate(self._sections[-1].end_m, course_m) if self._sections else (0, np.zeros(2))
        offset_m = offset_m * (station > 0)
        for start in range(station, LENGTH_M - 2 * _SECTION_M, _SECTION_M):
            line_m = course_m[start : start + _SECTION_M + 1] + np.linspace(offset_m, offset_m / 2, _SECTION_M + 1)
            offset_m = offset_m / 2
            here_m, next_m = (_room_at(first, course_m, roads) for first in (start, start + _SECTION_M))
            self._lay(line_m, here_m, next_m, time_s, keeps_left=keeps_left)

    def remove(self, time_s: float, first: int = 0) -> None:
        """Let the sections from one on fade out."""
        for section in self._sections[first:]:
            section.removed_s = time_s
            self._fading.append(section)
        del self._sections[first:]

    def _lay(self, line_m: np.ndarray, here_m: np.ndarray, next_m: np.ndarray, time_s: float, *, keeps_left: bool) -> None:
        room_m = np.median(here_m, axis=0)
        usual_m = self._sections[-1].room_m if self._sections else room_m
        normals = normals_of(line_m)
        shapes_m: list[np.ndarray] = []
        if not _is_junction(here_m, usual_m) and normals[0] @ normals[-1] > np.cos(_CORNER):
            shapes_m += _approach(room_m, keeps_left=keeps_left) if _is_junction(next_m, room_m) else _lines(room_m)
        outlines_m = [_bend_along(shape_m, line_m, normals) for shape_m in shapes_m]
        self._sections.append(_Section(line_m[-1], np.minimum(room_m, usual_m + _LANE_M / 2), outlines_m, time_s))


def _locate(place_m: np.ndarray, course_m: np.ndarray) -> tuple[int, np.ndarray]:
    """Return the nearest point of a course, and the way from there."""
    station = int(np.linalg.norm(course_m - place_m, axis=1).argmin())
    return station, place_m - course_m[station]


def _room_at(start: int, course_m: np.ndarray, roads: Roads) -> np.ndarray:
    """Measure how far the road reaches to the left and right along a section, [N,2], in the nearest frame with an overview."""
    stations = np.maximum(start + np.arange(1, _SECTION_M, 2), _OVERVIEW_M)
    place_m = course_m[stations[0]]
    view, road = next((one for one in roads[::-1] if one[0].project(above(place_m))[1] > _OVERVIEW_M), roads[0])
    probes_m = course_m[stations, None] + np.append(-_PROBES_M, _PROBES_M)[:, None] * normals_of(course_m)[stations, None]
    is_road = sample(road, view.project(above(probes_m))[0].clip(-1, 2), cv2.INTER_NEAREST) > 0
    is_road = is_road.reshape(len(stations), 2, -1) & (_PROBES_M[-1] > _PROBES_M)
    return _PROBES_M[is_road.argmin(axis=-1)]


def _is_junction(room_m: np.ndarray, usual_m: np.ndarray) -> bool:
    return bool((room_m - usual_m).max() > 2 * _LANE_M or room_m.min() == _PROBES_M[-1])


def _borders(room_m: np.ndarray) -> Iterator[tuple[float, float]]:
    """Yield where lanes end to the side, and how much road lies beyond. The camera is in the middle of one."""
    for side, reach_m in zip((-1, 1), room_m, strict=True):
        for aside_m in np.arange(_LANE_M / 2, min(reach_m - _BAR_M, 3 * _LANE_M), _LANE_M):
            yield side * aside_m, reach_m - aside_m


def _lines(room_m: np.ndarray) -> Iterator[np.ndarray]:
    """Yield a dash between two lanes, and an edge line beside the last, as (aside, along)."""
    for aside_m, beyond_m in _borders(room_m):
        is_edge = beyond_m < 2 / 3 * _LANE_M
        yield _stripe(aside_m, _LINE_M, 0, _SECTION_M if is_edge else _DASH_M)


def _approach(room_m: np.ndarray, *, keeps_left: bool) -> Iterator[np.ndarray]:
    """Yield the paint before a junction."""
    stop_m = _SECTION_M - _DASH_M - 2 * _BAR_M
    side, reach_m = (-1, room_m[0]) if keeps_left else (1, room_m[1])
    for aside_m, _ in _borders(room_m):
        yield _stripe(aside_m, _LINE_M, 0, stop_m)
    for aside_m in side * np.arange(0, reach_m - _LANE_M / 3, _LANE_M):
        yield np.add(_ARROW_M, (aside_m, 0))
        yield _stripe(aside_m, _LANE_M, stop_m - _BAR_M, stop_m)
    for aside_m in np.arange(_BAR_M - room_m[0], room_m[1] - _BAR_M, 2 * _BAR_M):
        yield _stripe(aside_m, _BAR_M, _SECTION_M - _DASH_M, _SECTION_M)


def _stripe(aside_m: float, width_m: float, start_m: float, stop_m: float) -> np.ndarray:
    middle_m = np.linspace((aside_m, start_m), (aside_m, stop_m), 2 + int(stop_m - start_m))
    half_m = np.array([width_m / 2, 0])
    return np.vstack([middle_m - half_m, middle_m[::-1] + half_m])


def _bend_along(shape_m: np.ndarray, line_m: np.ndarray, normals: np.ndarray) -> np.ndarray:
    aside_m, along_m = shape_m.T
    x, z, right_x, right_z = (np.interp(along_m, np.arange(len(line_m)), values) for values in (*line_m.T, *normals.T))
    return np.column_stack([x + aside_m * right_x, z + aside_m * right_z])
