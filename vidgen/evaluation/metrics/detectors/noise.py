"""Noise: grain that is new in every frame, all over the picture.

Where the flow fails, a real scene changes as much as noise does. But some part of it can always be followed or is flat, however
it moves. So noise is measured in the calmest cells of each frame.
"""

import numpy as np

from vidgen.evaluation.metrics import nature
from vidgen.evaluation.metrics.cells import windows
from vidgen.evaluation.metrics.changes import CELL, Changes

NOISE_LEVELS = 4.5
"""Of luma and chroma together. The calmest cells of grass, spray and camera grain have up to 3."""
CALM_SHARE = 0.1
"""Of the cells, whose grain is the noise of a frame."""
UNCLIPPED_LEVELS = (16, 240)
"""Of luma. Darker and brighter cells have lost some of their noise."""
MIN_MEASURED_SHARE = 0.3
"""Of the cells; with fewer, they may all be flames or water."""
MAX_GRAIN_RATIO = 5.0
"""Of the grain of noise to its change without the finest grain. Dither has a higher ratio."""


def noise_levels(changes: Changes) -> np.ndarray:
    """Measure the noise of each frame, [T]; 0 where it is below `NOISE_LEVELS`."""
    variance_of_step = (changes.residual**2 - changes.soft_residual**2).clip(0)
    grain = np.sqrt(variance_of_step / 2)  # in a step, the noise of one frame goes and that of the next comes
    grain = np.minimum(grain, MAX_GRAIN_RATIO * changes.soft_residual)

    luma = changes.color[..., 0]
    is_measured = (luma > UNCLIPPED_LEVELS[0]) & (luma < UNCLIPPED_LEVELS[1]) & _was_in_view(changes.flow)
    calmest = [
        np.quantile(frame[cells], CALM_SHARE) if cells.mean() >= MIN_MEASURED_SHARE else 0.0
        for frame, cells in zip(grain, is_measured, strict=True)
    ]
    levels = np.median(windows(np.array(calmest)), axis=-1)
    return levels * (levels >= NOISE_LEVELS) * ~nature.is_ablaze(changes)[:, 0, 0]


def _was_in_view(flow: np.ndarray) -> np.ndarray:
    """Find the cells [T,h,w] whose center was in the frame before. The others have no change along the flow."""
    rows, columns = flow.shape[1:3]
    origins = np.indices((columns, rows)).T + 0.5 + flow / CELL
    return np.asarray(((origins > 0) & (origins < (columns, rows))).all(axis=-1))
