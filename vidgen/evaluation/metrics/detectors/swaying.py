"""Warping: shapes that wobble like jelly."""

import numpy as np

from vidgen.evaluation.metrics.cells import WINDOW, averaged, frame_means, frame_medians, length
from vidgen.evaluation.metrics.changes import CELL, Changes
from vidgen.evaluation.metrics.detectors.cues import TRACKED, has_texture, is_lit
from vidgen.evaluation.metrics.detectors.evidence import Evidence

WARPED_AREA = 0.25
"""A real subject that bends slowly reaches half of it."""
SWAY_SPEED = 0.03
"""Averaged over a window; above the noise of the flow."""
SWAY_SHARE = 1 / 3
"""Of the speed of a cell; above the noise that the flow adds to faster motion."""
SUBJECT_SWAY = 3.0
"""Times the median sway, from which a cell shows a subject that moves. It would distort the fit of the camera."""
INTACT = 0.5
"""Share of its contrast by which texture changes when it is only bent. Leaves, water and limbs change more."""


def warping(changes: Changes) -> Evidence:
    """Intact texture that sways all over the frame, each part in its own way. Rivers and clouds keep their direction instead."""
    is_intact = (has_texture(changes) & (changes.match > TRACKED)).all(axis=0)  # nothing passes before it
    is_intact &= changes.residual.mean(axis=0) < INTACT * changes.fine.mean(axis=0)
    flows = averaged(changes.flow)
    usual_sway = _sway(flows, is_intact).mean(axis=0)
    is_subject = usual_sway > SUBJECT_SWAY * frame_medians(usual_sway[None], is_intact[None])[0]
    sway = _sway(flows, is_intact & ~is_subject)
    warps = sway > np.maximum(SWAY_SPEED, SWAY_SHARE * averaged(length(changes.flow)))
    warps &= frame_means(warps) > WARPED_AREA * is_lit(changes).mean()
    lasts = warps.any(axis=(1, 2)).sum() > max(WINDOW, len(warps) / 2)
    height_pixels = CELL * sway.shape[1]
    return Evidence.of("warping", sway * WINDOW / height_pixels, warps & lasts)


def _sway(flows: np.ndarray, cells: np.ndarray) -> np.ndarray:
    """The speed [T,h,w] of some cells [h,w] that is neither the camera's nor a steady current; 0 in the others."""
    rows, columns = np.nonzero(cells)
    own = flows[:, rows, columns]
    local = without_quadratic(own, columns, rows)
    sway = np.zeros(flows.shape[:3], np.float32)
    sway[:, rows, columns] = np.minimum(length(local - local.mean(axis=0)), length(own))
    return sway


def without_quadratic(flows: np.ndarray, x: np.ndarray, y: np.ndarray) -> np.ndarray:
    """Flows [T,N,2] at N places without their least-squares quadratic, which is about what a camera or a large subject makes."""
    basis, _ = np.linalg.qr(np.column_stack([np.ones_like(x), x, y, x * x, x * y, y * y]))
    return flows - basis @ (basis.T @ flows)
