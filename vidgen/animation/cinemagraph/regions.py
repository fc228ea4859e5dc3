"""What moves in a photo, as a map of kinds, uint8 [H,W]: found, restricted, saved and read."""

import math
from collections.abc import Sequence
from enum import IntEnum
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import extent
from vidgen.media import images
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.masks import distance_to, nearest_filled, share_by_component
from vidgen.media.masks import read_mask


class RegionKind(IntEnum):
    """What a pixel shows.

    SMOKE includes steam. PAINTED is whatever a user marks that was not recognized. FOLIAGE sways in its place. A PLANT, the CLOTH
    of a flag, a DRAPE such as laundry, and a PENDANT such as a lantern are bodies: each connected area is cut out, and swings
    before what is behind it. A LIGHT, such as lightning, flickers and keeps its shape. A FLOATING body rocks, and a CHEST
    breathes. Steam or smoke that the photo does not have rises from each STEAM_SOURCE and SMOKE_SOURCE. BRUSHWORK is a sky in
    a painting, which flows along its strokes. What is small and bright twinkles among LAMPS, and runs outward in FIREWORKS.
    An AURORA is a sky whose rays wander and glow. Small light spots among FLAKES are snow, petals or sparks, and drift.
    """

    STILL = 0
    SKY = 1
    LAKE = 2
    SEA = 3
    RIVER = 4
    FALL = 5
    SMOKE = 6
    PAINTED = 7
    FIRE = 8
    FOUNTAIN = 9
    FOLIAGE = 10
    CLOTH = 11
    PLANT = 12
    LIGHT = 13
    DRAPE = 14
    PENDANT = 15
    FLOATING = 16
    CHEST = 17
    STEAM_SOURCE = 18
    SMOKE_SOURCE = 19
    BRUSHWORK = 20
    LAMPS = 21
    FIREWORKS = 22
    AURORA = 23
    LAVA = 24
    HAIR = 25
    FLAKES = 26


class Traits(NamedTuple):
    """One row of the table of kinds.

    Attributes:
        color: its color in saved masks. None is a primary color, with which people paint masks that mean no kind.
        words: the words by which a user chooses it.
        phrase: how a description names its motion.
        speed: how fast it flows in the foreground, in thousandths of the extent per frame. That is about pixels at 1280x720.
        has_direction: whether the description adds which way it flows.
        is_body: whether each connected area moves as one.
        catches_eye: whether its motion shows however small it is.
    """

    color: str
    words: tuple[str, ...] = ()
    phrase: str = ""
    speed: float = 0.0
    has_direction: bool = False
    is_body: bool = False
    catches_eye: bool = False


KINDS = {
    RegionKind.STILL: Traits("000000"),
    RegionKind.SKY: Traits("87ceeb", ("sky",), "sky drifts", 0.6, has_direction=True),
    RegionKind.BRUSHWORK: Traits("6a5acd", ("sky",), "sky flows along its strokes", 1.5),
    RegionKind.AURORA: Traits("7fffd4", ("sky",), "an aurora shimmers", 1.2, catches_eye=True),
    RegionKind.SMOKE: Traits("ff8c00", ("smoke",), "smoke drifts", 2.2, has_direction=True, catches_eye=True),
    RegionKind.FALL: Traits("da70d6", ("water",), "water falls", 5.0, has_direction=True, catches_eye=True),
    RegionKind.RIVER: Traits("32cd32", ("water",), "water flows", 2.0, has_direction=True),
    RegionKind.SEA: Traits("4169e1", ("water",), "waves roll", 1.2, has_direction=True),
    RegionKind.PAINTED: Traits("ffffff", (), "the painted part flows", 1.5, has_direction=True),
    RegionKind.LAKE: Traits("20b2aa", ("water",), "water ripples"),
    RegionKind.FOUNTAIN: Traits("9370db", ("water",), "a fountain plays", 7.0, catches_eye=True),
    RegionKind.FIRE: Traits("dc143c", ("smoke", "fire"), "flames flicker", 7.0, catches_eye=True),
    RegionKind.LAVA: Traits("b22222", ("lava",), "lava flows", 1.2, catches_eye=True),
    RegionKind.LIGHT: Traits("f0e68c", ("lightning",), "light flickers", catches_eye=True),
    RegionKind.FIREWORKS: Traits("ff7f50", ("fireworks",), "fireworks burst", 1.6, catches_eye=True),
    RegionKind.LAMPS: Traits("eee8aa", ("lights",), "lights twinkle"),
    RegionKind.FLAKES: Traits("b0c4de", ("flakes",), "flakes drift"),
    RegionKind.HAIR: Traits("d2691e", ("hair",), "hair waves", catches_eye=True),
    RegionKind.FOLIAGE: Traits("9acd32", ("plants",), "plants sway"),
    RegionKind.PLANT: Traits("2e8b57", ("plants",), "plants sway", is_body=True, catches_eye=True),
    RegionKind.CLOTH: Traits("ff69b4", ("cloth",), "cloth waves", is_body=True, catches_eye=True),
    RegionKind.DRAPE: Traits("ffb6c1", ("cloth",), "cloth waves", is_body=True, catches_eye=True),
    RegionKind.PENDANT: Traits("cd853f", ("cloth",), "hanging things swing", is_body=True, catches_eye=True),
    RegionKind.FLOATING: Traits("ffd700", ("boats",), "floating things rock", is_body=True, catches_eye=True),
    RegionKind.CHEST: Traits("fa8072", ("breath",), "the subject breathes", catches_eye=True),
    RegionKind.STEAM_SOURCE: Traits("afeeee", ("smoke",), "steam rises", catches_eye=True),
    RegionKind.SMOKE_SOURCE: Traits("8b4513", ("smoke",), "smoke rises", catches_eye=True),
}
"""The table of all kinds, in the order in which a description names them."""
SUBSTANCES = {
    word: [kind for kind in RegionKind if word in KINDS[kind].words] for traits in KINDS.values() for word in traits.words
}
"""The kinds that a user means by each word."""
BODIES = [kind for kind in KINDS if KINDS[kind].is_body]
EYE_CATCHING = [kind for kind in RegionKind if KINDS[kind].catches_eye]
SKIES = SUBSTANCES["sky"]
OPEN_WATER = [RegionKind.LAKE, RegionKind.SEA, RegionKind.RIVER]
SOURCES = [RegionKind.STEAM_SOURCE, RegionKind.SMOKE_SOURCE]
_COLORS = np.array([list(bytes.fromhex(KINDS[kind].color)) for kind in RegionKind], np.uint8)
_CUT_SHARE = 0.15
"""Of a plant. Taking away less only corrects its outline."""
_SEAM_EXTENTS = 0.002
_TOUCH_UP_EXTENTS = 0.08
"""Paint that stays this close to a found region corrects its outline; other paint is a new region."""


def within(found: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """Regions in which exactly the mask, bool [H,W], moves, with the kinds that were found there."""
    known = mask & (found > 0)
    if not known.any():
        return mask * np.uint8(RegionKind.PAINTED)
    is_new = connected_to(distance_to(known) > _TOUCH_UP_EXTENTS * extent(mask.shape), mask & ~known)
    kinds = nearest_filled(restricted(found, mask), known) * mask
    takes_paint = np.isin(kinds, (RegionKind.CLOTH, RegionKind.FLOATING))
    kinds[np.isin(kinds, BODIES) & ~takes_paint & ~known] = RegionKind.FOLIAGE  # a wall must not swing along
    return np.where(is_new, np.uint8(RegionKind.PAINTED), kinds)


def restricted(regions: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """The regions inside a mask. A plant that it cuts through would tear there, so that bends as foliage; such a boat stands."""
    floats = regions == RegionKind.FLOATING
    mask = mask & ~connected_to(share_by_component(floats, ~mask) > _CUT_SHARE, floats)
    is_cut = share_by_component(regions == RegionKind.PLANT, ~mask) > _CUT_SHARE
    return np.where(is_cut, np.uint8(RegionKind.FOLIAGE), regions) * mask


def bodies_under(regions: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """The whole of those bodies that lie mostly in a mask."""
    return share_by_component(np.isin(regions, BODIES), mask) > 0.5


def add_bodies(regions: np.ndarray, numbers: np.ndarray, kinds: Sequence[RegionKind]) -> None:
    """Draw things into the regions, from a map that numbers them from 1, uint8 [H,W]. A still seam parts bodies that touch."""
    drawn = np.array([RegionKind.STILL, *kinds], np.uint8)[numbers]
    side = 2 * seam_pixels(regions.shape) + 1
    is_seam = cv2.dilate(numbers, np.ones((side, side), np.uint8)) > numbers
    drawn[is_seam & np.isin(drawn, BODIES)] = RegionKind.STILL
    np.copyto(regions, drawn, where=numbers > 0)


def seam_pixels(size: tuple[int, ...]) -> int:
    """The width of the line between two bodies in a photo of (height, width)."""
    return math.ceil(_SEAM_EXTENTS * extent(size))


def resize_regions(regions: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """The regions at (height, width)."""
    return cv2.resize(regions, size[1::-1], interpolation=cv2.INTER_NEAREST_EXACT)


def to_colors(regions: np.ndarray) -> np.ndarray:
    """The regions as an image that `read_regions` reads, uint8 [H,W,3]."""
    return _COLORS[regions]


def read_regions(source: Path | str | np.ndarray, photo: np.ndarray, *, allow_empty: bool = False) -> np.ndarray:
    """The regions of a mask: PAINTED, except where it has the colors of `to_colors`.

    Raises:
        InputError: as for `read_mask`.
    """
    pixels = source if isinstance(source, np.ndarray) else images.read_layer(Path(source))
    found = np.zeros(pixels.shape[:2], np.uint8)
    if pixels.ndim == 3 and pixels.shape[2] >= 3:
        colors = np.ascontiguousarray(pixels[..., :3])
        for kind, color in enumerate(_COLORS):
            found[cv2.inRange(colors, color, color) > 0] = kind
        has_kinds = not np.isin(found, (RegionKind.STILL, RegionKind.PAINTED)).all()
        is_opaque = (pixels[..., 3:] == 255).all()
        if has_kinds and is_opaque and found.shape == photo.shape[:2] and np.array_equal(to_colors(found), colors):
            return found  # as it was saved; with many kinds and little black, it would be taken for a photo
    mask = read_mask(source, photo, allow_empty=allow_empty)
    is_palette = 2 * np.count_nonzero(found[mask]) > mask.sum()  # a cut-out has some of the colors by chance
    return within(found * is_palette, mask)
