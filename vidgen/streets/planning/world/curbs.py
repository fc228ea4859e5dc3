"""Curbs: the borders between the road and raised ground, smoothed along their length and over time."""

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.models.geometry.clock import STEADYING_S, retention
from vidgen.models.geometry.coordinates import scaling, warped
from vidgen.streets.planning.world.fronts import runs_of
from vidgen.streets.planning.world.view import FAR_M, View

_SMOOTHING = (0.008, 0.045)
"""Frame widths along a curb over which it is averaged: far away, and near."""
_SMOOTHING_M = 0.45
"""The same in between."""
_STRIDE_PX = 3


@dataclass(frozen=True)
class Curb:
    """A line of places [N,2] with the road on its left, and the class on its right."""

    line_m: np.ndarray
    label: int


class Curbs:
    """Those of one shot. `is_road` and `is_raised` name classes, bool [256]."""

    def __init__(self, is_road: np.ndarray, is_raised: np.ndarray, interval_s: float) -> None:
        self._road_levels = is_road * np.uint8(255)
        self._is_raised = is_raised
        self._is_upright = (~is_road & ~is_raised).view(np.uint8)
        self._kept = retention(interval_s, STEADYING_S)
        self._last: tuple[View, np.ndarray] | None = None

    def step(self, scenery: np.ndarray, view: View) -> list[Curb]:
        """Find those of the next frame, whose road is averaged with what earlier ones showed at the same places."""
        road, width = cv2.LUT(scenery, self._road_levels), scenery.shape[1]
        if self._last is not None:
            last_view, last_road = self._last
            top = int(np.clip(view.horizon * width, 0, len(road) - 1))
            into_last = last_view.from_ground @ np.linalg.inv(view.from_ground)
            into_last_px = scaling(width) @ into_last @ scaling(1 / width, np.array([0, top / width]))
            moved = warped(last_road, into_last_px, road[top:].shape, cv2.INTER_LINEAR, cv2.BORDER_REPLICATE)
            road[top:] = cv2.addWeighted(moved, self._kept, road[top:], 1 - self._kept, 0)
        self._last = view, road
        return self._along(road > 127, scenery, view)

    def in_frame(self, scenery: np.ndarray, view: View) -> list[Curb]:
        """Find those of any frame alone."""
        return self._along(cv2.LUT(scenery, self._road_levels) > 0, scenery, view)

    def _beside(self, scenery: np.ndarray) -> np.ndarray:
        """Return 1 + the raised class that lies near each pixel of the open ground, or 0. The averaged road may lie well off it."""
        width = scenery.shape[1]
        raised = cv2.LUT(scenery, (self._is_raised * np.arange(1, 257)).astype(np.uint8))
        near, far = (cv2.dilate(raised, np.ones(size, np.uint8)) for size in ((5, 5), (3 + width // 32, 3 + width // 12)))
        is_open = cv2.dilate(cv2.LUT(scenery, self._is_upright), np.ones((3, 3), np.uint8)) == 0
        return cv2.copyTo(near, near, far) * is_open

    def _along(self, road: np.ndarray, scenery: np.ndarray, view: View) -> list[Curb]:
        height, width = road.shape
        min_length_px = max(2 * _STRIDE_PX, 3 * _SMOOTHING[0] * width)
        beside = self._beside(scenery)
        curbs = []
        for contour in cv2.findContours(road.view(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_NONE)[0]:
            columns, rows = contour[:, 0].T
            is_curb = (beside[rows, columns] > 0) & (columns > 0) & (columns < width - 1) & (rows < height - 1)
            is_curb &= view.ground_depths_m(contour[:, 0] / width) < FAR_M / 2
            from_a_gap = np.roll(np.arange(len(contour)), -int(is_curb.argmin()))
            for is_run, start, stop in runs_of(is_curb[from_a_gap]):
                if is_run and stop - start > min_length_px:
                    run = from_a_gap[start:stop]
                    positions = _smooth((contour[run, 0] + 0.5) / width, view, width)
                    label = int(np.bincount(beside[rows[run], columns[run]]).argmax()) - 1
                    curbs.append(Curb(view.places_at(positions), label))
        return curbs


def _smooth(positions: np.ndarray, view: View, width_px: int) -> np.ndarray:
    """Smooth a line of neighboring pixels, and thin it out. An end at the edge of the frame goes on beyond it."""
    points_per_width = width_px / _STRIDE_PX
    thinned = positions[np.linspace(0, len(positions) - 1, 1 + len(positions) // _STRIDE_PX).astype(int)]
    margin = int(3 * _SMOOTHING[1] * points_per_width) + 1
    padded = np.pad(thinned, ((margin, margin), (0, 0)), mode="reflect", reflect_type="odd")

    def smoothed(length: float) -> np.ndarray:
        once = cv2.GaussianBlur(padded.T, (0, 1), length * points_per_width)
        return (2 * once - cv2.GaussianBlur(once, (0, 1), length * points_per_width)).T  # Tukey's twicing keeps bends in place

    lightly, strongly = map(smoothed, _SMOOTHING)
    share = np.interp(_SMOOTHING_M * view.pinhole.focal_length / view.ground_depths_m(padded), _SMOOTHING, (0, 1))
    cut_corners = cv2.blur(np.linalg.norm(strongly - lightly, axis=1)[None], (margin, 1))[0]
    share /= 1 + np.square(cut_corners / _SMOOTHING[0])
    ends = positions[[0, -1]]
    is_at_edge = np.minimum(ends, (1, view.pinhole.frame_height) - ends).min(axis=1) < 2 / width_px
    start, stop = np.where(is_at_edge, margin // 2, margin)
    return (lightly + share[:, None] * (strongly - lightly))[start : len(padded) - stop]
