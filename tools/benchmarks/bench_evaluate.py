"""Speed and memory of `vidgen evaluate` compared with a plain script, as ratios within one run.

    python tools/benchmarks/bench_evaluate.py                            # 384x288
    python tools/benchmarks/bench_evaluate.py --size 1280x720 --frames 24
    python tools/benchmarks/bench_evaluate.py --memory                   # peak memory for 60 and for 480 frames

The plain script works like published ones: for each metric it goes through the clip, reads the frames from their files, estimates
flow with the same engine at full size if the metric needs it, and measures. Its feature network runs in plain PyTorch. Both must
give the same scores to one or two thousandths, since vidgen rounds flow to half precision. "cold" is the first measurement of a
clip; "warm" has measured another output of the same clip before. Compare processor seconds if other programs are running, and
elapsed seconds otherwise.
"""

import json
import os
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from fractions import Fraction
from itertools import pairwise
from multiprocessing import get_context
from pathlib import Path
from unittest.mock import patch

import click
import numpy as np
import torch
from corrupt import noise
from rich.console import Console
from rich.table import Table

sys.path.append(str(Path(__file__).resolve().parents[2] / "examples"))

from toy_street import Street

from flow.engines import create_engine
from vidgen.evaluation.measure import evaluate
from vidgen.evaluation.metrics import quality, temporal
from vidgen.media.frames import open_sink
from vidgen.media.images import read_image
from vidgen.models.networks.feature_distance import feature_distance, unit_features
from vidgen.models.weights.pretrained import load as load_pretrained
from vidgen.types import Pretrained

KEYS = ("warp_error@1", "warp_error_target@1", "tof", "psnr", "ssim", "feature_distance")
MEMORY_FRAMES = (60, 480)
RELATIVE = np.array([2e-3 if key == "tof" else 1e-3 for key in KEYS])
"""Allowed relative differences. tOF compares the flows themselves: in 24 frames at 1280x720, it differs by 0.14 %."""
ONE_MATCH = 5e-7
"""Allowed difference of a warping error near 0. Rounding can flip a doubtful match, in OpenCV too: a change of its smoothness in
the seventh digit moves the target's error at 1280x720 by 2e-7."""


@click.command(help=__doc__)
@click.option("--size", default="384x288", show_default=True)
@click.option("--frames", default=48, show_default=True)
@click.option(
    "--turns",
    default=3,
    type=click.IntRange(1),
    show_default=True,
    help="Time each way this often, in turns, and take the medians.",
)
@click.option("--memory", is_flag=True, help="Measure memory instead of speed.")
@click.option("--peak-of", type=click.Path(path_type=Path), hidden=True)
def main(size: str, frames: int, turns: int, memory: bool, peak_of: Path | None) -> None:
    """Measure."""
    width, height = (int(side) for side in size.split("x"))
    if peak_of is not None:
        evaluate(peak_of / "output", target=peak_of / "target", metrics=",".join(KEYS), eval_height=None, strides=(1,), cache=None)
        click.echo(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024)
        return
    with tempfile.TemporaryDirectory() as folder:
        if memory:
            _show_memory(Path(folder), width, height)
        else:
            _show_speed(Path(folder), width, height, frames, turns)


def _show_speed(folder: Path, width: int, height: int, num_frames: int, num_turns: int) -> None:
    write_clip(folder, width, height, num_frames)
    times = defaultdict(list)
    with ProcessPoolExecutor(1, get_context("spawn")) as other:  # vidgen tunes the allocator of its process
        for _ in range(num_turns):
            turn = {"plain script": other.submit(_timed, plain, folder).result()}
            turn |= {name: _timed(_ours, folder) for name in ("vidgen, cold", "vidgen, warm")}
            shutil.rmtree(folder / "cache")
            scores = {name: found for name, (_, found) in turn.items()}
            if not all(np.allclose(scores["plain script"], other, rtol=RELATIVE, atol=ONE_MATCH) for other in scores.values()):
                raise click.ClickException(f"the scores differ: {json.dumps(scores)}")
            for name, (spent, _) in turn.items():
                times[name].append(spent)
    seconds = {name: np.median(turns, axis=0) for name, turns in times.items()}
    table = Table(
        "", "s a frame", "times as fast", "processor s a frame", "times as little", title=f"{width}x{height}, {num_frames} frames"
    )
    for name, taken in seconds.items():
        ratios = [plain / own for plain, own in zip(seconds["plain script"], taken, strict=True)]
        table.add_row(
            name, *(f"{value:.3f}" for pair in zip((each / num_frames for each in taken), ratios, strict=True) for value in pair)
        )
    Console().print(table)
    Console().print(", ".join(f"{key} {value:.6g}" for key, value in zip(KEYS, scores["vidgen, warm"], strict=True)))
    apart = np.abs(np.divide(scores["vidgen, warm"], scores["plain script"]) - 1)
    Console().print(f"{KEYS[apart.argmax()]} differs most from the plain script, by {apart.max():.2%}")


def _ours(folder: Path) -> list[float]:
    report = evaluate(
        folder / "output", target=folder / "target", metrics=",".join(KEYS), eval_height=None, strides=(1,), cache=folder / "cache"
    )
    return [report[key] or 0.0 for key in KEYS]


def _show_memory(folder: Path, width: int, height: int) -> None:
    table = Table("frames", "peak memory, MB", title=f"{width}x{height}")
    for num_frames in MEMORY_FRAMES:
        write_clip(folder / str(num_frames), width, height, num_frames)
        command = [sys.executable, __file__, "--peak-of", str(folder / str(num_frames))]
        table.add_row(str(num_frames), f"{float(subprocess.check_output(command)):.0f}")
    Console().print(table)


def write_clip(folder: Path, width: int, height: int, num_frames: int) -> None:
    """Write a street as `target`, and the same with noise as `output`, both as PNG files."""
    frames = np.stack([frame.image for frame in Street(0, height, width).frames(num_frames)])
    for name, clip in {"target": frames, "output": noise(frames)}.items():
        with open_sink(folder / name, time_base=Fraction(1, 25), frame_rate=Fraction(25)) as sink:
            for index, frame in enumerate(clip):
                sink.write(frame, index)


@patch.dict(os.environ, VIDGEN_KERNELS="0")
def plain(folder: Path) -> list[float]:
    """Measure one metric after the other, with every frame and pair from files."""
    engine = create_engine("dis")
    names = sorted(path.name for path in (folder / "target").glob("*.png"))

    def load(kind: str, name: str) -> torch.Tensor:
        return torch.from_numpy(read_image(folder / kind / name)).permute(2, 0, 1)[None].float() / 255

    def read(kind: str, pair: tuple[str, str]) -> tuple[torch.Tensor, torch.Tensor]:
        return load(kind, pair[0]), load(kind, pair[1])

    def warping_error(kind: str) -> float:
        errors = []
        for pair in pairwise(names):
            motion = temporal.reference_motion(*read("target", pair), engine)
            errors.append(float(temporal.warping_error(*read(kind, pair), motion)))
        return float(np.mean(errors))

    def difference_of_motion() -> float:
        differences, num_textured = 0.0, 0
        for pair in pairwise(names):
            target, output = read("target", pair), read("output", pair)
            motion = temporal.reference_motion(*target, engine)
            mask = temporal.textured(target[0]) & motion.mask
            moved = engine(output[0] * 2 - 1, output[1] * 2 - 1)
            difference = (moved - motion.flow).norm(dim=1, keepdim=True).clamp(max=temporal.TOF_CAP_PIXELS)
            differences += float(difference[mask].sum())
            num_textured += int(mask.sum())
        return differences / num_textured

    def mean(score: Callable[[torch.Tensor, torch.Tensor], float]) -> float:
        return float(np.mean([score(load("output", name), load("target", name)) for name in names]))

    backbone = load_pretrained([Pretrained("efficientnet_lite0", "the plain script")], {}).networks["efficientnet_lite0"]
    return [
        warping_error("output"),
        warping_error("target"),
        difference_of_motion(),
        mean(lambda output, target: float(quality.psnr(output, target))),
        mean(lambda output, target: float(quality.ssim(output, target))),
        mean(lambda output, target: feature_distance(*(unit_features(backbone, frame) for frame in (output, target)))),
    ]


def _timed(work: Callable[[Path], list[float]], folder: Path) -> tuple[tuple[float, float], list[float]]:
    """Elapsed seconds, processor seconds, and the result."""
    started = time.perf_counter(), time.process_time()
    result = work(folder)
    return (time.perf_counter() - started[0], time.process_time() - started[1]), result


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # a normal exit removes the temporary folders
    main()
