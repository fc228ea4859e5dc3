"""Train the two heads with which `vidgen animate` finds what can move in a photo, and what must not.

    python tools/building/fluid_head.py PHOTOS CACHE -o vidgen/animation/cinemagraph

PHOTOS is a folder with the images that head.md in that folder names. They are labelled by the prompts in fluid_head.txt;
fluid_collages.py makes collages of them, and painterly.py paints them. CACHE keeps features, and the labels as images to look at.
"""

import argparse
import functools
import zlib
from collections.abc import Iterator, Sequence
from pathlib import Path

import cv2
import fluid_collages as drawn
import numpy as np
import painterly
import safetensors.torch
import torch
from torch.nn import functional as F

from vidgen.animation.cinemagraph.grids import grid_size
from vidgen.animation.cinemagraph.head import CLASSES, DETAILS, features
from vidgen.animation.cinemagraph.regions import resize_regions
from vidgen.media import images
from vidgen.media.imaging.conditions import resize_image
from vidgen.models.weights import hub, sam

RIGID = ("still", "ground", "thing", "lettering")
MEANINGS = {
    **{name: ((name,), ("other",)) for name in CLASSES},
    "being": (("being",), ("other", "hair", "face")),
    "lettering": (("lettering",), ("other", "lights")),
    "land": (("still", "ground"), ("other",)),
    "rigid": (RIGID, ("other",)),
    "solid": ((*RIGID, "plant"), ("other",)),
    "any": (CLASSES, DETAILS),
    "plain": (CLASSES, ("other",)),
    "night": (CLASSES, ("other", "lights", "stars")),
    "body": (("being",), ("other",)),
    "painted": (("sky",), ("other", "brushwork")),
    **{name: (("being",), (name,)) for name in ("hair", "face")},
    **{name: (("sky",), (name,)) for name in ("stars", "fireworks", "aurora", "brushwork")},
    "lights": ((*RIGID, "plant", "fire"), ("lights",)),
    "lava": (("still", "ground", "fire"), ("lava",)),
    "flakes": (CLASSES, ("flakes",)),
    "lamp": ((*RIGID, "plant"), ("lights",)),
}
"""For each label, the classes and the details that it allows."""
LABELS = tuple(MEANINGS)
RARE = [LABELS.index(name) for name in ("river", "fall", "smoke", "lightning", "fire")]
NUM_RARE_VIEWS = 3
THEMES = ("portrait", "people", "things", "candles", "fire", "fountain", "flag", "lamps") * 18 + ("smoke", "smoke", "eruption") * 8
THEMES += (
    ("fireworks", "aurora", "lava", "snow", "petals") * 12
    + ("sparks",) * 6
    + ("stars",) * 8
    + ("volcano",) * 12
    + ("candles",) * 20
)
"""Of each collage."""
LANDSCAPES = ("fireworks", "aurora", "lava", "stars", "volcano")
"""These themes need a sky."""
PAINTED_EVERY = 3
"""Of the photos, every third is also learned as a painting."""
PHOTO_PATCHES, VIEW_PATCHES = 22, 20
WEIGHT_DECAY, SCENE_NOISE = 0.1, 1.5
DETAIL_LOGITS = 1.0
"""In favor of all details: they are rarer here than in the pictures that people animate, and less clear there than in a collage."""

CUT_OUTS = {
    "people": "amon1 anjuli-1 anna-1 anna-2 calvrett cassy-sitting-1 chamak1 dan1 ed football-stand jay jodi1 lee-fan "
    "mako-laughing marissa-crouching marissa-sitting nathan nina1 paul1 referee1 ribbon-dancer sam thai-dancer thai-dancer2 "
    "girl1-standing boy3",
    "animals": "bird-flying buffalo1 cow1 elephant giraffe1-a insect2 cat1-a cat2",
    "things": "cheesy-puffs fire-hydrant fortune_cookie lamp lego umbrella airplane bike bus car-blue car-bug sail-boat "
    "tug-boat yacht",
}
"""Costumes of Scratch."""


def points(prompt: str) -> np.ndarray:
    """The points of a prompt as shares of width and height, [N,2]."""
    return np.array([word.split(",") for word in prompt.split() if "," in word], float) / 100


def label(photo: np.ndarray, prompts: list[str], rest: str = "still") -> np.ndarray:
    """The index in `LABELS` of each pixel, uint8 [H,W]; the first prompt that covers it decides."""
    labels = np.full(photo.shape[:2], LABELS.index(rest), np.uint8)
    embedded = functools.cache(lambda: hub.load(hub.SAM).embed(photo))
    for prompt in reversed(prompts):
        name, how, *_ = prompt.split()
        if how == "shape":
            cv2.fillPoly(labels, [(points(prompt) * photo.shape[1::-1]).astype(np.int32)], LABELS.index(name))
            continue
        if how == "area":
            (left, top), (right, bottom) = (points(prompt) * photo.shape[1::-1]).astype(int)
            labels[top:bottom, left:right] = LABELS.index(name)
            continue
        kinds = [sam.TOP_LEFT, sam.BOTTOM_RIGHT] if how == "box" else [sam.INSIDE] * len(points(prompt))
        proposals = hub.load(hub.SAM).outline(
            embedded(), [(x, y, kind) for (x, y), kind in zip(points(prompt), kinds, strict=True)]
        )
        best = max(proposals, key=lambda proposal: proposal.score)
        labels[cv2.resize(best.logits, photo.shape[1::-1]) > 0] = LABELS.index(name)
    return labels


def labelled(line: str, photos: Path, cache: Path) -> tuple[np.ndarray, np.ndarray]:
    """The photo on a line, and its labels."""
    name, *prompts = line.split(" | ")
    stem = cache / f"{Path(name).stem.replace('.', '-')}-{zlib.crc32(line.encode()):08x}"
    if not stem.with_suffix(".npz").exists():
        photo = images.read_image(next(photos.rglob(name)))
        if prompts and prompts[0].startswith("crop"):
            (left, top), (right, bottom) = (points(prompts.pop(0)) * photo.shape[1::-1]).astype(int)
            photo = photo[top:bottom, left:right]
        photo = resize_image(photo, grid_size(photo.shape, 560))
        rest = prompts.pop().split()[1] if prompts and prompts[-1].startswith("rest") else "land"
        labels = label(photo, prompts, rest)
        np.savez(stem, photo=photo, labels=labels)
        show(photo, labels, stem.with_suffix(".png"))
    with np.load(stem.with_suffix(".npz")) as stored:
        return stored["photo"], stored["labels"]


def show(photo: np.ndarray, labels: np.ndarray, path: Path) -> None:
    """Write the labels over the photo."""
    colors = np.random.default_rng(1).integers(0, 128, (len(LABELS), 3), np.uint8)
    images.write_png(path, resize_image(photo // 2 + colors[labels], grid_size(photo.shape, 200)))


def views(photo: np.ndarray, labels: np.ndarray) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Crops around rare classes, mirrored and with another aspect."""
    random = np.random.default_rng(0)
    rare = np.argwhere(np.isin(labels, RARE))
    for index in range(NUM_RARE_VIEWS if len(rare) else 0):
        size = (random.uniform(0.35, 0.9, 2) * labels.shape).astype(int)
        top, left = (random.choice(rare) - size // 2).clip(0, labels.shape - size)
        crop, crop_labels = (part[top : top + size[0], left : left + size[1]][:, :: (-1) ** index] for part in (photo, labels))
        yield resize_image(crop.copy(), (400, round(400 * random.uniform(0.5, 1.3)))), crop_labels


def painted(photo: np.ndarray, labels: np.ndarray, seed: int) -> tuple[np.ndarray, np.ndarray]:
    """The photo as an illustration, or in brush strokes if it has a wide sky; and its labels."""
    random = np.random.default_rng(seed)
    is_sky = labels == LABELS.index("sky")
    if is_sky.mean() < 0.25:
        return painterly.illustration(photo, random), labels
    return painterly.oil_painting(photo, is_sky, random), np.where(is_sky, np.uint8(LABELS.index("brushwork")), labels)


def collage(index: int, backgrounds: list[tuple[np.ndarray, np.ndarray]], photos: Path) -> tuple[np.ndarray, np.ndarray]:
    """A collage and its labels."""
    random = np.random.default_rng(index)
    theme = THEMES[index]
    if theme in LANDSCAPES:
        backgrounds = [(photo, labels) for photo, labels in backgrounds if 0.2 < (labels == LABELS.index("sky")).mean() < 0.7]
    photo, labels = backgrounds[random.integers(len(backgrounds))]
    side = min(labels.shape)
    left = random.integers(labels.shape[1] - side + 1)
    square = np.s_[:side, left : left + side]
    size = drawn.SIDE, drawn.SIDE
    scene = drawn.Collage(
        resize_image(photo[square], size).astype(np.float32), resize_regions(labels[square], size), LABELS, random
    )

    def paste(group: str, low: float, high: float) -> None:
        path = next(photos.rglob(f"Costumes/*/{random.choice(CUT_OUTS[group].split())}.gif"))
        pixels, opacity = images.read_with_opacity(path)
        rgba = np.dstack([pixels, np.full(pixels.shape[:2], 255, np.uint8) if opacity is None else opacity])
        drawn.cut_out(scene, rgba, "thing" if group == "things" else "being", random.uniform(low, high))

    if theme in ("portrait", "things", "candles", "lamps") and random.random() < 0.6:
        scene.defocus()
    if theme == "portrait":
        paste("people", 1.5, 4)
    elif theme == "people":
        for group in ("animals", "people", "people"):
            paste(group, 0.3, 0.9)
    elif theme == "things":
        paste("things", 0.4, 0.8)
    elif theme not in LANDSCAPES and random.random() < 0.4:
        paste(random.choice(list(CUT_OUTS)), 0.4, 1.2)
    if theme in ("candles", "fire", "lamps", "eruption", "lava", "sparks", "volcano"):
        scene.darken()
    if theme in ("fireworks", "aurora", "stars"):
        scene.nightfall()
    drawings = {
        "candles": [drawn.lamp, *[drawn.candle] * random.integers(1, 4)],
        "lamps": [drawn.lamp] * 3,
        "fire": [drawn.fire],
        "fountain": [drawn.fountain],
        "flag": [drawn.flag],
        "smoke": [drawn.smoke],
        "eruption": [drawn.smoke, drawn.eruption],
        "fireworks": [drawn.burst] * (1 + index % 4),
        "aurora": [drawn.aurora],
        "stars": [drawn.stars],
        "lava": [drawn.lava],
        "volcano": [drawn.volcano],
        "snow": [drawn.snow],
        "petals": [drawn.petals],
        "sparks": [drawn.fire, drawn.sparks],
    }
    for draw in drawings.get(theme, []):
        draw(scene)
    if random.random() < 0.3:
        drawn.lettering(scene)
    if theme not in ("candles", "fire", "eruption", "aurora", "lava", "sparks", "volcano") and random.random() < 0.15:
        scene.pixels[:] = scene.pixels.mean(2, keepdims=True)
    pixels = (scene.pixels + random.normal(0, 2, scene.pixels.shape)).clip(0, 255).astype(np.uint8)
    return (pixels[:, ::-1].copy(), scene.labels[:, ::-1]) if random.random() < 0.5 else (pixels, scene.labels)


def examples(photo: np.ndarray, labels: np.ndarray, num_patches: int, cache: Path) -> torch.Tensor:
    """For each patch of an image: its features, then the share of each label in it."""
    path = cache / f"{zlib.crc32(photo.tobytes()):08x}-{num_patches}.npy"
    if not path.exists():
        np.save(path, features(photo, min(num_patches, max(photo.shape) // 10)))
    found = torch.from_numpy(np.load(path))
    one_hot = F.one_hot(torch.from_numpy(resize_regions(labels, (4 * found.shape[0], 4 * found.shape[1]))).long(), len(LABELS))
    shares = F.avg_pool2d(one_hot.permute(2, 0, 1).float(), 4).permute(1, 2, 0)
    return torch.cat([found, shares], 2).flatten(0, 1)


def fit(photos: list[torch.Tensor], classes: Sequence[str], allowed: list[Sequence[str]]) -> torch.nn.Linear:
    """Logistic regression in which rare classes count more. The loss of a label is -log of the sum over the classes it allows.

    Each patch also encodes its whole scene. Noise along the differences between scenes keeps the head from relying on that.
    """
    torch.manual_seed(0)
    choices = [choice for choice in dict.fromkeys(allowed) if len(choice) < len(classes)]  # the others teach nothing
    merging = torch.tensor([[choice == own for choice in choices] for own in allowed]).float()
    photos = [torch.cat([photo[:, : -len(LABELS)], photo[:, -len(LABELS) :] @ merging], 1) for photo in photos]
    photos = [kept for photo in photos if len(kept := photo[photo[:, -len(choices) :].sum(1) > 0.5])]
    inputs, shares = torch.cat(photos).tensor_split([-len(choices)], 1)
    residuals = inputs - shares @ (shares.T @ inputs / shares.sum(0)[:, None].clamp(min=1))
    scenes = torch.stack([part.mean(0) for part in residuals.split([len(photo) for photo in photos])])
    inputs = inputs + SCENE_NOISE * torch.randn(len(inputs), len(scenes)) @ scenes / len(scenes) ** 0.5
    frequency = shares.mean(0)
    if classes == CLASSES:
        rigid = [index for index, choice in enumerate(choices) if {"still", "ground"} & set(choice)]
        frequency[rigid] = frequency[rigid].sum()  # they are one class, told in different ways
        frequency[choices.index(("sea",))] = frequency[choices.index(("sky",))]  # or it spreads over wet rock and the horizon
    weight = frequency.clamp(min=1e-4) ** -0.5
    members = torch.tensor([[name in choice for choice in choices] for name in classes]).float()
    targets = shares * weight / len(shares)
    head = torch.nn.Linear(inputs.shape[1], len(classes))
    optimizer = torch.optim.LBFGS(head.parameters(), max_iter=60, line_search_fn="strong_wolfe")

    def loss() -> torch.Tensor:
        optimizer.zero_grad()
        of_labels = head(inputs).softmax(1) @ members
        value = -(targets * (of_labels + 1e-9).log()).sum() + WEIGHT_DECAY * head.weight.square().sum()
        value.backward()
        return value.detach()

    optimizer.step(loss)
    if classes == DETAILS:
        head.bias.data[DETAILS.index("other")] -= DETAIL_LOGITS
    return head


def training_set(photos: Path, cache: Path) -> Iterator[torch.Tensor]:
    """The `examples` of all photos, of their views and paintings, and of the collages."""
    lines = [
        line for line in Path(__file__).resolve().with_suffix(".txt").read_text("utf-8").splitlines() if not line.startswith("#")
    ]
    backgrounds = []
    for index, line in enumerate(lines):
        photo, labels = labelled(line, photos, cache)
        yield examples(photo, labels, PHOTO_PATCHES, cache)
        yield from (examples(*view, VIEW_PATCHES, cache) for view in views(photo, labels))
        if index % PAINTED_EVERY == 0:
            yield examples(*painted(photo, labels, index), VIEW_PATCHES, cache)
        if line.startswith(("Indoors", "Outdoors", "Nature", "Sports", "suburb", "land/city", "land/water")):
            backgrounds.append((photo, labels))
    for index in range(len(THEMES)):
        photo, labels = collage(index, backgrounds, photos)
        images.write_png(cache / f"collage-{index:03}.png", photo)
        yield examples(photo, labels, VIEW_PATCHES, cache)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("photos", type=Path)
    parser.add_argument("cache", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    options = parser.parse_args()
    options.cache.mkdir(parents=True, exist_ok=True)
    everything = list(training_set(options.photos, options.cache))
    for part, (name, outputs) in enumerate({"head": CLASSES, "details": DETAILS}.items()):
        layer = fit(everything, outputs, [meaning[part] for meaning in MEANINGS.values()])
        safetensors.torch.save_file(layer.state_dict(), options.out / f"{name}.safetensors")
