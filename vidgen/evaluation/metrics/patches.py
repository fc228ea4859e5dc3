"""What is kept of the few frames of each second that DINOv2 sees."""

from collections.abc import Callable, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.media.imaging.masks import blurred

DEPTHS = (3, 6, None)
"""The blocks of DINOv2 after which the features describe texture, parts of things, and things."""
STRUCTURE_LIGHTNESS = 2.0
"""Contrast in CIELAB's L at which a patch counts half."""
SAME_SCENE_DISTANCE, OTHER_SCENE_DISTANCE = 0.35, 0.5
"""Of the last features of successive frames. Below the first, a cut is only a jump within the shot; above the second, there is
a cut even if fast motion hides it."""
_FINE_SIGMA, _COARSE_SIGMA = 1, 4
_TINY = 1e-3

PatchFeatures = Callable[[np.ndarray, tuple[int, int]], np.ndarray]
"""An image, uint8 [H,W,3], and the (rows, columns) of its patches -> features of length 1, [rows * columns, C]."""
PatchLayers = Callable[[np.ndarray, tuple[int, int], Sequence[int | None]], list[np.ndarray]]
"""The same after each of several numbers of blocks, where None stands for all."""


class Patches(NamedTuple):
    """The patches of one or more frames.

    Attributes:
        early, middle, last: [N,C], DINOv2's features of length 1, at the `DEPTHS`.
        colors: [N,3], CIELAB.
        detail: [N], RMS of the finest lightness.
        weights: [N], from 0 for a flat or covered patch, whose features say little, to 1.
    """

    early: np.ndarray
    middle: np.ndarray
    last: np.ndarray
    colors: np.ndarray
    detail: np.ndarray
    weights: np.ndarray

    @staticmethod
    def of(pixels: np.ndarray, features: Sequence[np.ndarray], uncovered: np.ndarray) -> Patches:
        """Describe a frame as DINOv2 saw it; `uncovered` [rows,columns] is the share of each patch that no overlay hides."""
        grid = uncovered.shape[::-1]
        lab = cv2.cvtColor(pixels.astype(np.float32) / 255, cv2.COLOR_RGB2Lab)
        lightness = np.ascontiguousarray(lab[..., 0])
        soft = blurred(lightness, _FINE_SIGMA)
        bands = lightness - soft, soft - blurred(lightness, _COARSE_SIGMA)
        fine, coarse = (np.sqrt(cv2.resize(band**2, grid, interpolation=cv2.INTER_AREA)).ravel() for band in bands)
        weights = uncovered.ravel() * (fine + coarse) / (fine + coarse + STRUCTURE_LIGHTNESS)
        early, middle, last = features
        colors = cv2.resize(lab, grid, interpolation=cv2.INTER_AREA).reshape(-1, 3)
        return Patches(early, middle, last, colors, fine, weights + _TINY)

    @staticmethod
    def joined(frames: Sequence[Patches]) -> Patches:
        """Put the patches of several frames together."""
        return Patches(*map(np.concatenate, zip(*frames, strict=True)))


class Key(NamedTuple):
    """One of those frames: its number, its time and its patches."""

    frame: int
    seconds: float
    patches: Patches


def scene_distance(before: Patches, after: Patches) -> float:
    """Average the cosine distance of the things in one frame to the most similar ones in another."""
    return float(np.average(1 - (before.last @ after.last.T).max(axis=1), weights=before.weights))
