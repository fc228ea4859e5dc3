"""What a photo shows, patch by patch: linear heads on the features of DINOv2. `head.md` says what they learned from."""

import math
from pathlib import Path
from typing import NamedTuple

import numpy as np
import safetensors.numpy
import torch

from vidgen.animation.cinemagraph.grids import extent
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.weights import hub

CLASSES = (
    *("still", "sky", "lake", "sea", "river", "fall", "smoke", "lightning", "fire", "fountain", "plant", "cloth"),
    *("ground", "being", "thing", "lettering"),
)
"""Outputs of the head. "still" is walls, rock and trunks; a "being" is a person or an animal; a "thing" could be carried off."""
LEVEL_CLASSES = ("ground", "lake", "sea", "river")
"""These lie flat, and so they recede toward the horizon."""
RIGID_CLASSES = ("still", "ground", "being", "thing", "lettering")
PLANT_PARTS = ("other", "bloom", "leaf")
"""Outputs of a second head. A "leaf" is any green that is seen from near by; trees and lawns are "other"."""
VESSEL_PARTS = ("other", "wall", "opening")
"""Outputs of a third head, for cups, bowls and pots. The "wall" includes a handle, a lid and a saucer."""
DETAILS = ("other", "hair", "face", "lights", "stars", "fireworks", "aurora", "lava", "brushwork", "flakes")
"""Outputs of a fourth head. "lights" are lit lamps, windows and signs, "brushwork" is a sky of visible strokes, and "flakes" are
snow, petals or sparks in the air."""
CERTAIN = 0.8
LIKELY = 0.5
SUSPECTED = 0.25
"""Probabilities. A suspicion is enough to protect something."""
_NUM_PATCHES = 32
"""Along the extent of the photo."""
PATCH_EXTENTS = 1 / _NUM_PATCHES
_ROW_GAIN = 10
"""The row is larger than a feature, so that weight decay hardly restrains it."""
_MAX_ASPECT, _MAX_TILES = 3.5, 8
"""DINOv2 recognizes little in wider images; each tile takes about a second."""


class Recognition(NamedTuple):
    """What the patches of a photo show; all float32.

    Attributes:
        probabilities: of `CLASSES`, [h,w,K].
        near, bloom: the probabilities [h,w] of any part of a plant that is seen from near by, and of a bloom.
        features: DINOv2's, [h,w,384].
        salience: [h,w], their cosine with the class token. It is highest on what the photo is about.
        disparity: [h,w], which spans about 1 in a deep scene; its offset has no meaning.
        vessel: the probabilities of `VESSEL_PARTS`, [h,w,3].
        details: the probabilities of `DETAILS`, [h,w,10].
    """

    probabilities: np.ndarray
    near: np.ndarray
    bloom: np.ndarray
    features: np.ndarray
    salience: np.ndarray
    disparity: np.ndarray
    vessel: np.ndarray
    details: np.ndarray


def recognize(photo: np.ndarray) -> Recognition:
    """Look at a photo, uint8 [H,W,3].

    Raises:
        OfflineError: DINOv2 is not in the cache and cannot be downloaded.
    """
    patches, salience = encode(photo)
    probabilities, vessel, details = (classify(patches, name) for name in ("head", "vessels", "details"))
    _, bloom, leaf = classify(patches, "blooms").transpose(2, 0, 1)
    disparity = depth_inputs(patches) @ _layer("depth")["weight"]
    return Recognition(probabilities, bloom + leaf, bloom, patches, salience, disparity, vessel, details)


def _layer(name: str) -> dict[str, np.ndarray]:
    return safetensors.numpy.load(Path(__file__).with_name(f"{name}.safetensors").read_bytes())


def classify(patches: np.ndarray, name: str) -> np.ndarray:
    """The probabilities that one of the heads in this folder gives to features, [h,w,384] -> [h,w,K]."""
    layer = _layer(name)
    return torch.from_numpy(patches @ layer["weight"].T + layer["bias"]).softmax(2).numpy()


def depth_inputs(patches: np.ndarray) -> np.ndarray:
    """What the depth head reads, [h,w,C]: the features and the row, and their products, since only ground gets nearer downward."""
    rows = np.broadcast_to(np.linspace(-1, 1, len(patches), dtype=np.float32)[:, None, None], (*patches.shape[:2], 1))
    return np.dstack([patches, patches * rows, _ROW_GAIN * rows])


def probability_of(probabilities: np.ndarray, *names: str) -> np.ndarray:
    """That a patch shows any of these classes, [h,w]."""
    return probabilities[..., [CLASSES.index(name) for name in names]].sum(2)


def features(photo: np.ndarray, num_patches: int = _NUM_PATCHES) -> np.ndarray:
    """DINOv2's features of a photo, float32 [h,w,384]."""
    return encode(photo, num_patches)[0]


def encode(photo: np.ndarray, num_patches: int = _NUM_PATCHES) -> tuple[np.ndarray, np.ndarray]:
    """The features and the salience of a photo, with about `num_patches` squared for it, or for each tile of a panorama."""
    network = hub.load(hub.DINOV2)
    num_tiles = min(_MAX_TILES, math.ceil(photo.shape[1] / photo.shape[0] / _MAX_ASPECT))
    tiles = np.array_split(photo, num_tiles, axis=1)
    height, width = (network.patch * max(2, round(side * num_patches / extent(tiles[0].shape))) for side in tiles[0].shape[:2])
    with torch.inference_mode():
        found = [network.encode(to_tensor(resize_image(tile, (height, width)))[None]) for tile in tiles]
    salience = torch.cat([torch.cosine_similarity(token[..., None, None], patches)[0] for token, patches in found], 1)
    return torch.cat([patches[0] for _, patches in found], 2).permute(1, 2, 0).numpy(), salience.numpy()
