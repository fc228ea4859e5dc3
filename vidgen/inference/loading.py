"""Reads a model file and starts it on a backend. torch is only imported when needed, so that graphs start at once."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

import safetensors

from vidgen.errors import ConfigError
from vidgen.inference.backends import choice
from vidgen.inference.backends.choice import BackendName, Choice
from vidgen.inference.backends.graphs import TITLES
from vidgen.inference.backends.preparation import engine_for, open_exported, try_graph, why_torch_is_faster
from vidgen.inference.facts import Facts
from vidgen.inference.session import Backend
from vidgen.models.conditions.settings import ConditionSettings
from vidgen.models.scene.footage import Footage
from vidgen.models.weights.checkpoints import find_files, find_weights
from vidgen.models.weights.files import has_tensor
from vidgen.system import config, durable, plugins

if TYPE_CHECKING:
    from vidgen.models.runtime import Precision, Runtime
    from vidgen.models.translators.base import Translator
    from vidgen.models.weights.model_file import ModelCard

log = logging.getLogger(__name__)

Prefer = Literal["auto", "ema", "last", "best"]
GRAPH_SUFFIX = ".onnx"
_FOOTAGE, _LIBRARY = "footage.content", "library.content"


@dataclass(frozen=True)
class TorchParts:
    """The torch parts of a model."""

    translator: Translator[Any]
    card: ModelCard
    runtime: Runtime


class Parts(NamedTuple):
    """What a `Model` is made of; see its attributes."""

    facts: Facts
    backend: Backend
    chosen: Choice
    path: Path
    sha256: str
    torch: TorchParts | None = None
    footage: Footage | None = None
    library: Any = None


def load_parts(
    path: Path,
    device: str,
    precision: Precision,
    weights: Prefer,
    backend: BackendName,
    threads: int | None,
    num_frames: int | None,
    pretrained: Mapping[str, Path] | None,
    compiled: bool,
) -> Parts:
    """See `Model.load`."""
    if compiled and (backend not in ("auto", "torch") or path.suffix.lower() == GRAPH_SUFFIX):
        raise ConfigError(f"`compiled`: only works with torch, but {path} would run as an exported graph")
    backend = "torch" if compiled else backend
    if path.suffix.lower() == GRAPH_SUFFIX:
        exported, chosen = open_exported(path, backend, device, precision, threads)
        return Parts(exported.card.facts, exported, chosen, path, durable.fingerprint(path).sha256)
    engine, why = (None, "asked for") if backend == "torch" else engine_for(backend, device)
    if engine is not None:
        whole, averaged = find_files(path, weights)
        file = averaged or whole
        sha256 = durable.fingerprint(file).sha256
        why = why_torch_is_faster(whole, sha256, num_frames) if backend == "auto" else ""
        if not why:
            graph, why = try_graph(partial(_graph, path, weights, sha256), engine, precision, threads)
            if graph is not None:
                return Parts(
                    graph.card.facts,
                    graph,
                    Choice(engine, graph.precision, why),
                    file,
                    sha256,
                    None,
                    *_kept(partial(_bytes_in_file, whole), whole, graph.card.facts),
                )
            log.warning("%s is not used: %s; using torch instead", TITLES[engine], why)
    return _of_weights(
        path, device, precision, weights, threads, why, pretrained=pretrained, compiler="inductor" if compiled else None
    )


def facts_of(card: ModelCard, translator: Translator[Any], where: str) -> Facts:
    """Describe a translator with its card. `where` names them in errors."""
    height, width = (side // translator.size_divisor for side in card.size)
    return Facts(
        card.kind,
        config.from_data(card.condition, ConditionSettings, where),
        card.table,
        (height, width),
        translator.size_multiple,
        translator.num_past_frames,
        translator.style_regions,
        next((item.channels for item in card.inputs if item.kind == "styles"), 0),
        max_size=translator.max_size,
        reads_areas=translator.reads_areas,
        fixed_size=not card.inputs,
        keeps_frames=translator.keeps_frames,
        changes_footage=translator.changes_footage,
        upscale=translator.upscale,
        working_space=card.working_space,
        reads_surfaces=any(item.kind == "surfaces" for item in card.inputs),
    )


def _of_weights(
    path: Path,
    device: str,
    precision: Precision,
    weights: Prefer,
    threads: int | None,
    why: str,
    pretrained: Mapping[str, Path] | None,
    compiler: str | None,
) -> Parts:
    from vidgen.inference.backends.pytorch import TorchBackend
    from vidgen.models.runtime import Runtime
    from vidgen.models.weights.model_file import ModelCard, fill

    found, file = find_weights(path, weights)
    card = ModelCard.read(found.metadata, str(file))
    runtime = Runtime.choose(device, precision, threads)
    networks = card.networks_in_use(path, pretrained or {})
    for network in networks.values():
        runtime.prepare(network)
    translator = card.build_for(found, file, networks)
    fill(translator, found, file)
    if translator.is_sensitive_to_rounding and precision == "auto" and runtime.device.type != "cpu":
        runtime = Runtime.choose(device, "fp32", threads)
    runtime.prepare(translator)
    runtime.prepare_for_use(translator)
    facts = facts_of(card, translator, str(file))
    has_noise = any(item.kind == "noise" for item in card.inputs)
    chosen = Choice("torch", "bf16" if runtime.use_bf16 else "fp32", why)
    torch_backend = TorchBackend(translator, runtime, has_noise, compiler)
    return Parts(
        facts,
        torch_backend,
        chosen,
        file,
        durable.fingerprint(file).sha256,
        TorchParts(translator, card, runtime),
        *_kept(lambda name: found.tensors[name].numpy().tobytes() if name in found.tensors else b"", file, facts),
    )


def _kept(read: Callable[[str], bytes], path: Path, facts: Facts) -> tuple[Footage | None, Any]:
    """The real frames of a model: a clip, or photos of streets. `read` gives the bytes of a tensor, or none."""
    if facts.condition.canvas is not None and facts.table is not None:
        return None, plugins.find("street library")(read(_LIBRARY), facts.table.names, str(path))
    content = read(_FOOTAGE)
    return Footage(content, str(path)) if content else None, None


def _bytes_in_file(path: Path, name: str) -> bytes:
    """A tensor of a weights file, read without torch."""
    return bytes(dict(safetensors.deserialize(path.read_bytes()))[name]["data"]) if has_tensor(path, name) else b""


def _graph(path: Path, weights: Prefer, sha256: str) -> Path:
    place = choice.graph_place(sha256)
    if not place.is_file():
        log.info("exporting the model; this is done once and takes about a minute")
        place.parent.mkdir(parents=True, exist_ok=True)
        from vidgen.inference.export import export

        model = _of_weights(path, "cpu", "fp32", weights, None, "", None, None)
        assert model.torch is not None
        if model.facts.max_size is not None:
            raise ConfigError(f"{path}: a graph of this model has one frame size", hint="export it with `size`, and use that file")
        card = model.torch.card
        export(model.torch.translator, model.facts, card.inputs, place, hashes={"weights": sha256, **card.pretrained})
    return place


def prepare(path: Path | str) -> Path:
    """The graph of a model for backends other than torch; exported now if necessary.

    Raises:
        ConfigError: the model cannot be exported.
    """
    whole, averaged = find_files(Path(path), "auto")
    return _graph(Path(path), "auto", durable.fingerprint(averaged or whole).sha256)
