"""Start an exported graph on an engine. Does not import torch."""

from __future__ import annotations

import logging
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from vidgen.errors import ConfigError, MissingExtraError, VidgenError
from vidgen.inference.backends import choice
from vidgen.inference.backends.choice import BackendName, Choice
from vidgen.inference.backends.graphs import TITLES, EngineName, GraphBackend, engine_version, require_engine
from vidgen.inference.graph import read_card
from vidgen.models.weights.files import has_tensor

if TYPE_CHECKING:
    from vidgen.models.runtime import Precision

log = logging.getLogger(__name__)

WORTH_PREPARING = 100
"""Minimum number of frames for which preparing a graph for a faster backend (half a minute, once per model) pays off."""


def open_exported(
    path: Path, backend: BackendName, device: str, precision: Precision, threads: int | None
) -> tuple[GraphBackend, Choice]:
    """Load an exported file on the first engine whose frames match. It has no weights for torch to fall back to."""
    if device not in ("auto", "cpu"):
        raise ConfigError(f"`device` {device}: exported graphs run on the CPU")
    card = read_card(path)  # a damaged file is reported before a missing engine
    if card.precision == "int8" and precision != "auto":
        raise ConfigError(f"`precision` {precision}: {path} was exported in int8", hint="leave out `precision`")
    names: tuple[EngineName, ...] = ("openvino", "onnxruntime")
    if backend in names:
        require_engine(backend)
        names = (backend, *(name for name in names if name != backend))
    installed = [name for name in names if engine_version(name) is not None]
    if not installed:
        require_engine("onnxruntime")
    for name in installed:
        try:
            cache = choice.cache_folder() / "compiled"
            graph, verdict = choice.same_frames(path, name, precision, threads=threads, cache=cache)
        except VidgenError as error:
            if name == installed[-1]:
                raise
            log.warning("%s is not used: %s", TITLES[name], error)
            continue
        if verdict.passed:
            return graph, Choice(name, graph.precision, verdict.describe())
        log.warning("%s is not used: its frames do not match those of torch (%s)", TITLES[name], verdict.describe())
    raise ConfigError(
        f"{path}: no installed backend matches torch's output on this machine", hint="use the original weights with torch"
    )


def engine_for(backend: BackendName, device: str) -> tuple[EngineName | None, str]:
    """The engine to try for a model, or None and why torch is used.

    Raises:
        MissingExtraError: the engine that was asked for is not installed.
        ConfigError: it does not run on the device.
    """
    if backend in ("openvino", "onnxruntime"):
        if device not in ("auto", "cpu"):
            raise ConfigError(f"`backend` {backend}: runs on the CPU, not on {device}")
        require_engine(backend)
        return backend, ""
    if device not in ("auto", "cpu") or (device == "auto" and choice.has_accelerator()):
        return None, f"the device is {device}"
    if engine_version("openvino") is None:
        return None, "OpenVINO is not installed"
    return "openvino", ""


def is_worth_preparing(sha256: str, num_frames: int | None) -> bool:
    """Whether the graph of these weights exists, or exporting it pays off for this many frames."""
    return num_frames is None or num_frames >= WORTH_PREPARING or choice.graph_place(sha256).is_file()


def why_torch_is_faster(weights: Path, sha256: str, num_frames: int | None) -> str:
    """Why a graph would not pay off for a weights file; empty if it would."""
    if has_tensor(weights, "references.pictures"):
        return "the model keeps real frames, which a graph would search for every frame"
    if has_tensor(weights, "generator.0.foreground.textures.colors"):
        return "a graph would have one frame size, and would draw the objects' layers everywhere"
    if not is_worth_preparing(sha256, num_frames):
        return "the clip is short, and preparing the model for OpenVINO would take longer"
    if choice.lacks_bf16():
        return "the CPU has no bf16, and in fp32 torch is faster than OpenVINO"
    return ""


def try_graph(
    export: Callable[[], Path], engine: EngineName, precision: Precision, threads: int | None
) -> tuple[GraphBackend | None, str]:
    """A model's graph on an engine, or None if it fails or draws other frames than torch; and the reason."""
    try:
        graph, verdict = choice.same_frames(export(), engine, precision, threads=threads, cache=choice.cache_folder() / "compiled")
    except MissingExtraError:
        raise
    except (VidgenError, OSError, RuntimeError) as error:
        return None, str(error)
    if not verdict.passed:
        return None, f"its frames do not match those of torch ({verdict.describe()})"
    return graph, verdict.describe()
