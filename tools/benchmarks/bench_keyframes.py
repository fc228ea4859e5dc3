"""`vidgen keyframes` with three corrected frames of 48: its two methods side by side.

    python tools/benchmarks/bench_keyframes.py DATA -o out/keyframes

DATA holds davis/NAME/clip.mp4. The scores are those of `bench_paired.py`, over all 48 frames, for the command's video and for
its saved model alone. The time is that of the whole command on one thread. Results in the output folder are used again.
"""

import argparse
import resource
import sys
from pathlib import Path

import numpy as np

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tools.benchmarks.bench_paired import write_sheet
from tools.benchmarks.paired_tasks import LARGE_SIZE, SIZE, gray, read_davis, read_frames, score, vidgen, write_frames
from vidgen.inference.model import Model
from vidgen.media.images import write_png

CLIPS = {"judged": {"colorize": "camel", "relight": "dog"}, "tuning": {"colorize": "cows", "relight": "kite-surf"}}
METHODS = ("strokes", "correction")
_NUM_FRAMES, _KEY_FRAMES = 48, (8, 24, 40)
_GAMMAS, _LIGHT_AT_TOP, _LIGHT_AT_BOTTOM = (0.7, 0.9, 1.3), 1.15, 0.75


def relit(frames: np.ndarray) -> np.ndarray:
    """Grade with a warm curve, and with light that falls off toward the bottom."""
    light = np.linspace(_LIGHT_AT_TOP, _LIGHT_AT_BOTTOM, frames.shape[1])[:, None, None]
    return (255 * light * (frames / 255) ** _GAMMAS).round().clip(0, 255).astype(np.uint8)


def timed_keyframes(folder: Path, name: str, *options: str, checkout: Path | None = None) -> float:
    """Run the command on a folder's `input` and `keys` unless the result of this name exists, and return its CPU seconds."""
    folder = folder.resolve()
    record = folder / f"{name}-seconds.txt"
    if not record.exists():
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        vidgen(
            "keyframes", folder / "input", folder / "keys", *options, "-o", f"{folder / name}/", "--overwrite", checkout=checkout
        )
        record.write_text(str(sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before))
    return float(record.read_text())


def measure_task(folder: Path, inputs: np.ndarray, targets: np.ndarray, methods: list[str]) -> None:
    """Print a row for each method, and draw a sheet of consecutive frames."""
    write_frames(folder / "input", inputs)
    for index in _KEY_FRAMES:
        write_png(folder / f"keys/{index:04d}.png", targets[index])
    results = {}
    for method in methods:
        seconds = timed_keyframes(folder, method, "--method", method)
        results[method] = read_frames(folder / method)
        alone = np.stack(list(Model.load(folder / f"{method}.look.safetensors", threads=1).translate(inputs)))
        cells = [f"{each.psnr:.1f}; {each.flicker:.2f}" for each in (score(results[method], targets), score(alone, targets))]
        print(f"| {' | '.join([folder.name, method, *cells])} | {seconds:.0f} |", flush=True)
    write_sheet(folder / "sheet.png", {"input": inputs, **results, "target": targets})


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--clips", choices=CLIPS, default="judged")
    parser.add_argument("--tasks", choices=CLIPS["judged"], nargs="+", default=list(CLIPS["judged"]))
    parser.add_argument("--methods", choices=METHODS, nargs="+", default=METHODS)
    parser.add_argument("--large", action="store_true", help="frames of 848x480 instead of 432x240")
    options = parser.parse_args()

    print("| PSNR; flicker | method | video | saved model | CPU seconds |")
    print("|---" * 5 + "|")
    for task in options.tasks:
        real = read_davis(options.data, CLIPS[options.clips][task], LARGE_SIZE if options.large else SIZE)[:_NUM_FRAMES]
        inputs, targets = (gray(real), real) if task == "colorize" else (real, relit(real))
        folder = options.out / options.clips / (f"{task}-large" if options.large else task)
        measure_task(folder, inputs, targets, options.methods)


if __name__ == "__main__":
    main()
