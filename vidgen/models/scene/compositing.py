"""Alpha compositing and color matching."""

import cv2
import numpy as np

from vidgen.media.imaging.interpolation import interpolated

FADE_PER_FRAME = 0.2
"""Opacity that real pixels over a generated frame gain or lose in a frame, so that none pop."""
BLACK_LEVELS = 10.0
"""Added before colors are divided, since dark pixels are mostly noise."""
_SPARSE = np.s_[::4, ::4]
"""Enough places to tell the exposure."""
_BLEND_DIVISOR = np.float32(1 + 1e-5)
"""OpenCV divides by this sum of the weights, which would cost the last of 16 bits."""
_MAX_GAIN = 2.0
"""An image that needs more shows something else."""


def over(below: np.ndarray, above: np.ndarray, alpha: np.ndarray) -> np.ndarray:
    """One image over another of its type (Porter and Duff, 1984). Where alpha [H,W] is 0, pixels keep their levels."""
    alpha = alpha.astype(np.float32, copy=False)
    blended = cv2.blendLinear(above, below, alpha, 1 - alpha)
    return blended if blended.dtype == np.uint8 else blended * _BLEND_DIVISOR


def color_matched(image: np.ndarray, reference: np.ndarray, known: np.ndarray) -> np.ndarray:
    """An image uint8 [H,W,3], shifted smoothly to the colors of a reference.

    This is the membrane of Poisson image editing (Pérez et al., 2003), approximated by push-pull.

    Args:
        known: where the reference counts, [h,w] in 0..1 at any size. Low values smooth the shift.
    """
    own, wanted = (resized(each, known.shape).astype(np.float32) for each in (image, reference))
    shift = interpolated(wanted - own, known)
    return cv2.add(image, resized(shift, image.shape), dtype=cv2.CV_8U)


def exposure_gain(reference: np.ndarray, image: np.ndarray, compared: np.ndarray) -> np.ndarray:
    """The factors [3] that give an image, float32 [h,w,3], the exposure and white balance that another has within a mask."""
    ratios = ((reference[_SPARSE] + BLACK_LEVELS) / (image[_SPARSE] + BLACK_LEVELS))[compared[_SPARSE]]
    return np.median(ratios, axis=0).clip(1 / _MAX_GAIN, _MAX_GAIN) if ratios.size else np.ones(3, np.float32)


def resized(values: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Values at another (height, width), without overshoot; a mask becomes its coverage, float32."""
    values = values.astype(np.float32) if values.dtype == bool else values
    return cv2.resize(values, size[1::-1], interpolation=cv2.INTER_AREA if size[0] < len(values) else cv2.INTER_LINEAR)


def dot(first: np.ndarray, second: np.ndarray) -> np.ndarray:
    """The scalar product of each pixel's channels, float32 [H,W,C] to [H,W]."""
    return cv2.transform(first * second, np.ones((1, first.shape[2])))


def length(vectors: np.ndarray) -> np.ndarray:
    """The Euclidean length of each pixel's channels."""
    return np.sqrt(dot(vectors, vectors))


def lower_median(values: np.ndarray, counts: np.ndarray) -> np.ndarray:
    """Along the first axis, of the values where a mask holds; infinite if there are none."""
    rank = np.maximum(counts.sum(axis=0, keepdims=True) - 1, 0) // 2
    return np.asarray(np.take_along_axis(np.sort(np.where(counts, values, np.inf), axis=0), rank, axis=0)[0])
