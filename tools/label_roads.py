"""Label the footage that the included model `street` learns from.

    python tools/label_roads.py ROADS CAMVID -o data/roads

ROADS has suburb/*.jpg, country/*.mp4 and highway.mp4; CAMVID has train/ and trainannot/. A small head on DINOv2 learns CamVid's
classes, and from a few boxes what CamVid lacks. SAM 2.1 then outlines the larger cars. The result has train/ and held_out/.
"""

from __future__ import annotations

import argparse
import json
from collections.abc import Iterator
from pathlib import Path

import cv2
import numpy as np
import torch
from kornia.filters import guided_blur
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.imaging.conditions import resize_image, resize_labels
from vidgen.media import images, labels
from vidgen.media.frames import open_source
from vidgen.streets.library import components
from vidgen.streets.textures import local_mean
from vidgen.weights import hub, sam

CAMVID = labels.named("camvid")
TABLE = labels.LabelTable((*CAMVID.names, "terrain"), (*CAMVID.colors, (152, 251, 152)), tuple(range(13)))
SKY, BUILDING, _, ROAD, _, TREE, _, _, CAR, PEDESTRIAN, CYCLIST, VOID, _ = range(13)
HELD_OUT, SIZE, ROWS, CELLS = "0050", (540, 960), 26, 4
WAITING = {f"suburb_{number:04}" for number in (*range(1, 23), *range(63, 91))}
"""The car waits at red lights. Most facades would be a building site, and most trees would have signals in them."""
LARGE_CAR = 2000
"""Pixels."""
BOXES = {
    "suburb_0013": [("building", 47, 0, 84, 36), ("sky", 2, 0, 33, 18), ("road", 0, 60, 100, 100)],
    "suburb_0025": [
        ("building", 70, 27, 100, 48),
        ("pavement", 82, 58, 100, 66),
        ("pavement", 93, 66, 100, 76),
        ("sky", 40, 0, 62, 16),
    ],
    "suburb_0027": [("building", 88, 8, 100, 52), ("pavement", 86, 62, 100, 70), ("sky", 38, 0, 58, 14), ("road", 0, 62, 70, 100)],
    "suburb_0033": [("pavement", 74, 62, 86, 74), ("pavement", 85, 76, 100, 92), ("sky", 0, 0, 46, 17), ("road", 0, 65, 66, 100)],
    "suburb_0041": [("building", 76, 28, 98, 48), ("pavement", 84, 56, 100, 66), ("tree", 0, 10, 30, 38)],
    "suburb_0045": [("pavement", 93, 62, 100, 78), ("sky", 0, 0, 27, 13), ("tree", 74, 10, 100, 42)],
    "suburb_0052": [("building", 72, 3, 95, 40), ("sky", 28, 0, 50, 12), ("pavement", 82, 50, 93, 58)],
    "highway_0000": [("sky", 50, 0, 100, 24), ("fence", 0, 68, 20, 74), ("terrain", 92, 52, 100, 56)],
    "suburb_0097": [
        ("terrain", 66, 50, 79, 57),
        ("terrain", 84, 58, 100, 72),
        ("terrain", 92, 70, 100, 80),
        ("tree", 55, 0, 78, 35),
    ],
    "suburb_0113": [("terrain", 72, 44, 86, 51), ("terrain", 90, 50, 100, 59), ("road", 0, 60, 75, 100), ("tree", 60, 0, 85, 35)],
    "suburb_0061": [("tree", 0, 10, 30, 40), ("road", 0, 60, 70, 100), ("tree", 76, 54, 84, 63)],
    "1660_0000": [("terrain", 72, 64, 100, 76), ("terrain", 86, 75, 100, 86), ("tree", 55, 5, 88, 35), ("road", 10, 75, 60, 100)],
    "5040_0000": [("tree", 0, 0, 28, 52), ("tree", 42, 0, 64, 40), ("terrain", 72, 73, 94, 80), ("road", 15, 80, 65, 100)],
    "1320_0000": [("tree", 0, 0, 29, 46), ("tree", 56, 0, 100, 55), ("terrain", 0, 63, 25, 73), ("road", 0, 82, 85, 100)],
}
"""Model-labelled: a class, and left, top, right and bottom in percent."""


def frames_of(roads: Path) -> Iterator[tuple[str, np.ndarray]]:
    """The frames to label by name, in 16:9."""
    for path in sorted(roads.glob("suburb/*.jpg")):
        yield f"suburb_{path.stem}", images.read_image(path)
    for path in sorted(roads.rglob("*.mp4")):
        for index, frame in enumerate(open_source(path)):
            if index == (60 if path.stem == HELD_OUT else 1):
                break
            else:
                yield f"{path.stem}_{index:04}", frame.pixels[: frame.pixels.shape[1] * 9 // 16]


def as_tensor(pixels: np.ndarray) -> Tensor:
    """[1,3,H,W] in -1..1."""
    return torch.from_numpy(pixels.copy()).permute(2, 0, 1)[None] / 127.5 - 1


def features_of(pixels: np.ndarray, cache: Path) -> Tensor:
    """DINOv2's features, [rows,columns,channels]."""
    if not cache.exists():
        size = 14 * ROWS, 14 * round(ROWS * pixels.shape[1] / len(pixels))
        np.save(cache, hub.load(hub.DINOV2)(as_tensor(resize_image(pixels, size)))[0].half().numpy())
    return torch.from_numpy(np.load(cache)).float().permute(1, 2, 0)


def fit(examples: list[tuple[Tensor, np.ndarray]]) -> nn.Module:
    """A head that tells the classes of 4x4 cells from each patch."""
    torch.manual_seed(0)
    inputs = torch.cat([features.flatten(0, 1) for features, _ in examples])
    maps = (torch.from_numpy(resize_labels(classes, (CELLS * ROWS, CELLS * one.shape[1]))).long() for one, classes in examples)
    targets = torch.cat([F.pixel_unshuffle(classes[None], CELLS).flatten(1).T for classes in maps])
    labeled = (targets != VOID).any(dim=1).nonzero()[:, 0]
    head = nn.Sequential(nn.Dropout(0.2), nn.Linear(inputs.shape[1], 256), nn.GELU(), nn.Linear(256, TABLE.num_classes * CELLS**2))
    optimizer = torch.optim.AdamW(head.parameters(), weight_decay=0.1)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimizer, 2e-3, 1500)
    for batch in labeled[torch.randint(len(labeled), (1500, 512))]:
        optimizer.zero_grad()
        F.cross_entropy(head(inputs[batch]).unflatten(1, (-1, CELLS**2)), targets[batch], ignore_index=VOID).backward()
        optimizer.step()
        schedule.step()
    return head.eval().requires_grad_(False)


def classes_of(head: nn.Module, features: Tensor, pixels: np.ndarray) -> np.ndarray:
    """The label map of a frame, with borders on its edges."""
    half = len(pixels) // 2, pixels.shape[1] // 2
    shares = F.interpolate(F.pixel_shuffle(head(features).permute(2, 0, 1)[None], CELLS).softmax(1), half, mode="bilinear")
    shares = guided_blur(as_tensor(resize_image(pixels, half)).mean(1, keepdim=True), shares, 5, 2e-3)
    full = cv2.resize(shares[0].permute(1, 2, 0).numpy(), pixels.shape[1::-1])
    classes = full.argmax(axis=2).astype(np.uint8)
    if (full[..., SKY] > 0.9).any() and (full[..., TREE] > 0.9).any():  # a skyline is finer than a patch: its colors decide
        image = pixels.astype(np.float32)
        sky, tree = (np.abs(image - local_mean(image, full[..., label] > 0.9, 40)).sum(axis=2) for label in (SKY, TREE))
        is_near = np.isin(classes, (SKY, TREE)) & (cv2.dilate(full[..., SKY], np.ones((15, 15))) > 0.1) & (full[..., SKY] < 0.95)
        classes[is_near] = np.where(sky < tree, SKY, TREE)[is_near]
    classes[np.isin(classes, (PEDESTRIAN, CYCLIST))] = VOID  # the footage has no one of a useful size
    return cv2.medianBlur(classes, 3)


def outline_cars(network: sam.Sam, pixels: np.ndarray, classes: np.ndarray) -> None:
    """Replace the outlines of cars by SAM's. Only large ones that are convex, and so single and whole, keep their label."""
    guessed = classes == CAR
    classes[guessed] = VOID
    for box, area in components(guessed):
        if area.sum() < LARGE_CAR:
            continue
        corner = (box[:2] - len(area) // 2).clip(min=0)
        crop = np.s_[corner[1] : box[3] + len(area) // 2, corner[0] : box[2] + len(area) // 2]
        size = classes[crop].shape[::-1]
        prompt = [(*(box[:2] - corner) / size, sam.TOP_LEFT), (*(box[2:] - corner) / size, sam.BOTTOM_RIGHT)]
        (found,) = network.outline(network.embed(pixels[crop]), [(float(x), float(y), kind) for x, y, kind in prompt])
        car = cv2.morphologyEx((cv2.resize(found.logits, size) > 0).view(np.uint8), cv2.MORPH_OPEN, np.ones((5, 5), np.uint8)) > 0
        overlap = (car & guessed[crop]).sum() / max(car.sum(), area.sum())
        if overlap > 0.6 and car.sum() > 0.88 * cv2.contourArea(cv2.convexHull(np.argwhere(car).astype(np.int32))):
            classes[crop][car] = CAR


def without_haze(pixels: np.ndarray) -> np.ndarray:
    """A frame whose levels are stretched: the suburb was filmed through a windshield."""
    black, white = 0.75 * np.percentile(pixels[::4, ::4], 0.5), max(200, np.percentile(pixels[::4, ::4], 99.5))
    return np.rint(255 * ((pixels - black) / (white - black)).clip(0, 1) ** 0.9).astype(np.uint8)


def balanced(pixels: np.ndarray, classes: np.ndarray) -> np.ndarray:
    """A frame whose road is middle gray, by a gamma for each channel: under trees, the camera turns dark and green."""
    gamma = np.log(np.array([108, 109, 111]) / 255) / np.log(np.median(pixels[classes == ROAD], axis=0) / 255)
    image = (pixels / 255) ** gamma
    for (left, top, right, bottom), car in components(classes == CAR):  # tires are black, whatever the glare
        region = image[top:bottom, left:right]
        region[car] -= (1 - region[car]) * 0.75 * np.percentile(region[car], 2, axis=0)
    return np.rint(255 * image.clip(0, 1)).astype(np.uint8)


def main() -> None:
    """Write the data set."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("roads", type=Path)
    parser.add_argument("camvid", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    options = parser.parse_args()
    (cache := options.out / "features").mkdir(parents=True, exist_ok=True)
    frames, examples = dict(frames_of(options.roads)), []
    for path in sorted((options.camvid / "train").iterdir())[::4]:
        classes = images.read_labels(options.camvid / "trainannot" / f"{path.stem}.png")
        examples.append((features_of(images.read_image(path), cache / f"{path.stem}.npy"), classes))
    for name, boxes in BOXES.items():
        classes = np.full((100, 100), VOID, np.uint8)
        for label, left, top, right, bottom in boxes:
            classes[top:bottom, left:right] = TABLE.names.index(label)
        examples += 5 * [(features_of(frames[name], cache / f"{name}.npy"), classes)]
    head, outliner = fit(examples), hub.load(hub.SAM)
    for number, (name, pixels) in enumerate(frames.items(), 1):
        if not name.startswith(("suburb", HELD_OUT)):  # the videos are blurred and overexposed, and only teach the head
            continue
        features, split = features_of(pixels, cache / f"{name}.npy"), "held_out" if name.startswith(HELD_OUT) else "train"
        pixels = resize_image(pixels, SIZE) if split == "train" else pixels
        classes = classes_of(head, features, pixels)
        if name in WAITING:
            classes[~np.isin(classes, (SKY, ROAD, CAR))] = VOID
        if split == "train":
            pixels = without_haze(pixels)
            outline_cars(outliner, pixels, classes)
            pixels = balanced(pixels, classes)
        for kind, content in (("images", pixels), ("labels", classes)):
            images.write_png(options.out / split / kind / f"{name}.png", content)
        (options.out / split / "labels.table.json").write_text(json.dumps(TABLE.to_dict()))
        print(f"\r{number} of {len(frames)}", end="", flush=True)


if __name__ == "__main__":
    main()
