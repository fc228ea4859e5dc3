"""Decide what each arrow means. On sky, water or smoke it steers the flow, and on a solid thing it sends that on a journey.

On what swings, it turns the wind. Anywhere else, the place around it begins to flow.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.detection import along_edges
from vidgen.animation.cinemagraph.grids import extent, grid_size, point_mask, touched_cells
from vidgen.animation.cinemagraph.head import LIKELY, PATCH_EXTENTS
from vidgen.animation.cinemagraph.journeys import Journey
from vidgen.animation.cinemagraph.motion import FLUIDS, Arrow
from vidgen.animation.cinemagraph.regions import BODIES, SOURCES, RegionKind, bodies_under
from vidgen.animation.cinemagraph.routes import plan_journey
from vidgen.errors import InputError
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.masks import Component, grown, nearest_filled, overlap
from vidgen.models.weights.hub import OfflineError

_CUT_SHARE = 0.15
"""A thing goes on beyond an edge of the photo that it touches along this share of its side."""
_SIDEWAYS_SHARE = 0.2
"""A smaller component of an arrow is the unsteadiness of a hand."""
_MAX_FROZEN_SHARE = 0.05
"""A frozen area may overlap a traveling thing by this much, since a brush is not exact."""
_PLACE_EXTENTS, _PLACE_CELLS = 0.12, 48
"""The radius of the place that an arrow on the background moves, before its outline is fitted to the photo's colors."""
_SWINGING = [RegionKind.HAIR, RegionKind.FLAKES, *(kind for kind in BODIES if kind != RegionKind.FLOATING)]


class _NoTravelerError(Exception):
    """An arrow is not on a thing that can travel. The message says what it is on."""


class Directions(NamedTuple):
    """What some arrows mean.

    Attributes:
        regions: the regions, which go on behind the things that travel.
        arrows: those that steer fluids, in pixels of the photo.
        gusts: those that turn the wind.
        notes: sentences about arrows that do not move what they are on.
    """

    regions: np.ndarray
    arrows: list[Arrow]
    journeys: list[Journey]
    gusts: list[Arrow]
    notes: list[str]


def read_arrows(
    given: Sequence[Arrow], scale: np.ndarray, speed: float, regions: np.ndarray, contents: PhotoContents, frozen: np.ndarray | None
) -> Directions:
    """Sort arrows by what they are on. `scale` has the pixels (x, y) of the photo for each of those that arrows count.

    Raises:
        InputError: a thing cannot follow its arrow.
    """
    result = Directions(regions.copy(), [], [], [], [])
    for original in given:
        name = f"`arrow` {original.x:g},{original.y:g}"
        arrow = Arrow(*np.multiply(original, np.tile(scale, 2)).tolist())
        if regions[int(arrow.y), int(arrow.x)] in FLUIDS:
            result.arrows.append(arrow)
            continue
        if regions[int(arrow.y), int(arrow.x)] in _SWINGING:
            result.gusts.append(arrow)
            continue
        try:
            thing = _thing_at(arrow, regions, contents, frozen)
        except _NoTravelerError as reason:
            result.arrows.append(arrow)
            result.notes.append(f"{name}: {reason}")
            continue
        if thing is None:
            result.arrows.append(arrow)
            result.regions[_place_at(arrow, regions, contents, frozen)] = RegionKind.PAINTED
            continue
        if any(overlap(journey.mask, thing) > LIKELY for journey in result.journeys):
            raise InputError(f"{name}: this object has an arrow already", hint="give each object one arrow")
        if np.isin(regions[thing], [*SOURCES, RegionKind.CHEST]).any():
            raise InputError(
                f"{name}: an object cannot both follow an arrow and steam, smoke or breathe", hint="choose one of them"
            )
        journey = plan_journey(thing, speed * _possible_velocity(thing, arrow, name), contents)
        result.journeys.append(journey)
        _vacate(result.regions, journey.hole | _floating_at(arrow, regions))
    result.journeys.sort(key=lambda journey: Component.of(journey.mask).box[3])
    return result


def _vacate(regions: np.ndarray, mask: np.ndarray) -> None:
    """Continue the surrounding sky and water into the place that a thing leaves."""
    vacant = mask | bodies_under(regions, mask)
    is_clear = ~grown(vacant, PATCH_EXTENTS * extent(mask.shape) / 2)
    np.copyto(regions, nearest_filled(regions * np.isin(regions, FLUIDS), is_clear, vacant), where=vacant)


def _place_at(arrow: Arrow, regions: np.ndarray, contents: PhotoContents, frozen: np.ndarray | None) -> np.ndarray:
    """Return the mask of the scenery around the start of an arrow. It is empty if the arrow only just misses what flows anyway."""
    start = point_mask(arrow[:2], regions.shape)
    near = grown(start, PATCH_EXTENTS * extent(start.shape))
    if np.isin(regions[near], FLUIDS).any():
        return np.zeros_like(start)
    disk = grown(touched_cells(start, grid_size(start.shape, _PLACE_CELLS)), _PLACE_EXTENTS * _PLACE_CELLS)
    place = connected_to(start, near | (along_edges(disk.astype(np.float32), contents.photo) > LIKELY))
    place &= np.isin(regions, (RegionKind.STILL, RegionKind.FOLIAGE, RegionKind.LAMPS)) & (near | ~contents.protected)
    return place if frozen is None else place & ~frozen


def _floating_at(arrow: Arrow, regions: np.ndarray) -> np.ndarray:
    return connected_to(point_mask(arrow[:2], regions.shape), regions == RegionKind.FLOATING)


def _thing_at(arrow: Arrow, regions: np.ndarray, contents: PhotoContents, frozen: np.ndarray | None) -> np.ndarray | None:
    """Return the mask of the whole thing at the start of an arrow, None for scenery, or raise `_NoTravelerError`."""
    pixel = int(arrow.y), int(arrow.x)
    floats = regions[pixel] == RegionKind.FLOATING
    if not any(arrow[2:]):
        raise _NoTravelerError("has no length, so it moves no object")
    if frozen is not None and frozen[pixel]:
        raise _NoTravelerError("starts inside the freeze mask")
    if regions[pixel] == RegionKind.FOLIAGE:
        return None
    try:
        solids = contents.solids
        thing = solids.outline_of_floating(_floating_at(arrow, regions)) if floats else solids.outline_at(arrow[:2])
    except OfflineError as error:
        raise _NoTravelerError(f"cannot look for an object there ({error})") from error
    if thing is not None and frozen is not None and frozen[thing].mean() > _MAX_FROZEN_SHARE:
        raise _NoTravelerError("is on an object that is partly frozen by the freeze mask, so it cannot move as a whole")
    return thing


def _possible_velocity(mask: np.ndarray, arrow: Arrow, name: str) -> np.ndarray:
    """Return the arrow's velocity. A thing that an edge cuts off can only move along that edge or out of the photo."""
    velocity = np.array(arrow[2:])
    sides = Component.of(mask).mask.shape
    edges = {"left": (mask[:, :2].T, 0, 1), "right": (mask[:, -2:].T, 0, -1), "top": (mask[:2], 1, 1), "bottom": (mask[-2:], 1, -1)}
    for edge, (pixels, axis, inward) in edges.items():
        if pixels.any(0).sum() > _CUT_SHARE * sides[axis] and inward * velocity[axis] > 0:
            if abs(velocity[axis]) > _SIDEWAYS_SHARE * np.hypot(*velocity):
                problem = f"the {edge} edge of the photo cuts this object off, so it cannot move away from that edge"
                raise InputError(f"{name}: {problem}")
            velocity[axis] = 0
    return velocity
