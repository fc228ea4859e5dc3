"""What a photo shows, patch by patch: a linear head on the features of DINOv2. `head.md` says what it learned from."""

from __future__ import annotations

import math
from pathlib import Path

import numpy as np
import safetensors.numpy
import torch

from vidgen.imaging.conditions import resize_image
from vidgen.imaging.pixels import to_tensor
from vidgen.single_image.cinemagraph.grids import extent
from vidgen.weights import hub

CLASSES = (
    *("still", "sky", "lake", "sea", "river", "fall", "smoke", "lightning", "fire", "fountain", "plant", "cloth"),
    *("ground", "being", "thing", "lettering"),
)
"""Outputs of the head. "still" is walls, rock and trunks; a "being" is a person or an animal; a "thing" could be carried off."""
_NUM_PATCHES = 32
"""Along the extent of the photo."""
PATCH_EXTENTS = 1 / _NUM_PATCHES
_MAX_ASPECT, _MAX_TILES = 3.5, 8
"""DINOv2 recognizes little in wider images; each tile takes about a second."""


def recognize(photo: np.ndarray) -> np.ndarray:
    """The probabilities of `CLASSES` on a coarse grid over a photo, uint8 [H,W,3] -> float32 [h,w,K].

    Raises:
        OfflineError: DINOv2 is not in the cache and cannot be downloaded.
    """
    head = safetensors.numpy.load(Path(__file__).with_name("head.safetensors").read_bytes())
    return torch.from_numpy(features(photo) @ head["weight"].T + head["bias"]).softmax(2).numpy()


def probability_of(probabilities: np.ndarray, *names: str) -> np.ndarray:
    """That a patch shows any of these classes, [h,w]."""
    return probabilities[..., [CLASSES.index(name) for name in names]].sum(2)


def features(photo: np.ndarray, num_patches: int = _NUM_PATCHES) -> np.ndarray:
    """DINOv2's features of a photo, float32 [h,w,384], with about `num_patches` squared for it, or for each tile of a panorama."""
    network = hub.load(hub.DINOV2)
    num_tiles = min(_MAX_TILES, math.ceil(photo.shape[1] / photo.shape[0] / _MAX_ASPECT))
    tiles = np.array_split(photo, num_tiles, axis=1)
    height, width = (network.patch * max(2, round(side * num_patches / extent(tiles[0].shape))) for side in tiles[0].shape[:2])
    with torch.inference_mode():
        found = [network(to_tensor(resize_image(tile, (height, width)))[None])[0] for tile in tiles]
    return torch.cat(found, 2).permute(1, 2, 0).numpy()
