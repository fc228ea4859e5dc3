"""The paths of a camera through the layers of a photo. It returns unless it goes one way.

With places measured from the point that it looks at, a pinhole camera that goes `forward` and by `shift` sees the place p of
disparity d at

    p' = zoom * ((p + shift * d) / (1 - forward * d) - turn)

Source: Niklaus et al., "3D Ken Burns Effect from a Single Image", SIGGRAPH Asia 2019, with layers for their point cloud.
"""

import math
from dataclasses import dataclass
from functools import cached_property
from typing import Literal, NamedTuple

import numpy as np

from vidgen.animation.cinemagraph.depth import DepthLayers, under

CameraPath = Literal["push", "pan", "orbit", "dolly-zoom"]

_PUSH_FORWARD, _PUSH_ZOOM = 0.06, 0.045
"""At the nearest point of a push: the share of the way to the nearest place, and the gain in focal length."""
_SIDEWAYS_EXTENTS = 0.018
"""To each side, in a pan or an orbit: the motion of the nearest place against the distance."""
_PAN_TURN_EXTENTS = 0.014
"""To each side: the motion of the distance."""
_ORBIT_RISE = 0.15
"""The height of an orbit's ellipse over its width."""
_DOLLY_FORWARD = 0.18
"""A dolly zoom goes this share of the way to the nearest place, and widens its view so that the subject keeps its size."""


class Pose(NamedTuple):
    """The terms of the equation above; `shift` and `turn` are (x, y) in pixels."""

    shift: np.ndarray
    forward: float
    turn: np.ndarray
    zoom: float

    def source(self, places: np.ndarray, disparity: np.ndarray | float) -> np.ndarray:
        """The equation solved for p."""
        return (places / self.zoom + self.turn) * (1 - self.forward * disparity) - self.shift * disparity


@dataclass(frozen=True)
class CameraMove:
    """How the camera moves.

    Attributes:
        layers: the depth of the photo.
        is_one_way: whether the camera does not return.
        travel: the factor on the length of the path that suits this depth. Turning and zooming show no depth, and do not get it.
    """

    path: CameraPath
    layers: DepthLayers
    is_one_way: bool = False
    travel: float = 1.0

    @property
    def description(self) -> str:
        """Such as "the camera pushes in"."""
        phrases = {"push": "pushes in", "pan": "pans"}
        if self.layers.has_parallax:
            phrases |= {"orbit": "orbits the subject" if self.layers.cards else "orbits", "dolly-zoom": "makes a dolly zoom"}
        else:
            phrases |= {"orbit": "shifts", "dolly-zoom": "zooms out"}
        return f"the camera {phrases[self.path]}"

    @cached_property
    def pivot(self) -> float:
        """The disparity that an orbit and a dolly zoom keep in its place: that of the subject, or else a middle one."""
        layers = self.layers
        if not layers.has_parallax:
            return 1.0  # all of a flat picture lies behind this, and so it shifts
        if (main := layers.main_card) is not None:
            return float(under(main.mask, main.disparity).mean())
        if layers.subject is not None:
            return float(under(layers.subject, layers.background).mean())
        return float(layers.background.max()) / 2

    def phase(self, time: float) -> float:
        """Return the share of the round trip at a share of the video. One way is half of it, from one extreme to the other."""
        return self.extremes[0] + time / 2 if self.is_one_way else time

    @property
    def extremes(self) -> tuple[float, float]:
        """The two phases whose views differ most."""
        return (-0.25, 0.25) if self.path in ("pan", "orbit") else (0, 0.5)

    def pose(self, phase: float, strength: float, pixels_per_extent: float) -> Pose:
        """Return the pose at a share of the round trip."""
        sine, cosine = math.sin(math.tau * phase), math.cos(math.tau * phase)
        inward = strength * (1 - cosine) / 2
        pixels = strength * pixels_per_extent
        if self.path == "push":
            return Pose(np.zeros(2), self.travel * _PUSH_FORWARD * inward, np.zeros(2), 1 + _PUSH_ZOOM * inward)
        if self.path == "dolly-zoom":
            forward = self.travel * _DOLLY_FORWARD * inward
            return Pose(np.zeros(2), forward, np.zeros(2), 1 - forward * self.pivot)
        if self.path == "pan":
            sideways = np.array([sine * pixels, 0])
            return Pose(self.travel * _SIDEWAYS_EXTENTS * sideways, 0, -_PAN_TURN_EXTENTS * sideways, 1)
        shift = self.travel * _SIDEWAYS_EXTENTS * pixels * np.array([sine, _ORBIT_RISE * cosine])
        return Pose(shift, 0, shift * self.pivot, 1)
