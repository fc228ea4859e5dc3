"""Optical flow between two frames as arrays, and how far it can be trusted.

Flow is float32 [H,W,2], (dx, dy) in pixels, from the grid of one image into another. The estimator and the forward-backward check
are those of the package `flow`, whose engines serve tensors.
"""

from dataclasses import dataclass

import cv2
import numpy as np

from flow.consistency import REFERENCE_HEIGHT, Tolerance
from flow.dis import DisSearch
from vidgen.media.imaging.masks import blurred, nearest_filled

_FINE = DisSearch(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
_ROUGH = DisSearch(cv2.DISOPTICAL_FLOW_PRESET_FAST)

_GRAIN_SHARE, _MIN_GRAIN_PIXELS = 1 / 200, 0.3
"""The blur that removes grain from `structure`, as a share of the height, and at least."""
_LIGHT_PIXELS = 10.0
"""The blur over which light is even."""
_NOISE_LEVELS = 8.0
"""Contrast below this is not amplified in full."""
_CONTRAST_LEVELS = 45.0
"""The contrast that `structure` aims at."""

_MIN_TOLERANCE_SQUARED_PIXELS = 0.05
"""Flow is no more exact than this, however small the image."""
_CONFIDENCE_DECAY = 0.7 / 4
"""Confidence is a half at four times the usual tolerance, since flicker disturbs the search."""


@dataclass(frozen=True)
class FlowField:
    """Flow with its confidence, float32 [H,W] in 0..1."""

    flow: np.ndarray
    confidence: np.ndarray

    def then(self, step: FlowField) -> FlowField:
        """Go on from where this flow leads, by a further one."""
        return FlowField(self.flow + warp(step.flow, self.flow), self.confidence * warp(step.confidence, self.flow))


def estimate_flow(here: np.ndarray, there: np.ndarray, search: DisSearch) -> np.ndarray:
    """Flow from one image into another; both are uint8, RGB [H,W,3] or gray [H,W]."""
    if here.ndim == 3:
        here, there = (cv2.cvtColor(image, cv2.COLOR_RGB2GRAY) for image in (here, there))
    return search(here, there)


def fine_flow(here: np.ndarray, there: np.ndarray) -> np.ndarray:
    """`estimate_flow` at half the resolution."""
    return estimate_flow(here, there, _FINE)


def rough_flow(here: np.ndarray, there: np.ndarray) -> np.ndarray:
    """`estimate_flow` at a quarter of the resolution; enough for the motion of large areas."""
    return estimate_flow(here, there, _ROUGH)


def flow_both_ways(here: np.ndarray, there: np.ndarray) -> tuple[FlowField, FlowField]:
    """`rough_flow` from the first image into the second, and back."""
    forward, backward = rough_flow(here, there), rough_flow(there, here)
    return FlowField(forward, confidence(forward, backward)), FlowField(backward, confidence(backward, forward))


def inconsistency(flow: np.ndarray, back: np.ndarray, tolerance: Tolerance) -> np.ndarray:
    """`Tolerance.inconsistency` of flows in both directions; [H,W], on the grid of `flow`."""
    return tolerance.inconsistency(cv2.split(flow), cv2.split(warp(back, flow)))


def confidence(flow: np.ndarray, back: np.ndarray) -> np.ndarray:
    """1 where the flow back agrees, falling to 0 where it does not, or outside the image; [H,W]. Checks every other pixel."""
    height, width = flow.shape[:2]
    tolerance = Tolerance(Tolerance().squared_pixels * (height / REFERENCE_HEIGHT) ** 2 + _MIN_TOLERANCE_SQUARED_PIXELS)
    sparse = np.ascontiguousarray(flow[::2, ::2])
    x, y = _targets(sparse, spacing=2)
    returned = cv2.remap(back, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    agreement = np.exp(-_CONFIDENCE_DECAY * tolerance.inconsistency(cv2.split(sparse), cv2.split(returned)))
    return cv2.resize(agreement * _is_inside(x, y, flow.shape, slack_pixels=0.5), (width, height))


def warp(
    image: np.ndarray, flow: np.ndarray, interpolation: int = cv2.INTER_LINEAR, border: int = cv2.BORDER_REPLICATE
) -> np.ndarray:
    """result(p) = image(p + flow(p)); by default with the border repeated."""
    return cv2.remap(image, *_targets(flow), interpolation, borderMode=border)


def stays_inside(flow: np.ndarray, slack: float = 2) -> np.ndarray:
    """Mask of the pixels whose flow leads into the image, or at most `slack` pixels beyond it; bool [H,W]."""
    return _is_inside(*_targets(flow), flow.shape, slack)


def invert_flow(flow: np.ndarray, is_valid: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the flow in the other direction, and the mask of the pixels that a valid vector leads to within half a pixel."""
    x, y = _targets(flow)
    sources = np.flatnonzero(is_valid & _is_inside(x, y, flow.shape, 0))
    targets = np.rint(y.take(sources)).astype(int) * flow.shape[1] + np.rint(x.take(sources)).astype(int)
    source_of = np.full(is_valid.shape, -1, np.int32)
    source_of.put(targets, sources)
    rough = -flow.reshape(-1, 2).take(nearest_filled(source_of, source_of >= 0), axis=0)
    inverse = -warp(flow, rough)  # a fixed-point step undoes the rounding
    returns = cv2.magnitude(*cv2.split(inverse + warp(flow, inverse))) < 0.5
    return inverse, returns & (warp(is_valid.view(np.uint8), inverse, cv2.INTER_NEAREST, cv2.BORDER_CONSTANT) > 0)


def resized_flow(flow: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """The same motion on a grid of another (height, width)."""
    scale = np.divide(size, flow.shape[:2])[::-1].astype(np.float32)
    return cv2.resize(flow * np.tile(scale, (flow.shape[1], 1)), size[::-1])  # NumPy is slow to broadcast pairs


def reduced(pixels: np.ndarray, height: int) -> np.ndarray:
    """An image reduced to at most this height."""
    if pixels.shape[0] <= height:
        return pixels
    width = max(1, round(pixels.shape[1] * height / pixels.shape[0]))
    return cv2.resize(pixels, (width, height), interpolation=cv2.INTER_AREA)


def structure(pixels: np.ndarray) -> np.ndarray:
    """An image uint8 [H,W,3] for flow under flickering light: uint8 [H,W], normalized by local mean and contrast."""
    gray = cv2.cvtColor(pixels, cv2.COLOR_RGB2GRAY)
    smooth = blurred(gray, max(_MIN_GRAIN_PIXELS, len(gray) * _GRAIN_SHARE))
    fine = smooth - blurred(smooth, _LIGHT_PIXELS)
    contrast = np.sqrt(blurred(fine * fine, _LIGHT_PIXELS))
    return (128 + _CONTRAST_LEVELS * fine / (contrast + _NOISE_LEVELS)).clip(0, 255).astype(np.uint8)


def _targets(flow: np.ndarray, spacing: int = 1) -> tuple[np.ndarray, np.ndarray]:
    """The column and the row to which each vector leads, if there is one for every `spacing` pixels."""
    x, y = cv2.split(flow)
    x += spacing * np.arange(flow.shape[1], dtype=np.float32)
    y += spacing * np.arange(flow.shape[0], dtype=np.float32)[:, None]
    return x, y


def _is_inside(x: np.ndarray, y: np.ndarray, size: tuple[int, ...], slack_pixels: float) -> np.ndarray:
    height, width = size[:2]
    return (x >= -slack_pixels) & (x <= width - 1 + slack_pixels) & (y >= -slack_pixels) & (y <= height - 1 + slack_pixels)
