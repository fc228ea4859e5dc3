"""Checks that footage is what its label maps show, and that it can get another weather."""

import logging
from collections.abc import Sequence

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.masks import blurred
from vidgen.media.label_roles import Role, where_role

log = logging.getLogger(__name__)

_NIGHT_LEVEL = 60
"""The brightest tenth of a street by day is far above it."""
_NUM_ROWS, _NEARBY_PX = 360, 15
"""Frames are compared at this height, whatever their own."""
_MIN_ALIGNMENT = 1.13
"""Frames of CamVid, Cityscapes, KITTI and CARLA have at least 1.16 with their labels, and 98 % of unrelated ones at most 1.11."""
_MAX_RIVAL = 1.15
"""Labels that fit another frame this many times as well as their own belong to that one."""
_MAX_MISFITS = 1 / 3
"""The share of the samples that may be fades or badly labeled. An offset shows in only one of two neighbors."""

Samples = Sequence[tuple[np.ndarray, np.ndarray]]
"""Some frames, uint8 [H,W,3], each with the roles of its labels."""


def check_pairing(source: FrameSource, labels: FrameSource, samples: Samples) -> None:
    """Check that label maps fit their frames. Within one street any of them fit somewhat, so each is also tried on the others.

    Raises:
        InputError: they show another drive, or other moments of it.
    """
    height, width = samples[0][1].shape
    size = _NUM_ROWS, max(1, round(_NUM_ROWS * width / height))
    edges = [_edges(_gray(resize_image(frame, size))) for frame, _ in samples]
    outlines = [_outlines(resize_labels(roles, size)) for _, roles in samples]
    fits = np.array([[_alignment(*of_frame, of_labels) for of_frame in edges] for of_labels in outlines])
    own, best = fits.diagonal(), fits.max(axis=1, where=np.isfinite(fits), initial=0)
    is_misfit = (own < _MIN_ALIGNMENT) | (best > _MAX_RIVAL * own)
    if is_misfit.mean() > _MAX_MISFITS:
        raise InputError(
            f"{source.name}: does not match {labels.name}; "
            f"its edges do not align with the labels in {is_misfit.sum()} of {len(samples)} frames that were compared",
            hint="give the same frames that the label maps show, in their order; or give the footage alone as the input, "
            "with a `weather` or a `light`, to have it labeled",
        )


def warn_of_unsuited(source: FrameSource, samples: Samples) -> None:
    """Warn of footage that will not look right in another weather."""
    if all(np.percentile(_gray(frame), 90) < _NIGHT_LEVEL for frame, _ in samples):
        log.warning("%s: is as dark as night; its own lamps, glare and noise stay in the result", source.name)
    if not any(where_role(roles, Role.GROUND).any() for _, roles in samples):
        log.warning("%s: its labels show no road, so nothing gets wet in rain and depth is only a guess", source.name)


def _gray(frame: np.ndarray) -> np.ndarray:
    return cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY)


def _edges(gray: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the strength of a picture's edges at each pixel, and its mean nearby."""
    edges = cv2.morphologyEx(blurred(gray, 1), cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8))
    return edges, blurred(edges, _NEARBY_PX)


def _outlines(roles: np.ndarray) -> np.ndarray:
    return cv2.morphologyEx(roles, cv2.MORPH_GRADIENT, np.ones((2, 2), np.uint8)) > 0


def _alignment(edges: np.ndarray, nearby: np.ndarray, outlines: np.ndarray) -> float:
    """Return how many times as strong a picture's edges are on some outlines as nearby; about 1 by chance."""
    by_chance = nearby[outlines].sum()
    return float(edges[outlines].sum() / by_chance) if by_chance else np.inf
