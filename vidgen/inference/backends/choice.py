"""Choose the backend for a model: the one asked for, if it is installed and its frames match those of torch.

The comparison takes two frames and is remembered by graph, CPU and versions. Messages say which backend is not used, and why.
"""

import hashlib
import json
import logging
import os
import platform
import shutil
import sys
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any, Literal

import numpy as np

import vidgen
from vidgen.errors import OutputError
from vidgen.inference.backends.graphs import TITLES, EngineName, GraphBackend, GraphStep, engine_version
from vidgen.inference.graph import probe_frames, probe_inputs, with_time
from vidgen.system import cpus, durable

log = logging.getLogger(__name__)

BackendName = Literal["auto", "torch", "openvino", "onnxruntime"]
LIMITS = {"fp32": 0.002, "bf16": 0.03, "int8": 0.03}
"""Largest mean difference to torch in float32, in units of the -1..1 range, at which frames count as the same."""


@dataclass(frozen=True)
class Choice:
    """The backend of a model, for reports.

    Attributes:
        backend: torch, openvino or onnxruntime.
        precision: fp32, bf16 or int8.
        why: the reason, in words.
    """

    backend: str
    precision: str
    why: str

    def to_dict(self) -> dict[str, str]:
        """JSON values."""
        return asdict(self)


@dataclass(frozen=True)
class Verdict:
    """Result of a comparison with torch.

    Attributes:
        difference: mean difference over two frames.
        limit: the largest difference that is accepted.
        milliseconds: of the second frame.
        remembered: whether it was measured earlier.
        instead_of: the result for bf16, if that did not pass.
    """

    difference: float
    limit: float
    milliseconds: float
    remembered: bool = False
    instead_of: Verdict | None = None

    @property
    def passed(self) -> bool:
        """Whether the frames match those of torch."""
        return self.difference <= self.limit

    def describe(self) -> str:
        """In words."""
        text = f"mean difference to torch {self.difference:.4f}, limit {self.limit}{', remembered' if self.remembered else ''}"
        return text if self.instead_of is None else f"{text}; fp32, since it is {self.instead_of.difference:.4f} for bf16"


def cache_folder() -> Path:
    """Folder of prepared graphs and remembered comparisons: vidgen's folder in XDG_CACHE_HOME or ~/.cache."""
    home = os.environ.get("XDG_CACHE_HOME", "")
    return Path(home) / "vidgen" if os.path.isabs(home) else Path.home() / ".cache" / "vidgen"


def graph_place(weights_sha256: str) -> Path:
    """Path of the prepared graph for these weights."""
    return cache_folder() / "graphs" / f"{weights_sha256[:32]}-{vidgen.__version__}.onnx"


def memory_place() -> Path:
    """The file of remembered comparisons."""
    return cache_folder() / "backends.json"


def has_accelerator() -> bool:
    """Whether torch may find a GPU, checked without loading torch."""
    has_device = any(map(os.path.exists, ("/dev/nvidiactl", "/dev/kfd", "/dev/dxg")))  # NVIDIA, AMD, WSL 2
    return has_device or sys.platform == "darwin" or (sys.platform == "win32" and shutil.which("nvidia-smi") is not None)


def cpu_name() -> str:
    """Name and instruction sets of the CPU, as one line that identifies it."""
    found = cpus.facts()
    if not found:
        return f"{platform.machine()} {platform.processor()}"
    flags = hashlib.sha256(found.get("flags", found.get("Features", "")).encode()).hexdigest()[:12]
    name = found.get("model name", platform.machine())
    return f"{name}, family {found.get('cpu family')}, model {found.get('model')}, flags {flags}"


def lacks_bf16() -> bool:
    """Whether the CPU is known to be an x86 without instructions for bf16, checked without loading torch."""
    flags = set(cpus.facts().get("flags", "").split())
    return "avx2" in flags and not flags & {"avx512_bf16", "amx_bf16"}


def compare(backend: GraphBackend) -> Verdict:
    """Compute the two frames of the graph's card, and compare them.

    Raises:
        Exception: any error of the engine.
    """
    steps = list(probe_steps(backend))
    difference = float(np.abs(np.stack([step.frame for step in steps]) - backend.card.check.frames).mean())
    return Verdict(
        difference if np.isfinite(difference) else float("inf"), LIMITS[backend.precision], round(1000 * steps[-1].seconds, 2)
    )


def probe_steps(backend: GraphBackend) -> Iterator[GraphStep]:
    """The two steps whose frames the graph's card has."""
    card, size = backend.card, backend.card.check.size
    video = [with_time(card.inputs, probe_inputs(card.inputs, size, frame_index), size) for frame_index in range(2)]
    return backend.steps(video, backend.prime(video[0], probe_frames(card.facts.result_size(size))))


def verdict_of(backend: GraphBackend) -> Verdict:
    """The result of `compare`, remembered for this CPU and these versions."""
    key = key_of(backend.card.hashes.get("weights", "")[:32], backend.name, backend.precision)
    known = remembered().get(key)
    if isinstance(known, dict) and {"difference", "milliseconds"} <= known.keys():
        return Verdict(float(known["difference"]), LIMITS[backend.precision], float(known["milliseconds"]), remembered=True)
    verdict = compare(backend)
    remember(key, {"difference": verdict.difference, "milliseconds": verdict.milliseconds, "kind": backend.card.facts.kind})
    return verdict


def same_frames(
    path: Path, name: EngineName, precision: Literal["auto", "fp32", "bf16"], *, threads: int | None, cache: Path | None = None
) -> tuple[GraphBackend, Verdict]:
    """A graph on an engine in the fastest precision that matches torch's frames; if none does, in the last that was tried.

    Args:
        precision: auto tries bf16 if the CPU supports it, then float32 if the frames do not match.

    Raises:
        CheckpointError: the graph cannot be loaded.
        ConfigError: the engine does not support that precision.
    """
    graph = GraphBackend(path, name, precision=precision, threads=threads, cache=cache)
    verdict = verdict_of(graph)
    if precision == "auto" and graph.precision == "bf16" and not verdict.passed:
        log.info("%s in bf16 is not used: %s; trying fp32", TITLES[name], verdict.describe())
        graph = GraphBackend(path, name, precision="fp32", threads=threads, cache=cache)
        exact = verdict_of(graph)
        return graph, replace(exact, instead_of=verdict)
    return graph, verdict


def remembered() -> dict[str, Any]:
    """All remembered comparisons; none if the file cannot be read."""
    try:
        values = json.loads(memory_place().read_text())
    except OSError, ValueError:
        return {}
    return values if isinstance(values, dict) else {}


def describe_difference(entry: Mapping[str, Any], key: str) -> str:
    """A remembered comparison in words."""
    limit = LIMITS.get(key.rpartition(" ")[2], LIMITS["fp32"])
    difference = float(entry.get("difference", "inf"))
    return f"{'the same' if difference <= limit else 'different'} frames (mean difference {difference:.4f})"


def remember(key: str, entry: dict[str, Any]) -> None:
    """Keep a comparison for later."""
    try:
        memory_place().parent.mkdir(parents=True, exist_ok=True)
        durable.write_json(memory_place(), {**remembered(), key: entry})
    except (OSError, OutputError) as error:
        log.debug("the comparison cannot be saved: %s", error)


def key_of(weights: str, name: str, precision: str) -> str:
    """The key of a remembered comparison, which includes the CPU and versions."""
    return f"{weights} | {cpu_name()} | {name} {engine_version(name)} | vidgen {vidgen.__version__} | {precision}"
