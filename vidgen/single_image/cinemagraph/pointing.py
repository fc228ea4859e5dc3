"""Point at what should move, by a click or a word."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from typing import Literal, NamedTuple, get_args

import numpy as np

from vidgen.errors import ConfigError, InputError
from vidgen.single_image.cinemagraph.contents import PhotoContents
from vidgen.single_image.cinemagraph.regions import RegionKind
from vidgen.single_image.images import size_text
from vidgen.weights import hub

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
_PEER_SCORE = 0.5
"""Of the best match of a word, from which others count too."""
_MAX_MATCHES = 12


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
        for outline in _outlines(pointer, contents, scale):
            regions[outline] = _kind(pointer, contents, outline)
    return regions


def _outlines(pointer: Pointer, contents: PhotoContents, scale: np.ndarray) -> list[np.ndarray]:
    if isinstance(pointer.at, str):
        matches = hub.load(hub.OWL_VIT).select(contents.candidates, contents.size, [pointer.at])[:_MAX_MATCHES]
        outlines = [contents.outliner.at(box=match.box).mask for match in matches if match.score >= _PEER_SCORE * matches[0].score]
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
    return _OTHERWISE[pointer.movement]
