"""Measure whether photos in vidgen's night and fog help a detector on real nights and in real fog.

    pip install albumentations==2.0.8
    python tools/benchmarks/bench_training_data.py DATA/weather -o bench

The folder holds clear_day/, clear_night/, overcast_day/ and rain_night/ of BDD100K, and fog/ of DAWN, each with images/ and YOLO's
labels/. Every detector learns from the same days, and from 75 further photos that differ by row. A fifth of each is held out to
decide when training ends. No test photo is trained on.

Labels, photos, features and scores are kept in the output folder, so the same command resumes. After a change of the renderer,
delete the subfolders of its rows.
"""

import argparse
import functools
import json
import os
import time
from collections.abc import Callable, Sequence
from pathlib import Path

import cv2
import numpy as np
import safetensors.numpy
import safetensors.torch
import torch
import vehicle_detector
from torchvision import ops
from vehicle_detector import NUM_COARSE, NUM_FINE, SIZE, Detector, Example, Whitening

import vidgen
from vidgen.labeling.street import StreetLabeler, StreetLabels
from vidgen.media import images
from vidgen.media.imaging.conditions import resize_image
from vidgen.streets.photos import StreetPhoto
from vidgen.system import durable, tuning

VEHICLES = (1, 2, 6)
"""The classes bus, car and truck count as one."""
NUM_ADDED, VALIDATION_STEP = 75, 5
TESTS = {
    "day": ("overcast_day", np.s_[:]),
    "night": ("clear_night", np.s_[NUM_ADDED:]),
    "rainy night": ("rain_night", np.s_[:]),
    "fog": ("fog", np.s_[:]),
}
ROWS = ("days", "real-night", "peer-night", "vidgen-night", "peer-fog", "vidgen-fog")
FOG_STRENGTHS = (0.3, 1.0)
"""The default range of albumentations, which vidgen gets too."""
DARKENINGS = (0.1, 0.5)
SHOWN_SCORE = 0.3

Change = Callable[[Path, int], np.ndarray]


def read_boxes(photo: Path) -> torch.Tensor:
    """Read the vehicles of a photo, in pixels of `SIZE`."""
    rows = np.array((photo.parents[1] / "labels" / f"{photo.stem}.txt").read_text().split(), np.float32).reshape(-1, 5)
    boxes = torch.from_numpy(rows[np.isin(rows[:, 0], VEHICLES), 1:]) * torch.tensor(SIZE[::-1] * 2)
    return ops.box_convert(boxes, "cxcywh", "xyxy")


def by_peer(kind: str, photo: Path, seed: int) -> np.ndarray:
    """Darken a photo, or give it fog, with albumentations."""
    os.environ["NO_ALBUMENTATIONS_UPDATE"] = "1"
    import albumentations

    if kind == "fog":
        transform = albumentations.RandomFog(fog_coef_range=FOG_STRENGTHS, p=1)
    else:
        transform = albumentations.ColorJitter(brightness=DARKENINGS, contrast=0, saturation=0, hue=0, p=1)
    return albumentations.Compose([transform], seed=seed)(image=images.read_image(photo))["image"]


class Benchmark:
    """Computes what its folder does not have yet."""

    def __init__(self, data: Path, out: Path) -> None:
        self.data, self.out = data, out
        self._examples: dict[tuple[str, Path], Example] = {}
        self._street = functools.cache(lambda: vidgen.load("street"))
        self._labeler = functools.cache(StreetLabeler)

    def photos(self, name: str) -> list[Path]:
        """List the real photos of a condition."""
        return sorted((self.data / name / "images").iterdir())

    def by_vidgen(self, kind: str, photo: Path, seed: int) -> np.ndarray:
        """Give a photo night or fog, as `translate --photos` does."""
        pixels, file = images.read_image(photo), self.out / "labels" / f"{photo.stem}.safetensors"
        if not file.exists():
            durable.write_bytes(file, safetensors.numpy.save(vars(self._labeler().still(pixels))))
        labeled = StreetPhoto(pixels, np.s_[:, :], StreetLabels(**safetensors.numpy.load_file(file)))
        if kind == "fog":
            return labeled.relit(self._street(), weather=f"fog:{np.random.default_rng(seed).uniform(*FOG_STRENGTHS)}", seed=seed)
        return labeled.relit(self._street(), light="night", seed=seed)

    def features(self, photo: Path, folder: str = "real", change: Change | None = None, seed: int = 0) -> dict[str, torch.Tensor]:
        """Return the features of a photo, or of its changed copy."""
        file = self.out / folder / f"{photo.stem}.safetensors"
        if not file.exists():
            shown = file.with_name(photo.name) if change else photo
            if change:
                durable.write_bytes(shown, images.encode_like(photo, change(photo, seed)))
            fine, coarse = vehicle_detector.features_of(resize_image(images.read_image(shown), SIZE))
            durable.write_bytes(file, safetensors.torch.save({"fine": fine, "coarse": coarse}))
        return safetensors.torch.load_file(file)

    @functools.cached_property
    def whitenings(self) -> dict[str, Whitening]:
        """The whitening of each map, which is fitted to the days and serves all rows."""
        days = list(map(self.features, self.photos("clear_day")))
        return {name: Whitening([day[name] for day in days], count) for name, count in (("fine", NUM_FINE), ("coarse", NUM_COARSE))}

    def examples(self, photos: Sequence[Path], folder: str = "real", change: Change | None = None) -> list[Example]:
        """Return the examples of some photos, or of their changed copies."""
        for seed, photo in enumerate(photos):
            if (folder, photo) not in self._examples:
                maps = {name: self.whitenings[name](one) for name, one in self.features(photo, folder, change, seed).items()}
                self._examples[folder, photo] = Example(**maps, boxes=read_boxes(photo))
        return [self._examples[folder, photo] for photo in photos]

    def added(self, row: str) -> list[Example]:
        """Return what a row adds to the days."""
        if row == "days":
            return []
        maker, kind, *_ = row.split("-")
        if maker == "real":
            return self.examples(self.photos("clear_night")[:NUM_ADDED])
        change = functools.partial({"peer": by_peer, "vidgen": self.by_vidgen}[maker], kind)
        return self.examples(self.photos("clear_day")[:NUM_ADDED], row, change)

    def scores(self, row: str, seed: int) -> dict[str, float]:
        """Train and test one detector."""
        file = self.out / row / f"seed{seed}.json"
        if not file.exists():
            parts = self.examples(self.photos("clear_day")), self.added(row)
            training = [one for part in parts for index, one in enumerate(part) if index % VALIDATION_STEP]
            began = time.process_time()
            detector, history = vehicle_detector.train(training, [one for part in parts for one in part[::VALIDATION_STEP]], seed)
            record = {"validation": np.round(history, 1).tolist(), "cpu_seconds": round(time.process_time() - began)}
            for name, (folder, part) in TESTS.items():
                record[name] = round(vehicle_detector.average_precision(detector, self.examples(self.photos(folder)[part])), 2)
            self.draw_errors(detector, file.with_suffix(".png"))
            durable.write_json(file, record)
            print(f"{row}, seed {seed}: stopped after {len(history) * vehicle_detector.STEPS_PER_CHECK} steps", flush=True)
        return json.loads(file.read_text())

    def draw_errors(self, detector: Detector, file: Path) -> None:
        """Draw twelve real nights, with the ground truth in green and the detections in red."""
        photos, panels = self.photos("clear_night")[NUM_ADDED:][:12], []
        for photo, example in zip(photos, self.examples(photos), strict=True):
            panels.append(resize_image(images.read_image(photo), SIZE))
            found, scores = detector.detect(example)
            for boxes, color in ((example.boxes, (0, 255, 0)), (found[scores > SHOWN_SCORE], (255, 0, 0))):
                for box in boxes.int().tolist():
                    cv2.rectangle(panels[-1], box[:2], box[2:], color)
        images.write_png(file, np.vstack([np.hstack(panels[start : start + 3]) for start in range(0, 12, 3)]))


def main() -> None:
    """Print AP50 as the mean and the standard deviation over the seeds."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--rows", nargs="+", default=ROWS, help="a name such as vidgen-night-2 keeps a trial apart")
    parser.add_argument("--num-seeds", type=int, default=3)
    options = parser.parse_args()
    tuning.tune_process()
    benchmark = Benchmark(options.data, options.out)
    results = {row: [benchmark.scores(row, seed) for seed in range(options.num_seeds)] for row in options.rows}
    print(f"| trained on | {' | '.join(TESTS)} |\n|{'---|' * (len(TESTS) + 1)}")
    for row, runs in results.items():
        columns = [[run[name] for run in runs] for name in TESTS]
        cells = [f"{np.mean(scores):.1f} ± {np.std(scores, ddof=len(scores) > 1):.1f}" for scores in columns]
        print(f"| {row} | {' | '.join(cells)} |")


if __name__ == "__main__":
    main()
