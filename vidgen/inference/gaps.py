"""Places that an edit uncovers and no frame shows, in a background of a single class.

The network draws what is typical of a class, and such a class has nothing typical: it would put a meadow into a dark doorway.
These places take the colors of the real pixels around them instead, which then choose the patches of `surfaces`.
"""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.media.compositing import MARGIN, TRACES, around, blended
from vidgen.media.conditions import resize_picture
from vidgen.media.glimpses import Front

_BACKGROUND = 0.8
"""Share of the scenery that one class must have. Otherwise the labels say more than the surroundings do."""
_REAL, _RIM = 0.95, 1.5
_SWEEPS, _COARSEST = 12, 4


def closed(
    picture: np.ndarray, real: np.ndarray, labels: np.ndarray, filmed: np.ndarray, front: Front
) -> tuple[np.ndarray, np.ndarray]:
    """A frame, uint8 [H,W,3], with its gaps filled in smoothly; and where they are, bool [h,w].

    Args:
        real: how far each pixel is from the footage, float32 [h,w].
        labels, filmed: its map, uint8 [h,w], and the one of the real frame.
    """
    areas = np.bincount(labels[~np.isin(labels, front)], minlength=1)
    own, is_real = labels == areas.argmax(), real > _REAL
    gap = own & ~is_real & (around(own & np.isin(filmed, front), TRACES * MARGIN * min(labels.shape)) > 0)
    if areas.max() <= _BACKGROUND * areas.sum() or not gap.any() or not (own & is_real).any():
        return picture, np.zeros_like(gap)
    colors = _membrane(resize_picture(picture, labels.shape).astype(np.float32), (own & is_real).astype(np.float32))
    filled = resize_picture(cv2.convertScaleAbs(colors), (picture.shape[0], picture.shape[1]))
    return blended(picture, filled, around(gap, _RIM) * own), gap


def _membrane(values: np.ndarray, known: np.ndarray) -> np.ndarray:
    """Values float32 [h,w,3], continued as smoothly as possible from the rim of what is `known`, float32 [h,w].

    Unlike `continued`, it does not look past that rim, so a dark frame encloses a dark area.
    """
    weight = cv2.merge([known] * 3)
    sums = values * weight
    if min(known.shape) <= _COARSEST:
        guess = np.full_like(values, sums.sum(axis=(0, 1)) / known.sum())
    else:
        size = (known.shape[1] + 1) // 2, (known.shape[0] + 1) // 2
        halved, share = (cv2.resize(each, size, interpolation=cv2.INTER_AREA) for each in (sums, known))
        guess = cv2.resize(_membrane(halved / share.clip(min=1e-6)[..., None], share), known.shape[::-1])
    free = 1 - weight
    for _ in range(_SWEEPS):
        guess = sums + free * cv2.blur(guess, (3, 3))
    return guess
