"""Finds the part of a photo that shows what moves in a clip."""

import math
from dataclasses import replace

import numpy as np

from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.regions import SKIES, RegionKind, read_regions, resize_regions
from vidgen.animation.cinemagraph.steering import NothingFoundError, Steering, apply_pointers, steered_regions
from vidgen.animation.images import InputImage
from vidgen.animation.video_texture.footage import Footage
from vidgen.media.imaging.masks import grown
from vidgen.media.masks import read_mask

_KINDS = {
    "fire": [RegionKind.FIRE],
    "falling water": [RegionKind.FALL, RegionKind.FOUNTAIN],
    "open water": [RegionKind.LAKE, RegionKind.SEA, RegionKind.RIVER],
    "smoke": [RegionKind.SMOKE],
    "sky": SKIES,
}
"""What can take its motion from a clip of the same name."""
_MIN_RECOGNIZED_SHARE = 0.15
"""Of a clip's pixels with high motion; a flame covers only some of them at a time."""
_FLAME_ROOM = 0.25
"""How far flames may reach beyond those of the photo, relative to their size."""
_HINT = "paint what should move, and pass it as `mask`"


def regions_like(
    footage: Footage, original: InputImage, photo: InputImage, steering: Steering, contents: PhotoContents
) -> np.ndarray:
    """Return the `RegionKind` of each pixel that the steering chooses, or else of those that are like the clip's motion.

    Args:
        original: the photo at the size to which masks and clicks refer.

    Raises:
        InputError: there is no such part, or a mask cannot be read.
    """
    if steering.mask is not None and not steering.only:
        regions = resize_regions(read_regions(steering.mask, original.pixels), photo.size)
    elif steering.only:
        regions = steered_regions(original, photo, replace(steering, pointers=()), contents)
    elif any(movement != "still" for _, movement in steering.pointers):
        regions = np.zeros(photo.size, np.uint8)
    else:
        regions = _matching_regions(footage, photo, contents)
    # What is pointed at moves, even if it seems rigid.
    pointers = [(where, "flow" if movement == "auto" else movement) for where, movement in steering.pointers]
    regions = apply_pointers(regions, original, photo, replace(steering, pointers=pointers), contents)
    if steering.freeze is not None:
        frozen = read_mask(steering.freeze, original.pixels, allow_empty=True)
        regions *= resize_regions(frozen.view(np.uint8), photo.size) == 0
    if not regions.any():
        raise NothingFoundError(f"{photo.name}: nothing is left to move; the selected regions are empty or frozen")
    return regions


def _matching_regions(footage: Footage, photo: InputImage, contents: PhotoContents) -> np.ndarray:
    frame = InputImage(footage.middle_frame, name=footage.name)
    in_clip = steered_regions(frame, frame, Steering(), PhotoContents(frame.pixels))[footage.high_motion_mask]
    share, name = max((np.isin(in_clip, kinds).mean(), name) for name, kinds in _KINDS.items())
    if share < _MIN_RECOGNIZED_SHARE:
        raise NothingFoundError(f"{footage.name}: what moves in it was not recognized as fire, water, smoke or sky", hint=_HINT)
    region = np.isin(steered_regions(photo, photo, Steering(), contents), _KINDS[name])
    if not region.any():
        raise NothingFoundError(f"{photo.name}: found no {name} to animate with the motion of {footage.name}", hint=_HINT)
    if name == "fire":
        room = grown(region, _FLAME_ROOM * math.sqrt(region.sum())) & ~contents.protected
        return np.where(region, RegionKind.FIRE, room * RegionKind.PAINTED).astype(np.uint8)
    return region * np.uint8(RegionKind.PAINTED)
