"""Compares the CPU time and the frames of whole commands with those of an earlier version, and with plain torch.

    python tools/benchmarks/bench_kernels.py --before HEAD~5
    python tools/benchmarks/bench_kernels.py --before ../older --demo demo --precision fp32 --plain street-hd paired

Each command runs once to fill the caches. The versions run at the same time, so that other load affects them equally, and the
fastest run counts. A short run makes one frame or step, and a long one tells what each further one costs. It needs Linux or macOS.
"""

import os
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

import click
import numpy as np

from tools.stress.same_training import REPOSITORY, checkout
from vidgen.media.frames import open_source


class Workload(NamedTuple):
    """A command in the folder of `vidgen demo`, in which {count} is the number of frames or steps, and that of its long run."""

    command: str
    count: int


_TRANSLATE = "translate --backend torch --end {count}f --precision {precision} -o {out}/ "
WORKLOADS = {
    "street-hd": Workload(_TRANSLATE + "street-hd segmentation.mkv", 75),
    "street": Workload(_TRANSLATE + "street segmentation.mkv", 30),
    "paired": Workload(_TRANSLATE + "{paired} other.mp4", 24),
    "train": Workload("train noisy.mp4 --target clean.mp4 --steps {count} --set train.precision={precision} -o {out}", 60),
    "evaluate": Workload("evaluate flicker.mp4", 1),
}


class Version(NamedTuple):
    """A checkout, and whether it may use kernels."""

    name: str
    tree: Path
    has_kernels: bool = True

    def run(self, command: list[str], folder: Path) -> tuple[float, float]:
        """Run vidgen, and return the seconds of the CPU and those of the clock."""
        environment = os.environ | {"PYTHONPATH": str(self.tree), "VIDGEN_KERNELS": str(int(self.has_kernels))}
        program, started = [sys.executable, "-m", "vidgen", *command], time.perf_counter()
        with subprocess.Popen(program, cwd=folder, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as child:
            said = child.stdout.read().decode()
            _, status, usage = os.wait4(child.pid, 0)
        if status:
            raise click.ClickException(f"{self.name}: vidgen {' '.join(command)}\n{said}")
        return usage.ru_utime + usage.ru_stime, time.perf_counter() - started


def compare(name: str, versions: list[Version], demo: Path, scratch: Path, precision: str, repeats: int) -> None:
    """Print a line for each version of a workload."""
    workload = WORKLOADS[name]

    def run(version: Version, count: int) -> tuple[float, float]:
        shutil.rmtree(out := scratch / version.name, ignore_errors=True)
        values = {"count": count, "precision": precision, "out": out, "paired": scratch / "paired"}
        return version.run([word.format_map(values) for word in workload.command.split()], demo)

    def run_all(count: int) -> list[tuple[float, float]]:
        with ThreadPoolExecutor(len(versions)) as pool:
            return list(pool.map(run, versions, [count] * len(versions)))

    run_all(1)
    seconds = np.min([[run_all(1), run_all(workload.count)] for _ in range(repeats)], axis=0)
    (start, clock), (whole, _) = seconds.transpose(0, 2, 1)
    columns = {"CPU s": whole}
    if workload.count > 1:
        columns |= {"CPU ms each": 1000 * (whole - start) / (workload.count - 1), "first: CPU s": start, "clock s": clock}
    for index, version in enumerate(versions):
        line = f"{name:13}{version.name:7}"
        for title, values in columns.items():
            line += f"  {title} {values[index]:6.1f} ({values[index] / values[0]:.2f})"
        if index and workload.command.startswith("translate"):
            levels = _differences(scratch / versions[0].name, scratch / version.name)
            line += f"  levels {np.mean(levels):.2f}, worst frame {max(levels):.2f}"
        print(line, flush=True)


def _differences(first: Path, second: Path) -> list[float]:
    pairs = zip(open_source(first), open_source(second), strict=True)
    return [float(np.abs(one.pixels.astype(int) - other.pixels).mean()) for one, other in pairs]


@click.command(help=__doc__)
@click.argument("names", nargs=-1, type=click.Choice(list(WORKLOADS)))
@click.option("--before", required=True, help="The earlier checkout or commit.")
@click.option("--demo", type=click.Path(exists=True, path_type=Path), help="A folder that vidgen demo has written.")
@click.option("--precision", default="auto", type=click.Choice(["auto", "fp32", "bf16"]))
@click.option("--plain", is_flag=True, help="Also run this version with VIDGEN_KERNELS=0.")
@click.option("--repeats", default=2, type=click.IntRange(1))
def main(names: tuple[str, ...], before: str, demo: Path | None, precision: str, plain: bool, repeats: int) -> None:
    """Compare the named workloads, or all of them."""
    with checkout(before) as tree, tempfile.TemporaryDirectory() as temporary:
        scratch, earlier = Path(temporary), Version("before", tree)
        versions = [earlier, Version("now", REPOSITORY), *[Version("plain", REPOSITORY, has_kernels=False)] * plain]
        if demo is None:
            earlier.run(["demo"], scratch)
            demo = scratch / "demo"
        if "paired" in (names or WORKLOADS):
            earlier.run(["train", "noisy.mp4", "--target", "clean.mp4", "--steps", "30", "-o", str(scratch / "paired")], demo)
        for name in names or WORKLOADS:
            compare(name, versions, demo, scratch, precision, repeats)


if __name__ == "__main__":
    main()
