"""Tells from its pixels alone whether an image could be a photo."""

from enum import Enum, auto
from pathlib import Path

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media import depth, images
from vidgen.media.imaging.label_maps import is_label_map

_DETAIL_SIDE_PX, _DETAIL_LEVELS = 256, 4
_MIN_DETAILED_SHARE = 0.1
"""At that size, the Laplacian exceeds so many levels in less of a depth map, and in more of any photo without dense fog."""
_MIN_CODED_SHARE = 0.9
_UNIT_TOLERANCE = 0.05


class Look(Enum):
    """What an image looks like."""

    COLOR = auto()
    GRAY = auto()
    DEEP = auto()
    """One channel of other than 8 bits, with the detail of a photo."""
    SMOOTH = auto()
    """Gray without detail, as depth is."""
    CODED = auto()
    """Colors that stand for numbers: depth in a color map, surface normals, or flow on a color wheel."""
    FLAT = auto()
    """Areas of one value, or other numbers without detail."""

    @property
    def is_like_a_photo(self) -> bool:
        """Whether a person could take it for one."""
        return self in (Look.COLOR, Look.GRAY, Look.DEEP)


def look_of(file: Path) -> Look:
    """Judge an image. A damaged one counts as a photo in color, and fails when its turn comes."""
    holds_numbers = False
    try:
        holds_numbers = images.holds_numbers(file)
        pixels = images.read_image(file)
    except InputError:
        return Look.FLAT if holds_numbers else Look.COLOR
    return look_of_pixels(pixels, holds_numbers=holds_numbers)


def look_of_pixels(pixels: np.ndarray, *, holds_numbers: bool = False) -> Look:
    """Judge uint8 [H,W,3]. `holds_numbers` says that its file has one channel of other than 8 bits."""
    if is_label_map(pixels, any_count=True):
        return Look.FLAT
    if np.any(pixels != pixels[..., :1]):
        return Look.CODED if _is_color_map(pixels) or _holds_directions(pixels) else Look.COLOR
    if holds_numbers:
        return Look.DEEP if _has_detail(pixels[..., 0]) else Look.FLAT
    return Look.GRAY if _has_detail(pixels[..., 0]) else Look.SMOOTH


def _has_detail(gray: np.ndarray) -> bool:
    scale = min(1, _DETAIL_SIDE_PX / max(gray.shape))
    size = [max(1, round(scale * side)) for side in gray.shape[::-1]]
    curvature = cv2.Laplacian(cv2.resize(gray, size, interpolation=cv2.INTER_AREA), cv2.CV_16S)
    return bool(np.mean(np.abs(curvature) > _DETAIL_LEVELS) > _MIN_DETAILED_SHARE)


def _is_color_map(pixels: np.ndarray) -> bool:
    try:
        return depth.find_coloring(pixels, "") != depth.GRAY
    except InputError:
        return False


def _holds_directions(pixels: np.ndarray) -> bool:
    """Tell whether nearly all colors are unit vectors, or lie on a color wheel, where one channel is always full."""
    stride = max(1, max(pixels.shape) // _DETAIL_SIDE_PX)
    colors = pixels[::stride, ::stride].reshape(-1, 3)
    colors = colors[np.ptp(colors, axis=1) > 0]  # backgrounds are black, gray or white
    if not len(colors):
        return False
    is_unit = np.abs(np.linalg.norm(colors / 127.5 - 1, axis=1) - 1) < _UNIT_TOLERANCE
    return bool(max(is_unit.mean(), np.mean(colors.max(axis=1) == 255)) > _MIN_CODED_SHARE)
