"""The window of a frame in which a mesh is rendered, and the way from its samples to pixels."""

import cv2
import numpy as np

from vidgen.media.imaging.masks import blurred
from vidgen.media.label_roles import Role, where_role
from vidgen.models.geometry.depth import next_row_of
from vidgen.models.geometry.pinhole import Pinhole
from vidgen.streets.drawing.layers import Window
from vidgen.streets.library import fleet

_MARGIN_PX = 2
_SUPERSAMPLING = ((40, 100, 250), (2.5, 1.6, 1.0))
"""Samples along a pixel, by the side of the view in pixels."""
_LENS_BLUR_PX, _COVER_BLUR_PX = 0.45, 0.6


def bounds_of(points_m: np.ndarray, pinhole: Pinhole, width_px: int) -> Window:
    """Return the rows and columns that hold points [N,3] in level coordinates, also beyond the frame."""
    left, top, width, height = cv2.boundingRect((pinhole.project(points_m) * width_px).astype(np.float32))
    return np.s_[top - _MARGIN_PX : top + height + _MARGIN_PX, left - _MARGIN_PX : left + width + _MARGIN_PX]


def within(bounds: Window, size: tuple[int, ...]) -> Window:
    """Return the part of some bounds that lies in a frame; it may be empty."""
    rows, columns = (slice(max(0, span.start), min(max(0, span.stop), side)) for span, side in zip(bounds, size, strict=True))
    return rows, columns


def window_of(points_m: np.ndarray, pinhole: Pinhole, size: tuple[int, ...]) -> Window:
    """Return the part of a frame that holds points [N,3] in level coordinates."""
    return within(bounds_of(points_m, pinhole, size[1]), size)


def into_window(window: Window, width_px: int) -> np.ndarray:
    """Return the homography from positions to the pixels of a window."""
    return np.array([[width_px, 0, -window[1].start], [0, width_px, -window[0].start], [0, 0, 1.0]])


def visibility(window: Window, foot_px: float, roles: np.ndarray, vehicles: np.ndarray | None = None) -> np.ndarray | float:
    """Return 0 where a window shows walls, plants or `vehicles` that reach down below a row without a gap, and 1 elsewhere."""
    rows, columns = window
    if not rows.start <= foot_px < len(roles):
        return 1.0
    foot_row = int(foot_px) - rows.start
    strip = np.s_[rows.start : max(rows.stop, int(foot_px) + 1), columns]
    covers = [where_role(roles[strip], Role.WALL, Role.FOLIAGE), *([] if vehicles is None else [vehicles[strip]])]
    hidden = [cover & (next_row_of(~cover) > foot_row) for cover in covers if cover[foot_row].any()]
    return 1 - blurred(np.any(hidden, axis=0)[: rows.stop - rows.start], _COVER_BLUR_PX) if hidden else 1.0


def supersample(camera_px: np.ndarray, size: tuple[int, ...]) -> tuple[np.ndarray, tuple[int, int]]:
    """Return the camera matrix and the size of the finer grid on which a view is sampled."""
    factor = float(np.interp((size[0] * size[1]) ** 0.5, *_SUPERSAMPLING))
    height, width = max(2, round(factor * size[0])), max(2, round(factor * size[1]))
    return camera_px * [[width / size[1]], [height / size[0]], [1]], (height, width)


def develop(roots: np.ndarray, is_covered: np.ndarray, density: float) -> np.ndarray:
    """Apply the tone curve and the lens to the square roots of radiances; returns uint8 [h,w,4], multiplied by alpha.

    Args:
        density: samples along a pixel.
    """
    levels = cv2.LUT(cv2.convertScaleAbs(roots, alpha=255 / fleet.MAX_RADIANCE**0.5), fleet.tone_curve())
    samples = cv2.copyTo(cv2.cvtColor(levels, cv2.COLOR_RGB2RGBA), is_covered.view(np.uint8))
    return lens_blur(samples, density)


def lens_blur(samples: np.ndarray, density: float) -> np.ndarray:
    """Blur samples by about half a pixel, so that they can be resampled without aliasing."""
    side = 5 if density > 1.5 else 3
    return cv2.GaussianBlur(samples, (side, side), _LENS_BLUR_PX * density)


def split_alpha(pixels: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Divide the result of `develop` into plain colors and a float32 alpha."""
    return cv2.cvtColor(cv2.cvtColor(pixels, cv2.COLOR_mRGBA2RGBA), cv2.COLOR_RGBA2RGB), pixels[..., 3] / np.float32(255)
