"""Where the camera's lane leads: along its own way as far as the look-ahead knows it, and then on an arc that follows the curbs."""

from collections.abc import Sequence

import numpy as np

from vidgen.streets.planning.world.curbs import Curb
from vidgen.streets.planning.world.view import View, direction_of, heading_of

LENGTH_M = 64
_KNOWN_WAY_M = 15
_BENDS = np.linspace(-0.03, 0.03, 41)
"""Radians a meter."""
_USUAL_BEND = 0.008
_HEADING_NOISE = 0.1
_STRAIGHT_VOTES = 8.0
"""The weight of a straight road, in points of curbs."""


def course_of(views: Sequence[View], curbs: Sequence[Curb], road_heading: float) -> np.ndarray:
    """Return places [LENGTH_M,2], a meter apart, from the first view on. Curbs and heading are those of the last view."""
    way_m = [views[0].place_m]
    for view in views[1:]:
        if (view.place_m - way_m[-1]) @ direction_of(view.pose.heading) > 1:
            way_m.append(view.place_m)
    starts = views[-1].pose.heading + np.linspace(-_HEADING_NOISE, _HEADING_NOISE, 21)
    if len(way_m) > _KNOWN_WAY_M:  # the arc must not leave it with a kink
        starts = heading_of(way_m[-1] - way_m[-2])[None]
    headings = _arc(views[-1], curbs, starts[:, None], road_heading)
    places_m = np.vstack([way_m, way_m[-1] + direction_of(headings).cumsum(axis=0)])
    along_m = np.append(0, np.linalg.norm(np.diff(places_m, axis=0), axis=1).cumsum())
    return np.column_stack([np.interp(np.arange(LENGTH_M), along_m, axis) for axis in places_m.T])


def _arc(view: View, curbs: Sequence[Curb], starts: np.ndarray, road_heading: float) -> np.ndarray:
    """Let the points of curbs vote for the arc that runs parallel to them; returns its heading at each meter."""
    votes = _STRAIGHT_VOTES * _bell(np.sin(starts - road_heading) / _HEADING_NOISE) * _bell(_BENDS / _USUAL_BEND)
    for curb in curbs:
        ahead_m = (curb.line_m[1:] - view.place_m) @ direction_of(view.pose.heading)
        errors = heading_of(np.diff(curb.line_m, axis=0)) - starts[..., None] - _BENDS[:, None] * ahead_m
        votes += _bell(np.sin(errors[..., ahead_m < LENGTH_M / 2].astype(np.float32)) / _HEADING_NOISE).sum(axis=-1)
    start, bend = np.unravel_index(votes.argmax(), votes.shape)
    return starts[start] + _BENDS[bend] * np.arange(LENGTH_M).clip(max=LENGTH_M / 2)


def _bell(deviations: np.ndarray) -> np.ndarray:
    return np.exp(-np.square(deviations) / 2)
