"""Settles doubtful pixels by their color: they go to the class that has this color nearby.

The head sees a thumb on a cup as mostly cup, and the colors of a whole clip say little. Within a few pixels, they say a lot.

Source: Bai et al., "Video SnapCut: Robust Video Object Cutout Using Localized Classifiers", SIGGRAPH 2009, with a few sampled
neighbors in place of mixture models.
"""

import cv2
import numpy as np

from vidgen.media.imaging.conditions import resize_image

_NUM_NEIGHBORS, _REACH = 32, 1 / 16
"""They lie within this share of the shorter side."""
_ALIKE = 25.0
"""Distance between two colors, of 255, at which they are about to differ."""
_SURE, _LEAST, _POWER = 0.98, 0.02, 2
_UNIQUE = 0.5
"""If fewer neighbors than this have a color, it says nothing."""
_SPECK = 0.9
"""Pixels over which a color must hold, or specks would flicker."""
_GOLDEN_ANGLE = np.pi * (3 - np.sqrt(5))


def by_colors(shares: np.ndarray, pixels: np.ndarray) -> np.ndarray:
    """Class shares, float32 [C,h,w], weighed near their borders by the colors of a frame, uint8 [H,W,3]."""
    height, width = shares.shape[1:]
    reach = max(1, round(_REACH * min(height, width)))
    rows, columns = np.nonzero(cv2.blur(shares.max(axis=0), (reach // 2 | 1,) * 2) < _SURE)
    turns = np.arange(_NUM_NEIGHBORS)
    steps = reach * ((turns + 1) / _NUM_NEIGHBORS) ** 0.75 * np.exp(1j * _GOLDEN_ANGLE * turns)
    down, across = (np.rint(part).astype(np.int32) for part in (steps.imag, steps.real))
    near = (rows[:, None] + down).clip(0, height - 1) * width + (columns[:, None] + across).clip(0, width - 1)
    colors = resize_image(pixels, (height, width)).astype(np.float32)
    apart = colors.reshape(-1, 3).take(near, axis=0) - colors[rows, columns][:, None]
    likeness = np.exp(np.einsum("...c,...c", apart, apart) / np.float32(-2 * _ALIKE**2))
    theirs = np.ascontiguousarray(shares.reshape(len(shares), -1).T).take(near, axis=0)
    alike, usual = np.moveaxis(np.stack([likeness, np.full_like(likeness, 1 / _NUM_NEIGHBORS)], axis=1) @ theirs, 1, 0)
    alike = (alike + _UNIQUE * usual) / (likeness.sum(axis=1, keepdims=True) + _UNIQUE)
    favors = np.zeros_like(shares)
    favors[:, rows, columns] = np.log((alike + _LEAST) / (usual + _LEAST)).T
    smooth = np.stack([cv2.GaussianBlur(favor, (0, 0), _SPECK)[rows, columns] for favor in favors])
    weighed, result = (shares[:, rows, columns] + _LEAST * usual.T) * np.exp(_POWER * smooth), shares.copy()
    result[:, rows, columns] = weighed / weighed.sum(axis=0)
    return result
