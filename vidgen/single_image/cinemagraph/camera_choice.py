"""Decide whether the camera moves by itself, along which path, and through which layers of depth."""

from __future__ import annotations

import logging
from dataclasses import replace
from typing import Literal

import numpy as np

from vidgen.errors import InputError
from vidgen.imaging.areas import connected_to
from vidgen.imaging.masks import grown, union
from vidgen.single_image.cinemagraph.contents import PhotoContents
from vidgen.single_image.cinemagraph.corridor import Corridor, DriveMove, street_likelihood
from vidgen.single_image.cinemagraph.depth import DepthLayers, layers_of_map
from vidgen.single_image.cinemagraph.grids import extent, grid_size
from vidgen.single_image.cinemagraph.head import LIKELY, SUSPECTED
from vidgen.single_image.cinemagraph.motion import PhotoMotion
from vidgen.single_image.cinemagraph.parallax import CameraMove, CameraPath
from vidgen.single_image.cinemagraph.regions import BODIES, EYE_CATCHING, RegionKind, resize_regions
from vidgen.single_image.cinemagraph.rendering import NUM_FRAMES, render_loop
from vidgen.single_image.cinemagraph.rigid import contrast
from vidgen.single_image.images import resize_mask
from vidgen.weights.hub import OfflineError

log = logging.getLogger(__name__)

CameraChoice = Literal["auto", "push", "pan", "orbit", "dolly-zoom", "drive", "none"]

_VISIBLE_LEVELS, _VISIBLE_FOLIAGE_LEVELS = 6, 40
"""The `contrast` from which motion shows. Swaying covers a much shorter way than drifting."""
_OUTLINE_EXTENTS = 0.012
"""So near to its outline, the contrast in a region is that of what stands beside it."""
_MIN_VISIBLE_AREA, _MIN_AREA_IN_PORTRAIT = 0.05, 0.3
"""Shares of the photo. In a portrait, the viewer looks at the face."""
_SUBJECT_AREA, _SCENERY_AREA = 0.01, 0.35
"""What moves is the subject from these shares of the photo on: if it catches the eye, and if it is sky, water or foliage."""
_TRIAL_CELLS, _TRIAL_STEP = 320, 19
_CHANGE_LEVELS, _MIN_CHANGED_AREA = 16, 0.03
"""In a small trial of the loop, this share of the photo must change by this much."""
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
    regions = motion.regions
    if not shows_motion(contents.photo, regions, _MIN_AREA_IN_PORTRAIT if contents.is_portrait else _MIN_VISIBLE_AREA):
        return True
    catches_eye = np.isin(regions, EYE_CATCHING)
    if catches_eye.mean() > _SUBJECT_AREA or (regions == RegionKind.FIRE).any():  # a flame lights all around it
        return False
    if (regions > 0).mean() > _SCENERY_AREA and contents.salience[regions > 0].mean() > LIKELY * contents.salience.mean():
        return False
    return _changed_share(contents.photo, motion) < _MIN_CHANGED_AREA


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
        layers = None if contents is None else _layers(contents, motion, disparity)
    except OfflineError as error:
        log.warning("%s; the camera moves without separating the subject from the background", error)
    if layers is None:
        layers = (
            DepthLayers.flat(photo.shape) if disparity is None else layers_of_map(disparity, [], np.zeros_like(disparity, bool))
        )
    return CameraMove(choice or _path(photo, layers), layers)


def _layers(contents: PhotoContents, motion: PhotoMotion, disparity: np.ndarray | None) -> DepthLayers:
    """Cut out the subjects whose outlines can be trusted. The others stay in the background, and keep their shape there."""
    disparity = contents.disparity if disparity is None else disparity
    main = contents.main_subject
    if main is not None:  # an outline often lacks the feet or the tail
        main = main | connected_to(main, contents.probability("being") > SUSPECTED)
    if not disparity.any():
        return replace(DepthLayers.flat(contents.size), subject=main)
    cards = [subject for subject in contents.subjects if _stays_in_outline(subject, motion) and contents.outliner.confirms(subject)]
    rigid = contents.protected | union([*contents.subjects, *([] if main is None else [main])], contents.size)
    return replace(layers_of_map(disparity, cards, rigid, contents.poles), subject=main)


def _stays_in_outline(subject: np.ndarray, motion: PhotoMotion) -> bool:
    """Tell whether nothing moves across the outline of a subject, or pins a part of it."""
    is_frozen = motion.frozen is not None and motion.frozen[subject].any()
    return not (is_frozen or motion.journeys or np.isin(motion.regions[subject], [*BODIES, RegionKind.CHEST]).any())


def _path(photo: np.ndarray, layers: DepthLayers) -> CameraPath:
    """An orbit shows depth best, but needs a subject, and something to see behind it."""
    if layers.subject is None or not layers.has_parallax:
        return "push"
    return "orbit" if shows_motion(photo, ~layers.subject * np.uint8(RegionKind.PAINTED)) else "push"
