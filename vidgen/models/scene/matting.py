"""The soft edge of an object, such as hair or motion blur, found against its clean plate.

With the background B known, and the foreground F taken from just inside, alpha is the least-squares solution of
I = alpha F + (1 - alpha) B (Smith and Blinn, "Blue Screen Matting", 1996). The mask decides where F and B look alike.
"""

import numpy as np

from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import blurred, distance_to, feathered, grown
from vidgen.models.scene.compositing import dot, over

_BAND_SIDES = 0.012
"""How far a soft edge may reach beyond its mask. It reaches half as far inside."""
_MASK_BLUR_BANDS = 1 / 6
_EVEN_CONTRAST_LEVELS = 25.0
"""Between an object and its background, at which colors and mask count equally for alpha."""
_UNEXPLAINED_WEIGHT = 4.0
"""How much a color that is no mixture of the two speaks for the mask."""
_MIN_DIVISOR = 0.1
"""Unmixing divides noise by alpha too."""


def cut_out(frame: np.ndarray, plate: np.ndarray, mask: np.ndarray, feather: float = 0) -> tuple[np.ndarray, np.ndarray]:
    """The colors of an object without its background, uint8 [H,W,3], and its straight alpha, float32 [H,W]."""
    colors = frame.copy()
    alpha = np.zeros(mask.shape, np.float32)
    band_pixels = max(1.0, _BAND_SIDES * min(mask.shape))
    if (box := box_of(grown(mask, 2 * (band_pixels + feather)))) is not None:
        colors[box], alpha[box] = _unmixed(frame[box].astype(np.float32), plate[box].astype(np.float32), mask[box], band_pixels)
        if feather:
            alpha[box] = blurred(alpha[box], feather / 2).clip(0, 1)
    return colors, alpha


def estimated_alpha(image: np.ndarray, foreground: np.ndarray, background: np.ndarray, prior: np.ndarray) -> np.ndarray:
    """The alpha [H,W] in 0..1 that minimizes |I - B - alpha (F - B)|^2 + doubt (alpha - prior)^2; colors are float32 [H,W,3]."""
    contrast = foreground - background
    seen = image - background
    strength = dot(contrast, contrast)
    along = dot(seen, contrast)
    unexplained = np.maximum(dot(seen, seen) - along**2 / (strength + 1), 0)
    doubt = _EVEN_CONTRAST_LEVELS**2 + _UNEXPLAINED_WEIGHT * unexplained
    return ((along + doubt * prior) / (strength + doubt)).clip(0, 1)


def _unmixed(image: np.ndarray, background: np.ndarray, mask: np.ndarray, band_pixels: float) -> tuple[np.ndarray, np.ndarray]:
    core = grown(mask, -band_pixels / 2)
    core |= mask & (distance_to(core) > band_pixels)  # parts that are too thin to have an inside
    foreground = interpolated(image, core)
    alpha = estimated_alpha(image, foreground, background, prior=blurred(mask, _MASK_BLUR_BANDS * band_pixels))
    alpha = alpha.clip(core, feathered(mask, band_pixels))
    # F = B + (I - B) / alpha, which is trusted as far as the pixel is opaque.
    unmixed = background + (image - background) / np.maximum(alpha, _MIN_DIVISOR)[..., None]
    return np.rint(over(foreground, unmixed, alpha**2)).clip(0, 255), alpha
