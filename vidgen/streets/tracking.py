"""Follows an object through label maps, by chamfer matching of its silhouette to the outline of its class."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.masks import signed_distance
from vidgen.streets.coordinates import scaling
from vidgen.streets.settings import STREET

SLACK = 2
"""Pixels by which outlines are uncertain."""


class Track:
    """A silhouette, bool [h,w], that is stretched over a moving box.

    Attributes:
        box: (left, top, right, bottom) in pixels, also beyond the frame and behind others.
        velocity: its change per frame, apart from what the camera causes.
    """

    def __init__(self, silhouette: np.ndarray, box: np.ndarray) -> None:
        self.box, self.velocity = box.astype(float), np.zeros(4)
        self._extent, self._first_size = np.array(silhouette.shape[::-1]), self.size
        margin = slice(2 * SLACK, -2 * SLACK)
        self._field = signed_distance(np.pad(silhouette, 4 * SLACK))[margin, margin].copy()  # its rim has no gradient

    @property
    def size(self) -> np.ndarray:
        """Width and height."""
        return np.maximum(self.box[2:] - self.box[:2], 1)

    @property
    def growth(self) -> np.ndarray:
        """The factors on its first width and height."""
        return (self.size + SLACK) / (self._first_size + SLACK)

    def collides(self, other: Track) -> bool:
        """Whether two boxes stand on the same piece of ground, as two cars cannot."""
        low, high = np.minimum(self.box, other.box), np.maximum(self.box, other.box)
        is_abreast = high[3] - low[3] < STREET.max_misfit * (high[3] - low[1])
        return bool(is_abreast and low[2] - high[0] > min(self.size[0], other.size[0]) / 2)

    def distance(self, points: np.ndarray) -> np.ndarray:
        """How many pixels points [h,w,2] lie outside the silhouette, negative inside, and the gradient of that: [h,w,3]."""
        density, (rows, columns, _) = self._extent / self.size, self._field.shape
        x, y = cv2.split(cv2.transform(points, scaling(density, 2 * SLACK - 0.5 - density * self.box[:2])[:2]))
        found = cv2.remap(self._field, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
        beyond = cv2.magnitude(x - x.clip(0, columns - 1), y - y.clip(0, rows - 1))
        found[..., 0] = (found[..., 0] + beyond) * float(2 / sum(density))
        return found

    def fit(self, outline: np.ndarray, num_steps: int) -> np.ndarray:
        """Robust Gauss-Newton steps toward points float32 [N,2]; returns the change of the box."""
        predicted, (width, height) = self.box, self._first_size / self._first_size.max()
        stretch = np.array([-height, width, height, -width])  # hidden sides keep the proportions
        for step in reversed(range(num_steps if len(outline) else 0)):
            found, place = self.distance(outline[None])[0], ((outline - self.box[:2]) / self.size).clip(0, 1)
            jacobian = np.hstack([found[:, 1:] * (1 - place), found[:, 1:] * place])
            noise = (SLACK + STREET.shape_noise * self.size.min()) * (step + 1)
            weighted = jacobian.T / (1 + (found[:, 0] / noise) ** 2) ** 2 / self.size.mean()
            information = weighted @ jacobian + STREET.inertia * np.eye(4) + STREET.rigidity * np.outer(stretch, stretch)
            pull = STREET.inertia * (predicted - self.box) - STREET.rigidity * stretch * (stretch @ self.box)
            self.box = self.box + np.linalg.solve(information, weighted @ found[:, 0] + pull)
        return self.box - predicted
