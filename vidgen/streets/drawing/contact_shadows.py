"""Darkens the ground under vehicles and figures, which hide the sky from it."""

import functools

import cv2
import numpy as np

from vidgen.media.imaging.masks import blurred
from vidgen.models.geometry.coordinates import grid, scaling, warped
from vidgen.models.geometry.pinhole import Pinhole, Pose, rotation_by
from vidgen.streets.drawing.views import into_window, window_of
from vidgen.streets.planning.plan import Figure, Plan, Vehicle

_VEHICLE_EXTENT, _FIGURE_EXTENT = np.array([1.7, 1.35]), np.array([2.2, 2.2])
"""Of a shadow's texture, in widths and lengths of what casts it."""
_TEXTURE_PX = 64
_UMBRA, _PENUMBRA, _UNDER_FIGURE = 0.55, 0.35, 0.6
"""The share of light that each takes."""
_CORNERS = np.array([(x, 0, z) for x in (-1, 1) for z in (-1, 1)])


def cast_shadows(image: np.ndarray, ground: np.ndarray, plan: Plan) -> None:
    """Darken an image that has no objects yet, within a mask of the ground."""
    casters: list[Vehicle | Figure] = [*plan.vehicles, *plan.figures]
    for caster in casters:
        _cast(image, ground, *shadow_of(caster), caster.pose, plan.pinhole)


def shadow_of(caster: Vehicle | Figure) -> tuple[np.ndarray, np.ndarray]:
    """Return the darkness under an object as seen from above, and how many meters that texture reaches aside and ahead."""
    of_vehicle, of_figure = _textures()
    if isinstance(caster, Vehicle):
        return of_vehicle, _VEHICLE_EXTENT * (caster.shape.hull_m * caster.scale).max(axis=0)[::2]
    return of_figure, _FIGURE_EXTENT * (caster.kind.width, caster.kind.length) * caster.height_m / 2


@functools.cache
def _textures() -> tuple[np.ndarray, np.ndarray]:
    """Make the darkness under a vehicle and under a figure, as seen from above."""
    offsets = 2 * grid(_TEXTURE_PX, _TEXTURE_PX) - 1
    footprint = ((offsets * _VEHICLE_EXTENT) ** 6).sum(axis=-1) < 1
    blob = (1 - np.square(offsets).sum(axis=-1)).clip(min=0) ** 3
    return _UMBRA * blurred(footprint, 1.2) + _PENUMBRA * blurred(footprint, 4), _UNDER_FIGURE * blob


def _cast(image: np.ndarray, ground: np.ndarray, darkness: np.ndarray, reach_m: np.ndarray, pose: Pose, pinhole: Pinhole) -> None:
    window = window_of(pose.place(_CORNERS * reach_m[[0, 0, 1]]), pinhole, ground.shape)
    if pose.position_m[1] <= 0 or not ground[window].any():
        return
    placement = np.column_stack([rotation_by(pose.heading)[:, ::2] * reach_m, pose.position_m])
    from_ground = into_window(window, ground.shape[1]) @ pinhole.matrix @ placement
    into_texture_px = scaling(_TEXTURE_PX / 2, _TEXTURE_PX / 2) @ np.linalg.inv(from_ground)
    shadow = warped(darkness, into_texture_px, ground[window].shape, cv2.INTER_LINEAR, cv2.BORDER_CONSTANT)
    gain = 1 - blurred(shadow, 0.8) * ground[window]
    image[window] = cv2.multiply(image[window], cv2.merge([gain] * 3), dtype=cv2.CV_8U)
