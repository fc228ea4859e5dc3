"""Gives a drive's own frames the colors of a model's footage.

One matrix serves the whole frame, so no outline of a label shows. It is the least-squares fit from the mean color of each surface
to its color in a drawn street, held near a plain gain for the colors that no surface has, such as those of cars and signs.
"""

import cv2
import numpy as np

from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.label_roles import PASSED
from vidgen.models.geometry.clock import retention
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.lighting.scene import ramp
from vidgen.streets.planning.plan import Plan

_MEMORY_S = 4.0
_SAMPLES = (64, 128)
_STIFFNESS = 20.0
"""Levels of 255. Surfaces must differ by about this much in hue before the matrix treats them differently."""
_HIGHLIGHT_LEVELS = (160, 255)
"""Over these, a frame that is darkened returns to its own brightness, so that sky and lamps stay bright."""


class Grade:
    """That of one shot."""

    def __init__(self, retrieval: Retrieval) -> None:
        library = retrieval.library
        self._is_surface = np.isin(library.roles, PASSED)
        self._colors = np.array([retrieval.light.color(label) for label in range(len(library.class_names))])
        self._road = self._colors[library.legend.is_road.argmax()].clip(min=1)
        self._sums = np.zeros((len(self._colors), 4))  # of each class: red, green, blue, and the number of samples

    def white_balanced(self, lit: np.ndarray) -> np.ndarray:
        """Give a frame only the tint of the camera, since its colors and brightness are those of a weather."""
        return cv2.transform(lit, np.diag(self._road / self._road.mean()))

    def step(self, plan: Plan, frame: np.ndarray) -> np.ndarray:
        """Grade the next frame, uint8 [H,W,3]."""
        labels, colors = (resize_labels(values, _SAMPLES) for values in (plan.geometry.labels, frame))
        is_surface = self._is_surface[labels]
        self._sums *= retention(plan.interval_s, _MEMORY_S)
        np.add.at(self._sums, labels[is_surface], np.insert(colors[is_surface], 3, 1, axis=1))
        if not self._sums.any():
            return frame
        kept = np.square(ramp(cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY).astype(np.float32), *_HIGHLIGHT_LEVELS))
        graded = cv2.transform(frame, self._matrix())
        return cv2.blendLinear(cv2.max(frame, graded), graded, kept, 1 - kept)

    def _matrix(self) -> np.ndarray:
        counts = self._sums[:, 3:]
        shares, own = counts / counts.sum(), self._sums[:, :3] / counts.clip(min=1e-9)
        gains = np.diag((shares * self._colors).sum(axis=0) / (shares * own).sum(axis=0).clip(min=1))
        rest = self._colors - own @ gains
        return gains + np.linalg.solve((shares * own).T @ own + _STIFFNESS**2 * np.eye(3), (shares * own).T @ rest).T
