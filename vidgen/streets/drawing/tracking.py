"""Follows an object through label maps, by chamfer matching of its silhouette to the outline of its class.

The unknowns are the four sides of its box. An outline point at the shares (u, v) of the box, where the silhouette has the normal n,
moves with them by (n_x (1 - u), n_y (1 - v), n_x u, n_y v). Sides that no point shows keep their predicted place and proportions.
"""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import signed_distance
from vidgen.streets.coordinates import scaling
from vidgen.streets.planning.least_squares import Belief

SLACK_PX = 2
"""By which outlines are uncertain."""
_SHAPE_NOISE = 0.04
"""Share of its side by which the outlines of two similar objects differ."""
_INERTIA = 0.1
"""Weight of a box's predicted place, against about 2 for a side that is in full view."""
_RIGIDITY, _FIXED_RIGIDITY = 0.1, 4.0
"""The same for its proportions, and for those that are known."""
_MAX_SURPRISE = 0.35
"""Share of its shorter side by which a box may differ from its prediction; a farther outline is another object's."""
_MAX_SILHOUETTE_PX = 96
"""Larger silhouettes are reduced to this height."""
_MARGIN_PX = 2 * SLACK_PX
_ABREAST = 0.25
"""Share of their height by which the feet of two objects on the same spot may differ."""


class Track:
    """A silhouette that is stretched over a moving box.

    Args:
        known_aspect: its width over height, if that holds whatever the outline; a group of people is not one wide person.

    Attributes:
        box_px: (left, top, right, bottom), also beyond the frame and behind others.
        velocity_px: its change per frame, apart from what the camera causes.
        aspect: the width over height that hidden sides keep.
    """

    def __init__(self, silhouette: np.ndarray, box_px: np.ndarray, known_aspect: float | None = None) -> None:
        self.box_px = box_px.astype(float)
        self.velocity_px = np.zeros(4)
        self._first_size_px = self.size_px
        self.aspect = known_aspect or float(self.size_px[0] / self.size_px[1])
        self._rigidity = _RIGIDITY if known_aspect is None else _FIXED_RIGIDITY
        self.take_shape(silhouette)

    def take_shape(self, silhouette: np.ndarray) -> None:
        """Go on with a silhouette, bool [h,w]."""
        factor = _MAX_SILHOUETTE_PX / len(silhouette)
        if factor < 1:
            size = max(1, round(factor * silhouette.shape[1])), _MAX_SILHOUETTE_PX
            silhouette = cv2.resize(silhouette.astype(np.float32), size, interpolation=cv2.INTER_AREA) > 0.5
        self._extent_px = np.array(silhouette.shape[::-1])
        without_rim = slice(_MARGIN_PX, -_MARGIN_PX)  # which has no gradient
        self._field = signed_distance(np.pad(silhouette, 2 * _MARGIN_PX))[without_rim, without_rim].copy()

    @property
    def size_px(self) -> np.ndarray:
        """Width and height."""
        return np.maximum(self.box_px[2:] - self.box_px[:2], 1)

    @property
    def growth(self) -> np.ndarray:
        """The factors on its first width and height."""
        return (self.size_px + SLACK_PX) / (self._first_size_px + SLACK_PX)

    @property
    def tolerance_px(self) -> float:
        """How far an outline of the same object may lie from its silhouette."""
        return float(SLACK_PX + _SHAPE_NOISE * self.size_px.min())

    def collides(self, other: Track) -> bool:
        """Whether two boxes stand on the same piece of ground, as two cars cannot."""
        _, top, inner_right, upper_foot = np.minimum(self.box_px, other.box_px)
        inner_left, _, _, lower_foot = np.maximum(self.box_px, other.box_px)
        is_abreast = lower_foot - upper_foot < _ABREAST * (lower_foot - top)
        return bool(is_abreast and inner_right - inner_left > min(self.size_px[0], other.size_px[0]) / 2)

    def distance(self, points_px: np.ndarray) -> np.ndarray:
        """How many pixels points float32 [h,w,2] lie outside the silhouette, negative inside, with the gradient: [h,w,3]."""
        rows, columns, _ = self._field.shape
        density = self._extent_px / self.size_px
        into_field = scaling(density, _MARGIN_PX - 0.5 - density * self.box_px[:2])
        x, y = cv2.split(cv2.transform(points_px, into_field[:2]))
        found = cv2.remap(self._field, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
        # cv2.magnitude rounds by where its arrays lie in memory, which differs from run to run.
        beyond_field = np.sqrt((x - x.clip(0, columns - 1)) ** 2 + (y - y.clip(0, rows - 1)) ** 2)
        found[..., 0] = (found[..., 0] + beyond_field) / float(density.mean())
        return found

    def fit(self, outline_px: np.ndarray, num_steps: int) -> np.ndarray:
        """Robust Gauss-Newton steps toward points float32 [N,2], each less tolerant than the last. Returns the box's change."""
        predicted = self.box_px
        expected = Belief.around(predicted, np.full(4, _INERTIA)) + keeps_proportions(self.aspect, self._rigidity)
        max_change_px = SLACK_PX + _MAX_SURPRISE * self.size_px.min()
        for steps_left in range(num_steps if len(outline_px) else 0, 0, -1):
            residuals, jacobian = self._linearized(outline_px)
            weights = geman_mcclure_weights(residuals, steps_left * self.tolerance_px) / self.size_px.mean()
            self.box_px = (Belief.from_residuals(self.box_px, residuals, jacobian, weights) + expected).solve()
            self.box_px = self.box_px.clip(predicted - max_change_px, predicted + max_change_px)
        return self.box_px - predicted

    def _linearized(self, outline_px: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        found = self.distance(outline_px[None])[0]
        distances, normals = found[:, 0], found[:, 1:]
        shares = ((outline_px - self.box_px[:2]) / self.size_px).clip(0, 1)
        return distances, -np.hstack([normals * (1 - shares), normals * shares])


def keeps_proportions(aspect: float, weight: float) -> Belief:
    """That width = aspect * height for the sides of a box."""
    direction = np.array([-1, aspect, 1, -aspect]) / max(aspect, 1)
    return Belief(weight * np.outer(direction, direction), np.zeros(4))


def geman_mcclure_weights(residuals: np.ndarray, scale: float) -> np.ndarray:
    """1 / (1 + (r / scale)^2)^2: the outlines of other objects count for nothing."""
    return 1 / (1 + (residuals / scale) ** 2) ** 2
