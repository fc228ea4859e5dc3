"""What drawing hands to lighting and to annotations: a G-buffer, whose maps are composed when they are first needed.

Source: Saito and Takahashi, "Comprehensible Rendering of 3-D Shapes", SIGGRAPH 1990.
"""

import functools
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.label_roles import Role, where_role
from vidgen.models.geometry.coordinates import grid
from vidgen.models.geometry.egomotion import Geometry
from vidgen.models.geometry.pinhole import NEAR_M
from vidgen.streets.drawing.geometry import MAX_DISTANCE_M, SceneryGeometry
from vidgen.streets.drawing.layers import ObjectLayer, Tier
from vidgen.streets.library.materials import FRONTAL, GLOW, UP
from vidgen.streets.planning.plan import Plan

_SIDE_CHANGE = 0.05
"""Frame widths around the vanishing point within which walls change from facing right to facing left."""
_OBJECT_NORMAL = (0.0, -0.2, -0.8)
"""The mean normal of a round thing, as it is seen."""
_LAMPLIGHT = np.array([1.0, 0.82, 0.56], np.float32)
_OWN_COLOR = 0.45
"""The share of a lit window's color that is the one which it has by day."""
_LAMP_GAIN = 3.0
"""How much brighter the lamps of traffic are than a white window."""


@dataclass(frozen=True)
class Surfaces:
    """What only lighting needs of the scenery, without its objects.

    Attributes:
        material: see `vidgen.streets.library.materials`.
        sky_alpha: float32 [H,W]. The image is black in the sky, so that another sky leaves no fringe.
        clouds: the brightness of the sky relative to its mean, float32, at a reduced size.
        asphalt: the mean color of the road, [3] in 0..255.
        is_road: bool [H,W].
        sky_colors: what was taken out of a drawn image with the sky, uint8 [H,W,3].
    """

    material: np.ndarray
    sky_alpha: np.ndarray
    clouds: np.ndarray
    asphalt: np.ndarray
    is_road: np.ndarray
    sky_colors: np.ndarray | None = None


@dataclass(frozen=True)
class Drawing:
    """A frame in the light of its photos. See `PaintedCanvas` for the image, labels, flow and ids.

    Attributes:
        layers: the objects, from back to front.
    """

    plan: Plan
    image: np.ndarray
    labels: np.ndarray
    flow: np.ndarray
    ids: np.ndarray
    geometry: SceneryGeometry
    layers: list[ObjectLayer]
    surfaces: Surfaces | None

    @property
    def scenery(self) -> Geometry:
        """The frame without its objects."""
        return self.geometry.frame

    @property
    def original(self) -> np.ndarray:
        """The image with its own sky, as it looks without lighting."""
        if self.surfaces is None or self.surfaces.sky_colors is None:
            return self.image
        return cv2.add(self.image, cv2.convertScaleAbs(self.surfaces.sky_colors * self.scenery_alpha[..., None]))

    @functools.cached_property
    def depth_m(self) -> np.ndarray:
        """The depth along the camera's axis, float32 [H,W]; infinite in the sky."""
        depth_m = self.scenery_depth_m.copy()
        for layer, own_m in zip(self.layers, self.layer_depths_m, strict=True):
            np.copyto(depth_m[layer.window], own_m, where=layer.alpha > 0.5)
        return np.maximum(depth_m, NEAR_M, out=depth_m)

    @functools.cached_property
    def scenery_depth_m(self) -> np.ndarray:
        """The same without objects. A simulator's depth is used wherever its labels show the scenery."""
        depth_m = self.geometry.depth_m.copy()
        if self.plan.depth_m is not None:
            is_known = (self.plan.depth_m > 0) & np.isfinite(self.plan.depth_m)
            np.copyto(depth_m, self.plan.depth_m, where=is_known & (self.plan.geometry.roles == self.scenery.roles))
        depth_m[where_role(self.scenery.roles, Role.SKY)] = np.inf
        return depth_m

    @functools.cached_property
    def layer_depths_m(self) -> list[np.ndarray | float]:
        """The depth of each layer: its own, unless a simulator gives that of a pole or a sign."""
        return list(map(self._depth_of, self.layers))

    @functools.cached_property
    def scenery_alpha(self) -> np.ndarray:
        """The share of each pixel that no object covers, float32 [H,W]."""
        alpha = np.ones(self.labels.shape, np.float32)
        for layer in self.layers:
            alpha[layer.window] *= 1 - layer.alpha
        return alpha

    def facing(self, direction: np.ndarray) -> np.ndarray:
        """Return the dot product of each pixel's normal with a direction in level coordinates, float32 [H,W]."""
        assert self.surfaces is not None
        right, down, ahead = direction.tolist()
        up, frontal = (cv2.extractChannel(self.surfaces.material, channel) * np.float32(1 / 255) for channel in (UP, FRONTAL))
        cosines = cv2.addWeighted(up, -down, frontal, -ahead, 0)
        if right:
            offsets = grid(*up.shape)[0, :, 0] - float(self.scenery.camera.vanishing_point[0])
            cosines -= right * np.tanh(offsets / _SIDE_CHANGE) * np.sqrt(np.maximum(1 - up * up - frontal * frontal, 0))
        for layer in self.layers:
            own = float(direction @ _OBJECT_NORMAL) if layer.normals is None else cv2.transform(layer.normals, direction[None])
            cosines[layer.window] += layer.alpha * (own - cosines[layer.window])
        return cosines

    def glow(self, windows: float, lamps: float) -> np.ndarray:
        """Return the radiance [3,H,W] of windows and of the lamps of traffic, each times a factor. A white window has 1."""
        assert self.surfaces is not None
        levels = np.zeros((3, *self.labels.shape), np.float32)
        if windows:
            tint = np.column_stack([np.eye(3) * 2 * _OWN_COLOR, 255 * (1 - _OWN_COLOR) * _LAMPLIGHT])
            brightness = cv2.extractChannel(self.surfaces.material, GLOW) * self.scenery_alpha * (windows**0.5 / 255**2)
            np.multiply(cv2.split(cv2.transform(self.image, tint)), brightness, out=levels)
        for layer in self.layers:
            window = levels[:, layer.window[0], layer.window[1]]
            window *= 1 - layer.alpha
            if layer.glow is not None:
                window += np.moveaxis(layer.glow, -1, 0) * (layer.alpha * (_LAMP_GAIN * lamps**0.5 / 255))
        return np.square(levels, out=levels)

    def _depth_of(self, layer: ObjectLayer) -> np.ndarray | float:
        if self.plan.depth_m is not None and layer.order[0] >= Tier.POLES:
            given_m = self.plan.depth_m[layer.window]
            is_labeled = (self.plan.geometry.labels[layer.window] == layer.label) & (layer.alpha > 0)
            if (is_known := is_labeled & (given_m > 0) & np.isfinite(given_m)).any():
                return np.where(is_known, given_m, np.median(given_m[is_known]))
        return float(self.scenery_depth_m[layer.window].min(initial=MAX_DISTANCE_M)) if layer.depth_m is None else layer.depth_m
