"""Point at what should move, by a click or a word."""

import logging
from collections.abc import Sequence
from typing import Literal, NamedTuple, get_args

import numpy as np

from vidgen.animation.cinemagraph.breathing import chest_of
from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.grids import point_mask
from vidgen.animation.cinemagraph.head import LIKELY, SUSPECTED
from vidgen.animation.cinemagraph.plumes import mouth_in, mouth_of
from vidgen.animation.cinemagraph.regions import BODIES, KINDS, RegionKind, bodies_under
from vidgen.animation.cinemagraph.solids import CHIMNEYS, VESSELS
from vidgen.animation.images import size_text
from vidgen.errors import ConfigError, InputError
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.masks import Component, depth_inside
from vidgen.models.weights.hub import OfflineError

log = logging.getLogger(__name__)

Movement = Literal["auto", "sway", "flow", "flicker", "rock", "breathe", "steam", "smoke", "still"]
ADDED_MOVEMENTS = ("rock", "breathe", "steam", "smoke")
"""Only the loop of a photo can draw these."""

_KINDS: dict[str, dict[str, RegionKind]] = {
    "sway": {"plant": RegionKind.PLANT, "cloth": RegionKind.CLOTH},
    "flow": {
        "sky": RegionKind.SKY,
        "lake": RegionKind.RIVER,
        "sea": RegionKind.SEA,
        "river": RegionKind.RIVER,
        "fall": RegionKind.FALL,
        "fountain": RegionKind.FOUNTAIN,
        "smoke": RegionKind.SMOKE,
    },
    "flicker": {"fire": RegionKind.FIRE, "lightning": RegionKind.LIGHT},
}
"""For each movement, what each class of the head becomes."""
_KINDS["auto"] = {**_KINDS["sway"], **_KINDS["flow"], **_KINDS["flicker"], "lake": RegionKind.LAKE}
_OTHERWISE = {"sway": RegionKind.CLOTH, "flow": RegionKind.PAINTED, "flicker": RegionKind.LIGHT}
_VAPORS = {"steam": (RegionKind.STEAM_SOURCE, VESSELS), "smoke": (RegionKind.SMOKE_SOURCE, CHIMNEYS)}
"""Each of these movements has a kind of source, and the names of things that it usually rises from."""
_DETAILS = {
    RegionKind.HAIR: (("hair",), "sway"),
    RegionKind.FIREWORKS: (("fireworks",), "flicker"),
    RegionKind.LAVA: (("lava",), "flow"),
    RegionKind.AURORA: (("aurora",), "flow"),
    RegionKind.LAMPS: (("lights", "stars"), "flicker"),
    RegionKind.FLAKES: (("flakes", "snow", "petals", "sparks"), "flow"),
}
"""The words for the kinds that the head finds better than the detector and SAM do, and the movement of each."""
_MIN_PROBABILITY = 0.15
"""Over an outline. It is low, since the user has already said that this moves."""
_MAX_PENDANT_AREA = 0.1
"""Share of the photo. An unknown thing that is told to sway keeps its shape, unless it is larger, as a curtain is."""


class Pointer(NamedTuple):
    """Something in a photo, and how it moves.

    Attributes:
        at: a pixel (x, y) on it, or its name in English, such as "flag"; a name means all that are found.
        movement: "auto" is what suits it.
    """

    at: tuple[float, float] | str
    movement: Movement = "auto"

    def __str__(self) -> str:
        return f"`find` {self.at!r}" if isinstance(self.at, str) else f"`click` {self.at[0]:g},{self.at[1]:g}"


def check_pointers(pointers: Sequence[Pointer], size: tuple[int, int]) -> None:
    """Check pointers into a photo of (height, width).

    Raises:
        ConfigError: a movement is unknown, or a click is outside the photo.
    """
    for pointer in pointers:
        if pointer.movement not in get_args(Movement):
            expected = f"{', '.join(get_args(Movement)[1:-1])} or still"
            raise ConfigError(f"{pointer}: unknown movement {pointer.movement!r}; expected {expected}")
        if not isinstance(pointer.at, str) and not (0 <= pointer.at[0] < size[1] and 0 <= pointer.at[1] < size[0]):
            raise ConfigError(f"{pointer}: is outside the image of {size_text(size)}")


def pointed(regions: np.ndarray, contents: PhotoContents, pointers: Sequence[Pointer], scale: np.ndarray) -> np.ndarray:
    """The regions with what is pointed at; a later pointer overrules an earlier one.

    Args:
        scale: pixels (x, y) of the photo for each of those that clicks count.

    Raises:
        InputError: a word is not found, or it is not clear how something should move.
        OfflineError: a network is missing.
    """
    regions = regions.copy()
    for pointer in pointers:
        point = None if isinstance(pointer.at, str) else np.multiply(pointer.at, scale)
        if pointer.movement in _VAPORS or (pointer.movement == "auto" and str(pointer.at).lower() in _VAPORS):
            _add_vapor(regions, pointer, point, contents)
        elif not _add_detail(regions, pointer, point, contents):
            _add_motion(regions, pointer, point, contents)
    return regions


def suggested_pointer(contents: PhotoContents, scale: np.ndarray) -> tuple[tuple[int, int], str] | None:
    """Return a click that would add steam or breath, in pixels times `scale`. It needs no network that has not run already."""
    try:
        subject = contents.main_subject
    except OfflineError:
        return None
    if subject is None:
        return None
    if (vessel := connected_to(subject, contents.vessels)).any():
        opening = connected_to(vessel, contents.openings)
        mask, movement = opening if opening.any() else vessel, "steam"
    elif contents.probability("being")[subject].mean() > LIKELY and not subject[-1].any():
        mask, movement = subject, "breathe"  # a photo that cuts it off may show no chest
    else:
        return None
    row, column = np.unravel_index(depth_inside(mask).argmax(), mask.shape)
    return (int(column * scale[0]), int(row * scale[1])), movement


def _add_motion(regions: np.ndarray, pointer: Pointer, point: np.ndarray | None, contents: PhotoContents) -> None:
    """Give a motion to what is named, or to what is at a pixel (x, y) of the photo."""
    may_hang = pointer.movement in ("auto", "sway")
    if isinstance(pointer.at, str) and may_hang and (things := contents.loose_things.named(pointer.at)):
        named = np.zeros_like(regions)
        contents.loose_things.draw(things, named)
        if not (regions[named > 0] == RegionKind.FLOATING).any():
            log.info("found %d object(s) matching %r", len(things), pointer.at)
            _replace_bodies(regions, named)
            return
    body = _clicked_body(point, regions)
    if body.any() and may_hang:
        return
    refusals = []
    outlines = [body] if body.any() else _outlines(pointer, point, contents)
    for outline in outlines:
        try:
            _draw(regions, pointer, outline, contents)
        except InputError as error:
            refusals.append(error)
    if len(refusals) == len(outlines):
        raise refusals[0]
    if refusals:
        log.warning("%s (skipped %d of the %d matching objects)", refusals[0], len(refusals), len(outlines))


def _draw(regions: np.ndarray, pointer: Pointer, outline: np.ndarray, contents: PhotoContents) -> None:
    """Draw one thing into the regions. A part of a floating thing stands for all of it."""
    is_floating = regions == RegionKind.FLOATING
    if is_floating[outline].mean() > LIKELY:
        if pointer.movement in ("auto", "sway", "rock"):
            return
        outline = outline | connected_to(outline, is_floating)
    kind = _kind(pointer, contents, outline)
    if kind == RegionKind.FLOATING:
        outline = contents.solids.with_masts(outline)
    if kind == RegionKind.CHEST:
        chest = chest_of(outline, contents.finder.heads_in(Component.of(outline).box))
        if not chest.any():
            raise InputError(
                f"{pointer}: only a head is visible, but animating breathing needs the chest", hint="move the `camera` instead"
            )
        regions[bodies_under(regions, outline)] = RegionKind.STILL
        regions[chest & (outline | np.isin(regions, (RegionKind.STILL, RegionKind.FOLIAGE)))] = kind
    else:
        regions[outline | bodies_under(regions, outline)] = kind


def _add_detail(regions: np.ndarray, pointer: Pointer, point: np.ndarray | None, contents: PhotoContents) -> bool:
    """Move or still hair, lights and their like, and tell whether the pointer meant any. SAM would answer with the whole person."""
    for kind, (words, movement) in _DETAILS.items():
        if pointer.movement not in ("auto", "still", movement) or (point is None and str(pointer.at).lower() not in words):
            continue
        is_meant = np.ones(regions.shape, bool) if point is None else point_mask(point, regions.shape)
        mask = connected_to(is_meant, regions == kind)
        may_add = point is None or not (mask.any() or regions[is_meant].any() or kind in (RegionKind.LAMPS, RegionKind.FLAKES))
        if pointer.movement != "still" and may_add:
            mask |= connected_to(is_meant, contents.outline_of(kind, regions, is_named=point is None))
        if mask.any():
            regions[mask] = RegionKind.STILL if pointer.movement == "still" else kind
            return True
        if point is None and pointer.movement == "auto":
            raise InputError(f"{pointer}: found nothing", hint=f"paint it in #{KINDS[kind].color}, and pass that as `mask`")
    return False


def _add_vapor(regions: np.ndarray, pointer: Pointer, point: np.ndarray | None, contents: PhotoContents) -> None:
    """Add sources of steam or smoke. The bare word means that of the photo, or else all things that usually have some."""
    word = str(pointer.at).lower()
    is_bare_word = pointer.movement == "auto"
    vapor = word if is_bare_word else pointer.movement
    kind, names = _VAPORS[vapor]
    _, openings = _vessels_and_openings(contents)
    if point is not None:
        clicked = connected_to(point_mask(point, contents.size), openings)
        regions[mouth_in(clicked) if clicked.any() else mouth_of(_vessel_at(point, names, contents), point, openings)] = kind
    elif is_bare_word and (own := contents.regions == RegionKind.SMOKE).any():
        regions[own] = RegionKind.SMOKE
    else:
        boxes = contents.finder.best_of(names if word in _VAPORS else [word])
        vessels = [vessel for vessel in map(contents.outliner.whole_in, boxes) if vessel.any()]
        if not vessels and is_bare_word and contents.finder.best_of([word]):
            _add_motion(regions, pointer, None, contents)  # the detector sees smoke that the head has missed
        elif not vessels:
            raise InputError(f"{pointer}: found nothing for {vapor} to rise from", hint=f"`click` on its source, as {vapor}:X,Y")
        for vessel in vessels:
            regions[mouth_of(vessel, openings=openings)] = kind


def _vessels_and_openings(contents: PhotoContents) -> tuple[np.ndarray, np.ndarray]:
    """Return the masks of cups and of their openings. Steam can rise from a click without any network, and then both are empty."""
    try:
        return contents.vessels, contents.openings
    except OfflineError:
        return np.zeros(contents.size, bool), np.zeros(contents.size, bool)


def _vessel_at(point: np.ndarray, names: Sequence[str], contents: PhotoContents) -> np.ndarray:
    """Return the mask of a thing of these names at a pixel. It is empty if there is none, or if a network is missing."""
    vessels, _ = _vessels_and_openings(contents)
    clicked = connected_to(point_mask(point, contents.size), vessels)
    box = None
    if clicked.any():  # which saves the download of the detector
        box = Component.of(clicked).box
    elif contents.finder.fetch():
        box = contents.finder.box_at(point.tolist(), names)
    if box is None or not contents.outliner.is_available:
        return np.zeros(contents.size, bool)
    return contents.outliner.whole_in(box)


def _replace_bodies(regions: np.ndarray, new: np.ndarray) -> None:
    """Draw new bodies in place of the outlines that the same things already have."""
    regions[bodies_under(regions, new > 0)] = RegionKind.STILL
    np.copyto(regions, new, where=new > 0)


def _clicked_body(point: np.ndarray | None, regions: np.ndarray) -> np.ndarray:
    """The mask of a body that was already found; SAM might answer with one petal of it."""
    if point is None:
        return np.zeros(regions.shape, bool)
    return connected_to(point_mask(point, regions.shape), np.isin(regions, BODIES))


def _outlines(pointer: Pointer, point: np.ndarray | None, contents: PhotoContents) -> list[np.ndarray]:
    if point is None:
        outlines = [contents.outliner.at(box=box).mask for box in contents.finder.best_named(str(pointer.at))]
        log.info("found %d object(s) matching %r", len(outlines), pointer.at)
    else:
        outlines = [_clicked_outline(pointer.movement, point.tolist(), contents)]
    if not (outlines := [outline for outline in outlines if outline.any()]):
        raise InputError(f"{pointer}: found nothing", hint="`click` on it, or paint it and pass it as `mask`")
    return outlines


def _clicked_outline(movement: Movement, point: list[float], contents: PhotoContents) -> np.ndarray:
    """Return the whole thing at a pixel. Only a part of a thing may flow or flicker, such as its lamp."""
    part = contents.outliner.at([point]).mask
    if movement in ("flow", "flicker", "still"):
        return part
    if movement in ADDED_MOVEMENTS and contents.solids.may_be_at(point):
        contents.finder.fetch()
    if (box := contents.solids.box_at(point)) is None:
        return part
    whole = contents.outliner.whole_in(box)
    return whole if movement in ADDED_MOVEMENTS or whole[int(point[1]), int(point[0])] else part


def _kind(pointer: Pointer, contents: PhotoContents, outline: np.ndarray) -> RegionKind:
    """The likeliest kind that has the movement."""
    if pointer.movement == "still":
        return RegionKind.STILL
    being, thing = (float(contents.probability(name)[outline].mean()) for name in ("being", "thing"))
    if pointer.movement == "breathe":
        if being < _MIN_PROBABILITY:
            raise InputError(f"{pointer}: this is not a person or an animal, so it cannot breathe")
        return RegionKind.CHEST
    if pointer.movement in ("auto", "sway", "rock") and contents.solids.may_float(outline):
        return RegionKind.FLOATING
    if pointer.movement == "rock":
        raise InputError(f"{pointer}: this is not an object with water below it, so it cannot rock")
    kinds = _KINDS[pointer.movement]
    likelihoods = {name: float(contents.probability(name)[outline].mean()) for name in kinds}
    likeliest = max(likelihoods, key=likelihoods.__getitem__)
    if likelihoods[likeliest] >= _MIN_PROBABILITY:
        return contents.kind_of_sky if likeliest == "sky" else kinds[likeliest]
    if pointer.movement == "auto":
        if being > max(thing, SUSPECTED):
            return RegionKind.CHEST
        hint = "move it with an `arrow`, or say how it moves: put sway:, steam:, flow: or flicker: before it"
        raise InputError(f"{pointer}: this seems to be a rigid object, with no motion of its own to animate", hint=hint)
    if pointer.movement == "sway" and (outline.mean() < _MAX_PENDANT_AREA or being + thing > LIKELY):
        return RegionKind.PENDANT
    return _OTHERWISE[pointer.movement]
