"""Measure the CPU time of lists and usage errors, each as the median of three new processes.

python tools/benchmarks/bench_answers.py
"""

import resource
import statistics
import subprocess
import sys

LINES = (
    "evaluate --list-metrics",
    "train --ngf 32",
    "config check vid2vid/street --set train.batch_siz=2",
    "train vid2vid/street --set train.batch_siz=2",
)
NUM_RUNS = 3


def cpu_seconds(line: str) -> float:
    """Run a command line, and return its user and system time."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([sys.executable, "-m", "vidgen", *line.split()], capture_output=True, check=False)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime - before.ru_utime + after.ru_stime - before.ru_stime


def main() -> None:
    """Print the figures."""
    for line in LINES:
        print(f"{statistics.median(cpu_seconds(line) for _ in range(NUM_RUNS)):.1f} s  vidgen {line}")


if __name__ == "__main__":
    main()
