"""Warns of footage that will not look right in another weather."""

from __future__ import annotations

import logging
from collections.abc import Sequence

import cv2
import numpy as np

from vidgen.media.frames import FrameSource
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import blurred
from vidgen.media.label_roles import Role, where_role

log = logging.getLogger(__name__)

_NIGHT_LEVEL = 60
"""The brightest tenth of a street by day is far above it."""
_NEARBY_PX = 15
_MIN_ALIGNMENT = 1.2
_MAX_RIVAL = 1.15
"""Labels that fit another frame this many times as well as their own belong to that one."""


def warn_of_unsuited(source: FrameSource, samples: Sequence[tuple[np.ndarray, np.ndarray]]) -> None:
    """Look at some frames, each with the roles of its labels."""
    grays = [(cv2.cvtColor(resize_image(frame, roles.shape), cv2.COLOR_RGB2GRAY), roles) for frame, roles in samples]
    if source.color.bits > 8:
        log.warning("%s: has %d bits per channel, but the result has 8 bits and no HDR", source.name, source.color.bits)
    if all(np.percentile(gray, 90) < _NIGHT_LEVEL for gray, _ in grays):
        log.warning("%s: is as dark as night; its own lamps, glare and noise stay in the result", source.name)
    if not any(where_role(roles, Role.GROUND).any() for _, roles in grays):
        log.warning("%s: its labels show no road, so nothing gets wet in rain and depth is only a guess", source.name)
    if not _belong_together(grays):
        log.warning("%s: its edges do not align with those of the label maps; are these the same frames, in order?", source.name)


def _belong_together(samples: Sequence[tuple[np.ndarray, np.ndarray]]) -> bool:
    """Whether label maps fit their frames. Within one street any of them fit somewhat, so each is also tried on the others."""
    fits = np.array([[alignment(gray, roles) for gray, _ in samples] for _, roles in samples])
    own, best = fits.diagonal(), fits.max(axis=1, where=np.isfinite(fits), initial=0)
    return bool(np.median(own) >= _MIN_ALIGNMENT and (best <= _MAX_RIVAL * own).all())


def alignment(gray: np.ndarray, roles: np.ndarray) -> float:
    """Return how many times as strong a picture's edges are on the outlines of its labels as nearby; about 1 by chance."""
    smooth = blurred(gray, 1)
    edges = cv2.morphologyEx(smooth, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8))
    outlines = cv2.morphologyEx(roles, cv2.MORPH_GRADIENT, np.ones((2, 2), np.uint8)) > 0
    nearby = blurred(edges, _NEARBY_PX)[outlines].sum()
    return float(edges[outlines].sum() / nearby) if nearby else np.inf
