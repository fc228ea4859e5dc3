"""Rough copies of real clips: flat, hard-edged and trembling, as canvases are.

A canvas for a real clip's label maps shows other houses than the clip, so no loss could tell a generator what to do with it. A
rough copy has the faults of a canvas and the content of the clip, which makes the clip its right answer.
Source: Qi et al., "Semi-parametric Image Synthesis", CVPR 2018, train on damaged copies of stills in the same way.
"""

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.media.imaging.areas import values_of
from vidgen.media.imaging.masks import blurred, nearest_filled
from vidgen.media.imaging.motion import warp

_MAX_FLATTENING = 45.0
"""Levels of 255. Grain and texture of less contrast are smoothed away."""
_SHARPENING, _DETAIL_PX = (-0.5, 1.3), 1.0
"""Range of the factor on fine detail that is added: enlarged textures are blurred, and reduced ones are too crisp."""
_MAX_CLARITY, _CLARITY_PX = 0.35, 3.0
"""The same for coarser detail. Rendered pictures have more of it than filmed ones, since no lens has scattered their light."""
_MAX_TREMBLING_PX, _TREMBLING_CELL_PX = 2.5, 12
"""Largest deviation of an outline from frame to frame, and the length over which it goes one way."""
_MAX_JITTER_PX = 0.3
_MAX_FLICKER = 0.02
"""Deviation of the brightness of a class."""
_SPECK_SHARE, _SPECK_RADII_PX = 0.3, (2, 12)
"""Share of the frames with a speck of a wrong class, and its size."""
_RIM_PX = 2
"""Pixels along an outline that mix both sides."""
_FLOW_BLUR_PX, _MAX_FLOW_ERROR_PX = 6.0, 0.5


@dataclass(frozen=True)
class Roughness:
    """How strongly one clip gets each fault; see the limits above."""

    flattening: float
    sharpening: float
    clarity: float
    trembling_px: float
    jitter_px: float
    flicker: float

    @classmethod
    def draw(cls, random: np.random.Generator) -> Roughness:
        """Anything from almost none to the limit, so that a good canvas is left alone."""
        return cls(
            flattening=random.uniform(0, _MAX_FLATTENING),
            sharpening=random.uniform(*_SHARPENING),
            clarity=random.uniform(0, _MAX_CLARITY),
            trembling_px=random.uniform(0, _MAX_TREMBLING_PX),
            jitter_px=random.uniform(0, _MAX_JITTER_PX),
            flicker=random.uniform(0, _MAX_FLICKER),
        )


def rough_copy(
    image: np.ndarray, labels: np.ndarray, roughness: Roughness, random: np.random.Generator
) -> tuple[np.ndarray, np.ndarray]:
    """The canvas uint8 [H,W,3] of a real frame, and the trembling labels [H,W] that it follows."""
    texture = flattened(image, roughness)
    texture = warp(texture, np.full((*labels.shape, 2), random.normal(0, roughness.jitter_px, 2), np.float32), cv2.INTER_CUBIC)
    wanted = with_speck(trembling(labels, roughness.trembling_px, random), random)
    canvas = np.zeros(image.shape, np.float32)
    for label in values_of(wanted):
        is_wanted = wanted == label
        canvas[is_wanted] = continued(texture, labels == label, is_wanted)[is_wanted] * random.normal(1, roughness.flicker)
    return np.rint(canvas.clip(0, 255)).astype(np.uint8), wanted


def flattened(image: np.ndarray, roughness: Roughness) -> np.ndarray:
    """An image without its faint texture, and with harder or softer edges; float32."""
    flat = cv2.bilateralFilter(image, 7, roughness.flattening + 1, 3).astype(np.float32)
    fine, coarse = (flat - blurred(flat, radius_px) for radius_px in (_DETAIL_PX, _CLARITY_PX))
    return flat + roughness.sharpening * fine + roughness.clarity * coarse


def trembling(labels: np.ndarray, deviation_px: float, random: np.random.Generator) -> np.ndarray:
    """A label map whose outlines are moved by smooth noise."""
    height, width = labels.shape
    coarse = random.normal(0, deviation_px, (height // _TREMBLING_CELL_PX + 2, width // _TREMBLING_CELL_PX + 2, 2))
    shifts = cv2.resize(coarse.astype(np.float32), (width, height), interpolation=cv2.INTER_CUBIC)
    return warp(labels.astype(np.int16), shifts, cv2.INTER_NEAREST)


def with_speck(labels: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """A label map in which, now and then, a segmenter has taken a spot for another class of the map."""
    if random.random() >= _SPECK_SHARE:
        return labels
    center = random.integers(labels.shape[::-1]).tolist()
    radii = random.integers(*_SPECK_RADII_PX, size=2).tolist()
    label = int(random.choice(values_of(labels)))
    return cv2.ellipse(labels.copy(), center, radii, random.uniform(0, 180), 0, 360, (label,), cv2.FILLED)


def continued(texture: np.ndarray, segment: np.ndarray, wanted: np.ndarray) -> np.ndarray:
    """A texture in which the inside of a segment goes on over all wanted pixels, so that its outline is hard."""
    inside = cv2.erode(segment.view(np.uint8), np.ones((3, 3), np.uint8), iterations=_RIM_PX).view(bool)
    is_thin = cv2.dilate(inside.view(np.uint8), np.ones((3, 3), np.uint8), iterations=_RIM_PX + 1) == 0
    known = inside | (segment & is_thin)
    return nearest_filled(texture, known, holes=wanted & ~known)


def imprecise_flow(flow: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """A measured flow [H,W,2] as planes would predict it: smooth, and a little off."""
    error = random.normal(0, random.uniform(0, _MAX_FLOW_ERROR_PX), 2)
    return blurred(flow, _FLOW_BLUR_PX) + error.astype(np.float32)
