"""Decide what each arrow means. On sky, water or smoke it steers the flow, and on a solid thing it sends that on a journey."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.grids import extent, point_mask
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


class _NoTravelerError(Exception):
    """An arrow is not on a thing that can travel. The message says what it is on."""


class Directions(NamedTuple):
    """What some arrows mean.

    Attributes:
        regions: the regions, which go on behind the things that travel.
        arrows: those that steer fluids, in pixels of the photo.
        notes: sentences about arrows that do not move what they are on.
    """

    regions: np.ndarray
    arrows: list[Arrow]
    journeys: list[Journey]
    notes: list[str]


def read_arrows(
    given: Sequence[Arrow], scale: np.ndarray, speed: float, regions: np.ndarray, contents: PhotoContents, frozen: np.ndarray | None
) -> Directions:
    """Sort arrows by what they are on. `scale` has the pixels (x, y) of the photo for each of those that arrows count.

    Raises:
        InputError: a thing cannot follow its arrow.
    """
    result = Directions(regions.copy(), [], [], [])
    for original in given:
        name = f"`arrow` {original.x:g},{original.y:g}"
        arrow = Arrow(*np.multiply(original, np.tile(scale, 2)).tolist())
        if regions[int(arrow.y), int(arrow.x)] in FLUIDS:
            result.arrows.append(arrow)
            continue
        try:
            thing = _thing_at(arrow, regions, contents, frozen)
        except _NoTravelerError as reason:
            result.arrows.append(arrow)
            result.notes.append(f"{name}: {reason}")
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


def _floating_at(arrow: Arrow, regions: np.ndarray) -> np.ndarray:
    return connected_to(point_mask(arrow[:2], regions.shape), regions == RegionKind.FLOATING)


def _thing_at(arrow: Arrow, regions: np.ndarray, contents: PhotoContents, frozen: np.ndarray | None) -> np.ndarray:
    """Return the mask of the whole thing at the start of an arrow, or raise `_NoTravelerError`."""
    pixel = int(arrow.y), int(arrow.x)
    floats = regions[pixel] == RegionKind.FLOATING
    if not any(arrow[2:]):
        raise _NoTravelerError("has no length, so it moves no object")
    if frozen is not None and frozen[pixel]:
        raise _NoTravelerError("starts inside the freeze mask")
    if regions[pixel] in (RegionKind.FOLIAGE, *BODIES) and not floats:
        raise _NoTravelerError("starts on something that is animated in place and cannot follow an arrow")
    try:
        solids = contents.solids
        thing = solids.outline_of_floating(_floating_at(arrow, regions)) if floats else solids.outline_at(arrow[:2])
    except OfflineError as error:
        raise _NoTravelerError(f"cannot look for an object there ({error})") from error
    if thing is None:
        raise _NoTravelerError("is on the background, not on an object that could follow an arrow")
    if frozen is not None and frozen[thing].mean() > _MAX_FROZEN_SHARE:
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
