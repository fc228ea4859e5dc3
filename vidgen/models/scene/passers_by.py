"""Tells unlabeled passers-by from the shadow and the traces of an object, so that they are not removed with it.

One frame cannot tell: someone who is half hidden by the object is as small as a racket, and legs are as dark as a shadow. So each
*mover*, a solid area that differs from the background, is followed through the frames before and after. It is a passer-by if at
some time it is apart from all objects, or too large to be carried. Everything is on the coarse grid.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.masks import Component, closed, components, grown, share_by_component, union
from vidgen.models.scene.changes import Change
from vidgen.models.scene.layout import objects_in
from vidgen.models.scene.traces import MAX_GAP_LENGTHS, reach_of

_FOLLOWED_FRAMES = 24
"""On either side: about the time that it takes to walk past someone."""
_MAX_CARRIED_SHARE = 0.15
"""Of the area of the object that would carry a mover."""
_HOLE_CELLS = 2.0
"""The radius of the holes that are filled: parts of anyone have the color of the background."""
_THIN_CELLS = 2.0
"""The radius of what is too thin for a mover, such as a rim of color, or an edge that is registered badly."""
_MAX_SHADE_SHARE = 0.75
"""An area of which more is shade or holes is no mover."""
_STEP_CELLS, _MIN_SAME_SHARE = 2.0, 0.5
"""A mover goes on in those of the next frame that come this near to this share of it."""
_RIM_CELLS = 2.0
"""A passer-by is widened by this, since the comparison overlooks its outermost cell."""


class Mover(NamedTuple):
    """An area, with the number of cells of the largest object near enough to carry it; 0 if there is none."""

    area: Component
    carrier_cells: int


@dataclass(frozen=True)
class ChangedAreas:
    """What differs from the background in a frame, apart from the objects: all its cells, bool [h,w], and the movers among them."""

    cells: np.ndarray
    movers: Sequence[Mover] = ()


def find_changed_areas(objects: np.ndarray, shadow: np.ndarray, change: Change) -> ChangedAreas:
    """Those of a frame. There are none without an object: a racket that enters before its player is not apart from him."""
    carriers = objects_in(objects)
    known = objects | shadow
    around = union((reach_of(carrier, objects.shape) for carrier in carriers), objects.shape) & ~known
    if not around.any():
        return ChangedAreas(np.zeros_like(objects))
    changed = change.distinct(change.noise(around, known), within=~objects)
    filled = closed(changed & ~(shadow & change.is_darker), _HOLE_CELLS) & ~objects
    thick = grown(grown(filled, -_THIN_CELLS), _THIN_CELLS)
    solid = share_by_component(thick, changed & ~change.is_shade) > 1 - _MAX_SHADE_SHARE
    return ChangedAreas(closed(changed, _HOLE_CELLS) & ~objects, _with_carriers(components(solid), carriers, objects.shape))


def _with_carriers(areas: Sequence[Component], carriers: Sequence[Component], grid: tuple[int, ...]) -> list[Mover]:
    largest_near = np.zeros(grid, int)
    for carrier in carriers:
        is_near = grown(carrier.in_frame(grid), MAX_GAP_LENGTHS * max(carrier.mask.shape))
        largest_near = np.maximum(largest_near, is_near * carrier.num_pixels)
    return [Mover(area, int(largest_near[area.window][area.mask].max())) for area in areas]


def find_passers_by(changed_at: Callable[[int], ChangedAreas], index: int, num_frames: int, claimed: np.ndarray) -> np.ndarray:
    """The cells of the passers-by in a frame, bool [h,w]; only of those who reach into the `claimed` cells, which saves time."""
    changed = changed_at(index)
    before = range(index - 1, max(0, index - _FOLLOWED_FRAMES) - 1, -1)
    after = range(index + 1, min(num_frames, index + _FOLLOWED_FRAMES + 1))
    found = np.zeros_like(claimed)
    for mover in changed.movers:
        whole = _with_legs(mover.area.in_frame(claimed.shape), changed.cells)
        if not (whole & claimed & ~found).any():
            continue
        if _is_alone(mover, mover) or any(_gets_alone(mover, map(changed_at, way)) for way in (before, after)):
            found |= whole
    return found


def _with_legs(body: np.ndarray, changed: np.ndarray) -> np.ndarray:
    """A mover with the changed cells below it. Its legs are too thin to be part of it, or were taken for a shadow."""
    below = np.maximum.accumulate(grown(body, _RIM_CELLS), axis=0)
    return grown(connected_to(body, body | (changed & below)), _RIM_CELLS)


def _is_alone(mover: Mover, first: Mover) -> bool:
    """Whether nothing can carry a mover. An object that gets hidden or leaves the frame is as large as it was at `first`."""
    carrier_cells = max(mover.carrier_cells, first.carrier_cells)
    return mover.carrier_cells == 0 or mover.area.num_pixels > _MAX_CARRIED_SHARE * carrier_cells


def _gets_alone(first: Mover, frames: Iterable[ChangedAreas]) -> bool:
    """Whether a mover goes on, through one frame after another, into one that is alone."""
    followed = [first]
    for changed in frames:
        followed = [mover for mover in changed.movers if _continues(mover, followed, changed.cells.shape)]
        if not followed:
            return False
        if any(_is_alone(mover, first) for mover in followed):
            return True
    return False


def _continues(mover: Mover, earlier: Sequence[Mover], grid: tuple[int, ...]) -> bool:
    is_near = grown(mover.area.in_frame(grid), _STEP_CELLS)
    return any(is_near[one.area.window][one.area.mask].mean() > _MIN_SAME_SHARE for one in earlier)
