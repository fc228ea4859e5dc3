"""Where the road leads, and where the camera is on it, from the straight parts of its edges and markings."""

import cv2
import numpy as np

from vidgen.models.geometry.clock import retention
from vidgen.models.geometry.depth import MIN_DISPARITY

_PLACES = np.linspace(-0.2, 1.2, 141)
"""On the horizon, in frame widths."""
_STRAIGHTNESS_PX, _MIN_LENGTH = 1.5, 0.03
_MAX_CONTOURS = 24
_MIN_SLOPE = 0.06
"""A flatter edge runs across the road, or is too far to tell."""
_ANGLE_NOISE, _BEND = 0.02, 0.02
"""Errors of an edge: in radians, and in frame widths at the horizon."""
_AHEAD = 0.06 * np.exp(-np.square((_PLACES - 0.5) / 0.15) / 2)
"""Votes for a road that lies ahead, in frame widths of edges."""
_VOTE_MEMORY_S = 0.41
_SIDE_MEMORY_S = 3.3
_OFF_CENTER = 0.7
"""Camera heights by which the middle of the road lies to the right in left-hand traffic, at least."""


class Road:
    """The road of one shot.

    Attributes:
        vanishing_x: where it leads, in frame widths.
    """

    def __init__(self, interval_s: float) -> None:
        self._interval_s = interval_s
        self._votes = np.zeros(len(_PLACES))
        self._room_on_the_right = 0.0
        self.vanishing_x = 0.5

    @property
    def suggests_left_hand_traffic(self) -> bool:
        """Whether the camera has mostly kept to its left half."""
        return bool(self._room_on_the_right > 0)

    def step(self, asphalt: np.ndarray, objects: np.ndarray, horizon: float) -> None:
        """Take in the next masks of the road without its markings, and of what stands on it."""
        self._votes *= retention(self._interval_s, _VOTE_MEMORY_S)
        self._votes += _AHEAD + _votes_of(_straight_edges(asphalt, objects), horizon)
        self.vanishing_x = float(np.average(_PLACES, weights=(self._votes / self._votes.max()) ** 8))

        height, width = asphalt.shape
        disparities = (np.arange(height) + 0.5) / width - horizon
        lefts, rights = asphalt.argmax(axis=1), width - asphalt[:, ::-1].argmax(axis=1)
        rows = np.flatnonzero((disparities > MIN_DISPARITY) & (lefts > 0) & (rights < width))
        rows = rows[~objects[rows, lefts[rows] - 1] & ~objects[rows, rights[rows]]]
        if len(rows) and _is_straight(lefts[rows], rights[rows]):
            middle = np.median(((lefts + rights)[rows] / (2 * width) - self.vanishing_x) / disparities[rows])
            self._room_on_the_right *= retention(self._interval_s, _SIDE_MEMORY_S)
            self._room_on_the_right += np.clip(middle - _OFF_CENTER, -1, 1)


def _is_straight(lefts: np.ndarray, rights: np.ndarray) -> bool:
    """Whether the edges of the road part steadily toward the camera, as they do not in a bend or at a junction."""
    return bool((lefts[-1] < lefts[len(lefts) // 2] < lefts[0]) and (rights[-1] > rights[len(rights) // 2] > rights[0]))


def _straight_edges(asphalt: np.ndarray, objects: np.ndarray) -> np.ndarray:
    """Return the ends [N,2,2] of the straight parts of an outline, as positions, but for those along objects and the frame."""
    contours, _ = cv2.findContours(asphalt.view(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_SIMPLE)
    longest = sorted(contours, key=len)[-_MAX_CONTOURS:]
    polygons = [cv2.approxPolyDP(contour, _STRAIGHTNESS_PX, closed=True) for contour in longest]
    ends_px = np.concatenate([np.zeros((0, 2, 2), int), *(np.hstack([one, np.roll(one, 1, axis=0)]) for one in polygons)])
    is_spoiled = cv2.dilate(objects.view(np.uint8), np.ones((7, 7), np.uint8), borderType=cv2.BORDER_CONSTANT, borderValue=(1,))
    columns, rows = ends_px.sum(axis=1).T // 2
    return (ends_px[is_spoiled[rows, columns] == 0] + 0.5) / asphalt.shape[1]


def _votes_of(edges: np.ndarray, horizon: float) -> np.ndarray:
    """Let each edge vote with its length for the place where it meets the horizon."""
    across, down = (edges[:, 1] - edges[:, 0]).T
    lengths = np.hypot(across, down)
    is_useful = (lengths > _MIN_LENGTH) & (np.abs(down) > _MIN_SLOPE * lengths)
    x, y = edges[is_useful].mean(axis=1).T
    slants = across[is_useful] / down[is_useful]
    places = x + (horizon - y) * slants
    errors = _BEND * (1 + np.abs(slants) / 2) + _ANGLE_NOISE * np.abs(y - horizon) * (1 + slants**2)
    return np.exp(-np.square((_PLACES[:, None] - places) / errors) / 2) @ (lengths[is_useful] * np.sqrt(_BEND / errors))
