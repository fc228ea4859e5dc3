"""Train the heads with which `vidgen animate` estimates depth, and finds cups, bowls and pots.

    python tools/building/depth_head.py FLOWERS PHOTOS CACHE -o vidgen/animation/cinemagraph

FLOWERS is the folder of bloom_head.py, and PHOTOS has the images that head.md names. The heads learn from the model-labelled layers
in depth_head.txt, from collages on those photos, from close-ups of flowers, and from the still lifes that still_lifes.py renders.
CACHE keeps the features, and the labels as images to look at. The script prints how well held-out photos are predicted.
"""

import argparse
import functools
import zlib
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

import bloom_head
import cv2
import numpy as np
import safetensors.numpy
import safetensors.torch
import still_lifes
import torch
from fluid_head import CUT_OUTS, points

from vidgen.animation.cinemagraph import head
from vidgen.animation.cinemagraph.grids import grid_size
from vidgen.animation.images import resize_mask
from vidgen.media import images
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.masks import blurred, depth_inside
from vidgen.models.weights import hub, sam

NUM_PATCHES, PHOTO_SIDE = 20, 400
NUM_COLLAGES, NUM_STILL_LIFES, NUM_PER_SPECIES = 90, 90, 5
NUM_SUBJECT_VIEWS = 3
"""Photos of people and animals are rare, so they are also shown cropped and mirrored."""
SUBJECTS = ("animals/", "scene/")
SCENERY = ("Indoors/", "Outdoors/", "Nature/", "Sports/")
RELIEF = 0.1
"""The middle of a thing is this much nearer than its outline."""
RIDGE = 0.3
NUM_PER_PART, VESSEL_DECAY = 10_000, 0.05
NUM_FOLDS = 5


class Scene(NamedTuple):
    """An image, its disparity in 0..1, and, if it has a vessel, the class of each pixel in `head.VESSEL_PARTS`."""

    pixels: np.ndarray
    disparity: np.ndarray
    parts: np.ndarray | None = None


class Example(NamedTuple):
    """The features [h,w,384], the disparity [h,w] and the vessel parts [h,w] of an image's patches."""

    features: np.ndarray
    disparity: np.ndarray
    parts: np.ndarray


def background_of(rows: str, size: tuple[int, ...]) -> np.ndarray:
    """Interpolate a list of ROW:DIGITS."""
    percents, lines = zip(*(row.split(":") for row in rows.split()), strict=True)
    across = [np.interp(np.linspace(0, 1, size[1]), np.linspace(0, 1, len(line)), [int(digit) for digit in line]) for line in lines]
    heights = np.linspace(0, 100, size[0])
    return np.column_stack([np.interp(heights, np.array(percents, float), column) for column in np.transpose(across)]) / 9


def inflated(mask: np.ndarray) -> np.ndarray:
    """Return the relief of a round thing with this outline."""
    inside = depth_inside(mask)
    return RELIEF * (np.sqrt(inside / max(inside.max(), 1)) - 0.5)


def labelled(line: str, photos: Path) -> Scene:
    """Draw the layers of one line of depth_head.txt."""
    name, rows, *things = line.split(" | ")
    photo = images.read_image(next(photos.rglob(name)))
    photo = resize_image(photo, grid_size(photo.shape, PHOTO_SIDE))
    size = photo.shape[0], photo.shape[1]
    sky = head.probability_of(head.classify(head.features(photo, NUM_PATCHES), "head"), "sky")
    disparity = background_of(rows, size) * (resize_mask(sky, size) < head.CERTAIN)
    embedded = hub.load(hub.SAM).embed(photo) if things else None
    for thing in things:
        digits, how, *_ = thing.split()
        kinds = [sam.TOP_LEFT, sam.BOTTOM_RIGHT] if how == "box" else [sam.INSIDE] * len(points(thing))
        proposals = hub.load(hub.SAM).outline(embedded, [(x, y, kind) for (x, y), kind in zip(points(thing), kinds, strict=True)])
        mask = cv2.resize(max(proposals, key=lambda proposal: proposal.score).logits, size[::-1]) > 0
        covered = np.flatnonzero(mask.any(1))
        of_rows = np.interp(np.arange(size[0]), covered[[0, -1]], (int(digits[0]) / 9, int(digits[-1]) / 9))
        disparity = np.where(mask, of_rows[:, None] + inflated(mask), disparity)
    return Scene(photo, disparity)


def cropped(scene: Scene, random: np.random.Generator, least_share: float) -> Scene:
    """Return a random part of a scene, which may be mirrored."""
    size = (random.uniform(least_share, 1) * np.array(scene.disparity.shape)).astype(int)
    top, left = random.integers(scene.disparity.shape - size + 1)
    step = random.choice([-1, 1])
    pixels, disparity = (part[top : top + size[0], left : left + size[1]][:, ::step].copy() for part in scene[:2])
    return Scene(pixels, disparity)


def collage(background: Scene, photos: Path, random: np.random.Generator) -> Scene:
    """Stand a cut-out on the ground of a scene, or show it as a portrait before that scene."""
    pixels, disparity, _ = cropped(background, random, 0.7)
    group = random.choice(["people", "animals", "things"])
    colors, opacity = images.read_with_opacity(next(photos.rglob(f"Costumes/*/{random.choice(CUT_OUTS[group].split())}.gif")))
    opacity = np.full(colors.shape[:2], 255, np.uint8) if opacity is None else cv2.erode(opacity, np.ones((2, 2), np.uint8))
    height, width = disparity.shape
    is_portrait = group != "things" and random.random() < 0.5
    size = random.uniform(1.2, 3 if group == "people" else 1.6) if is_portrait else random.uniform(0.6, 1)
    scale = size * min(0.85 * height / len(colors), width / colors.shape[1])
    x, foot = random.uniform(0.3, 0.7) * width, random.uniform(0.85, 0.97) * height
    top = random.uniform(0, 0.15) * height if is_portrait else foot - scale * len(colors)
    matrix = np.array([[scale, 0, x - scale * colors.shape[1] / 2], [0, scale, top]])
    placed = cv2.warpAffine(np.dstack([colors, opacity]), matrix, (width, height))
    mask = placed[..., 3] > 127

    if is_portrait:
        pixels, disparity, own = blurred(pixels, random.uniform(0.5, 6)), 0.4 * disparity, 0.9
    else:
        own = disparity[int(foot), int(x)]
    pixels = pixels + placed[..., 3:] / 255 * (placed[..., :3] - pixels.astype(np.float32))
    return Scene(pixels.astype(np.uint8), np.where(mask, own + inflated(mask), disparity))


def close_up(path: Path) -> Scene:
    """Put the blooms of a close-up before all else."""
    photo = images.read_image(path)
    bloom = head.classify(head.features(photo, bloom_head.NUM_PATCHES), "blooms")[..., bloom_head.BLOOM]
    return Scene(photo, resize_mask(np.interp(bloom, (0.3, 0.7), (0.2, 0.9)).astype(np.float32), photo.shape[:2]))


def still_life(scenery: Sequence[Scene], flowers: Sequence[Path], random: np.random.Generator) -> Scene:
    """Render a vessel on a table that is covered with the ground of some photo."""
    ground, backdrop = (scenery[index].pixels for index in random.integers(len(scenery), size=2))
    table = blurred(ground[-len(ground) // 4 :], random.uniform(0.5, 4)) * random.uniform((0.9, 0.7, 0.5), 1.4).astype(np.float32)
    return Scene(*still_lifes.still_life(random, table, backdrop, images.read_image(flowers[random.integers(len(flowers))])))


def cached(cache: Path, key: str, make: Callable[[], Scene]) -> tuple[Scene, Example]:
    """Make a scene and its example, unless they are in the cache."""
    path = cache / f"{key.split()[0].replace('/', '-')}-{zlib.crc32(key.encode()):08x}.npz"
    if not path.exists():
        pixels, disparity, parts = make()
        features = head.features(pixels, min(NUM_PATCHES, max(pixels.shape) // 11))
        parts = np.zeros(disparity.shape) if parts is None else parts
        np.savez(path, pixels, disparity.astype(np.float32), features, parts.astype(np.uint8))
        gray = np.dstack([255 * disparity.clip(0, 1)] * 3).astype(np.uint8)
        images.write_png(path.with_suffix(".png"), np.hstack([pixels, gray]))
    pixels, disparity, features, parts = np.load(path).values()
    patches = features.shape[:2]
    return Scene(pixels, disparity), Example(features, resize_mask(disparity, patches), resize_labels(parts, patches))


def training_set(flowers: Path, photos: Path, cache: Path) -> Iterator[tuple[str, Example]]:
    """Yield each example with the name of the photo that it comes from, or with "" if it is a collage or a render."""
    lines = Path(__file__).resolve().with_suffix(".txt").read_text("utf-8").splitlines()
    scenery = []
    for line in (line for line in lines if not line.startswith("#")):
        scene, example = cached(cache, line, functools.partial(labelled, line, photos))
        yield line, example
        for view in range(NUM_SUBJECT_VIEWS if line.startswith(SUBJECTS) else 0):
            random = np.random.default_rng([view, zlib.crc32(line.encode())])
            yield line, cached(cache, f"view {view} {line}", functools.partial(cropped, scene, random, 0.5))[1]
        if line.startswith(SCENERY):
            scenery.append(scene)
    close_ups = [path for species in sorted(flowers.iterdir()) for path in sorted(species.glob("*.jpg"))[:NUM_PER_SPECIES]]
    for path in close_ups:
        yield "", cached(cache, f"{path.parent.name}/{path.stem}", functools.partial(close_up, path))[1]
    for index in range(NUM_COLLAGES):
        make = functools.partial(collage, scenery[index % len(scenery)], photos, np.random.default_rng(index))
        yield "", cached(cache, f"collage {index}", make)[1]
    for index in range(NUM_STILL_LIFES):
        make = functools.partial(still_life, scenery, close_ups, np.random.default_rng(index))
        yield "", cached(cache, f"still-life {index}", make)[1]


def moments(example: Example) -> np.ndarray:
    """Return the covariances of an example's inputs and its disparity. Relative depth has no offset, so means are left out."""
    columns = np.dstack([head.depth_inputs(example.features), example.disparity])
    return np.cov(columns.reshape(-1, columns.shape[2]), rowvar=False, dtype=np.float32)


def fit_depth(covariances: np.ndarray) -> np.ndarray:
    """Return the weights of a ridge regression, given the mean `moments`."""
    return np.linalg.solve(covariances[:-1, :-1] + RIDGE * np.eye(len(covariances) - 1), covariances[:-1, -1]).astype(np.float32)


def fit_vessels(examples: Sequence[Example]) -> torch.nn.Linear:
    """Fit a logistic regression to as many patches of each class. Openings are rare, and would otherwise be missed."""
    features = np.concatenate([example.features.reshape(example.parts.size, -1) for example in examples])
    parts = np.concatenate([example.parts.ravel() for example in examples])
    random = np.random.default_rng(0)
    chosen = np.concatenate([random.choice(np.flatnonzero(parts == part), NUM_PER_PART) for part in np.unique(parts)])
    return bloom_head.fit(torch.from_numpy(features[chosen]), torch.from_numpy(parts[chosen]).long(), VESSEL_DECAY)


def held_out_correlation(names: Sequence[str], examples: Sequence[Example]) -> float:
    """Cross-validate on the photos whose labels are not flat. Collages still show the backgrounds of held-out photos."""
    folds = np.array([zlib.crc32(name.encode()) % NUM_FOLDS if name else NUM_FOLDS for name in names])
    sums = [sum(moments(examples[index]) for index in np.flatnonzero(folds == fold)) for fold in range(NUM_FOLDS + 1)]
    correlations = []
    for fold in range(NUM_FOLDS):
        weights = fit_depth((sum(sums) - sums[fold]) / (folds != fold).sum())
        for features, disparity, _ in (examples[index] for index in np.flatnonzero(folds == fold)):
            if np.ptp(disparity) > RELIEF:
                correlations.append(np.corrcoef((head.depth_inputs(features) @ weights).ravel(), disparity.ravel())[0, 1])
    return float(np.mean(correlations))


def main() -> None:
    """Write depth.safetensors and vessels.safetensors."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name in ("flowers", "photos", "cache"):
        parser.add_argument(name, type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True, help="a folder")
    options = parser.parse_args()
    options.cache.mkdir(parents=True, exist_ok=True)
    names, examples = zip(*training_set(options.flowers, options.photos, options.cache), strict=True)

    print(f"{len(examples)} images; correlation on held-out photos: {held_out_correlation(names, examples):.2f}")
    weights = fit_depth(sum(map(moments, examples)) / len(examples))
    safetensors.numpy.save_file({"weight": weights}, options.out / "depth.safetensors")
    safetensors.torch.save_file(fit_vessels(examples).state_dict(), options.out / "vessels.safetensors")


if __name__ == "__main__":
    main()
