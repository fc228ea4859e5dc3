"""Decide what each arrow means. On sky, water or smoke it steers the flow, and on a solid thing it sends that on a journey."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.imaging.areas import connected_to
from vidgen.imaging.interpolation import interpolated
from vidgen.imaging.masks import Component, blurred, closed, distance_to, grown, nearest_filled
from vidgen.single_image.cinemagraph.bodies import waterline
from vidgen.single_image.cinemagraph.contents import PhotoContents
from vidgen.single_image.cinemagraph.grids import box_mask, convex_hull, extent, odd_side
from vidgen.single_image.cinemagraph.head import LIKELY, PATCH_EXTENTS, SUSPECTED
from vidgen.single_image.cinemagraph.journeys import Journey
from vidgen.single_image.cinemagraph.motion import FLUIDS, Arrow
from vidgen.single_image.cinemagraph.regions import BODIES, SOURCES, RegionKind, bodies_under
from vidgen.weights.hub import OfflineError

_CUT_SHARE = 0.15
"""A thing goes on beyond an edge of the photo that it touches along this share of its side."""
_SIDEWAYS_SHARE = 0.2
"""A smaller component of an arrow is the unsteadiness of a hand."""
_SHADOW_HEIGHTS, _SHADOW_LIGHT = 0.4, 0.75
"""A shadow lies within this distance of the foot of its thing, and has at most this share of the ground's light."""
_CONTACT_HEIGHTS = 0.05
"""Of a doubtful shadow, only what is this near to the thing goes along."""
_MIN_HORIZON_HEIGHTS = 0.5
"""The horizon is taken to be at least so far above the foot of a thing, which limits how fast that grows."""
_PART_LEVELS = 30
"""A mast or a rope differs by this much from what is behind it."""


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
        pixel = int(arrow.y), int(arrow.x)
        if regions[pixel] in FLUIDS:
            result.arrows.append(arrow)
            continue
        if any(journey.mask[pixel] for journey in result.journeys):
            raise InputError(f"{name}: this object has an arrow already", hint="give each object one arrow")
        found = "is on a frozen part" if frozen is not None and frozen[pixel] else _thing_at(arrow, regions, contents)
        if isinstance(found, str):
            result.arrows.append(arrow)
            result.notes.append(f"{name}: {found}")
            continue
        if np.isin(regions[found], [*SOURCES, RegionKind.CHEST]).any():
            raise InputError(f"{name}: an object cannot travel while it steams, smokes or breathes", hint="choose one of them")
        journey = _journey(found, speed * _possible_velocity(found, arrow, name), contents)
        result.journeys.append(journey)
        left = journey.hole | bodies_under(regions, journey.hole) | connected_to(_at(pixel, regions), np.isin(regions, BODIES))
        behind = nearest_filled(regions * np.isin(regions, FLUIDS), ~grown(left, PATCH_EXTENTS * extent(left.shape) / 2), left)
        np.copyto(result.regions, behind, where=left)
    result.journeys.sort(key=lambda journey: Component.of(journey.mask).box[3])
    return result


def _at(pixel: tuple[int, int], like: np.ndarray) -> np.ndarray:
    mask = np.zeros(like.shape, bool)
    mask[pixel] = True
    return mask


def _thing_at(arrow: Arrow, regions: np.ndarray, contents: PhotoContents) -> np.ndarray | str:
    """Return the mask of the whole thing at the start of an arrow, or the reason why there is none."""
    pixel = int(arrow.y), int(arrow.x)
    try:
        if regions[pixel] == RegionKind.FLOATING:
            return _trimmed(connected_to(_at(pixel, regions), regions == RegionKind.FLOATING), contents)
        if regions[pixel] in (RegionKind.FOLIAGE, *BODIES):
            return "is on something that sways in its place and cannot travel"
        if contents.solids.may_be_at(arrow[:2]):
            contents.finder.fetch()
        box = contents.solids.box_at(arrow[:2])
        if box is not None:
            mask = contents.outliner.closely_in(box)
            if distance_to(mask)[pixel] < PATCH_EXTENTS * extent(mask.shape):
                return contents.solids.with_riders(mask)
    except OfflineError as error:
        return f"cannot look for an object there ({error})"
    return "is on the background, and not on an object that could travel"


def _trimmed(generous: np.ndarray, contents: PhotoContents) -> np.ndarray:
    """Return a floating thing without the sky and water in its mask, and with the ropes between its masts."""
    photo = contents.photo
    patch_pixels = PATCH_EXTENTS * extent(generous.shape)
    outline = contents.outliner.closely_in(Component.of(generous).box) & grown(generous, patch_pixels / 3)
    differs = abs(photo - interpolated(photo, ~grown(generous, 2))).max(2) > 2 * _PART_LEVELS
    is_line = cv2.absdiff(photo, cv2.medianBlur(photo, max(3, odd_side(patch_pixels)))).max(2) > _PART_LEVELS
    in_sky = grown(convex_hull(generous), 2 * patch_pixels) & (contents.probability("sky") > SUSPECTED)
    is_thing = contents.probability("thing", "being") > LIKELY
    parts = outline | (generous & differs & is_thing) | ((generous | in_sky) & is_line)
    parts &= connected_to(outline, grown(parts, 2))
    return closed(parts, 2) | parts if parts.any() else generous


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


def _journey(mask: np.ndarray, velocity: np.ndarray, contents: PhotoContents) -> Journey:
    """Find the ground that a thing stands on, with its shadow and its horizon."""
    left, top, right, bottom = Component.of(mask).box
    reach = _SHADOW_HEIGHTS * (bottom - top)
    is_level = (contents.probability("ground", "lake", "sea", "river") > SUSPECTED) & ~mask
    below = box_mask(np.array([left - reach, bottom - reach / 2, right + reach, bottom + reach]), mask.shape) & ~mask
    if not below.any() or is_level[below].mean() < SUSPECTED:
        return Journey(mask, np.zeros_like(mask), tuple(velocity))
    far_row = np.percentile(np.nonzero(connected_to(below, is_level))[0], 1) - PATCH_EXTENTS * extent(mask.shape)
    horizon = min(far_row, bottom - _MIN_HORIZON_HEIGHTS * (bottom - top))
    is_glossy = contents.probability("lake", "sea", "river") > SUSPECTED  # a polished floor mirrors too
    if contents.solids.may_float(mask) or is_glossy[below].mean() > SUSPECTED:
        is_dry = (contents.probability("ground", "plant") > LIKELY) | (contents.probability("lettering") > SUSPECTED)
        is_thing = (contents.probability("thing", "being") > LIKELY) | (contents.probability("lettering") > SUSPECTED)
        patch_pixels = PATCH_EXTENTS * extent(mask.shape)
        neighbors = grown(is_thing & ~grown(mask, 2 * patch_pixels), patch_pixels)
        return Journey(mask, _reflection(mask) & ~mask & ~is_dry, tuple(velocity), horizon, floats=True, neighbors=neighbors)
    light = blurred(contents.photo.mean(2), 1)
    beside = box_mask(np.array([left - reach, bottom - reach, right + reach, bottom + reach]), mask.shape)
    is_dark = light < _SHADOW_LIGHT * np.median(light[below & is_level])
    may_be_shadow = is_dark & beside & (is_level | convex_hull(mask) | (below & mask.any(0)))
    shadow = connected_to(grown(mask, 2), may_be_shadow) & ~mask
    if (contents.probability("still")[shadow] > LIKELY).any():  # it has run into a wall or a post
        shadow &= grown(convex_hull(mask), _CONTACT_HEIGHTS * (bottom - top))
    return Journey(mask, shadow, tuple(velocity), horizon)


def _reflection(mask: np.ndarray) -> np.ndarray:
    """Return the mirror image of a thing below its waterline, with a margin for the ripples."""
    area = Component.of(mask)
    rows, columns = np.nonzero(convex_hull(mask))
    surface = waterline(area)[columns - area.box[0]]
    mirrored = np.zeros_like(mask)
    mirrored[(2 * surface - rows - 1).clip(0, len(mask) - 1), columns] = True
    return grown(mirrored, PATCH_EXTENTS * extent(mask.shape) / 2)
