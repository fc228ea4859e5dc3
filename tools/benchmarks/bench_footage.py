"""The cost of a model's footage: milliseconds per translated frame with it and without, from label maps to finished frames.

    python tools/benchmarks/bench_footage.py RUN 'LABELS[0:20]' 'LABELS[70:80]'
    python tools/benchmarks/bench_footage.py RUN 'LABELS[70:80]' --load 2     # next to two busy processes
    VIDGEN_KERNELS=0 python tools/benchmarks/bench_footage.py RUN 'LABELS[70:80]'     # in plain torch and OpenCV

The cost depends on the maps: give some from the training clip, some that follow it, and some from elsewhere. The first frame of a
video is not timed. The ways take turns, and medians are printed.
"""

import signal
import sys
import time
from pathlib import Path

import click
import numpy as np
from rich.console import Console
from rich.progress import Progress
from rich.table import Table
from rich.text import Text

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tools.benchmarks.bench_busy import busy
from vidgen.errors import InputError, VidgenError
from vidgen.inference.model import Model, Options


def milliseconds(model: Model, labels: str, *, use_footage: bool) -> np.ndarray:
    """The time for each frame after the first: elapsed, and of all threads."""
    frames = model.stream(model.open(labels), Options(use_footage=use_footage))
    times = np.array([(time.perf_counter(), time.process_time()) for _ in frames])
    if len(times) < 2:
        raise InputError(f"{labels}: has one frame; timing needs at least two")
    return 1000 * (times[-1] - times[0]) / (len(times) - 1)


@click.command(help=__doc__)
@click.argument("model")
@click.argument("clips", metavar="LABELS...", nargs=-1, required=True)
@click.option("--load", type=click.IntRange(min=0), default=0, help="Number of busy processes.")
@click.option("--threads", type=click.IntRange(min=1), help="By default, all cores.")
@click.option("--turns", type=click.IntRange(min=1), default=3, show_default=True, help="Measurements per figure.")
def main(model: str, clips: tuple[str, ...], load: int, threads: int | None, turns: int) -> None:
    """Measure and print."""
    ways = [(labels, use_footage) for labels in clips for use_footage in (False, True)]
    try:
        loaded = Model.load(model, device="cpu", threads=threads)
        with busy(load), Progress(console=Console(stderr=True), transient=True, auto_refresh=False) as bar:
            steps = bar.track(ways * turns, description="translating")
            found = [milliseconds(loaded, labels, use_footage=use_footage) for labels, use_footage in steps]
    except VidgenError as error:
        raise click.ClickException(str(error)) from error
    table = Table("ms per frame", "network", "CPU", "with footage", "CPU")
    table.columns[0].overflow = "fold"
    for labels, times in zip(clips, np.median(np.reshape(found, (turns, len(clips), -1)), axis=0), strict=True):
        table.add_row(Text(labels), *(f"{value:.0f}" for value in times))
    Console().print(table)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # a normal exit ends the busy processes
    main()
