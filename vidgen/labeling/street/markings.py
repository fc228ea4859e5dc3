"""Paint on the road is brighter than the asphalt on both sides of it."""

import cv2
import numpy as np

_WIDEST_PAINT = 1 / 14
"""Share of the image's height. Wider bright areas are sunlight or concrete."""
_DARK_LEVELS = 20.0
"""Added to the asphalt's brightness, so that noise in the dark is no contrast."""
_NOISE_PIXELS = 0.7
_EDGE_REACH = 1 / 60
"""Share of the image's height within which the edge of a line sees its middle."""
_LEAST_CONTRAST = 0.12
_SUSPECTED_SHARE, _CERTAIN_SHARE = 0.35, 0.9


def paint_contrast(image: np.ndarray) -> np.ndarray:
    """How much brighter each pixel of an image, uint8 [H,W,3], is than its surroundings; float32 [H,W].

    contrast = (I - opening(I)) / (opening(I) + dark), a white top-hat. I is the mean of red and green, in which yellow is as bright
    as white.
    """
    brightness = cv2.GaussianBlur(cv2.addWeighted(image[..., 0], 0.5, image[..., 1], 0.5, 0), (0, 0), _NOISE_PIXELS)
    side = round(_WIDEST_PAINT * len(image)) | 1
    asphalt = cv2.morphologyEx(brightness, cv2.MORPH_OPEN, np.ones((side, side), np.uint8)).astype(np.float32)
    contrast: np.ndarray = (brightness - asphalt) / (asphalt + _DARK_LEVELS)
    return contrast


def painted(image: np.ndarray, paint_shares: np.ndarray) -> np.ndarray:
    """The pixels of an image that are paint if they are road, bool [H,W].

    The head tells paint from sunlight, snow and rails, but a far line is thinner than its cells. So wherever the head suspects
    paint, the contrast draws the outline: at half the height of the line.

    Args:
        paint_shares: float32 [h,w], the head's share of paint in each cell.
    """
    size = image.shape[1], image.shape[0]
    suspected = cv2.resize(cv2.dilate(paint_shares, np.ones((3, 3), np.uint8)), size) > _SUSPECTED_SHARE
    certain = cv2.resize(paint_shares, size) > _CERTAIN_SHARE
    contrast = paint_contrast(image)
    side = round(_EDGE_REACH * len(image)) | 1
    peak = cv2.dilate(contrast, np.ones((side, side), np.uint8))
    is_paint: np.ndarray = (contrast >= peak / 2) & (certain | (suspected & (contrast > _LEAST_CONTRAST)))
    return is_paint
