"""Compare the feature networks in `label`, `train` and `keyframes`, on frames that these have not learned from.

    python tools/benchmarks/bench_features.py CAMVID -o out/features

CAMVID has images/0016E5 and labels/0016E5, with 80 consecutive frames. Pictures are judged by DINOv2, which neither
training has seen: the distance is 1 minus the mean cosine of patches at the same place.
Trainings are shortened; OUT gets their last frames.
"""

import argparse
import os
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np
import torch
from brushwork import painted

import vidgen
from vidgen.editing.stylization.look import learned_look
from vidgen.media import images, labels
from vidgen.media.frames import open_source
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import overlap
from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.networks.feature_maps import FEATURE_MAPS, NETWORK_VARIABLE
from vidgen.models.weights import hub
from vidgen.system import heap
from vidgen.training.train import train

IMAGES = "images/0016E5"
LABELS = "labels/0016E5"
LABELED = range(25, 56)
PAINTED = 40
TRAINED = range(60)
HELD_OUT = range(70, 76)
SHARE_OF_TRAINING = 0.03
KEYFRAME_STEPS = 120
JUDGED_SIZE = (252, 336)


def read(folder: Path, frames: range) -> list[np.ndarray]:
    """Read some frames of a folder."""
    return [frame.pixels for frame in open_source(folder).read(frames.start, frames.stop)]


def translated(model: Path, clip: Path) -> list[np.ndarray]:
    """Translate the held-out frames."""
    return list(vidgen.load(model).translate(f"{clip}[{HELD_OUT.start}:{HELD_OUT.stop}]"))


def judged(results: Sequence[np.ndarray], targets: Sequence[np.ndarray], out: Path) -> str:
    """Describe how near pictures are to their targets, and save the last."""
    images.write_png(out.with_suffix(".png"), results[-1])
    pairs = [[resize_image(frame, JUDGED_SIZE) for frame in pair] for pair in zip(results, targets, strict=True)]
    network = hub.load(hub.DINOV2)
    cosines = [torch.cosine_similarity(*(network(to_tensor(frame)[None]) for frame in pair)).mean() for pair in pairs]
    return f"distance {1 - np.mean(cosines):.3f}, PSNR {np.mean([cv2.PSNR(*pair) for pair in pairs]):.1f}"


def label(data: Path, _out: Path) -> tuple[str, float]:
    """Label the frames around a painted one; returns the score and the CPU seconds."""
    table, maps = labels.named("camvid"), open_source(data / LABELS, kind="labels")
    began = time.process_time()
    part = {"start": f"{LABELED.start}f", "end": f"{LABELED.stop}f"}
    found = [frame.classes for frame in vidgen.label(data / IMAGES, [maps.paths[PAINTED]], table=table, method="head", **part)]
    seconds = time.process_time() - began
    truth = [table.read(frame) for frame in maps.read(LABELED.start, LABELED.stop)]
    found, truth = (np.delete(side, LABELED.index(PAINTED), axis=0) for side in (found, truth))
    ious = [overlap((found == number) & (truth >= 0), truth == number) for number in np.unique(truth[truth >= 0])]
    return f"mean IoU {np.mean(ious):.3f}", seconds


def learn(data: Path, out: Path) -> tuple[str, float]:
    """Train as `vidgen train` does on a labeled clip, but keep no footage."""
    sets = [f"data.frames='0:{TRAINED.stop}'", f"train.stretch={SHARE_OF_TRAINING}", "train.sample_every_steps=0"]
    began = time.process_time()
    train(data, out, sets=[*sets, "model.generator.num_footage_frames=0"], overwrite=True, threads=1)
    seconds = time.process_time() - began
    results = translated(out, data / LABELS)
    return judged(results, read(data / IMAGES, HELD_OUT), out), seconds


def keyframes(data: Path, out: Path) -> tuple[str, float]:
    """Learn the look of one painting, and compare other frames with their own paintings."""
    source, frames = open_source(data / IMAGES), read(data / IMAGES, HELD_OUT)
    keys = {PAINTED: painted(source.read(PAINTED, PAINTED + 1)[0].pixels)}
    began = time.process_time()
    with tempfile.TemporaryDirectory() as folder:
        look = learned_look(source, keys, Path(folder), steps=KEYFRAME_STEPS, seed=0, threads=1)
        seconds = time.process_time() - began
        results = translated(look, data / IMAGES)
    return judged(results, [painted(frame) for frame in frames], out), seconds


def main() -> None:
    """Print the table."""
    jobs = {"label": label, "keyframes": keyframes, "train": learn}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--only", nargs="+", choices=jobs, default=list(jobs))
    parser.add_argument("--networks", nargs="+", choices=FEATURE_MAPS, default=list(FEATURE_MAPS))
    options = parser.parse_args()
    heap.keep_freed_memory()
    torch.set_num_threads(1)
    cv2.setNumThreads(1)
    for job in options.only:
        for network in options.networks:
            os.environ[NETWORK_VARIABLE] = network
            score, seconds = jobs[job](options.data, options.out / f"{job}-{network}")
            print(f"| {job} | {network} | {score} | {seconds:.0f} CPU s |", flush=True)


if __name__ == "__main__":
    main()
