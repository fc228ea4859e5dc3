"""Data for the included model `any`: clips of photos that move in front of each other, with rough label maps of their colors.

    python tools/building/collages.py data/collages SUBJECTS BACKGROUNDS

Both are folders of photos. Half of the clips have a still camera. A class is a color, and is named after it.
"""

import argparse
from pathlib import Path

import cv2
import numpy as np

from vidgen.media.images import is_image, read_image, write_png
from vidgen.media.labels import LabelTable
from vidgen.system import durable

WIDTH, HEIGHT, NUM_FRAMES, NUM_CLASSES = 256, 144, 10, 32


def clustered(colors: np.ndarray, count: int) -> tuple[np.ndarray, np.ndarray]:
    """The cluster of each color [N,3], and the centers."""
    _, found, centers = cv2.kmeans(
        colors.astype(np.float32), count, None, (cv2.TERM_CRITERIA_COUNT, 12, 0), 1, cv2.KMEANS_PP_CENTERS
    )
    return found[:, 0], centers


def layer(photo: np.ndarray, palette: np.ndarray, rng: np.random.Generator) -> tuple[np.ndarray, np.ndarray]:
    """A photo in a slightly different light, and its label map of a few large areas."""
    gray = photo.mean(2, keepdims=True)
    photo = ((gray + rng.uniform(0.4, 1) * (photo - gray)) * rng.uniform(0.9, 1.15, 3)).clip(0, 255).astype(np.uint8)
    areas, centers = clustered(cv2.medianBlur(photo, 11).reshape(-1, 3), int(rng.integers(3, 6)))
    classes = np.square(centers[:, None] - palette).sum(2).argmin(1)
    votes = [
        cv2.GaussianBlur((areas == area).reshape(photo.shape[:2]).astype(np.float32), (0, 0), 2) for area in range(len(centers))
    ]
    return photo, classes[np.argmax(votes, axis=0)].astype(np.uint8)


def clip(layers: list[tuple[np.ndarray, np.ndarray]], rng: np.random.Generator) -> tuple[np.ndarray, np.ndarray]:
    """Frames and label maps: the first layer fills the frame, and the others are cut out along their own areas."""
    frames, maps = np.zeros((NUM_FRAMES, HEIGHT, WIDTH, 3), np.uint8), np.zeros((NUM_FRAMES, HEIGHT, WIDTH), np.uint8)
    for index, (photo, labels) in enumerate(layers):
        middle = np.array(labels.shape[::-1]) / 2
        disk = cv2.circle(np.zeros_like(labels), middle.astype(int).tolist(), int(middle.min()) - 1, 1, -1)
        shape = (disk * (labels != np.bincount(labels[disk == 0]).argmax())).astype(np.float32)
        place = rng.uniform(0.1, 0.9, 2) * (WIDTH, HEIGHT)
        speed = rng.normal(0, (2, 1.2, 0.5, 0.006)) * (index > 0 or rng.random() < 0.5)
        for time in range(NUM_FRAMES):
            matrix = cv2.getRotationMatrix2D(middle.tolist(), time * speed[2], 1 + time * speed[3])
            matrix[:, 2] += place - middle + time * speed[:2]
            moved, ids = (
                cv2.warpAffine(values, matrix, (WIDTH, HEIGHT), flags=flags, borderMode=cv2.BORDER_REFLECT)
                for values, flags in ((photo, cv2.INTER_CUBIC), (labels, cv2.INTER_NEAREST))
            )
            share = cv2.warpAffine(shape, matrix, (WIDTH, HEIGHT)) if index else np.ones((HEIGHT, WIDTH), np.float32)
            frames[time], maps[time] = (
                cv2.blendLinear(moved, frames[time], share, 1 - share),
                np.where(share > 0.5, ids, maps[time]),
            )
    return frames, maps


def main() -> None:
    """Write the clips and their label table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name in ("out", "subjects", "backgrounds"):
        parser.add_argument(name, type=Path)
    parser.add_argument("--clips", type=int, default=300)
    options, rng = parser.parse_args(), np.random.default_rng(0)
    cv2.setRNGSeed(0)
    subjects, backgrounds = (
        [read_image(path) for path in sorted(folder.rglob("*")) if is_image(path)]
        for folder in (options.subjects, options.backgrounds)
    )
    colors = np.concatenate([cv2.resize(photo, (6, 6)).reshape(-1, 3) for photo in (*subjects, *backgrounds)])
    palette = clustered(colors, NUM_CLASSES)[1]
    for number in range(options.clips):
        behind = backgrounds if rng.random() < 0.6 else subjects
        photos = [kind[rng.integers(len(kind))] for kind in (behind, *[subjects] * rng.integers(1, 3))]
        for role, images in zip(("images", "labels"), clip([layer(photo, palette, rng) for photo in photos], rng), strict=True):
            for time, pixels in enumerate(images):
                write_png(options.out / role / f"{number:04d}" / f"{time:02d}.png", pixels)
    shown = tuple(map(tuple, palette.round().astype(int).tolist()))
    table = LabelTable(tuple(f"#{bytes(color).hex()}" for color in shown), shown, tuple(range(NUM_CLASSES)))
    durable.write_json(options.out / "table.json", table.to_dict())


if __name__ == "__main__":
    main()
