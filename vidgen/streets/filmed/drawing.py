"""What lighting gets of a filmed frame."""

import math
from dataclasses import dataclass
from typing import ClassVar

import cv2
import numpy as np

from vidgen.models.geometry.egomotion import Geometry
from vidgen.streets.drawing.drawing import Surfaces
from vidgen.streets.drawing.geometry import SceneryGeometry
from vidgen.streets.drawing.layers import ObjectLayer
from vidgen.streets.library.materials import UP
from vidgen.streets.planning.plan import Plan

_SIDE_LIGHT = 0.5
"""The mean cosine between an upright surface and a level light. The frame shows which of them are brighter."""
_WINDOW_COLOR = np.array([0.72, 0.58, 0.36], np.float32)[:, None, None]
_BARE_PANE = 0.3
"""The brightness of a lit window where it is black by day."""
_LAMP_GAIN = 3.0


@dataclass(frozen=True)
class FilmedDrawing:
    """A filmed frame with the attributes of a `Drawing`. Labels, flow, ids and both sharp depths have the size of the plan.

    Attributes:
        original: the frame as it was filmed.
        soft_depth_m: steady, and along the frame's edges. It goes on into the sky, for the twigs that reach there.
        windows, lamps: their brightness [h,w] and their color [h,w,3], from 0 to 1.
    """

    plan: Plan
    image: np.ndarray
    labels: np.ndarray
    flow: np.ndarray
    ids: np.ndarray
    geometry: SceneryGeometry
    depth_m: np.ndarray
    original: np.ndarray
    soft_depth_m: np.ndarray
    scenery_alpha: np.ndarray
    ground_alpha: np.ndarray
    surfaces: Surfaces
    windows: np.ndarray
    lamps: np.ndarray

    layers: ClassVar[list[ObjectLayer]] = []
    layer_depths_m: ClassVar[list[np.ndarray | float]] = []

    @property
    def scenery(self) -> Geometry:
        """The frame without its objects."""
        return self.geometry.frame

    @property
    def scenery_depth_m(self) -> np.ndarray:
        """The depth of that."""
        return self.geometry.depth_m

    def facing(self, direction: np.ndarray) -> np.ndarray:
        """See `Drawing.facing`."""
        right, down, ahead = direction.tolist()
        up = cv2.extractChannel(self.surfaces.material, UP) * np.float32(1 / 255)
        return -down * up + _SIDE_LIGHT * math.hypot(right, ahead) * (1 - up)

    def glow(self, windows: float, lamps: float) -> np.ndarray:
        """See `Drawing.glow`."""
        size = self.image.shape[1::-1]
        levels = np.array([cv2.resize(_LAMP_GAIN * lamps**0.5 * plane, size) for plane in cv2.split(self.lamps)])
        if windows:
            curtains = np.tanh(cv2.cvtColor(self.image, cv2.COLOR_RGB2GRAY) / np.float32(self.surfaces.asphalt.mean()))
            levels += _WINDOW_COLOR * (cv2.resize(windows**0.5 * self.windows, size) * (_BARE_PANE + curtains))
        return np.square(levels, out=levels)
