"""Finds cast shadows: ground at an object that is darker than in other frames, and darker than the ground around it.

The first, *darkening*, also holds where something bright has passed, such as foam or a lane marking; the second, *contrast*, holds
for any dark stone. Both are `lost_light`, on the coarse grid. Lengths are in *heights* of the object.
"""

from collections.abc import Iterator
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.imaging.areas import connected_to, rows_of
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import blurred, distance_to, grown, share_by_component
from vidgen.media.imaging.motion import stays_inside, warp
from vidgen.models.scene.camera import BackgroundMotion, Cells, stride_at
from vidgen.models.scene.compositing import BLACK_LEVELS
from vidgen.models.scene.layout import objects_in
from vidgen.models.scene.store import Scene

_NOISE_BLUR_CELLS = 0.8
_RIM, _CORE = 0.07, 0.22
"""The light that is lost at the rim of a shadow, and in its core. Noise rarely reaches the core's."""
_SHADE_NOISE = 0.035
"""Share of the light by which a frame and its plate differ anyway."""

_COMPARED_SIDES = 0.3
"""Frames are compared on the ground within this distance of the objects, plus their height."""
_MAX_CHANGED_SHARE = 0.2
"""If more of that ground differs between frames, their registration has drifted."""

_FEET_HEIGHTS = 0.25
"""The lowest part of an object, from which its shadow starts."""
_MAX_JUMP_HEIGHTS = 0.6
"""How far an object may be above its shadow."""
_MAX_LENGTH_HEIGHTS = 2.0
"""The shadow of a sun 27 degrees above the horizon."""
_MIN_WIDTH_HEIGHTS = 0.1
"""More than a leg."""
_PENUMBRA_HEIGHTS = 0.25
_CONTACT_CELLS = 2.0
_MIN_LIT_SHARE = 0.2
"""Share of a dark patch that other frames must show lit. Errors of registration light less of a patch that stays."""


def find_shadow(scene: Scene, motion: BackgroundMotion, objects_at: Cells, index: int) -> np.ndarray:
    """The cells of a frame in the shadow of some objects, bool [h,w]."""
    objects = objects_at(index)
    darkening = np.zeros(scene.grid, np.float32)
    if samples := list(_losses(scene, motion, objects_at, index)):
        darkening = upper_quantile(np.dstack(samples)) * ~objects
    found = np.zeros_like(objects)
    for component in objects_in(objects):
        found |= shadow_of(component.in_frame(scene.grid), objects, darkening, scene.coarse(index))
    return found


def lost_light(shaded: np.ndarray, lit: np.ndarray) -> np.ndarray:
    """log(lit / shaded) of two images [h,w,3], as [h,w]. A shadow lacks both red and green; the sky still lights it with blue."""
    red, green, _ = cv2.split(np.log((lit + np.float32(BLACK_LEVELS)) / (shaded + BLACK_LEVELS)))
    return blurred(np.minimum(red, green), _NOISE_BLUR_CELLS)


def shade_between(shaded: np.ndarray, lit: np.ndarray, visible: np.ndarray, blur_pixels: float) -> np.ndarray:
    """1 - shaded / lit of two frames, uint8 [H,W,3], without noise, and continued where the ground is not visible; [H,W]."""
    dark, bright = (blurred(cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY), blur_pixels) + BLACK_LEVELS for frame in (shaded, lit))
    lost = interpolated(1 - dark / bright, visible)
    return ((lost - _SHADE_NOISE) / (1 - _SHADE_NOISE)).clip(0, 1)


def _losses(scene: Scene, motion: BackgroundMotion, objects_at: Cells, index: int) -> Iterator[np.ndarray]:
    """The light that each cell has lost against the same ground in one other frame after another; infinite where it is hidden."""
    objects = objects_at(index)
    colors = scene.coarse(index)
    top, height = rows_of(objects)
    ground = grown(objects, _COMPARED_SIDES * min(scene.grid) + height) & ~objects
    ground[: top + height // 2] = False
    for direction in (-1, 1):
        for distance, neighbor in enumerate(motion.shot(index, direction), 1):
            if distance % stride_at(distance):
                continue
            flow = motion.flow_of(neighbor.ground)
            shown = stays_inside(flow, 0) & (warp(objects_at(neighbor.frame).astype(np.float32), flow) == 0)
            if not (compared := shown & ground).any():
                break
            lost = lost_light(colors, warp(scene.coarse(neighbor.frame), flow))
            lost -= np.median(lost[compared])  # exposure
            if np.mean(np.abs(lost[compared]) > _CORE) > _MAX_CHANGED_SHARE:
                break
            yield np.where(shown, lost, np.inf)


def upper_quantile(samples: np.ndarray) -> np.ndarray:
    """The value that a sixth of the finite samples [h,w,N] reach: ground may be lit in only a few frames. 0 if there is none."""
    count = np.isfinite(samples).sum(axis=2)
    rank = 5 * count // 6
    return np.where(count > 0, np.take_along_axis(np.sort(samples), rank[..., None], axis=2)[..., 0], 0)


@dataclass(frozen=True)
class _Footing:
    """Where the shadow of an object can be. Masks are bool [h,w].

    Attributes:
        height: of the object, in cells.
        ground: all that the shadow may cover.
        low_ground: the part of it that is not above the feet.
        seeds: where the shadow may begin, below the object.
        contact: the seeds that touch the object.
    """

    height: int
    feet: np.ndarray
    ground: np.ndarray
    low_ground: np.ndarray
    seeds: np.ndarray
    contact: np.ndarray

    @classmethod
    def of(cls, area: np.ndarray, objects: np.ndarray) -> _Footing:
        top, height = rows_of(area)
        heights_below_top = (np.arange(len(area))[:, None] + 1 - top) / height
        is_low = heights_below_top > 1 - _FEET_HEIGHTS
        feet = area & is_low
        heights_from_feet = distance_to(feet) / height
        ground = (heights_below_top > 0.5) & (heights_from_feet < _MAX_LENGTH_HEIGHTS) & ~objects
        seeds = is_low & (heights_from_feet < _MAX_JUMP_HEIGHTS) & grown(area, 1).any(axis=0)
        return cls(height, feet, ground, ground & is_low, seeds, contact=seeds & grown(area, _CONTACT_CELLS))

    @property
    def bar(self) -> np.ndarray:
        """A kernel of one row, as wide as the narrowest shadow."""
        return np.ones((1, round(_MIN_WIDTH_HEIGHTS * self.height) | 1), np.uint8)


def shadow_of(area: np.ndarray, objects: np.ndarray, darkening: np.ndarray, colors: np.ndarray) -> np.ndarray:
    """The shadow of one of the objects, by hysteresis thresholding: a dark umbra at its feet, and a faint penumbra around that."""
    footing = _Footing.of(area, objects)
    contrast = _flat_contrast(colors, darkening, footing) * ~objects
    # Under a cloudy sky, a shadow shows only where it touches its object, and faintly.
    is_dark = contrast > np.where(footing.contact, _RIM, _CORE)
    changed = footing.ground & is_dark & (darkening > _CORE)
    if not changed.any():
        return changed
    umbra = connected_to(footing.contact, changed)
    typical_contrast = np.median(contrast[umbra if umbra.any() else changed])
    for level in (_RIM, typical_contrast / 2):
        umbra |= _partly_changed(contrast > level, changed, footing)
    is_near = grown(umbra | footing.feet, _PENUMBRA_HEIGHTS * footing.height)
    penumbra = footing.ground & is_near & (darkening > _RIM) & (contrast > -_RIM)
    shadow = connected_to(umbra, umbra | penumbra | footing.feet)
    return (cv2.morphologyEx(shadow.view(np.uint8), cv2.MORPH_CLOSE, footing.bar) > 0) & ~objects  # also between the legs


def _flat_contrast(colors: np.ndarray, darkening: np.ndarray, footing: _Footing) -> np.ndarray:
    """The light that each cell lacks against the lit ground around it. A shadow lies flat, unlike posts and legs that cross it."""
    lit = interpolated(colors, footing.low_ground & (darkening < _CORE)).astype(np.uint8)
    usual = cv2.medianBlur(lit, min(footing.height, *darkening.shape) | 1)
    return cv2.morphologyEx(lost_light(colors, usual), cv2.MORPH_OPEN, footing.bar)


def _partly_changed(is_dark: np.ndarray, changed: np.ndarray, footing: _Footing) -> np.ndarray:
    """The rows of dark patches of which a part changes. They count as a whole: below a slow object, some ground is never lit."""
    patches = share_by_component(is_dark, footing.ground) == 1  # those that lie wholly on the ground
    rows = grown(cv2.dilate(patches.view(np.uint8), footing.bar) > 0, 1) | footing.feet
    changed_below = changed & connected_to(footing.seeds, patches)
    return patches & (share_by_component(rows, changed_below) > _MIN_LIT_SHARE * share_by_component(rows, patches))
