"""Everyday words for colors."""

import math

import numpy as np

_MIN_CHROMA = 9.0
_GRAYS = {"black": 18, "dark gray": 36, "gray": 54, "white": math.inf}
"""The lightness up to which each goes. White paint is far darker than the sky in the same picture."""
_HUES = {"red": 50, "orange": 75, "yellow": 110, "green": 195, "blue": 310, "purple": 350}
"""The angle in degrees up to which each goes; red begins where the last one ends."""
_BROWN_LIGHTNESS = 45


def color_name(color: np.ndarray) -> str:
    """Name a color [3] of CIELAB."""
    lightness, a, b = color
    if math.hypot(a, b) < _MIN_CHROMA:
        return next(name for name, end in _GRAYS.items() if lightness < end)
    angle = math.degrees(math.atan2(b, a)) % 360
    hue = next((name for name, end in _HUES.items() if angle < end), "red")
    return "brown" if hue in ("orange", "yellow") and lightness < _BROWN_LIGHTNESS else hue
