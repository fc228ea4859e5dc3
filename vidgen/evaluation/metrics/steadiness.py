"""One score for how steady a video is, from 0 to 100.

    steadiness = 100 (1 - lost) mean_t 1 / (1 + (u_t / HALF)^2),    u_t = unrest_t / contrast_t (1 + FAINT_LEVELS / contrast_t)

Unrest is the change along the flow that real things do not make (see `unrest` and `jump`), and contrast is that of the structure
that lasts. Both are in gray levels, so a darker or flatter video has no better ratio. Both leave out the finest grain, so that
size and dither hardly count. `lost` is the share of the video that shows no new image in time, so that freezing it costs too.
Nothing is summed over time or pixels, and the unrest compares each step with its neighbors, which leaves out even motion.

Since version 3 of the formula, what the flow fails to follow is told from what flickers, in two ways (see `following`). Within a
frame, cells count by how well they are followed; a frame that is redrawn everywhere has no better cells, and keeps its unrest.
And fast motion excuses some change, because it blurs and because the flow misplaces it.
"""

import bisect
from array import array
from collections import deque
from functools import partial

import cv2
import numpy as np

from vidgen.evaluation.metrics.cells import largest_nearby, length
from vidgen.evaluation.metrics.changes import NOISE, Changes
from vidgen.evaluation.metrics.following import MOTION_DISCOUNT, SHAPE_EXPONENT, followed, haste, smoothness
from vidgen.evaluation.metrics.score import Score

HALF = 0.35
"""The ratio of unrest to contrast that scores 50."""
GRADUAL_WEIGHT = 0.2
"""Of texture that changes at an even pace. Limbs and water do, but so does texture that slides."""
MISPLACED_LIGHT = 0.5
"""Times its residual, by which the mean of a fast cell changes just because the flow misplaces it."""
LINGERING_STEPS = 5
"""Over which u^2 is averaged, since a jump disturbs for longer than its one frame."""
FULL_WEIGHT_QUANTILE = 0.9
"""Steps count by how much they change, up to this quantile, so that still frames dilute nothing."""
FAINT_LEVELS = NOISE
"""Compression hides some unrest of a faint video, so u grows by (contrast + these levels) / contrast."""
MIN_STEPS = 6
MIN_CONTRAST_LEVELS = 1.5
"""Below it, rounding and compression decide the ratio."""
CAUSES = (
    "light or color wavers",
    "texture is redrawn from frame to frame",
    "shapes change faster than their motion explains",
    "the picture jumps",
)
"""The parts of `unrest`, and `jump`."""
LOW_CONTRAST_LEVELS = 6.0
"""Ordinary footage has 6 to 20."""
_TINY = 1e-12


class SteadinessMeter:
    """Takes the steps of a video, without cuts and repeated frames, and keeps a few numbers of each.

    Args:
        allows_for_motion: false for version 2 of the formula.
    """

    def __init__(self, *, allows_for_motion: bool = True) -> None:
        self._row = partial(_row, allows_for_motion=allows_for_motion)
        self._recent: deque[Changes] = deque(maxlen=2)
        self._rows = array("f")
        self._frames = array("i")

    def add(self, frame: int, step: Changes) -> None:
        """Take the step to a frame; it is measured once the one after it is known."""
        self._frames.append(frame)
        if self._recent:
            self._rows.extend(self._row(self._recent[0], self._recent[-1], step))
        self._recent.append(step)

    def score(self, lost_share: float, stop: float = np.inf) -> Score:
        """The steadiness of the frames before `stop`, or the reason why there is none."""
        unrests, contrasts, changes, *_ = self._columns()[:, : bisect.bisect_left(self._frames, stop)]
        if len(changes) < MIN_STEPS:
            return Score.missing(f"it has fewer than {MIN_STEPS + 1} frames that follow each other")
        weights = np.minimum(changes, np.quantile(changes, FULL_WEIGHT_QUANTILE)) + _TINY
        if np.average(contrasts, weights=weights) < MIN_CONTRAST_LEVELS:
            return Score.missing("it is too dark, flat or blurred")
        ratios = unrests * (contrasts + FAINT_LEVELS) / (contrasts**2 + _TINY)
        lingering = _running_sum(weights * ratios**2) / _running_sum(weights)
        calm = np.average(1 / (1 + lingering / HALF**2), weights=weights)
        return Score(float(100 * (1 - lost_share) * calm), len(changes))

    def cause(self) -> str:
        """Say what the unrest of a video that has a score mostly is."""
        _, contrasts, _, *parts = self._columns()
        largest = CAUSES[np.square(parts).sum(axis=1).argmax()]
        return f"{largest}, against little contrast" if contrasts.mean() < LOW_CONTRAST_LEVELS else largest

    def _columns(self) -> np.ndarray:
        last = self._row(self._recent[0], self._recent[-1], self._recent[0]) if self._recent else ()
        return np.append(self._rows, last).reshape(-1, 3 + len(CAUSES)).T


def unrest(before: Changes, step: Changes, after: Changes, hastes: np.ndarray | float = 0.0) -> np.ndarray:
    """Gray levels [3,h,w] by which a step changes each cell along the flow, as far as real things do not.

    They are those of light that changes unevenly in time, of texture that lasts one frame, and a share of all other change.
    `hastes` [h,w] are those of `following.haste`.
    """
    bend = (2 * step.shift - before.shift - after.shift) / 3  # 0 in a fade; in random flicker, as large as the steps
    tint = length(step.shift[..., 1:]) - np.abs(step.shift[..., 0])  # a fade takes colors along
    light = np.max([np.abs(bend[..., 0]), length(bend[..., 1:]), tint], axis=0)
    transient = np.mean([each.soft_transient for each in (before, step, after)], axis=0)
    sparkle = np.mean([each.soft_sparkle for each in (before, step, after)], axis=0)
    blur_variance = np.mean([_blurring(each) ** 2 for each in (before, step, after)], axis=0)
    redrawn_variance = (transient - sparkle.clip(0) - hastes * blur_variance).clip(0)

    # Motion excuses only the part of a change that is no new texture, which a step has twice: one goes, and another comes.
    residual_variance = np.mean([each.soft_residual**2 for each in (before, step, after)], axis=0)
    excused = hastes * (1 - 2 * redrawn_variance / (residual_variance + _TINY)).clip(0)
    light = np.sqrt((light**2 - excused * MISPLACED_LIGHT**2 * residual_variance).clip(0))
    gradual = GRADUAL_WEIGHT * step.soft_residual * (1 - MOTION_DISCOUNT * excused)
    return np.stack([light, np.sqrt(redrawn_variance), gradual])


def _blurring(step: Changes) -> np.ndarray:
    """Gray levels [h,w] of fine contrast that motion blur takes or gives back. Unlike new texture, it changes neighbors alike."""
    return cv2.blur(step.fine_before - step.fine, (3, 3))


def jump(before: Changes, step: Changes, after: Changes) -> np.ndarray:
    """Gray levels [h,w] by which texture changes more than it does nearby in the steps before and after."""
    usual = largest_nearby(np.stack([before.soft_residual, after.soft_residual]), 1).max(axis=0)
    return (step.soft_residual - usual).clip(0)


def _surprise(before: Changes, after: Changes) -> np.ndarray:
    """The share [h,w] of a jump that counts. It is low near things that tear the flow both before and after it, such as limbs."""
    (strain,) = largest_nearby(np.minimum(before.strain, after.strain)[None], 1)
    return np.sqrt(smoothness(strain))


def contrast(step: Changes) -> np.ndarray:
    """Gray levels [h,w]: the geometric mean of the coarse contrast and of the texture that both frames share."""
    return np.sqrt(step.coarse * np.sqrt(step.lasting.clip(0)))


def _row(before: Changes, step: Changes, after: Changes, *, allows_for_motion: bool) -> tuple[float, ...]:
    """The unrest and the contrast of a frame, its largest change, and its `CAUSES`. Flat cells have no weight."""
    contrasts = contrast(step)
    match = np.minimum(before.match, after.match)
    weights = lasting_weights = contrasts * match.clip(0) ** SHAPE_EXPONENT + _TINY
    jumps = jump(before, step, after)
    hastes = np.zeros_like(match)
    if allows_for_motion:
        weights = contrasts * followed(np.minimum(match, step.match), np.maximum(before.strain, after.strain)) + _TINY
        hastes = haste(before, step, after)
        jumps *= _surprise(before, after) * (1 - MOTION_DISCOUNT * hastes)
    # A jump strikes the eye even if it is small. The flow never follows it, so only the steps around it give the weights.
    jumped = np.sqrt(np.average(jumps**2, weights=lasting_weights))
    parts = unrest(before, step, after, hastes)
    levels = np.sqrt((parts**2).sum(axis=0) + (NOISE / 2) ** 2)  # the noise of rounding makes a darker video a little worse
    return (
        np.hypot(_typical(levels, weights), jumped),
        _typical(contrasts, weights),
        float(step.difference.max()),
        *(_typical(part, weights) for part in parts),
        jumped,
    )


def _typical(values: np.ndarray, weights: np.ndarray) -> float:
    """The power mean of exponent 1/2, in which what is everywhere outweighs what is large in a few cells."""
    return float(np.average(np.sqrt(values), weights=weights) ** 2)


def _running_sum(values: np.ndarray) -> np.ndarray:
    return np.convolve(values, np.ones(LINGERING_STEPS), mode="same")
