"""Paired video: `vidgen train` against a plain U-Net with the same CPU time, on five tasks.

    python tools/benchmarks/bench_paired.py DATA -o out/paired
    python tools/benchmarks/bench_paired.py DATA -o out/paired --clips tuning --seconds 40 --tasks colorize night

DATA holds davis/NAME/clip.mp4. Each method trains on one thread, on all but the last 24 frames of a clip, and is scored on those.
vidgen's time includes its start, reading the data and its held-out comparison; the U-Net's time is training alone.
Whatever is in the output folder already is used again, so delete a task's `vidgen-*` folders to measure a change.
Each task gets a sheet of eight consecutive frames, in rows: input, best baseline, vidgen and target.
"""

import argparse
import subprocess
import sys
from pathlib import Path

import numpy as np
import torch

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tools.benchmarks import plain_unet
from tools.benchmarks.paired_tasks import CLIPS, LARGE_SIZE, SIZE, TASKS, Scores, read_frames, score, write_frames, write_task
from vidgen.editing.deflickering.clips import deflicker
from vidgen.inference.model import Model
from vidgen.media.frames import open_source
from vidgen.media.images import write_png
from vidgen.media.imaging.panels import add_caption, grid
from vidgen.system import heap

_SHOWN_FRAMES, _SHOWN_SIDE = slice(12, 20), 240
_TRAINING = """
import sys, time
time.monotonic = time.process_time  # the time limit counts CPU seconds, which other programs do not use up
from vidgen.system.tuning import tune_process
tune_process()
import vidgen
pairs, out, seconds, texture, *sets = sys.argv[1:]
options = {"sets": sets, "texture": texture == "True", "time_limit_seconds": float(seconds)}
result = vidgen.train(pairs, out, started=0, threads=1, overwrite=True, **options)
print(f"{pairs}: {result['steps']} steps in {time.process_time():.0f} CPU seconds", file=sys.stderr)
"""


def train_for(seconds: float, pairs: Path, run: Path, sets: list[str], *, texture: bool = False) -> None:
    """Train on one thread for so many CPU seconds, in a process of its own."""
    subprocess.run([sys.executable, "-c", _TRAINING, pairs, run, str(seconds), str(texture), *sets], check=True)


def run_methods(folder: Path, seconds: float, sets: list[str]) -> dict[str, np.ndarray]:
    """Return the result of each method for one task, uint8 [T,H,W,3]."""
    unet, steady, ours, run = (folder / f"{name}-{seconds:g}" for name in ("unet", "deflickered", "vidgen", "vidgen-run"))
    if not unet.exists():
        network = plain_unet.train_unet(*(read_frames(folder / f"pairs/train_{side}/clip") for side in "AB"), seconds)
        write_frames(unet, plain_unet.translate(network, read_frames(folder / "input")))
    if not steady.exists():
        deflicker(open_source(unet), steady)
    if not ours.exists():
        train_for(seconds, folder / "pairs", run, sets)
        Model.load(run, threads=1).translate(folder / "input").save(ours)
    places = {"input": folder / "input", "U-Net": unet, "U-Net, deflickered": steady, "vidgen": ours}
    return {name: read_frames(place) for name, place in places.items()}


def write_sheet(path: Path, rows: dict[str, np.ndarray]) -> None:
    """Draw the middle of eight consecutive frames of some clips."""
    panels = [add_caption(_middle(frame), name) for name, clip in rows.items() for frame in clip[_SHOWN_FRAMES]]
    write_png(path, grid(panels, len(panels) // len(rows)))


def _middle(frame: np.ndarray) -> np.ndarray:
    top, left = ((side - _SHOWN_SIDE) // 2 for side in frame.shape[:2])
    return frame[top : top + _SHOWN_SIDE, left : left + _SHOWN_SIDE]


def measure_task(folder: Path, seconds: float, sets: list[str]) -> str:
    """Run all methods on a task, draw its sheet, and return its row of the table."""
    results, target = run_methods(folder, seconds, sets), read_frames(folder / "target")
    scores: dict[str, Scores] = {name: score(frames, target) for name, frames in results.items()}
    best = max((name for name in scores if name != "vidgen"), key=lambda name: scores[name].psnr)
    shown = {"input": results["input"], best: results[best], "vidgen": results["vidgen"], "target": target}
    write_sheet(folder / f"sheet-{seconds:g}.png", shown)

    ours, unet = scores["vidgen"], scores["U-Net"]
    cells = [f"{each.psnr:.1f}; {each.flicker:.2f}" for each in scores.values()]
    gains = [
        f"{ours.psnr - scores[best].psnr:+.1f}",
        f"{100 * (ours.flicker / unet.flicker - 1):+.0f} %",
        f"{ours.uncovered_psnr - unet.uncovered_psnr:+.1f}",
    ]
    return f"| {' | '.join([folder.name, *cells, *gains])} |"


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--clips", choices=CLIPS, default="judged")
    parser.add_argument("--tasks", choices=TASKS, nargs="+", default=TASKS)
    parser.add_argument("--seconds", type=float, default=180, help="CPU time of each training")
    parser.add_argument("--large", action="store_true", help="frames of 848x480 instead of 432x240")
    parser.add_argument("--set", action="append", default=[], help="a change to vidgen's configuration")
    options = parser.parse_args()
    torch.set_num_threads(1)
    heap.keep_freed_memory()  # for the U-Net, as in vidgen's own training

    print("| PSNR; flicker | input | U-Net | U-Net, deflickered | vidgen | dB over the best | flicker | dB where uncovered |")
    print("|---" * 8 + "|")
    for task in options.tasks:
        folder = options.out / options.clips / (f"{task}-large" if options.large else task)
        if not (folder / "target").exists():
            write_task(folder, task, CLIPS[options.clips][task], options.data, LARGE_SIZE if options.large else SIZE)
        print(measure_task(folder, options.seconds, options.set), flush=True)


if __name__ == "__main__":
    main()
