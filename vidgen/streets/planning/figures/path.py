"""The detections of one figure, and where they put it in any frame.

At a constant velocity, a figure's distance 1 / height is linear in time, and so are x / height and top / height. Lines are fitted
to these, with weights that fall with the time from the wanted frame. That smooths, bridges an occlusion, and predicts.
"""

from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np

from vidgen.models.geometry.pinhole import Pinhole
from vidgen.streets.planning.figures.detector import FigureDetection
from vidgen.streets.planning.track import Viewpoint

_PLACE_SPAN_S = 0.3
_HEIGHT_SPAN_S = 0.75
"""At this time from the wanted frame, a detection has an eighth of its weight."""
_SLOPE_DAMPING = 0.02**2
"""Seconds squared. Detections that span less time tell no velocity."""
_HEIGHT_NOISE = 0.08
_MAX_GROWTH = 1.5
_MIN_FORWARD = 0.05


class Extent(NamedTuple):
    """The middle, the top and the height of a figure, in frame widths."""

    x: float
    top: float
    height: float

    def locate(self, pinhole: Pinhole, height_m: float, toe_m: float = 0.0) -> np.ndarray:
        """Return the point under its middle in level coordinates. Its lowest point in the frame is nearer than that by `toe_m`."""
        rays = (pinhole.ray(self.x, y) for y in (self.top, self.top + self.height))
        head, toe = (ray / max(ray[2], _MIN_FORWARD) for ray in rays)
        ahead_m = (height_m + max(0, toe[1]) * toe_m) / (toe[1] - head[1])
        return np.array([ahead_m * (head[0] + toe[0]) / 2, ahead_m * head[1] + height_m, ahead_m])


@dataclass(eq=False)
class FigurePath:
    """A figure's detections, the camera of each, and the place (x, z) in the world that each suggests."""

    detections: list[FigureDetection] = field(default_factory=list)
    viewpoints: list[Viewpoint] = field(default_factory=list)
    places_m: list[np.ndarray] = field(default_factory=list)

    @property
    def duration_s(self) -> float:
        """From its first detection to its last."""
        return self.viewpoints[-1].time_s - self.viewpoints[0].time_s

    def add(self, found: FigureDetection, viewpoint: Viewpoint) -> None:
        """Continue it."""
        position_m = Extent(found.x, found.top, found.height).locate(viewpoint.pinhole, found.kind.height_m)
        self.detections.append(found)
        self.viewpoints.append(viewpoint)
        self.places_m.append(viewpoint.pose.place(position_m)[::2])

    def forget(self, count: int) -> None:
        """Drop its first detections."""
        del self.detections[:count], self.viewpoints[:count], self.places_m[:count]

    def times_from(self, time_s: float) -> np.ndarray:
        """Return the seconds from some time to each detection."""
        return np.array([one.time_s for one in self.viewpoints]) - time_s

    def extent_at(self, time_s: float) -> Extent:
        """Estimate where it is at some time."""
        times = self.times_from(time_s)
        table = np.array([(one.x, one.top, 1 / one.height, one.x_weight, one.height_weight) for one in self.detections])
        x, top, distances, x_weights, height_weights = table.T
        weights = height_weights * kernel(times, _HEIGHT_SPAN_S) / distances**2
        distance, slope = fit_line(times, distances, weights)
        agreement = 1 / (1 + np.square(((distance + slope * times) / distances - 1) / _HEIGHT_NOISE))
        distance, slope = fit_line(times, distances, weights * agreement)
        smooth = np.maximum(distance + slope * np.append(times, 0), distances.min() / _MAX_GROWTH)
        weights = x_weights * kernel(times, _PLACE_SPAN_S)
        aside, _ = fit_line(times, x * smooth[:-1], weights)
        down, _ = fit_line(times, top * smooth[:-1], weights * agreement)
        return Extent(*np.array([aside, down, 1]) / smooth[-1])


def kernel(times: np.ndarray, width: float) -> np.ndarray:
    """Weigh times by their nearness to 0, with tails that reach across any gap."""
    return (1 + np.square(times / width)) ** -3


def fit_line(times: np.ndarray, values: np.ndarray, weights: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Fit values [T] or [T,C] by weighted least squares; returns the value at time 0, and the slope."""
    weights = weights / weights.sum()
    middle = weights @ times
    levers = weights * (times - middle)
    slope = levers @ values / max(levers @ times, _SLOPE_DAMPING)
    return weights @ values - middle * slope, slope
