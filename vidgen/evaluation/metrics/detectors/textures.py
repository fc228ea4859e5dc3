"""Texture that does not follow its surface: it sticks to the screen, or it boils."""

from collections.abc import Iterator

import numpy as np

from vidgen.evaluation.metrics import nature
from vidgen.evaluation.metrics.cells import averaged, frame_means, length, regions, windows
from vidgen.evaluation.metrics.changes import LAG, Changes
from vidgen.evaluation.metrics.detectors.cues import MAX_SPEED, has_texture
from vidgen.evaluation.metrics.detectors.evidence import MIN_AREA, Evidence, or_else, widespread
from vidgen.evaluation.metrics.detectors.noise import noise_levels

STICKING = 0.1
"""Correlation by which fine texture outlasts coarse structure. In real motion, it is the first to go."""
MIN_PASSING_SPEED = 1 / LAG
"""Of the scene behind it."""
FIXED = 0.98
"""Correlation of coarse structure that has moved less than a pixel."""
STILL_CAMERA_AREA = 0.35
"""If this much is fixed, things only pass before a still camera."""
BOILING_LEVELS = 1.2
"""Of texture that lasts one frame; above sensor noise."""
BOILING_SHARE = 0.2
"""Its share of the fine variance; above aliasing."""
MIN_SOFT_SHARE = 0.15
"""Of the variance of boiling texture, which is left without the finest grain. Dither is little else than that grain."""
FAINT_BOILING_LEVELS = 0.9
FAINT_BOILING_SHARE = 0.03
"""Its levels and its share of the fine variance, if it is widespread on solid things."""
MAX_BOILING_SPEED = 1.0
"""Of a part of the frame that boils a little. Water is faster, and so is a road that the flow cannot follow."""
PASSING_BOILING_LEVELS = 5.0
"""From which a part also boils while it passes by, unless it is too fast for the flow to be exact."""


def texture(changes: Changes) -> Iterator[Evidence]:
    """Texture that stays on the screen while the scene moves behind it, or else is new in every frame."""
    speeds = length(averaged(changes.flow))
    sticking, sticks = _sticking(changes, speeds)
    yield sticking
    yield _boiling(changes, speeds, sticks)


def _sticking(changes: Changes, speeds: np.ndarray) -> tuple[Evidence, np.ndarray]:
    """Fine texture that outlasts coarse structure at its place on the screen; and the cells that have it."""
    stays = averaged(changes.fine_stays)
    scene_stays = averaged(changes.coarse_stays)
    outlasts = (stays > scene_stays.clip(0) + STICKING) & has_texture(changes) & (len(stays) > LAG)
    # Unlike rain on the ground, or steam before a wall.
    scene_passes = (averaged(changes.match) > nature.SHAPELESS) & (speeds > MIN_PASSING_SPEED)
    camera_moves = frame_means(scene_stays > FIXED) < STILL_CAMERA_AREA
    sticks = outlasts & scene_passes & camera_moves
    sticks &= frame_means(sticks) >= MIN_AREA
    return Evidence.of("sticking", changes.fine * np.sqrt(stays.clip(0)), sticks), sticks


def _boiling(changes: Changes, speeds: np.ndarray, sticks: np.ndarray) -> Evidence:
    """Texture that lasts one frame and was not filmed, or noise. Texture that `sticks` is new along the flow too."""
    without_dither = np.minimum(changes.transient, changes.soft_transient / MIN_SOFT_SHARE)
    variance = np.median(windows(without_dither), axis=-1)
    fine_variance = np.median(windows(changes.fine), axis=-1) ** 2
    levels = np.sqrt(variance.clip(0))
    is_filmed = nature.is_firelit(changes) | nature.is_fluid(changes, levels, BOILING_LEVELS) | nature.sparkles(changes)

    excess = variance - BOILING_SHARE * fine_variance
    nothing_sticks = averaged(frame_means(sticks)) == 0
    boils = (excess > BOILING_LEVELS**2) & ~is_filmed & nothing_sticks
    is_slow = speeds < MAX_BOILING_SPEED
    is_strong = (excess > PASSING_BOILING_LEVELS**2) & (speeds < MAX_SPEED / 2)
    is_plain = widespread(boils, changes) | regions(boils & (is_slow | is_strong), MIN_AREA)

    boils_faintly = (variance > FAINT_BOILING_LEVELS**2 + FAINT_BOILING_SHARE * fine_variance) & ~is_filmed
    where = or_else(is_plain, widespread(boils_faintly & nature.is_solid(changes), changes))

    noise = noise_levels(changes)[:, None, None]
    levels = np.maximum(levels, noise)
    return Evidence.of("boiling", levels, where | (noise > 0))._replace(levels=levels)
