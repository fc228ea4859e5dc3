"""Finds what belongs to an object although its mask lacks it: a racket, a fingertip, a rim of color, the edge of a shadow.

Such a *trace* differs from the background (`changes`), hangs on the object, and is small beside it; mere shade may have any size.
Everything is on the coarse grid.
"""

import numpy as np

from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.masks import Component, components, grown, without_small
from vidgen.models.scene.changes import Change

_REACH_LENGTHS = 0.7
"""How far a trace can reach from its object, in lengths of that."""
_MIN_AREA_SHARE, _MAX_AREA_SHARE = 0.01, 0.3
"""Of the object's area. A smaller change is noise, unless it touches the object."""
MAX_GAP_LENGTHS = 0.15
"""A handle or a string is too thin to show, so a trace may lie this far from its object."""
_RIM_CELLS = 2.0
"""A trace is widened by this, since the comparison overlooks its outermost cell. So near, any change counts as a trace."""


def reach_of(component: Component, grid: tuple[int, ...]) -> np.ndarray:
    """The cells in which an object can have traces."""
    return grown(component.in_frame(grid), _REACH_LENGTHS * max(component.mask.shape))


def traces_of(component: Component, known: np.ndarray, change: Change) -> np.ndarray:
    """The traces of one object, bool [h,w].

    Args:
        known: the cells of all objects and their shadows.
    """
    area = component.in_frame(known.shape)
    reach = reach_of(component, known.shape)
    if not (around := reach & ~known).any():
        return around
    noise = change.noise(around, known)
    changed = change.distinct(noise, within=~known)
    touches = connected_to(grown(area, 1), changed)
    changed = touches | without_small(changed, _MIN_AREA_SHARE * component.num_pixels)
    found = change.faint(noise) & ~known & grown(area, _RIM_CELLS)
    half_gap = MAX_GAP_LENGTHS * max(component.mask.shape) / 2
    for group in components(connected_to(grown(connected_to(area, known), half_gap), grown(changed, half_gap))):
        trace = changed[group.window] & group.mask
        solid = trace & ~change.is_shade[group.window]
        if np.count_nonzero(solid) < _MAX_AREA_SHARE * component.num_pixels and reach[group.window][solid].all():
            found[group.window] |= trace & reach[group.window]
    return grown(found, _RIM_CELLS)
