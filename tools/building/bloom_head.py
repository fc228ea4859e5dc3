"""Train the head with which `vidgen animate` tells blooms and near leaves from trees, lawns and everything else.

    python tools/building/bloom_head.py FLOWERS PHOTOS CACHE -o vidgen/animation/cinemagraph/blooms.safetensors

FLOWERS has a folder of close-ups for each species, and PHOTOS is the folder of fluid_head.py. The close-ups are model-labelled:
among the plants that the first head sees, a bloom is salient and not green, and leaves are green. CACHE keeps features.
"""

import argparse
import zlib
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import safetensors.torch
import torch
from torch.nn import functional as F

from vidgen.animation.cinemagraph import head
from vidgen.media import images
from vidgen.media.imaging.conditions import resize_image

OTHER, BLOOM, LEAF = (head.PLANT_PARTS.index(name) for name in ("other", "bloom", "leaf"))
UNKNOWN = -1
NUM_PER_SPECIES = 36
NUM_PATCHES = 14
SIDE = 160
"""Of the close-ups. Scenes are made as small, so that sharpness tells nothing."""
SCENES = ("land/", "Indoors/", "Outdoors/", "Sports/", "Animals/", "scene/", "Nature/tree", "Nature/forest", "Nature/pathway")
WEIGHT_DECAY = 0.1


def encoded(photo: np.ndarray, cache: Path) -> tuple[np.ndarray, np.ndarray]:
    """Features and salience."""
    path = cache / f"{zlib.crc32(photo.tobytes()):08x}.npz"
    if not path.exists():
        np.savez(path, *head.encode(photo, NUM_PATCHES))
    features, salience = np.load(path).values()
    return features, salience


def label_close_up(photo: np.ndarray, features: np.ndarray, salience: np.ndarray) -> np.ndarray:
    """The class of each patch, [h,w]."""
    plant = head.probability_of(head.classify(features, "head"), "plant")
    red, green, blue = resize_image(photo, salience.shape).astype(int).transpose(2, 0, 1)
    is_green = (green > red + 3) & (green > blue + 10)
    is_bright = np.maximum(red, blue) > 110
    is_salient = salience > np.percentile(salience, [5, 95]).mean()
    is_bloom = (plant > 0.5) & is_salient & is_bright & ~is_green
    is_leaf = (plant > 0.5) & (is_green | ~(is_salient | is_bright))
    return np.select([is_bloom, is_leaf, (plant < 0.15) & ~is_salient], [BLOOM, LEAF, OTHER], UNKNOWN)


def training_set(flowers: Path, photos: Path, cache: Path) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Features and labels of the close-ups, and of scenes that have no plant near the camera."""
    for species in sorted(flowers.iterdir()):
        for path in sorted(species.glob("*.jpg"))[:NUM_PER_SPECIES]:
            photo = images.read_image(path)
            features, salience = encoded(photo, cache)
            yield features, label_close_up(photo, features, salience)
    for line in Path(__file__).resolve().with_name("fluid_head.txt").read_text("utf-8").splitlines():
        if line.startswith(SCENES):
            photo = images.read_image(next(photos.rglob(line.split(" | ")[0])))
            features, salience = encoded(resize_image(photo, (SIDE, SIDE)), cache)
            yield features, np.full(salience.shape, OTHER)


def fit(features: torch.Tensor, labels: torch.Tensor, weight_decay: float = WEIGHT_DECAY) -> torch.nn.Linear:
    """Logistic regression on features [N,C]."""
    torch.manual_seed(0)
    layer = torch.nn.Linear(features.shape[1], int(labels.max()) + 1)
    optimizer = torch.optim.LBFGS(layer.parameters(), max_iter=60, line_search_fn="strong_wolfe")

    def loss() -> torch.Tensor:
        optimizer.zero_grad()
        value = F.cross_entropy(layer(features), labels, ignore_index=UNKNOWN) + weight_decay * layer.weight.square().sum()
        value.backward()
        return value.detach()

    optimizer.step(loss)
    return layer


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("flowers", "photos", "cache"):
        parser.add_argument(name, type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    options = parser.parse_args()
    options.cache.mkdir(parents=True, exist_ok=True)
    columns = zip(*training_set(options.flowers, options.photos, options.cache), strict=True)
    fitted = fit(*(torch.from_numpy(np.stack(column)).flatten(0, 2) for column in columns))
    safetensors.torch.save_file(fitted.state_dict(), options.out)
