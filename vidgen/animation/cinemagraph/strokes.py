"""Find the flow along the brush strokes of a painted sky."""

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import extent, gradient, grid_size, line_tensor, smoothed
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.conditions import resize_image

_CELLS = 400
_STROKE_EXTENTS, _NOISE_LEVELS = 0.01, 1.0
"""Over this distance, strokes have one direction."""
_LINK_POWER = 9
"""Of the cosine between neighboring strokes. It is odd, and so keeps the sign."""
_PULL = 0.002
"""Of each cell's own wish, against the pull of 1 from a neighbor on the same stroke."""
_NUM_ROUNDS = 600
_SWIRL_EXTENTS = 0.12
"""Strokes that curve with a smaller radius would rather turn clockwise than follow the rough direction."""
_CLEAR_COHERENCE = 0.3
"""From this on, the flow follows only the strokes."""


def along_strokes(photo: np.ndarray, body: np.ndarray, rough: np.ndarray) -> np.ndarray:
    """Vectors [h,w,2] of a length up to 1 that follow the strokes in a region, bool [h,w], and else a rough direction [h,w,2].

    A stroke has two ways. Neighbors on one stroke agree on theirs, so a swirl turns as a whole, partly against the rough direction.
    """
    parts = resize_mask(line_tensor(_slopes(photo)), (body.shape[0], body.shape[1]))
    tangents, coherence = _lines(smoothed(parts * body[..., None], _STROKE_EXTENTS))
    coherence *= body
    share = (coherence / _CLEAR_COHERENCE).clip(max=1)[..., None]
    wish = (tangents * rough).sum(2, dtype=np.float32) + _SWIRL_EXTENTS * extent(body.shape) * _curvature(tangents)
    return share * tangents * _signs(tangents, coherence, coherence * wish)[..., None] + (1 - share) * rough


def _slopes(photo: np.ndarray) -> np.ndarray:
    return gradient(cv2.cvtColor(resize_image(photo, grid_size(photo.shape, _CELLS)), cv2.COLOR_RGB2GRAY).astype(np.float32))


def _lines(tensor: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """The tangents [h,w,2] of a smoothed `line_tensor`, and how well the lines around each cell agree with them, 0..1."""
    cosine, sine, energy = cv2.split(tensor)
    angle = np.arctan2(sine, cosine) / 2
    return np.dstack([np.cos(angle), np.sin(angle)]), np.hypot(cosine, sine) / (energy + _NOISE_LEVELS**2)


def _signs(tangents: np.ndarray, coherence: np.ndarray, wish: np.ndarray) -> np.ndarray:
    """1 or -1 for each tangent, [h,w]. Each cell passes its wish [h,w] on to its neighbors, as far as they lie on its stroke.

    Source: Jacobi's method for (L + pull) s = pull * wish, with the signed Laplacian L of those links.
    """
    inner = np.s_[1:-1, 1:-1]
    neighbors = np.s_[:-2, 1:-1], np.s_[2:, 1:-1], np.s_[1:-1, :-2], np.s_[1:-1, 2:]
    tangents, coherence, wish = np.pad(tangents, ((1, 1), (1, 1), (0, 0))), np.pad(coherence, 1), np.pad(wish, 1)
    links = [
        np.minimum(coherence[inner], coherence[side]) * (tangents[inner] * tangents[side]).sum(2) ** _LINK_POWER
        for side in neighbors
    ]
    total, own = np.abs(links).sum(0) + _PULL, _PULL * wish[inner]
    signs = np.zeros_like(wish)
    for _ in range(_NUM_ROUNDS):
        signs[inner] = sum((link * signs[side] for link, side in zip(links, neighbors, strict=True)), own) / total
    return np.where(signs[inner] < 0, -1, 1)


def _curvature(tangents: np.ndarray) -> np.ndarray:
    """Radians per cell by which strokes turn clockwise along their tangents, [h,w]; whichever way the neighbors point."""
    x, y = cv2.split(tangents)
    cosine, sine = x * x - y * y, 2 * x * y
    turn = (cosine[..., None] * gradient(sine) - sine[..., None] * gradient(cosine)) / 2
    return (turn * tangents).sum(2)
