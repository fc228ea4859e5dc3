"""The ends of a video, whose light or color may differ from the rest."""

import numpy as np

from vidgen.evaluation.metrics.cells import length
from vidgen.evaluation.metrics.changes import Changes
from vidgen.evaluation.metrics.detectors.cues import is_lit

SETTLING_FRAMES = 8
"""At most; video models make four or eight frames from their first and last latent."""
UNSETTLED_LEVELS = 10.0
"""By which the darker or the brighter half of the frame changes over those."""
UNSETTLED_RATIO = 3.0
"""Times the most that it does elsewhere."""
FADE_CONTRAST = 0.3
"""Share of the contrast below which an end is that of a fade."""


def unsettled_start(changes: Changes) -> np.ndarray:
    """The levels [N] by which the first N frames of a video differ from those after them; empty if it begins as it goes on."""
    return _settling(_tone_steps(changes), np.concatenate([changes.fine_before[:1], changes.fine]))


def unsettled_end(changes: Changes) -> np.ndarray:
    """The same for its last frames, from the last one backward."""
    return _settling(_tone_steps(changes)[::-1], changes.fine[::-1])


def _tone_steps(changes: Changes) -> np.ndarray:
    """[T,2,3]: the median shift of the darker and of the brighter half of each frame, without black bars."""
    steps = np.zeros((len(changes.shift), 2, 3))
    for step, shift, color, lit in zip(steps, changes.shift, changes.color, is_lit(changes), strict=True):
        if lit.sum() >= 2:
            by_brightness = shift[lit][color[lit, 0].argsort()]
            step[:] = [np.median(half, axis=0) for half in np.array_split(by_brightness, 2)]
    return steps


def _settling(steps: np.ndarray, contrasts: np.ndarray) -> np.ndarray:
    """See `unsettled_start`; the `_tone_steps` and the `contrasts` [T,h,w] of the frames lead away from the end."""
    count = min(SETTLING_FRAMES, len(steps) // 2)
    tones = np.concatenate([np.zeros_like(steps[:1]), steps.cumsum(axis=0)])
    levels = length(tones[:count] - tones[count]).max(axis=1)
    usual = max(length(tones[count + lag :] - tones[count:-lag]).max() for lag in (1, count))
    is_fade = contrasts[0].mean() < FADE_CONTRAST * contrasts[count].mean()
    if is_fade or levels[0] < max(UNSETTLED_LEVELS, UNSETTLED_RATIO * usual):
        return levels[:0]
    return levels[np.minimum.accumulate(levels) > UNSETTLED_LEVELS / 2]
