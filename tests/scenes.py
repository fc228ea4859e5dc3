"""A synthetic clip whose background is known: a pan along a wall and a road, and a car with a shadow."""

import cv2
import numpy as np

from vidgen.models.scene.edits import Maps
from vidgen.models.scene.store import Scene

SIZE = (72, 128)


def texture(size, color, seed):
    noise = cv2.GaussianBlur(np.random.default_rng(seed).normal(size=size), (0, 0), 1.5)
    return (color + 14 * noise[..., None] / noise.std()).clip(0, 255).astype(np.uint8)


WORLD = np.vstack([texture((36, 400), (120, 160, 200), 0), texture((36, 400), (150, 150, 140), 1)])
CAR = texture((20, 20), (200, 50, 40), 2)


def clip(count=12, pan=2, speed=3, shadow=1.0):
    """Frames, label maps and empty frames. The car has the rows 30..49, and begins at column 20 + speed * index."""
    empty = np.stack([WORLD[:, pan * index : pan * index + SIZE[1]] for index in range(count)])
    frames, labels = empty.copy(), np.zeros((count, *SIZE), np.uint8)
    for index in range(count):
        columns = slice(20 + speed * index, 40 + speed * index)
        frames[index, 50:58, columns] = shadow * frames[index, 50:58, columns]
        frames[index, 30:50, columns], labels[index, 30:50, columns] = CAR, 1
    return frames, labels, empty


def scene_of(labels, frames=None):
    return Scene(
        len(labels), labels[0].shape, lambda index: Maps(labels[index]), None if frames is None else lambda: frames.__getitem__
    )


def error(first, second):
    return np.abs(first.astype(float) - second).mean()
