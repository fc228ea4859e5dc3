"""From a photo and a user's corrections to its motion."""

from __future__ import annotations

import logging
import math
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from flow.files import read_flow
from vidgen.errors import ConfigError, InputError
from vidgen.media import paths
from vidgen.media.masks import read_mask
from vidgen.single_image.cinemagraph.detection import find_regions, has_clouds
from vidgen.single_image.cinemagraph.grids import extent
from vidgen.single_image.cinemagraph.motion import Arrow, PhotoMotion, check_arrows, check_speed, estimate_motion
from vidgen.single_image.cinemagraph.regions import SUBSTANCES, RegionKind, read_regions, resize_regions, within
from vidgen.single_image.images import InputImage, Size, resize_mask, size_text
from vidgen.weights.hub import OfflineError

log = logging.getLogger(__name__)

_LARGEST = (2160, 4096)
"""4K: players refuse a longer side or more pixels."""
_MIN_EXTENT = 96
"""Pixels; in a smaller photo, outlines are guesses."""


class NothingFoundError(InputError):
    """No sky, water or smoke was found in a photo, or they cannot be looked for."""


@dataclass(frozen=True)
class Steering:
    """Corrections to what moves in a photo, and how. Masks are files or arrays as large as the photo.

    Attributes:
        only: which of "sky", "water" and "smoke" move; all by default.
        mask: what moves, instead of what is found.
        freeze: what stays still, with every method.
        arrows: (x, y, dx, dy) each: what is at this pixel moves by so many pixels per frame, to the right and down.
        velocity: for everything that moves, instead of arrows: (dx, dy) in pixels per frame, or a flow file.

    Raises:
        ConfigError: an unknown name in `only`, or both arrows and a velocity.
    """

    only: Sequence[str] = ()
    mask: Path | str | np.ndarray | None = None
    freeze: Path | str | np.ndarray | None = None
    arrows: Sequence[tuple[float, float, float, float]] = ()
    velocity: tuple[float, float] | Path | str | None = None

    def __post_init__(self) -> None:
        if not set(self.only) <= set(SUBSTANCES):
            raise ConfigError(f"`only` {self.only!r}: expected a list of {', '.join(SUBSTANCES)}")
        if self.arrows and self.velocity is not None:
            raise ConfigError("arrows and a velocity: give one of them")

    @property
    def needs_flow(self) -> bool:
        """Whether no other method can follow it."""
        return bool(self.only or self.arrows) or self.mask is not None or self.velocity is not None


def largest_side(size: Size) -> int:
    """The longer side of a photo of this shape at 4K."""
    return min(max(_LARGEST), math.floor(max(size) * extent(_LARGEST) / extent(size)))


def steered_motion(original: InputImage, photo: InputImage, steering: Steering, speed: float) -> PhotoMotion:
    """The motion of a photo; masks, arrows and velocities refer to the original, which may be larger.

    Raises:
        NothingFoundError: there is no mask, and nothing was found.
        InputError: a file cannot be read, sizes differ, or nothing is left to move.
        ConfigError: an arrow is outside the photo, or the motion is too fast.
    """
    scale = np.divide(photo.size, original.size, dtype=np.float32)[::-1]
    check_arrows([Arrow(*arrow) for arrow in steering.arrows], original.size, speed)
    free = np.ones(original.size, bool)
    if steering.freeze is not None:
        free = ~read_mask(steering.freeze, original.pixels, allow_empty=True)
    regions = _regions(original, photo, steering) * resize_regions(free.view(np.uint8), photo.size)
    if steering.velocity is None:
        return estimate_motion(photo.pixels, regions, [Arrow(*arrow * np.tile(scale, 2)) for arrow in steering.arrows], speed)
    is_file = isinstance(steering.velocity, Path | str)
    velocity = resize_mask(_velocity(steering.velocity, original.size), photo.size) * speed
    regions[regions == RegionKind.LAKE] = RegionKind.RIVER
    regions *= velocity.any(2)
    if not regions.any():
        raise InputError("nothing moves: the velocity is 0 wherever something could move")
    check_speed(velocity[regions > 0], original.size, "flow" if is_file else "direction")
    return PhotoMotion(regions, velocity * scale)


def _regions(original: InputImage, photo: InputImage, steering: Steering) -> np.ndarray:
    if steering.mask is not None:
        regions = resize_regions(read_regions(steering.mask, original.pixels), photo.size)
        needs_kinds = steering.only or (not steering.arrows and steering.velocity is None)
        if needs_kinds and np.isin(regions, (RegionKind.STILL, RegionKind.PAINTED)).all():
            try:
                regions = within(_found(photo), regions > 0)
            except NothingFoundError as error:
                log.info("%s; the painted part flows like a river", error)
    elif isinstance(steering.velocity, Path | str) and not steering.only:
        regions = np.full(photo.size, RegionKind.PAINTED, np.uint8)
    else:
        regions = _found(photo)
    if steering.only:
        regions = regions * np.isin(regions, [kind for name in steering.only for kind in SUBSTANCES[name]])
        if not regions.any():
            raise InputError(f"{photo.name}: found no {' or '.join(steering.only)}", hint="replace `only` by `mask`, and paint it")
    return regions


def _found(photo: InputImage) -> np.ndarray:
    hint = "paint what moves, and pass it as `mask`"
    if extent(photo.size) < _MIN_EXTENT:
        raise NothingFoundError(f"{photo.name}: too small to find sky or water in it", hint=hint)
    try:
        regions = find_regions(photo.pixels)
    except OfflineError as error:
        raise NothingFoundError(f"{photo.name}: cannot look for sky and water ({error})", hint=hint) from error
    if not regions.any():
        raise NothingFoundError(f"{photo.name}: found no drifting sky, water or smoke", hint=hint)
    if regions.max() == RegionKind.SKY and not has_clouds(photo.pixels, regions > 0):
        log.warning("%s: found only a clear sky, so little will move; the method patch moves the whole image", photo.name)
    return regions


def _velocity(given: tuple[float, float] | Path | str, size: Size) -> np.ndarray:
    """Pixels per frame, float32 [H,W,2] or [1,1,2]; 0 where a file has none."""
    if not isinstance(given, Path | str):
        return np.array([[given]], np.float32)
    field, known = read_flow(given)
    if field.shape[1:] != size:
        raise InputError(f"{paths.display(given)}: {size_text(field.shape[1:])}, but its image is {size_text(size)}")
    return np.ascontiguousarray(field.where(known, 0).permute(1, 2, 0).numpy())
