"""The shapes of signs. Signs on one pole touch in a label map, and are told apart by the necks between them."""

from dataclasses import dataclass

import cv2
import numpy as np

_CELLS = 20
_MARGIN = 0.25
"""Of a box, around it: a triangle reaches beyond the rectangle that has its moments."""
_NECK = 0.68
"""A row is a neck if it has at most this share of the widest rows above and below."""


@dataclass(frozen=True, eq=False)
class Plate:
    """One sign, or one head of a traffic light.

    Attributes:
        box: (left, top, right, bottom), in shares of the box of its fixture.
        silhouette: see `silhouette_of`.
        size_m: its width and height.
    """

    box: np.ndarray
    silhouette: np.ndarray
    size_m: np.ndarray


def plates_of(mask: np.ndarray, pixel_m: float) -> tuple[Plate, ...]:
    """Divide the mask of a fixture, whose pixels have a known size."""
    corner_px, far_corner_px = moment_box(mask).reshape(2, 2)
    plates = []
    for part in _cut_at_necks(mask):
        corners_px = moment_box(part).reshape(2, 2)
        box = ((corners_px - corner_px) / (far_corner_px - corner_px)).ravel()
        plates.append(Plate(box, silhouette_of(part), (corners_px[1] - corners_px[0]) * pixel_m))
    return tuple(plates)


def moment_box(mask: np.ndarray) -> np.ndarray:
    """Return the box in pixels that has the middle and the spread of a mask. Unlike its bounds, it hardly trembles."""
    moments = cv2.moments(mask.astype(np.uint8))
    x, y, *variances = (moments[name] / max(1, moments["m00"]) for name in ("m10", "m01", "mu20", "mu02"))
    middle, size = np.array([x, y]) + 0.5, np.sqrt(12 * np.array(variances) + 1)
    return np.append(middle - size / 2, middle + size / 2)


def silhouette_of(mask: np.ndarray) -> np.ndarray:
    """Resample a mask in and around its `moment_box`, as a float32 square."""
    corner_px, far_corner_px = moment_box(mask).reshape(2, 2)
    shares = np.linspace(-_MARGIN, 1 + _MARGIN, _CELLS)[:, None]
    x, y = np.meshgrid(*(corner_px + shares * (far_corner_px - corner_px) - 0.5).astype(np.float32).T)
    return cv2.remap(mask.astype(np.float32), x, y, cv2.INTER_LINEAR)


def _cut_at_necks(mask: np.ndarray) -> list[np.ndarray]:
    widths = mask.sum(axis=1)
    around = np.minimum(np.maximum.accumulate(widths), np.maximum.accumulate(widths[::-1])[::-1])
    shares = (widths + 1) / (around + 1)
    if shares.min() > _NECK:
        return [mask]
    is_above = np.arange(len(mask))[:, None] < shares.argmin()
    return _cut_at_necks(mask & is_above) + _cut_at_necks(mask & ~is_above)
