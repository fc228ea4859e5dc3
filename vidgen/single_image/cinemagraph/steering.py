"""From a photo and a user's corrections to its motion."""

from __future__ import annotations

import logging
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Literal, get_args

import numpy as np

from flow.files import read_flow
from vidgen.errors import ConfigError, InputError
from vidgen.imaging.masks import grown, union
from vidgen.media import paths
from vidgen.media.masks import read_mask
from vidgen.single_image.cinemagraph.contents import PhotoContents
from vidgen.single_image.cinemagraph.depth import DepthLayers, estimate_layers, layers_of_map, read_disparity
from vidgen.single_image.cinemagraph.grids import extent
from vidgen.single_image.cinemagraph.motion import FLUIDS, Arrow, PhotoMotion, check_arrows, check_speed, estimate_motion
from vidgen.single_image.cinemagraph.parallax import CameraMove, CameraPath
from vidgen.single_image.cinemagraph.pointing import Pointer, check_pointers, pointed
from vidgen.single_image.cinemagraph.regions import (
    EYE_CATCHING,
    SUBSTANCES,
    RegionKind,
    read_regions,
    resize_regions,
    restricted,
    within,
)
from vidgen.single_image.cinemagraph.rigid import contrast
from vidgen.single_image.images import InputImage, Size, resize_mask, size_text
from vidgen.weights.hub import OfflineError

log = logging.getLogger(__name__)

_LARGEST = (2160, 4096)
"""4K: players refuse a longer side or more pixels."""
_MIN_EXTENT = 96
"""Pixels; in a smaller photo, outlines are guesses."""
_VISIBLE_LEVELS, _VISIBLE_FOLIAGE_LEVELS = 6, 40
"""The `contrast` from which motion shows. Swaying covers a much shorter way than drifting."""
_OUTLINE_EXTENTS = 0.012
"""So near to its outline, the contrast in a region is that of what stands beside it."""
_MIN_VISIBLE_AREA, _MIN_AREA_IN_PORTRAIT = 0.05, 0.3
"""Shares of the photo. In a portrait, the viewer looks at the face."""
_MAX_FACTOR = 10
_PAINT_HINT = "paint what moves, and pass it as `mask`"

CameraChoice = Literal["auto", "push", "pan", "orbit", "none"]


class NothingFoundError(InputError):
    """Nothing that moves was found in a photo, or it cannot be looked for."""


@dataclass(frozen=True)
class Steering:
    """Corrections to what moves in a photo, and how. Masks are files or arrays as large as the photo.

    Attributes:
        only: which of "sky", "water", "smoke", "fire", "plants", "cloth" and "lightning" move; all by default.
        mask: what moves, instead of what is found. It may be empty if a `camera` is chosen.
        freeze: what stays still, with every method.
        arrows: (x, y, dx, dy) each: what is at this pixel moves by so many pixels per frame, to the right and down.
        velocity: for everything that moves, instead of arrows: (dx, dy) in pixels per frame, or a flow file.
        pointers: (where, movement) each, in addition to what is found. Where is a pixel (x, y) or a word, such as "flag"; the
            movement is "sway", "flow", "flicker", "still", or "auto" for what suits it.
        camera: "push", "pan", "orbit" or "none". With "auto", it moves if nothing else visibly does, or if there is a depth map.
        depth: a depth map of the photo's shape, instead of the layers that are found.
        strengths: a factor from 0 to 10 on the motion of some of the things that `only` names, such as {"sky": 0.5}.

    Raises:
        ConfigError: an unknown name, a velocity with arrows or with what sways or flickers, or a depth map without a camera.
    """

    only: Sequence[str] = ()
    mask: Path | str | np.ndarray | None = None
    freeze: Path | str | np.ndarray | None = None
    arrows: Sequence[tuple[float, float, float, float]] = ()
    velocity: tuple[float, float] | Path | str | None = None
    pointers: Sequence[tuple[tuple[float, float] | str, str]] = ()
    camera: CameraChoice = "auto"
    depth: Path | str | np.ndarray | None = None
    strengths: Mapping[str, float] = field(default_factory=dict, hash=False)

    def __post_init__(self) -> None:
        if not set(self.only) <= set(SUBSTANCES):
            raise ConfigError(f"`only` {self.only!r}: expected a list of {', '.join(SUBSTANCES)}")
        for name, factor in self.strengths.items():
            if name not in SUBSTANCES or not 0 <= factor <= _MAX_FACTOR:
                expected = f"one of {', '.join(SUBSTANCES)}, with a factor from 0 to {_MAX_FACTOR}"
                raise ConfigError(f"a strength of {factor:g} for {name!r}: expected {expected}")
        if self.arrows and self.velocity is not None:
            raise ConfigError("arrows and a velocity: give one of them")
        if self.velocity is not None and any(movement in ("sway", "flicker") for _, movement in self.pointers):
            raise ConfigError("a velocity moves only what flows, so nothing can sway or flicker", hint="steer with `arrow` instead")
        if self.camera not in get_args(CameraChoice):
            raise ConfigError(f"`camera` {self.camera!r}: expected one of {', '.join(get_args(CameraChoice))}")
        if self.depth is not None and self.camera == "none":
            raise ConfigError("`depth`: is only used by a camera that moves, but `camera` is none")

    @property
    def needs_flow(self) -> bool:
        """Whether no other method can follow it."""
        moves_camera = self.depth is not None or self.camera not in ("auto", "none")
        return bool(self.arrows or self.strengths) or self.velocity is not None or moves_camera

    @property
    def chooses_regions(self) -> bool:
        """Whether it says what moves."""
        return bool(self.only or self.pointers) or self.mask is not None


def largest_side(size: Size) -> int:
    """The longer side of a photo of this shape at 4K."""
    return min(max(_LARGEST), math.floor(max(size) * extent(_LARGEST) / extent(size)))


def steered_motion(
    original: InputImage,
    photo: InputImage,
    steering: Steering,
    speed: float,
    contents: PhotoContents | None = None,
    *,
    may_stand: bool = False,
) -> PhotoMotion:
    """The motion of a photo; masks, clicks, arrows and velocities refer to the original, which may be larger.

    Args:
        contents: of `photo`. Whoever keeps them can try another steering without running the networks again.
        may_stand: whether nothing needs to move, since rain or snow will fall.

    Raises:
        InputError: a file cannot be read, sizes differ, or nothing is left to move.
        ConfigError: an arrow or a click is outside the photo, or the motion is too fast.
    """
    contents = contents or PhotoContents(photo.pixels)
    scale = np.divide(photo.size, original.size, dtype=np.float32)[::-1]
    check_arrows([Arrow(*arrow) for arrow in steering.arrows], original.size, speed)
    disparity = None if steering.depth is None else read_disparity(steering.depth, photo.size, lambda: _sky_and_ground(contents))
    frozen = None
    if steering.freeze is not None:
        frozen = resize_regions(read_mask(steering.freeze, original.pixels, allow_empty=True).view(np.uint8), photo.size) > 0

    is_directed = bool(steering.arrows) or steering.velocity is not None
    is_recognized = True
    try:
        regions = steered_regions(original, photo, steering, contents, may_stand=may_stand)
    except NothingFoundError as error:
        if is_directed or steering.chooses_regions or (steering.camera == "none" and not may_stand):
            raise
        log.warning("%s; only the %s moves", error, "weather" if may_stand else "camera")
        regions = np.zeros(photo.size, np.uint8)
        is_recognized = False
    if frozen is not None:
        regions = restricted(regions, ~frozen)

    if steering.velocity is not None:
        motion = _with_velocity(regions, steering.velocity, original.size, scale, speed)
    elif steering.arrows and not np.isin(regions, FLUIDS).any():
        raise NothingFoundError(f"{photo.name}: found no sky, water or smoke for an arrow to steer", hint=_PAINT_HINT)
    elif regions.any():
        arrows = [Arrow(*(arrow * np.tile(scale, 2))) for arrow in steering.arrows]
        motion = estimate_motion(photo.pixels, regions, arrows, speed)
    else:
        motion = PhotoMotion(regions, np.zeros((*photo.size, 2), np.float32), speed)

    camera = None
    if _wants_camera(steering, contents, motion.regions, may_stand=may_stand):
        layers = _layers(contents if is_recognized else None, photo.size, disparity, frozen)
        camera = CameraMove(_path(steering.camera, photo.pixels, layers), layers)
        if not contrast(photo.pixels).any():
            log.warning("%s: is of one color, so no motion will show", photo.name)
    stands = (camera is None and not motion.regions.any()) or (frozen is not None and frozen.all())
    if stands and not may_stand:
        hint = "move the `camera`, or `click` on what should move" if frozen is None else None
        raise NothingFoundError(f"{photo.name}: nothing moves: all of it is rigid or frozen", hint=hint)
    return replace(_with_strengths(motion, steering.strengths), camera=camera, frozen=frozen)


def _with_strengths(motion: PhotoMotion, strengths: Mapping[str, float]) -> PhotoMotion:
    factors = np.ones(len(RegionKind), np.float32)
    for name, kinds in SUBSTANCES.items():  # "fire" comes after "smoke", which includes it
        factors[kinds] = strengths.get(name, 1)
        if name in strengths and not np.isin(motion.regions, kinds).any():
            log.warning("`motion_of` %s: has no effect, since the photo has none that moves", name)
    return replace(motion, velocity=motion.velocity * factors[motion.regions, None], factors=tuple(factors.tolist()))


def steered_regions(
    original: InputImage, photo: InputImage, steering: Steering, contents: PhotoContents, *, may_stand: bool = False
) -> np.ndarray:
    """The `RegionKind` of each pixel of the photo, before anything is frozen.

    Raises:
        NothingFoundError: they cannot be looked for.
        InputError, ConfigError: a mask or a pointer is wrong.
    """
    _checked_pointers(steering, original)  # before any network runs
    if steering.mask is not None:
        moves_camera = steering.camera not in ("auto", "none")
        regions = resize_regions(read_regions(steering.mask, original.pixels, allow_empty=moves_camera or may_stand), photo.size)
        needs_kinds = steering.only or (not steering.arrows and steering.velocity is None)
        if needs_kinds and np.isin(regions, (RegionKind.STILL, RegionKind.PAINTED)).all():
            try:
                regions = within(_found(photo, contents), regions > 0)
            except NothingFoundError as error:
                log.info("%s; the painted part flows like a river", error)
    elif isinstance(steering.velocity, Path | str) and not steering.chooses_regions:
        regions = np.full(photo.size, RegionKind.PAINTED, np.uint8)
    else:
        regions = _found(photo, contents)
    if steering.only:
        regions = regions * np.isin(regions, [kind for name in steering.only for kind in SUBSTANCES[name]])
        if not regions.any():
            raise InputError(f"{photo.name}: found no {' or '.join(steering.only)}", hint="replace `only` by `mask`, and paint it")
    return apply_pointers(regions, original, photo, steering, contents)


def _checked_pointers(steering: Steering, original: InputImage) -> list[Pointer]:
    pointers = [Pointer(*pointer) for pointer in steering.pointers]  # type: ignore[arg-type]
    check_pointers(pointers, original.size)
    return pointers


def apply_pointers(
    regions: np.ndarray, original: InputImage, photo: InputImage, steering: Steering, contents: PhotoContents
) -> np.ndarray:
    """Return the regions with what the steering's clicks and words add or take away; raises as `steered_regions` does."""
    try:
        return pointed(regions, contents, _checked_pointers(steering, original), np.divide(photo.size, original.size)[::-1])
    except OfflineError as error:
        raise NothingFoundError(f"{photo.name}: cannot outline what is pointed at ({error})", hint=_offline_hint(error)) from error


def _offline_hint(error: OfflineError) -> str:
    return f"{_PAINT_HINT}; or {error.hint}" if error.hint else _PAINT_HINT


def _found(photo: InputImage, contents: PhotoContents) -> np.ndarray:
    if extent(photo.size) < _MIN_EXTENT:
        raise NothingFoundError(f"{photo.name}: too small to find sky or water in it", hint=_PAINT_HINT)
    try:
        return contents.regions
    except OfflineError as error:
        raise NothingFoundError(f"{photo.name}: cannot look for sky and water ({error})", hint=_offline_hint(error)) from error


def shows_motion(photo: np.ndarray, regions: np.ndarray, min_area: float = _MIN_VISIBLE_AREA) -> bool:
    """Whether a viewer would notice that these regions move. A clear sky or a blurred hedge looks the same wherever it goes."""
    if np.isin(regions, EYE_CATCHING).any():
        return True
    least_levels = np.where(regions == RegionKind.FOLIAGE, _VISIBLE_FOLIAGE_LEVELS, _VISIBLE_LEVELS)
    is_inside = grown(regions > 0, -_OUTLINE_EXTENTS * extent(regions.shape))
    return bool((is_inside & (contrast(photo) > least_levels)).mean() > min_area)


def _wants_camera(steering: Steering, contents: PhotoContents, regions: np.ndarray, *, may_stand: bool) -> bool:
    if steering.camera != "auto" or steering.depth is not None:
        return steering.camera != "none"
    if may_stand:
        return False
    only_stills = not steering.only and steering.mask is None and all(movement == "still" for _, movement in steering.pointers)
    min_area = _MIN_AREA_IN_PORTRAIT if contents.is_portrait else _MIN_VISIBLE_AREA
    is_directed = bool(steering.arrows) or steering.velocity is not None
    return only_stills and not is_directed and not shows_motion(contents.photo, regions, min_area)


def _sky_and_ground(contents: PhotoContents) -> list[np.ndarray]:
    """Find the masks that tell which end of a depth map is near; without DINOv2 they are empty."""
    try:
        return [contents.probability(*names) > 0.5 for names in (["sky"], ["ground", "lake", "sea", "river"])]
    except OfflineError:
        return [np.zeros(contents.size, bool)] * 2


def _layers(contents: PhotoContents | None, size: Size, disparity: np.ndarray | None, frozen: np.ndarray | None) -> DepthLayers:
    """Without DINOv2 nothing is known about people, so the photo stays in one piece, unless the user gives its depth."""
    subjects: list[np.ndarray] = []
    protected = np.zeros(size, bool)
    try:
        if contents is not None:
            subjects = [subject for subject in contents.subjects if frozen is None or not (subject & frozen).any()]
            protected = contents.protected
            if disparity is None:
                return estimate_layers(subjects, contents.is_level, protected)
    except OfflineError as error:
        log.warning("%s; no subject is cut out", error)
    return DepthLayers.flat(size) if disparity is None else layers_of_map(disparity, subjects, protected)


def _path(choice: CameraChoice, photo: np.ndarray, layers: DepthLayers) -> CameraPath:
    """An orbit shows depth best, but needs a subject, and something to see behind it."""
    if choice in ("push", "pan", "orbit"):
        return choice
    if not layers.cards:
        return "push"
    is_background = ~union((card.mask for card in layers.cards), photo.shape)
    return "orbit" if shows_motion(photo, is_background * np.uint8(RegionKind.PAINTED)) else "push"


def _with_velocity(
    regions: np.ndarray, given: tuple[float, float] | Path | str, original_size: Size, scale: np.ndarray, speed: float
) -> PhotoMotion:
    """All fluids follow the user's velocity, and nothing else moves."""
    velocity = resize_mask(_velocity(given, original_size), (regions.shape[0], regions.shape[1])) * speed
    flows = np.isin(regions, FLUIDS) & velocity.any(2)
    regions = np.where(regions == RegionKind.LAKE, np.uint8(RegionKind.RIVER), regions) * flows
    if not regions.any():
        raise InputError("nothing moves: there is no sky, water, smoke or `mask` where the velocity is not 0")
    check_speed(velocity[regions > 0], original_size, "flow" if isinstance(given, Path | str) else "direction")
    return PhotoMotion(regions, velocity * scale, speed)


def _velocity(given: tuple[float, float] | Path | str, size: Size) -> np.ndarray:
    """Pixels per frame, float32 [H,W,2] or [1,1,2]; 0 where a file has none."""
    if not isinstance(given, Path | str):
        return np.array([[given]], np.float32)
    flow, known = read_flow(given)
    if flow.shape[1:] != size:
        raise InputError(f"{paths.display(given)}: {size_text(flow.shape[1:])}, but its image is {size_text(size)}")
    return np.ascontiguousarray(flow.where(known, 0).permute(1, 2, 0).numpy())
