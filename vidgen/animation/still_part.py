"""Makes a cinemagraph of a clip: one part moves, and the rest is frozen.

The frozen frame is the first one, or the first after a fade. Masks and clicks refer to it.
"""

import itertools
import logging
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.regions import read_regions
from vidgen.animation.cinemagraph.steering import Steering, apply_pointers, steered_regions
from vidgen.animation.images import InputImage, Size
from vidgen.animation.video_texture.footage import analysis_gray, fit_sways, is_pan
from vidgen.errors import InputError
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.masks import feathered, grown
from vidgen.media.imaging.motion import fine_flow, warp
from vidgen.media.masks import read_mask

log = logging.getLogger(__name__)

_REACHED_SHARE = 0.25
"""Each warp softens the outline, and too wide a part does less harm than a thing that is cut off."""
_FADED_CONTRAST, _FULL_CONTRAST = 0.7, 0.97
"""A fade begins below the first share of the clip's usual contrast, and ends at the second."""
_EXPOSED_LEVELS = (12, 245)
"""Darker and brighter pixels do not follow the exposure."""
_EXPOSURE_SIDE_PX, _MIN_EXPOSED_PX = 128, 16
_FEATHER_SIDES = 0.015
"""Share of the shorter side over which motion fades in."""


@dataclass(frozen=True)
class MovingPart:
    """The part of a clip that moves.

    Attributes:
        mask: bool [H,W].
        sways: the camera's motion [3,3] from the frozen frame to each; none if it stands.
        still_index: the number of the frozen frame.
    """

    mask: np.ndarray
    sways: Sequence[np.ndarray] = ()
    still_index: int = 0


def find_moving_part(clip: FrameSource, steering: Steering, size: Size, max_frames: int) -> MovingPart:
    """Return what a steering lets move in frames of `size`.

    Raises:
        InputError: a mask cannot be read, a word is not found, or nothing is left to move.
    """
    grays = [analysis_gray(frame.pixels) for frame in itertools.islice(clip, max_frames)]
    if start := end_of_fade(grays):
        log.info("%s: fades in, so the frozen regions show frame %d instead of the first", clip.name, start)
    still = InputImage(clip.read(start, start + 1)[0].pixels, name=clip.name)
    mask = resize_labels(_steered_mask(still, grays[start:], steering), size)
    if not mask.any():
        raise InputError(f"{clip.name}: nothing moves; the selected regions are empty or frozen")
    sways = fit_sways(grays, start, ~resize_labels(mask, grays[0].shape[:2]), size)
    if sways is None and is_pan(grays):
        log.warning("%s: the camera travels, so the moving regions will drift against the frozen ones", clip.name)
    return MovingPart(mask, sways or (), start)


def end_of_fade(grays: Sequence[np.ndarray]) -> int:
    """Return the number of the first frame after a fade from black, white or any other color; 0 without a fade."""
    contrasts = np.array([gray.std() for gray in grays])
    usual = np.median(contrasts)
    return int(np.argmax(contrasts >= _FULL_CONTRAST * usual)) if contrasts[0] < _FADED_CONTRAST * usual else 0


def _steered_mask(first: InputImage, grays: Sequence[np.ndarray], steering: Steering) -> np.ndarray:
    contents = PhotoContents(first.pixels)
    if steering.only:
        mask = steered_regions(first, first, replace(steering, pointers=()), contents) > 0
    elif steering.mask is not None:
        mask = read_regions(steering.mask, first.pixels) > 0
    else:
        mask = np.full(first.size, all(movement == "still" for _, movement in steering.pointers))
    for where, movement in steering.pointers:
        anything = Steering(pointers=[(where, "flow")])  # in a clip, even a rigid thing may move
        outline = apply_pointers(np.zeros(first.size, np.uint8), first, first, anything, contents) > 0
        mask[grown(swept(outline, grays), 2 * _FEATHER_SIDES * min(first.size))] = movement != "still"
    return mask if steering.freeze is None else mask & ~read_mask(steering.freeze, first.pixels, allow_empty=True)


def swept(outline: np.ndarray, grays: Sequence[np.ndarray]) -> np.ndarray:
    """Return every place, bool [H,W], to which the flow carries a thing of the first frame."""
    here = resize_labels(outline, grays[0].shape[:2]).astype(np.float32)
    reached = here > 0
    for before, after in itertools.pairwise(grays):
        here = warp(here, fine_flow(after, before))
        reached |= here > _REACHED_SHARE
    return outline | resize_labels(reached, outline.shape[:2])


def exposed_like(frame: np.ndarray, model: np.ndarray, moving: np.ndarray) -> np.ndarray:
    """Give a frame [H,W,3] the exposure and the white balance of another one, or the outline of the moving part would show."""
    gain = exposure_gain(frame, model, moving)
    return frame if (gain == 1).all() else cv2.transform(frame, np.diag(gain))


def exposure_gain(frame: np.ndarray, model: np.ndarray, moving: np.ndarray) -> np.ndarray:
    """Return the factor [3] by which a camera has made another frame brighter.

    A camera changes both parts alike, so only what they have in common counts. A flame or a screen changes just one.
    """
    scale = min(1, _EXPOSURE_SIDE_PX / max(moving.shape))
    size = max(1, round(scale * moving.shape[0])), max(1, round(scale * moving.shape[1]))
    own, wanted = (resize_image(pixels, size).astype(np.float32) for pixels in (frame, model))
    darkest, brightest = _EXPOSED_LEVELS
    is_exposed = (np.minimum(own, wanted) > darkest) & (np.maximum(own, wanted) < brightest)
    inside = resize_labels(moving, size)
    gain = np.ones(3)
    for channel in range(3):
        parts = (part & is_exposed[..., channel] for part in (inside, ~inside))
        ratios = [np.median(wanted[part, channel] / own[part, channel]) for part in parts if part.sum() >= _MIN_EXPOSED_PX]
        gain[channel] = np.clip(1, min(ratios, default=1), max(ratios, default=1))
    return gain


def over_still(frames: Iterable[np.ndarray], still: np.ndarray, moving: np.ndarray) -> Iterator[np.ndarray]:
    """Yield frames [H,W,3] that equal a still one outside a mask, bool [H,W]."""
    if moving.all():
        return iter(frames)
    weight = feathered(~moving, _FEATHER_SIDES * min(moving.shape))
    return (cv2.blendLinear(frame, still, 1 - weight, weight) for frame in frames)
