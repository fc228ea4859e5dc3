"""Paint on the road: where the label maps have it, or else lane lines that follow the road's edges.

On the ground, a position (x, y) lies Z = f / d camera heights ahead and X = (x - v_x) / d to the side, where d = y - v_y. Edges and
lines share their direction a and their bend b, as in Dickmanns' road model, and each has its own distance c from the camera:

    X = c + a Z + b Z^2,   or in the frame   x - v_x = c d + a + b / d    (for f = 1)
"""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import blurred
from vidgen.streets.camera import FOCAL_LENGTH, CameraStep
from vidgen.streets.planning.depth import MIN_DISPARITY
from vidgen.streets.planning.least_squares import Belief, cauchy_weights

_LINES = np.array([-3.9, -1.3, 1.3, 3.9])
"""Camera heights to the side: the car is in the middle of its lane."""
_ROOM_TO_BEGIN, _ROOM_TO_LAST = 1.7, 0.6
"""Camera heights of road beyond a line."""
_SIDE_STREET, _CROSSROADS = 3.5, 1.5
"""Camera heights by which the road reaches beyond its edge at a junction: on one side, or on both."""
_MAX_HALF_WIDTH = 6.5
"""Camera heights. Without an edge this near on either side, the car is on a junction or a square."""
_CORNER, _MIN_SPEED = 0.04, 0.1
"""A sharper turn, in radians for each camera height, goes around a corner. A slower car counts as this fast."""
_AHEAD = np.arange(0, FOCAL_LENGTH / MIN_DISPARITY, 0.25)
"""Camera heights; junctions are remembered at these distances, since their corners leave the frame before they are reached."""
_JUNCTION_GAIN = 0.25
_LINE_WIDTH, _DASH, _PERIOD = 0.1, 2.3, 7.0
"""Camera heights."""
_GUESS = Belief.around(np.array([-4.0, 4.0, 0, 0]), 1 / np.array([4, 4, 0.02, 0.003]) ** 2)
"""Of the left edge's c, the right edge's c, a and b."""
_EDGE_MEMORY = 0.9
_EDGE_NOISE, _EDGE_CORRELATION_ROWS = 0.01, 20
"""Least error of an edge in frame widths, and the number of rows over which errors are alike."""
_NUM_STEPS = 4
_FADE_FRAMES = 12
_OUTLINE_BLUR_PX = 0.8
_PAINT_GAIN, _PAINT_OFFSET = 1.9, 22
"""Paint is this much lighter than the road, in the same light and with the same wear."""


class Markings:
    """The paint of one shot.

    Args:
        adds_lanes: whether roads without labeled markings get lane lines; not if their photos may show some.
    """

    def __init__(self, adds_lanes: bool) -> None:
        self._adds_lanes = adds_lanes
        self._opacities: np.ndarray | None = None
        self._known = Belief.nothing(len(_GUESS.evidence))
        self._road = _GUESS.solve()
        self._traveled = 0.0
        self._junctions = np.zeros(len(_AHEAD))

    def step(self, labeled: np.ndarray, road: np.ndarray, camera: CameraStep) -> np.ndarray | None:
        """The opacity of paint, float32 [H,W], given where markings are labeled and where the road is; None for no paint."""
        if labeled.any():
            self._adds_lanes = False
            return blurred(labeled, _OUTLINE_BLUR_PX)
        height, width = road.shape
        first_row = int(np.clip(np.ceil((camera.horizon + MIN_DISPARITY) * width), 0, height))
        if not self._adds_lanes or not road[first_row:].any():
            return None
        disparities = (np.arange(first_row, height) + 0.5) / width - camera.horizon
        self._traveled = (self._traveled + camera.speed * FOCAL_LENGTH) % _PERIOD
        self._fit_edges(road[first_row:], disparities, camera.vanishing_point[0])
        alpha = np.zeros(road.shape, np.float32)
        dashes = dash_coverage(disparities, 1 / width, self._traveled)
        dashes *= self._between_junctions(road[first_row:], disparities, camera)
        for distance, opacity in zip(_LINES, self._faded_opacities(), strict=True):
            if opacity > 0:
                middles = camera.vanishing_point[0] + curve_terms(disparities) @ [distance, *self._road[2:]]
                _add_line(alpha[first_row:], middles * width, _LINE_WIDTH * disparities * width, opacity * dashes)
        return alpha * road

    def _fit_edges(self, road: np.ndarray, disparities: np.ndarray, middle: float) -> None:
        """Robust recursive least squares on the first and the last column of the road in each row, unless the frame cuts it."""
        width = road.shape[1]
        jacobians, offsets = [], []
        for side, columns in enumerate((road.argmax(axis=1), width - road[:, ::-1].argmax(axis=1))):
            is_edge = road.any(axis=1) & (columns > 0) & (columns < width)
            jacobians.append(np.insert(curve_terms(disparities[is_edge]), 1 - side, 0, axis=1))
            offsets.append(columns[is_edge] / width - middle)
        jacobian, wanted = np.concatenate(jacobians), np.concatenate(offsets)
        remembered = self._known = self._known.faded(_EDGE_MEMORY)
        for _ in range(_NUM_STEPS if len(wanted) else 0):
            residuals = jacobian @ self._road - wanted
            weights = cauchy_weights(residuals, _EDGE_NOISE) / _EDGE_CORRELATION_ROWS
            self._known = remembered + Belief.from_residuals(self._road, residuals, jacobian, weights)
            self._road = (self._known + _GUESS).solve()

    def _between_junctions(self, road: np.ndarray, disparities: np.ndarray, camera: CameraStep) -> np.ndarray:
        """Probe for road well beyond its edges, and return the opacity of lines in each row."""
        height, width = road.shape
        sides = np.array([-1, 1])
        half_widths = sides * self._road[:2]
        narrow = np.minimum(half_widths, _MAX_HALF_WIDTH)
        probes = [*sides * (narrow + _CROSSROADS), *(sides * (half_widths + _SIDE_STREET))[half_widths == narrow]]
        curves = np.array([[aside, *self._road[2:]] for aside in probes])
        columns = ((camera.vanishing_point[0] + curves @ curve_terms(disparities).T) * width).astype(int)
        is_in_frame = (columns >= 0) & (columns < width)
        is_road = is_in_frame & road[np.arange(height), columns.clip(0, width - 1)]
        is_turning = abs(camera.rotation.yaw) > _CORNER * max(abs(camera.speed), _MIN_SPEED)
        is_junction = is_road[:2].all(axis=0) | is_road[2:].any(axis=0) | is_turning

        # In a first frame, a junction whose near corners are out of view reaches up to the camera.
        is_known = is_junction | is_in_frame.all(axis=0)
        if self._opacities is None and is_known.any():
            nearest = np.flatnonzero(is_known)[-1]
            is_junction[nearest:] |= is_junction[nearest] & road[nearest:, [0, -1]].all()
            is_known[:] = True

        distances = FOCAL_LENGTH / disparities
        seen, certainty = (np.interp(_AHEAD, distances[::-1], rows[::-1]) for rows in (is_junction, is_known))
        remembered = np.interp(_AHEAD + camera.speed * FOCAL_LENGTH, _AHEAD, self._junctions)
        gain = 1 if self._opacities is None else _JUNCTION_GAIN
        self._junctions = remembered + gain * certainty * (seen - remembered)
        return np.interp(np.interp(distances, _AHEAD, self._junctions), (0.4, 0.7), (1, 0))

    def _faded_opacities(self) -> np.ndarray:
        left, right = self._road[:2]
        needed = _ROOM_TO_BEGIN if self._opacities is None else np.where(self._opacities > 0.5, _ROOM_TO_LAST, _ROOM_TO_BEGIN)
        wanted = (np.minimum(_LINES - left, right - _LINES) > needed).astype(float)
        last = wanted if self._opacities is None else self._opacities
        self._opacities = last + (wanted - last).clip(-1 / _FADE_FRAMES, 1 / _FADE_FRAMES)
        return self._opacities


def curve_terms(disparities: np.ndarray) -> np.ndarray:
    """The factors of c, a and b in each row, [N,3]."""
    return np.stack([disparities, np.ones_like(disparities), 1 / disparities], axis=1)


def dash_coverage(disparities: np.ndarray, pixel: float, traveled: float) -> np.ndarray:
    """The share of each row that a dashed line covers, after the car has traveled some camera heights."""
    far, near = (FOCAL_LENGTH / (disparities + half_row) + traveled for half_row in (-pixel / 2, pixel / 2))

    def painted_until(distance: np.ndarray) -> np.ndarray:
        return distance // _PERIOD * _DASH + np.minimum(distance % _PERIOD, _DASH)

    return (painted_until(far) - painted_until(near)) / (far - near)


def paint(canvas: np.ndarray, alpha: np.ndarray) -> None:
    """Lighten a canvas by the result of `Markings.step`."""
    left, top, width, height = cv2.boundingRect((alpha > 0).view(np.uint8))
    window = np.s_[top : top + height, left : left + width]
    if height:
        painted = cv2.convertScaleAbs(canvas[window], alpha=_PAINT_GAIN, beta=_PAINT_OFFSET)
        canvas[window] = cv2.blendLinear(painted, canvas[window], alpha[window], 1 - alpha[window])


def _add_line(alpha: np.ndarray, middles_px: np.ndarray, widths_px: np.ndarray, opacities: np.ndarray) -> None:
    """Draw a line through the rows of `alpha`. A slanted one is spread over the columns that it crosses in a row."""
    spread_px = np.maximum(1, np.abs(np.gradient(middles_px))) if len(middles_px) > 1 else np.ones(1)
    reach_px = min(int((widths_px + spread_px).max() / 2) + 2, alpha.shape[1])
    columns = middles_px.astype(int)[:, None] + np.arange(-reach_px, reach_px + 1)
    aside_px = np.abs(columns + 0.5 - middles_px[:, None])
    overlap_px = np.minimum((widths_px + spread_px)[:, None] / 2 - aside_px, np.minimum(widths_px, spread_px)[:, None])
    coverage = opacities[:, None] * overlap_px / spread_px[:, None]
    rows, places = np.nonzero((coverage > 0) & (columns >= 0) & (columns < alpha.shape[1]))
    alpha[rows, columns[rows, places]] = coverage[rows, places]
