"""Decide whether the camera moves by itself, along which path, and through which layers of depth."""

import logging
from dataclasses import replace
from typing import Literal

import numpy as np

from vidgen.animation.cinemagraph.camera_paths import CameraMove, CameraPath
from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.corridor import Corridor, DriveMove, street_likelihood
from vidgen.animation.cinemagraph.cutouts import left_behind
from vidgen.animation.cinemagraph.depth import DepthLayers, Shapes, layers_of_map
from vidgen.animation.cinemagraph.framing import headroom
from vidgen.animation.cinemagraph.grids import extent, grid_size
from vidgen.animation.cinemagraph.head import LEVEL_CLASSES, LIKELY, SUSPECTED
from vidgen.animation.cinemagraph.motion import PhotoMotion
from vidgen.animation.cinemagraph.regions import BODIES, EYE_CATCHING, RegionKind, resize_regions
from vidgen.animation.cinemagraph.rendering import NUM_FRAMES, render_loop
from vidgen.animation.cinemagraph.rigid import contrast
from vidgen.animation.cinemagraph.shots import Shot, with_visible_travel
from vidgen.animation.cinemagraph.straight_lines import find_lines
from vidgen.animation.images import Size, resize_mask
from vidgen.errors import InputError
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.masks import grown, union
from vidgen.models.weights.hub import OfflineError

log = logging.getLogger(__name__)

CameraChoice = Literal["auto", "push", "pan", "orbit", "dolly-zoom", "drive", "none"]

_VISIBLE_LEVELS, _VISIBLE_FOLIAGE_LEVELS = 6, 40
"""The `contrast` from which motion shows. Swaying covers a much shorter way than drifting."""
_OUTLINE_EXTENTS = 0.012
"""So near to its outline, the contrast in a region is that of what stands beside it."""
_MIN_VISIBLE_AREA, _MIN_AREA_IN_PORTRAIT = 0.05, 0.3
"""Shares of the photo. In a portrait, the viewer looks at the face."""
_SUBJECT_AREA = 0.01
"""People, animals and what catches the eye can be the subject from this share of the photo on."""
_MIN_HAIR_AREA = 0.06
"""From this share of the photo on, waving hair carries a portrait."""
_MINOR_KINDS = (RegionKind.LAMPS, RegionKind.FLAKES, RegionKind.HAIR)
"""Otherwise, these alone are too little motion."""
_TRIAL_CELLS, _TRIAL_STEP = 320, 19
_CHANGE_LEVELS = 16
"""In a small trial of the loop, a pixel that changes by this much is seen to move."""
_MAX_DOUBTFUL_SHARE = 0.25
"""Of the outline of a subject that is cut out."""
_WALL_DISPARITY = 0.15
"""A scene has walls if both of its sides are this much nearer than its middle."""
_TEXTURE_REACH_EXTENTS = 0.02
"""A plain area is seen to move with an edge that is this near."""
_MIN_PARALLAX_WIDTHS = 0.01
"""With less, as in a close-up, the camera pushes in, which shows without any depth."""
_POSSIBLE_STREET = 0.82
"""The camera drives into a photo from this `street_likelihood` on."""


def shows_motion(photo: np.ndarray, regions: np.ndarray, min_area: float = _MIN_VISIBLE_AREA) -> bool:
    """Whether a viewer would notice that these regions move. A clear sky or a blurred hedge looks the same wherever it goes."""
    if np.isin(regions, EYE_CATCHING).any():
        return True
    least_levels = np.where(regions == RegionKind.FOLIAGE, _VISIBLE_FOLIAGE_LEVELS, _VISIBLE_LEVELS)
    is_inside = grown(regions > 0, -_OUTLINE_EXTENTS * extent(regions.shape))
    return bool((is_inside & (contrast(photo) > least_levels)).mean() > min_area)


def moves_too_little(contents: PhotoContents, motion: PhotoMotion) -> bool:
    """Tell whether only a few percent of a photo would visibly move, and its subject is not among them."""
    if (motion.regions == RegionKind.HAIR).mean() > _MIN_HAIR_AREA:
        return False
    regions = motion.regions * ~np.isin(motion.regions, _MINOR_KINDS)
    motion = replace(motion, regions=regions)
    if not shows_motion(contents.photo, regions, _MIN_AREA_IN_PORTRAIT if contents.is_portrait else _MIN_VISIBLE_AREA):
        return True
    of_beings = contents.share_of_beings
    of_accents = np.isin(regions, EYE_CATCHING).mean()
    if of_accents > max(_SUBJECT_AREA, of_beings) or (regions == RegionKind.FIRE).any():  # a flame lights all around it
        return False
    return _changed_share(contents.photo, motion) < (_MIN_AREA_IN_PORTRAIT if of_beings > _SUBJECT_AREA else _MIN_VISIBLE_AREA)


def _changed_share(photo: np.ndarray, motion: PhotoMotion) -> float:
    """Draw a few small frames at the usual speed, and return the share of their pixels that change visibly."""
    size = grid_size(photo.shape, _TRIAL_CELLS)
    velocity = resize_mask(motion.velocity, size) * (size[0] / len(photo) / (motion.strength or 1))
    small = PhotoMotion(resize_regions(motion.regions, size), velocity, wind=motion.wind)
    frames = list(render_loop(resize_mask(photo, size), small, NUM_FRAMES, step=_TRIAL_STEP))
    return float((np.ptp(frames, axis=0).max(2) > _CHANGE_LEVELS).mean())


def drive_into(contents: PhotoContents, name: str) -> DriveMove:
    """Return the drive into the photo of a street.

    Raises:
        InputError: the photo shows no street.
        OfflineError: a network is missing.
    """
    if street_likelihood(contents.street_labels) < _POSSIBLE_STREET:
        raise InputError(f"{name}: found no street to drive into", hint="let the camera push in instead")
    return DriveMove(Corridor.of(contents.street_labels.classes))


def camera_move(
    choice: CameraPath | None, photo: np.ndarray, contents: PhotoContents | None, motion: PhotoMotion, disparity: np.ndarray | None
) -> CameraMove:
    """Return the move along a path, or along the one that suits the photo.

    If the contents are unknown, the photo stays flat, unless the user gives its depth.
    """
    layers = None
    try:
        if contents is not None:
            layers = replace(_layers(contents, motion, disparity), headroom=headroom(contents.sky))
    except OfflineError as error:
        log.warning("%s; the camera moves without separating the subject from the background", error)
    if layers is None:
        layers = DepthLayers.flat(photo.shape) if disparity is None else _layers_of_unknown(photo, disparity)
    size = photo.shape[0], photo.shape[1]
    visibility = _visibility(photo, layers.grid)
    move = with_visible_travel(CameraMove(choice or _path(photo, layers), layers), size, visibility)
    if choice is None and Shot(move, size, 1).parallax(visibility) < _MIN_PARALLAX_WIDTHS:
        return CameraMove("push", layers)
    return move


def _visibility(photo: np.ndarray, grid: Size) -> np.ndarray:
    """Return how well motion would show in each cell, from almost 0 in a plain area to 1."""
    is_textured = grown(contrast(photo) > _VISIBLE_LEVELS, _TEXTURE_REACH_EXTENTS * extent(photo.shape))
    return resize_mask(is_textured.astype(np.float32), grid).clip(1e-3)


def _layers_of_unknown(photo: np.ndarray, disparity: np.ndarray) -> DepthLayers:
    """Without a network, nothing is cut out, and any line may lie on the ground."""
    return layers_of_map(disparity, shapes=Shapes(lines=find_lines(photo, ground=np.ones(disparity.shape, bool))))


def _layers(contents: PhotoContents, motion: PhotoMotion, disparity: np.ndarray | None) -> DepthLayers:
    """Cut out the subjects whose outlines can mostly be trusted. The others stay in the background, and keep their shape there."""
    disparity = contents.disparity if disparity is None else disparity
    main = contents.main_subject
    if main is not None:  # an outline often lacks the feet or the tail
        main = main | connected_to(main, contents.probability("being") > SUSPECTED)
    if not disparity.any():
        return replace(DepthLayers.flat(contents.size), subject=main)
    cards = []
    doubtful = np.zeros(contents.size, bool)
    for subject in contents.subjects:
        if _stays_in_outline(subject, motion):
            doubts = contents.outliner.disputed(subject) | left_behind(contents.photo, subject)
            outline = subject & grown(~subject, 1)
            if outline.any() and doubts[outline].mean() < _MAX_DOUBTFUL_SHARE:
                cards.append(subject)
                doubtful |= doubts
    things = union([*contents.subjects, *([] if main is None else [main])], contents.size)
    may_bend = contents.probability(*LEVEL_CLASSES, "plant") > LIKELY  # all else may have edges that no line was found on
    shapes = Shapes(contents.protected, things | ~may_bend, contents.lines, doubtful, things)
    return replace(layers_of_map(disparity, cards, shapes), subject=main)


def _stays_in_outline(subject: np.ndarray, motion: PhotoMotion) -> bool:
    """Tell whether nothing moves across the outline of a subject, or pins a part of it."""
    is_frozen = motion.frozen is not None and motion.frozen[subject].any()
    return not (is_frozen or motion.journeys or np.isin(motion.regions[subject], [*BODIES, RegionKind.CHEST]).any())


def _path(photo: np.ndarray, layers: DepthLayers) -> CameraPath:
    """Return the path that suits a scene.

    An orbit needs a subject, and something to see behind it. A push passes the walls of a room or a street, but in open land it
    looks like a zoom.
    """
    if layers.subject is not None:
        return "orbit" if shows_motion(photo, ~layers.subject * np.uint8(RegionKind.PAINTED)) else "push"
    left, middle, right = (third.mean() for third in np.array_split(layers.background, 3, axis=1))
    return "push" if min(left, right) - middle > _WALL_DISPARITY else "pan"
