"""Measure street models on drives that they never saw.

    python tools/bench_streets.py runs/camvid --drive data/camvid --stills CamVid/test CamVid/testannot --ablate
    python tools/bench_streets.py street --drive data/camvid --drive data/roads/held_out --sheets out/streets

A drive is a folder with images/ and labels/. "Follows" is the share of the real video's motion, sum(a . b) / sum(b . b) over the
pixels of a class, with DIS flow. --ablate switches each stage off in turn. --before adds the model of another checkout.
"""

from __future__ import annotations

import argparse
import inspect
import itertools
import os
import subprocess
import sys
import tempfile
import time
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

import cv2
import numpy as np
import torch

import vidgen
from vidgen.imaging.conditions import resize_image, resize_labels
from vidgen.imaging.pixels import to_tensor
from vidgen.media import images, labels
from vidgen.media.frames import open_source
from vidgen.media.label_names import nearest_classes
from vidgen.media.label_recognition import LabelReader
from vidgen.streets.settings import STREET
from vidgen.weights import hub

ROWS, NUM_FRAMES, CLASSES = 360, 60, ("road", "pavement", "building", "tree")
SCORES = ("tof", "warp_ratio_target", "sharpness_ratio", "kernel_distance/16")
ABLATIONS = {
    "no camera": patch("vidgen.streets.egomotion.EgoMotion._fit", lambda *_: None),
    "no close-ups": patch("vidgen.streets.surfaces.STREET", replace(STREET, max_zoom=1.0)),
    "no shading": patch("vidgen.streets.canvas.shade", lambda *_: None),
    "no network": patch("vidgen.translators.sims._Generator.forward", lambda _, stacked: stacked[:, :3]),
    "no outline filter": patch("vidgen.streets.outlines.OutlineFilter.step", lambda _, image, frame: image),
}


def translated(model: str, videos: np.ndarray, seed: int) -> tuple[np.ndarray, float]:
    """The frames of label videos [N,T,H,W], and the CPU seconds of one. Its source also runs in the other checkout."""
    loaded = vidgen.Model.load(model, threads=1)
    loaded.session(videos.shape[2:]).step(videos[0, 0])
    started, frames = time.process_time(), []
    for video in videos:
        session = loaded.session(videos.shape[2:], seed=seed)
        frames += [session.step(classes) for classes in video]
    return np.stack(frames), (time.process_time() - started) / len(frames)


def translated_by(checkout: str, model: str, videos: np.ndarray) -> tuple[np.ndarray, float]:
    """`translated` with another version of vidgen."""
    call = "np.savez('out.npz', *translated(sys.argv[1], np.load('in.npy'), 0))"
    program = f"import sys, time, vidgen, numpy as np\n{inspect.getsource(translated)}\n{call}"
    with tempfile.TemporaryDirectory() as folder:
        np.save(Path(folder, "in.npy"), videos)
        environment = os.environ | {"PYTHONPATH": os.path.abspath(checkout)}
        subprocess.run([sys.executable, "-c", program, os.path.abspath(model)], cwd=folder, env=environment, check=True)
        with np.load(Path(folder, "out.npz")) as result:
            return result["arr_0"], float(result["arr_1"])


def read(photos: Path, maps: Path, table: labels.LabelTable) -> tuple[np.ndarray, np.ndarray]:
    """The real frames and the classes of a clip, or of the first one in a folder of clips."""
    photos, maps = (min(folder.iterdir()) if min(folder.iterdir()).is_dir() else folder for folder in (photos, maps))
    source, classes, reader = open_source(photos), open_source(maps, kind="labels"), LabelReader(table)
    reader.inspect(classes)
    size, count = (ROWS, ROWS * source.size[1] // source.size[0]), min(NUM_FRAMES, source.count())
    real = np.stack([resize_image(frame.pixels, size) for frame in source.read(0, count)])
    return real, np.stack([resize_labels(reader.read(frame), size) for frame in classes.read(0, count)]).astype(np.uint8)


def flows(video: np.ndarray) -> np.ndarray:
    """From each frame into the previous one."""
    search, gray = (
        cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM),
        [cv2.cvtColor(one, cv2.COLOR_RGB2GRAY) for one in video],
    )
    return np.stack([search.calc(now, before, None) for before, now in itertools.pairwise(gray)])


def of_drive(result: np.ndarray, real: np.ndarray, classes: np.ndarray, table: labels.LabelTable) -> list[float]:
    """How far `CLASSES` follow the motion, and the `SCORES`."""
    ours, true = flows(result), flows(real)
    along, whole = (np.bincount(classes[1:].ravel(), np.einsum("...i,...i", flow, true).ravel(), 256) for flow in (ours, true))
    follows = [along[label] / (whole[label] or np.nan) for label in nearest_classes(CLASSES, table.names).values()]
    report = vidgen.evaluate(
        result, target=real, strides=(1,), eval_height=352, metrics=[name.partition("/")[0] for name in SCORES]
    )
    return follows + [report[name] for name in SCORES]


def similarity(result: np.ndarray, real: np.ndarray) -> float:
    """The mean cosine between DINOv2's patch features at 336x252."""
    network = hub.load(hub.DINOV2)
    ours, true = (torch.cat([network(to_tensor(resize_image(one, (252, 336)))[None]) for one in side]) for side in (result, real))
    return float(torch.cosine_similarity(ours, true).mean())


def sheet(result: np.ndarray, real: np.ndarray) -> np.ndarray:
    """Six frames; below them slices through time of a road's column and a facade's row, of the result and of the real video."""
    count, height, width, _ = result.shape
    cuts = [cut for video in (result, real) for cut in (video[:, :, width * 3 // 5].swapaxes(0, 1), video[:, height // 3])]
    frames = result[np.linspace(0, count - 1, 6).astype(int)]
    slices = cv2.resize(np.hstack([cv2.resize(cut, (width, height)) for cut in cuts]), (3 * width, height * 2 // 3))
    return np.vstack([np.hstack(frames[:3]), np.hstack(frames[3:]), slices])


def main() -> None:
    """Print the tables."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("model")
    parser.add_argument("--drive", type=Path, action="append", default=[])
    parser.add_argument("--stills", type=Path, nargs=2, metavar=("IMAGES", "LABELS"))
    parser.add_argument("--before", nargs=2, metavar=("CHECKOUT", "MODEL"))
    parser.add_argument("--ablate", nargs="*", choices=ABLATIONS)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--sheets", type=Path)
    options = parser.parse_args()
    table = vidgen.load(options.model).table
    variants = ["model", *(() if options.ablate is None else options.ablate or ABLATIONS), *["before"] * bool(options.before)]

    def run(variant: str, videos: np.ndarray) -> tuple[np.ndarray, float]:
        with ABLATIONS.get(variant, nullcontext()):
            return (
                translated_by(*options.before, videos) if variant == "before" else translated(options.model, videos, options.seed)
            )

    print("drive", "variant", *CLASSES, *SCORES, "CPU s a frame", sep=" | ")
    for drive in options.drive:
        real, classes = read(drive / "images", drive / "labels", table)
        for variant in variants:
            result, seconds = run(variant, classes[None])
            print(
                drive.name,
                variant,
                *(f"{x:.3f}" for x in [*of_drive(result, real, classes, table), seconds]),
                sep=" | ",
                flush=True,
            )
            if options.sheets:
                images.write_png(options.sheets / f"{drive.name} {variant}.png", sheet(result, real))
    if options.stills:
        real, classes = read(*options.stills, table)
        print(f"stills | the next real still | DINOv2 similarity {similarity(real[1:], real[:-1]):.3f}")
        for variant in (name for name in variants if name in ("model", "no network", "before")):
            print(f"stills | {variant} | DINOv2 similarity {similarity(run(variant, classes[:, None])[0], real):.3f}", flush=True)


if __name__ == "__main__":
    main()
