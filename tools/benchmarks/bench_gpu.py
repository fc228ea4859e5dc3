"""Check on a real GPU that training keeps it busy, and that commands give the CPU's results.

    python tools/benchmarks/bench_gpu.py WORK --clip DATA/camvid --table camvid

The clip is a folder with images/ and labels/. The published generator's perceptual loss gets a VGG-19 of random weights, which
takes as long as the real one. The exit code is 1 if a picture is farther than 40 dB from that of the CPU, or a score than 0.1 %.
"""

import argparse
import io
import json
import math
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, redirect_stdout
from itertools import cycle, islice
from pathlib import Path
from typing import Any
from unittest import mock

import cv2
import numpy as np
import torch

import vidgen
from vidgen.app import cli
from vidgen.media.frames import open_source
from vidgen.media.images import read_image, write_png
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.labels import named
from vidgen.models.networks.features import Vgg19Features
from vidgen.training.recorder import Recorder

_SIZE = (512, 1024)
_NUM_FRAMES, _NUM_COMPARED = 300, 6
_LEAST_DECIBELS, _SCORE_TOLERANCE = 40, 1e-3
_DEVICES = ("cuda", "cpu")
_NUM_WARMING_STEPS = 3
_ONE_STAGE = "epochs: {}, decay_epochs: 0, grow_every_epochs: 1000"


@contextmanager
def _watching_the_gpu() -> Iterator[list[float]]:
    """Yield a list that afterwards holds how busy the GPU was, in percent, five times a second."""
    command = ["nvidia-smi", "--query-gpu=utilization.gpu", "--format=csv,noheader,nounits", "--id=0", "--loop-ms=200"]
    shares: list[float] = []
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as watcher:
        try:
            yield shares
        finally:
            watcher.terminate()
        shares += map(float, watcher.communicate()[0].split())


def training_rate(recipe: str, run: Path, sets: Sequence[str], frames_per_step: int) -> tuple[float, float]:
    """Return the frames a second of the steps after the first few, and how busy the GPU was during them."""
    times: list[float] = []

    def step_done(*_: object) -> bool:  # in place of the logs and checkpoints
        times.append(time.monotonic())
        return False

    with mock.patch.object(Recorder, "step_done", step_done), _watching_the_gpu() as shares:
        vidgen.train(Path(recipe), run, sets=[*sets, "train.steps_per_epoch=1"], device="cuda", overwrite=True)
        idle = time.monotonic() - times[-1]
    seconds = times[-1] - times[_NUM_WARMING_STEPS]
    during = shares[-round(5 * (seconds + idle)) : -1 - round(5 * idle)]
    return frames_per_step * (len(times) - 1 - _NUM_WARMING_STEPS) / seconds, statistics.fmean(during)


def training_rows(options: argparse.Namespace) -> Iterator[tuple[str, str]]:
    """Train both generators on the clip at 512x256."""
    data = [f"data.root={options.clip}", f"data.condition.labels.table={options.table}", "data.width=512", "data.height=256"]
    schedule = f"model.schedules=[{{{_ONE_STAGE.format(10)}, clip_frames: 32}}]"
    sets = [*data, schedule, "model.generator.flow_epochs=0", *options.set]
    yield (
        "training `unet` at 512x256",
        "{:.0f} frames a second, {:.0f} % busy".format(
            *training_rate("vid2vid/street_photos_gpu", options.work / "unet", sets, 16 * 32)
        ),
    )

    torch.save(Vgg19Features().state_dict(), vgg := options.work / "vgg19.pth")
    schedule = f"model.schedules=[{{{_ONE_STAGE.format(16)}, clip_frames: 12, window_frames: 6, max_window_frames: 6}}]"
    sets = [
        *data,
        schedule,
        "data.condition.instances=labels",
        "model.generator.foreground_labels=[1]",
        f"train.pretrained.vgg19={vgg}",
    ]
    ours, busy = training_rate("vid2vid/street", options.work / "published", sets, 12)
    plain, _ = training_rate(
        "vid2vid/street", options.work / "plain", [*sets, "train.precision=fp32", "train.cuda_graphs=false"], 12
    )
    yield "training `published`", f"{ours:.1f} frames a second, {busy:.0f} % busy; {ours / plain:.1f} times float32 without a graph"


def _decibels(ours: Sequence[np.ndarray], expected: Sequence[np.ndarray]) -> float:
    return min(cv2.PSNR(*pair) for pair in zip(ours, expected, strict=True))


def translation_row(model: str, options: argparse.Namespace) -> tuple[str, float]:
    """Translate the clip's label maps at 1024x512, to and fro. Returns the rate and the worst PSNR against the CPU."""
    maps = options.work / "maps"
    if not maps.exists():
        forth = [
            resize_labels(frame.pixels, _SIZE) for frame in open_source(min((options.clip / "labels").iterdir()), kind="labels")
        ]
        for index, ids in enumerate(islice(cycle(forth + forth[-2:0:-1]), _NUM_FRAMES)):
            write_png(maps / f"{index:03d}.png", ids.astype(np.uint8))
    on_gpu, on_cpu = (vidgen.load(model, device=device) for device in _DEVICES)
    firsts = [list(islice(each.translate(maps, table=named(options.table)), _NUM_COMPARED)) for each in (on_gpu, on_cpu)]
    started = time.monotonic()
    on_gpu.translate(maps, table=named(options.table)).save(options.work / f"{Path(model).stem}.mp4", overwrite=True)
    rate = _NUM_FRAMES / (time.monotonic() - started)
    return f"{rate:.0f} frames a second", _decibels(*firsts)


def _timed(*arguments: object) -> tuple[float, str]:
    """Run a command in this process. Returns its seconds and what it printed."""
    started = time.monotonic()
    with redirect_stdout(io.StringIO()) as printed:
        if code := cli.main([*map(str, arguments)]):
            sys.exit(code)
    return time.monotonic() - started, printed.getvalue()


def _times(seconds: Sequence[float]) -> str:
    return "{:.1f} s, and {:.1f} s on the CPU".format(*seconds)


def _scores(report: dict[str, Any]) -> dict[str, float]:
    scores = {name: metric["value"] for name, metric in report["metrics"].items()}
    return {name: value or 0.0 for name, value in (scores | {name: report[name] for name in ("steadiness", "consistency")}).items()}


def command_rows(options: argparse.Namespace) -> Iterator[tuple[str, str, bool]]:
    """Run the other commands on both devices. Yields a name, what was measured, and whether the results agree."""
    images, labels = (min((options.clip / role).iterdir()) for role in ("images", "labels"))
    photo, sketch, singan = min(images.iterdir()), options.work / "sketch.png", options.work / "singan"
    write_png(sketch, 255 - cv2.Canny(read_image(photo), 100, 200))
    sets = [f"data.root={images}", f"data.target={photo.name}", "model.max_size=64"]
    vidgen.train(Path("singan/small"), singan, sets=sets, steps=60, device=_DEVICES[0], overwrite=True)
    drawing = {
        "translate street": ("translate", "street", labels, "--label-encoding", options.table, "--end", f"{_NUM_COMPARED}f"),
        "translate flowers": ("translate", "flowers", sketch, "--class", "daisy"),
        "animate --method singan": ("animate", photo, "--method", "singan", "--run", singan, "--num-frames", _NUM_COMPARED),
        "flow --engine learned": ("flow", images, "--engine", "learned"),
    }
    for name, command in drawing.items():
        files = [options.work / f"{name.split()[-1]}-{place}.mkv" for place in ("there", "here")]
        seconds = [_timed(*command, "-y", "-o", file, "--device", device)[0] for file, device in zip(files, _DEVICES, strict=True)]
        decibels = _decibels(*([frame.pixels for frame in open_source(file)] for file in files))
        yield name, f"{_times(seconds)}; {decibels:.0f} dB against the CPU", decibels >= _LEAST_DECIBELS

    command = ("evaluate", images, "--source", images, "--flow", "learned", "--no-cache", "--json")
    runs = [_timed(*command, "--device", device) for device in _DEVICES]
    there, here = (_scores(json.loads(printed)) for _, printed in runs)
    differing = [name for name in here if not math.isclose(there[name], here[name], rel_tol=_SCORE_TOLERANCE)]
    yield "evaluate", f"{_times([seconds for seconds, _ in runs])}; other scores: {', '.join(differing) or 'none'}", not differing


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("work", type=Path)
    parser.add_argument("--clip", type=Path, required=True)
    parser.add_argument("--table", required=True, help="the name of its label table")
    parser.add_argument("--models", nargs="*", default=["street-hd"], help="to translate with, such as a run of unet")
    parser.add_argument("--set", action="append", default=[], help="a change to the recipe of unet")
    parser.add_argument("--no-training", action="store_true")
    options = parser.parse_args()
    options.work.mkdir(parents=True, exist_ok=True)
    print(f"| {torch.cuda.get_device_name()}, torch {torch.__version__} | |\n|---|---|")
    for name, result in () if options.no_training else training_rows(options):
        print(f"| {name} | {result} |", flush=True)
    agrees = True
    for model in options.models:
        rate, decibels = translation_row(model, options)
        agrees &= decibels >= _LEAST_DECIBELS
        print(
            f"| `translate {Path(model).stem}` at 1024x512, file to file | {rate}; {decibels:.0f} dB against the CPU |", flush=True
        )
    for name, result, is_same in command_rows(options):
        agrees &= is_same
        print(f"| `{name}` | {result} |", flush=True)
    sys.exit(not agrees)


if __name__ == "__main__":
    main()
