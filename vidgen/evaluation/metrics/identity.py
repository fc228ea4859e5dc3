"""Whether a subject stays the same, in the features of DINOv2.

VBench's subject consistency (Huang et al., CVPR 2024) compares whole frames, which any pan changes. Here patches are compared: a
subject has changed where something is gone from the whole frame, and something new to the whole frame is in its place.
"""

from collections import deque
from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np
import torch
from torch.nn import functional as F

from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.networks.dinov2 import Dinov2Features

INTERVAL, NUM_INTERVALS = 1 / 3, 3
"""Seconds between the frames that are looked at, and how far back each is compared; real subjects turn around in more."""
NUM_PATCHES = 256
"""As in DINOv2's training."""
DISTANCE = 0.45
"""Cosine distance to the most similar patch, averaged over 3x3 patches; a new pose stays below."""


def patch_features(network: Dinov2Features, pixels: np.ndarray, grid: tuple[int, int]) -> np.ndarray:
    """Describe each of the (rows, columns) patches of an image, uint8 [H,W,3], by a vector of length 1: [rows * columns, C]."""
    return patch_layers(network, pixels, grid, [None])[0]


@torch.inference_mode()
def patch_layers(
    network: Dinov2Features, pixels: np.ndarray, grid: tuple[int, int], depths: Sequence[int | None]
) -> list[np.ndarray]:
    """Compute `patch_features` after each of several numbers of blocks; None stands for all."""
    small = cv2.resize(pixels, (grid[1] * network.patch, grid[0] * network.patch), interpolation=cv2.INTER_AREA)
    encoded = network.encode_after(to_tensor(small)[None], depths)
    return [F.normalize(patches[0].flatten(1).T, dim=1).contiguous().numpy() for _, patches in encoded]


@torch.inference_mode()
def class_token(network: Dinov2Features, frame: torch.Tensor) -> torch.Tensor:
    """Describe a whole frame, [1,3,H,W] in 0..1, at about `NUM_PATCHES` patches: [1,C]."""
    size = [network.patch * count for count in _grid_of(*frame.shape[-2:])]
    token: torch.Tensor = network(2 * F.interpolate(frame, size, mode="bilinear", antialias=True) - 1, class_token=True)
    return token


def _grid_of(height: int, width: int) -> list[int]:
    return [max(3, round(side * (NUM_PATCHES / (height * width)) ** 0.5)) for side in (height, width)]


class IdentityChange(NamedTuple):
    """A change within the last `num_frames`: its cosine distance, and where it is, [h,w]."""

    num_frames: int
    amount: float
    heat: np.ndarray


class IdentityTracker:
    """Compares frames of a video of `rate` frames per second with earlier ones of the same shot."""

    def __init__(self, network: Dinov2Features, rate: float) -> None:
        self._network, self._stride = network, max(1, round(INTERVAL * rate))
        self._past: deque[np.ndarray] = deque(maxlen=NUM_INTERVALS + 1)

    def step(self, pixels: np.ndarray, index: int) -> IdentityChange | None:
        """Take frame `index` of a shot, uint8 [H,W,3]."""
        if index % self._stride:
            return None
        if index == 0:
            self._past.clear()
        rows, columns = _grid_of(*pixels.shape[:2])
        self._past.append(patch_features(self._network, pixels, (rows, columns)))
        distances = 1 - self._past[0] @ self._past[-1].T
        replaced = np.minimum(distances.min(axis=0), distances.min(axis=1)).reshape(rows, columns)
        heat = cv2.blur(replaced, (3, 3), borderType=cv2.BORDER_CONSTANT)  # things come and go at the border
        if heat.max() < DISTANCE or np.percentile(replaced, 10) > DISTANCE:  # no background stays in a dissolve
            return None
        return IdentityChange((len(self._past) - 1) * self._stride, float(heat.max()), heat * (heat >= DISTANCE))
