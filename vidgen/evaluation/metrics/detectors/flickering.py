"""Flicker: brightness or color that goes back and forth."""

from collections.abc import Iterator
from functools import partial

import numpy as np

from vidgen.evaluation.metrics import nature
from vidgen.evaluation.metrics.cells import frame_means, frame_medians, length, regions, windows
from vidgen.evaluation.metrics.changes import Changes
from vidgen.evaluation.metrics.detectors.cues import BLACK_LEVELS, MAX_SPEED, MAX_STRAIN, TRACKED
from vidgen.evaluation.metrics.detectors.evidence import MIN_AREA, Evidence, or_else, widespread

BRIGHTNESS_FLICKER = 1.3
COLOR_FLICKER = 1.0
"""Levels per frame that are taken back; automatic exposure and compression stay below."""
MIN_TINT = 0.5
"""Levels of color for each level of brightness, beyond those that exposure explains, from which color flickers."""
LOCAL_FLICKER = 3.0
"""Times those limits, from which flicker counts although it is not widespread."""
FAINT_FLICKER = 0.6
"""Times those limits, from which it counts if it is widespread on solid things, which have no reason to change."""
MAX_UNEVENNESS = 3.0
"""Residual over shift. Occlusions and bad flow change a cell less evenly than light does."""
GRADUAL = 0.2
"""Autocorrelation of changes that keep their direction for five frames or more, as in a dip to black."""


def flicker(changes: Changes) -> Iterator[Evidence]:
    """Brightness or color that goes back and forth along the motion; fades and switched lights go one way."""
    swings, even_swings = _swings(changes)
    bends = np.diff(changes.shift, axis=0, append=0)  # largest in a flash; its steps in and out are equal
    is_firelit = nature.is_firelit(changes)
    color = partial(_color, saturation=length(changes.color[..., 1:]) / changes.color[..., 0].clip(BLACK_LEVELS))
    for kind, part, limit in (("brightness_flicker", _brightness, BRIGHTNESS_FLICKER), ("color_flicker", color, COLOR_FLICKER)):
        levels = part(even_swings)
        counted = levels * ~(is_firelit | nature.is_fluid(changes, levels, limit))
        is_plain = widespread(counted > limit, changes) | regions(counted > LOCAL_FLICKER * limit, MIN_AREA)
        is_faint = (part(swings) > FAINT_FLICKER * limit) & nature.is_solid(changes) & (counted > 0)
        where = or_else(is_plain, widespread(is_faint, changes))
        peak = (part(bends) * where).sum(axis=(1, 2))
        yield Evidence.of(kind, levels, where)._replace(levels=levels, peak=peak)


def _swings(changes: Changes) -> tuple[np.ndarray, np.ndarray]:
    """The levels [T,h,w,3] that are quickly taken back; and the part of them that changes a cell evenly, as light does."""
    is_found = (frame_means(length(changes.flow)) < MAX_SPEED) | (changes.match > TRACKED)
    is_followed = (is_found & (changes.strain < MAX_STRAIN))[..., None]  # or else only the light of the whole frame is known
    frame_shift = frame_medians(changes.shift)
    shifts = windows(np.where(is_followed, changes.shift, frame_shift))
    swings = swing(shifts) * turns_quickly(shifts)

    is_even = length(changes.shift) > changes.residual / MAX_UNEVENNESS
    even_shifts = windows(np.where(is_followed, changes.shift * is_even[..., None], frame_shift))
    return swings, np.minimum(swings, swing(even_shifts))


def _brightness(levels: np.ndarray) -> np.ndarray:
    """Of levels [...,3] of Y, Cr and Cb."""
    return np.abs(levels[..., 0])


def _color(levels: np.ndarray, saturation: np.ndarray) -> np.ndarray:
    """The same for color, where it changes clearly more than exposure explains. That scales chroma and brightness alike."""
    color = length(levels[..., 1:])
    return color * (color > (saturation + MIN_TINT) * _brightness(levels))


def swing(steps: np.ndarray) -> np.ndarray:
    """How much of some steps [...,N] is taken back: mean |step| - |mean step|."""
    return np.abs(steps).mean(axis=-1) - np.abs(steps.mean(axis=-1))


def turns_quickly(steps: np.ndarray) -> np.ndarray:
    """Whether steps [...,N] have little autocorrelation, one or two frames apart."""

    def products(lag: int) -> np.ndarray:
        return (steps * np.roll(steps, lag, axis=-1))[..., lag:].sum(axis=-1)

    return np.minimum(products(1), products(2)) < GRADUAL * products(0)
