"""Measure filmed drives in other weathers, and draw them.

    python tools/benchmarks/bench_own_drives.py DATA -o pictures

DATA holds cityscapes_drives/{images,labels}, camvid_stills/, carla/drive/{rgb,labels,depth}, cosmos_drive/ and roads/town/.
It downloads DETR and DINOv2. The part `look` also reads carla/{hood,hood_rgb}, and needs a --model fine-tuned on Cityscapes.
"""

import time
from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from bench_weather import LIGHTS, class_ious, conditions, example_of, fit_head, main, steadiness_of, write_panels
from street_scores import Measured, objects_found

import vidgen
from vidgen.evaluation.look import grading_curves, look_distance, look_tokens
from vidgen.inference.model import Inputs, Model
from vidgen.media import images, labels

WEATHERS = ("rain", "fog", "snow")
EXCERPT: dict[str, Any] = {"frame_rate": Fraction(17), "end": "15f"}
COSMOS = {"rain": "rain", "fog": "fog", "snow": "snow", "plain, night": "night"}
DUSK_DRIVE = "0001TP"
NUM_DAY_STILLS = 12
SEEDS = (0, 1)
DARKENING = 0.5
RENDERS = {"drive": ("drive/labels", "drive/rgb"), "hood": ("hood", "hood_rgb")}
PHOTO_STRIDE = 10


def timed(model: Model, inputs: Inputs, **options: Any) -> tuple[np.ndarray, float]:
    """Return a video, and the CPU seconds of a frame."""
    started = time.process_time()
    video = np.stack(list(model.translate(inputs, **options)))
    return video, (time.process_time() - started) / len(video)


def measure_drives(model: Model, data: Path, out: Path) -> None:
    """Print, for each drive and weather, the objects that DETR finds again, the steadiness, and the time."""
    print("| drive | weather | objects found | steadiness | the drive's | CPU s a frame | drawn in rain |\n" + "|---" * 7 + "|")
    for maps in sorted((data / "cityscapes_drives/labels").iterdir()):
        inputs = model.open(maps, frames=data / "cityscapes_drives/images" / maps.name, **EXCERPT)
        real = Measured(np.stack([frame.pixels for frame in inputs.template]))
        of_drive = steadiness_of(real.frames)
        list(model.translate(maps, end="2f", weather="rain"))  # kernels are compiled on first use
        _, drawn_seconds = timed(model, model.open(maps, **EXCERPT), weather="rain")
        last_frames = {"filmed": real.frames[-1]}
        for weather in WEATHERS:
            video, seconds = timed(model, inputs, weather=weather)
            scores = f"{objects_found(Measured(video), real):.2f} | {steadiness_of(video)} | {of_drive}"
            print(f"| {maps.name} | {weather} | {scores} | {seconds:.2f} | {drawn_seconds:.2f} |", flush=True)
            last_frames[weather] = video[-1]
        write_panels(out / f"{maps.name}.png", last_frames, 2, width=real.frames.shape[2])


def shown_drives(model: Model, data: Path) -> Iterator[tuple[str, Inputs]]:
    """Open two frames of drives with labels, with depth, and with neither."""
    city, carla = data / "cityscapes_drives", data / "carla/drive"
    yield "cityscapes", model.open(city / "labels/aachen4", frames=city / "images/aachen4", end="2f", keep_plans=True)
    yield "carla", model.open(carla / "labels", frames=carla / "rgb", depth=carla / "depth", end="2f", keep_plans=True)
    yield "town", vidgen.open_drive(data / "roads/town/0065.mp4", model=model, end="2f", keep_plans=True)
    yield "cosmos", vidgen.open_drive(data / "cosmos_drive/drive.mp4", model=model, start="29f", end="31f", keep_plans=True)


def draw_sheets(model: Model, data: Path, out: Path) -> None:
    """Draw each weather by day and at night, and some beside Cosmos."""
    for drive, inputs in shown_drives(model, data):
        stills = {name: list(model.translate(inputs, **keywords))[-1] for name, keywords in conditions()}
        write_panels(out / f"own-{drive}.png", stills, len(LIGHTS))
        if drive == "cosmos":
            pairs: dict[str, np.ndarray] = {}
            for ours, theirs in COSMOS.items():
                pairs |= {ours: stills[ours], f"Cosmos: {theirs}": images.read_image(data / f"cosmos_drive/cosmos_{theirs}.jpg")}
            write_panels(out / "own-beside-cosmos.png", pairs, 2)


def measure_look(model: Model, data: Path, out: Path) -> None:
    """Print how near to Cityscapes a model brings CARLA's renders, beside its colors alone and matched histograms."""
    photos = [images.read_image(file) for file in sorted((data / "cityscapes_drives/images").glob("*/*"))[::PHOTO_STRIDE]]
    real_look = look_tokens(photos)
    print("| render | frames | look distance |\n|---|---|---|")
    for name, (maps, renders) in RENDERS.items():
        inputs = model.open(data / "carla" / maps, frames=data / "carla" / renders, end="4f")
        rendered, results = [frame.pixels for frame in inputs.template], list(model.stream(inputs))
        curves = grading_curves(rendered, photos)
        videos = {
            "rendered": rendered,
            "matched histograms": [cv2.LUT(frame, curves) for frame in rendered],
            "the model's colors": [frame.painting.image for frame in results],
            "with its generator": [frame.pixels for frame in results],
        }
        for kind, video in videos.items():
            print(f"| {name} | {kind} | {look_distance(look_tokens(video), real_look):.1f} |", flush=True)
        write_panels(out / f"look-{name}.png", {kind: video[-1] for kind, video in videos.items()}, 2)


def measure_use(model: Model, data: Path, out: Path) -> None:
    """Print the mIoU on CamVid's dusk drive of linear heads that learned from day stills. The seed chooses those."""

    def read(file: Path) -> tuple[np.ndarray, np.ndarray]:
        return images.read_image(file), images.read_labels(data / "camvid_stills/trainannot" / f"{file.stem}.png")

    def at_dusk(image: np.ndarray, ids: np.ndarray, seed: int) -> np.ndarray:
        return model.session(ids.shape, light="dusk", seed=seed, table=labels.named("camvid")).step(ids, frames=image)

    files = sorted((data / "camvid_stills/train").iterdir())
    by_day = [file for file in files if not file.name.startswith(DUSK_DRIVE)]
    held_out = [example_of(*read(file)) for file in files[::3] if file not in by_day]
    print("| seed | day stills | with darkened ones | with dusk versions |\n|---|---|---|---|")
    for seed in SEEDS:
        stills = [read(by_day[index]) for index in np.random.default_rng(seed).permutation(len(by_day))[:NUM_DAY_STILLS]]
        day = [example_of(image, ids) for image, ids in stills]
        darkened = [example_of((DARKENING * image).astype(np.uint8), ids) for image, ids in stills]
        dusk = [example_of(at_dusk(image, ids, seed), ids) for image, ids in stills]
        print(f"| {seed} |", *(f"{class_ious(fit_head(day + more), held_out).mean():.3f} |" for more in ([], darkened, dusk)))


if __name__ == "__main__":
    main({"drives": measure_drives, "sheets": draw_sheets, "look": measure_look, "use": measure_use}, __doc__)
