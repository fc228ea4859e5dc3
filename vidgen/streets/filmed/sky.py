"""The matte of a filmed sky, with its twigs and wires, and the gaps in trees that no label map has.

A pixel is alpha * sky + (1 - alpha) * foreground. Both colors are continued from where the labels are sure, which leaves alpha.
Source: Smith and Blinn, "Blue Screen Matting", SIGGRAPH 1996.
"""

import math
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.media.imaging.areas import rows_of
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import blurred, components, grown
from vidgen.streets.lighting.scene import ramp

_LABEL_ERROR = 0.008
"""Frame widths by which the skyline of a label map may be off."""
_MIN_CONTRAST = 25.0
"""Levels between the two colors below which the labels count more than the picture."""
_CLEAR = (0.3, 0.9)
"""Alphas beyond these come from the texture of the foreground, and from clouds."""
_SKY_SPAN = 0.3
_MIN_BLUE = 0.88
"""What has this share of the most blue that its row's sky has within that many frame widths is sky for sure."""
_CLOUD_CONTRAST = 0.4


class Sky(NamedTuple):
    """Its alpha and clouds as in `Surfaces`, and the frame without it."""

    alpha: np.ndarray
    clouds: np.ndarray
    foreground: np.ndarray


def separate_sky(frame: np.ndarray, small: np.ndarray, labeled: np.ndarray, crowns: np.ndarray, lamps: np.ndarray) -> Sky:
    """Take the sky out of a frame, uint8 [H,W,3].

    Args:
        small: the frame at a reduced size.
        labeled, crowns: the shares of its pixels that are sky, and foliage through which the sky may show.
        lamps: a mask of what is as bright as the sky, but no part of it.
    """
    alpha, foreground = np.zeros(frame.shape[:2], np.float32), frame.copy()
    if not (labeled > 0.5).any():
        return Sky(alpha, np.ones((1, 1), np.float32), foreground)
    error_px = _LABEL_ERROR * small.shape[1]
    may_be_sky = np.maximum(blurred(grown(labeled > 0.5, error_px), 1), crowns) * ~lamps
    sky_color, front_color = _continued_colors(small[::2, ::2], labeled[::2, ::2] > 0.5, may_be_sky[::2, ::2] > 0.5)
    rows = slice(-(-(sum(rows_of(may_be_sky > 0)) + 1) * len(frame) // len(small)))

    def enlarged(values: np.ndarray) -> np.ndarray:
        return cv2.resize(values, frame.shape[1::-1])[rows]

    # Least squares, drawn toward the labels: alpha = weights . pixel + offset + trust * label.
    contrast = sky_color - front_color
    norm = _sum_of_channels(contrast * contrast) + _MIN_CONTRAST**2
    estimate = _sum_of_channels(enlarged(contrast / norm[..., None]) * frame[rows])
    estimate -= enlarged(_sum_of_channels(contrast * front_color) / norm)
    estimate += enlarged(_MIN_CONTRAST**2 / norm) * enlarged(labeled)
    alpha[rows] = np.minimum(ramp(estimate, *_CLEAR), enlarged(may_be_sky))

    of_sky = np.maximum(enlarged(sky_color.astype(np.uint8)), frame[rows])
    foreground[rows] = cv2.subtract(frame[rows], cv2.blendLinear(of_sky, np.zeros_like(of_sky), alpha[rows], 1 - alpha[rows]))
    brightness = blurred(_sum_of_channels(sky_color), error_px) + 1
    return Sky(alpha, (brightness / brightness.mean()) ** _CLOUD_CONTRAST, foreground)


def false_patches(image: np.ndarray, labeled: np.ndarray) -> np.ndarray:
    """Return the patches of a mask of the sky that look like what is around them, and unlike the open sky.

    Segmenters find such patches on blue tarpaulins and on glass. A true gap between leaves or houses is the other way round.
    """
    false = np.zeros(labeled.shape, bool)
    patches = sorted(components(labeled), key=lambda patch: patch.num_pixels)
    if len(patches) < 2:
        return false
    open_sky = patches.pop()
    rows = zip(image[open_sky.window], open_sky.mask, strict=True)
    sky_colors = np.array([pixels[mask].mean(axis=0) for pixels, mask in rows])
    reach_px = math.ceil(2 * _LABEL_ERROR * image.shape[1])
    for patch in patches:
        window = patch.window_with_margin(reach_px)
        inside = patch.in_frame(labeled.shape)[window]
        color, around = (np.median(image[window][mask], axis=0) for mask in (inside, grown(inside, reach_px) & ~labeled[window]))
        from_sky = np.linalg.norm(sky_colors - color, axis=1).min()
        if from_sky > max(_MIN_CONTRAST, 2 * np.linalg.norm(around - color)):
            false[window] |= inside
    return false


def _continued_colors(image: np.ndarray, labeled: np.ndarray, may_be_sky: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the colors of the sky and of the foreground at each pixel. Labels take glass towers for sky, but those are darker."""
    blue = image[..., 2]
    bluest = cv2.dilate(blue * labeled, np.ones((3, 1 + int(_SKY_SPAN * blue.shape[1])), np.uint8))
    sky_color = interpolated(image, labeled & (blue >= _MIN_BLUE * bluest))
    is_dark = blue < sky_color[..., 2] / 2
    return sky_color, interpolated(image, ~may_be_sky | is_dark)


def _sum_of_channels(values: np.ndarray) -> np.ndarray:
    return cv2.transform(values, np.ones((1, 3)))
