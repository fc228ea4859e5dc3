"""Checks the words for colors and places. The detector hardly reads them: it scores a white taxi 0.43 as `red car`."""

from collections.abc import Callable, Sequence

import cv2
import numpy as np

from vidgen.labeling.detections import FrameDetection

_HUES = {
    "red": (325, 18),
    "orange": (12, 42),
    "brown": (5, 45),
    "yellow": (38, 75),
    "green": (70, 175),
    "blue": (175, 255),
    "purple": (250, 325),
    "pink": (295, 5),
}
"""From and to, in degrees. They overlap, as the names do."""
_PAINT_HUES = ("red", "blue", "purple")
"""These are rarely those of the ground or the plants around an object."""
NEUTRALS = ("black", "gray", "grey", "silver", "white")
COLORS = (*_HUES, *NEUTRALS)
_OPPOSITES = {"black": "white", "white": "black"}
_MIN_SATURATION, _MIN_PINK_SATURATION, _MIN_CHROMA = 0.38, 0.2, 0.09
_MIN_HUE_SHARE, _MIN_NEUTRAL_SHARE = 0.18, 0.5
"""Of the middle of a box, which also shows windows, wheels and some background."""
_DARK_VALUE = 0.27
_INSET = 0.15

PLACES = {
    **{side + ending: side for side in ("left", "right", "top", "bottom") for ending in ("", "most")},
    **dict.fromkeys(("middle", "center", "centre", "central"), "middle"),
    **dict.fromkeys(("largest", "biggest", "nearest", "closest"), "largest"),
    **dict.fromkeys(("smallest", "farthest", "furthest"), "smallest"),
    "upper": "top",
    "lower": "bottom",
}
SIZES = ("largest", "smallest")
_MIDDLE_WIDTHS = 1 / 3


def has_color(one: FrameDetection, color: str, pixels: np.ndarray, score_as: Callable[[str], float]) -> bool:
    """Whether an object in a frame, uint8 [H,W,3], has a color.

    Args:
        score_as: gives the detector's score for it in a color. Unlike the pixels, that tells white in the shade from black.
    """
    low, high = one.corners
    top, left = np.floor(low + _INSET * (high - low)).astype(int)
    bottom, right = np.ceil(high - _INSET * (high - low)).astype(int)
    if not (middle := pixels[top:bottom, left:right]).size:
        return False
    hue, saturation, value = cv2.split(cv2.cvtColor(middle.astype(np.float32) / 255, cv2.COLOR_RGB2HSV))
    min_saturation = _MIN_PINK_SATURATION if color == "pink" else _MIN_SATURATION
    is_colorful = (saturation > min_saturation) & (saturation * value > _MIN_CHROMA)

    def has_hue(name: str) -> bool:
        first, last = _HUES[name]
        is_in_range = (hue - first) % 360 <= (last - first) % 360
        return bool(np.mean(is_colorful & is_in_range) >= _MIN_HUE_SHARE)

    if color in _HUES:
        return has_hue(color)
    if np.mean(~is_colorful) < _MIN_NEUTRAL_SHARE or any(map(has_hue, _PAINT_HUES)):
        return False
    if color not in _OPPOSITES:
        return bool(np.mean(value > _DARK_VALUE) > 0.5)
    return score_as(color) >= score_as(_OPPOSITES[color])


def prominence(one: FrameDetection, places: Sequence[str], size: tuple[int, int]) -> float:
    """Rate how well an object fits some places in a frame of (height, width); above 0 it is there. Without places, by its size."""
    y, x = one.corners.mean(axis=0) / size - 0.5
    area = one.area / (size[0] * size[1])
    sides = {"left": -x, "right": x, "top": -y, "bottom": y, "middle": _MIDDLE_WIDTHS / 2 - abs(x)}
    fits = sides | {"largest": area, "smallest": 1 - area}
    return float(min((fits[place] for place in places), default=area))
