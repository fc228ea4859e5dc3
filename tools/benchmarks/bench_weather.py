"""Measure the weathers of the included street and its annotations, and draw them.

    python tools/benchmarks/bench_weather.py DATA -o pictures

DATA holds stuttgart/{labels,instances}, carla/junction.mp4 with junction_cosmos_*.jpg, and camvid_stills/ in the layout of CamVid's
download, and cityscapes_drives/labels. It needs pycocotools, and downloads DINOv2.
"""

import argparse
import itertools
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import redirect_stdout
from fractions import Fraction
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch
from pycocotools.coco import COCO
from torch.nn import functional as F

import vidgen
from flow.files import read_flow
from vidgen.inference.model import Inputs, Model
from vidgen.media import images, labels
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.motion import warp
from vidgen.media.imaging.panels import add_caption, grid
from vidgen.media.imaging.pixels import to_tensor
from vidgen.media.imaging.weather import KINDS
from vidgen.media.label_names import nearest_classes
from vidgen.models.weights import hub

WEATHERS, LIGHTS = (None, *KINDS), (None, "night")
COSMOS = {"sun": "morning", "fog": "fog", "snow": "snow", "plain, night": "night"}
"""The picture of Cosmos that is shown beside one of ours."""
PANEL_WIDTH, STUTTGART_FPS = 640, 17
SLICE_ROW, SLICE_ROWS_PER_FRAME = 0.62, 8
"""The slice crosses the road, at this share of the height."""
NUM_TRAINING_STILLS, NUM_CAMVID_CLASSES = 40, 11
PROBE_SIZE, PROBE_WEIGHT_DECAY, PROBE_STEPS = (308, 420), 1e-3, 60

Example = tuple[torch.Tensor, np.ndarray]
"""DINOv2's features [C,h,w] of an image, and CamVid's classes [H,W]."""


def conditions() -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield the name and the keywords of each weather, by day and at night."""
    for weather, light in itertools.product(WEATHERS, LIGHTS):
        yield ", ".join(filter(None, [weather or "plain", light])), {"weather": weather, "light": light}


def write_panels(path: Path, panels: Mapping[str, np.ndarray], num_columns: int, width: int = PANEL_WIDTH) -> None:
    """Write images under their captions, in the shape of the first."""
    first = next(iter(panels.values()))
    size = width * len(first) // first.shape[1], width
    images.write_png(path, grid([add_caption(resize_image(image, size), name) for name, image in panels.items()], num_columns))


def open_stuttgart(model: Model, data: Path) -> Inputs:
    """Open the drive that the tables are about."""
    return model.open(data / "stuttgart/labels", instances=data / "stuttgart/instances")


def steadiness_of(video: np.ndarray, fps: int | None = STUTTGART_FPS) -> int | None:
    """Score frames. With a rate, they are also measured at a lower one, and the worse score counts."""
    score = vidgen.evaluate(video, fps=fps, metrics="frame_diff", eval_height=32, findings=True, consistency=False).steadiness
    return None if score is None else round(score)


def measure_weathers(model: Model, data: Path, out: Path) -> None:
    """Print steadiness and time of each weather, and draw a frame and a slice through time of each."""
    inputs = open_stuttgart(model, data)
    list(model.translate(data / "stuttgart/labels", end="2f", weather="rain"))  # kernels are compiled on first use
    stills, slices, seconds = {}, {}, {}
    print("| weather | steadiness | CPU s a frame | times the plain street |\n|---|---|---|---|")
    for name, keywords in conditions():
        started = time.process_time()
        video = np.stack(list(model.translate(inputs, **keywords)))
        seconds[name] = (time.process_time() - started) / len(video)
        print(f"| {name} | {steadiness_of(video)} | {seconds[name]:.2f} | {seconds[name] / seconds['plain']:.2f} |", flush=True)
        stills[name] = video[len(video) // 2].copy()
        slices[name] = video[:, int(SLICE_ROW * video.shape[1])].repeat(SLICE_ROWS_PER_FRAME, axis=0)
    write_panels(out / "stuttgart.png", stills, len(LIGHTS))
    write_panels(out / "slices.png", slices, len(LIGHTS))


def measure_steadiness(model: Model, data: Path, out: Path) -> None:
    """Print what fog and snow cost on predicted label maps without instances, and draw the last frames."""
    stills = {}
    print("| drive | weather | steadiness | from frame to frame |\n|---|---|---|---|")
    for maps in sorted((data / "cityscapes_drives/labels").iterdir()):
        inputs = model.open(maps, frame_rate=Fraction(STUTTGART_FPS), end="15f", keep_plans=True)
        for weather in ("none", "fog", "snow"):
            video = np.stack(list(model.translate(inputs, weather=weather)))
            print(f"| {maps.name} | {weather} | {steadiness_of(video)} | {steadiness_of(video, fps=None)} |", flush=True)
            stills[f"{maps.name}, {weather}"] = video[-1].copy()
    write_panels(out / "steadiness.png", stills, 3)


def draw_junction(model: Model, data: Path, out: Path) -> None:
    """Draw CARLA's junction in each weather, and beside Cosmos."""
    inputs = model.open(data / "carla/junction.mp4", end="3f", keep_plans=True)
    stills = {name: list(model.translate(inputs, **keywords))[-1] for name, keywords in conditions()}
    write_panels(out / "junction.png", stills, len(LIGHTS))
    pairs: dict[str, np.ndarray] = {}
    for ours, theirs in COSMOS.items():
        pairs |= {ours: stills[ours], f"Cosmos: {theirs}": images.read_image(data / f"carla/junction_cosmos_{theirs}.jpg")}
    write_panels(out / "cosmos.png", pairs, 2)


def measure_annotations(model: Model, data: Path, out: Path) -> None:
    """Print how well the written flow warps the frames, where it is valid, and draw boxes and masks over three of them."""
    with tempfile.TemporaryDirectory() as scratch:
        truth = Path(scratch, "truth")
        model.translate(open_stuttgart(model, data)).save(Path(scratch, "street.mp4"), quality="draft", annotations=truth)
        files = sorted((truth / "images").iterdir())
        print("| flow | valid | error in levels | with DIS | with no flow |\n|---|---|---|---|---|")
        for kind, order in (("flow", files), ("flow_backward", files[::-1])):
            rows = [warping_errors(here, there, truth / kind / here.name) for here, there in itertools.pairwise(order)]
            print("| {} | {:.0%} | {:.2f} | {:.2f} | {:.2f} |".format(kind, *np.mean(rows, axis=0)))
        with redirect_stdout(None):
            coco = COCO(truth / "coco.json")
        boxes = {f"frame {number}": draw_objects(coco, number, truth) for number in (1, len(files) // 2, len(files))}
        write_panels(out / "boxes.png", boxes, 1, width=coco.imgs[1]["width"])


def warping_errors(here_file: Path, there_file: Path, flow_file: Path) -> list[float]:
    """Return the valid share of a flow, and there the mean absolute error of warping along it, along DIS's, and along none."""
    here, there = images.read_image(here_file), images.read_image(there_file)
    written, is_valid = (tensor.permute(1, 2, 0).squeeze().contiguous().numpy() for tensor in read_flow(flow_file))
    grays = [cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in (here, there)]
    dis = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM).calc(*grays, None)  # type: ignore[call-overload]
    return [is_valid.mean(), *(cv2.absdiff(warp(there, flow), here)[is_valid].mean() for flow in (written, dis, 0 * dis))]


def draw_objects(coco: COCO, image_id: int, truth: Path) -> np.ndarray:
    """Draw masks, boxes and track ids over a frame."""
    image = images.read_image(truth / "images" / coco.imgs[image_id]["file_name"]).copy()
    for one in coco.imgToAnns[image_id]:
        color, mask = np.random.default_rng(one["track_id"]).integers(60, 256, 3), coco.annToMask(one) > 0
        image[mask] = (image[mask] + color) // 2
        cv2.rectangle(image, one["bbox"], color.tolist())
        cv2.putText(image, str(one["track_id"]), one["bbox"][:2], cv2.FONT_HERSHEY_SIMPLEX, 0.45, (255, 255, 255), 1, cv2.LINE_AA)
    return image


def measure_use(model: Model, data: Path, out: Path) -> None:
    """Print the mIoU on real test stills of linear heads that learned from real stills, or from streets made of their labels."""
    root = data / "camvid_stills"
    training, test = (
        list(zip(sorted((root / split).iterdir()), sorted((root / f"{split}annot").iterdir()), strict=True))
        for split in ("train", "test")
    )
    training = [training[index] for index in np.linspace(0, len(training) - 1, NUM_TRAINING_STILLS).astype(int)]
    held_out = [read_example(*files) for files in test]
    sets = {"real stills": [read_example(*files) for files in training]}
    for name, weathers in {"plain streets": [None], "streets in all weathers": WEATHERS}.items():
        sets[name] = [
            generate_example(model, maps, seed, weathers[seed % len(weathers)]) for seed, (_, maps) in enumerate(training)
        ]
    ious = {name: class_ious(fit_head(examples), held_out) for name, examples in sets.items()}
    names = labels.named("camvid").names[:NUM_CAMVID_CLASSES]
    print(f"| learned from | mIoU | share | {' | '.join(names)} |\n{'|---' * (3 + len(names))}|")
    for name, row in ious.items():
        print(f"| {name} | {row.mean():.3f} | {row.mean() / ious['real stills'].mean():.0%} |", *(f"{iou:.2f} |" for iou in row))


def read_example(image: Path, classes: Path) -> Example:
    """Read an image and its label map."""
    return example_of(images.read_image(image), images.read_labels(classes))


def example_of(image: np.ndarray, ids: np.ndarray) -> Example:
    """Compute the features of an image."""
    with torch.no_grad():
        features = hub.load(hub.DINOV2)(to_tensor(resize_image(image, PROBE_SIZE))[None])[0]
    return features, ids


def generate_example(model: Model, maps: Path, seed: int, weather: str | None) -> Example:
    """Make a street of one of CamVid's label maps, and read its annotations."""
    camvid = labels.named("camvid")
    with tempfile.TemporaryDirectory() as scratch:
        truth = Path(scratch, "truth")
        model.translate(maps, seed=seed, weather=weather, table=camvid).save(Path(scratch, "street.png"), annotations=truth)
        features, ids = read_example(truth / "images" / maps.name, truth / "labels" / maps.name)
    nearest = nearest_classes(labels.named("cityscapes").names, camvid.names[:NUM_CAMVID_CLASSES])
    return features, np.array([nearest.get(label, NUM_CAMVID_CLASSES) for label in range(256)])[ids]


def fit_head(examples: Sequence[Example]) -> torch.nn.Linear:
    """Fit a logistic regression from each patch to the class at its middle."""
    patches = torch.cat([features.flatten(1).T for features, _ in examples])
    targets = torch.cat(
        [torch.from_numpy(resize_labels(ids, features.numpy().shape[1:])).flatten().long() for features, ids in examples]
    )
    torch.manual_seed(0)
    head = torch.nn.Linear(patches.shape[1], NUM_CAMVID_CLASSES)
    optimizer = torch.optim.LBFGS(head.parameters(), max_iter=PROBE_STEPS, line_search_fn="strong_wolfe")

    def step() -> torch.Tensor:
        optimizer.zero_grad()
        loss = (
            F.cross_entropy(head(patches), targets, ignore_index=NUM_CAMVID_CLASSES)
            + PROBE_WEIGHT_DECAY * head.weight.square().sum()
        )
        loss.backward()
        return loss

    optimizer.step(step)
    return head.requires_grad_(False)


def class_ious(head: torch.nn.Linear, examples: Sequence[Example]) -> np.ndarray:
    """Return the IoU of each class over all labeled pixels."""
    count = NUM_CAMVID_CLASSES
    confusion = np.zeros((count, count))
    for features, ids in examples:
        found = cv2.resize(head(features.permute(1, 2, 0)).numpy(), ids.shape[::-1]).argmax(axis=2)
        confusion += np.bincount((count * ids.astype(int) + found)[ids < count], minlength=count**2).reshape(count, count)
    return confusion.diagonal() / (confusion.sum(0) + confusion.sum(1) - confusion.diagonal())


PARTS = {
    "weathers": measure_weathers,
    "steadiness": measure_steadiness,
    "junction": draw_junction,
    "annotations": measure_annotations,
    "use": measure_use,
}


def main(parts: Mapping[str, Callable[[Model, Path, Path], None]], description: str | None) -> None:
    """Run the parts that are asked for."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True, help="the folder for the pictures")
    parser.add_argument("--only", nargs="+", choices=parts, default=list(parts))
    parser.add_argument("--model", default="street")
    options = parser.parse_args()
    model = Model.load(options.model, threads=1)
    for name in options.only:
        parts[name](model, options.data, options.out)
        print(flush=True)


if __name__ == "__main__":
    main(PARTS, __doc__)
