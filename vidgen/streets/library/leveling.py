"""Stands the houses of a drive upright. They lean if the camera is tilted, and would lean in every street made of them.

Upright edges meet in one point. If that lies 1 / k frame widths above the horizon, an edge that crosses the horizon at the offset u
from the middle has the slope

    dx / dy = roll + k u

Source: Lee et al., "Automatic Upright Adjustment of Photographs", CVPR 2012, with only this one vanishing point.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from vidgen.media.imaging.line_segments import line_segments
from vidgen.media.label_roles import NO_CLASS, Role
from vidgen.models.geometry.coordinates import scaling, warped
from vidgen.models.geometry.depth import vanishing_point
from vidgen.models.geometry.least_squares import Belief, cauchy_weights
from vidgen.streets.library.library_file import Photo

_MAX_SLOPE, _MIN_LENGTH = 0.5, 0.02
"""Of an edge that may be upright: dx / dy, and frame widths."""
_SLOPE_NOISE = 0.02
_LEVEL = Belief.around(np.zeros(2), 1 / np.array([0.01, 0.05]) ** 2)
"""Of roll and k. It outweighs the few edges of a street without houses."""
_NUM_STEPS = 8


def leveled(photos: Sequence[Photo], roles_by_label: np.ndarray) -> list[Photo]:
    """The photos of one camera, as if it had been level. What it did not see has no class."""
    roles = [roles_by_label[photo.labels] for photo in photos]
    horizon = float(np.median([vanishing_point(one)[1] for one in roles]))
    origin = np.array([0.5, horizon])
    edges = np.concatenate([_upright_edges(photo.image, one) for photo, one in zip(photos, roles, strict=True)])
    roll, convergence = fit_tilt(edges - origin)

    # Around the origin, the level point (u, v) was seen at (u + roll v, v) / (1 - k v).
    tilt = np.array([[1, roll, 0], [0, 1, 0], [0, -convergence, 1]])
    width = photos[0].image.shape[1]
    to_pixels = scaling(width, width * origin)
    return [_seen_through(photo, to_pixels @ tilt @ np.linalg.inv(to_pixels)) for photo in photos]


def fit_tilt(edges: np.ndarray) -> np.ndarray:
    """Roll and k, by robust least squares on the ends of edges [N,2,2], as offsets from the middle of the horizon."""
    across, down = (edges[:, 1] - edges[:, 0]).T
    slopes = across / down
    jacobian = np.stack([np.ones(len(edges)), edges[:, 0, 0] - slopes * edges[:, 0, 1]], axis=1)
    tilt = _LEVEL.solve()
    for _ in range(_NUM_STEPS if len(edges) else 0):
        residuals = jacobian @ tilt - slopes
        tilt = (Belief.from_residuals(tilt, residuals, jacobian, cauchy_weights(residuals, _SLOPE_NOISE)) + _LEVEL).solve()
    return tilt


def _upright_edges(image: np.ndarray, roles: np.ndarray) -> np.ndarray:
    """The ends of steep, straight edges on walls and poles, as positions [N,2,2]."""
    height, width = roles.shape
    ends_px = line_segments(image).astype(float)
    across, down = np.abs(ends_px[:, 1] - ends_px[:, 0]).T
    columns, rows = ends_px.mean(axis=1).clip(0, [width - 1, height - 1]).astype(int).T
    is_built = np.isin(roles[rows, columns], (Role.WALL, Role.POLE))
    return ends_px[is_built & (across < _MAX_SLOPE * down) & (down > _MIN_LENGTH * width)] / width


def _seen_through(photo: Photo, into_photo_px: np.ndarray) -> Photo:
    def moved(pixels: np.ndarray, interpolation: int = cv2.INTER_NEAREST, border: int = cv2.BORDER_CONSTANT) -> np.ndarray:
        return warped(pixels, into_photo_px, photo.labels.shape, interpolation, border)

    was_seen = moved(np.ones_like(photo.labels)) > 0
    return Photo(
        moved(photo.image, cv2.INTER_CUBIC, cv2.BORDER_REPLICATE),
        np.where(was_seen, moved(photo.labels), np.uint8(NO_CLASS)),
        None if photo.instances is None else moved(photo.instances),
    )
