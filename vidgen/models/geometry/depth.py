"""The horizon and coarse depth of a single label map.

The ground is a plane, and upright things stand on it: each column of a class has the disparity of the ground at its foot.
Source: Badino et al., "The Stixel World", DAGM 2009.
"""

import cv2
import numpy as np

from vidgen.media.label_roles import UPRIGHT, Role, classes_in, where_role
from vidgen.models.geometry.coordinates import grid

MIN_DISPARITY = 0.02
"""Frame widths. The farthest ground that label maps show lies this far below the horizon."""
_FAR_GROUND_PERCENT = 1
"""The far end of the ground is this much of its area."""

Stixels = dict[int, np.ndarray]
"""The disparity of each upright class in each column."""


def vanishing_point(roles: np.ndarray) -> np.ndarray:
    """A position, from a map of roles: just above the far end of the ground, and halfway to the middle, since roads bend."""
    height, width = roles.shape
    rows, columns = np.nonzero(where_role(roles, Role.GROUND))  # from the top down
    num_far = len(rows) * _FAR_GROUND_PERCENT // 100
    if not num_far:
        return np.array([0.5, height / width / 2])
    far_x = np.median(columns[:num_far]) / width
    horizon = rows[num_far // 2] / width - MIN_DISPARITY
    traffic = where_role(roles, Role.TRAFFIC)
    if traffic.any():  # it hides the far ground, but roofs and heads are about as high as the camera
        tops = traffic.argmax(axis=0)[traffic.any(axis=0)] / width
        horizon = np.clip(np.median(tops), horizon - MIN_DISPARITY, horizon)
    return np.array([(far_x + 0.5) / 2, horizon])


def rows_of_feet(roles: np.ndarray) -> np.ndarray:
    """Find the first ground below each pixel. A foot that traffic hides is in the middle of the hidden part."""
    nearest, farthest = next_row_of(where_role(roles, Role.GROUND)), next_row_of(where_role(roles, Role.GROUND, Role.TRAFFIC))
    return (nearest + farthest) / 2


def stixels_of(labels: np.ndarray, roles_by_label: np.ndarray, horizon: float) -> Stixels:
    """The disparity of the first ground below each upright class."""
    height, width = labels.shape
    columns = np.arange(width)
    feet_px = rows_of_feet(cv2.LUT(labels, roles_by_label))
    stixels = {}
    for label in classes_in(labels):
        if roles_by_label[label] not in UPRIGHT:
            continue
        mask = labels == label
        is_shown = mask.any(axis=0)
        lowest_row = height - 1 - mask[::-1].argmax(axis=0)
        foot_px = np.interp(columns, columns[is_shown], feet_px[lowest_row, columns][is_shown])
        stixels[label] = np.maximum(foot_px / width - horizon, MIN_DISPARITY)
    return stixels


def disparity_of(labels: np.ndarray, roles: np.ndarray, stixels: Stixels, horizon: float) -> np.ndarray:
    """The disparity of each pixel, float32 [H,W]; 0 in the sky."""
    below_horizon = (grid(*labels.shape)[..., 1] - np.float64(horizon)).clip(min=0)
    disparity = (below_horizon * (where_role(roles, Role.GROUND))).astype(np.float32)
    for label, by_column in stixels.items():
        np.copyto(disparity, by_column, where=labels == label)
    return disparity


def next_row_of(mask: np.ndarray) -> np.ndarray:
    """For each pixel, the first row of a mask at or below it; the height if there is none."""
    return len(mask) - _last_row_of(mask[::-1])[::-1]


def _last_row_of(mask: np.ndarray) -> np.ndarray:
    """Find the last row of a mask at or above each pixel, counted from 1; 0 if there is none."""
    rows = np.arange(1, len(mask) + 1, dtype=np.int16)[:, None] * mask
    for step in 2 ** np.arange(len(mask).bit_length()):  # several times as fast as `np.maximum.accumulate` along this axis
        rows[step:] = np.maximum(rows[step:], rows[:-step])
    return rows
