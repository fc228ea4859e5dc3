"""Point at what should move, by a click or a word."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from typing import Literal, NamedTuple, get_args

import numpy as np

from vidgen.errors import ConfigError, InputError
from vidgen.imaging.areas import connected_to
from vidgen.single_image.cinemagraph.contents import PhotoContents
from vidgen.single_image.cinemagraph.regions import BODIES, RegionKind, bodies_under
from vidgen.single_image.images import size_text

log = logging.getLogger(__name__)

Movement = Literal["auto", "sway", "flow", "flicker", "still"]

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
            raise ConfigError(f"{pointer}: unknown movement {pointer.movement!r}; expected sway, flow, flicker or still")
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
        may_hang = pointer.movement in ("auto", "sway")
        if isinstance(pointer.at, str) and may_hang and (things := contents.loose_things.named(pointer.at)):
            log.info("found %d of %r", len(things), pointer.at)
            named = np.zeros_like(regions)
            contents.loose_things.draw(things, named)
            _replace_bodies(regions, named)
        elif (body := _clicked_body(pointer, regions, scale)).any():
            if not may_hang:
                regions[body] = _kind(pointer, contents, body)
        else:
            for outline in _outlines(pointer, contents, scale):
                regions[outline | bodies_under(regions, outline)] = _kind(pointer, contents, outline)
    return regions


def _replace_bodies(regions: np.ndarray, new: np.ndarray) -> None:
    """Draw new bodies in place of the outlines that the same things already have."""
    regions[bodies_under(regions, new > 0)] = RegionKind.STILL
    np.copyto(regions, new, where=new > 0)


def _clicked_body(pointer: Pointer, regions: np.ndarray, scale: np.ndarray) -> np.ndarray:
    """The mask of a body that was already found; SAM might answer with one petal of it."""
    clicked = np.zeros(regions.shape, bool)
    if not isinstance(pointer.at, str):
        x, y = np.multiply(pointer.at, scale).astype(int)
        clicked[y : y + 1, x : x + 1] = True
    return connected_to(clicked, np.isin(regions, BODIES))


def _outlines(pointer: Pointer, contents: PhotoContents, scale: np.ndarray) -> list[np.ndarray]:
    if isinstance(pointer.at, str):
        outlines = [contents.outliner.at(box=box).mask for box in contents.finder.best_named(pointer.at)]
        log.info("found %d of %r", len(outlines), pointer.at)
    else:
        outlines = [contents.outliner.at([np.multiply(pointer.at, scale).tolist()]).mask]
    if not (outlines := [outline for outline in outlines if outline.any()]):
        raise InputError(f"{pointer}: found nothing", hint="`click` on it, or paint it and pass it as `mask`")
    return outlines


def _kind(pointer: Pointer, contents: PhotoContents, outline: np.ndarray) -> RegionKind:
    """The likeliest kind that has the movement."""
    if pointer.movement == "still":
        return RegionKind.STILL
    kinds = _KINDS[pointer.movement]
    likelihoods = {name: float(contents.probability(name)[outline].mean()) for name in kinds}
    likeliest = max(likelihoods, key=likelihoods.__getitem__)
    if likelihoods[likeliest] >= _MIN_PROBABILITY:
        return kinds[likeliest]
    if pointer.movement == "auto":
        raise InputError(f"{pointer}: this seems to be rigid", hint="say how it moves: put sway:, flow: or flicker: before it")
    if pointer.movement == "sway" and outline.mean() < _MAX_PENDANT_AREA:
        return RegionKind.PENDANT
    return _OTHERWISE[pointer.movement]
