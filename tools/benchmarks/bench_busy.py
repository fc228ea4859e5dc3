"""The effect of other work on translation: milliseconds per frame on an idle machine and next to busy processes.

    # the included model in PyTorch: alone, next to 1 and next to 6 busy processes
    python tools/benchmarks/bench_busy.py
    python tools/benchmarks/bench_busy.py --load 12 --backend openvino

The rows differ in how threads wait for each other. They take turns, and the median is printed. "Fair share" is the CPU time
of an undisturbed frame if the cores are divided evenly among the processes. The busy processes end with the measurement.
"""

import itertools
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import click
import numpy as np
from rich.console import Console
from rich.table import Table

import vidgen
from vidgen.inference.backends.choice import BackendName
from vidgen.inference.speed import moving_inputs
from vidgen.system import cpus

WAYS = {
    "as set by vidgen": {},
    "threads that spin": {"GOMP_SPINCOUNT": "300000"},  # what libgomp does where nobody says anything
    "threads that sleep": {"OMP_WAIT_POLICY": "PASSIVE"},
    "one thread": {"OMP_NUM_THREADS": "1"},
}
_BUSY = "import os\nparent = os.getppid()\nwhile os.getppid() == parent: pass"  # none outlives the measurement
_CHILD = (
    "from vidgen.system.tuning import tune_process; tune_process();"
    "import sys; sys.path.insert(0, sys.argv[1]); import bench_busy; bench_busy.serve(sys.argv[2])"
)
_SETTINGS = ("OMP_NUM_THREADS", "OMP_WAIT_POLICY", "GOMP_SPINCOUNT", "KMP_BLOCKTIME")


@contextmanager
def busy(num_processes: int) -> Iterator[None]:
    """Start processes that only keep a CPU busy."""
    processes = [subprocess.Popen([sys.executable, "-S", "-c", _BUSY]) for _ in range(num_processes)]
    try:
        yield
    finally:
        for process in processes:
            process.kill()
        for process in processes:
            process.wait()


def timer(backend: BackendName) -> Callable[[float], tuple[float, float]]:
    """A function that translates for some seconds and returns milliseconds per frame: elapsed, and of all threads."""
    model = vidgen.load("any", device="cpu", backend=backend)
    session = model.session(model.trained_size, work_size="input")
    moments = itertools.cycle([moving_inputs(model, *model.trained_size, moment) for moment in range(4)])

    def measure(seconds: float) -> tuple[float, float]:
        started, processor, count = time.perf_counter(), time.process_time(), 0
        while not count or time.perf_counter() < started + seconds:
            session.step(next(moments))
            count += 1
        return 1000 * (time.perf_counter() - started) / count, 1000 * (time.process_time() - processor) / count

    return measure


def serve(backend: BackendName) -> None:
    """Measure for a second whenever a line comes in; each way of waiting needs a process of its own."""
    measure = timer(backend)
    for _ in sys.stdin:
        print(json.dumps(measure(1.0)), flush=True)


def _turn(child: subprocess.Popen[str]) -> list[float]:
    assert child.stdout is not None
    print(file=child.stdin, flush=True)
    return list(json.loads(child.stdout.readline()))


@click.command()
@click.option("--load", "loads", type=click.IntRange(min=1), multiple=True, default=(1, 6), help="Number of busy processes.")
@click.option("--backend", type=click.Choice(["torch", "openvino", "onnxruntime"]), default="torch", show_default=True)
@click.option("--turns", "--frames", type=click.IntRange(min=1), default=5, show_default=True, help="Measurements per figure.")
def main(loads: tuple[int, ...], backend: str, turns: int) -> None:
    """Measure and print."""
    known = {name: value for name, value in os.environ.items() if name not in _SETTINGS}
    command = [sys.executable, "-c", _CHILD, str(Path(__file__).resolve().parent), backend]
    found = []
    with ExitStack() as stack:
        children = []
        for settings in WAYS.values():
            child = subprocess.Popen(command, env=known | settings, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            children.append(stack.enter_context(child))
            _turn(child)
        for load in (0, *loads):
            with busy(load):
                found.append(np.median([[_turn(child) for child in children] for _ in range(turns)], axis=0))
    cores = cpus.available()
    table = Table("ms per frame", "idle", *(f"beside {load}" for load in loads), title=f"any, {backend}, {cores} cores")
    for row, way in enumerate(WAYS):
        table.add_row(way, *(f"{times[row, 0]:.0f}" for times in found))
    table.add_row("fair share", "", *(f"{found[0][0, 1] * (1 + load) / cores:.0f}" for load in loads))
    Console().print(table)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # a normal exit ends the busy processes
    main()
