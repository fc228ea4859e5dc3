"""Outlines of a photo as a person would draw them: a few long strokes around things, and none for texture or shading.

Edge maps have far more lines than sketches, and a model that learned from them draws nothing where a sketch is empty.
"""

import cv2
import numpy as np

_REFERENCE_SIDE = 160
_COLOR_GAIN = np.array([1.0, 2.5, 2.5], np.float32)
"""On L, a and b: a change of color marks another thing more often than a change of light does."""
_INK = (4.0, 11.0)
"""Total length of the strokes, in sides of the image, with the least and the most detail."""
_TREMOR = 0.8
"""Deviation of a stroke from its edge, in pixels at the reference side."""


def outlines(image: np.ndarray, detail: float = 0.5) -> np.ndarray:
    """The longest and strongest edges of uint8 [H,W,3], bool [H,W]; `detail` from 0 to 1 says how many."""
    side = float(np.sqrt(image.shape[0] * image.shape[1]))
    scale = side / _REFERENCE_SIDE
    colors: np.ndarray = cv2.cvtColor(cv2.medianBlur(image, 3), cv2.COLOR_RGB2LAB) * _COLOR_GAIN
    colors = cv2.GaussianBlur(colors, (0, 0), max(0.8, (2.2 - detail) * scale**0.5))
    dx, dy = (cv2.Sobel(colors, cv2.CV_32F, *order, borderType=cv2.BORDER_REPLICATE) for order in ((1, 0), (0, 1)))
    strength = np.sqrt(np.maximum.reduce(cv2.split(dx * dx + dy * dy)))
    high = max(4.0, float(np.percentile(strength[::2, ::2], 85)))
    edges = cv2.Canny(
        (8 * dx).astype(np.int16), (8 * dy).astype(np.int16), 8 * (0.7 - 0.3 * detail) * high, 8 * high, L2gradient=True
    )
    count, strokes = cv2.connectedComponents(edges, connectivity=8)
    members = strokes[edges > 0].astype(np.intp)
    lengths = np.bincount(members, minlength=count)
    merit = np.bincount(members, strength[edges > 0], count) / np.maximum(lengths, 1) ** 0.6
    order = np.argsort(-merit, kind="stable")
    kept = np.zeros(count, bool)
    kept[order] = np.cumsum(lengths[order]) - lengths[order] < side * np.interp(detail, (0, 1), _INK)
    return (kept & (lengths >= min(10 * scale, max(1, int(lengths.max())))))[strokes]  # type: ignore[index]


def freehand(image: np.ndarray, generator: np.random.Generator | None = None) -> np.ndarray:
    """The strokes of a sketch of uint8 [H,W,3], bool [H,W]; with a generator, their detail, tremor and pen are random."""
    if generator is None:
        return outlines(image)
    height, width = image.shape[:2]
    coarse = generator.normal(0, _TREMOR * min(height, width) / _REFERENCE_SIDE, (9, 9, 2)).astype(np.float32)
    places = cv2.resize(coarse, (width, height), interpolation=cv2.INTER_CUBIC)
    x, y = places[..., 0] + np.arange(width, dtype=np.float32), places[..., 1] + np.arange(height, dtype=np.float32)[:, None]
    strokes = outlines(cv2.remap(image, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE), generator.random())
    pen = int(generator.integers(1, 3))
    return cv2.dilate(strokes.astype(np.uint8), np.ones((pen, pen), np.uint8)) > 0
