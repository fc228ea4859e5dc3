"""Measure the speed and the memory of the model `street`, beside another version of vidgen. The machine should be idle.

    python tools/benchmarks/bench_street_speed.py data/cityscapes_drives --before CHECKOUT
    python tools/benchmarks/bench_street_speed.py data/cityscapes_drives --models street-hd street --half-size
    python tools/benchmarks/bench_street_speed.py drive.mkv --before CHECKOUT

The folder has labels/ and instances/, each with a folder for each drive. The drives are joined into one video, and translated with
the process settings of the command line; loading the model is not counted. The generator is timed apart, on one thread.
A video of `vidgen data drive` is translated as it is, with its scene file.
"""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from typing import Any
from unittest.mock import patch

from PIL import Image

import vidgen
from vidgen.system.tuning import tune_process

_WARM_UP_FRAMES, _GENERATOR_FRAMES = 2, 8
_KINDS = ("labels", "instances")


def join_drives(root: Path, folder: Path, stride: float = 1) -> None:
    """Write the maps of all drives as one sequence, with every `stride`-th row and column."""
    for kind in _KINDS:
        (folder / kind).mkdir()
        for number, file in enumerate(sorted((root / kind).rglob("*.png"))):
            with Image.open(file) as ids:
                size = (round(ids.width / stride), round(ids.height / stride))
                ids.resize(size, Image.Resampling.NEAREST).save(folder / kind / f"{number:06}.png")


def generator_seconds(labels: Path, name: str) -> float:
    """Return the median CPU time that the generator takes for a frame."""
    from vidgen.inference.backends.pytorch import TorchBackend  # only after `tune_process`

    step, times = TorchBackend.step, []

    def timed_step(*arguments: Any) -> Any:
        started = time.thread_time()
        result = step(*arguments)
        times.append(time.thread_time() - started)
        return result

    with patch.object(TorchBackend, "step", timed_step):
        list(vidgen.Model.load(name, threads=1).translate(f"{labels}[0:{_GENERATOR_FRAMES}]"))
    return statistics.median(times)


def cpu_seconds_so_far() -> float:
    """Return those of this process, and of the children that have ended."""
    times = os.times()
    return times.user + times.system + times.children_user + times.children_system


def peak_mib_so_far() -> float:
    """Add up the peak memory of this process and of its children (Linux)."""
    peaks_kib = []
    for file in Path("/proc").glob("[0-9]*/status"):
        with suppress(OSError, KeyError):  # it has just ended
            status = dict(line.split(":", 1) for line in file.read_text().splitlines())
            if os.getpid() in (int(status["Pid"]), int(status["PPid"])):
                peaks_kib.append(int(status["VmHWM"].split()[0]))
    return sum(peaks_kib) / 1024


def measure(maps: Path, name: str) -> str:
    """Return the cells of a row, for the version of vidgen that this process has imported."""
    tune_process()
    from vidgen.media.frames import open_source  # only after `tune_process`

    model = vidgen.load(name)
    labels, instances = (maps, None) if maps.is_file() else (maps / kind for kind in _KINDS)
    list(model.translate(f"{labels}[0:{_WARM_UP_FRAMES}]"))
    num_frames = sum(1 for _ in open_source(labels))
    started, cpu_started = time.perf_counter(), cpu_seconds_so_far()
    for number, _ in enumerate(model.translate(labels, instances=instances), 1):
        if number == num_frames:
            peak_mib = peak_mib_so_far()
    seconds = (time.perf_counter() - started) / num_frames
    cpu_seconds = (cpu_seconds_so_far() - cpu_started) / num_frames
    return f"{seconds:.3f} | {cpu_seconds:.3f} | {generator_seconds(labels, name):.3f} | {peak_mib:.0f}"


def main() -> None:
    """Print the table. Each row is measured by a process of its own."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("drives", type=Path)
    parser.add_argument("--before", type=Path, metavar="CHECKOUT", help="a row for `street` of another version of vidgen")
    parser.add_argument("--models", nargs="+", default=["street"])
    parser.add_argument("--half-size", action="store_true", help="reduce the maps to half their width and height")
    parser.add_argument("--row", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.half_size and not options.drives.is_dir():
        parser.error("--half-size needs a folder of drives")
    if options.row:
        print(f"| {options.row} | {options.models[0]} | {measure(options.drives, options.models[0])} |")
        return
    rows = [("now", Path(__file__).resolve().parents[2], model) for model in options.models]
    if options.before:
        rows.append(("before", options.before, "street"))
    print("| version | model | s a frame | CPU s | of the generator | peak MiB |\n|---|---|---|---|---|---|", flush=True)
    with tempfile.TemporaryDirectory() as folder:
        maps = options.drives
        if maps.is_dir():
            maps = Path(folder)
            join_drives(options.drives, maps, stride=2 if options.half_size else 1)
        for name, checkout, model in rows:
            environment = os.environ | {"PYTHONPATH": str(checkout.resolve())}
            subprocess.run([sys.executable, __file__, maps, "--row", name, "--models", model], env=environment, check=True)


if __name__ == "__main__":
    main()
