"""From a photo and a user's corrections to its motion."""

import logging
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import get_args

import numpy as np

from flow.files import read_flow
from vidgen.animation.cinemagraph.arrows import Directions, read_arrows
from vidgen.animation.cinemagraph.camera_choice import CameraChoice, camera_move, drive_into, moves_too_little
from vidgen.animation.cinemagraph.camera_paths import CameraMove
from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.corridor import DriveMove
from vidgen.animation.cinemagraph.depth_maps import read_disparity
from vidgen.animation.cinemagraph.grids import extent
from vidgen.animation.cinemagraph.hair import People
from vidgen.animation.cinemagraph.head import CERTAIN, LEVEL_CLASSES, LIKELY, RIGID_CLASSES
from vidgen.animation.cinemagraph.motion import FLUIDS, Arrow, PhotoMotion, check_arrows, check_speed, estimate_motion
from vidgen.animation.cinemagraph.pointing import ADDED_MOVEMENTS, Pointer, check_pointers, pointed, suggested_pointer
from vidgen.animation.cinemagraph.regions import SUBSTANCES, RegionKind, read_regions, resize_regions, restricted, within
from vidgen.animation.cinemagraph.rigid import contrast
from vidgen.animation.cinemagraph.shots import Shot
from vidgen.animation.images import InputImage, Size, resize_mask, size_text
from vidgen.errors import ConfigError, InputError
from vidgen.media import paths
from vidgen.media.imaging.masks import without_holes, without_small
from vidgen.media.masks import read_mask
from vidgen.models.weights.hub import OfflineError

log = logging.getLogger(__name__)

_LARGEST = (2160, 4096)
"""4K: players refuse a longer side or more pixels."""
_MIN_EXTENT = 96
"""Pixels; in a smaller photo, outlines are guesses."""
_MAX_FACTOR = 10
_MIN_CHANGING_AREA, _SPECK_AREA = 0.05, 0.005
"""Shares of the photo: the least that is worth a generator's animation, and a few stray patches."""
_PAINT_HINT = "paint what moves, and pass it as `mask`"


class NothingFoundError(InputError):
    """Nothing that moves was found in a photo, or it cannot be looked for."""


@dataclass(frozen=True)
class Steering:
    """Corrections to what moves in a photo, and how. Masks are files or arrays as large as the photo.

    Attributes:
        only: which of "sky", "water", "smoke", "fire", "plants", "cloth", "boats", "lightning", "lights", "fireworks", "lava",
            "hair" and "flakes" move; all by default.
        mask: what moves, instead of what is found. It may be empty if a `camera` is chosen.
        freeze: what stays still, with every method.
        arrows: (x, y, dx, dy) each: what is at this pixel moves by so many pixels per frame, to the right and down. Sky and
            water flow that way, a solid object travels as a whole, hair and plants get their wind, and any other place flows.
        velocity: for everything that moves, instead of arrows: (dx, dy) in pixels per frame, or a flow file.
        pointers: (where, movement) each, in addition to what is found. Where is a pixel (x, y) or a word, such as "flag"; the
            movement is "sway", "flow", "flicker", "rock", "breathe", "steam", "smoke", "still", or "auto" for what suits it.
        camera: "push", "pan", "orbit", "dolly-zoom", "drive" or "none". With "auto", it moves if little else does, or if there
            is a depth map.
        depth: a depth map of the photo's shape, instead of the estimated one.
        strengths: a factor from 0 to 10 on the motion of some of the things that `only` names, such as {"sky": 0.5}.
        one_way: whether the camera moves without returning, so that the video is no loop.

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
    one_way: bool = False

    def __post_init__(self) -> None:
        if not set(self.only) <= set(SUBSTANCES):
            raise ConfigError(f"`only` {self.only!r}: expected a list of {', '.join(SUBSTANCES)}")
        for name, factor in self.strengths.items():
            if name not in SUBSTANCES or not 0 <= factor <= _MAX_FACTOR:
                expected = f"one of {', '.join(SUBSTANCES)}, with a factor from 0 to {_MAX_FACTOR}"
                raise ConfigError(f"a strength of {factor:g} for {name!r}: expected {expected}")
        if self.arrows and self.velocity is not None:
            raise ConfigError("arrows and a velocity cannot be combined; give one of them")
        if self.velocity is not None and any(movement not in ("auto", "flow", "still") for _, movement in self.pointers):
            raise ConfigError(
                "a velocity only applies to flowing regions, and cannot be combined with sway or other movements",
                hint="steer with arrows instead, as with 'vidgen animate --arrow'",
            )
        if self.camera not in get_args(CameraChoice):
            raise ConfigError(f"`camera` {self.camera!r}: expected one of {', '.join(get_args(CameraChoice))}")
        if self.depth is not None and self.camera == "drive":
            raise ConfigError("`depth`: is not used by `camera` drive, which finds the depth of the street itself")
        if self.needs_camera and self.camera == "none":
            raise ConfigError(
                f"`{'one_way' if self.one_way else 'depth'}`: is only used by a camera that moves, but `camera` is none"
            )

    @property
    def needs_camera(self) -> bool:
        """Whether it says how the camera moves."""
        return self.depth is not None or self.one_way or self.camera not in ("auto", "none")

    @property
    def needs_flow(self) -> bool:
        """Whether no other method can follow it."""
        adds_motion = any(movement in ADDED_MOVEMENTS for _, movement in self.pointers)
        return bool(self.arrows or self.strengths) or adds_motion or self.velocity is not None or self.needs_camera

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
    disparity = None if steering.depth is None else given_disparity(steering.depth, contents)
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
        if steering.camera == "drive":
            raise NothingFoundError(str(error), hint="let the camera push in instead") from error
        if isinstance(error.__cause__, OfflineError) and steering.camera == "auto" and not (steering.needs_camera or may_stand):
            raise NothingFoundError(str(error), hint=f"move only the camera, with `camera` push; or {error.hint}") from error
        log.warning("%s; only the %s moves", error, "weather" if may_stand else "camera")
        regions = np.zeros(photo.size, np.uint8)
        is_recognized = False
    if frozen is not None:
        regions = restricted(regions, ~frozen)

    if steering.velocity is not None:
        motion = _with_velocity(regions, steering.velocity, original.size, scale, speed)
    else:
        arrows = [Arrow(*arrow) for arrow in steering.arrows]
        motion = _with_arrows(photo, read_arrows(arrows, scale, speed, regions, contents, frozen), speed)

    motion = replace(motion, frozen=frozen, people=_people(contents) if (motion.regions == RegionKind.HAIR).any() else None)
    camera: CameraMove | DriveMove | None = None
    if steering.camera == "drive":
        camera = drive_into(contents, photo.name)
    elif _wants_camera(steering, contents, motion, may_stand=may_stand):
        path = None if steering.camera == "auto" or steering.camera == "none" else steering.camera
        camera = camera_move(path, photo.pixels, contents if is_recognized else None, motion, disparity)
        if not contrast(photo.pixels).any():
            log.warning("%s: is a single flat color, so no motion will show", photo.name)
    stands = (camera is None and not motion.regions.any() and not motion.journeys) or (frozen is not None and frozen.all())
    if stands and not may_stand:
        hint = "move the `camera`, or point at what should move, as with 'vidgen animate --click'" if frozen is None else None
        raise NothingFoundError(
            f"{photo.name}: nothing moves: found nothing to animate, or all of it is set to stay still", hint=hint
        )
    if camera is not None:
        motion = _with_camera(motion, replace(camera, is_one_way=steering.one_way))
        shows_little_else = not steering.needs_camera or not motion.regions.any()
        if is_recognized and shows_little_else and not (is_directed or steering.chooses_regions):
            motion = replace(motion, suggestion=suggested_pointer(contents, 1 / scale))
    return _with_strengths(motion, steering.strengths)


def _people(contents: PhotoContents) -> People | None:
    """Painted hair also waves without DINOv2."""
    try:
        return contents.people
    except OfflineError:
        return None


def _with_camera(motion: PhotoMotion, camera: CameraMove | DriveMove) -> PhotoMotion:
    """Add a camera, and say what limits it if it cannot move as much more than usual as was asked for."""
    motion = replace(motion, camera=camera)
    if motion.strength <= 1:
        return motion
    limit: str | None
    if isinstance(camera, DriveMove):
        factor, limit = camera.corridor.way(motion.strength) / camera.corridor.way(1), "it would run into what is ahead"
    else:
        shot = Shot(camera, (motion.regions.shape[0], motion.regions.shape[1]), motion.strength)
        factor, limit = shot.factor, shot.limit
    if limit is None or round(factor, 1) >= round(motion.strength, 1):
        return motion
    note = f"the camera moves {factor:.1f} times as far as usual, not {motion.strength:g}, or else {limit}"
    log.warning("%s", note)
    return replace(motion, notes=[*motion.notes, note])


def _with_arrows(photo: InputImage, directions: Directions, speed: float) -> PhotoMotion:
    """Return the natural motion of the regions, as the arrows change it."""
    regions, arrows, journeys, gusts, reasons = directions
    if arrows and not np.isin(regions, FLUIDS).any():
        problems = [*reasons[:1], "found no sky, water or smoke for an arrow to steer"]
        raise NothingFoundError("; ".join(problems), hint=_PAINT_HINT)
    notes = [f"{reason}; it steers the nearest sky, water or smoke instead" for reason in reasons]
    for note in notes:
        log.warning("%s", note)
    if not regions.any():
        return PhotoMotion(regions, np.zeros((*photo.size, 2), np.float32), speed, journeys=journeys)
    return replace(estimate_motion(photo.pixels, regions, arrows, speed, gusts), journeys=journeys, notes=notes)


def _with_strengths(motion: PhotoMotion, strengths: Mapping[str, float]) -> PhotoMotion:
    factors = np.ones(len(RegionKind), np.float32)
    for name, kinds in SUBSTANCES.items():  # "fire" comes after "smoke", which includes it
        factors[kinds] = strengths.get(name, 1)
        if name in strengths and not np.isin(motion.regions, kinds).any():
            log.warning("`motion_of` %s: has no effect, since the photo has no moving region of that kind", name)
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
        may_be_empty = steering.needs_camera or may_stand or bool(steering.arrows or steering.pointers)
        regions = resize_regions(read_regions(steering.mask, original.pixels, allow_empty=may_be_empty), photo.size)
        needs_kinds = steering.only or (not steering.arrows and steering.velocity is None)
        if needs_kinds and np.isin(regions, (RegionKind.STILL, RegionKind.PAINTED)).all():
            try:
                regions = within(_found(photo, contents), regions > 0)
            except NothingFoundError as error:
                log.info("%s; the area of `mask` is animated as flowing water", error)
    elif isinstance(steering.velocity, Path | str) and not steering.chooses_regions:
        regions = np.full(photo.size, RegionKind.PAINTED, np.uint8)
    else:
        regions = _found_if_needed(photo, steering, contents)
    if steering.only:
        regions = regions * np.isin(regions, [kind for name in steering.only for kind in SUBSTANCES[name]])
        if not regions.any():
            raise InputError(f"{photo.name}: found no {' or '.join(steering.only)}", hint="replace `only` by `mask`, and paint it")
    return apply_pointers(regions, original, photo, steering, contents)


def all_but_solids(photo: InputImage, contents: PhotoContents) -> np.ndarray:
    """The regions that a generator may change: PAINTED, except for solid things beside something that can move.

    A picture in which nothing of that is recognized, such as a pattern, changes as a whole.
    """
    everything = np.full(photo.size, RegionKind.PAINTED, np.uint8)
    if extent(photo.size) < _MIN_EXTENT:
        return everything
    try:
        solid = contents.probability(*RIGID_CLASSES)
    except OfflineError as error:
        log.warning("%s: cannot look for solid things (%s), so all of it moves", photo.name, error)
        return everything
    if (1 - solid > CERTAIN).mean() < _MIN_CHANGING_AREA:
        return everything
    is_solid = without_holes(without_small(solid > LIKELY, _SPECK_AREA * solid.size), _SPECK_AREA * solid.size)
    log.info("%s: %.0f%% of it is solid and stays still; a white `mask` would move everything", photo.name, 100 * is_solid.mean())
    return everything * ~is_solid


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
        raise NothingFoundError(
            f"{photo.name}: cannot segment the clicked or named objects ({error})", hint=_offline_hint(error)
        ) from error


def _found_if_needed(photo: InputImage, steering: Steering, contents: PhotoContents) -> np.ndarray:
    """Return what is found. Steam and smoke can rise from a click without any network."""
    try:
        return _found(photo, contents)
    except NothingFoundError as error:
        movements = {movement for _, movement in steering.pointers}
        if steering.only or not movements or not movements <= {"steam", "smoke"}:
            raise
        log.warning("%s; only the added steam or smoke moves", error)
        return np.zeros(photo.size, np.uint8)


def _offline_hint(error: OfflineError) -> str:
    return f"{_PAINT_HINT}; or {error.hint}" if error.hint else _PAINT_HINT


def _found(photo: InputImage, contents: PhotoContents) -> np.ndarray:
    if extent(photo.size) < _MIN_EXTENT:
        raise NothingFoundError(f"{photo.name}: too small to find sky or water in it", hint=_PAINT_HINT)
    try:
        return contents.regions
    except OfflineError as error:
        raise NothingFoundError(f"{photo.name}: cannot look for sky and water ({error})", hint=_offline_hint(error)) from error


def _wants_camera(steering: Steering, contents: PhotoContents, motion: PhotoMotion, *, may_stand: bool) -> bool:
    if steering.camera != "auto" or steering.needs_camera:
        return steering.needs_camera
    if may_stand:
        return False
    only_stills = not steering.only and steering.mask is None and all(movement == "still" for _, movement in steering.pointers)
    is_directed = bool(steering.arrows) or steering.velocity is not None
    return only_stills and not is_directed and moves_too_little(contents, motion)


def given_disparity(depth: Path | str | np.ndarray, contents: PhotoContents) -> np.ndarray:
    """Read the user's depth map of a photo; see `read_disparity`."""
    return read_disparity(depth, contents.size, lambda: _sky_and_ground(contents))


def _sky_and_ground(contents: PhotoContents) -> list[np.ndarray]:
    """Find the masks that tell which end of a depth map is near; without DINOv2 they are empty."""
    try:
        return [contents.probability(*names) > 0.5 for names in (["sky"], LEVEL_CLASSES)]
    except OfflineError:
        return [np.zeros(contents.size, bool)] * 2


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
