"""Outline flames, lightning and lamps by their brightness, inside the rough area that the head allows. Masks are bool [H,W]."""

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import extent, odd_side
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.masks import Component, grown

_REACH_EXTENTS = 0.03
"""Beyond the rough area."""
_BLAZE_SHARE, _SMALL_FLAME_SHARE = 0.35, 0.85
"""Of the way from the brightness around a fire to its peak, from which a pixel is flame. The wax below a flame is bright too."""
_DARK_PERCENTILE, _PEAK_PERCENTILE = 10, 98
_MIN_PEAK_LEVELS = 150
_CANDLE_WHITENESS = 0.88
"""Of the photo's highest level, which is below 255 if it was toned down."""
_MIN_WARMTH = 0.95
"""Red over blue; the core of a flame is white."""
_PALE_SHARE, _CORE_LEVELS = 0.7, 250
"""A pale color has this much blue over red. With so much green, it is overexposed, as the core of a flame is."""
_CANDLE_ASPECT = 1.5
"""Its least height over its width."""
_CANDLE_SURROUNDINGS, _SURROUNDINGS_PERCENTILE = 0.8, 75
"""Of its brightness, which this percentile of its surroundings must stay below."""
_BOLT_EXTENTS, _BOLT_LEVELS = 0.03, 25
"""The greatest width of a bolt, and its least contrast."""
_LAMP_EXTENTS, SIGN_EXTENTS = 0.025, 0.12
"""The greatest width of a light that twinkles, and of one that glows."""
_LAMP_LEVELS, _LAMP_CONTRAST_LEVELS = 170, 90
"""Its least brightness, and by how much it outshines its surroundings."""
_LAMP_RIM_EXTENTS = 0.004
_DAY_LEVELS, _DAY_SATURATION = 90, 0.3


def blaze_in(photo: np.ndarray, rough: np.ndarray) -> np.ndarray:
    """A large fire, with its dim red tongues. What is pale is its core if flames lie around it, and else sky, water or a wall."""
    blaze = _bright_and_warm(photo, photo[..., 0], rough, _BLAZE_SHARE)
    is_pale = (photo[..., 2] > _PALE_SHARE * photo[..., 0]) & (photo[..., 1] < _CORE_LEVELS)
    return connected_to(rough, blaze & ~connected_to(~grown(rough, _REACH_EXTENTS * extent(rough.shape)), is_pale))


def small_flame_in(photo: np.ndarray, rough: np.ndarray) -> np.ndarray:
    """A single flame, without what it lights."""
    return _bright_and_warm(photo, cv2.cvtColor(photo, cv2.COLOR_RGB2GRAY), rough, _SMALL_FLAME_SHARE)


def is_like_a_candle(photo: np.ndarray, flame: np.ndarray) -> bool:
    """Whether it is overexposed, slender, upright and alone, which lamps, their blurs and parts of them are not."""
    height, width = Component.of(flame).mask.shape
    if height <= _CANDLE_ASPECT * width or flame.all():
        return False
    inside = np.median(photo[flame][:, :2])
    beside = np.percentile(photo[grown(flame, width) & ~flame][:, :2].mean(1), _SURROUNDINGS_PERCENTILE)
    return bool(inside > _CANDLE_WHITENESS * photo[..., 1].max() and beside < _CANDLE_SURROUNDINGS * inside)


def bolts_in(photo: np.ndarray, rough: np.ndarray) -> np.ndarray:
    """Lines that are brighter than both their sides."""
    side = odd_side(_BOLT_EXTENTS * extent(rough.shape))
    ridges = cv2.morphologyEx(cv2.cvtColor(photo, cv2.COLOR_RGB2GRAY), cv2.MORPH_TOPHAT, np.ones((side, side), np.uint8))
    return connected_to(rough, grown(rough, 2 * _REACH_EXTENTS * extent(rough.shape)) & (ridges > _BOLT_LEVELS))


def highlights(photo: np.ndarray, width_extents: float = _LAMP_EXTENTS) -> np.ndarray:
    """The light of what is small or thin and brighter than its surroundings, in its own hue; uint8 [H,W,3]."""
    side = max(3, odd_side(width_extents * extent(photo.shape)))
    gray = cv2.cvtColor(photo, cv2.COLOR_RGB2GRAY)
    share = cv2.divide(cv2.morphologyEx(gray, cv2.MORPH_TOPHAT, np.ones((side, side), np.uint8)), gray, scale=255)
    return cv2.multiply(photo, cv2.merge([share] * 3), scale=1 / 255)


def is_daylight(photo: np.ndarray, lit: np.ndarray) -> bool:
    """Whether a photo is mostly bright, and pale where it seems lit. Around lamps, it is dark, or their light has a color."""
    _, saturation, value = cv2.split(cv2.cvtColor(photo, cv2.COLOR_RGB2HSV))
    return bool(np.median(value) > _DAY_LEVELS and np.median(saturation[lit]) < 255 * _DAY_SATURATION)


def lamps_in(photo: np.ndarray, rough: np.ndarray) -> np.ndarray:
    """Lamps, lit windows and signs, with their rims."""
    is_bright = (photo.max(2) > _LAMP_LEVELS) & (highlights(photo, SIGN_EXTENTS).max(2) > _LAMP_CONTRAST_LEVELS)
    return rough & grown(is_bright & rough, max(1, _LAMP_RIM_EXTENTS * extent(rough.shape)))


def _bright_and_warm(photo: np.ndarray, light: np.ndarray, rough: np.ndarray, share: float) -> np.ndarray:
    peak = np.percentile(light[rough], _PEAK_PERCENTILE)
    if peak < _MIN_PEAK_LEVELS:
        return np.zeros_like(rough)
    near = grown(rough, _REACH_EXTENTS * extent(rough.shape))
    around = np.percentile(light[near], _DARK_PERCENTILE)
    is_bright = light >= around + share * (peak - around)
    return connected_to(rough, near & is_bright & (photo[..., 0] >= _MIN_WARMTH * photo[..., 2]))
