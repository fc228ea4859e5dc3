"""Speed of a model on this machine, by backend, precision and size."""

import json
import logging
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.errors import ConfigError, VidgenError
from vidgen.inference.backends import choice
from vidgen.inference.backends.choice import BackendName
from vidgen.inference.backends.graphs import TITLES, engine_version
from vidgen.inference.graph import probe_frames, read_card
from vidgen.inference.loading import GRAPH_SUFFIX
from vidgen.inference.model import Model
from vidgen.media import images
from vidgen.media.imaging import pixels
from vidgen.system.cpus import default_threads

log = logging.getLogger(__name__)

WAYS: tuple[tuple[BackendName, str], ...] = (
    ("torch", "fp32"),
    ("torch", "bf16"),
    ("openvino", "fp32"),
    ("openvino", "bf16"),
    ("onnxruntime", "fp32"),
)
_TUNE = "from vidgen.system.tuning import tune_process; tune_process()\n"
_CHILD = "import json, sys; from vidgen.inference.speed import row; print(json.dumps(row(**json.loads(sys.argv[1]))))"


def measure(model: Path, sizes: Sequence[tuple[int, int]], num_frames: int, threads: int | None) -> dict[str, Any]:
    """Measure every installed backend, each in its own process, since their threads would compete for the cores.

    Args:
        sizes: (height, width) of each; empty for that of the training.
        num_frames: number of frames to time, after two that are not timed.

    Returns:
        the CPU, and for each row: median milliseconds per frame, frames per second, peak memory, and the mean difference
        of one frame to that of the first row (torch in fp32, unless the model is a graph), in levels of 255.

    Raises:
        ConfigError: no backend could run the model.
    """
    is_graph = model.suffix.lower() == GRAPH_SUFFIX
    ways = [way for way in WAYS if engine_version(way[0]) is not None and not (is_graph and way[0] == "torch")]
    if is_graph and read_card(model).precision == "int8":
        ways = [(name, "int8") for name, precision in ways if precision == "fp32"]
    if not is_graph and len(ways) > 2:
        _prepare(model)
    rows: list[dict[str, Any]] = []
    with tempfile.TemporaryDirectory(prefix="vidgen-bench-") as scratch:
        for size in sizes or (None,):
            reference: np.ndarray | None = None
            for name, precision in ways:
                log.info("measuring %s %s %s", TITLES[name], precision, "" if size is None else f"{size[1]}x{size[0]}")
                frames = Path(scratch) / "frame.png"
                measured = _measured(
                    {
                        "model": str(model),
                        "backend": name,
                        "precision": "auto" if precision == "int8" else precision,
                        "size": size,
                        "num_frames": num_frames,
                        "threads": threads,
                        "keep": str(frames),
                    }
                )
                if "failed" not in measured:
                    seen = images.read_image(frames)
                    reference = seen if reference is None else reference
                    measured["difference"] = round(float(np.abs(seen.astype(float) - reference).mean()), 3)
                rows.append({"backend": name, "precision": precision, **measured})
    if all("failed" in item for item in rows):
        raise ConfigError(f"{model}: no backend could run it; the first error was: {rows[0]['failed']}")
    return {
        "model": str(model),
        "processor": choice.cpu_name().split(",")[0],
        "threads": threads or default_threads(),
        "rows": rows,
    }


def _prepare(model: Path) -> None:
    """Export the graph for the other backends once."""
    done = subprocess.run(
        [sys.executable, "-c", "import sys; from vidgen.inference.loading import prepare; prepare(sys.argv[1])", str(model)],
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        log.warning("no exported graph: %s", done.stderr.strip().splitlines()[-1])


def _measured(order: dict[str, Any]) -> dict[str, Any]:
    done = subprocess.run([sys.executable, "-c", _TUNE + _CHILD, json.dumps(order)], capture_output=True, text=True, check=False)
    if done.returncode:
        return {"failed": (done.stderr.strip().splitlines() or ["it ended without a message"])[-1]}
    result: dict[str, Any] = json.loads(done.stdout.splitlines()[-1])
    return result


def row(
    model: str,
    backend: BackendName,
    precision: Any,
    size: Sequence[int] | None,
    num_frames: int,
    threads: int | None,
    keep: str,
) -> dict[str, Any]:
    """One measurement, in this process; writes a frame for comparison to the file `keep`."""
    started = time.monotonic()
    try:
        loaded = Model.load(model, device="cpu", precision=precision, backend=backend, threads=threads)
        if loaded.choice.backend != backend:
            return {"failed": loaded.choice.why}
        if precision not in ("auto", loaded.choice.precision):
            return {"failed": f"this CPU has no instructions for {precision}"}
        height, width = size or loaded.trained_size
        session = loaded.session((height, width), work_size="input", use_footage=False)  # no backend computes the footage
        multiple = loaded.size_multiple
        inputs = [
            moving_inputs(loaded, -(-height // multiple) * multiple, -(-width // multiple) * multiple, frame) for frame in range(4)
        ]
        session.step(inputs[0])
    except VidgenError as error:
        return {"failed": str(error)}
    first = time.monotonic() - started
    session.step(inputs[1])
    times, cpu_times = [], []
    for frame in range(num_frames):
        began, began_cpu = time.perf_counter(), time.process_time()
        session.step(inputs[frame % 4])
        times.append(time.perf_counter() - began)
        cpu_times.append(time.process_time() - began_cpu)
    if loaded.facts.num_past_frames:  # published models amplify the rounding of an empty past
        known = pixels.quantize(probe_frames(loaded.facts.result_size((height, width))))
        session.prime(inputs[0], list(known.transpose(0, 2, 3, 1)))
    images.write_png(Path(keep), session.step(inputs[1]))
    seconds = statistics.median(times)
    return {
        "size": f"{width}x{height}",
        "ms_per_frame": round(1000 * seconds, 1),
        "processor_ms": round(1000 * statistics.median(cpu_times), 1),
        "frames_per_second": round(1 / seconds, 1),
        "seconds_to_first_frame": round(first, 1),
        "peak_mb": _peak_megabytes(),
    }


def moving_inputs(model: Model, height: int, width: int, frame_index: int) -> dict[str, np.ndarray]:
    """Moving shapes of a sixteenth of the frame."""
    draw, facts = np.random.RandomState(3), model.facts
    rows, columns = np.arange(height) // 16, (np.arange(width) + 2 * frame_index) // 16
    tiles = (height // 16 + 1, width // 16 + 2)
    arrays: dict[str, np.ndarray] = {}
    if facts.table is not None:
        arrays["labels"] = draw.randint(0, facts.table.num_classes, tiles)[rows[:, None], columns][None, None]
    if facts.condition.instances is not None:
        arrays["instances"] = draw.randint(0, 1000, tiles)[rows[:, None], columns][None, None]
    channels = facts.condition.num_image_channels
    if channels or not arrays:
        arrays["frames"] = draw.uniform(-1, 1, (channels, *tiles)).astype(np.float32)[:, rows[:, None], columns][None, None]
    return arrays


def _peak_megabytes() -> float | None:
    try:
        lines = Path("/proc/self/status").read_text().splitlines()
    except OSError:
        return None
    found = [int(line.split()[1]) for line in lines if line.startswith("VmHWM")]
    return round(found[0] / 1024, 1) if found else None


def as_text(result: dict[str, Any]) -> str:
    """The rows as a table."""
    titles = ("backend", "precision", "size", "ms_per_frame", "processor_ms", "frames_per_second", "peak_mb", "difference")
    heads = ("backend", "precision", "size", "ms/frame", "CPU ms", "frames/s", "peak MB", "difference")
    lines = [heads, *(tuple(str(item.get(title, "")) for title in titles) for item in result["rows"])]
    widths = [max(len(line[column]) for line in lines) for column in range(len(heads))]
    table = ["  ".join(cell.ljust(width) for cell, width in zip(line, widths, strict=True)).rstrip() for line in lines]
    failed = [f"{item['backend']} {item['precision']}: {item['failed']}" for item in result["rows"] if "failed" in item]
    head = f"{result['model']} on {result['processor']}, {result['threads']} threads; difference to the first row in levels of 255"
    return os.linesep.join([head, *table, *failed])
