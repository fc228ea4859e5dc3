"""Tells change that was filmed from change that is a fault, given the `Changes` [T,h,w] of one shot.

A fault of processing knows nothing about the scene. Nature obeys it, in three ways:

- Water, smoke and flames lose their shape all along, while the solid things around them are calm.
- A flame or a spark is far brighter than the scene, and its light fades with distance: the darkest parts are calm.
- Snow, rain and spray only add light, while texture that is drawn anew is as often darker as it is brighter.
"""

import cv2
import numpy as np

from vidgen.evaluation.metrics.cells import averaged, frame_means, frame_medians, largest_nearby, length
from vidgen.evaluation.metrics.changes import Changes

SOLID, SHAPELESS = 0.9, 0.75
"""Correlation of coarse structure along the flow: above which a thing keeps its shape, and below which it has lost it."""
MIN_SOLID_AREA = 0.15
"""Share of the frame that must be solid to vouch for the rest."""
CALM_SHARE = 0.5
"""Of the level at which a fault begins, which calm things stay below."""

GLOW_LEVELS = 2.0
"""Of `Changes.glow`, from which a cell that is not solid is a source of light."""
MIN_SOURCE_AREA = 0.008
"""Share of the frame; two cells."""
DARK_SHARE = 0.25
"""Of the frame, which stands for what the light hardly reaches."""
FALLOFF = 5.0
"""How many times more a source changes than those dark parts."""
NIGHT_LEVELS = 32.0
"""Of luma, below which a cell is dark."""
MIN_SCENERY_AREA = 0.4
"""Light bends nothing, so this share of the frame is solid or dark."""
MAX_CAMERA_SPEED = 1.5
"""Pixels per frame. Beyond it, whatever is bright and passes by seems to glow."""
FLAME_LEVELS, BLAZE_AREA = 8.0, 0.2
"""Of `Changes.glow` in a flame; and the share of the frame from which flames are all that there is to see."""

SPARKLING = 0.5
"""Of the texture that lasts one frame, by which its brighter part outweighs its darker one in snow."""


def is_solid(changes: Changes) -> np.ndarray:
    """The cells whose things keep their shape."""
    return averaged(changes.match) > SOLID


def is_fluid(changes: Changes, levels: np.ndarray, limit: float) -> np.ndarray:
    """The cells in and next to what is shapeless for most of the shot, in the frames in which solid things are calm.

    Args:
        levels: [T,h,w] of some kind of change, which is a fault from `limit` on.
    """
    solid = is_solid(changes)
    is_calm = (frame_means(solid) > MIN_SOLID_AREA) & (frame_medians(levels, solid) < CALM_SHARE * limit)
    is_shapeless = np.median(changes.match, axis=0, keepdims=True) < SHAPELESS
    return is_calm & (largest_nearby(is_shapeless, 1) > 0)


def is_firelit(changes: Changes) -> np.ndarray:
    """The frames [T,1,1] whose light comes from a restless source in view, such as a fire or fireworks."""
    solid = is_solid(changes)
    is_source = (averaged(changes.glow) > GLOW_LEVELS) & ~solid
    camera_rests = frame_medians(length(averaged(changes.flow)), solid) < MAX_CAMERA_SPEED
    has_scenery = frame_means(solid | (averaged(changes.color[..., 0]) < NIGHT_LEVELS)) > MIN_SCENERY_AREA
    lights_scenery = (frame_means(is_source) > MIN_SOURCE_AREA) & _fades(changes, is_source) & camera_rests & has_scenery
    return lights_scenery | is_ablaze(changes)


def is_ablaze(changes: Changes) -> np.ndarray:
    """The frames [T,1,1] that flames fill so far that the flow cannot tell what the camera does."""
    is_flame = (averaged(changes.glow) > FLAME_LEVELS) & (averaged(changes.match) < SHAPELESS)
    return (frame_means(is_flame) > BLAZE_AREA) & _fades(changes, is_flame)


def _fades(changes: Changes, is_source: np.ndarray) -> np.ndarray:
    """The frames [T,1,1] in which the light of some cells changes far more than that of the darkest ones, which are dark indeed."""
    luma = averaged(changes.color[..., 0])
    is_dark = luma <= np.quantile(luma, DARK_SHARE, axis=(1, 2), keepdims=True)
    light = averaged(np.abs(changes.shift[..., 0]))
    fades = frame_means(light * is_source) > frame_means(is_source) * FALLOFF * frame_medians(light, is_dark)
    return fades & (frame_medians(luma, is_dark) < NIGHT_LEVELS)


def sparkles(changes: Changes) -> np.ndarray:
    """The cells around which texture that lasts one frame mostly adds light."""
    excess = averaged(changes.sparkle - SPARKLING * changes.transient)
    return np.stack([cv2.blur(frame, (3, 3)) for frame in excess]) > 0
