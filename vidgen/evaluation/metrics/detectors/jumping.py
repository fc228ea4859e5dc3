"""Faults of a single step: dropped frames, things that pop in or out, and jumps of the look."""

from collections.abc import Iterator

import cv2
import numpy as np

from vidgen.evaluation.metrics import nature
from vidgen.evaluation.metrics.cells import dot, frame_means, frame_medians, largest_nearby, length, neighbors, regions
from vidgen.evaluation.metrics.changes import Changes
from vidgen.evaluation.metrics.detectors.cues import MAX_SPEED, MIN_SPEED, TINY, change_along_flow, has_texture, is_lit
from vidgen.evaluation.metrics.detectors.evidence import Evidence
from vidgen.evaluation.metrics.detectors.repeats import is_drawing

SKIP = 1.7
"""Times the motion of both neighboring frames; one dropped frame makes it 2."""
MIN_SKIP_AREA = 0.04
POP_LEVELS = 12.0
"""Of change that motion does not explain."""
POP_RATIO = 3.0
"""Times what happens nearby just before and after."""
UNEVEN_POP_LEVELS = 4.0
"""The residual of a pop. An even change is light."""
MIN_POP_CELLS = 2.5
FLASH_LEVELS = 18.0
"""Of a cell in which something shows for one frame."""
FLASH_RATIO = 4.0
"""Times what does so nearby in the frames before and after."""
FLASH_REACH_CELLS = 3
"""Within which a fast, real thing is seen again in the next frame."""
LOOK_JUMP_LEVELS = 3.0
"""Of the change along the flow in half of the frame."""
LOOK_JUMP_RATIO = 3.0
"""Times that of the frames before and after."""


def jumps(changes: Changes, is_consecutive: np.ndarray, flickers: np.ndarray) -> Iterator[Evidence]:
    """Single steps in which all that moves goes too far, or else something changes that no motion explains.

    Args:
        is_consecutive: bool [T], false next to repeated frames, where a jump is to be expected.
        flickers: bool [T]; the steps of flicker are no fault of their own.
    """
    onward, skips = _skips(changes)
    yield Evidence.of("dropped_frames", onward, skips & is_consecutive[:, None, None])

    is_drawn_frame = np.array([is_drawing(Changes(*frame)) for frame in zip(*changes, strict=True)])
    is_regular = is_consecutive & ~skips.any(axis=(1, 2))
    is_judged = (is_regular & ~is_drawn_frame & ~flickers)[:, None, None] & ~nature.is_firelit(changes)
    look_jumps = _look_jumps(changes)
    yield Evidence.of("look_jump", change_along_flow(changes), look_jumps & is_judged)

    unexplained, pops = _pops(changes)
    keeps_look = ~look_jumps.any(axis=(1, 2), keepdims=True)
    yield Evidence.of("popping", unexplained, (pops | _flashes(changes)) & is_judged & keeps_look)


def _largest_around(values: np.ndarray) -> np.ndarray:
    """The maximum of the two frames before and the two after each."""
    return np.max([*neighbors(values, 1), *neighbors(values, 2)], axis=0)


def _usual_speed(changes: Changes) -> np.ndarray:
    """The higher speed of the two neighboring frames."""
    return np.maximum(*neighbors(length(changes.flow), 1))


def _skips(changes: Changes) -> tuple[np.ndarray, np.ndarray]:
    """Each cell's step along its usual direction, in usual steps; and where that is too far, in frames where it mostly is."""
    before, after = neighbors(changes.flow, 1)
    usual = _usual_speed(changes)
    moves = (usual > MIN_SPEED) & (length(before - after) < usual) & has_texture(changes)
    onward = dot(changes.flow, before + after) / (length(before + after) * usual).clip(TINY)
    goes_on = dot(*neighbors(changes.flow, 2)) > 0  # unlike after a knock, or in a shake
    skips = moves & goes_on & (onward > SKIP)
    return onward, skips & (frame_means(skips) > np.maximum(frame_means(moves) / 2, MIN_SKIP_AREA))


def _pops(changes: Changes) -> tuple[np.ndarray, np.ndarray]:
    """The levels of change that neither motion nor the light of the whole frame explains; and where they stand out in time."""
    local_shift = changes.shift - frame_medians(changes.shift)
    unexplained = np.minimum(np.hypot(changes.residual, length(local_shift)), changes.difference)
    nearby = np.maximum(unexplained, np.stack([cv2.blur(frame, (3, 3)) for frame in unexplained]))
    usual = _largest_around(nearby)
    pops = (unexplained > POP_LEVELS) & (unexplained > POP_RATIO * usual) & (changes.residual > UNEVEN_POP_LEVELS)
    pops &= _usual_speed(changes) < MAX_SPEED
    return unexplained, regions(_without_border(pops), MIN_POP_CELLS / pops[0].size)


def _flashes(changes: Changes) -> np.ndarray:
    """Where something is there for one frame, such as a piece of a removed object."""
    _, blip = neighbors(np.minimum(changes.blip, changes.difference), 1)  # a frame's own shows in the next step
    usual = np.maximum(*neighbors(largest_nearby(blip, FLASH_REACH_CELLS), 1))
    flashes = (blip > FLASH_LEVELS) & (blip > FLASH_RATIO * usual) & (changes.residual > UNEVEN_POP_LEVELS)
    return _without_border(flashes)


def _without_border(cells: np.ndarray) -> np.ndarray:
    """bool [T,h,w] without the outermost cells, where things enter and leave."""
    return np.pad(cells[:, 1:-1, 1:-1], ((0, 0), (1, 1), (1, 1)))


def _look_jumps(changes: Changes) -> np.ndarray:
    """The cells that change in steps in which most of the frame takes another light or another texture."""
    jumps = np.zeros_like(changes.fine, bool)
    for along_flow in (length(changes.shift), changes.soft_residual):
        levels = np.minimum(along_flow, changes.difference)
        typical = frame_medians(levels, is_lit(changes))
        usual = _largest_around(typical)
        jumps |= (typical > LOOK_JUMP_LEVELS) & (typical > LOOK_JUMP_RATIO * usual) & (levels > LOOK_JUMP_LEVELS)
    return jumps
